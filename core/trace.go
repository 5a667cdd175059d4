package core

import "time"

// Event is one spec action that a node took (tla/README.md names them), with
// the node's abstract state after it. Times and bytes stay out.
type Event struct {
	Action    Action
	Ballot    Ballot
	Instance  Instance      // by action: proposed, accepted, committed through, …
	ValueHash uint64        // of the value, where there is one
	From      Seat          // the other node, where there is one
	Round     uint64        // of a lease
	Quorum    SeatSet       // whose promises made a master
	Period    time.Duration // of a lease; after a restart the longest one granted
	// State after the action.
	Promised Ballot
	Commit   Instance
	Role     Role
	// State after the whole Step: the newest append asked for, and the newest that
	// is known to be durable. What the Step claims leaves when Position is.
	Position, Durable Position
}

// Action names an action of the spec.
type Action uint8

// The actions. String gives the spec's name.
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
	ActFollow // a promise raised by the word of a ballot's master, or by what was chosen in it
	ActTake   // one chosen entry of a catch-up
	ActHeld   // after a restart: one entry above the commit index
	ActDrop   // a master that gave up drops the grant to itself
	ActSwitch // the node enters the epoch that begins at Instance
)

var actionNames = [...]string{"", "Start", "Promise", "Master", "Propose", "Accept", "Sync", "Commit",
	"Learn", "CatchUp", "LeaseReq", "Grant", "Hold", "StepDown", "Genesis", "Adopt", "Restart",
	"Install", "Release", "HandOver", "Setting", "Follow", "Take", "Held", "Drop", "Switch"}

// String returns the spec's name of the action.
func (a Action) String() string { return actionNames[a] }

// Role is what a node does at the moment. An acceptor doesn't care.
type Role uint8

// The roles.
const (
	RoleBlank     Role = iota // no genesis yet: only exchanges identities
	RoleLearner               // stores what is chosen, votes for nothing
	RoleFollower              // votes, waits
	RoleAsking                // in the pre-vote: asks whether a ballot would be promised
	RoleCandidate             // has promised itself, gathers promises
	RoleMaster                // proposes; serves after its barrier
)

var roleNames = [...]string{"blank", "learner", "follower", "asking", "candidate", "master"}

// String returns the role as status shows it.
func (r Role) String() string { return roleNames[r] }

// Restarted tells, for a node that has not stepped yet, what its TLog gave back.
func (n *Node) Restarted() []Event {
	e := Event{Promised: n.acceptor.promised, Commit: n.learner.commit, Role: n.proposer.role, Period: n.lease.longestPeriod}
	// 0: never granted
	e.Action = ActRestart
	e.Round = uint64(n.lease.longestPeriod)
	events := []Event{e}
	events[0].Instance = n.locality.setting.Members.Epoch // a store that has outlived its log has one too
	e.Round = 0
	e.Period = 0
	for k, h := range n.acceptor.accepted {
		e.Action, e.Ballot, e.Instance, e.ValueHash = ActHeld, h.ballot, n.acceptor.commit+Instance(k)+1, h.value.Hash()
		events = append(events, e)
	}
	return events
}

// trace adds an event with the node's state after the action. Values are hashed
// by the caller only when tracing is wanted.
func (n *Node) trace(e Event) {
	e.Promised = n.acceptor.promised
	e.Commit = n.learner.commit
	e.Role = n.proposer.role
	n.effects.Trace = append(n.effects.Trace, e)
}

// addPositionsToTrace gives this Step's events their place in the log.
func (n *Node) addPositionsToTrace() {
	for k := range n.effects.Trace {
		n.effects.Trace[k].Position, n.effects.Trace[k].Durable = n.log.lastPosition, n.log.durablePosition
	}
}
