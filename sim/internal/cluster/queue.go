package cluster

import (
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
)

// Queue is the event queue: a binary heap over (time, sequence), so that the
// order is total and never depends on memory or maps.
type Queue struct {
	Heap []key
	slab []Event
	free []uint32
	seq  uint64
}

type key struct {
	at   int64 // true time, ns
	seq  uint64
	slot uint32
}

func (k key) before(o key) bool { return k.at < o.at || k.at == o.at && k.seq < o.seq }

// Push adds an event at its time, behind all others of the same time.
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

// Next returns when the earliest event is due; false if there is none.
func (q *Queue) Next() (int64, bool) {
	if len(q.Heap) == 0 {
		return 0, false
	}
	return q.Heap[0].at, true
}

// Pop removes the earliest event.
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

// eventKind says what happens at an event.
type eventKind uint8

const (
	EvStart         eventKind = 1 + iota // a process starts
	evIteration                          // a node takes its inputs and flushes
	evWake                               // a node's timer
	EvDeliver                            // a frame arrives at a node
	evJob                                // a job has run
	evResult                             // what it led to comes home
	evDie                                // a process dies
	evResume                             // a paused process goes on
	evFaultSlot                          // a fault slot begins
	evFault                              // what was drawn for it happens
	evEndCut                             // a partition ends
	evRate                               // a clock changes its rate
	evClient                             // a client issues its next operation
	EvRequest                            // a request arrives at a node
	EvResponse                           // an answer arrives at a client
	evClientTimeout                      // a client gives up waiting
	EvHeal                               // all faults end
	evProbe                              // the liveness phase looks whether all is well
	EvScript                             // a step of a scenario
)

var eventNames = [...]string{"", "start", "turn", "wake", "deliver", "job", "result", "die", "resume", "fault-slot", "fault", "end-cut", "rate",
	"client", "request", "answer", "client-timeout", "heal", "probe", "script"}

func (k eventKind) String() string { return eventNames[k] }

// Event is one thing that happens at one true time. Which fields count depends
// on its kind.
type Event struct {
	At     int64
	Kind   eventKind
	Node   uint8          // or client
	From   uint8          // of a packet
	Life   uint32         // of the node when the event was made: it is void in another process
	N      uint32         // ordinal or generation
	Packet *simnet.Packet // evDeliver
	cut    *simnet.Cut
	job    *RunningJob
	Req    *Request
	Run    func() // evScript
}
