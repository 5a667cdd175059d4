package check

import (
	"errors"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file checks the requests that any node may serve (cluster.Request.AnyNode).

// forwardTimeouts is the number of disk timeouts after which a node fails such a request.
const forwardTimeouts = 2

// checkForwardError checks that the node had a valid reason to fail a request that any node may
// serve. In particular, a change of master must not fail such a request.
func (n *node) checkForwardError(r *cluster.Request, err error) {
	if errors.Is(err, replica.ErrNotMaster) {
		n.W.Fail("response-in-time", "n%d rejected a request that it should have forwarded: %s", n.Seat, r)
	}
	unknown := errors.Is(err, replica.ErrOutcomeUnknown)
	if !unknown && !errors.Is(err, replica.ErrNoMaster) {
		return
	}
	n.W.Coverage.Hit(cluster.MarkForwardTimeout)
	s := n.Replica.Status(n.ClockFn())
	// A mismatch may have been resolved again before the response leaves the node.
	doubted := s.Verdict != core.VerdictNone || n.Mismatches() > r.Mismatches
	lostResult := n.responses.installedAt >= r.Taken || doubted || s.Rebuilding || s.Reopening != "" || n.MayStop ||
		n.LacksData()
	early := checkForwardTimeout(n.Seat, n.ClockFn().Sub(r.Arrived), n.DiskTimeout(), err)
	n.W.ReportUnless(early, exception.LostResult, unknown && lostResult)
}

// checkForwardTimeout checks that a request that failed with err had waited for its full timeout,
// according to the node's clock.
func checkForwardTimeout(seat core.Seat, waited, diskTimeout time.Duration, err error) *oracle.Violation {
	if waited < forwardTimeouts*diskTimeout {
		return oracle.Violated("response-in-time", "n%d failed a request after %s, before its timeout of %s: %v",
			seat, waited, forwardTimeouts*diskTimeout, err)
	}
	return nil
}

// checkForwardingState checks that the process holds only the forwarded updates for which clients
// are waiting.
func (n *node) checkForwardingState(s *replica.Status) *oracle.Violation {
	updates, bytes := 0, 0
	for _, r := range n.Waiting {
		if r.AnyNode && r.Op.Update != nil {
			updates++
			bytes += len(r.Encoded)
		}
	}
	return checkForwarding(n.Seat, s, updates, bytes)
}

// checkForwarding compares the forwarded updates in a node's status with the number and total size
// of the updates for which its clients are waiting.
func checkForwarding(seat core.Seat, s *replica.Status, updates, bytes int) *oracle.Violation {
	if s.Forwarding > updates || s.ForwardingBytes > bytes {
		return oracle.Violated("bounded-resources",
			"n%d holds %d forwarded updates of %d bytes, but its clients are waiting for %d updates of %d bytes",
			seat, s.Forwarding, s.ForwardingBytes, updates, bytes)
	}
	return nil
}

// noteForwardsToSelf records that a new master receives the updates that it has been holding as their origin.
// Their time in its queue begins only now, and can outlast the wait of their clients.
func (n *node) noteForwardsToSelf() {
	for _, r := range n.Waiting {
		if r.AnyNode && r.Op.Update != nil {
			n.bounds.forwardedAt = n.W.Now
		}
	}
}

// maxQueued returns the number of updates that may be in the process's queue. A master also queues forwarded
// updates, which their origins may have given up. It keeps them for a limited time, or while they await their turn.
func (n *node) maxQueued() int {
	w := n.W
	limit := responseTimeout * longestDiskTimeout(w)
	since := n.bounds.forwardedAt
	if since == 0 || w.Now-max(since, n.ResumedAt) > limit && !n.mayStillQueue(since, limit) {
		return len(n.Waiting)
	}
	return len(n.Waiting) + maxWaiting(w)
}
