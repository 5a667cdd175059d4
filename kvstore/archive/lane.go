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

var (
	errTimeout = errors.New("the destination did not respond")
	errStopped = errors.New("the access was interrupted")
)

// lane runs one job at a time, with a time limit. It is also the Bucket that those jobs use, which
// refuses all calls once the job has been stopped.
type lane struct {
	Bucket
	id          core.ArchiveLane
	stopped     atomic.Bool  // true if the running job must end
	interrupted *atomic.Bool // true if all jobs must end

	running, finished bool // at most one is true, and finished lasts until the next Tick
	startedAt         core.Time
	limit             time.Duration
	interruptAt       core.Time
	reason            error       // why the job was stopped
	err               error       // result of the job
	then              func(error) // nil if the result is no longer wanted
}

func (l *lane) init(id core.ArchiveLane, b Bucket, interrupted *atomic.Bool) {
	l.id = id
	l.Bucket = b
	l.interrupted = interrupted
}

func (l *lane) busy() bool { return l.running || l.finished }

// start runs a job on an idle lane. A later Tick passes its error to then.
func (a *Archiver) start(l *lane, limit time.Duration, run func(Bucket) error, then func(error)) {
	if l.busy() {
		panic("archive: a job was started on a busy lane")
	}
	l.running = true
	l.stopped.Store(false)
	l.startedAt = a.now
	l.limit = limit
	l.reason = nil
	l.then = then
	var err error
	a.host.StartJob(l.id, func() { err = run(l) }, func(core.Time) {
		l.running = false
		l.finished = true
		l.err = err
	})
}

// collect processes the result of a finished job.
func (a *Archiver) collect(l *lane) {
	if !l.finished {
		return
	}
	l.finished = false
	then := l.then
	l.then = nil
	switch {
	case then == nil:
	case l.err != nil && l.reason != nil:
		then(l.reason)
	default:
		then(l.err)
	}
}

// supervise enforces the time limit of a running job, and interrupts a stopped one.
func (a *Archiver) supervise(l *lane) {
	if !l.running {
		return
	}
	if l.reason == nil && a.reached(l.startedAt.Add(l.limit)) {
		l.stop(fmt.Errorf("%w within %v", errTimeout, l.limit))
	}
	if l.reason != nil && a.reached(l.interruptAt) {
		l.Interrupt()
		l.interruptAt = a.now.Add(interruptInterval)
		a.reached(l.interruptAt)
	}
}

// stop makes a running job fail with the given reason, unless it succeeds first.
func (l *lane) stop(reason error) {
	if l.running && l.reason == nil {
		l.reason = reason
		l.interruptAt = 0
		l.stopped.Store(true)
	}
}

// abandon stops the job and discards its result.
func (l *lane) abandon() {
	l.stop(errStopped)
	l.then = nil
}

// check returns an error if the running job must end.
func (l *lane) check() error {
	if l.stopped.Load() || l.interrupted.Load() {
		return errStopped
	}
	return nil
}

func (l *lane) Create(name string) (Writer, error) {
	if err := l.check(); err != nil {
		return nil, err
	}
	return l.Bucket.Create(name)
}

func (l *lane) Open(name string) (io.ReadCloser, error) {
	if err := l.check(); err != nil {
		return nil, err
	}
	return l.Bucket.Open(name)
}

func (l *lane) List(prefix string) ([]Object, error) {
	if err := l.check(); err != nil {
		return nil, err
	}
	return l.Bucket.List(prefix)
}

func (l *lane) Delete(name string) error {
	if err := l.check(); err != nil {
		return err
	}
	return l.Bucket.Delete(name)
}
