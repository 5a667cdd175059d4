package core

import (
	"cmp"
	"fmt"
	"time"
)

// Node is the protocol state of one cluster member. It combines the Paxos roles of acceptor,
// proposer and learner.
//
// A Node is deterministic. It performs no I/O, reads no clock, and derives its random numbers from
// Config.Seed. Outside tests and the state-space explorer, it changes only through Step. It is not
// safe for concurrent use.
type Node struct {
	cfg Config
	rng rng

	identity identity
	members  members
	acceptor acceptor
	proposer proposer
	learner  learner
	election election
	lease    lease
	locality locality
	digests  digestTable
	branch   branch
	release  releaseNotice
	leap     leap
	space    space

	start      startWait
	catchUp    startCatchUp
	succession succession
	solitary   solitary

	log     logTracker
	effects Effects
	now     Time
	// refusals counts rejected input from peers by reason. It is used only for status reporting.
	refusals map[string]uint64
}

// New returns a Node initialized from the state r that was recovered from its TLog. now is the
// start time of the process. The restart quarantine, during which the node honours any lease that
// it may have granted before the restart, is measured from that time.
//
// New returns an error if cfg is invalid or does not match the recovered state. The error is a
// *NewerError if the state requires a newer protocol version.
func New(cfg Config, r Restored, now Time) (*Node, error) {
	cfg.Alpha = cmp.Or(cfg.Alpha, DefaultAlpha)
	cfg.FlightBytes = cmp.Or(cfg.FlightBytes, MaxFlightBytes)
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	n := &Node{cfg: cfg, rng: newRNG(cfg.Seed), now: now, refusals: map[string]uint64{}}
	n.learner = learner{commit: r.Commit, applied: r.Applied, peers: make([]peer, len(cfg.Seats)), source: NoSeat, fetchDeadline: Never}
	n.noteCopy(r.Applied, r.UnverifiedCopy)
	n.members.configured = cfg.Seats
	n.members.reportAt = now
	n.solitary = solitary{state: r.Solitude, listenUntil: now.Add(cfg.ListenFirst)}
	if err := n.restoreIdentity(r); err != nil {
		return nil, err
	}
	n.acceptor.restore(r)
	n.restoreVoidID(r)
	n.restoreDamage(r)
	n.restoreDispute(r.Dissenters)
	n.beginStartWait()
	n.log.restore(r)
	n.branch.quietFrom = r.Commit + 1 - r.Quiet
	if r.Committed != nil {
		n.keepSum(r.Commit, r.Committed)
	}
	for k, v := range r.Earlier {
		n.keepSum(r.Commit-1-Instance(k), v)
	}
	n.proposer.role = n.passiveRole()
	n.proposer.master = NoSeat
	n.lease.startQuarantine(now, r)
	n.election.clear()
	n.campaignAbove(r.Fence)
	n.election.readiness.readySince = Never
	n.election.retryInterval = cfg.LeasePeriod / 10
	n.campaignAfter(max(now, n.lease.freeAt(n.identity.member)), n.jitter())
	n.checkInvariants()
	return n, nil
}

// passiveRole returns the role that this node has when it is neither campaigning nor master.
func (n *Node) passiveRole() Role {
	switch {
	case n.identity.genesis == nil:
		return RoleBlank
	case n.identity.member == 0:
		return RoleLearner
	default:
		return RoleFollower
	}
}

// Step processes one input and returns the actions that the host must perform. The host must read
// now from its clock after dequeuing the input, and now must never decrease. The returned Effects
// are valid until the next call to Step.
func (n *Node) Step(now Time, in Input) *Effects {
	if now < n.now {
		assertf("time moved backwards from %d to %d", n.now, now)
	}
	n.now = now
	n.effects.reset()
	if n.Obsolete() {
		n.onInputWhenObsolete(in)
	} else {
		n.onInput(in)
	}
	n.followMembership()
	n.onTimers()
	n.finish()
	return &n.effects
}

// onInputWhenObsolete is the gate for a node whose cluster has ended (see succession.go). Such a node ignores
// every input that is not listed here, so a new kind of input cannot make it vote or change its log.
func (n *Node) onInputWhenObsolete(in Input) {
	switch in := in.(type) {
	case Deliver:
		n.screenMessage(&in.Envelope)
	case AddPeer, Mismatch, HasExtraUpdates: // these affect only its notices and its status
		n.onRareInput(in)
	case Propose, HandOver, Waive, ChangeMembers: // these need a response, and succeed only on a master
		n.onInput(in)
	case Durable, Applied, Installing, Rebuild: // these report what the host has already done
		n.onInput(in)
	case Installed: // the host could not interrupt the job that replaced the store
		n.adoptSnapshot(in)
	default:
	}
}

func (n *Node) onInput(in Input) {
	switch in := in.(type) {
	case Deliver:
		n.onDeliver(&in.Envelope)
	case Propose:
		n.onPropose(in)
	case Tick:
	case Durable:
		n.onDurable(in.Through)
	case Applied:
		n.onApplied(in.Through)
	case AskVoters:
		n.onAskVoters(in)
	case DropMaster:
		n.onDropMaster()
	default:
		n.onRareInput(in)
	}
}

// onRareInput dispatches the infrequent inputs, such as admin requests and events that concern the
// state machine as a whole.
func (n *Node) onRareInput(in Input) {
	switch in := in.(type) {
	case AllowBootstrap:
		n.identity.forbidden = false
	case ServeAlone:
		n.onServeAlone()
	case Called:
		n.onCalled(in)
	case HandOver:
		n.onHandOver(in)
	case Maintenance:
		n.onMaintenance(in.Running)
	case Waive:
		n.onWaive(in)
	case ChangeMembers:
		n.onChangeMembers(in)
	case AddPeer:
		if (Member{Name: in.Name}).wellFormed() {
			n.ensureSeat(in.Name)
		}
	case Digests:
		n.onDigests(in.Digests)
	case Installing:
		n.onInstalling(in.On)
	case Redirected:
		n.learner.source = in.To
	case Installed:
		n.onInstalled(in)
	case Rebuild:
		n.onRebuild()
	case Mismatch:
		n.onMismatch(in.Feed)
	case HasExtraUpdates:
		n.onHasExtraUpdates(in)
	case Salvaged:
		n.onSalvaged(in)
	case Freeze:
		n.onFreeze()
	case Space:
		n.onSpace(in)
	case UseArchive:
		n.onUseArchive(in)
	default:
		assertf("no handler for input %T", in)
	}
}

// finish assigns a position to the append requested in this Step, fills in the remaining fields of
// the Effects, and checks the invariants.
func (n *Node) finish() {
	if len(n.effects.Append) > 0 || n.effects.Save {
		n.log.appended(n.acceptor.promised, n.lease.longestPeriod)
	}
	n.effects.Position = n.log.lastPosition
	n.addPositionsToTrace()
	n.effects.State = HardState{Promised: n.acceptor.promised, Commit: n.learner.commit, LongestLease: n.lease.longestPeriod}
	n.effects.Wake = n.nextWake()
	n.checkInvariants()
}

func (e *Effects) reset() {
	clear(e.Append) // allow large values and messages to be garbage collected
	clear(e.Send)
	clear(e.SendAfterSync)
	e.Append = e.Append[:0]
	e.Save = false
	e.Send = e.Send[:0]
	e.SendAfterSync = e.SendAfterSync[:0]
	e.Failed = e.Failed[:0]
	e.Proposed = e.Proposed[:0]
	e.Feed = e.Feed[:0]
	e.Install = e.Install[:0]
	e.Relay = e.Relay[:0]
	e.Outcomes = e.Outcomes[:0]
	e.Trace = e.Trace[:0]
	e.PeersChanged = false
	e.Salvage = Salvage{}
}

// onTimers runs all expired timers. It is called on every Step, so any input can trigger work that
// is due, even if the Tick is late.
func (n *Node) onTimers() {
	if n.Obsolete() {
		n.tickObsolete()
		return
	}
	n.tickStartWait()
	n.tickIdentity()
	n.tickRepair()
	n.tickLearner()
	n.tickReport()
	switch n.proposer.role {
	case RoleBlank, RoleLearner:
		n.tickRelease()
	case RoleFollower:
		n.tickFollower()
	case RolePreCandidate, RoleCandidate:
		n.tickElection()
	case RoleMaster:
		n.tickMaster()
		return
	}
	if n.now >= n.carriedWake() {
		n.failCarried()
	}
}

// carriedWake returns the time at which to fail the client requests that are still pending from
// this node's previous ballot. It returns Never if there are no such requests or the node is master
// again.
func (n *Node) carriedWake() Time {
	if len(n.proposer.carried) == 0 || n.proposer.role == RoleMaster {
		return Never
	}
	return n.proposer.carriedUntil
}

// nextWake returns the deadline of the earliest pending timer.
func (n *Node) nextWake() Time {
	if n.Yielded() {
		return Never
	}
	if n.Obsolete() {
		return n.identity.probeAt
	}
	wake := min(n.identity.probeAt, n.learner.fetchDeadline, n.repairWake(), n.reportWake(), n.carriedWake())
	switch n.proposer.role {
	case RoleBlank, RoleLearner:
		wake = min(wake, n.releaseWake())
	case RoleFollower:
		wake = min(wake, n.followerWake())
	case RolePreCandidate, RoleCandidate:
		wake = min(wake, n.election.retryAt, n.election.deadline)
	case RoleMaster:
		wake = min(wake, n.masterWake())
	}
	// Expired timers have just been run. Wait briefly before retrying them, to avoid a busy loop.
	if wake <= n.now {
		wake = n.now.Add(time.Millisecond)
	}
	return wake
}

// onDurable records that the log has been synced up to the given position. This node's own promise,
// votes and lease grant count towards a quorum only once they are durable, because a crash could
// otherwise erase part of a quorum that the node has already acted on.
func (n *Node) onDurable(through Position) {
	if through > n.log.lastPosition {
		assertf("log reported durable through position %d, but the last append is %d", through, n.log.lastPosition)
	}
	n.log.durableThrough(through)
	n.trace(Event{Action: ActSync})
	n.onIdentityDurable()
	switch n.proposer.role {
	case RoleCandidate:
		n.countOwnPromise()
	case RoleMaster:
		n.countOwnVotes()
		n.extendLease()
	case RoleBlank, RoleLearner, RoleFollower, RolePreCandidate:
	}
}

func (n *Node) onApplied(through Instance) {
	if through > n.learner.commit || through < n.learner.applied {
		assertf("new applied index %d is not between the previous one %d and the commit index %d", through, n.learner.applied, n.learner.commit)
	}
	n.learner.applied = through
}

// jitter returns a random duration of up to one eighth of the lease period. Without jitter, two
// candidates could keep rejecting each other's ballots forever.
func (n *Node) jitter() time.Duration {
	return time.Duration(n.rng.below(uint64(n.cfg.LeasePeriod/8) + 1))
}

func (n *Node) append(r Record) { n.effects.Append = append(n.effects.Append, r) }

// saveHardState requests a log write that persists the current hard state, even if there are no
// records to append.
func (n *Node) saveHardState() { n.effects.Save = true }

func (n *Node) countRefusal(reason string) { n.refusals[reason]++ }

// checkInvariants panics if the node's state is inconsistent. It runs at the end of every Step.
func (n *Node) checkInvariants() {
	n.acceptor.check(n.learner.commit)
	n.proposer.check(n.learner.commit)
	if n.learner.applied > n.learner.commit {
		assertf("applied index %d exceeds the commit index %d", n.learner.applied, n.learner.commit)
	}
	if n.proposer.role >= RoleCandidate && n.acceptor.promised != n.proposer.ballot {
		assertf("node is %v in ballot %v, but has promised ballot %v", n.proposer.role, n.proposer.ballot, n.acceptor.promised)
	}
	if n.acceptor.promised.Less(n.log.durable.promised) {
		assertf("promised ballot %v is lower than the durable promise %v", n.acceptor.promised, n.log.durable.promised)
	}
	if n.proposer.role > RoleLearner && n.identity.member == 0 {
		assertf("node has role %v but no member ID", n.proposer.role)
	}
	assert(len(n.learner.peers) == len(n.cfg.Seats), "every seat has one peer record")
	assert(!n.acceptor.promised.Less(n.lease.grant), "a lease is granted only in a ballot that was promised")
	assert(n.catchUp.through == 0 || n.catchUp.through > n.learner.commit,
		"a starting voter waits only for entries that it lacks")
	n.identity.check()
	n.digests.check()
	n.checkRole()
}

// checkRole panics if the node's role contradicts the rest of its state.
func (n *Node) checkRole() {
	role := n.proposer.role
	assert((role == RoleBlank) == (n.identity.genesis == nil), "a node is blank exactly while it has no genesis")
	assert(role == RoleCandidate || len(n.election.promises) == 0, "only a candidate holds promises")
	assert(role == RoleMaster || n.lease.end == 0, "only a master holds a lease")
	if role < RolePreCandidate {
		return
	}
	assert(!n.Obsolete(), "an obsolete node neither campaigns nor leads")
	assert(!n.StoppedByCall(), "a node that its real cluster has stopped neither campaigns nor leads")
	assert(!n.Starting(), "a starting voter neither campaigns nor leads")
	assert(!n.acceptor.damage.silent(), "a voter in the first stage of a repair neither campaigns nor leads")
	assert(!n.learner.installing, "a node that installs a snapshot neither campaigns nor leads")
	assert(!n.learner.rebuilding, "a node without a state machine neither campaigns nor leads")
	assert(n.members.Epoch == n.locality.setting.Members.Epoch, "a ballot ends in the step that changes the voters")
	assert(n.locality.quorum.voters == n.electionQuorum().voters,
		"updates and elections are decided by the same voters")
}

// assert panics unless the given rule holds. A rule concerns only the program's own logic, so no input
// may be able to break it. Use assertf if the report needs values.
func assert(holds bool, rule string) {
	if !holds {
		assertf("%s", rule)
	}
}

func assertf(format string, args ...any) {
	panic("core: invariant violated: " + fmt.Sprintf(format, args...))
}
