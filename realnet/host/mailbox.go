package host

import (
	"sync"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
)

// inputs holds the inputs for one iteration of the event loop.
type inputs struct {
	finished []*replica.Job
	messages []core.Envelope
	senders  []string // senders[i] is the name of the node that sent messages[i]
	tasks    []Task
	calls    []Call
	stop     bool
}

// reset empties the slices for reuse and clears their elements so that they can be garbage
// collected.
func (in *inputs) reset() {
	clear(in.finished)
	clear(in.messages)
	clear(in.tasks)
	clear(in.calls)
	*in = inputs{
		finished: in.finished[:0], messages: in.messages[:0], senders: in.senders[:0],
		tasks: in.tasks[:0], calls: in.calls[:0],
	}
}

// mailbox queues inputs for the event loop. It is double-buffered and wakes the loop only once for
// all inputs that arrive between two drains. Sending each input on a channel would cost one wake-up
// per input, and wake-ups are the main limit on throughput.
type mailbox struct {
	maxCalls, maxBytes int

	mu        sync.Mutex
	in        inputs
	peerBytes int
	drained   *sync.Cond // blocks peer readers while too many peer bytes are queued
	closed    bool
	signalled bool

	wake chan struct{} // signals that inputs are waiting (capacity 1)
}

func newMailbox(maxCalls, maxBytes int) *mailbox {
	m := &mailbox{maxCalls: maxCalls, maxBytes: maxBytes, wake: make(chan struct{}, 1)}
	m.drained = sync.NewCond(&m.mu)
	return m
}

// signal wakes the event loop unless it has already been signalled since the last drain. The caller
// must hold mu.
func (m *mailbox) signal() {
	if !m.signalled {
		m.signalled = true
		m.wake <- struct{}{}
	}
}

// putCalls implements Submit.
func putCalls[C Call](m *mailbox, calls []C) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return ErrStopped
	}
	if len(m.in.calls)+len(calls) > m.maxCalls {
		return replica.ErrBusy
	}
	for _, call := range calls {
		m.in.calls = append(m.in.calls, call)
	}
	m.signal()
	return nil
}

// putMessages implements Host.Receive.
func (m *mailbox) putMessages(from string, envs []core.Envelope, size int) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for m.peerBytes > 0 && m.peerBytes+size > m.maxBytes && !m.closed {
		m.drained.Wait()
	}
	if m.closed {
		return false
	}
	m.in.messages = append(m.in.messages, envs...)
	for range envs {
		m.in.senders = append(m.in.senders, from)
	}
	m.peerBytes += size
	m.signal()
	return true
}

// putFinished queues a finished job. It does so even after stop, because every job must be returned
// to the Replica. No limit is needed because the Replica bounds the number of outstanding jobs.
func (m *mailbox) putFinished(j *replica.Job) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.in.finished = append(m.in.finished, j)
	m.signal()
}

// putTask implements Host.Do.
func (m *mailbox) putTask(f Task) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return ErrStopped
	}
	if len(m.in.tasks) >= m.maxCalls {
		return replica.ErrBusy
	}
	m.in.tasks = append(m.in.tasks, f)
	m.signal()
	return nil
}

// putFollowUpTask implements Host.FollowUp.
func (m *mailbox) putFollowUpTask(f Task) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.closed {
		m.in.tasks = append(m.in.tasks, f)
		m.signal()
	}
}

// stop asks the event loop to exit and closes the mailbox to further calls, messages and tasks.
func (m *mailbox) stop() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.closed = true
	m.in.stop = true
	m.signal()
	m.drained.Broadcast()
}

// hasOnlyTasks reports whether no inputs other than tasks are queued.
func (m *mailbox) hasOnlyTasks() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.in.finished)+len(m.in.messages)+len(m.in.calls) == 0
}

// drain moves all queued inputs into in, which must be empty.
func (m *mailbox) drain(in *inputs) {
	m.mu.Lock()
	defer m.mu.Unlock()
	stop := m.in.stop
	*in, m.in = m.in, *in
	m.in.stop = stop // the stop flag stays set permanently
	m.peerBytes = 0
	if m.signalled {
		m.signalled = false
		select {
		case <-m.wake:
		default: // the event loop already consumed the signal
		}
	}
	m.drained.Broadcast()
}
