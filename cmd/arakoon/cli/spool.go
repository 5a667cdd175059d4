package cli

import (
	"bytes"
	"fmt"
	"io"
	"log"
	"os/signal"
	"sync"
	"syscall"
	"time"
)

// spoolBytes bounds what waits in a spool.
const spoolBytes = 1 << 20

// spoolFlushTimeout is how long a stopping node waits for blocked outputs.
const spoolFlushTimeout = time.Second

// spool is an output of a node that is written on a goroutine of its own, so that a full pipe, a
// stopped terminal or a hanging disk can't block the node. Text that doesn't fit, or that the
// output refuses, is dropped; a line in its place says so.
type spool struct {
	to io.Writer

	mu      sync.Mutex
	waiting []byte        // text to be written; at most spoolBytes
	dropped int           // lines that are missing behind waiting
	torn    bool          // the output ends in the middle of a line
	closed  bool          // nothing more comes
	wake    chan struct{} // capacity 1: waiting or closed has changed
	ended   chan struct{} // closed when all is written
}

func newSpool(to io.Writer) *spool {
	s := &spool{to: to, wake: make(chan struct{}, 1), ended: make(chan struct{})}
	go s.run()
	return s
}

// Write implements io.Writer. It neither waits nor fails.
func (s *spool) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || len(s.waiting)+len(p) > spoolBytes {
		s.dropped++
		return len(p), nil
	}
	if s.dropped > 0 {
		if s.torn {
			s.waiting = append(s.waiting, '\n')
		}
		s.waiting = fmt.Appendf(s.waiting, `{"level":"warning","msg":"lines are missing here: nobody took them","lines":%d}`+"\n", s.dropped)
		s.dropped, s.torn = 0, false
	}
	s.waiting = append(s.waiting, p...)
	s.signal()
	return len(p), nil
}

// signal wakes the writer. The caller holds mu.
func (s *spool) signal() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

func (s *spool) run() {
	defer close(s.ended)
	for range s.wake {
		s.mu.Lock()
		text, last := s.waiting, s.closed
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
func (s *spool) recordShortWrite(text []byte, n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dropped += bytes.Count(text[n:], []byte("\n"))
	s.torn = s.torn || n > 0 && text[n-1] != '\n'
}

// endSpools takes no more text and waits until what is there has been written, for
// spoolFlushTimeout at most.
func endSpools(spools ...*spool) {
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

// spoolOutputs puts spools before standard output and error, so that neither can block or kill the
// process. flush writes what is left.
func (a *app) spoolOutputs() (flush func()) {
	// A closed pipe would end the process, and a terminal may stop one in the background
	// that writes to it.
	signal.Ignore(syscall.SIGPIPE, syscall.SIGTTOU)
	out, errw := newSpool(a.stdout), newSpool(unblockCrashOutput(a.stderr))
	a.stdout, a.stderr = out, errw
	log.SetOutput(errw) // the standard library's servers write there
	return func() { endSpools(out, errw) }
}
