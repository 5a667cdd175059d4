package core

import (
	"cmp"
	"fmt"
	"time"
)

// Node is one member of the cluster: acceptor, proposer and learner in one. It
// is deterministic: only Step changes it, it does no I/O and reads no clock, and
// its random numbers come from Config.Seed.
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
	release  releaseNotice
	leap     leap

	log      logTracker
	effects  Effects
	now      Time
	refusals map[string]uint64 // refused foreign input by reason; only printed
}

// New restores a node from what its TLog gave back. now is the start of the
// process on its clock; the restart quarantine counts from it.
func New(cfg Config, r Restored, now Time) (*Node, error) {
	cfg.Alpha = cmp.Or(cfg.Alpha, DefaultAlpha)
	cfg.FlightBytes = cmp.Or(cfg.FlightBytes, MaxFlightBytes)
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	n := &Node{cfg: cfg, rng: newRNG(cfg.Seed), now: now, refusals: map[string]uint64{}}
	n.learner = learner{commit: r.Commit, applied: r.Applied, peers: make([]peer, len(cfg.Seats)), source: NoSeat, fetchDeadline: Never}
	n.members.file = cfg.Seats
	n.members.reportAt = now
	if err := n.restoreIdentity(r); err != nil {
		return nil, err
	}
	n.acceptor.restore(r)
	n.restoreVoidID(r)
	n.restoreDamage(r)
	n.log.restore(r)
	n.proposer.role = n.restingRole()
	n.proposer.master = NoSeat
	n.lease.startQuarantine(now, r)
	n.election.clear()
	n.election.readiness.readySince = Never
	n.election.retryInterval = cfg.LeasePeriod / 10
	n.campaignAfter(max(now, n.lease.freeAt(n.identity.member)), n.jitter())
	n.effects.Commit = r.Commit
	n.checkInvariants()
	return n, nil
}

// restingRole is the role of a node that neither campaigns nor leads.
func (n *Node) restingRole() Role {
	switch {
	case n.identity.genesis == nil:
		return RoleBlank
	case n.identity.member == 0:
		return RoleLearner
	default:
		return RoleFollower
	}
}

// Step takes one input at the time now, which the host sampled after it took
// the input from its queue, and returns what to do. The Effects are valid until
// the next Step.
func (n *Node) Step(now Time, in Input) *Effects {
	if now < n.now {
		assertf("time went back from %d to %d", n.now, now)
	}
	n.now = now
	n.effects.reset()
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
	case DropMaster:
		n.onDropMaster()
	case BootstrapWithout:
		n.onBootstrapWithout(in.Names)
	default:
		n.onRareInput(in)
	}
	n.followMembership()
	n.onTimers()
	n.finish()
	return &n.effects
}

// onRareInput takes the inputs that are rare: of operators, and about the state
// machine as a whole.
func (n *Node) onRareInput(in Input) {
	switch in := in.(type) {
	case HandOver:
		n.onHandOver(in)
	case Maintenance:
		n.onMaintenance(in.Running)
	case Waive:
		n.onWaive(in)
	case ChangeMembers:
		n.onChangeMembers(in)
	case Meet:
		if (Member{Name: in.Name}).wellFormed() {
			n.meet(in.Name)
		}
	case Digests:
		n.onDigests(in.Digests)
	case Installing:
		n.onInstalling(in.On)
	case Installed:
		n.onInstalled(in)
	case Rebuild:
		n.onRebuild()
	case Freeze:
		n.onFreeze()
	default:
		assertf("no handler for input %T", in)
	}
}

// finish completes the effects: what is to be appended gets its position.
func (n *Node) finish() {
	if len(n.effects.Append) > 0 || n.effects.Save {
		n.log.appended(n.acceptor.promised, n.lease.longestPeriod)
	}
	n.effects.Position = n.log.lastPosition
	n.addPositionsToTrace()
	n.effects.State = HardState{Promised: n.acceptor.promised, Commit: n.learner.commit, LongestLease: n.lease.longestPeriod}
	n.effects.Commit = n.learner.commit
	n.effects.Wake = n.nextWake()
	n.checkInvariants()
}

func (e *Effects) reset() {
	clear(e.Append) // values and messages may be large: let them be collected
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
}

// onTimers does everything that is due. Each timer is looked at on every Step,
// so a late Tick delays nothing that another input could have started.
func (n *Node) onTimers() {
	n.tickIdentity()
	n.tickLearner()
	n.tickReport()
	switch n.proposer.role {
	case RoleBlank, RoleLearner:
		n.tickRelease()
	case RoleFollower:
		n.tickFollower()
	case RoleAsking, RoleCandidate:
		n.tickElection()
	case RoleMaster:
		n.tickMaster()
		return
	}
	if n.now >= n.carriedWake() {
		n.failCarried()
	}
}

// carriedWake is when the carried requests fail; Never if there are none, or this node leads again.
func (n *Node) carriedWake() Time {
	if len(n.proposer.carried) == 0 || n.proposer.role == RoleMaster {
		return Never
	}
	return n.proposer.carriedUntil
}

// nextWake is the earliest timer that is still to come.
func (n *Node) nextWake() Time {
	wake := min(n.identity.probeAt, n.learner.fetchDeadline, n.reportWake(), n.carriedWake())
	switch n.proposer.role {
	case RoleBlank, RoleLearner:
		wake = min(wake, n.releaseWake())
	case RoleFollower:
		wake = min(wake, n.followerWake())
	case RoleAsking, RoleCandidate:
		wake = min(wake, n.election.retryAt, n.election.deadline)
	case RoleMaster:
		wake = min(wake, n.masterWake())
	}
	if wake <= n.now { // whatever is due was just tried
		wake = n.now.Add(time.Millisecond)
	}
	return wake
}

// onDurable notes that the log is synced up to a position. Only then do this node's own promise,
// votes and grant count.
func (n *Node) onDurable(through Position) {
	if through > n.log.lastPosition {
		assertf("durable through %d, only %d appended", through, n.log.lastPosition)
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
	case RoleBlank, RoleLearner, RoleFollower, RoleAsking:
	}
}

func (n *Node) onApplied(through Instance) {
	if through > n.learner.commit || through < n.learner.applied {
		assertf("applied %d, was %d, commit index %d", through, n.learner.applied, n.learner.commit)
	}
	n.learner.applied = through
}

// jitter is a random time of up to an eighth of the lease period: without it
// two candidates could refuse each other for ever.
func (n *Node) jitter() time.Duration {
	return time.Duration(n.rng.below(uint64(n.cfg.LeasePeriod/8) + 1))
}

func (n *Node) append(r Record) { n.effects.Append = append(n.effects.Append, r) }

// saveHardState asks for a batch whose header carries the present hard state.
func (n *Node) saveHardState() { n.effects.Save = true }

func (n *Node) countRefusal(reason string) { n.refusals[reason]++ }

// checkInvariants panics if the node's state is broken. It runs at the end of each Step.
func (n *Node) checkInvariants() {
	n.acceptor.check(n.learner.commit)
	n.proposer.check(n.learner.commit)
	if n.learner.applied > n.learner.commit {
		assertf("applied %d beyond the commit index %d", n.learner.applied, n.learner.commit)
	}
	if n.proposer.role >= RoleCandidate && n.acceptor.promised != n.proposer.ballot {
		assertf("%v in ballot %v, promised %v", n.proposer.role, n.proposer.ballot, n.acceptor.promised)
	}
	if n.acceptor.promised.Less(n.log.durable.promised) {
		assertf("promised %v, on disk %v", n.acceptor.promised, n.log.durable.promised)
	}
	if n.proposer.role > RoleLearner && n.identity.member == 0 {
		assertf("%v without a member id", n.proposer.role)
	}
}

func assertf(format string, args ...any) {
	panic("core: own state is broken: " + fmt.Sprintf(format, args...))
}
