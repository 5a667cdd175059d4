package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// This file simulates an operator who sends admin requests concurrently with other faults, at most
// one per half lease period. A node may reject an admin request at any time. The request must never
// violate an invariant, and a request that can complete must eventually get a response.

// AdminOp submits an admin request to a replica. The replica's response must carry tag.
type AdminOp func(r *replica.Replica, now core.Time, tag any)

// The admin requests that the nemesis can draw.
const (
	adminHandOver    = 1 + iota // transfer leadership to the best candidate
	adminHandOverTo             // transfer leadership to a random node
	adminWaive                  // stop requiring a datacentre for updates
	adminRestore                // require a datacentre for updates again
	adminCollapse               // collapse the log of one node
	adminCheckpoint             // write a checkpoint on one node
	adminStop                   // shut down one process gracefully
	adminShrink                 // shrink the store file of one node
	adminAcknowledge            // clear the incidents of one node
	adminBackup                 // read a backup from one node
	adminEnd
)

// SendAdmin sends an admin request to n and returns the request. If answered is not nil, it is
// called when the response arrives.
func (w *World) SendAdmin(n *Node, what AdminOp, answered func(*Request)) *Request {
	r := &Request{Admin: what, Node: n.Id(), Sent: w.Now, OnResponse: answered}
	w.Push(Event{At: w.Now, Kind: EvRequest, Node: n.Id(), Life: n.Life, Req: r})
	return r
}

// HandOver returns an AdminOp that transfers leadership to the named node, or to any suitable node
// if to is empty.
func HandOver(to string) AdminOp {
	return func(r *replica.Replica, now core.Time, tag any) { r.HandOver(now, to, tag) }
}

// DropMaster is an AdminOp that makes the master step down.
func DropMaster(r *replica.Replica, now core.Time, tag any) { r.DropMaster(now, tag) }

// Waive returns an AdminOp that controls whether updates wait for a datacentre. If waived is true,
// updates no longer wait for it.
func Waive(datacentre string, waived bool) AdminOp {
	return func(r *replica.Replica, now core.Time, tag any) { r.Waive(now, datacentre, waived, tag) }
}

// Collapse returns an AdminOp that collapses a node's log. leave is the number of recent segments
// to keep.
func Collapse(leave int) AdminOp {
	return func(r *replica.Replica, _ core.Time, tag any) { r.Collapse(leave, tag) }
}

// CheckpointNow is an AdminOp that makes a node write a checkpoint.
func CheckpointNow(r *replica.Replica, _ core.Time, tag any) { r.Checkpoint(tag) }

func shrink(r *replica.Replica, _ core.Time, tag any) { r.Shrink(tag) }

func stop(r *replica.Replica, now core.Time, tag any) { r.Stop(now, tag) }

// drawAdminOp may send a random admin request in the given fault slot.
func (m *Nemesis) drawAdminOp(slot uint32) {
	w := m.W
	id := choice.Identity{N: slot}
	if w.Healed {
		return
	}
	what := w.Choose(id, choice.DecideAdminRequest, choice.Odds{PPM: w.Opts.AdminRequests, Outcomes: adminEnd - 1})
	if what == 0 {
		return
	}
	drawn := w.Nodes[w.Choose(id, choice.DecideAdminTarget, choice.Always(len(w.Nodes)))%len(w.Nodes)]
	master := drawn
	if s := w.Truth.Leases.Holder; s != core.NoSeat {
		master = w.Nodes[s]
	}
	atDrawn := what == adminStop || what == adminCollapse || what == adminCheckpoint
	if atDrawn && !drawn.Up || !atDrawn && !master.Up {
		w.noEffect(id, choice.DecideAdminRequest, nodeIsDown)
	}
	if what == adminStop {
		drawn.StopCleanly()
		return
	}
	w.Counts[config.FaultAdminRequest]++
	switch what {
	case adminHandOver:
		w.SendAdmin(master, HandOver(""), nil).Resigns = true
	case adminHandOverTo:
		w.SendAdmin(master, HandOver(config.NodeName(drawn.Seat)), nil).Resigns = true
	case adminWaive:
		w.SendAdmin(master, Waive(w.Opts.Datacentre(drawn.Seat), true), nil)
	case adminRestore:
		w.SendAdmin(master, Waive(w.Opts.Datacentre(drawn.Seat), false), nil)
	case adminCollapse:
		w.SendAdmin(drawn, Collapse(1+int(slot)%3), nil)
	case adminCheckpoint:
		w.SendAdmin(drawn, CheckpointNow, nil)
	case adminShrink:
		w.SendAdmin(drawn, shrink, nil)
	case adminAcknowledge:
		w.SendAdmin(drawn, (*replica.Replica).Acknowledge, nil)
	case adminBackup:
		drawn.backUp(id)
	default:
		panic("sim: unknown admin request")
	}
}

// StopCleanly requests a graceful shutdown, in which the process transfers leadership if it is
// master, checkpoints its applied state and closes its files. The process is killed if it is still
// running after two lease periods.
func (n *Node) StopCleanly() {
	w := n.W
	if !n.Up || n.Replica == nil {
		return
	}
	w.Counts[config.FaultStop]++
	w.Line(trace.Process, n.Id(), "receives a shutdown request")
	life := n.Life
	w.SendAdmin(n, stop, nil).Stops = true
	w.Push(Event{At: w.Now + 2*int64(w.Opts.Lease), Kind: EvScript, Run: func() {
		if n.Up && n.Life == life && !n.StaysDown {
			w.Restart(n)
		}
	}})
}

// closeWhenIdle completes a graceful shutdown once no job is running, and schedules the restart.
func (n *Node) closeWhenIdle() {
	w := n.W
	if !n.Closing || !n.Up {
		return
	}
	n.Replica.InterruptArchiver()
	if len(n.Jobs)+n.PendingResults > 0 {
		return
	}
	w.TraceExit(trace.Stopped, n.Id(), "stops cleanly")
	n.closeFiles()
	d := w.Durations.Down[w.Choose(choice.Identity{A: n.Id(), N: n.Deaths}, choice.DecideDown, w.Durations.Down.Odds())]
	if w.Healed {
		d = 0
	}
	w.Push(Event{At: w.Now + d, Kind: EvStart, Node: n.Id()})
}
