package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

// Check answer-in-time, the half about silence: a request that a running process has taken in
// gets an answer, a success or an explicit failure, within a bounded time, whatever
// has become of the rest of the cluster: one period until there is room for it in
// the pipeline or the master steps down, one in flight, and one while a master lifts
// its ballot. It is in lease periods, and clocks may be slow.
const ResponseTimeout = 3

// Overdue looks for a request that has waited too long at a node.
func (n *Node) CheckOverdue() *oracle.Violation {
	if !n.Up || n.PausedUntil > n.W.Now {
		return nil
	}
	free := n.isIdleFollower()
	for _, r := range n.Waiting {
		if r.Admin != nil {
			continue // a checkpoint takes its time: see ignores
		}
		since := max(r.Taken, n.ResumedAt)
		if waited := n.W.Now - max(since, n.MasterUntil); free && r.Op.Update != nil && waited > int64(n.Period())*n.W.slowestClockPPM()/choice.Million {
			return oracle.Violated("answer-in-time", "n%d has not been master for %s, and should have refused a request that it still keeps: %s", n.Seat, FormatTime(waited), r)
		}
		if waited := n.W.Now - since; waited > ResponseTimeout*n.W.longestPeriod()*n.W.slowestClockPPM()/choice.Million {
			return oracle.Violated("answer-in-time", "n%d has not answered a request for %s: %s", n.Seat, FormatTime(waited), r)
		}
	}
	return nil
}

// Ignores judges, in a cluster at rest, that no operator waits any more.
func (n *Node) CheckAdminAnswered() *oracle.Violation {
	for _, r := range n.Waiting {
		if r.Admin != nil {
			return oracle.Violated("answer-in-time", "n%d is at rest, and has not answered an operator's order for %s", n.Seat, FormatTime(n.W.Now-r.Taken))
		}
	}
	return nil
}

// isIdleFollower reports whether a process has no reason to keep clients of updates waiting:
// it doesn't lead, and has executed all that it knows to be chosen. Some wait for a lease
// period all the same, while it lifts its ballot for them.
func (n *Node) isIdleFollower() bool {
	return !n.IsMaster && len(n.Jobs)+len(n.Inbox)+n.pendingResults == 0 && n.Replica != nil && n.Machine.Applied() == n.Replica.Status(n.Clk.At(n.W.Now)).Commit
}

// CheckRejectsPromptly looks, between two turns, for clients that would do better elsewhere: the
// process doesn't lead, nor did it until lately, so that it might lift its ballot for them.
func (n *Node) CheckRejectsPromptly(now core.Time) *oracle.Violation {
	lately := n.W.Now-n.MasterUntil <= int64(n.Period())*n.W.slowestClockPPM()/choice.Million
	if n.IsMaster || lately || len(n.Waiting) == 0 || len(n.Inbox)+len(n.Deferred)+len(n.connUpdates) > 0 {
		return nil
	}
	updates, reads := 0, 0
	for _, r := range n.Waiting {
		switch {
		case r.Op.Update != nil:
			updates++
		case r.Op.Query != nil && r.Op.Consistency == workload.Consistent: // others wait for a view, wherever they are
			reads++
		}
	}
	if queued := n.Replica.Status(now).Queued; updates > queued || updates+reads == 0 {
		return nil // outcomes may be open for longer
	}
	return oracle.Violated("answer-in-time", "n%d is no master, and keeps %d updates and %d reads waiting that it should refuse", n.Seat, updates, reads)
}

// slowest is how long a period of any clock may take, in parts of a million, with
// some room.
func (w *World) slowestClockPPM() int64 {
	return choice.Million + max(50_000, 2*int64(w.Opts.ClockError))
}

// longestPeriod returns the longest lease period in any node's file, in ns.
func (w *World) longestPeriod() int64 {
	longest := w.Opts.Lease
	for _, n := range w.Nodes {
		longest = max(longest, n.Period())
	}
	return int64(longest)
}
