package realnet

import (
	"sync"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/native"
)

// inputs is what one drain of the mailbox takes out.
type inputs struct {
	finished []*replica.Job
	messages []core.Envelope
	senders  []string                            // senders[i] is the name of the node that sent messages[i]
	tasks    []func(*replica.Replica, core.Time) // to run on the loop's goroutine
	calls    []*native.Call
	stop     bool
}

// reset empties the slices for reuse and forgets what they pointed at.
func (in *inputs) reset() {
	clear(in.finished)
	clear(in.messages)
	clear(in.tasks)
	clear(in.calls)
	*in = inputs{finished: in.finished[:0], messages: in.messages[:0], senders: in.senders[:0], tasks: in.tasks[:0], calls: in.calls[:0]}
}

// mailbox is where inputs wait for the loop: two sets of slices that change
// places, and one wake-up for all that came since the last drain. A channel per
// input would cost a wake-up each, and wake-ups are what limits throughput.
type mailbox struct {
	maxCalls, maxBytes int

	mu        sync.Mutex
	in        inputs
	callBytes int
	peerBytes int
	drained   *sync.Cond // peers' readers wait here while peerBytes is at its bound
	closed    bool
	signalled bool

	wake chan struct{} // capacity 1: "something is in"
}

func newMailbox(l guard.Limits) *mailbox {
	m := &mailbox{maxCalls: l.MailboxCalls, maxBytes: l.MailboxBytes, wake: make(chan struct{}, 1)}
	m.drained = sync.NewCond(&m.mu)
	return m
}

// signal wakes the loop unless that was done already since the last drain. The
// caller holds mu.
func (m *mailbox) signal() {
	if !m.signalled {
		m.signalled = true
		m.wake <- struct{}{}
	}
}

// putCalls queues all of a connection's calls, or none.
func (m *mailbox) putCalls(calls []*native.Call) error {
	size := 0
	for _, c := range calls {
		size += len(c.Update)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return native.ErrStopped
	}
	if len(m.in.calls)+len(calls) > m.maxCalls || m.callBytes+size > m.maxBytes {
		return replica.ErrBusy
	}
	m.in.calls = append(m.in.calls, calls...)
	m.callBytes += size
	m.signal()
	return nil
}

// putMessages queues a peer's messages of size bytes, and blocks while the mailbox is full. It returns
// false if the mailbox is closed.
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

// putFinished queues a finished job, even after stop, because the Replica must get every job back. It
// needs no bound: the Replica limits its jobs.
func (m *mailbox) putFinished(j *replica.Job) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.in.finished = append(m.in.finished, j)
	m.signal()
}

// putTask queues a function to run on the loop's goroutine.
func (m *mailbox) putTask(f func(*replica.Replica, core.Time)) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return native.ErrStopped
	}
	if len(m.in.tasks) >= m.maxCalls {
		return replica.ErrBusy
	}
	m.in.tasks = append(m.in.tasks, f)
	m.signal()
	return nil
}

// putOwedTask queues the end of what an earlier task began. It isn't refused for a full mailbox: there
// are no more of them than of those tasks.
func (m *mailbox) putOwedTask(f func(*replica.Replica, core.Time)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.closed {
		m.in.tasks = append(m.in.tasks, f)
		m.signal()
	}
}

// stop asks the loop to end; what comes later is refused.
func (m *mailbox) stop() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.closed = true
	m.in.stop = true
	m.signal()
	m.drained.Broadcast()
}

// drain swaps what is there into in, which must be empty.
func (m *mailbox) drain(in *inputs) {
	m.mu.Lock()
	defer m.mu.Unlock()
	stop := m.in.stop
	*in, m.in = m.in, *in
	m.in.stop = stop // stopped for good
	m.callBytes = 0
	m.peerBytes = 0
	if m.signalled {
		m.signalled = false
		select {
		case <-m.wake:
		default: // the loop took it when it woke up
		}
	}
	m.drained.Broadcast()
}
