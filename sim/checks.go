package sim

import (
	"fmt"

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

// checks judge a world: each method hears of one kind of thing that happens, and lets all checks
// that it concerns look.
type checks struct {
	w *cluster.World
	*cluster.Truth
	watchers *watchers.Group
	mvcc     *mvccclients.Group
}

// Started implements cluster.Observer.
func (c *checks) Started(*cluster.Node) {}

// Checkpointed implements cluster.Observer.
func (c *checks) Checkpointed(*cluster.Node) {}

// LeaseRead implements cluster.Observer.
func (c *checks) LeaseRead(*cluster.Node, core.Instance) {}

// Restarted tells that a process has recovered what its disk holds.
func (c *checks) Restarted(n *cluster.Node) {
	n.RecheckDivergence()
	c.Commits.Restarted(n.Seat)
	found := n.Replica.Restarted()
	returned := n.Unopened && n.Ledger.Genesis != nil // a disk that the spec has not followed
	c.w.Report(c.Steps.Restarted(n.Seat, n.Ledger.VotesAt(found[0].Commit+1), n.Damaged || returned, n.Clk.At(c.w.Now), found))
	c.checkRecovered(n, "its disk")
	c.Synced(n)
	c.w.Report(c.Commits.Observed(n.Seat, found[0].Commit))
	if n.Life%whatIfStartEvery == 0 {
		c.w.Report(whatIf(n))
	}
}

// Synced takes in what has become durable on a node's disk.
func (c *checks) Synced(n *cluster.Node) {
	c.w.Report(n.Scan())
	if syncs := n.JobN[replica.JobSync]; syncs >= n.NextRecoveryCheck && c.w.Failure == nil { // a durable state that is wrong already tells nothing more
		n.NextRecoveryCheck = syncs + recoveryCheckInterval(n)
		c.w.Report(CheckRecovery(n))
		c.w.Report(whatIf(n))
		c.w.Report(checkChosenKept(n))
	}
}

// Sent judges a message that leaves.
func (c *checks) Sent(env *core.Envelope) {
	c.w.Coverage.Sent(env)
	c.w.Report(c.Sends.Sent(env))
	c.w.Report(c.Members.Sent(env))
	c.w.Report(c.Proposals.Sent(env))
	c.w.Report(c.Ballots.Sent(env, c.w.Nodes[env.From].Life))
	c.w.Report(c.Commits.Sent(env))
	c.w.Report(c.HandOvers.Sent(env))
	if c.w.Opts.Rule != core.RuleLocality.String() && !c.w.Nodes[env.From].Damaged {
		// A waiver must get through, whatever it takes; and damage may take a commit index.
		c.w.Report(rules.CheckMessageSize(env, c.w.Opts.FlightBytes()))
	}
	if m, ok := env.Msg.(*core.HeartbeatReply); ok {
		c.w.Report(c.Steps.CheckReply(env.From, m, c.Sends.First[m.B]))
		n := c.w.Nodes[env.From]
		c.w.Report(c.Wishes.CheckReply(env.From, n.Clk.At(c.w.Now), n.Period(), m))
	}
}

// Applied judges one instance that a state machine executed.
func (c *checks) Applied(n *cluster.Node, i core.Instance, v core.Value, chain [32]byte) {
	if n.Diverged {
		return
	}
	order, chosen, same := c.Applies.Applied(n.Seat, i, v, chain)
	c.w.Report(order)
	c.w.Report(chosen)
	c.w.Report(same)
}

// Counted judges where a node is on its way to the next freeze point.
func (c *checks) Counted(n *cluster.Node, i core.Instance, dirty bool) {
	if !n.Diverged {
		c.w.Report(c.Applies.CheckFreezePoint(n.Seat, i, dirty))
	}
}

// recovered judges a state that a node has not applied instance by instance.
func (c *checks) checkRecovered(n *cluster.Node, from string) {
	c.Applies.Recovered(n.Seat, n.Machine.Applied())
	if n.Diverged {
		return
	}
	c.checkSetting(n, "from "+from)
	v := n.Machine.Newest()
	defer v.Release()
	if n.Exemption != cluster.NotExempt {
		if _, _, err := c.Reference.Scan(v); err != nil {
			return // damaged pages: what is read of them is an error
		}
	}
	c.w.Report(c.Reference.Matches(fmt.Sprintf("n%d, from %s,", n.Seat, from), v))
}

// checkSetting judges the members and waivers that a process acts on.
func (c *checks) checkSetting(n *cluster.Node, when string) {
	s := n.Replica.Status(n.Clk.At(c.w.Now))
	c.w.Report(c.Ghost.CheckSetting(fmt.Sprintf("n%d, %s,", n.Seat, when), s.Protocol.Setting, s.Commit))
}

// Answered judges that a client hears of a success that rests on instance i.
func (c *checks) Answered(n *cluster.Node, i core.Instance) {
	c.w.Report(oracle.CheckResponseChosen(c.Ghost, n.Seat, i))
	c.Serving.Responded(i)
	c.w.Report(c.Locality.Acknowledged(n.Seat, i))
}

// Acknowledged judges that a client hears of its update, done at instance i.
func (c *checks) Acknowledged(n *cluster.Node, i core.Instance) {
	c.Answered(n, i)
	c.w.Report(oracle.CheckChosenInOwnBallot(c.Ghost, n.Seat, n.Ledger.MemberAt(i), i))
}

// Served judges that a client reads a view as the state after instance i.
func (c *checks) Served(n *cluster.Node, v *kvstore.View, i core.Instance) {
	c.Serving.Responded(i)
	c.w.Report(oracle.CheckView(n.Seat, v, i))
}

// ServedLocal judges that a client reads a view which may be an old one.
func (c *checks) ServedLocal(n *cluster.Node, v *kvstore.View, i core.Instance) {
	c.w.Report(oracle.CheckResponseChosen(c.Ghost, n.Seat, i))
	c.w.Report(oracle.CheckView(n.Seat, v, i))
	c.w.Report(cluster.CheckMonotonicRead(n.Seat, &n.LastLocal, i))
}

// Marked judges a digest that a node's store tells.
func (c *checks) Marked(n *cluster.Node, m core.Digest) {
	if !n.Diverged {
		c.w.Report(c.Digests.Check(n.Seat, m))
	}
}

// Sliced judges how long a node works on its store.
func (c *checks) Sliced(n *cluster.Node) {
	newest, _ := n.Machine.Checkpoints()
	c.w.Report(n.StoreMaintenance.CheckSlice(n.Seat, newest, int(n.Machine.Stats().Tree.FileBytes/cluster.PageSize)))
}

// Changed judges what a job has made of a node's disk.
func (c *checks) Changed(n *cluster.Node, r *cluster.RunningJob) {
	if needsGapCheck(n, r.Job.Kind, r.N) && c.w.Failure == nil {
		c.w.Report(checkNoGap(n))
	}
}

// Overdue looks for clients that are left waiting, and for what has grown too large.
func (c *checks) Overdue() {
	for _, n := range c.w.Nodes {
		c.w.Report(n.CheckOverdue())
		c.w.Report(n.CheckBounds())
		c.w.Report(checkChosenBeforeApplied(n))
	}
}

// Traced takes in a spec action that a node took, with its state after it.
func (c *checks) Traced(n *cluster.Node, e *core.Event) {
	w := c.w
	w.HashWord(uint64(e.Action)<<56 ^ uint64(e.Instance)<<8 ^ uint64(n.Seat) ^ e.ValueHash ^ uint64(e.Commit)<<32)
	c.w.Report(c.Commits.Observed(n.Seat, e.Commit))
	c.w.Report(c.Steps.CheckStep(n.Seat, n.Ledger.VotesAt(c.Steps.Epoch(n.Seat)), n.Clk.At(w.Now), e))
	c.w.Report(c.HandOvers.Traced(n.Seat, n.Life, e))
	c.w.Report(c.Abstains.Traced(n.Seat, n.Life, n.Clk.At(w.Now), n.Period(), w.Opts.Eligible(n.Voters()).Len() == 1, e))
	c.Wishes.Traced(n.Seat, n.Life, n.Clk.At(w.Now), e)
	w.Coverage.Traced(n, e)
	switch e.Action {
	case core.ActStart:
		if n.Exemption == cluster.NotExempt { // a node that can't read its disk starts, campaigns and stops until it is repaired
			w.Live.Campaigns++
		}
		w.Net.ReplayStaleResponses(n.Seat)
	case core.ActSync:
		n.Ledger.SyncReported = true
	case core.ActMaster:
		n.IsMaster = true
		c.Members.BecameMaster(n.Seat, e.Commit)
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
		w.Stats.Snapshots++
		if n.Diverged {
			w.Coverage.Hit(cluster.MarkDivergenceRepaired)
			n.RepairedAt = w.Now
			n.DivergedBelow = e.Instance
		}
		n.Diverged = false
		n.Installed = e.Instance > 0 // above a snapshot of nothing the log goes on as it is
		n.Ledger.InStore = max(n.Ledger.InStore, e.Instance)
		w.Report(rules.CheckLogReleased(n.Seat, n.Replica.Status(n.Clk.At(w.Now))))
		n.ResetFetches() // its log begins anew, above the snapshot
		c.checkRecovered(n, "its snapshot")
	default: // the rest is told by what it leads to
	}
	if w.Tracing() {
		w.Line(trace.Action, n.Id(), "%v b=%v i=%d promised=%v commit=%d %v", e.Action, e.Ballot, e.Instance, e.Promised, e.Commit, e.Role)
	}
}

// exclusive reports what rests on the declared bound of clocks, or counts it where
// they are beyond: a control that one-lease-holder sees what it must.
func (c *checks) reportClockDependent(v *oracle.Violation) {
	if v != nil && c.w.Opts.Drift {
		c.w.Stats.Overlaps++
		return
	}
	c.w.Report(v)
}

// AfterEvent looks at all nodes at one true instant.
func (c *checks) AfterEvent() {
	var serving core.SeatSet
	for _, n := range c.w.Nodes {
		if n.Up && n.Replica != nil {
			if n.Replica.Reads().Leased(n.ClockFn) {
				serving = serving.With(n.Seat)
				c.w.Report(oracle.CheckEligible(n.Self(), c.w.Opts.Eligible(c.Members.Electors(n.Seat).Seats)))
				c.w.Report(c.Members.CheckServing(n.Seat, c.Commits.Of(n.Seat)))
				c.reportClockDependent(c.Serving.Check(n.Seat, n.Replica.Reads().Applied()))
			}
		}
	}
	c.reportClockDependent(c.Leases.Check(serving))
	for _, n := range c.w.Nodes {
		if serving.Has(n.Seat) {
			c.reportClockDependent(c.Steps.CheckServing(n.Seat, n.Clk.At(c.w.Now)))
		}
	}
	c.w.Coverage.ObserveLeaseHolder(c.Leases.Holder)
	c.watchers.Act()
	c.mvcc.Act()
}

// Ended reports what the watchers have found.
func (c *checks) Ended() { c.w.Report(c.watchers.Violation) }
