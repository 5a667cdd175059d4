package host

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/internal/metrics"
)

// ErrStopped is returned for requests that are submitted after the node has stopped.
var ErrStopped = errors.New("the server has stopped")

// ReopenError is returned by Run if the Replica asks to be closed and opened again.
type ReopenError struct{ Request replica.Reopen }

func (e *ReopenError) Error() string {
	return "the node must be started again to reopen its log and store: " + e.Request.Reason
}

// Config holds the settings of a Host. All fields are required.
type Config struct {
	// Clock returns the time on the monotonic clock that is used for leases.
	Clock func() core.Time
	// Yield lets the other runnable goroutines run first, like runtime.Gosched.
	Yield func()
	// MaxCalls limits the number of calls in the mailbox, and also the number of tasks.
	MaxCalls int
	// MaxMessageBytes limits the encoded size of the messages in the mailbox.
	MaxMessageBytes int
}

// Network sends messages to peers. Its methods are called by the event loop and must not block.
type Network interface {
	// SetVersion reports the protocol version that the cluster has used since the given instance.
	SetVersion(version byte, since core.Instance)
	// SetPeers replaces the table that Envelope.To indexes. Nobody modifies the slice afterwards.
	SetPeers(peers []core.Peer)
	// Send queues messages, or drops them. It must not keep the slice.
	Send(messages []core.Envelope)
}

// Handler serves the clients and the operators of a node. Its methods are called by the event loop,
// so they may use the Replica and must not block.
type Handler interface {
	// BeforeFlush is called after the inputs of an iteration have been passed, and before any new job
	// is started.
	BeforeFlush(now core.Time)
	// Respond delivers responses. Each has the tag with which its request was passed to the Replica.
	// Respond must not keep the slice.
	Respond(responses []replica.Response)
	// AfterFlush is called after the Output has been handled. It returns the time by which the Handler
	// needs another iteration, or core.Never.
	AfterFlush(now core.Time) (wake core.Time)
}

// Call is a client request. The event loop calls HandTo, which submits it to the Replica. Unlike
// a Task, it needs no closure, and is queued in batches.
type Call interface{ HandTo(r *replica.Replica) }

// Task is a function that runs on the event loop. It must not block.
type Task func(r *replica.Replica, now core.Time)

// Host runs one Replica. Its methods are safe for concurrent use, unless they are documented as
// belonging to the event loop.
type Host struct {
	cfg           Config
	mail          *mailbox
	workers       *workers
	lastIteration atomic.Int64 // core.Time at which the latest iteration began

	// The remaining fields belong to the event loop.
	replica *replica.Replica
	network Network
	handler Handler
	peers   []core.Peer           // the table that network uses
	running [replica.JobKinds]int // number of jobs that have not been returned to the Replica
	timer   *time.Timer
	timerAt core.Time // expiry time of timer, or core.Never if it is not running
}

// New returns a Host that owns r. The Host queues inputs until Run is called. The caller must call
// Close.
func New(r *replica.Replica, cfg Config) *Host {
	mail := newMailbox(cfg.MaxCalls, cfg.MaxMessageBytes)
	h := &Host{cfg: cfg, mail: mail, workers: startWorkers(mail.putFinished), replica: r, timerAt: core.Never}
	h.lastIteration.Store(int64(cfg.Clock())) // the loop would otherwise seem stalled since the machine has booted
	return h
}

// Submit queues either all of the calls or none of them. It returns replica.ErrBusy if they do not
// fit in the mailbox, and ErrStopped after Stop. It is generic so that a port can pass its own
// slice without copying it.
func Submit[C Call](h *Host, calls []C) error { return putCalls(h.mail, calls) }

// Do queues a task. It returns replica.ErrBusy if the mailbox is full, and ErrStopped after Stop.
// A queued task does not run if the Host stops first.
func (h *Host) Do(task Task) error { return h.mail.putTask(task) }

// FollowUp is like Do for a task that completes the operation of an earlier task. It ignores the
// limit of the mailbox, which is safe because each accepted task has at most one follow-up.
func (h *Host) FollowUp(task Task) { h.mail.putFollowUpTask(task) }

// Receive queues messages from the named peer, whose total encoded size is size bytes. It blocks
// while the mailbox is full, and returns false after Stop.
func (h *Host) Receive(from string, messages []core.Envelope, size int) bool {
	return h.mail.putMessages(from, messages, size)
}

// AddPeer asks the Replica to add the named node to the peer table. The returned channel is closed
// once the Network has the new table or the request was refused, but not if the Host stops first.
func (h *Host) AddPeer(name string) <-chan struct{} {
	done := make(chan struct{})
	err := h.Do(func(r *replica.Replica, now core.Time) {
		if r.AddPeer(now, name) != core.NoSeat {
			h.SyncPeers()
		}
		close(done)
	})
	if err != nil {
		close(done)
	}
	return done
}

// LastIteration returns the time at which the latest iteration began. Before the first iteration, it returns
// the time at which New was called. A Host that is not stuck iterates at least every IdleInterval.
func (h *Host) LastIteration() core.Time { return core.Time(h.lastIteration.Load()) }

// JobTimes returns the durations of the jobs of each kind, including those that are running.
func (h *Host) JobTimes() *[replica.JobKinds]metrics.Stopwatch { return &h.workers.watches }

// Stop makes Run return, and refuses all further inputs.
func (h *Host) Stop() { h.mail.stop() }

// Close waits for the running jobs, returns them to the Replica, and closes it. It does not call
// Flush, so nothing more is sent or written. Close must be called once, and not during Run.
func (h *Host) Close() error {
	h.Stop()
	go h.workers.interruptArchiver(h.replica)
	h.workers.stop()
	var in inputs
	h.mail.drain(&in)
	h.finishJobs(&in, h.LastIteration())
	return h.replica.Close()
}
