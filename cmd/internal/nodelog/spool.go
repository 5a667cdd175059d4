package nodelog

import (
	"bytes"
	"fmt"
	"io"
	"sync"
	"time"
)

// SpoolBytes is the capacity of a Spool's buffer in bytes.
const SpoolBytes = 1 << 20

// spoolFlushTimeout is how long a stopping node waits for blocked outputs.
const spoolFlushTimeout = time.Second

// Spool is an io.Writer that buffers text and writes it on a separate goroutine, so that a full
// pipe, a suspended terminal or a stalled disk cannot block the node. Lines are dropped if the
// buffer is full or the underlying write fails, and a warning with the number of dropped lines is
// written in their place. A Spool is safe for concurrent use.
type Spool struct {
	to io.Writer

	mu      sync.Mutex
	waiting []byte        // buffered text, limited by SpoolBytes
	dropped int           // number of lines dropped since the last warning
	torn    bool          // a failed write left a partial line in the output
	closed  bool          // set by CloseSpools
	wake    chan struct{} // wakes the writer goroutine when text is buffered or the spool is closed
	ended   chan struct{} // closed when the writer goroutine exits
}

// NewSpool returns a Spool that writes to the given writer. The caller must stop it with
// CloseSpools.
func NewSpool(to io.Writer) *Spool {
	s := &Spool{to: to, wake: make(chan struct{}, 1), ended: make(chan struct{})}
	go s.run()
	return s
}

// Write implements io.Writer. It never blocks and never returns an error.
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
		s.waiting = fmt.Appendf(s.waiting, `{"level":"warning","msg":"log lines were dropped because the output was blocked or failed","lines":%d}`+"\n", s.dropped)
		s.dropped = 0
		s.torn = false
	}
	s.waiting = append(s.waiting, p...)
	s.signal()
	return len(p), nil
}

// signal wakes the writer goroutine. The caller must hold mu.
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

// recordShortWrite counts the lines that were lost because only the first n bytes of text were
// written.
func (s *Spool) recordShortWrite(text []byte, n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dropped += bytes.Count(text[n:], []byte("\n"))
	s.torn = s.torn || n > 0 && text[n-1] != '\n'
}

// CloseSpools stops the spools from accepting text and waits until their buffers have been written,
// for at most spoolFlushTimeout in total.
func CloseSpools(spools ...*Spool) {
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
