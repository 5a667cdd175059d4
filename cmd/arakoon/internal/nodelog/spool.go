package nodelog

import (
	"bytes"
	"fmt"
	"io"
	"sync"
	"time"
)

// SpoolBytes bounds what waits in a spool.
const SpoolBytes = 1 << 20

// spoolFlushTimeout is how long a stopping node waits for blocked outputs.
const spoolFlushTimeout = time.Second

// Spool is an output of a node that is written on a goroutine of its own, so that a full pipe, a
// stopped terminal or a hanging disk can't block the node. Text that doesn't fit, or that the
// output refuses, is dropped; a line in its place says so.
type Spool struct {
	to io.Writer

	mu      sync.Mutex
	waiting []byte        // text to be written; at most SpoolBytes
	dropped int           // lines that are missing behind waiting
	torn    bool          // the output ends in the middle of a line
	closed  bool          // nothing more comes
	wake    chan struct{} // capacity 1: waiting or closed has changed
	ended   chan struct{} // closed when all is written
}

// NewSpool starts a Spool before an output; EndSpools ends it.
func NewSpool(to io.Writer) *Spool {
	s := &Spool{to: to, wake: make(chan struct{}, 1), ended: make(chan struct{})}
	go s.run()
	return s
}

// Write implements io.Writer. It neither waits nor fails.
func (s *Spool) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || len(s.waiting)+len(p) > SpoolBytes {
		s.dropped++
		return len(p), nil
	}
	if s.dropped > 0 {
		if s.torn {
			s.waiting = append(s.waiting, '\n')
		}
		s.waiting = fmt.Appendf(s.waiting, `{"level":"warning","msg":"lines are missing here: nobody took them","lines":%d}`+"\n", s.dropped)
		s.dropped = 0
		s.torn = false
	}
	s.waiting = append(s.waiting, p...)
	s.signal()
	return len(p), nil
}

// signal wakes the writer. The caller holds mu.
func (s *Spool) signal() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

func (s *Spool) run() {
	defer close(s.ended)
	for range s.wake {
		s.mu.Lock()
		text := s.waiting
		last := s.closed
		s.waiting = nil
		s.mu.Unlock()
		if n, err := s.to.Write(text); err != nil {
			s.recordShortWrite(text, n)
		}
		if last {
			return
		}
	}
}

// recordShortWrite notes that the output took only the first n bytes of text.
func (s *Spool) recordShortWrite(text []byte, n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dropped += bytes.Count(text[n:], []byte("\n"))
	s.torn = s.torn || n > 0 && text[n-1] != '\n'
}

// EndSpools takes no more text and waits until what is there has been written, for
// spoolFlushTimeout at most.
func EndSpools(spools ...*Spool) {
	late := time.After(spoolFlushTimeout)
	for _, s := range spools {
		s.mu.Lock()
		s.closed = true
		s.signal()
		s.mu.Unlock()
	}
	for _, s := range spools {
		select {
		case <-s.ended:
		case <-late:
			return
		}
	}
}
