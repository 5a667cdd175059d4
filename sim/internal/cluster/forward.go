package cluster

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// This file implements the requests that any node serves (Request.AnyNode): forwarded updates,
// linearizable reads and queries for the master's leader tasks.

// forwarding is the part of Request that is used only if any node may serve the request.
type forwarding struct {
	// AnyNode selects Replica.Forward for an update and Replica.ReadAnywhere for a read.
	AnyNode bool
	// LeaderQuery is set instead of Op for Replica.QueryLeader. The result is stored in Applied.
	LeaderQuery []byte
	// Renews is true for a keep-alive whose lease has been renewed before, and is not about to end.
	Renews bool
	Load   *LoadClient // sender of the update, or nil
	// AtFollower is true if the node was not master when the request arrived.
	AtFollower bool
	cancelled  bool // the client has cancelled the update

	Arrived core.Time     // the node's clock when the request arrived
	Visible core.Instance // highest instance that any node had published when the request arrived
	sentTo  core.Ballot   // ballot for which the update was last forwarded
	// Mismatches is the number of digest mismatches that the process had seen when the request arrived.
	Mismatches uint64
}

// arrivedAt records the state of the cluster when r arrives at n.
func (r *Request) arrivedAt(n *Node) {
	r.AtFollower = !n.IsMaster
	r.Arrived = n.ClockFn()
	r.Visible = n.Truth.Serving.Published
	r.Truth = n.Truth
	r.sentTo = core.Ballot{}
}

// Mismatches returns how often the node's process has found that its digest differs from a peer's.
func (n *Node) Mismatches() uint64 {
	if !n.IsRunning() {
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
	n.maybeCancel(r, n.Replica.Forward(req))
}

// maybeCancel may cancel a forwarded update a little later. The client still receives the response, so
// that the checks can verify it.
func (n *Node) maybeCancel(r *Request, update *replica.Forwarded) {
	w := n.W
	if r.Client == nil {
		return
	}
	odds := choice.Odds{PPM: w.Opts.Rates[config.FaultCancel], Outcomes: len(w.Durations.Fault) - 1}
	c := w.Choose(choice.Identity{A: r.Client.Id, N: r.try}, choice.DecideCancel, odds)
	if c == 0 {
		return
	}
	origin := n.Replica
	w.Later(w.Durations.Fault[c]/4, func() {
		if n.Up && n.Replica == origin && slices.Contains(n.Waiting, r) {
			w.Counts[config.FaultCancel]++
			r.cancelled = true
			n.Call(func(*replica.Replica, core.Time) { origin.Cancel(update) })
		}
	})
}

// forwarded updates the coverage marks for a Forward message that n sends.
func (k *coverage) forwarded(n *Node, m *core.Forward) {
	k.HitIf(len(m.Updates) == 0, MarkForwardPolled)
	for _, u := range m.Updates {
		for _, r := range n.Waiting {
			if len(r.Encoded) > 0 && &r.Encoded[0] == &u[0] {
				k.HitIf(r.sentTo == m.B, MarkForwardRepeated)
				k.HitIf(r.sentTo != m.B && !r.sentTo.IsZero(), MarkForwardResent)
				r.sentTo = m.B
			}
		}
	}
}
