package spectrace

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// Trace records the events of a run that are relevant to the specification, in the order in which
// they occurred across all nodes. These are protocol actions, the state recovered at each start,
// reads served under a lease, and durable checkpoints. Recording does not affect the run.
type Trace struct {
	w      *cluster.World
	Events []Event
	snaps  [config.MaxNodes]core.Instance // most recent checkpoint recorded for each node
}

// Kind is the type of an [Event].
type Kind uint8

// The kinds of events in a Trace.
const (
	Action     Kind = iota // a protocol action reported by package core
	Read                   // a read under a lease observed the state after Event.Instance
	Checkpoint             // the state after Event.Instance became durable in the store file
)

// Event is a recorded event that has not yet been converted to a [Line].
type Event struct {
	At    int64 // simulated time in nanoseconds since the start of the run
	Seat  core.Seat
	Life  uint32
	Kind  Kind
	Event core.Event
}

// Record starts recording the events of w and returns the Trace that collects them. It must be
// called before the simulation runs.
func Record(w *cluster.World) *Trace {
	t := &Trace{w: w}
	w.Checks = recorder{w.Checks, t}
	return t
}

// recorder wraps the simulation's Observer and adds events to a Trace before forwarding them.
type recorder struct {
	cluster.Observer
	trace *Trace
}

// Started records the state that a node has recovered from its disk.
func (r recorder) Started(n *cluster.Node) {
	r.Observer.Started(n)
	r.trace.started(n)
}

// JobCompleted records that a checkpoint of a node has become durable.
func (r recorder) JobCompleted(n *cluster.Node, job *cluster.RunningJob) {
	r.Observer.JobCompleted(n, job)
	if job.Job.Kind == replica.JobCheckpoint {
		r.trace.checkpointed(n)
	}
}

// LeaseRead records that a node has served a read at instance i.
func (r recorder) LeaseRead(n *cluster.Node, offered oracle.ReadState, i core.Instance) {
	r.trace.note(n, Read, core.Event{Instance: i})
	r.Observer.LeaseRead(n, offered, i)
}

// Traced records a protocol action.
func (r recorder) Traced(n *cluster.Node, e *core.Event) {
	if !e.Action.IsRead() && !e.Action.IsRepair() {
		r.trace.note(n, Action, *e)
	}
	r.Observer.Traced(n, e)
}

func (t *Trace) note(n *cluster.Node, sort Kind, e core.Event) {
	t.Events = append(t.Events, Event{t.w.Now, n.Seat, n.Life, sort, e})
}

func (t *Trace) started(n *cluster.Node) {
	for _, e := range n.Replica.Restarted() {
		t.note(n, Action, e)
	}
}

// checkpointed records a Checkpoint event if the node's latest checkpoint is newer than the last
// one recorded.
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

// Voters returns the set of nodes that vote in this run.
func (t *Trace) Voters() core.SeatSet { return t.w.Opts.Voters() }

// Nodes returns the number of nodes, including learners.
func (t *Trace) Nodes() int { return t.w.Opts.Nodes }

// Period returns the lease period in nanoseconds. It is the same on all nodes.
func (t *Trace) Period() int64 { return int64(t.w.Opts.Lease) }
