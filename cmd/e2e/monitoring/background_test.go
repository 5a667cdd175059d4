//go:build e2e && linux

package monitoring

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/rawload"
	"github.com/openvstorage/arakoon-go/cmd/internal/load"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// background runs f in a goroutine. The context of f ends when the test does, or when stop is
// called. In both cases the test waits for f to return.
func background(t *testing.T, f func(ctx context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { f(ctx) })
	stop = func() {
		cancel()
		wg.Wait()
	}
	t.Cleanup(stop)
	return stop
}

// repeat calls f in the background until the test ends, with a pause between calls.
func repeat(t *testing.T, pause time.Duration, f func()) {
	background(t, func(ctx context.Context) {
		f()
		for harness.Sleep(ctx, pause) == nil {
			f()
		}
	})
}

// startLoad sends rate requests per second, of which updatePercent are updates and the others
// reads. Failed requests are ignored, because the tests inject faults.
func startLoad(t *testing.T, c *localcluster.Cluster, rate float64, updatePercent int) (stop func()) {
	router := rawload.NewRouter(func(ctx context.Context) (string, error) {
		master, err := c.WaitMaster(ctx)
		if err != nil {
			return "", err
		}
		return c.Address(master), nil
	})
	router.Dialer = c.Dialer()
	requests := func(b []byte, rng *rand.Rand) ([]byte, rawload.Shape) {
		key := fmt.Sprintf("orders/%04d", rng.IntN(200))
		if rng.IntN(100) < updatePercent {
			return wire.AppendUpdate(b, command.Set{Key: key, Value: []byte(`{"state": "open"}`)}), rawload.Unit
		}
		return wire.AppendQuery(b, wire.Consistency{}, command.Get{Key: key}), rawload.Bytes
	}
	workload := &rawload.OpenLoop{
		Router:   router,
		Cluster:  c.Config().ClusterID,
		Conns:    2,
		Rate:     rate,
		Source:   requests,
		Recorder: load.NewRecorder(),
	}
	return background(t, func(ctx context.Context) {
		if err := workload.Run(ctx); err != nil && ctx.Err() == nil {
			t.Errorf("the load on cluster %s stopped: %v", workload.Cluster, err)
		}
	})
}
