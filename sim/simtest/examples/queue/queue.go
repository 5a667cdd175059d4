// Package queue is a recipe: a work queue that loses no job, and keeps one result of each.
//
// A job stays in the store until its result is there; both change in one sequence. A worker only marks a job
// as claimed. A claim that another worker has seen stand still for the period, on its own clock, is taken over.
// So a job may be worked on more than once, and that must do no harm.
package queue

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

// The keys of a job are these prefixes and its id.
const (
	Jobs    = "queue/jobs/"
	Results = "queue/results/"
	claims  = "queue/claims/" // how often it was claimed
)

const pause = 200 * time.Millisecond

// Push adds a job with an id of its own. It tries until the job is there or ctx ends.
func Push(ctx context.Context, c *client.Client, id string, job []byte) error {
	for ; ctx.Err() == nil; time.Sleep(pause) {
		// The assertion keeps a second attempt from bringing back a job that is done.
		err := c.Apply(ctx, client.NewSequence().Assert(Results+id, client.None).Set(Jobs+id, job))
		if err == nil || errors.Is(err, client.ErrAssertionFailed) {
			return nil
		}
	}
	return ctx.Err()
}

// Worker does jobs, one at a time.
type Worker struct {
	Client *client.Client
	Period time.Duration // longer than a job takes
	Do     func(job []byte) (result []byte)

	seen map[string]time.Time // since when each claim stands still, by id and count
}

// Run works until ctx ends.
func (w *Worker) Run(ctx context.Context) {
	w.seen = map[string]time.Time{}
	for ; ctx.Err() == nil; time.Sleep(pause) {
		waiting := 0
		for job, err := range w.Client.Scan(ctx, client.Prefix(Jobs)) {
			if id := strings.TrimPrefix(job.Key, Jobs); err == nil && w.claim(ctx, id) {
				done := client.NewSequence().Delete(job.Key).Delete(claims+id).Set(Results+id, w.Do(job.Value))
				_ = w.Client.Apply(ctx, done) // if it hasn't happened, the job is still there, or another worker was faster
			}
			waiting++
		}
		if waiting == 0 {
			clear(w.seen)
		}
	}
}

// claim takes a job that is free, or whose claim has stood still for the period.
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
