//go:build e2e

package faults

import (
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// The client's timeouts are too long to expire, and the master stays suspended until all calls have
// returned. The calls can therefore end only if the client notices the new master.
func TestClientLeavesAFrozenMaster(t *testing.T) {
	cluster, _ := harness.StartCluster(t, localcluster.Options{Lease: 750 * time.Millisecond})
	cfg := cluster.ClientConfig()
	cfg.DialTimeout = time.Hour
	cfg.StallTimeout = time.Hour
	cfg.ResponseTimeout = time.Hour
	c, err := client.New(cfg)
	require.NoError(t, err)
	defer c.Close()

	var outages []time.Duration
	for round := range harness.Size(10, 2) {
		ctx := waitContext(t)
		key := strconv.Itoa(round)
		require.NoError(t, harness.WaitHealthy(ctx, cluster))
		master, err := c.Admin().WhoMaster(ctx)
		require.NoError(t, err)
		require.NoError(t, c.Set(ctx, key, []byte("before")))

		require.NoError(t, cluster.Signal(master, syscall.SIGSTOP))
		suspended := time.Now()
		var calls sync.WaitGroup
		for range 8 {
			calls.Go(func() {
				_, err := c.Get(ctx, key)
				assert.NoError(t, err)
			})
		}
		// The signal is asynchronous, so the master may still execute an update or two. An update
		// also succeeds if the client has already noticed the silence and holds it back.
		for err == nil && time.Since(suspended) < client.DefaultProbeDelay {
			err = c.Set(ctx, "in flight", nil)
		}
		require.NoError(t, ctx.Err(), "the update waited for its deadline")
		if err != nil {
			require.ErrorIs(t, err, client.ErrOutcomeUnknown)
		}
		previous, err := c.Replace(ctx, key, client.Some([]byte("after")))
		require.NoError(t, err)
		require.Equal(t, "before", string(previous.Bytes))
		outages = append(outages, time.Since(suspended))
		calls.Wait()

		require.NoError(t, cluster.Signal(master, syscall.SIGCONT))
	}
	logTimes(t, "time until the next acknowledged update", outages)
}
