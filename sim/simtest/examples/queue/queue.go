// Package queue is an example of a work queue that never loses a job and stores exactly one result
// for each.
//
// A job remains in the store until a single atomic sequence deletes it and stores its result. To
// start on a job, a worker only marks it as claimed. If another worker sees the same claim for a
// full period, measured on its own clock, it takes over the job. A job may therefore run more than
// once and must be idempotent.
package queue

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

// The keys of a job consist of one of these prefixes followed by the job's ID.
const (
	Jobs    = "queue/jobs/"
	Results = "queue/results/"
	claims  = "queue/claims/" // the value is the number of times the job has been claimed
)

const pause = 200 * time.Millisecond

// Push adds a job to the queue. The ID must be unique. Push retries until the job has been stored
// or ctx is done.
func Push(ctx context.Context, c *client.Client, id string, job []byte) error {
	for ; ctx.Err() == nil; time.Sleep(pause) {
		// The assertion prevents a retry from recreating a job that has already been completed.
		err := c.Apply(ctx, client.NewSequence().Assert(Results+id, client.None).Set(Jobs+id, job))
		if err == nil || errors.Is(err, client.ErrAssertionFailed) {
			return nil
		}
	}
	return ctx.Err()
}

// Worker processes jobs from the queue, one at a time.
type Worker struct {
	Client *client.Client
	Period time.Duration // claim timeout, which must exceed the duration of a job
	Do     func(job []byte) (result []byte)

	seen map[string]time.Time // when each claim was first seen, keyed by job ID and claim count
}

// Run processes jobs until ctx is done.
func (w *Worker) Run(ctx context.Context) {
	w.seen = map[string]time.Time{}
	for ; ctx.Err() == nil; time.Sleep(pause) {
		waiting := 0
		for job, err := range w.Client.Scan(ctx, client.Prefix(Jobs)) {
			if id := strings.TrimPrefix(job.Key, Jobs); err == nil && w.claim(ctx, id) {
				done := client.NewSequence().Delete(job.Key).Delete(claims+id).Set(Results+id, w.Do(job.Value))
				// The error can be ignored. If the sequence was not applied, the job is either
				// still queued or has been completed by another worker.
				_ = w.Client.Apply(ctx, done)
			}
			waiting++
		}
		if waiting == 0 {
			clear(w.seen)
		}
	}
}

// claim tries to claim a job and reports whether it succeeded. A job can be claimed if it is
// unclaimed or if its claim has not changed for w.Period.
func (w *Worker) claim(ctx context.Context, id string) bool {
	claim, err := w.Client.MultiGetOption(ctx, []string{claims + id})
	if err != nil || claim[0].Some && !w.stale(id+" "+string(claim[0].Bytes)) {
		return false
	}
	count, _ := strconv.Atoi(string(claim[0].Bytes))
	take := client.NewSequence().AssertExists(Jobs+id).Assert(claims+id, claim[0]).Set(claims+id, []byte(strconv.Itoa(count+1)))
	return w.Client.Apply(ctx, take) == nil
}

func (w *Worker) stale(claim string) bool {
	if w.seen[claim].IsZero() {
		w.seen[claim] = time.Now()
	}
	return time.Since(w.seen[claim]) >= w.Period
}
