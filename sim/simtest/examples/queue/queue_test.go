package queue

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/sim/simtest"
)

func TestQueue(t *testing.T) {
	simtest.Run(t, simtest.Config{Linearizable: true}, twoWorkers((*Worker).Run))
}

func TestWrong_DeletesAJobToClaimIt(t *testing.T) {
	report := simtest.Fails(t, simtest.Config{Seeds: 50}, twoWorkers(popAndDo))
	assert.Contains(t, report, "has no result")
}

const jobs = 12

// twoWorkers returns a program in which two workers process the jobs of one producer.
func twoWorkers(run func(*Worker, context.Context)) func(*testing.T, *simtest.Cluster) {
	return func(t *testing.T, c *simtest.Cluster) {
		c.Invariant(allDone)
		for range 2 {
			go run(&Worker{Client: c.Client(), Period: 2 * time.Second, Do: shout}, t.Context())
		}
		producer := c.Client()
		for id := range jobs {
			require.NoError(t, Push(t.Context(), producer, fmt.Sprint(id), fmt.Append(nil, "job ", id)))
			time.Sleep(500 * time.Millisecond)
		}
		c.Heal()
		time.Sleep(10 * time.Second)
	}
}

func shout(job []byte) []byte {
	time.Sleep(300 * time.Millisecond)
	return bytes.ToUpper(job)
}

func allDone(s simtest.State) error {
	for id := range jobs {
		if result, _ := s.Get(fmt.Sprint(Results, id)); string(result) != fmt.Sprint("JOB ", id) {
			return fmt.Errorf("job %d has no result", id)
		}
	}
	if left := append(s.Prefix(Jobs), s.Prefix(claims)...); len(left) > 0 {
		return fmt.Errorf("%s is left over", left[0].Key)
	}
	return nil
}

// popAndDo is a buggy worker that claims a job by deleting it. If the response to the delete is
// lost, no worker runs the job.
func popAndDo(w *Worker, ctx context.Context) {
	for ; ctx.Err() == nil; time.Sleep(pause) {
		for job, err := range w.Client.Scan(ctx, client.Prefix(Jobs)) {
			if err != nil || w.Client.Delete(ctx, job.Key) != nil {
				continue
			}
			result := w.Do(job.Value)
			for w.Client.Set(ctx, Results+strings.TrimPrefix(job.Key, Jobs), result) != nil && ctx.Err() == nil {
				time.Sleep(pause)
			}
		}
	}
}
