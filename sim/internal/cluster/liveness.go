package cluster

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

// Liveness is check liveness: once all faults have ended, a new update must commit
// and all nodes must come to the same state within a bounded time; otherwise it
// names what is missing.
type Liveness struct {
	W          *World
	from       int64         // when the last fault ended
	Deadline   int64         // the bound
	extended   bool          // it was put off
	Obstructed bool          // since then a node that is left out kept the others from recovering, and might
	lagBackoff time.Duration // such a node leads on so long at most, though the others learn nothing from it
	marker     *Request
	acked      bool
	Campaigns  uint64 // candidacies in the whole run
	quiescence Quiescence

	changedAt core.Instance // of the newest entry about members or the version
	changes   int           // such entries since the last fault

	site     lostSite
	Stopping int64 // since then all are told to stop; 0: not yet
}

// livenessBound is the bound, in lease periods after the last fault: quarantine,
// an old grant, a give-up of two periods, and elections that lose a round each.
const livenessBound = 8

func (l *Liveness) begin() {
	l.from, l.changedAt = l.W.Now, l.W.Truth.Ghost.LastChange()
	l.Deadline = l.from + livenessBound*l.W.longestPeriod()
	l.scheduleProbe()
}

// spares puts the bound off, once: for a node that still catches up, and for a
// cluster that was misled.
func (l *Liveness) extendDeadline() bool {
	more := catchUpTime(&l.W.Opts, l.applyLag())
	if l.Obstructed || l.W.Budget.diverged() != 0 { // what a store holds is compared at the next freeze point, behind the checkpoint under way
		more += livenessBound * l.W.longestPeriod()
	}
	if l.unsettled() != nil { // a master must have led for two periods, and a checkpoint been compared
		more += livenessBound * l.W.longestPeriod()
	}
	if l.lagBackoff > 0 {
		more += int64(l.lagBackoff) + livenessBound*l.W.longestPeriod()
	}
	if l.extended || more == 0 {
		return false
	}
	l.Deadline = l.W.Now + more
	l.extended = true
	return true
}

// observeExcluded notes when a node that is left out, or has a wrong store, misleads the cluster:
// a node that waits for its snapshot asks nobody else, and nobody else can lead while a quorum hears it.
func (l *Liveness) observeExcluded() {
	for _, n := range l.present() {
		from := l.W.Nodes[n.Source.From]
		l.Obstructed = l.Obstructed || (from.Excluded || from.Diverged) && n.Up && n.Replica.Status(n.Clk.At(l.W.Now)).Install.Running
	}
	for _, n := range l.W.Nodes {
		if n.Excluded && n.leads() {
			s := n.Replica.Status(n.Clk.At(l.W.Now))
			l.Obstructed = l.Obstructed || Obstructs(n.lossy(), s.StallTimeout, n.Period())
			l.lagBackoff = max(l.lagBackoff, s.LagBackoff)
		}
	}
}

// Misleads reports whether such a leader may keep the others from recovering in the usual time:
// what it says or is told gets lost now and then, or it waits for longer than a lease period until
// it gives up, since elections before had come to nothing (core/DESIGN.md, 18).
func Obstructs(lossy bool, stallTimeout, period time.Duration) bool {
	return lossy || stallTimeout > period
}

// behind returns how many entries one node has applied and another hasn't.
func (l *Liveness) applyLag() int64 {
	top, last := core.Instance(0), ^core.Instance(0)
	for _, n := range l.W.Nodes {
		if n.Up && n.Machine != nil && !n.Excluded {
			top, last = max(top, n.Machine.Applied()), min(last, n.Machine.Applied())
		}
	}
	return int64(top - min(top, last))
}

// catchUpTime returns how long a node may need for so many missed entries, beside the usual.
func catchUpTime(o *config.Options, entries int64) (more int64) {
	more = freezes(o, entries) * int64(o.Lease) / 4 // a checkpoint for each, on the slowest disk for it
	if o.Segment > 0 {                              // a small segment is read in small pieces: each entry may take a question, a read and an answer
		more += entries * 3 * int64(o.Lease) / simnet.HealedDelay
	}
	if o.Batch > 0 && o.Batch <= 300 { // each entry may be written alone, and synced
		more += entries * choice.SyncTimes(o.Sync, o.Lease).Mean()
	}
	return more
}

// freezes returns how often so many entries fill a memory table.
func freezes(o *config.Options, entries int64) (n int64) {
	if o.FreezeEntries > 0 {
		n = entries / int64(o.FreezeEntries)
	}
	if o.FreezeBytes > 0 && o.Bulk > 0 { // every other entry is of the bulk, and has some 5,000 bytes
		n = max(n, min(entries, entries*5_000/int64(o.FreezeBytes))/2)
	}
	return n
}

// Probe looks whether the cluster has recovered.
func (l *Liveness) Probe() {
	w := l.W
	w.Checks.Overdue()
	if l.Stopping > 0 {
		l.PollShutdown()
		return
	}
	l.followChanges()
	if l.quiescence.since > 0 {
		l.pollQuiescence()
		return
	}
	l.observeExcluded()
	missing, stalled := l.missing(), l.silentlyStalled()
	if l.acked && missing == "" && stalled == "" && l.idle() && !l.hasOldJobs() && w.Now > w.Net.LateUntil {
		w.traceCluster(trace.World, -1, "all nodes agree")
		l.beginQuiescence()
		l.scheduleProbe()
		return
	}
	if w.Now > l.Deadline && !l.extendDeadline() {
		l.expired(missing, stalled)
		return
	}
	l.waive()
	l.assist()
	l.submitMarker()
	l.scheduleProbe()
}

// again has the cluster looked at a little later.
func (l *Liveness) scheduleProbe() {
	l.W.Push(Event{At: l.W.Now + int64(l.W.Opts.Lease)/4, Kind: evProbe})
}

// pollQuiescence goes on until the cluster was at rest for long enough.
func (l *Liveness) pollQuiescence() {
	for _, n := range l.present() {
		n.recordExports()
		n.RecordDirty()
	}
	if !l.checkQuiescence() {
		l.scheduleProbe()
		return
	}
	l.checkIdleNodes()
	l.W.traceCluster(trace.World, -1, "all is quiet")
	if l.W.inQuietPeriod && l.W.Failure == nil {
		l.W.endQuietPeriod()
		return
	}
	if l.W.KeepRunning {
		l.W.Done = true
		return
	}
	l.stopAll()
}

// tidy looks at what the nodes leave on their disks.
func (l *Liveness) checkIdleNodes() {
	led := slices.ContainsFunc(l.present(), (*Node).leads)
	for _, n := range l.present() {
		l.W.Report(n.CheckAdminAnswered())
		l.W.Report(n.CheckNoLeftoverFiles())
		l.W.Report(n.CheckRetention())
		l.W.Report(n.checkStoreSize())
		if led { // only a master proposes where to freeze, and one that is broken for good may not reach them
			l.W.Report(n.CheckCheckpointDelay())
		}
	}
}

func (n *Node) leads() bool {
	return n.Up && n.Replica != nil && n.Replica.Status(n.Clk.At(n.W.Now)).Role == core.RoleMaster
}

// idle reports whether no client waits any more.
func (l *Liveness) idle() bool {
	for _, c := range l.W.Clients {
		if c.Current != nil {
			return false
		}
	}
	return true
}

// hangs reports whether a disk is still busy with what it was given before the last
// fault ended: more to write may have gathered behind that.
func (l *Liveness) hasOldJobs() bool {
	return slices.ContainsFunc(l.present(), func(n *Node) bool {
		return slices.ContainsFunc(n.Jobs, func(j *RunningJob) bool { return j.issuedAt < l.from })
	})
}

// mark hands an update that changes nothing to the master, unless one is under
// way or was acknowledged. A node that is left out may still lead: as long as it
// reaches a quorum, nobody else can.
func (l *Liveness) submitMarker() {
	w := l.W
	if l.acked || l.marker != nil && l.marker.Outcome == Pending {
		return
	}
	for _, n := range w.Nodes {
		if !n.Up || n.Replica == nil || n.Replica.Status(n.Clk.At(w.Now)).Role != core.RoleMaster {
			continue
		}
		l.marker = &Request{Op: workload.Operation{Update: command.Nop{}}, Encoded: command.Encode(command.Nop{}), Sent: w.Now,
			OnResponse: func(r *Request) { l.acked = l.acked || r.Outcome == Success }}
		w.Push(Event{At: w.Now, Kind: EvRequest, Node: n.Id(), Life: n.Life, Req: l.marker})
		return
	}
}

// missing says what keeps the cluster from being well; "" if nothing does.
func (l *Liveness) missing() string {
	w := l.W
	lacks := l.unsettled()
	if !l.acked {
		lacks = append(lacks, "no update was committed")
	}
	top := l.requiredApplied()
	for _, n := range l.present() {
		if !n.Up || n.Machine == nil {
			lacks = append(lacks, fmt.Sprintf("n%d is down", n.Seat))
			continue
		}
		top = max(top, n.Machine.Applied())
	}
	for _, n := range l.present() {
		if n.Up && n.Machine != nil && n.Machine.Applied() != top {
			lacks = append(lacks, fmt.Sprintf("n%d has applied %d of %d", n.Seat, n.Machine.Applied(), top))
		}
		if n.vote() == core.VoteDamaged {
			lacks = append(lacks, fmt.Sprintf("n%d has not got its vote back", n.Seat))
		}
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

// owed returns how far they must come at least: clients were told of that, though maybe only
// a node that is excused has executed it. One that is broken for good and leads on may take
// longer to tell it, since most of what it says gets lost.
func (l *Liveness) requiredApplied() core.Instance {
	for _, n := range l.W.Nodes {
		if n.Excluded && n.leads() && n.lossy() {
			return 0
		}
	}
	return l.W.Truth.Serving.Acknowledged
}

// present returns the nodes that must recover.
func (l *Liveness) present() []*Node {
	var all []*Node
	for _, n := range l.W.Nodes {
		if n.present() {
			all = append(all, n)
		}
	}
	return all
}

func (n *Node) present() bool {
	return !n.Excluded && !n.Off && n.Exemption.recoversByItself() && !n.abandoned()
}

// disagreement compares the states of nodes that have applied as much.
func (l *Liveness) disagreement() string {
	nodes := l.present()
	if len(nodes) == 0 {
		return ""
	}
	first := nodes[0].Machine.Newest()
	defer first.Release()
	for _, n := range nodes[1:] {
		v := n.Machine.Newest()
		defer v.Release()
		if v.Content() != first.Content() || v.Chain() != first.Chain() || oracle.KeyCount(v) != oracle.KeyCount(first) {
			return fmt.Sprintf("n%d and n%d have applied %d and differ", n.Seat, nodes[0].Seat, v.Applied())
		}
	}
	return ""
}

func summary(s replica.Status) string {
	return fmt.Sprintf("[%s %v ballot=%v promised=%v commit=%d applied=%d last=%d inflight=%d master=%q waiting=%q joining=%v]",
		s.Name, s.Role, s.Ballot, s.Promised, s.Commit, s.Applied, s.Last, s.InFlight, s.Master, s.Waiting, s.Joining)
}
