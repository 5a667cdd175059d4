package cluster

import (
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
)

// Queue is the event queue of a simulation. It is a binary heap ordered by time and then by
// insertion order, so the order of events is total and deterministic.
type Queue struct {
	Heap []key
	slab []Event
	free []uint32
	seq  uint64
}

type key struct {
	at   int64 // simulated time, in nanoseconds
	seq  uint64
	slot uint32
}

func (k key) before(o key) bool { return k.at < o.at || k.at == o.at && k.seq < o.seq }

// Push schedules e at time e.At, after all events already scheduled for the same time.
func (q *Queue) Push(e Event) {
	var slot uint32
	if n := len(q.free); n > 0 {
		slot = q.free[n-1]
		q.free = q.free[:n-1]
		q.slab[slot] = e
	} else {
		slot = uint32(len(q.slab))
		q.slab = append(q.slab, e)
	}
	q.seq++
	q.Heap = append(q.Heap, key{at: e.At, seq: q.seq, slot: slot})
	q.up(len(q.Heap) - 1)
}

// Next returns the time of the earliest event. The second result is false if the queue is empty.
func (q *Queue) Next() (int64, bool) {
	if len(q.Heap) == 0 {
		return 0, false
	}
	return q.Heap[0].at, true
}

// Pop removes and returns the earliest event. The second result is false if the queue is empty.
func (q *Queue) Pop() (Event, bool) {
	if len(q.Heap) == 0 {
		return Event{}, false
	}
	k := q.Heap[0]
	last := len(q.Heap) - 1
	q.Heap[0] = q.Heap[last]
	q.Heap = q.Heap[:last]
	q.down(0)
	e := q.slab[k.slot]
	q.slab[k.slot] = Event{}
	q.free = append(q.free, k.slot)
	return e, true
}

func (q *Queue) up(i int) {
	for i > 0 {
		parent := (i - 1) / 2
		if !q.Heap[i].before(q.Heap[parent]) {
			return
		}
		q.Heap[i], q.Heap[parent] = q.Heap[parent], q.Heap[i]
		i = parent
	}
}

func (q *Queue) down(i int) {
	for {
		least := 2*i + 1
		if least >= len(q.Heap) {
			return
		}
		if r := least + 1; r < len(q.Heap) && q.Heap[r].before(q.Heap[least]) {
			least = r
		}
		if !q.Heap[least].before(q.Heap[i]) {
			return
		}
		q.Heap[i], q.Heap[least] = q.Heap[least], q.Heap[i]
		i = least
	}
}

// eventKind is the type of an Event. The numeric values are part of the trace hash.
type eventKind uint8

const (
	EvStart         eventKind = 1 + iota // a process starts
	evIteration                          // a process runs an event loop iteration
	evWake                               // a process's timer fires
	EvDeliver                            // a frame arrives at a node
	evJob                                // a background job completes
	evResult                             // a delayed job result reaches the event loop
	evDie                                // a process crashes
	evResume                             // a paused process resumes
	evFaultSlot                          // a time slot for fault injection begins
	evFault                              // a scheduled fault is injected
	evEndCut                             // a partition ends
	evRate                               // a clock changes its rate
	evClient                             // a client issues its next operation
	EvRequest                            // a request arrives at a node
	EvResponse                           // a response arrives at a client
	evClientTimeout                      // a client request times out
	EvHeal                               // fault injection stops
	evProbe                              // the liveness check polls the cluster
	EvScript                             // the callback Event.Run is called
)

var eventNames = [...]string{"", "start", "turn", "wake", "deliver", "job", "result", "die", "resume", "fault-slot", "fault", "end-cut", "rate",
	"client", "request", "answer", "client-timeout", "heal", "probe", "script"}

func (k eventKind) String() string { return eventNames[k] }

// Event is an action that is scheduled for one instant of simulated time. Kind determines which of
// the other fields are used.
type Event struct {
	At   int64
	Kind eventKind
	Node uint8 // index of the node, client or fault class
	From uint8 // sender of Packet
	// Life identifies the target process by its node's start count, so that a restart cancels the
	// event.
	Life   uint32
	N      uint32         // sequence number or generation
	Packet *simnet.Packet // set for EvDeliver
	cut    *simnet.Cut
	job    *RunningJob
	Req    *Request
	Run    func() // set for EvScript
}
