package spectrace

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// Trace is what a run looks like to the spec: the spec actions of all nodes in
// their true order, with what nodes found on their disks at starts, what they served
// and which checkpoints became durable. It decides nothing.
type Trace struct {
	w      *cluster.World
	Events []Event
	snaps  [config.MaxNodes]core.Instance // newest checkpoint noted, by seat
}

// Kind says what a Event is of.
type Kind uint8

// The sorts of events of a Trace.
const (
	Action     Kind = iota // of the core
	Read                   // a read under a lease showed the state after Event.Instance
	Checkpoint             // the store durably is the state after Event.Instance
)

// Event is one line in the making.
type Event struct {
	At    int64 // true time, ns since the run began
	Seat  core.Seat
	Life  uint32
	Sort  Kind
	Event core.Event
}

// Record lets the run keep its spec actions. To be called before Run.
func Record(w *cluster.World) *Trace {
	t := &Trace{w: w}
	w.Checks = recorder{w.Checks, t}
	return t
}

// recorder notes what a world tells its observer.
type recorder struct {
	cluster.Observer
	trace *Trace
}

// Started notes what a process has found on its disk.
func (r recorder) Started(n *cluster.Node) {
	r.trace.started(n)
	r.Observer.Started(n)
}

// Checkpointed notes how far a store durably reaches.
func (r recorder) Checkpointed(n *cluster.Node) {
	r.trace.checkpointed(n)
	r.Observer.Checkpointed(n)
}

// LeaseRead notes that a read was served.
func (r recorder) LeaseRead(n *cluster.Node, i core.Instance) {
	r.trace.note(n, Read, core.Event{Instance: i})
	r.Observer.LeaseRead(n, i)
}

// Traced notes a step of the protocol.
func (r recorder) Traced(n *cluster.Node, e *core.Event) {
	r.trace.note(n, Action, *e)
	r.Observer.Traced(n, e)
}

func (t *Trace) note(n *cluster.Node, sort Kind, e core.Event) {
	t.Events = append(t.Events, Event{t.w.Now, n.Seat, n.Life, sort, e})
}

// started takes in what a node that starts has found on its disk.
func (t *Trace) started(n *cluster.Node) {
	for _, e := range n.Replica.Restarted() {
		t.note(n, Action, e)
	}
}

// checkpointed takes in that a job has changed a node's store.
func (t *Trace) checkpointed(n *cluster.Node) {
	if n.Replica == nil {
		return
	}
	newest, _ := n.Machine.Checkpoints()
	if newest > t.snaps[n.Seat] {
		t.snaps[n.Seat] = newest
		t.note(n, Checkpoint, core.Event{Instance: newest})
	}
}

// Voters returns the seats that vote in this run.
func (t *Trace) Voters() core.SeatSet { return t.w.Opts.Voters() }

// Nodes returns how many seats there are.
func (t *Trace) Nodes() int { return t.w.Opts.Nodes }

// Period returns the lease period of all nodes, ns.
func (t *Trace) Period() int64 { return int64(t.w.Opts.Lease) }
