package sim

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/mvccclients"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/rules"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
	"github.com/openvstorage/arakoon-go/sim/internal/watchers"
)

// checks implements cluster.Observer. Each method is called for one kind of event in the simulated
// cluster and runs all the checks that apply to that event.
type checks struct {
	w *cluster.World
	// watchers and mvcc hold one group of clients for each history.
	watchers []*watchers.Group
	mvcc     []*mvccclients.Group
}

// Started implements cluster.Observer.
func (c *checks) Started(*cluster.Node) {}

// Checkpointed implements cluster.Observer.
func (c *checks) Checkpointed(*cluster.Node) {}

// LeaseRead implements cluster.Observer.
func (c *checks) LeaseRead(*cluster.Node, core.Instance) {}

// Restarted checks the state that a new process has recovered from its disk.
func (c *checks) Restarted(n *cluster.Node) {
	n.RecheckDivergence()
	n.Storeless = false
	n.Truth.Commits.Restarted(n.Seat)
	found := n.Replica.Restarted()
	disk := oracle.StartedFrom{Member: cmp.Or(n.Ledger.MemberAt(n.Truth.Ghost.Newest().From), n.Ledger.MemberAt(found[0].Commit+1)), Damaged: n.Damaged}
	// A node without a log has no vote, and its store may come from a cluster that has been replaced since.
	disk.Damaged = disk.Damaged || n.Ledger.Genesis == nil && len(n.W.Truths) > 1
	disk.Checkpoint, _ = n.Machine.Checkpoints()
	c.w.Report(n.Truth.Steps.Restarted(n.Seat, disk, n.Clk.At(c.w.Now), found))
	n.RecoveredCommit = found[0].Commit
	c.checkRecovered(n, "its disk")
	c.Synced(n)
	c.w.Report(n.Truth.Commits.Observed(n.Seat, found[0].Commit))
	if n.Life%whatIfStartEvery == 0 {
		c.w.Report(whatIf(n))
	}
}

// Synced records the data that has become durable on a node's disk, and periodically runs the
// recovery checks.
func (c *checks) Synced(n *cluster.Node) {
	c.w.Report(n.Scan())
	// Skip the recovery checks once the run has failed, because the durable state may already be
	// wrong.
	if syncs := n.JobN[replica.JobSync]; syncs >= n.NextRecoveryCheck && c.w.Failure == nil {
		n.NextRecoveryCheck = syncs + recoveryCheckInterval(n)
		c.w.Report(CheckRecovery(n))
		c.w.Report(whatIf(n))
		c.w.Report(checkChosenKept(n))
	}
}

// Sent checks a message at the moment it is sent.
func (c *checks) Sent(env *core.Envelope) {
	n := c.w.Nodes[env.From]
	c.w.Coverage.Sent(env)
	c.w.Report(n.Truth.Sends.Sent(env))
	c.w.Report(n.Truth.Members.Sent(env))
	c.w.Report(n.Truth.Ghost.CheckRecipient(env))
	c.w.Report(n.Truth.Proposals.Sent(env))
	c.w.Report(n.Truth.Ballots.Sent(env, n.Life))
	c.w.Report(n.Truth.Commits.Sent(env))
	c.w.Report(n.Truth.HandOvers.Sent(env))
	c.w.Report(c.w.CheckDiscardMessage(env))
	if c.w.Opts.Rule != core.RuleLocality.String() && !n.Damaged {
		// Check the message size, with two exceptions. If quorums must include every datacentre, an
		// entry that exempts a datacentre must be delivered regardless of size. A node with a
		// damaged disk may have lost its commit index.
		c.w.Report(rules.CheckMessageSize(env, c.w.Opts.FlightBytes()))
	}
	if m, ok := env.Msg.(*core.HeartbeatReply); ok {
		c.w.Report(n.Truth.Steps.CheckReply(env.From, m, n.Truth.Sends.First[m.B]))
		c.w.Report(n.Truth.Wishes.CheckReply(env.From, n.Clk.At(c.w.Now), n.Period(), m))
	}
}

// Applied checks an instance that a node's state machine has executed.
func (c *checks) Applied(n *cluster.Node, i core.Instance, v core.Value, chain [32]byte) {
	if n.Diverged {
		return
	}
	c.w.Report(n.CheckOneHistory(i, func(other core.Value) bool { return bytes.Equal(other, v) }))
	order, chosen, same := n.Truth.Applies.Applied(n.Seat, i, v, chain)
	c.w.Report(order)
	c.w.Report(chosen)
	c.w.Report(same)
	if c.w.Opts.WallClocks {
		c.w.Report(n.Truth.LogTimes.Applied(n.Seat, i, v, n.Machine.LogState().Clock))
	}
}

// Counted checks that all nodes agree on whether to start a checkpoint at instance i. dirty is true
// if the store has changes that no started checkpoint covers.
func (c *checks) Counted(n *cluster.Node, i core.Instance, dirty bool) {
	if !n.Diverged {
		c.w.Report(n.Truth.Applies.CheckFreezePoint(n.Seat, i, dirty))
	}
}

// checkRecovered checks a state that a node has loaded from its disk or from a snapshot, as opposed
// to one that it built by applying log entries.
func (c *checks) checkRecovered(n *cluster.Node, from string) {
	n.Truth.Applies.Recovered(n.Seat, n.Machine.Applied())
	if n.Diverged {
		return
	}
	c.checkSetting(n, "from "+from)
	v := n.Machine.Newest()
	defer v.Release()
	if n.Exemption != cluster.NotExempt {
		if _, _, err := n.Truth.Reference.Scan(v); err != nil {
			return // corrupt pages are expected to cause read errors
		}
	}
	c.w.Report(n.Truth.Reference.Matches(fmt.Sprintf("n%d, from %s,", n.Seat, from), v))
}

// repaired checks a store that a node has built from its own data, up to instance i.
func (c *checks) repaired(n *cluster.Node, i core.Instance) {
	n.InstalledAt = c.w.Now
	n.Ledger.InStore = max(n.Ledger.InStore, i)
	n.RecheckDivergence()
	c.checkRecovered(n, "its own data")
}

// checkSetting verifies that a process uses the membership and the datacentre exemptions that the
// chosen entries specify.
func (c *checks) checkSetting(n *cluster.Node, when string) {
	s := n.Replica.Status(n.Clk.At(c.w.Now))
	c.w.Report(n.Truth.Ghost.CheckSetting(fmt.Sprintf("n%d, %s,", n.Seat, when), s.Protocol.Setting, s.Commit))
}

// Answered checks a successful response to a client. The response depends on instance i, which must
// be chosen.
func (c *checks) Answered(n *cluster.Node, i core.Instance) {
	c.w.Report(oracle.CheckResponseChosen(n.Truth.Ghost, n.Seat, i))
	n.Truth.Serving.Responded(i)
	c.w.Report(n.Truth.Locality.Acknowledged(n.Seat, i))
}

// Acknowledged checks the acknowledgement of an update that was executed at instance i.
func (c *checks) Acknowledged(n *cluster.Node, i core.Instance) {
	c.Answered(n, i)
	c.w.Report(oracle.CheckChosenInOwnBallot(n.Truth.Ghost, n.Seat, n.Ledger.MemberAt(i), i))
}

// ServedAnywhere checks a linearizable read that any node may serve. The view v must be the state
// after instance i. Later reads at the master must observe the forwarded updates in that state, but
// may miss the others.
func (c *checks) ServedAnywhere(n *cluster.Node, v *kvstore.View, i core.Instance) {
	c.w.Report(oracle.CheckResponseChosen(n.Truth.Ghost, n.Seat, i))
	c.w.Report(oracle.CheckView(n.Seat, v, i))
	c.w.Report(oracle.CheckReplayed(n.Seat, i, n.RecoveredCommit))
	c.w.Report(n.Truth.Locality.Acknowledged(n.Seat, i))
	n.Truth.Serving.Responded(n.Truth.Ghost.LastForwarded(n.Truth.Serving.Acknowledged, i))
}

// Served checks a consistent read. The view v must be the state after instance i.
func (c *checks) Served(n *cluster.Node, v *kvstore.View, i core.Instance) {
	n.Truth.Serving.Responded(i)
	c.w.Report(oracle.CheckView(n.Seat, v, i))
}

// ServedLocal checks a read that is allowed to be stale. The view v must be the state after
// instance i, which must be chosen and no older than the node's previous local read.
func (c *checks) ServedLocal(n *cluster.Node, v *kvstore.View, i core.Instance) {
	c.w.Report(oracle.CheckResponseChosen(n.Truth.Ghost, n.Seat, i))
	c.w.Report(oracle.CheckView(n.Seat, v, i))
	c.w.Report(oracle.CheckReplayed(n.Seat, i, n.RecoveredCommit))
	c.w.Report(cluster.CheckMonotonicRead(n.Seat, &n.LastLocal, i))
}

// Marked checks a state digest that a node's store has computed.
func (c *checks) Marked(n *cluster.Node, m core.Digest) {
	if !n.Diverged {
		c.w.Report(n.Truth.Digests.Check(n.Seat, m))
	}
}

// Sliced is called after each step of checkpoint or vacuum work on a node's store. It checks that
// the node does not take too many steps without completing a checkpoint.
func (c *checks) Sliced(n *cluster.Node) {
	newest, _ := n.Machine.Checkpoints()
	c.w.Report(n.StoreMaintenance.CheckSlice(n.Seat, newest, int(n.Machine.Stats().Tree.FileBytes/cluster.PageSize)))
}

// Changed runs the no-log-gap check if the job r may have removed data from the node's disk.
func (c *checks) Changed(n *cluster.Node, r *cluster.RunningJob) {
	if needsGapCheck(n, r.Job.Kind, r.N) && c.w.Failure == nil {
		c.w.Report(checkNoGap(n))
	}
}

// Overdue checks all nodes for overdue responses, exceeded resource bounds, and an applied index
// above the commit index.
func (c *checks) Overdue() {
	for _, n := range c.w.Nodes {
		c.w.Report(n.CheckOverdue())
		c.w.Report(n.CheckBounds())
		c.w.Report(checkChosenBeforeApplied(n))
	}
}

// Traced checks a spec action that a node has taken. The event includes the node's state after the
// action.
func (c *checks) Traced(n *cluster.Node, e *core.Event) {
	w := c.w
	if e.Action.IsRead() {
		c.checkStep(n, e)
		return
	}
	w.HashWord(uint64(e.Action)<<56 ^ uint64(e.Instance)<<8 ^ uint64(n.Seat) ^ e.ValueHash ^ uint64(e.Commit)<<32)
	if n.Fenced() {
		c.w.Report(oracle.CheckFenced(n.Seat, e.Action))
	}
	if e.Action == core.ActTake {
		c.w.Report(n.CheckOneHistory(e.Instance, func(v core.Value) bool { return v.Hash() == e.ValueHash }))
	}
	c.w.Report(n.Truth.Commits.Observed(n.Seat, e.Commit))
	c.checkStep(n, e)
	c.w.Report(n.Truth.HandOvers.Traced(n.Seat, n.Life, e))
	c.w.Report(n.Truth.Abstains.Traced(n.Seat, n.Life, n.Clk.At(w.Now), n.Period(), w.Opts.Eligible(n.Voters()).Len() == 1, e))
	n.Truth.Wishes.Traced(n.Seat, n.Life, n.Clk.At(w.Now), e)
	w.Coverage.Traced(n, e)
	switch e.Action {
	case core.ActStart:
		// Do not count the campaigns of a node that is not required to recover. For example, a node
		// that cannot read its disk starts, campaigns and stops repeatedly until it is repaired.
		if n.Exemption == cluster.NotExempt {
			w.Live.Campaigns++
		}
		w.Net.ReplayStaleResponses(n.Seat)
	case core.ActPropose:
		if w.Opts.WallClocks {
			n.Truth.LogTimes.Proposed(e.Instance, e.ValueHash, n.StampBounds())
		}
	case core.ActSync:
		n.Ledger.SyncReported = true
	case core.ActMaster:
		n.IsMaster = true
		n.Truth.Ghost.NoteElected(e.Ballot)
		n.Truth.Members.BecameMaster(n.Seat, e.Commit)
		w.Net.ReplayStaleResponses(n.Seat)
		w.Stats.Elections++
	case core.ActStepDown:
		if n.IsMaster {
			n.IsMaster = false
			n.MasterUntil = w.Now
		}
	case core.ActSetting, core.ActSwitch:
		c.checkSetting(n, "from its log")
	case core.ActInstall:
		if n.Machine.OwnData {
			c.repaired(n, e.Instance)
			break
		}
		w.Stats.Snapshots++
		if n.Diverged {
			w.Coverage.Hit(cluster.MarkDivergenceRepaired)
			n.RepairedAt = w.Now
			n.DivergedBelow = e.Instance
		}
		n.Diverged = false
		n.Storeless = false
		n.InstalledAt = w.Now
		n.InstalledThrough = max(n.InstalledThrough, e.Instance)
		n.Installed = e.Instance > 0 // an empty snapshot leaves the log unchanged
		n.Ledger.InStore = max(n.Ledger.InStore, e.Instance)
		w.Report(rules.CheckLogReleased(n.Seat, n.Replica.Status(n.Clk.At(w.Now))))
		n.ResetFetches() // the log starts again after the snapshot
		c.checkRecovered(n, "its snapshot")
	default: // other actions need no bookkeeping here
	}
	if w.Tracing() {
		w.Line(trace.Action, n.Id(), "%v b=%v i=%d promised=%v commit=%d %v", e.Action, e.Ballot, e.Instance, e.Promised, e.Commit, e.Role)
	}
}

// checkStep executes the event in the proved specification. It then evaluates the invariants of the
// proof, after every step of a replay and after a sample of the steps otherwise.
func (c *checks) checkStep(n *cluster.Node, e *core.Event) {
	w := c.w
	steps := n.Truth.Steps
	if e.Action == core.ActMaster && n.Ledger.Genesis != nil {
		steps.Founded(n.Ledger.Genesis)
	}
	w.Report(steps.CheckStep(n.Seat, n.Ledger.VotesAt(steps.Epoch(n.Seat)), n.Clk.At(w.Now), e))
	if !w.Replay && !steps.InvariantsDue() {
		return
	}
	for _, m := range w.Nodes {
		steps.Observe(m.Seat, m.Truth == n.Truth && m.Up && m.Replica != nil, m.Clk.At(w.Now))
	}
	w.Report(steps.CheckInvariants(n.Seat, e))
}

// reportClockDependent reports a violation of a property that relies on the declared bound on clock
// drift. If the run deliberately exceeds that bound, the violation is only counted. Such runs are a
// negative control, which shows that one-lease-holder detects overlapping leases.
func (c *checks) reportClockDependent(v *oracle.Violation) {
	if v != nil && c.w.Opts.Drift {
		c.w.Stats.Overlaps++
		return
	}
	c.w.Report(v)
}

// AfterEvent checks the leases of all nodes at the current simulated time, and lets the watchers
// and MVCC clients act.
func (c *checks) AfterEvent() {
	for _, t := range c.w.Truths {
		c.checkLeases(t)
	}
	c.w.Coverage.ObserveLeaseHolder(c.w.Truth.Leases.Holder)
	c.addClients()
	for k := range c.w.Truths {
		c.watchers[k].Act()
		c.mvcc[k].Act()
	}
}

// addClients creates the watchers and MVCC clients of the histories that have none yet.
func (c *checks) addClients() {
	for _, t := range c.w.Truths[len(c.watchers):] {
		group := watchers.New(c.w, t)
		if t.Number > 0 {
			group.Mirror(c.watchers[0])
		}
		c.watchers = append(c.watchers, group)
		c.mvcc = append(c.mvcc, mvccclients.New(c.w, t))
	}
}

// checkLeases checks the nodes of one history that would serve consistent reads now.
func (c *checks) checkLeases(t *cluster.Truth) {
	var serving core.SeatSet
	for _, n := range c.w.Nodes {
		if n.Truth == t && n.Up && n.Replica != nil {
			t.Serving.Published = max(t.Serving.Published, n.Replica.Reads().Applied())
			if n.Replica.Reads().Leased(n.ClockFn) {
				serving = serving.With(n.Seat)
				if n.Fenced() {
					c.w.Fail("stays-fenced", "n%d would serve consistent reads after it has learned that its cluster was replaced", n.Seat)
				}
				c.w.Report(oracle.CheckEligible(n.Self(), c.w.Opts.Eligible(t.Members.Electors(n.Seat).Seats)))
				c.w.Report(t.Members.CheckServing(n.Seat, t.Commits.Of(n.Seat)))
				if !n.Replica.Reads().Behind() {
					c.reportClockDependent(t.Serving.Check(n.Seat, n.Replica.Reads().Applied()))
				}
			}
		}
	}
	t.Served = t.Served || serving != 0
	c.reportClockDependent(t.Leases.Check(serving))
	for _, n := range c.w.Nodes {
		if serving.Has(n.Seat) {
			c.w.Report(t.Steps.CheckServing(n.Seat, n.Clk.At(c.w.Now)))
		}
	}
}

// Ended reports the violation that the watchers have found, if any.
func (c *checks) Ended() {
	if slices.ContainsFunc(c.w.Truths, func(t *cluster.Truth) bool { return !t.Steps.WithinFaultModel() }) {
		c.w.Stats.BeyondProof = 1
	}
	for _, group := range c.watchers {
		c.w.Report(group.Violation)
	}
}
