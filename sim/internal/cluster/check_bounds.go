package cluster

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/rules"
)

// Check bounded-resources: what a process holds is bounded by what it was given, and so is what it
// leaves on its disk.

// Bounds on one process. Each has an input that could make it grow without end.
const (
	MaxInbox   = 20_000 // inputs between two turns
	MaxJobs    = 64     // given out and not ended
	maxExports = 16     // snapshots being read by peers
	// maxWaitingPerClient is how many requests of one client may wait: it gives up, and
	// asks anew, before a process that holds it to the bound of answer-in-time does.
	maxWaitingPerClient = 4
)

// Bounded judges a process at one instant.
func (n *Node) CheckBounds() *oracle.Violation {
	w := n.W
	if !n.Up || n.Replica == nil || n.PausedUntil > w.Now {
		return nil // a stopped process takes nothing out of its inbox
	}
	s := n.Replica.Status(n.Clk.At(w.Now))
	switch {
	case len(n.Inbox) > MaxInbox:
		return oracle.Violated("bounded-resources", "n%d has %d inputs that wait for its next turn, of at most %d", n.Seat, len(n.Inbox), MaxInbox)
	case len(n.Jobs) > MaxJobs:
		return oracle.Violated("bounded-resources", "n%d has %d jobs under way, of at most %d", n.Seat, len(n.Jobs), MaxJobs)
	case s.InFlight > w.window(s.Commit):
		return oracle.Violated("bounded-resources", "n%d has %d instances in flight, more than the window of %d", n.Seat, s.InFlight, w.window(s.Commit))
	case s.Queued > len(n.Waiting):
		return oracle.Violated("bounded-resources", "n%d keeps %d updates queued, and only %d requests wait for an answer", n.Seat, s.Queued, len(n.Waiting))
	case s.Exports > maxExports:
		return oracle.Violated("bounded-resources", "n%d keeps %d snapshots open for other nodes, of at most %d", n.Seat, s.Exports, maxExports)
	case len(n.Waiting) > w.MaxWaiting():
		return oracle.Violated("bounded-resources", "n%d keeps %d requests, and clients can be waiting for %d at most", n.Seat, len(n.Waiting), w.MaxWaiting())
	case len(n.Jobs)+len(n.Inbox)+n.pendingResults == 0:
		return cmp.Or(rules.CheckNotAwaitingMemory(n.Seat, s.Full, n.Machine.Full()), rules.CheckNotAwaitingJob(n.Seat, n.Replica.AwaitsJob()))
	}
	return nil
}

// window is how many instances may be in flight above a commit index: behind a change of voters, all up to its boundary.
func (w *World) window(commit core.Instance) int {
	next := w.Truth.Ghost.Configuration(commit + w.Truth.Ghost.Delta)
	return max(w.Opts.Window(), int(next.From)-int(commit)-1)
}

// MaxWaiting is how many requests can wait at one node: of each client the last few, one
// after the other or so many together, and those of operators, the bulk load and the
// liveness phase.
func (w *World) MaxWaiting() int {
	return maxWaitingPerClient*len(w.Clients)*max(1, w.Opts.Pipeline) + 32
}

// Crowded judges the jobs that a process has out: hosts may run kinds side by side, so a
// second one of a kind that is alone would touch what the first one works on.
func CheckJobConcurrency(seat core.Seat, jobs []*RunningJob) *oracle.Violation {
	var out [replica.JobKinds]int
	for _, r := range jobs {
		k := r.Job.Kind
		out[k]++
		if out[k] > maxConcurrent(k) {
			return oracle.Violated("bounded-resources", "n%d has %d jobs of the kind %s under way at once, of at most %d", seat, out[k], k, maxConcurrent(k))
		}
	}
	return nil
}

// Replacing judges the job that puts a snapshot in the state machine's place: none is out
// beside it that touches that, or writes to the log.
func CheckImportExclusive(seat core.Seat, r *RunningJob) *oracle.Violation {
	for _, k := range []replica.JobKind{replica.JobSync, replica.JobApply, replica.JobCheckpoint, replica.JobExport} {
		if r.Overlapped[k] {
			return oracle.Violated("bounded-resources", "n%d put a snapshot in place while a job of the kind %s was under way", seat, k)
		}
	}
	return nil
}

// maxConcurrent says how many jobs of a kind may be out: package replica's word.
func maxConcurrent(k replica.JobKind) int {
	switch k {
	case replica.JobRead:
		return MaxJobs
	case replica.JobMaintenance:
		return 2 // one is a look at the free space
	default:
		return 1
	}
}

// Tidy judges the files of a node that is at rest: none is left over.
func (n *Node) CheckNoLeftoverFiles() *oracle.Violation {
	for _, dir := range []string{".", LogDir} {
		names, err := n.Disk.List(dir)
		if err != nil {
			return oracle.Violated("bounded-resources", "n%d: %v", n.Seat, err)
		}
		for _, name := range names {
			if p := path.Join(dir, name); !n.mayKeep(p) {
				return oracle.Violated("bounded-resources", "n%d is at rest and still has the file %s", n.Seat, p)
			}
		}
	}
	return nil
}

// newestStateUnreachable reports whether only a node that is left out has the newest state: a node that asks that
// one for a snapshot keeps what has come of it.
func (n *Node) newestStateUnreachable() bool {
	return slices.ContainsFunc(n.W.Nodes, func(o *Node) bool {
		return o.Excluded && o.Up && o.Machine != nil && o.Machine.Applied() > n.Machine.Applied()
	})
}

// mayKeep says which files a node has for good: what it keeps as evidence of a
// divergence is one of them.
func (n *Node) mayKeep(p string) bool {
	switch {
	case p == StorePath, p == LogDir, strings.HasPrefix(p, StorePath+".diverged"):
		return true
	case p == StorePath+".part":
		return n.newestStateUnreachable()
	case path.Dir(p) != LogDir:
		return false
	}
	name := path.Base(p)
	switch strings.TrimSuffix(name, ".tmp") { // one of a name may be left, and is used again
	case "ID", "BASE", "reserve", "ahead", "compress":
		return true
	default:
		return strings.HasSuffix(name, ".tlog") || strings.HasSuffix(name, ".tlx")
	}
}
