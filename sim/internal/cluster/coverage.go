package cluster

import (
	"bytes"
	"errors"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// coverage counts how often a run reaches each of the rare situations listed as a Mark. It observes
// protocol actions, messages, process starts and crashes, and finally the contents of the disks. It
// does not affect the run.
type coverage struct {
	w      *World
	counts MarkCounts
	seats  [config.MaxNodes]nodeCoverage

	leader      masterProcess
	holder      core.Seat // node most recently seen holding the lease
	heldAt      int64
	handedOver  int64 // time of the latest leadership transfer
	successor   core.Seat
	crashingJob replica.JobKind // kind of job that a crash is interrupting, or noJob
	unknown     [][]byte        // encoded updates whose outcome is unknown
}

// masterProcess identifies the process that most recently became master.
type masterProcess struct {
	seat core.Seat
	life uint32
}

// nodeCoverage holds the observations about one node since its last start.
type nodeCoverage struct {
	ballot         core.Ballot // ballot in which the node is master, or zero
	campaignBallot core.Ballot // ballot of the node's latest campaign
	campaignAt     int64
	commit         core.Instance
	proposed       core.Instance // last instance that the node has sent in its ballot
	// refused is true if the node rejected a request just after a restart, while it was waiting for
	// its earlier lease grants to expire.
	refused     bool
	batches     int           // log batches synced
	installed   bool          // a snapshot was installed and the log has not been synced since
	fetchFrom   core.Instance // first instance of the latest request for entries
	fetching    bool
	source      core.Seat
	served      bool  // the node held the lease when it was paused
	fileBytes   int64 // size of the store file after the latest checkpoint step
	powerBefore bool  // the node's previous process ended in a power loss
	full        int   // disk-full errors as of the latest sync, kept across restarts
}

// NewCoverage returns a tracker for the coverage marks of w.
func NewCoverage(w *World) coverage {
	return coverage{w: w, leader: masterProcess{seat: core.NoSeat}, holder: core.NoSeat, successor: core.NoSeat, crashingJob: noJob}
}

// noJob is a JobKind that matches no real job.
const noJob = replica.JobKind(255)

// Hit increments the counter of mark m.
func (k *coverage) Hit(m Mark) { k.counts[m]++ }

// HitIf increments the counter of mark m if cond is true.
func (k *coverage) HitIf(cond bool, m Mark) {
	if cond {
		k.Hit(m)
	}
}

// traced updates the coverage marks after n has performed an action of the TLA+ specification.
func (k *coverage) traced(n *Node, e *core.Event) {
	s := &k.seats[n.Seat]
	s.commit = e.Commit
	switch e.Action {
	case core.ActStart:
		k.campaignStarted(n, e.Ballot)
	case core.ActMaster:
		k.becameMaster(n, e.Ballot)
	case core.ActStepDown:
		s.ballot = core.Ballot{}
	case core.ActPromise:
		k.HitIf(s.refused, MarkQuarantineOver)
		s.refused = false
	case core.ActHandOver:
		k.Hit(MarkHandOver)
		k.handedOver = k.w.Now
		k.successor = e.From
	case core.ActCatchUp:
		k.Hit(MarkCaughtUp)
		k.HitIf(n.diskIsNew(), MarkWipedLearns)
	case core.ActInstall:
		s.installed = true
		s.fetching = false
		k.Hit(MarkSnapshot)
		k.HitIf(n.diskIsNew(), MarkWipedLearns)
	case core.ActSetting:
		k.HitIf(k.w.Truth.Log.HasWaivers(), MarkWaived)
	default: // the other actions are too common to be of interest
	}
}

func (k *coverage) campaignStarted(n *Node, b core.Ballot) {
	for i := range k.w.Nodes {
		o := &k.seats[i]
		rival := i != int(n.Seat) && !o.campaignBallot.IsZero() && o.ballot.IsZero() && k.w.Now-o.campaignAt < int64(k.w.Opts.Lease)/4
		k.HitIf(rival, MarkDuel)
	}
	k.seats[n.Seat].campaignBallot = b
	k.seats[n.Seat].campaignAt = k.w.Now
}

func (k *coverage) becameMaster(n *Node, b core.Ballot) {
	for i := range k.w.Nodes {
		k.HitIf(i != int(n.Seat) && !k.seats[i].ballot.IsZero(), MarkTwoMasters)
	}
	k.HitIf(k.leader == masterProcess{n.Seat, n.Life}, MarkRaise)
	k.HitIf(k.successor == n.Seat && k.w.Now-k.handedOver < int64(k.w.Opts.Lease)/2, MarkHandOverQuick)
	k.successor = core.NoSeat
	k.leader = masterProcess{n.Seat, n.Life}
	k.seats[n.Seat].ballot = b
	k.seats[n.Seat].proposed = 0
}

// sent updates the coverage marks for an outgoing message.
func (k *coverage) sent(env *core.Envelope) {
	s := &k.seats[env.From]
	switch m := env.Msg.(type) {
	case *core.Behind:
		k.Hit(MarkBehind)
	case *core.Forward:
		k.forwarded(k.w.Nodes[env.From], m)
	case *core.Nack:
		k.HitIf(m.Reason == core.RefusedGrant, MarkGrantHonoured)
		if m.Reason == core.RefusedQuarantine {
			s.refused = true
			k.Hit(MarkQuarantine)
		}
	case *core.Accept:
		k.HitIf(len(m.Values) > 0 && k.leader.seat != env.From && k.leader.seat != core.NoSeat, MarkOldMaster)
		for j, v := range m.Values {
			if i := m.From + core.Instance(j); i > s.proposed {
				s.proposed = i
				k.proposed(env.From, m.B, i, oracle.DigestOf(v))
			}
		}
	case *core.SnapshotOffer:
		k.HitIf(k.seats[env.To].fetchFrom >= max(k.w.Nodes[env.From].Status().Log.Base, 1), MarkSnapshotFaster)
	case *core.Fetch:
		s.fetchFrom = m.From
	case *core.SnapshotFetch:
		k.HitIf(!m.Begin && s.fetching && s.source != env.To, MarkSnapshotResumed)
		s.fetching = true
		s.source = env.To
	default: // no mark depends on other messages
	}
}

// received updates the coverage marks for an incoming message.
func (k *coverage) received(env *core.Envelope) {
	s := &k.seats[env.To]
	leads := !s.ballot.IsZero()
	switch m := env.Msg.(type) {
	case *core.Chosen:
		k.HitIf(leads && m.B == s.ballot && m.Commit > s.commit, MarkLift)
	case *core.Nack:
		k.HitIf(leads && m.B == s.ballot && m.Commit > s.commit, MarkLift)
	case *core.Promise:
		k.HitIf(m.B != s.campaignBallot, MarkLatePromise)
	case *core.Accepted:
		k.HitIf(m.B != s.ballot, MarkLateAccepted)
	default: // no mark depends on other messages
	}
}

// proposed updates the coverage marks when ballot b first proposes a value for instance i.
func (k *coverage) proposed(seat core.Seat, b core.Ballot, i core.Instance, digest uint64) {
	g := k.w.Nodes[seat].Truth.Log
	if i >= core.Instance(len(g.Slots)) {
		return
	}
	s := &g.Slots[i]
	if !slices.ContainsFunc(s.Votes, func(v oracle.Vote) bool { return v.Digest == digest && v.Ballot.Less(b) }) {
		return // the value was not adopted from an earlier ballot
	}
	k.HitIf(hasRivalValues(s.Votes, b), MarkRivalValues)
	if s.Chosen && s.Digest == digest {
		k.Hit(MarkChosenAgain)
	} else {
		k.Hit(MarkRevivesUnchosen)
	}
	own := k.w.Nodes[seat].Ledger.At(i)
	switch {
	case len(own) == 0:
		k.Hit(MarkAdoptsUnseen)
	case !slices.ContainsFunc(own, func(h oracle.Held) bool { return h.Digest == digest }):
		k.Hit(MarkAdoptsOverOwn)
	}
}

// hasRivalValues reports whether two ballots of one round before that of b have votes for different
// values.
func hasRivalValues(votes []oracle.Vote, b core.Ballot) bool {
	for _, v := range votes {
		isRival := func(o oracle.Vote) bool { return o.Ballot.Round == v.Ballot.Round && o.Digest != v.Digest }
		if v.Ballot.Round < b.Round && slices.ContainsFunc(votes, isRival) {
			return true
		}
	}
	return false
}

// started is called when a process has recovered its state from disk.
func (k *coverage) started(n *Node) {
	torn := func(said string) bool { return strings.Contains(said, "torn, never acknowledged") }
	k.HitIf(slices.ContainsFunc(n.Replica.Recovery(), torn), MarkTornTail)
}

// synced is called when a batch of the node's log has become durable.
func (k *coverage) synced(n *Node) {
	s := &k.seats[n.Seat]
	s.batches++
	s.installed = false
	if n.FullUntil > k.w.Now {
		return
	}
	full := n.Disk.Counters().Full
	k.HitIf(full > s.full, MarkDiskRelieved)
	s.full = full
}

// sliced is called after each incremental step of writing a checkpoint.
func (k *coverage) sliced(n *Node) {
	s := &k.seats[n.Seat]
	size := n.Machine.Stats().Tree.FileBytes
	k.HitIf(size < s.fileBytes, MarkVacuum)
	s.fileBytes = size
}

// crashed is called just before a process is killed by a crash or a power loss.
func (k *coverage) crashed(n *Node, power bool) {
	s := &k.seats[n.Seat]
	k.HitIf(power && s.powerBefore && s.batches == 0, MarkPowerTwice)
	k.HitIf(power && n.Replica == nil, MarkPowerInStart)
	k.HitIf(s.installed, MarkInstallLog)
	k.HitIf(power && k.crashingJob == replica.JobCheckpoint, MarkCheckpointCut)
	if k.crashingJob == replica.JobImport {
		renamed := slices.ContainsFunc(n.Disk.Pending(), func(op simdisk.Op) bool { return op.Kind == simdisk.OpRename && op.To == StorePath })
		k.HitIf(renamed, MarkInstallRenamed)
		k.HitIf(!renamed, MarkInstallWriting)
	}
	if n.Ledger.Genesis == nil {
		for _, o := range k.w.Nodes {
			k.HitIf(o.Ledger.Genesis != nil && n.Ledger.MemberOf(o.Ledger.Genesis), MarkHalfGenesis)
		}
	}
	up := slices.ContainsFunc(k.w.Nodes, func(o *Node) bool { return o != n && o.Up })
	k.HitIf(power && !up, MarkAllDown)
	k.seats[n.Seat] = nodeCoverage{powerBefore: power, full: s.full}
	k.crashingJob = noJob
}

// exitedOnError is called when a process exits because of a disk failure.
func (k *coverage) exitedOnError(n *Node) {
	k.Hit(MarkStopsItself)
	k.seats[n.Seat] = nodeCoverage{full: k.seats[n.Seat].full}
}

// paused records whether the node holds the lease at the start of a pause.
func (k *coverage) paused(n *Node) { k.seats[n.Seat].served = k.w.Truth.Leases.Holder == n.Seat }

func (k *coverage) resumed(n *Node) {
	h := k.w.Truth.Leases.Holder
	k.HitIf(k.seats[n.Seat].served && h != core.NoSeat && h != n.Seat, MarkMasterResumedLate)
	k.seats[n.Seat].served = false
}

// ObserveLeaseHolder records which node could serve consistent reads at the current instant. seat
// is core.NoSeat if none could.
func (k *coverage) ObserveLeaseHolder(seat core.Seat) {
	if seat == core.NoSeat {
		return
	}
	lease := int64(k.w.Opts.Lease)
	released := k.handedOver > 0 && k.w.Now-k.handedOver < lease
	k.HitIf(k.holder != core.NoSeat && k.holder != seat && k.w.Now-k.heldAt < lease/8 && !released, MarkCloseCall)
	k.holder = seat
	k.heldAt = k.w.Now
}

// readMissedLease is called when a consistent read cannot be served directly under the lease.
func (k *coverage) readMissedLease(n *Node) {
	k.HitIf(!k.seats[n.Seat].ballot.IsZero() && !n.Replica.Reads().Leased(n.ClockFn), MarkReadRefused)
}

// refused is called when a process has rejected a request.
func (k *coverage) refused(r *Request, why error) {
	k.HitIf(errors.Is(why, replica.ErrOldVersion), MarkTooEarly)
	for _, known := range refusals {
		k.HitIf(r.Op.Update != nil && errors.Is(why, known.err), known.mark)
	}
	if errors.Is(why, replica.ErrBusy) {
		long := k.w.Now-r.Taken > int64(k.w.Opts.Lease)/2
		k.HitIf(long, MarkBusyMemory)
		k.HitIf(!long, MarkBusy)
	}
}

// outcomeUnknown remembers an update whose outcome the client does not know. Only Set updates are
// tracked, because other updates are not unique and another client may have sent the same bytes.
func (k *coverage) outcomeUnknown(r *Request) {
	_, u := command.Caller(r.Op.Update)
	if _, ok := u.(command.Set); ok {
		k.unknown = append(k.unknown, r.Encoded)
	}
}

// usersSeen updates the coverage marks for access control from a completed request.
func (k *coverage) usersSeen(r *Request) {
	_, bare := command.Caller(r.Op.Update)
	_, changes := bare.(command.UserChange)
	if wrapped, ok := bare.(command.Authenticated); ok {
		bare = wrapped.UserChange
	}
	call, _ := bare.(command.AuthCall)
	_, revokes := bare.(command.RevokeRole)
	revokes = revokes || call.Op == command.UserRevokeRole
	k.HitIf(r.result.Code == command.CodeDenied, MarkUpdateDenied)
	k.HitIf(r.Reply.Code == command.CodeDenied, MarkReadDenied)
	k.HitIf(changes && r.result.Code == command.CodeOK, MarkUsersChanged)
	k.HitIf(revokes && r.result.Code == command.CodeOK, MarkRoleRevoked)
}

// finish updates the coverage marks that depend on the votes recorded on all disks during the run.
func (k *coverage) finish() {
	g := k.w.Truth.Log
	for i := range g.Slots {
		k.scanSlot(&g.Slots[i], g.Configuration(core.Instance(i)))
	}
	for _, n := range k.w.Nodes {
		for _, all := range n.Ledger.Accepted {
			k.HitIf(slices.ContainsFunc(all, func(h oracle.Held) bool { return h.Digest != all[0].Digest }), MarkVoteReplaced)
		}
	}
	k.HitIf(k.w.Truth.Orders.Batched, MarkTogether)
	for m := firstActionMark; m < markEnd; m++ {
		k.HitIf(slices.ContainsFunc(k.w.Truths, func(t *Truth) bool { return t.Steps.Took(int(m - firstActionMark)) }), m)
	}
	if k.w.Failure != nil {
		return // the chosen values may be inconsistent after a failure
	}
	for _, u := range k.unknown {
		chosen := false
		for i := core.Instance(1); i <= g.Prefix && !chosen; i++ {
			chosen = !g.Slots[i].Fenced && bytes.Contains(g.Value(i), u)
		}
		k.HitIf(chosen, MarkUnknownApplied)
		k.HitIf(!chosen, MarkUnknownLost)
	}
}

func (k *coverage) scanSlot(s *oracle.Slot, c *oracle.Configuration) {
	k.HitIf(s.Fenced, MarkFenced)
	k.HitIf(len(s.Votes) >= 3, MarkThreeBallots)
	k.HitIf(len(s.Values) >= 3, MarkThreeValues)
	k.HitIf(s.Chosen && len(s.Values) > 1, MarkStrayValue)
	for i := range s.Votes {
		v := &s.Votes[i]
		k.HitIf(s.Chosen && v.Ballot == s.Ballot && c.Majority(v.Seats) && !c.Majority(v.Seats&^k.w.Opts.Witnesses),
			MarkWitnessDecides)
	}
}
