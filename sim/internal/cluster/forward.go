package cluster

import (
	"errors"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file implements the requests that any node serves (Request.AnyNode): forwarded updates,
// linearizable reads and queries for the master's leader tasks.

// forwardTimeouts is the number of disk timeouts after which a node fails such a request.
const forwardTimeouts = 2

// forwarding is the part of Request that is used only if any node may serve the request.
type forwarding struct {
	// AnyNode selects Replica.Forward for an update and Replica.ReadAnywhere for a read.
	AnyNode bool
	// LeaderQuery is set instead of Op for Replica.QueryLeader. The result is stored in Applied.
	LeaderQuery []byte
	// AtFollower is true if the node was not master when the request arrived.
	AtFollower bool

	arrived core.Time     // the node's clock when the request arrived
	visible core.Instance // highest instance that any node had published when the request arrived
	sentTo  core.Ballot   // ballot for which the update was last forwarded
	// mismatches is the number of digest mismatches that the process had seen when the request arrived.
	mismatches uint64
}

// arrivedAt records the state of the cluster when r arrives at n.
func (r *Request) arrivedAt(n *Node) {
	r.AtFollower = !n.IsMaster
	r.arrived = n.ClockFn()
	r.visible = n.Truth.Serving.Published
	r.Truth = n.Truth
	r.sentTo = core.Ballot{}
	r.mismatches = n.mismatches()
}

// mismatches returns how often the node's process has found that its digest differs from a peer's.
func (n *Node) mismatches() uint64 {
	if !n.isRunning() {
		return 0
	}
	return n.Replica.Reads().Freshness().Mismatches
}

// readAnywhere serves a linearizable read on any node. The master usually serves it directly from
// its latest view of the store.
func (n *Node) readAnywhere(r *Request) {
	n.W.Stats.Reads++
	n.Reads++
	life := n.Life
	view, at, ok := n.Replica.Reads().ServeCommitted(func() core.Time {
		n.pauseWithinRead()
		return n.readClock()
	})
	switch {
	case n.Life != life || !n.Up:
		n.Reply(r, Unknown) // the process died during the read
	case ok:
		n.finish(r, view, at)
	default:
		n.await(r, inReadAnywhere)
	}
}

// forward passes an update to Replica.Forward. If the replica treats the update as submitted, the
// checks must do so too.
func (n *Node) forward(r *Request, req replica.Request) {
	r.AnyNode = len(req.Functions) == 0
	n.forwardedAt = n.W.Now
	n.Replica.Forward(req)
}

// checkAcknowledged checks the acknowledgement of an update that was executed at instance i. Only a
// forwarded update may have been chosen in the ballot of another node.
func (n *Node) checkAcknowledged(r *Request, i core.Instance) {
	if !r.AnyNode {
		n.W.Checks.Acknowledged(n, i)
		return
	}
	n.W.Coverage.hitIf(r.AtFollower, MarkForwarded)
	n.W.Checks.Answered(n, i)
}

// checkFresh checks that a read from any node observes every instance that was visible on some node
// when the read arrived. at is the instance that the read observes.
func (n *Node) checkFresh(r *Request, at core.Instance) {
	n.W.Coverage.hitIf(r.AtFollower, MarkFollowerRead)
	if !n.W.Opts.Drift {
		n.W.Report(oracle.CheckFreshness(n.Seat, at, min(r.visible, n.Truth.sharedWith(r.Truth))))
	}
}

// checkForwardError checks that the node had a valid reason to fail a request that any node may
// serve. In particular, a change of master must not fail such a request.
func (n *Node) checkForwardError(r *Request, err error) {
	if errors.Is(err, replica.ErrNotMaster) {
		n.W.Fail("answer-in-time", "n%d rejected a request that it should have forwarded: %s", n.Seat, r)
	}
	unknown := errors.Is(err, replica.ErrOutcomeUnknown)
	if !unknown && !errors.Is(err, replica.ErrNoMaster) {
		return
	}
	n.W.Coverage.Hit(MarkForwardTimeout)
	s := n.Replica.Status(n.ClockFn())
	// A mismatch may have been resolved again before the response leaves the node.
	doubted := s.Verdict != core.VerdictNone || n.mismatches() > r.mismatches
	lostResult := n.InstalledAt >= r.Taken || doubted || s.Rebuilding || s.Reopening != "" || n.MayStop || n.Exemption != NotExempt
	if !unknown || !lostResult {
		n.W.Report(CheckForwardTimeout(n.Seat, n.ClockFn().Sub(r.arrived), n.DiskTimeout(), err))
	}
}

// CheckForwardTimeout checks that a request that failed with err had waited for its full timeout,
// according to the node's clock.
func CheckForwardTimeout(seat core.Seat, waited, diskTimeout time.Duration, err error) *oracle.Violation {
	if waited < forwardTimeouts*diskTimeout {
		return oracle.Violated("answer-in-time", "n%d failed a request after %s, before its timeout of %s: %v", seat, waited, forwardTimeouts*diskTimeout, err)
	}
	return nil
}

// checkForwardingState checks that the process holds only the forwarded updates for which clients
// are waiting.
func (n *Node) checkForwardingState(s *replica.Status) *oracle.Violation {
	updates, bytes := 0, 0
	for _, r := range n.Waiting {
		if r.AnyNode && r.Op.Update != nil {
			updates++
			bytes += len(r.Encoded)
		}
	}
	return CheckForwarding(n.Seat, s, updates, bytes)
}

// CheckForwarding compares the forwarded updates in a node's status with the number and total size
// of the updates for which its clients are waiting.
func CheckForwarding(seat core.Seat, s *replica.Status, updates, bytes int) *oracle.Violation {
	if s.Forwarding > updates || s.ForwardingBytes > bytes {
		return oracle.Violated("bounded-resources", "n%d holds %d forwarded updates of %d bytes, but its clients are waiting for %d updates of %d bytes",
			seat, s.Forwarding, s.ForwardingBytes, updates, bytes)
	}
	return nil
}

// maxQueued returns the number of updates that may be in the process's queue. A master also queues
// forwarded updates, whose clients wait at their origins, but only for a limited time.
func (n *Node) maxQueued() int {
	w := n.W
	if n.forwardedAt == 0 || w.Now-max(n.forwardedAt, n.ResumedAt) > ResponseTimeout*w.longestDiskTimeout() {
		return len(n.Waiting)
	}
	return len(n.Waiting) + w.MaxWaiting()
}

// forwarded updates the coverage marks for a Forward message that n sends.
func (k *coverage) forwarded(n *Node, m *core.Forward) {
	k.hitIf(len(m.Updates) == 0, MarkForwardPolled)
	for _, u := range m.Updates {
		for _, r := range n.Waiting {
			if len(r.Encoded) > 0 && &r.Encoded[0] == &u[0] {
				k.hitIf(r.sentTo == m.B, MarkForwardRepeated)
				k.hitIf(r.sentTo != m.B && !r.sentTo.IsZero(), MarkForwardResent)
				r.sentTo = m.B
			}
		}
	}
}
