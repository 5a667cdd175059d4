package core

import "time"

// Event records one action of the TLA+ specification that a node has performed, and the node's
// abstract state afterwards. It contains no value contents. tla/DESIGN.md lists the actions.
type Event struct {
	Action    Action
	Ballot    Ballot
	Instance  Instance // instance that the action applies to, if any
	ValueHash uint64   // hash of the value, if the action involves one
	From      Seat     // peer involved in the action, if any
	Round     uint64   // heartbeat round for lease actions, and number of the request for reads
	Process   uint64   // ID of the process that serves the read, for reads
	// OwnRound and OwnProcess identify the master's own request, for which the request of a peer waits.
	OwnRound, OwnProcess uint64
	Quorum               SeatSet // voters whose promises elected the master, for ActMaster
	// Period is the lease period. For ActRestart, it is the recovered
	// HardState.LongestLease.
	Period time.Duration
	// Chosen and LostThrough describe a corrupt log, for ActRestart. Chosen is Restored.Chosen. LostThrough is the
	// highest instance in which the node treats a vote as lost with a whole batch, or 0.
	Chosen, LostThrough Instance
	// Promised, Commit and Role are the node's state after the action.
	Promised Ballot
	Commit   Instance
	Role     Role
	// GrantEnd and LeaseEnd are the ends of the node's grant or quarantine and of its lease as master
	// after the action, on its own clock. They are 0 if there is none.
	GrantEnd, LeaseEnd Time
	// Position is the last requested log append and Durable the last synced one, both as of the end
	// of the Step. The Step's promises and votes are sent once Position is durable.
	Position, Durable Position
}

// Action identifies an action of the TLA+ specification.
type Action uint8

// The actions that appear in traces.
const (
	ActStart Action = 1 + iota
	ActPromise
	ActMaster
	ActPropose
	ActAccept
	ActSync
	ActCommit
	ActLearn
	ActCatchUp
	ActLeaseReq
	ActGrant
	ActHold
	ActStepDown
	ActGenesis
	ActAdopt
	ActRestart
	ActInstall
	ActRelease
	ActHandOver
	ActSetting
	ActFollow // the promise was raised by a master's message or a fetched entry
	ActTake   // one chosen entry was appended during catch-up
	ActHeld   // one entry above the commit index was recovered at restart
	ActDrop   // a master that stepped down dropped its own lease grant
	ActSwitch // the node entered the epoch that starts at Event.Instance

	// These are the steps of the repair of a corrupt log. ActSalvage and ActHearLoss precede the ActTake of their
	// entry, and ActMend follows it.
	ActSalvage  // a chosen entry was read from the node's own log
	ActSendLoss // the node has reported the loss of a chosen entry whose ballot was at most Event.Ballot
	ActHearLoss // a peer's loss with the bound Event.Ballot has shown that the node's entry is chosen
	ActMend     // a chosen entry was stored with Event.Ballot, the ballot of the lost entry that it replaces
	ActHeal     // the barrier of Event.Ballot has shown that a lost batch does not matter above Event.Instance

	// These are the steps of a read that uses a read index. Package replica reports most of them, without the
	// node's state.
	ActAwaitIndex      // a read has arrived and waits for the response to the request Event.Round
	ActAskIndex        // the process has sent the request
	ActAnswerIndex     // the master has responded with the index Event.Instance, on the strength of its lease
	ActUseIndex        // the read was served, because the node has applied the index
	ActAwaitVoters     // a peer's request has arrived at the master, and waits for the master's next request
	ActConfirm         // the node has promised no ballot above Event.Ballot since the request was sent
	ActAnswerConfirmed // like ActAnswerIndex, but after the confirmation of a quorum
)

// IsRepair reports whether the action is a step of the repair of a corrupt log.
func (a Action) IsRepair() bool { return ActSalvage <= a && a <= ActHeal }

// IsRead reports whether the action is a step of a read that uses a read index.
func (a Action) IsRead() bool { return a >= ActAwaitIndex }

var actionNames = [...]string{"", "Start", "Promise", "Master", "Propose", "Accept", "Sync", "Commit",
	"Learn", "CatchUp", "LeaseReq", "Grant", "Hold", "StepDown", "Genesis", "Adopt", "Restart",
	"Install", "Release", "HandOver", "Setting", "Follow", "Take", "Held", "Drop", "Switch",
	"Salvage", "SendLoss", "HearLoss", "Mend", "Heal",
	"AwaitIndex", "AskIndex", "AnswerIndex", "UseIndex", "AwaitVoters", "Confirm", "AnswerConfirmed"}

// String returns the name of the action as it appears in traces. tla/DESIGN.md maps these names to
// the actions of the specification.
func (a Action) String() string { return actionNames[a] }

// Role is a node's current role in the protocol.
type Role uint8

// The roles of a node.
const (
	RoleBlank        Role = iota // has not joined a cluster and only exchanges identities
	RoleLearner                  // replicates chosen entries but does not vote
	RoleFollower                 // votes but is not campaigning
	RolePreCandidate             // is running a pre-vote
	RoleCandidate                // is collecting promises in Paxos phase 1
	RoleMaster                   // proposes values, and serves clients after its barrier
)

var roleNames = [...]string{"blank", "learner", "follower", "asking", "candidate", "master"}

// String returns the name of the role as shown in status output.
func (r Role) String() string { return roleNames[r] }

// Restarted returns trace events that describe the state recovered from the TLog: an ActRestart
// event, followed by an ActHeld event for each entry above the commit index. It must be called
// before the first Step.
func (n *Node) Restarted() []Event {
	e := Event{Promised: n.acceptor.promised, Commit: n.learner.commit, Role: n.proposer.role, Period: n.lease.longestPeriod}
	// A restart event uses Round to indicate whether the node has ever granted a lease (0 if it has
	// not).
	e.Action = ActRestart
	e.Round = uint64(n.lease.longestPeriod)
	events := []Event{e}
	events[0].GrantEnd = n.lease.quarantineEnd
	events[0].Chosen = n.acceptor.damage.chosen
	events[0].LostThrough = n.acceptor.damage.lostThrough
	// Take the epoch from the setting, which is available even if the node has a state machine but
	// has lost its log.
	events[0].Instance = n.locality.setting.Members.Epoch
	e.Round = 0
	e.Period = 0
	for k, h := range n.acceptor.accepted {
		e.Action = ActHeld
		e.Ballot = h.ballot
		e.Instance = n.acceptor.commit + Instance(k) + 1
		e.ValueHash = h.value.Hash()
		if h.lost() { // a step during the host's startup has already begun the second stage of the repair
			e.Ballot = n.acceptor.damage.bound(e.Instance)
			e.ValueHash = 0
		}
		events = append(events, e)
	}
	return append(events, n.afterGap(e)...)
}

// afterGap returns the events for the instances that follow the first gap in a corrupt log and are
// not known to be chosen. Each event is a copy of e. A lost entry has the bound on its ballot, and a
// ValueHash of 0.
func (n *Node) afterGap(e Event) (events []Event) {
	d := &n.acceptor.damage
	e.Action = ActHeld
	for i := max(n.acceptor.last(), d.chosen) + 1; i <= d.lastAccepted; i++ {
		e.Instance = i
		e.Ballot = d.bound(i)
		e.ValueHash = 0
		if held := entryAt(d.tail, i); held.Value != nil {
			e.Ballot = held.Ballot
			e.ValueHash = held.Value.Hash()
		}
		events = append(events, e)
	}
	return events
}

// trace fills in the node's current state in e and appends e to the trace of this Step.
func (n *Node) trace(e Event) {
	e.Promised = n.acceptor.promised
	e.Commit = n.learner.commit
	e.Role = n.proposer.role
	e.GrantEnd = max(n.lease.grantEnd, n.lease.quarantineEnd)
	e.LeaseEnd = n.lease.end
	n.effects.Trace = append(n.effects.Trace, e)
}

// addPositionsToTrace fills in the final log positions in all events of this Step.
func (n *Node) addPositionsToTrace() {
	for k := range n.effects.Trace {
		n.effects.Trace[k].Position = n.log.lastPosition
		n.effects.Trace[k].Durable = n.log.durablePosition
	}
}
