package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

// Weak reads: a client may ask any node for what it has (a dirty read), or for a
// state at or above a stamp, the newest instance that the client has heard of. The
// answer may be old; it must be the state after some instance that is chosen, and a
// process never goes back.

// weakTarget is whom a weak read asks: it doesn't matter who leads.
func (c *Client) weakTarget() uint8 {
	w := c.w
	return uint8(max(0, w.Choose(choice.Identity{A: c.Id, N: c.tries, M: 1}, choice.DecideClientNode, choice.Always(len(w.Nodes)))-1))
}

// readLocal serves a weak read from the published view or hands it to the replica.
func (n *Node) readLocal(r *Request) {
	w := n.W
	if w.Opts.Witnesses.Has(n.Seat) {
		n.Reply(r, NothingHappened) // it serves no data
		return
	}
	w.Counts[config.FaultWeakRead]++
	view, at, ok := n.Replica.Reads().Local()
	if !ok {
		r.Taken = w.Now
		n.Waiting = append(n.Waiting, r)
		n.Enqueue(Input{Kind: inLocal, Req: r})
		return
	}
	n.finishLocal(r, view, at)
}

// finishLocal answers a weak read; one whose stamp is not reached is refused.
func (n *Node) finishLocal(r *Request, view replica.View, at core.Instance) {
	defer view.Release()
	v := view.(*kvstore.View)
	n.W.Checks.ServedLocal(n, v, at)
	if r.Op.Consistency == workload.AtLeast && r.Op.Stamp > at {
		n.Reply(r, NothingHappened)
		return
	}
	r.Reply = v.Query(r.Op.Query)
	r.Instance = at
	n.respondToRead(r)
}

// CheckMonotonicRead judges that a process's weak reads don't go back, and takes this one in.
func CheckMonotonicRead(seat core.Seat, last *core.Instance, at core.Instance) *oracle.Violation {
	before := *last
	*last = at
	if at < before {
		return oracle.Violated("linearizable", "n%d served the state after instance %d, and before that, in the same process, the one after instance %d", seat, at, before)
	}
	return nil
}

// Slow readers: a client may take its time with an answer, and the process keeps the
// view that it is made from until the end: pages that are freed meanwhile must not
// be used again.

// holdView lets a read go on later, if its reader is a slow one. What a process held
// is gone with it.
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
