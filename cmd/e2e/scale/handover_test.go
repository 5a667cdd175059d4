//go:build e2e

package scale

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/load"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// targetGap is the performance target for the median time without an acknowledged write during a
// handover.
const targetGap = 20 * time.Millisecond

func TestWritesResumeAfterHandover(t *testing.T) {
	t.Run("drop-master", func(t *testing.T) {
		c := newCluster(t, localcluster.Options{})
		operator := newClient(t, c)
		testHandovers(t, c, func(master string) error { return operator.Admin().DropMaster(t.Context(), master) })
	})
	t.Run("SIGTERM", func(t *testing.T) {
		c := newCluster(t, localcluster.Options{})
		testHandovers(t, c, c.Stop)
	})
}

// testHandovers repeatedly makes the master step down while clients write.
func testHandovers(t *testing.T, c *localcluster.Cluster, stepDown func(master string) error) {
	const (
		writers = 16
		// steadyWrites is the number of acknowledgements after which the load counts as steady.
		steadyWrites = 500
	)
	startNodes(t, c)
	recorder := load.NewRecorder()
	seed := harness.Seed(t)
	for id := range writers {
		cl := newClient(t, c)
		background(t, func(ctx context.Context) error {
			writePaced(ctx, cl, id, seed, recorder)
			return nil
		})
	}

	var gaps []time.Duration
	var failed int64
	for round := range harness.Size(20, 2) {
		master := waitHealthy(t, c)
		waitAcks(t, recorder, steadyWrites, harness.Timeout)
		recorder.Take()
		require.NoError(t, stepDown(master))
		require.NoError(t, harness.Poll(t.Context(), harness.Timeout, func() error {
			for _, name := range otherNodes(c, master) {
				if page, err := c.Brief(t.Context(), name); err == nil && page.Serving {
					return nil
				}
			}
			return errors.New("no other node became master")
		}))
		waitAcks(t, recorder, steadyWrites, harness.Timeout)

		window := recorder.Take()
		harness.LogWindow(t, fmt.Sprintf("handover %d", round+1), &window)
		gaps = append(gaps, window.Stall)
		failed += window.Failed
		if c.PID(master) == 0 {
			require.NoError(t, c.Failed())
			require.NoError(t, c.Start(master))
		}
	}
	harness.LogAtMost(t, "median gap", harness.Median(gaps), targetGap)
	t.Logf("longest gap: %s; failed writes: %d", harness.Format(slices.Max(gaps)), failed)
}

// writePaced writes about once per millisecond until ctx ends, and does not retry failed writes.
// It uses the client library instead of package load, because the gap includes the time that the
// library needs to find the new master.
func writePaced(ctx context.Context, cl *client.Client, id int, seed uint64, recorder *load.Recorder) {
	const pace = time.Millisecond
	rng := rand.New(rand.NewPCG(seed, uint64(id)))
	for n := 0; ctx.Err() == nil; n++ {
		writeCtx, cancel := context.WithTimeout(ctx, 5*time.Second)
		start := time.Now()
		err := cl.Set(writeCtx, fmt.Sprintf("writer%d/%d", id, n%1000), []byte(strconv.Itoa(n)))
		cancel()
		if err == nil {
			recorder.Ack(id, time.Since(start))
		} else if ctx.Err() == nil {
			recorder.Fail(id, 1, err)
		}
		time.Sleep(pace/2 + time.Duration(rng.Int64N(int64(pace))))
	}
}
