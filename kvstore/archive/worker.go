package archive

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// interruptInterval is the interval at which a stopped job is interrupted until it has finished. One
// call is not enough, because it does not affect an operation that begins just afterwards.
const interruptInterval = 50 * time.Millisecond

// minProgress is the number of bytes that a job must transfer to have its time limit renewed. Small requests do
// not count, because they fit into a socket's buffer even during an outage.
const minProgress = 32 << 10

var (
	errTimeout = errors.New("the destination did not respond")
	errStopped = errors.New("the access was interrupted")
)

// worker runs one job at a time, with a time limit. It is also the Bucket that those jobs use, which
// refuses all calls once the job has been stopped.
type worker struct {
	Bucket
	id          core.ArchiveWorker
	stopped     atomic.Bool  // true if the running job must end
	interrupted *atomic.Bool // true if all jobs must end

	running, finished bool // at most one is true, and finished lasts until the next Tick
	startedAt         core.Time
	limit             time.Duration
	deadline          core.Time
	transferred       int64 // result of Transferred when the deadline was set
	interruptAt       core.Time
	reason            error       // why the job was stopped
	err               error       // result of the job
	then              func(error) // nil if the result is no longer wanted
}

func (w *worker) init(id core.ArchiveWorker, b Bucket, interrupted *atomic.Bool) {
	w.id = id
	w.Bucket = b
	w.interrupted = interrupted
}

func (w *worker) busy() bool { return w.running || w.finished }

// start runs a job on an idle worker. A later Tick passes its error to then.
func (a *Archiver) start(w *worker, limit time.Duration, run func(Bucket) error, then func(error)) {
	assert(!w.busy(), "a job starts only on an idle worker")
	w.running = true
	w.stopped.Store(false)
	w.startedAt = a.now
	w.limit = limit
	w.renew(a.now)
	w.reason = nil
	w.then = then
	var err error
	a.host.StartJob(w.id, func() { err = run(w) }, func(core.Time) {
		w.running = false
		w.finished = true
		w.err = err
	})
}

// collect processes the result of a finished job.
func (a *Archiver) collect(w *worker) {
	if !w.finished {
		return
	}
	w.finished = false
	then := w.then
	w.then = nil
	switch {
	case then == nil:
	case w.err != nil && w.reason != nil:
		then(w.reason)
	default:
		then(w.err)
	}
}

// supervise enforces the time limit of a running job, and interrupts a stopped one.
func (a *Archiver) supervise(w *worker) {
	if !w.running {
		return
	}
	if w.reason == nil && a.reached(w.deadline) {
		a.stopIfStalled(w, fmt.Errorf("%w within %v", errTimeout, w.limit))
	}
	if w.reason != nil && a.reached(w.interruptAt) {
		w.Interrupt()
		w.interruptAt = a.now.Add(interruptInterval)
		a.reached(w.interruptAt)
	}
}

// stopIfStalled stops a job, unless the job has made progress since its deadline was set. A transfer over a
// slow link would otherwise be aborted and repeated from the start.
func (a *Archiver) stopIfStalled(w *worker, reason error) {
	if w.Transferred()-w.transferred < minProgress {
		w.stop(reason)
		return
	}
	w.renew(a.now)
	a.reached(w.deadline) // schedules the wake-up
}

// renew restarts the time limit of the job.
func (w *worker) renew(now core.Time) {
	w.deadline = now.Add(w.limit)
	w.transferred = w.Transferred()
}

// stop makes a running job fail with the given reason, unless it succeeds first.
func (w *worker) stop(reason error) {
	if w.running && w.reason == nil {
		w.reason = reason
		w.interruptAt = 0
		w.stopped.Store(true)
	}
}

// abandon stops the job and discards its result.
func (w *worker) abandon() {
	w.stop(errStopped)
	w.then = nil
}

// check returns an error if the running job must end.
func (w *worker) check() error {
	if w.stopped.Load() || w.interrupted.Load() {
		return errStopped
	}
	return nil
}

func (w *worker) Create(name string) (Writer, error) {
	if err := w.check(); err != nil {
		return nil, err
	}
	return w.Bucket.Create(name)
}

func (w *worker) Open(name string) (io.ReadCloser, error) {
	if err := w.check(); err != nil {
		return nil, err
	}
	return w.Bucket.Open(name)
}

func (w *worker) List(prefix string) ([]Object, error) {
	if err := w.check(); err != nil {
		return nil, err
	}
	return w.Bucket.List(prefix)
}

func (w *worker) Delete(name string) error {
	if err := w.check(); err != nil {
		return err
	}
	return w.Bucket.Delete(name)
}
