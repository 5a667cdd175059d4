package libraries

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/openvstorage/arakoon-go/sim/simtest"
	"github.com/openvstorage/arakoon-go/sim/simtest/etcdsim"
)

var config = simtest.Config{Seeds: 200, Configure: etcdsim.EnablePort}

// faultyTime is the virtual time for which a test makes calls while faults occur.
const faultyTime = 30 * time.Second

// repeat calls the function round once per second until faultyTime has passed. The context of each round ends
// after 15 seconds.
func repeat(t *testing.T, round func(ctx context.Context, number int)) {
	end := time.Now().Add(faultyTime)
	for number := 1; time.Now().Before(end); number++ {
		ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
		round(ctx, number)
		cancel()
		time.Sleep(time.Second)
	}
}

// contend calls the function round repeatedly in three goroutines, each time with a new session. The TTL is
// in seconds.
func contend(t *testing.T, c *simtest.Cluster, ttl int, round func(context.Context, *concurrency.Session)) {
	var workers sync.WaitGroup
	for range 3 {
		cli := etcdsim.Client(c)
		workers.Go(func() {
			repeat(t, func(ctx context.Context, _ int) {
				if session, err := concurrency.NewSession(cli, concurrency.WithTTL(ttl)); err == nil {
					defer closeSession(session)
					round(ctx, session)
				}
			})
		})
	}
	workers.Wait()
}

// closeSession tries until the lease is gone. A lock would otherwise stay until its TTL has passed, and a waiter that
// polls would make millions of calls in that time.
func closeSession(session *concurrency.Session) {
	for err := session.Close(); err != nil && !errors.Is(err, rpctypes.ErrLeaseNotFound); err = session.Close() {
		time.Sleep(time.Second)
	}
}

// writeOtherKeys stands for the other users of a cluster. Their updates advance the revision, so that a compaction
// can overtake a watch.
func writeOtherKeys(t *testing.T, cli *clientv3.Client) {
	repeat(t, func(ctx context.Context, _ int) { _, _ = cli.Put(ctx, "other", "") })
}

// settle ends all faults, and waits until every client has reconnected.
func settle(c *simtest.Cluster) {
	c.Heal()
	time.Sleep(3 * time.Minute)
}
