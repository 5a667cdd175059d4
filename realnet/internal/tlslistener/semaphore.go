package tlslistener

import (
	"net/netip"
	"runtime"
	"sync"
	"time"
)

// A Semaphore limits how many handshakes may perform computations concurrently. Sending acquires
// it, and receiving releases it.
type Semaphore chan struct{}

// NewCPUSemaphore returns a Semaphore that limits handshakes to a quarter of GOMAXPROCS, but allows
// at least one.
func NewCPUSemaphore() Semaphore { return make(Semaphore, max(runtime.GOMAXPROCS(0)/4, 1)) }

// queues divides the handshakes of one port into classes that wait separately for the node's CPU
// semaphore. Each class has a semaphore of the same capacity as the CPU semaphore, so a flood in
// one class causes little delay in the others.
type queues struct {
	cpu     Semaphore
	trusted Semaphore // for hosts that guard.Slots.Trusts
	begun   Semaphore // for untrusted hosts, once the server has sent its first response
	fresh   Semaphore

	mu    sync.Mutex
	lines map[lineKey]*line
}

// A line holds the handshakes of one host that are at the same stage. Only the first of them wait
// in the queue of their class, so hosts take turns, and a burst from one host does not delay others.
type line struct {
	front   Semaphore
	members int // guarded by queues.mu
}

type lineKey struct {
	origin    netip.Prefix
	responded bool
}

// join adds a member to a line. The caller must call leave afterwards.
func (q *queues) join(key lineKey) *line {
	q.mu.Lock()
	defer q.mu.Unlock()
	l := q.lines[key]
	if l == nil {
		l = &line{front: make(Semaphore, cap(q.cpu))}
		q.lines[key] = l
	}
	l.members++
	return l
}

func (q *queues) leave(key lineKey) {
	q.mu.Lock()
	defer q.mu.Unlock()
	l := q.lines[key]
	l.members--
	if l.members == 0 {
		delete(q.lines, key)
	}
}

func newQueues(cpu Semaphore) *queues {
	n := cap(cpu)
	return &queues{cpu: cpu, trusted: make(Semaphore, n), begun: make(Semaphore, n), fresh: make(Semaphore, n),
		lines: map[lineKey]*line{}}
}

func (s *socket) chooseQueue() Semaphore {
	switch {
	case s.slot.Protected():
		return s.port.queues.trusted
	case s.responded:
		return s.port.queues.begun
	}
	return s.port.queues.fresh
}

// acquireCPU blocks until the socket holds the CPU semaphore. It returns false if the socket is
// aborted first.
//
// The socket's slot remains idle while it waits. If waiting sockets counted as busy, a flood of new
// connections would evict every handshake that is waiting for its client's reply. The wait does
// not count towards the handshake timeout, or the end of a large burst would always time out.
func (s *socket) acquireCPU() bool {
	start := time.Now()
	key := lineKey{s.slot.Origin(), s.responded}
	line := s.port.queues.join(key)
	defer s.port.queues.leave(key)
	if !s.enter(line.front) {
		return false
	}
	defer func() { <-line.front }()
	queue := s.chooseQueue()
	if !s.enter(queue) {
		return false
	}
	if !s.enter(s.port.queues.cpu) {
		<-queue
		return false
	}
	s.queue = queue
	s.slot.SetBusy()
	if !s.deadline.IsZero() {
		s.deadline = s.deadline.Add(time.Since(start))
		_ = s.SetDeadline(s.deadline) // any error also makes the next read fail
	}
	return true
}

func (s *socket) enter(t Semaphore) bool {
	select {
	case t <- struct{}{}:
		return true
	case <-s.settled:
		return false
	}
}

func (s *socket) releaseCPU() {
	if s.queue != nil {
		s.slot.SetIdle()
		<-s.port.queues.cpu
		<-s.queue
		s.queue = nil
	}
}
