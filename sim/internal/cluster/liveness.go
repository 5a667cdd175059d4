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
	W      *World
	from   int64         // when the last fault ended
	Until  int64         // the bound
	longer bool          // it was put off
	Misled bool          // since then a node that is left out kept the others from recovering, and might
	stays  time.Duration // such a node leads on so long at most, though the others learn nothing from it
	marker *Request
	acked  bool
	Stood  uint64 // candidacies in the whole run
	calm   Calm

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
	l.Until = l.from + livenessBound*l.W.longestPeriod()
	l.again()
}

// spares puts the bound off, once: for a node that still catches up, and for a
// cluster that was misled.
func (l *Liveness) spares() bool {
	more := takesIn(&l.W.Opts, l.behind())
	if l.Misled || l.W.Budget.astray() != 0 { // what a store holds is compared at the next freeze point, behind the checkpoint under way
		more += livenessBound * l.W.longestPeriod()
	}
	if l.unsettled() != nil { // a master must have led for two periods, and a checkpoint been compared
		more += livenessBound * l.W.longestPeriod()
	}
	if l.stays > 0 {
		more += int64(l.stays) + livenessBound*l.W.longestPeriod()
	}
	if l.longer || more == 0 {
		return false
	}
	l.Until = l.W.Now + more
	l.longer = true
	return true
}

// watchLeftOut notes when a node that is left out, or has a wrong store, misleads the cluster:
// a node that waits for its snapshot asks nobody else, and nobody else can lead while a quorum hears it.
func (l *Liveness) watchLeftOut() {
	for _, n := range l.present() {
		from := l.W.Nodes[n.Source.From]
		l.Misled = l.Misled || (from.LeftOut || from.Astray) && n.Up && n.Replica.Status(n.Clk.At(l.W.Now)).Install.Running
	}
	for _, n := range l.W.Nodes {
		if n.LeftOut && n.leads() {
			s := n.Replica.Status(n.Clk.At(l.W.Now))
			l.Misled = l.Misled || Misleads(n.lossy(), s.StallTimeout, n.Period())
			l.stays = max(l.stays, s.LagBackoff)
		}
	}
}

// Misleads reports whether such a leader may keep the others from recovering in the usual time:
// what it says or is told gets lost now and then, or it waits for longer than a lease period until
// it gives up, since elections before had come to nothing (core/DESIGN.md, 18).
func Misleads(lossy bool, patience, period time.Duration) bool { return lossy || patience > period }

// behind returns how many entries one node has applied and another hasn't.
func (l *Liveness) behind() int64 {
	top, last := core.Instance(0), ^core.Instance(0)
	for _, n := range l.W.Nodes {
		if n.Up && n.Machine != nil && !n.LeftOut {
			top, last = max(top, n.Machine.Applied()), min(last, n.Machine.Applied())
		}
	}
	return int64(top - min(top, last))
}

// takesIn returns how long a node may need for so many missed entries, beside the usual.
func takesIn(o *config.Options, entries int64) (more int64) {
	more = freezes(o, entries) * int64(o.Lease) / 4 // a checkpoint for each, on the slowest disk for it
	if o.Segment > 0 {                              // a small segment is read in small pieces: each entry may take a question, a read and an answer
		more += entries * 3 * int64(o.Lease) / simnet.HealedDelay
	}
	if o.Batch > 0 && o.Batch <= 300 { // each entry may be written alone, and synced
		more += entries * choice.SyncLaw(o.Sync, o.Lease).Mean()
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
		l.WatchStop()
		return
	}
	l.followChanges()
	if l.calm.since > 0 {
		l.watchRest()
		return
	}
	l.watchLeftOut()
	missing, stalled := l.missing(), l.stalled()
	if l.acked && missing == "" && stalled == "" && l.idle() && !l.hangs() && w.Now > w.Net.LateUntil {
		w.note(trace.World, -1, "all nodes agree")
		l.restBegins()
		l.again()
		return
	}
	if w.Now > l.Until && !l.spares() {
		l.expired(missing, stalled)
		return
	}
	l.waive()
	l.assist()
	l.mark()
	l.again()
}

// again has the cluster looked at a little later.
func (l *Liveness) again() {
	l.W.Push(Event{At: l.W.Now + int64(l.W.Opts.Lease)/4, Kind: evProbe})
}

// watchRest goes on until the cluster was at rest for long enough.
func (l *Liveness) watchRest() {
	for _, n := range l.present() {
		n.exports()
		n.Changes()
	}
	if !l.restEnds() {
		l.again()
		return
	}
	l.tidy()
	l.W.note(trace.World, -1, "all is quiet")
	if l.W.truced && l.W.Failure == nil {
		l.W.endTruce()
		return
	}
	if l.W.Stays {
		l.W.Done = true
		return
	}
	l.stopAll()
}

// tidy looks at what the nodes leave on their disks.
func (l *Liveness) tidy() {
	led := slices.ContainsFunc(l.present(), (*Node).leads)
	for _, n := range l.present() {
		l.W.Report(n.Ignores())
		l.W.Report(n.Tidy())
		l.W.Report(n.Retains())
		l.W.Report(n.shrinks())
		if led { // only a master proposes where to freeze, and one that is broken for good may not reach them
			l.W.Report(n.Freezes())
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
func (l *Liveness) hangs() bool {
	return slices.ContainsFunc(l.present(), func(n *Node) bool {
		return slices.ContainsFunc(n.Jobs, func(j *RunningJob) bool { return j.given < l.from })
	})
}

// mark hands an update that changes nothing to the master, unless one is under
// way or was acknowledged. A node that is left out may still lead: as long as it
// reaches a quorum, nobody else can.
func (l *Liveness) mark() {
	w := l.W
	if l.acked || l.marker != nil && l.marker.Outcome == Pending {
		return
	}
	for _, n := range w.Nodes {
		if !n.Up || n.Replica == nil || n.Replica.Status(n.Clk.At(w.Now)).Role != core.RoleMaster {
			continue
		}
		l.marker = &Request{Op: workload.Operation{Update: command.Nop{}}, Encoded: command.Encode(command.Nop{}), Sent: w.Now,
			OnAnswer: func(r *Request) { l.acked = l.acked || r.Outcome == Success }}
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
	top := l.owed()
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
func (l *Liveness) owed() core.Instance {
	for _, n := range l.W.Nodes {
		if n.LeftOut && n.leads() && n.lossy() {
			return 0
		}
	}
	return l.W.Truth.Serving.Told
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

func (n *Node) present() bool { return !n.LeftOut && !n.Off && n.Gap.heals() && !n.abandoned() }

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
