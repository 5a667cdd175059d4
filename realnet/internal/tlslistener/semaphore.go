package tlslistener

import "runtime"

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
	trusted Semaphore // for hosts that have previously presented a valid certificate
	begun   Semaphore // for untrusted hosts, once the server has sent its first response
	fresh   Semaphore
}

func newQueues(cpu Semaphore) *queues {
	n := cap(cpu)
	return &queues{cpu: cpu, trusted: make(Semaphore, n), begun: make(Semaphore, n), fresh: make(Semaphore, n)}
}

func (s *socket) chooseQueue() Semaphore {
	switch {
	case s.slot.Protected():
		return s.queues.trusted
	case s.responded:
		return s.queues.begun
	}
	return s.queues.fresh
}

// acquireCPU blocks until the socket holds the CPU semaphore. It returns false if the socket is
// aborted first.
//
// The socket's slot remains idle while it waits. If waiting sockets counted as busy, a flood of new
// connections would evict every handshake that is waiting for its client's reply.
func (s *socket) acquireCPU() bool {
	queue := s.chooseQueue()
	if !s.enter(queue) {
		return false
	}
	if !s.enter(s.queues.cpu) {
		<-queue
		return false
	}
	s.queue = queue
	s.slot.SetBusy()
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
		<-s.queues.cpu
		<-s.queue
		s.queue = nil
	}
}
