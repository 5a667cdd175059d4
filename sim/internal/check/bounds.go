package check

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file implements the bounded-resources check: the queues, jobs and files of a process must
// stay within limits that depend only on its workload.

// Per-process limits. Each covers a resource that some input could otherwise grow without bound.
const (
	maxInbox   = 20_000 // inputs queued between two event loop iterations
	maxJobs    = 64     // running background jobs
	maxExports = 16     // snapshots being read by peers
	// maxWaitingPerClient is the maximum number of requests from one sequential client that may
	// wait at a node. It exceeds 1 because a client may time out and send another request before
	// the node has responded.
	maxWaitingPerClient = 4
)

// boundsState is the state of the limits on a node's queues and timers.
type boundsState struct {
	forwardedAt int64 // when a forwarded update last arrived from a client or a peer
	spins       int   // consecutive iterations that requested an immediate wake-up
}

// checkBounds checks the current queue lengths, job count and open snapshots of the node's process
// against their limits.
func (n *node) checkBounds(s *replica.Status) *oracle.Violation {
	w := n.W
	if n.PausedUntil > w.Now {
		return nil // a paused process cannot drain its inbox
	}
	if v := n.checkForwardingState(s); v != nil {
		return v
	}
	switch {
	case len(n.Inbox) > maxInbox+w.StepRequests:
		return oracle.Violated("bounded-resources", "n%d has %d inputs in its inbox, but the limit is %d",
			n.Seat, len(n.Inbox), maxInbox+w.StepRequests)
	case len(n.Jobs) > maxJobs:
		return oracle.Violated("bounded-resources", "n%d has %d running jobs, but the limit is %d",
			n.Seat, len(n.Jobs), maxJobs)
	case s.InFlight > n.window(s.Commit):
		return oracle.Violated("bounded-resources", "n%d has %d instances in flight, more than the window of %d", n.Seat, s.InFlight, n.window(s.Commit))
	case s.Queued > n.maxQueued():
		return oracle.Violated("bounded-resources", "n%d has %d queued updates, but only %d requests are waiting for a response", n.Seat, s.Queued, len(n.Waiting))
	case s.Exports > maxExports:
		return oracle.Violated("bounded-resources", "n%d has %d snapshots open for peers, but the limit is %d", n.Seat, s.Exports, maxExports)
	case len(n.Jobs)+len(n.Inbox)+n.PendingResults == 0:
		return cmp.Or(checkNotAwaitingMemory(n.Seat, s.Full, n.Machine.Full()),
			checkNotAwaitingJob(n.Seat, n.Replica.AwaitsJob()))
	}
	return nil
}

// window returns the maximum number of instances that may be in flight after the given commit
// index. If a change of voters is pending, it covers at least all instances until the new voters
// take over.
func (n *node) window(commit core.Instance) int {
	next := n.Truth.Log.Configuration(commit + n.Truth.Log.Delta)
	return max(n.W.Opts.Window(), int(next.From)-int(commit)-1)
}

// maxWaiting returns the number of requests that can wait at one node. It allows for the last few
// requests or pipelined batches of each client, plus requests from operators, the bulk workload and
// the liveness phase. A very slow master holds more, because it also executes abandoned updates.
func maxWaiting(w *cluster.World) int {
	return maxWaitingPerClient*len(w.Clients)*max(1, w.Opts.Pipeline) + 32 + w.StepRequests
}

// checkNoLeftoverFiles checks that an idle node has no temporary or unknown files on its disk.
func (n *node) checkNoLeftoverFiles() *oracle.Violation {
	for _, dir := range []string{".", cluster.LogDir} {
		names, err := n.Disk.List(dir)
		if err != nil {
			return oracle.Violated("bounded-resources", "n%d: %v", n.Seat, err)
		}
		for _, name := range names {
			if p := path.Join(dir, name); !n.mayKeep(p) {
				return oracle.Violated("bounded-resources", "n%d is idle but still has the leftover file %s", n.Seat, p)
			}
		}
	}
	return nil
}

// newestStateUnreachable reports whether a permanently faulty node has applied more instances than
// n. A snapshot transfer from such a node may never finish, so n may keep the partial file.
func (n *node) newestStateUnreachable() bool {
	return slices.ContainsFunc(n.W.Nodes, func(o *cluster.Node) bool {
		return o.Excluded && o.Up && o.Machine != nil && o.Machine.Applied() > n.Machine.Applied()
	})
}

// mayKeep reports whether an idle node may have a file at path p. This includes store files that
// are kept after a divergence or a history that could not be compared, and files that were set aside.
func (n *node) mayKeep(p string) bool {
	switch {
	case p == cluster.StorePath, p == cluster.LogDir, strings.HasPrefix(p, cluster.StorePath+".diverged"), cluster.IsSetAside(p):
		return true
	case strings.HasPrefix(p, cluster.StorePath+".uncompared-"):
		return true
	case strings.HasPrefix(p, cluster.StorePath+".damaged-"):
		return n.W.Exceptions.Waive(exception.KeptFiles, n.Ledger.EverDamaged)
	case p == cluster.StorePath+".part":
		return n.W.Exceptions.Waive(exception.FaultyPeer, n.newestStateUnreachable())
	case path.Dir(p) != cluster.LogDir:
		return false
	}
	name := path.Base(p)
	switch strings.TrimSuffix(name, ".tmp") { // one temporary file per name may remain for reuse
	case "ID", "BASE", "reserve", "ahead", "compress", "INCIDENTS", replica.ScrubFile:
		return true
	default:
		return strings.HasSuffix(name, ".tlog") || strings.HasSuffix(name, ".tlx")
	}
}

// checkNotAwaitingJob checks that a process without running jobs is not waiting for a job to
// complete.
func checkNotAwaitingJob(seat core.Seat, awaits bool) *oracle.Violation {
	if awaits {
		return oracle.Violated("bounded-resources", "n%d is waiting for a job to complete, but no job is running", seat)
	}
	return nil
}

// checkNotAwaitingMemory checks that an otherwise idle process waits for memory only while its
// store is full. No event would wake the process if memory were already available.
func checkNotAwaitingMemory(seat core.Seat, waits, full bool) *oracle.Violation {
	if waits && !full {
		return oracle.Violated("bounded-resources", "n%d is waiting for memory, but its store is not full", seat)
	}
	return nil
}

// checkMessageSize checks that the values in an Accept or Promise, not counting the first, total at
// most limit bytes. A message that exceeds the maximum frame size is never delivered, however often
// it is retransmitted.
func checkMessageSize(env *core.Envelope, limit int) *oracle.Violation {
	var values []core.Value
	if m, ok := env.Msg.(*core.Accept); ok {
		values = m.Values
	}
	if m, ok := env.Msg.(*core.Promise); ok {
		for _, e := range m.Entries {
			values = append(values, e.Value)
		}
	}
	bytes := 0
	for _, v := range values[min(1, len(values)):] {
		bytes += len(v)
	}
	if bytes > limit {
		return oracle.Violated("bounded-resources", "n%d sent %s with %d bytes after the first value, but the limit is %d",
			env.From, oracle.Describe(env.Msg), bytes, limit)
	}
	return nil
}

// maxSpins is the maximum number of consecutive event loop iterations that may request an immediate
// wake-up.
const maxSpins = 100

// recordTimer records that the process will wake up at the given simulated time.
func (b *boundsState) recordTimer(now, at int64) {
	b.spins++
	if at > now+cluster.MinSleep {
		b.spins = 0
	}
}

// checkSpins checks that a process is not busy-looping. spins is the number of consecutive
// iterations that requested an immediate wake-up.
func checkSpins(seat core.Seat, spins int) *oracle.Violation {
	if spins > maxSpins {
		return oracle.Violated("bounded-resources", "n%d is spinning: it requested an immediate wake-up %d times in a row",
			seat, spins)
	}
	return nil
}
