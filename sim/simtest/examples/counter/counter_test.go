package counter

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/sim/simtest"
)

func TestCounter(t *testing.T) {
	simtest.Run(t, simtest.Config{Linearizable: true}, threeWriters((*Writer).Add))
}

func TestWrong_RepeatsAnUpdateOfUnknownOutcome(t *testing.T) {
	report := simtest.Fails(t, simtest.Config{Seeds: 50}, threeWriters(addAndRetry))
	assert.Contains(t, report, "after 30 additions")
}

// threeWriters returns a program in which three writers each increment the counter ten times.
func threeWriters(add func(*Writer, context.Context, int) error) func(*testing.T, *simtest.Cluster) {
	return func(t *testing.T, c *simtest.Cluster) {
		c.Invariant(func(s simtest.State) error {
			if sum, _ := s.Get("visits"); string(sum) != "30" {
				return fmt.Errorf("the counter is %s after 30 additions", sum)
			}
			return nil
		})
		var writers sync.WaitGroup
		for name := range 3 {
			w := NewWriter(c.Client(), "visits", strconv.Itoa(name))
			writers.Go(func() {
				for range 10 {
					assert.NoError(t, add(w, t.Context(), 1))
					time.Sleep(300 * time.Millisecond)
				}
			})
		}
		writers.Wait()
	}
}

// addAndRetry is a buggy version of Add that retries after every error. It adds twice if only the
// response was lost.
func addAndRetry(w *Writer, ctx context.Context, n int) error {
	for {
		old, err := w.client.MultiGetOption(ctx, []string{w.sum})
		if err != nil {
			return err
		}
		before, err := w.client.TestAndSet(ctx, w.sum, old[0], client.Some(text(number(old[0])+n)))
		if err == nil && before.Equal(old[0]) {
			return nil
		}
		time.Sleep(20 * time.Millisecond)
	}
}
