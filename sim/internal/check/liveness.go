package check

import (
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

// liveness implements the liveness check. After all faults have stopped, a new update must commit
// and all nodes must converge to the same state within a bounded time. Otherwise the run fails with
// a list of the unmet conditions.
type liveness struct {
	W              *cluster.World
	checker        *Checker
	from           int64            // simulated time at which the last fault ended
	Deadline       int64            // simulated time by which the cluster must recover
	recovered      bool             // the time of this recovery has been recorded
	marker         *cluster.Request // latest update that tests whether the cluster can commit
	acked          bool             // such an update was acknowledged
	Campaigns      uint64           // election campaigns in the whole run, except for those in lossyCampaigns
	lossyCampaigns uint64           // election campaigns of nodes that need a repair
	quiescence     quiescence
	archive        archiveCatchUp
	sizesDue       int64         // time by which the nodes must have measured their data, or 0 if none was awaited
	backlog        core.Instance // chosen entries that the running nodes had not applied at the last probe, in total
	caughtUp       core.Instance // sum of the decreases of backlog since the deadline was last renewed for a backlog

	changedAt core.Instance // instance of the latest change of membership or protocol version
	changes   int           // changes of membership or protocol version since the last fault

	Stopping int64 // start of the final shutdown, or 0 if it has not begun
}

// livenessBound is the number of lease periods after the last fault within which the cluster must recover. It is
// far more than a recovery needs, so that this check does not have to know how a cluster recovers. A change that only
// slows recovery down is detected by the distribution of the times (see cluster.Result.Recoveries) and by scenarios.
const livenessBound = 100

// recoveryTime returns livenessBound in nanoseconds.
func recoveryTime(w *cluster.World) int64 { return livenessBound * longestPeriod(w) }

// Begin implements cluster.Liveness.
func (l *liveness) Begin() {
	l.from = l.W.Now
	l.changedAt = l.W.Truth.Log.LastChange()
	l.Deadline = l.from + recoveryTime(l.W)
	l.W.ScheduleProbe()
}

// Restart implements cluster.Liveness. It sets a new deadline and requires a new update to commit. It
// has no effect outside the liveness phase.
func (l *liveness) Restart() {
	if l.W.Healed {
		l.acked = false
		l.marker = nil
		l.quiescence = quiescence{}
		l.archive = archiveCatchUp{}
		l.sizesDue = 0
		l.changes = 0
		l.changedAt = l.W.Truth.Log.LastChange()
		l.Deadline = max(l.Deadline, l.W.Now+recoveryTime(l.W))
	}
}

// SiteWaived implements cluster.Liveness. The restarted nodes must commit a new update.
func (l *liveness) SiteWaived() {
	l.acked = false
	l.marker = nil
	l.from = l.W.Now
	l.Deadline = l.from + recoveryTime(l.W)
}

// ExpectsIdle implements cluster.Liveness.
func (l *liveness) ExpectsIdle() bool { return l.quiescence.since != 0 }

// queued returns the number of updates that wait in the queues of the required nodes.
func (l *liveness) queued() (all int) {
	for _, n := range l.required() {
		if n.Leads() {
			all += n.Status().Queued
		}
	}
	return all
}

// stoppedByDispute reports whether n serves no requests because of a dispute that only an operator can decide.
func (n *node) stoppedByDispute() bool {
	return n.W.DisputeUndecidable() && n.IsRunning() && n.Status().Verdict == core.VerdictUnverified
}

// awaitsOnlyAnOperator reports whether a dispute has stopped all nodes long after the last fault. If one node has a long
// lease period, such a run would otherwise exceed the limit on events before its deadline.
func (l *liveness) awaitsOnlyAnOperator() bool {
	isActive := func(n *node) bool { return !n.stoppedByDispute() }
	required := l.required()
	return l.W.Now > l.from+livenessBound*int64(l.W.Opts.Lease) && len(required) > 0 && !slices.ContainsFunc(required, isActive)
}

// noteCampaign counts an election campaign. A node that cannot read its disk may start, campaign and stop
// repeatedly until it is repaired.
func (l *liveness) noteCampaign(n *node) {
	if n.LacksData() {
		l.lossyCampaigns++
	} else {
		l.Campaigns++
	}
}

// Probe implements cluster.Liveness. It runs four times per lease period, and waits first for the
// cluster to recover, then for it to stay idle, and finally for it to shut down.
func (l *liveness) Probe() {
	w := l.W
	l.checker.checkPeriodically()
	if l.Stopping > 0 {
		l.PollShutdown()
		return
	}
	l.followChanges()
	if l.quiescence.since > 0 {
		l.pollQuiescence()
		return
	}
	w.Disaster.Assist()
	missing := l.missing()
	stalled := l.silentlyStalled()
	converged := l.acked && missing == "" && stalled == "" && l.idle() && !l.hasOldJobs() && w.Now > w.Net.LateUntil
	if converged {
		l.recordRecovery()
	}
	// This wait depends on the TTL, and therefore does not count as a part of the recovery.
	if missing == "" && w.Truth.ClientLeases.LongestTTL() > 0 {
		missing = "an abandoned client lease has not expired"
	}
	if converged && missing == "" {
		if l.awaitsArchive() || l.awaitsSizes() || l.awaitsAdminRequest() {
			l.W.ScheduleProbe()
			return
		}
		w.TraceCluster(trace.World, -1, "all nodes agree")
		l.countUnrepaired()
		l.beginQuiescence()
		l.W.ScheduleProbe()
		return
	}
	l.noteBacklog()
	if w.Now > l.Deadline || l.awaitsOnlyAnOperator() {
		l.expired(missing, stalled)
		return
	}
	w.Assist()
	l.submitMarker()
	l.W.ScheduleProbe()
}

// awaitsAdminRequest reports whether the cluster is not idle yet, because an admin request keeps reporting progress.
// A collapse removes one file at a time, and a long run leaves hundreds of them. The number of its reports is finite.
func (l *liveness) awaitsAdminRequest() bool {
	advances := func(r *cluster.Request) bool { return r.ProgressAt > 0 && l.W.Now < r.ProgressAt+longestPeriod(l.W) }
	return slices.ContainsFunc(l.required(), func(n *node) bool { return slices.ContainsFunc(n.Waiting, advances) })
}

// tinySegment is the size in bytes up to which a log segment limits a fetch to about one entry.
const tinySegment = 1 << 10

// slowestCatchUp is the number of entries per lease period that such segments must allow. Each takes one round trip.
const slowestCatchUp = 10

// noteBacklog renews an expired deadline if only the size of the log segments keeps the nodes from catching up in time.
func (l *liveness) noteBacklog() {
	w := l.W
	previous := l.backlog
	l.backlog = 0
	for _, n := range l.required() {
		if n.IsRunning() {
			l.backlog += w.Truth.Log.Prefix - min(n.Machine.Applied(), w.Truth.Log.Prefix)
		}
	}
	if l.backlog >= previous {
		return
	}
	l.caughtUp += previous - l.backlog
	tiny := w.Opts.Segment > 0 && w.Opts.Segment <= tinySegment
	if w.Now > l.Deadline && w.Exceptions.Waive(exception.TinyFetches, tiny && l.caughtUp >= slowestCatchUp*livenessBound) {
		l.Deadline = w.Now + recoveryTime(w)
		l.caughtUp = 0
	}
}

// recordRecovery adds the time since the last fault to the results of the run, once for each recovery.
func (l *liveness) recordRecovery() {
	if !l.recovered {
		l.recovered = true
		period := longestPeriod(l.W)
		l.W.Recoveries = append(l.W.Recoveries, int((4*(l.W.Now-l.from)+period-1)/period))
	}
}

// pollQuiescence waits until the idle cluster has been observed for long enough and then runs the
// idle checks. Afterwards, either fault injection resumes or the run ends.
func (l *liveness) pollQuiescence() {
	if slices.ContainsFunc(l.required(), (*node).stoppedByDispute) {
		l.expired("", "")
		return
	}
	for _, n := range l.required() {
		n.recordExports()
		n.recordDirty()
	}
	if !l.checkQuiescence() {
		l.W.ScheduleProbe()
		return
	}
	l.checkIdleNodes()
	l.W.TraceCluster(trace.World, -1, "the cluster is idle")
	if l.W.InQuietPeriod && l.W.Failure == nil {
		l.checker.archive.restoreAll()
		*l = liveness{W: l.W, checker: l.checker, Campaigns: l.Campaigns}
		l.W.EndQuietPeriod()
		return
	}
	if l.W.KeepRunning {
		l.W.Done = true
		return
	}
	l.Stopping = l.W.Now
	l.W.StopAll()
	l.W.ScheduleProbe()
}

// checkIdleNodes checks that the nodes of an idle cluster have no pending admin requests and have
// cleaned up their disks.
func (l *liveness) checkIdleNodes() {
	led := slices.ContainsFunc(l.required(), (*node).Leads)
	for _, n := range l.required() {
		l.W.Report(n.checkAdminAnswered())
		l.W.Report(n.checkNoLeftoverFiles())
		l.W.Report(n.checkRetention())
		l.W.Report(n.checkStoreSize())
		// Only the master schedules checkpoints, and a permanently faulty master may be unable to
		// reach this node.
		l.W.ReportUnless(n.checkCheckpointDelay(), exception.FaultyPeer, !led)
	}
}

// idle reports whether no client has a request in flight, and no abandoned update waits in a queue.
func (l *liveness) idle() bool {
	for _, c := range l.W.Clients {
		if c.Current != nil {
			return false
		}
	}
	return l.queued() == 0 && !l.checker.loadWaits(func(*cluster.Request) bool { return true })
}

// hasOldJobs reports whether a node is still running a job that was issued before the last fault
// ended. More writes may be queued after such a job.
func (l *liveness) hasOldJobs() bool {
	return slices.ContainsFunc(l.required(), func(n *node) bool {
		return slices.ContainsFunc(n.Jobs, func(j *cluster.RunningJob) bool { return j.IssuedAt < l.from && !j.Job.Kind.UsesDestination() })
	})
}

// submitMarker tests that the cluster can commit by sending a no-op update to a master or its forwarder. It does
// nothing if such an update is in flight or was acknowledged. Even a permanently faulty master is
// used, because no other node can take over while it reaches a quorum.
func (l *liveness) submitMarker() {
	w := l.W
	if l.acked || l.marker != nil && l.marker.Outcome == cluster.Pending {
		return
	}
	for _, n := range w.Nodes {
		if !n.Leads() || n.Truth != w.Truth {
			continue
		}
		l.marker = &cluster.Request{Op: workload.Operation{Update: command.Nop{}},
			Encoded: command.Encode(command.Nop{}), Sent: w.Now,
			OnResponse: func(r *cluster.Request) {
				l.acked = l.acked || r == l.marker && r.Outcome == cluster.Success && r.Truth == w.Truth
			}}
		if follower := l.forwarder(); follower != nil {
			n = follower
			l.marker.AnyNode = true
		}
		w.Push(cluster.Event{At: w.Now, Kind: cluster.EvRequest, Node: n.Id(), Life: n.Life, Req: l.marker})
		return
	}
}

// forwarder returns a follower that must be able to forward the marker, or nil. Clients give up when faults end, so
// nothing else would notice that forwarding stays blocked.
func (l *liveness) forwarder() *cluster.Node {
	w := l.W
	if !w.Opts.ToAnyNode(true, 0) || len(w.RequiredNodes()) < len(w.Nodes) {
		return nil
	}
	for _, n := range w.NodesIn(w.Voters() &^ w.Opts.Witnesses) {
		if n.IsRunning() && !n.Leads() && n.Truth == w.Truth && !awaitsDigests(n) {
			return n
		}
	}
	return nil
}

// awaitsDigests reports whether a node refuses requests until the next regular checkpoint, because it is in a dispute
// that its protocol version cannot report to the master.
func awaitsDigests(n *cluster.Node) bool {
	return n.ClusterVersion < core.DisputeSince && n.Replica.Status(n.ClockFn()).Verdict == core.VerdictUnverified
}

// missing describes the recovery conditions that the cluster does not meet yet. It returns "" if
// the cluster has recovered.
func (l *liveness) missing() string {
	w := l.W
	lacks := l.unsettled()
	if w.Disaster.Active() {
		lacks = append(lacks, "not all members have returned after the disaster")
	}
	if !l.acked {
		lacks = append(lacks, "no update was committed")
	}
	top := l.requiredApplied()
	for _, n := range l.required() {
		if !n.Up || n.Machine == nil {
			lacks = append(lacks, fmt.Sprintf("n%d is down", n.Seat))
			continue
		}
		if n.Truth != w.Truth {
			lacks = append(lacks, fmt.Sprintf("n%d still belongs to history %d", n.Seat, n.Truth.Number))
			continue
		}
		top = max(top, n.Machine.Applied())
	}
	for _, n := range l.required() {
		if n.Up && n.Machine != nil && n.Machine.Applied() != top {
			lacks = append(lacks, fmt.Sprintf("n%d has applied %d of %d", n.Seat, n.Machine.Applied(), top))
		}
		if n.Vote() == core.VoteDamaged {
			lacks = append(lacks, fmt.Sprintf("n%d has not regained its vote", n.Seat))
		}
	}
	if lacks == nil {
		lacks = l.unrepaired()
	}
	if lacks == nil {
		return l.disagreement()
	}
	for _, n := range w.Nodes {
		if n.Up && n.Replica != nil {
			lacks = append(lacks, summary(n.Replica.Status(n.Clk.At(w.Now))))
		}
	}
	return strings.Join(lacks, "; ")
}

// requiredApplied returns the applied index that all nodes must reach. This is the highest instance
// reported to a client, even if only a node with data loss has applied it. It returns 0 while the
// master has permanently lossy links, because that master may need longer to propagate its commit
// index.
func (l *liveness) requiredApplied() core.Instance {
	w := l.W
	acknowledged := w.Truth.Serving.Acknowledged
	lossyMaster := slices.ContainsFunc(w.Nodes, func(n *cluster.Node) bool { return n.Lossy() && n.Leads() })
	reached := slices.ContainsFunc(l.required(), func(n *node) bool { return n.hasApplied(acknowledged) })
	if !reached && w.Exceptions.Waive(exception.FaultyPeer, lossyMaster) {
		return 0
	}
	return acknowledged
}

func (n *node) hasApplied(i core.Instance) bool { return n.IsRunning() && n.Machine.Applied() >= i }

// countUnrepaired counts the nodes that are down or behind in a recovered cluster, and that are not among
// the required nodes because they need a repair.
func (l *liveness) countUnrepaired() {
	for _, n := range l.checker.nodes {
		if !n.Excluded && !n.Off && !n.hasApplied(l.W.Truth.Serving.Acknowledged) {
			l.W.Exceptions.Waive(exception.NeedsRepair, n.Exemption == cluster.ExemptNeedsRepair && !n.Scrubs())
		}
	}
}

// required returns the nodes that must recover.
func (l *liveness) required() []*node {
	var all []*node
	for _, n := range l.W.RequiredNodes() {
		if !l.W.Exceptions.Waive(exception.FaultyPeer, l.lacksAdmissionByFaultyMaster(n.Seat, n.Place())) {
			all = append(all, l.checker.node(n))
		}
	}
	return all
}

// disagreement compares the states of the nodes, which must all have the same applied index. It
// describes the first difference, or returns "" if there is none.
func (l *liveness) disagreement() string {
	nodes := l.required()
	if len(nodes) == 0 {
		return ""
	}
	first := nodes[0].Machine.Newest()
	defer first.Release()
	for _, n := range nodes[1:] {
		v := n.Machine.Newest()
		defer v.Release()
		if v.Content() != first.Content() || v.Chain() != first.Chain() || oracle.KeyCount(v) != oracle.KeyCount(first) {
			return fmt.Sprintf("n%d and n%d have different states at applied index %d", n.Seat, nodes[0].Seat, v.Applied())
		}
	}
	return ""
}

func summary(s replica.Status) string {
	return fmt.Sprintf("[%s %v ballot=%v promised=%v commit=%d applied=%d last=%d inflight=%d master=%q waiting=%q joining=%+v]",
		s.Name, s.Role, s.Ballot, s.Promised, s.Commit, s.Applied, s.Last, s.InFlight, s.Master,
		advice.Waiting(&s).String(), s.Joining)
}

// silentlyStalled looks for a node that has lost data and lags behind the others, but reports no
// reason in its status. It returns a description of that node, or "" if there is none. Nodes that
// are down are skipped, because they reported an error when they exited.
func (l *liveness) silentlyStalled() string {
	top := core.Instance(0)
	for _, n := range l.required() {
		if n.Up && n.Machine != nil {
			top = max(top, n.Machine.Applied())
		}
	}
	for _, n := range l.W.Nodes {
		if n.Exemption == cluster.NotExempt || n.Excluded || !n.Up || n.Replica == nil || n.Machine.Applied() >= top ||
			n.Abandoned() {
			continue
		}
		if s := n.Replica.Status(n.Clk.At(l.W.Now)); advice.Waiting(&s).String() == "" {
			return fmt.Sprintf("n%d (exempt because of %v) has not applied instance %d and reports no reason: %s",
				n.Seat, n.Exemption, top, summary(s))
		}
	}
	return ""
}

// expired ends a run in which the cluster has not converged by the deadline. The run fails, unless
// the faults destroyed more data than the cluster can repair, or only an operator can identify a diverged store.
// The nodes must then behave as the reason for that exception describes.
func (l *liveness) expired(missing, stalled string) {
	w := l.W
	switch {
	case w.Exceptions.Waive(exception.DivergedMajority, w.DisputeUndecidable()):
		w.Report(l.checkDisputeStopsMaster())
		w.TraceCluster(trace.World, -1, "the run ends, because the digests cannot show which store is correct")
		w.Done = true
	case l.acked && stalled != "" && (missing == "" || w.Budget.Exceeded):
		w.FailAndEnd("response-in-time", "a node that still lags %d lease periods after the last fault should report why: %s",
			livenessBound, stalled)
	case w.Exceptions.Waive(exception.OverBudget, w.Budget.Exceeded && slices.ContainsFunc(l.checker.nodes, (*node).reportsLoss)):
		w.TraceCluster(trace.World, -1, "the cluster cannot recover and reports this correctly")
		w.Done = true
	case missing != "":
		w.FailAndEnd("liveness", "the cluster did not recover within %d lease periods after the last fault: %s",
			livenessBound, missing)
	default:
		w.FailAndEnd("liveness", "some clients are still waiting for a response %d lease periods after the last fault",
			livenessBound)
	}
}

// checkDisputeStopsMaster checks that a master does not keep serving although a voter that it reaches has another state.
func (l *liveness) checkDisputeStopsMaster() *oracle.Violation {
	for _, master := range l.required() {
		if !master.Leads() || master.Status().Verdict != core.VerdictNone {
			continue
		}
		for _, n := range l.required() {
			caughtUp := n.IsRunning() && n.Machine.Applied() == master.Machine.Applied() && !n.Status().Rebuilding
			if caughtUp && n.Vote() == core.VoteCounts && n.Diverged != master.Diverged {
				return oracle.Violated("same-state", "n%d still serves as master, although the voter n%d has another state "+
					"and no majority can decide between them", master.Seat, n.Seat)
			}
		}
	}
	return nil
}

// reportsLoss reports whether the node shows an operator that it has lost data. A node that is down has reported an
// error when it exited.
func (n *node) reportsLoss() bool {
	if !n.IsRunning() {
		return n.Exemption != cluster.NotExempt
	}
	s := n.Status()
	return s.Vote.Lost() || s.Role == core.RoleBlank || s.Repair.Damaged() || s.Rebuilding
}
