package host

import (
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/internal/metrics"
)

// workers runs a Replica's jobs. Each job kind has one goroutine, which runs its jobs in order.
type workers struct {
	queues  [replica.JobKinds]*jobQueue
	watches [replica.JobKinds]metrics.Stopwatch // job durations by kind
	wg      sync.WaitGroup
	ended   chan struct{} // closed when all workers have exited
}

// startWorkers starts one worker per job kind. Each worker calls done after running a job.
func startWorkers(done func(*replica.Job)) *workers {
	w := &workers{ended: make(chan struct{})}
	for k := range w.queues {
		q := &jobQueue{}
		q.cond = sync.NewCond(&q.mu)
		w.queues[k] = q
		w.wg.Go(func() {
			for j := q.next(); j != nil; j = q.next() {
				w.watches[k].Begin(time.Now())
				j.Run()
				w.watches[k].End(time.Now())
				done(j)
			}
		})
	}
	return w
}

// run queues a job without blocking.
func (w *workers) run(j *replica.Job) { w.queues[j.Kind].put(j) }

// stop waits for all queued jobs to finish and then stops the workers. No job is discarded, because
// the Replica must not be closed until every job has been returned to it.
func (w *workers) stop() {
	for _, q := range w.queues {
		q.close()
	}
	w.wg.Wait()
	close(w.ended)
}

// interruptArchiver keeps the jobs of r from waiting for the backup destination, until the workers
// have stopped.
func (w *workers) interruptArchiver(r *replica.Replica) {
	tick := time.NewTicker(replica.ArchiveInterruptInterval)
	defer tick.Stop()
	for {
		r.InterruptArchiver()
		select {
		case <-tick.C:
		case <-w.ended:
			return
		}
	}
}

// jobQueue is the queue of one worker. It needs no limit of its own, because the Replica has at
// most a few jobs of each kind outstanding.
type jobQueue struct {
	mu     sync.Mutex
	cond   *sync.Cond
	jobs   []*replica.Job
	closed bool
}

func (q *jobQueue) put(j *replica.Job) {
	q.mu.Lock()
	q.jobs = append(q.jobs, j)
	q.mu.Unlock()
	q.cond.Signal()
}

// next blocks until a job is available and returns it. It returns nil once the queue is closed and
// empty.
func (q *jobQueue) next() *replica.Job {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.jobs) == 0 {
		if q.closed {
			return nil
		}
		q.cond.Wait()
	}
	j := q.jobs[0]
	q.jobs[0] = nil
	q.jobs = q.jobs[1:]
	return j
}

func (q *jobQueue) close() {
	q.mu.Lock()
	q.closed = true
	q.mu.Unlock()
	q.cond.Broadcast()
}
