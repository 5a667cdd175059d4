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

// This file implements the bounded-resources check: the queues, jobs and files of a process must
// stay within limits that depend only on its workload.

// Per-process limits. Each covers a resource that some input could otherwise grow without bound.
const (
	MaxInbox   = 20_000 // inputs queued between two event loop iterations
	MaxJobs    = 64     // running background jobs
	maxExports = 16     // snapshots being read by peers
	// maxWaitingPerClient is the maximum number of requests from one sequential client that may
	// wait at a node. It exceeds 1 because a client may time out and send another request before
	// the node has responded.
	maxWaitingPerClient = 4
)

// CheckBounds checks the current queue lengths, job count and open snapshots of the node's process
// against their limits.
func (n *Node) CheckBounds() *oracle.Violation {
	w := n.W
	if !n.Up || n.Replica == nil || n.PausedUntil > w.Now {
		return nil // a paused process cannot drain its inbox
	}
	s := n.Replica.Status(n.Clk.At(w.Now))
	if v := n.checkForwardingState(&s); v != nil {
		return v
	}
	switch {
	case len(n.Inbox) > MaxInbox:
		return oracle.Violated("bounded-resources", "n%d has %d inputs in its inbox, but the limit is %d", n.Seat, len(n.Inbox), MaxInbox)
	case len(n.Jobs) > MaxJobs:
		return oracle.Violated("bounded-resources", "n%d has %d running jobs, but the limit is %d", n.Seat, len(n.Jobs), MaxJobs)
	case s.InFlight > n.window(s.Commit):
		return oracle.Violated("bounded-resources", "n%d has %d instances in flight, more than the window of %d", n.Seat, s.InFlight, n.window(s.Commit))
	case s.Queued > n.maxQueued():
		return oracle.Violated("bounded-resources", "n%d has %d queued updates, but only %d requests are waiting for a response", n.Seat, s.Queued, len(n.Waiting))
	case s.Exports > maxExports:
		return oracle.Violated("bounded-resources", "n%d has %d snapshots open for peers, but the limit is %d", n.Seat, s.Exports, maxExports)
	case len(n.Waiting) > w.MaxWaiting():
		return oracle.Violated("bounded-resources", "n%d holds %d requests, but clients can have at most %d outstanding", n.Seat, len(n.Waiting), w.MaxWaiting())
	case len(n.Jobs)+len(n.Inbox)+n.pendingResults == 0:
		return cmp.Or(rules.CheckNotAwaitingMemory(n.Seat, s.Full, n.Machine.Full()), rules.CheckNotAwaitingJob(n.Seat, n.Replica.AwaitsJob()))
	}
	return nil
}

// window returns the maximum number of instances that may be in flight after the given commit
// index. If a change of voters is pending, it covers at least all instances until the new voters
// take over.
func (n *Node) window(commit core.Instance) int {
	next := n.Truth.Ghost.Configuration(commit + n.Truth.Ghost.Delta)
	return max(n.W.Opts.Window(), int(next.From)-int(commit)-1)
}

// MaxWaiting returns the maximum number of requests that can wait at one node. It allows for the
// last few requests or pipelined batches of each client, plus requests from operators, the bulk
// workload and the liveness phase.
func (w *World) MaxWaiting() int {
	return maxWaitingPerClient*len(w.Clients)*max(1, w.Opts.Pipeline) + 32
}

// CheckJobConcurrency checks that a process does not exceed the concurrency limit of any job kind.
// A host may run jobs in parallel, so two jobs of an exclusive kind would race on the same data.
func CheckJobConcurrency(seat core.Seat, jobs []*RunningJob) *oracle.Violation {
	var out [replica.JobKinds]int
	for _, r := range jobs {
		k := r.Job.Kind
		out[k]++
		if out[k] > maxConcurrent(k) {
			return oracle.Violated("bounded-resources", "n%d is running %d %s jobs concurrently, but the limit is %d", seat, out[k], k, maxConcurrent(k))
		}
	}
	return nil
}

// CheckImportExclusive checks that a snapshot import ran in isolation. The import job r must not
// overlap with any job that uses the state machine or writes to the log.
func CheckImportExclusive(seat core.Seat, r *RunningJob) *oracle.Violation {
	for _, k := range []replica.JobKind{replica.JobSync, replica.JobApply, replica.JobCheckpoint, replica.JobExport, replica.JobScrub} {
		if r.Overlapped[k] {
			return oracle.Violated("bounded-resources", "n%d installed a snapshot concurrently with a job of kind %s", seat, k)
		}
	}
	return nil
}

// maxConcurrent returns the number of jobs of kind k that package replica may run at the same time.
func maxConcurrent(k replica.JobKind) int {
	switch k {
	case replica.JobRead:
		return MaxJobs
	case replica.JobMaintenance:
		return 3 // a free-space check and a write of the incident file may run alongside other maintenance
	default:
		return 1
	}
}

// CheckNoLeftoverFiles checks that an idle node has no temporary or unknown files on its disk.
func (n *Node) CheckNoLeftoverFiles() *oracle.Violation {
	for _, dir := range []string{".", LogDir} {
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
func (n *Node) newestStateUnreachable() bool {
	return slices.ContainsFunc(n.W.Nodes, func(o *Node) bool {
		return o.Excluded && o.Up && o.Machine != nil && o.Machine.Applied() > n.Machine.Applied()
	})
}

// mayKeep reports whether an idle node may have a file at path p. This includes store files that
// are kept as evidence of a divergence, and files that were set aside.
func (n *Node) mayKeep(p string) bool {
	switch {
	case p == StorePath, p == LogDir, strings.HasPrefix(p, StorePath+".diverged"), isSetAside(p):
		return true
	case strings.HasPrefix(p, StorePath+".damaged-"):
		return n.Damaged
	case p == StorePath+".part":
		return n.newestStateUnreachable()
	case path.Dir(p) != LogDir:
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
