package check

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

// This file implements the check response-in-time.

// responseTimeout is the number of disk timeouts within which a running process must respond to a
// request, with either a success or an explicit failure, whatever the state of the rest of the
// cluster. The response-in-time check enforces it, with a margin for slow clocks.
//
// The limit allows one timeout for the request to enter the pipeline or for the master to step down,
// one while the request is in flight, and one while the master raises its ballot.
const responseTimeout = cluster.ClientTimeouts - 1

// responseState holds the events that change how long a node may take to respond, in simulated time.
type responseState struct {
	queueAdvances   uint64  // last result of Replica.QueueAdvances
	queueAdvancedAt []int64 // when that result last changed, oldest first, for at most maxWaiting changes
	masterUntil     int64   // when the node last stepped down as master
	installedAt     int64   // when the node last replaced its store, which loses the results of updates
}

func (n *node) noteQueueAdvances() {
	advances := n.Replica.QueueAdvances()
	if advances > n.responses.queueAdvances {
		times := append(n.responses.queueAdvancedAt, n.W.Now)
		n.responses.queueAdvancedAt = times[max(0, len(times)-maxWaiting(n.W)):]
	}
	n.responses.queueAdvances = advances
}

// checkOverdue checks that no client request has waited too long at the node.
func (n *node) checkOverdue() *oracle.Violation {
	if !n.Up || n.PausedUntil > n.W.Now || len(n.Waiting) == 0 {
		return nil
	}
	free := n.isIdleFollower()
	for _, r := range n.Waiting {
		if r.Admin != nil {
			continue // admin requests can be slow and are covered by checkAdminAnswered
		}
		since := max(r.Taken, n.ResumedAt)
		if waited := n.W.Now - max(since, n.responses.masterUntil); free && !r.AnyNode && r.Op.Update != nil &&
			waited > int64(n.Period())*slowestClockPPM(n.W)/choice.Million {
			return oracle.Violated("response-in-time", "n%d has not been master for %s but still holds a request that it should have rejected: %s",
				n.Seat, time.Duration(waited), r)
		}
		limit := responseTimeout * longestDiskTimeout(n.W) * slowestClockPPM(n.W) / choice.Million
		if waited := n.W.Now - since; waited > limit && !n.W.Exceptions.Waive(exception.BusyQueue, n.awaitsTurn(r, limit)) {
			return oracle.Violated("response-in-time", "n%d has not responded to a request for %s, but the limit is %s: %s",
				n.Seat, time.Duration(waited), time.Duration(limit), r)
		}
	}
	return nil
}

// awaitsTurn reports whether r is an update that still awaits its turn in this node's queue.
func (n *node) awaitsTurn(r *cluster.Request, limit int64) bool {
	return r.Op.Update != nil && !r.AnyNode && n.mayStillQueue(r.Taken, limit)
}

// mayStillQueue reports whether an update that arrived at the given time may still be in the queue, because that has
// advanced within the limit. The update is starved once the queue has advanced as often as it can have entries.
func (n *node) mayStillQueue(arrivedAt, limit int64) bool {
	times := n.responses.queueAdvancedAt
	starved := len(times) >= maxWaiting(n.W) && times[0] > arrivedAt
	return len(times) > 0 && !starved && n.W.Now-times[len(times)-1] <= limit
}

// checkAdminAnswered checks that the node has responded to all admin requests. It is called once
// the cluster is idle.
func (n *node) checkAdminAnswered() *oracle.Violation {
	for _, r := range n.Waiting {
		if r.Admin != nil {
			return oracle.Violated("response-in-time", "n%d is idle but has not responded to an admin request for %s",
				n.Seat, time.Duration(n.W.Now-r.Taken))
		}
	}
	return nil
}

// isIdleFollower reports whether the process is not master, has no pending work, and has applied
// all instances up to its commit index. Such a process should reject updates instead of queueing
// them. The exception is the first lease period after it steps down, when it may be raising its
// ballot.
func (n *node) isIdleFollower() bool {
	return !n.IsMaster && len(n.Jobs)+len(n.Inbox)+n.PendingResults == 0 && n.Replica != nil &&
		n.Machine.Applied() == n.Replica.Status(n.Clk.At(n.W.Now)).Commit
}

// checkRejectsPromptly checks, between two event loop iterations, that a non-master is not holding
// requests that clients should retry on another node. A process that was master within the last
// lease period is skipped, because it may be raising its ballot in order to serve them.
func (n *node) checkRejectsPromptly(now core.Time) *oracle.Violation {
	lately := n.W.Now-n.responses.masterUntil <= int64(n.Period())*slowestClockPPM(n.W)/choice.Million
	if n.IsMaster || lately || len(n.Waiting) == 0 || len(n.Inbox)+len(n.Deferred)+len(n.ConnUpdates) > 0 {
		return nil
	}
	updates, reads := 0, 0
	for _, r := range n.Waiting {
		switch {
		case r.AnyNode:
		case r.Op.Update != nil:
			updates++
		case r.Op.Query != nil && r.Op.Consistency == workload.Consistent:
			// Only consistent reads must be rejected. Any node may queue other reads.
			reads++
		}
	}
	if updates+reads == 0 || updates > n.Replica.Status(now).Queued {
		return nil // updates that were already proposed may stay undecided for longer
	}
	return oracle.Violated("response-in-time", "n%d is not master but holds %d updates and %d reads that it should reject", n.Seat, updates, reads)
}

// slowestClockPPM returns an upper bound on the ratio of simulated time to local time on any node,
// in parts per million. It includes a safety margin.
func slowestClockPPM(w *cluster.World) int64 {
	return choice.Million + max(50_000, 2*w.ClockError())
}

// longestPeriod returns the longest lease period that any node has run with, in nanoseconds. A
// period that is no longer configured can still determine a restart quarantine.
func longestPeriod(w *cluster.World) int64 {
	longest := w.Opts.Lease
	for _, n := range w.Nodes {
		longest = max(longest, n.Period(), n.LongestUsed)
	}
	return int64(longest)
}

// longestDiskTimeout returns the longest effective disk timeout of any node, in nanoseconds.
func longestDiskTimeout(w *cluster.World) int64 {
	return max(longestPeriod(w), int64(w.Opts.ConfiguredDiskTimeout()))
}
