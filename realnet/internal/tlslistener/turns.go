package tlslistener

import "runtime"

// Turns bounds how many handshakes compute at a time.
type Turns chan struct{}

// NewTurns gives handshakes a quarter of the processors, and at least one.
func NewTurns() Turns { return make(Turns, max(runtime.GOMAXPROCS(0)/4, 1)) }

// queues are where the handshakes of one port wait for turns. Each queue lets only as many through as there
// are turns, so a flood in one of them delays the others little.
type queues struct {
	turns   Turns
	trusted Turns // from origins that have shown a valid certificate before
	begun   Turns // of the others, those that the node has answered
	fresh   Turns
}

func newQueues(turns Turns) *queues {
	n := cap(turns)
	return &queues{turns: turns, trusted: make(Turns, n), begun: make(Turns, n), fresh: make(Turns, n)}
}

func (s *socket) chooseQueue() Turns {
	switch {
	case s.slot.Spared():
		return s.queues.trusted
	case s.answered:
		return s.queues.begun
	}
	return s.queues.fresh
}

// waitTurn returns false if the socket is aborted first. Its slot stays idle: if those that wait were busy,
// a flood of them would evict each handshake that has been answered, before its caller can reply.
func (s *socket) waitTurn() bool {
	queue := s.chooseQueue()
	if !s.enter(queue) {
		return false
	}
	if !s.enter(s.queues.turns) {
		<-queue
		return false
	}
	s.queue = queue
	s.slot.SetBusy()
	return true
}

func (s *socket) enter(t Turns) bool {
	select {
	case t <- struct{}{}:
		return true
	case <-s.settled:
		return false
	}
}

func (s *socket) endTurn() {
	if s.queue != nil {
		s.slot.SetIdle()
		<-s.queues.turns
		<-s.queue
		s.queue = nil
	}
}
