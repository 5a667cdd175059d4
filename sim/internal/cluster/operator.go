package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// Operators give orders beside everything else that goes on: every half lease
// period has a slot for one. An order may be refused at any time; it must not break
// anything, and those that end by themselves must be answered.

// Order is what an operator tells a node.
type AdminOp func(r *replica.Replica, now core.Time, tag any)

// The orders of the slots.
const (
	adminHandOver   = 1 + iota // to the node that fits best
	adminHandOverTo            // to one node
	adminWaive                 // a datacentre
	adminRestore               // a datacentre
	adminCollapse              // the log of one node
	adminCheckpoint            // of one node
	adminStop                  // one process, cleanly
	adminEnd
)

// Give sends an order to a node, as a request that is neither update nor query.
func (w *World) SendAdmin(n *Node, what AdminOp, answered func(*Request)) *Request {
	r := &Request{Admin: what, Node: n.Id(), Sent: w.Now, OnResponse: answered}
	w.Push(Event{At: w.Now, Kind: EvRequest, Node: n.Id(), Life: n.Life, Req: r})
	return r
}

// HandOver orders a master to let a node lead, or any if to is empty.
func HandOver(to string) AdminOp {
	return func(r *replica.Replica, now core.Time, tag any) { r.HandOver(now, to, tag) }
}

// DropMaster orders a master to step down.
func DropMaster(r *replica.Replica, now core.Time, tag any) { r.DropMaster(now, tag) }

// Waive orders that updates no longer wait for a datacentre, or do again.
func Waive(datacentre string, waived bool) AdminOp {
	return func(r *replica.Replica, now core.Time, tag any) { r.Waive(now, datacentre, waived, tag) }
}

// Collapse orders a node to keep only so many segments of its log.
func Collapse(leave int) AdminOp {
	return func(r *replica.Replica, _ core.Time, tag any) { r.Collapse(leave, tag) }
}

// CheckpointNow orders a checkpoint.
func CheckpointNow(r *replica.Replica, _ core.Time, tag any) { r.Checkpoint(tag) }

// operate draws the order of a slot, if it has one.
func (m *Nemesis) drawAdminOp(slot uint32) {
	w := m.W
	id := choice.Identity{N: slot}
	what := w.Choose(id, choice.DecideAdminRequest, choice.Odds{PPM: w.Opts.AdminRequests, Outcomes: adminEnd - 1})
	if what == 0 || w.Healed {
		return
	}
	drawn := w.Nodes[w.Choose(id, choice.DecideAdminTarget, choice.Always(len(w.Nodes)))%len(w.Nodes)]
	master := drawn
	if s := w.Truth.Leases.Holder; s != core.NoSeat {
		master = w.Nodes[s]
	}
	if what == adminStop {
		drawn.StopCleanly()
		return
	}
	w.Counts[config.FaultAdminRequest]++
	switch what {
	case adminHandOver:
		w.SendAdmin(master, HandOver(""), nil)
	case adminHandOverTo:
		w.SendAdmin(master, HandOver(config.NodeName(drawn.Seat)), nil)
	case adminWaive:
		w.SendAdmin(master, Waive(w.Opts.Datacentre(drawn.Seat), true), nil)
	case adminRestore:
		w.SendAdmin(master, Waive(w.Opts.Datacentre(drawn.Seat), false), nil)
	case adminCollapse:
		w.SendAdmin(drawn, Collapse(1+int(slot)%3), nil).collapses = true
	case adminCheckpoint:
		w.SendAdmin(drawn, CheckpointNow, nil)
	default:
		panic("sim: unknown order")
	}
}

// StopCleanly tells a process to stop: a master hands over, what is applied is
// written, and then it closes its files. One that takes longer than two lease
// periods is killed.
func (n *Node) StopCleanly() {
	w := n.W
	if !n.Up || n.Replica == nil {
		return
	}
	w.Counts[config.FaultStop]++
	w.Line(trace.Process, n.Id(), "is told to stop")
	life := n.Life
	w.SendAdmin(n, stop, nil).stops = true
	w.Push(Event{At: w.Now + 2*int64(w.Opts.Lease), Kind: EvScript, Run: func() {
		if n.Up && n.Life == life && !n.StaysDown {
			w.Restart(n)
		}
	}})
}

// closeWhenIdle ends a process that was told to stop, once no job is out.
func (n *Node) closeWhenIdle() {
	w := n.W
	if !n.closing || !n.Up || len(n.Jobs)+n.pendingResults > 0 {
		return
	}
	w.TraceExit(trace.Stopped, n.Id(), "stops cleanly")
	if err := n.Replica.Close(); err != nil {
		w.Fail("liveness", "n%d can't close its files: %v", n.Seat, err)
	}
	n.Deaths++
	n.End()
	n.Disk.Crash()
	d := w.Durations.Down[w.Choose(choice.Identity{A: n.Id(), N: n.Deaths}, choice.DecideDown, w.Durations.Down.Odds())]
	if w.Healed {
		d = 0
	}
	w.Push(Event{At: w.Now + d, Kind: EvStart, Node: n.Id()})
}
