package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

// This file implements weak reads, which any node may serve. A client requests either the node's
// current state (a dirty read) or a state at least as new as the highest instance that the client
// has seen. The result may be stale, but it must be the state after some chosen instance, and
// successive reads from one process must never go back in time.

// randomNode picks a node for a request that need not go to the master.
func (c *Client) randomNode() uint8 {
	w := c.w
	return uint8(max(0, w.Choose(choice.Identity{A: c.Id, N: c.tries, M: 1}, choice.DecideClientNode, choice.Always(len(w.Nodes)))-1))
}

// readLocal serves a read that allows stale data from the node's latest view of the store. If no
// view is available, it queues the read for the replica.
func (n *Node) readLocal(r *Request) {
	w := n.W
	if w.Opts.Witnesses.Has(n.Seat) {
		n.Reply(r, NothingHappened) // witnesses store no data
		return
	}
	w.Counts[config.FaultWeakRead]++
	view, at, ok := n.Replica.Reads().Local()
	if !ok {
		n.await(r, inLocal)
		return
	}
	n.finishLocal(r, view, at)
}

// PublishedView returns the view that the node's replica offers to readers, or nil if there is none. The caller must
// release it. Clients must not read the store itself, which may have applied only part of an instance.
func (n *Node) PublishedView() *kvstore.View {
	view, _, ok := n.Replica.Reads().Local()
	if !ok {
		return nil
	}
	n.checkNotRefuted()
	return view.(*kvstore.View)
}

// ServesWatches reports whether the node's replica offers its changes to watchers. As in Reply, those of a diverged
// store are hidden.
func (n *Node) ServesWatches() bool {
	if n.ClockFn() >= n.Replica.Reads().Freshness().Until {
		return false
	}
	if !n.awaitsFlush { // only a flush publishes the freshness
		n.checkNotRefuted()
	}
	return !n.W.Exceptions.Waive(exception.DivergedState, n.Diverged)
}

func (n *Node) checkNotRefuted() {
	if n.isRefuted() {
		n.W.Fail("same-state", "n%d offers its state to readers after it has found that its digest differs", n.Seat)
	}
}

// finishLocal responds to a read that allows stale data. It rejects the read if the view is older
// than the minimum instance that the client requested.
func (n *Node) finishLocal(r *Request, view replica.View, at core.Instance) {
	defer view.Release()
	v := view.(*kvstore.View)
	n.W.Checks.Served(n, r, v, at)
	if r.Op.Consistency == workload.AtLeast && r.Op.MinInstance > at {
		n.Reply(r, NothingHappened)
		return
	}
	r.Reply = query(v, r.Op.Query)
	r.Instance = at
	n.respondToRead(r)
}

// A slow client makes the process hold on to a view until the response is complete. The store must
// not reuse pages that are freed in the meantime.

// holdView may simulate a slow client by calling read later, and reports whether it does. If the
// process dies before then, the request ends with an unknown outcome.
func (n *Node) holdView(r *Request, read func()) bool {
	w := n.W
	if r.Client == nil || w.Healed {
		return false
	}
	c := w.Choose(choice.Identity{A: r.Client.Id, N: r.try}, choice.DecideReadHold, choice.Odds{PPM: w.Opts.ReadHold, Outcomes: len(w.Durations.Fault) - 1})
	if c == 0 {
		return false
	}
	life := n.Life
	w.Push(Event{At: w.Now + w.Durations.Fault[c], Kind: EvScript, Run: func() {
		if n.Up && n.Life == life {
			read()
		} else {
			n.Reply(r, Unknown)
		}
	}})
	return true
}
