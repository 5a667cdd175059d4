package libraries

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/client/v3/concurrency"
	recipe "go.etcd.io/etcd/client/v3/experimental/recipes"

	"github.com/openvstorage/arakoon-go/sim/simtest"
	"github.com/openvstorage/arakoon-go/sim/simtest/etcdsim"
)

// Dequeue blocks until an element is available.
func TestKnownBugDequeuePanics(t *testing.T) {
	simtest.FailsWith(t, config, `nil pointer dereference\n.*queue.go:\d+  recipes.\(\*Queue\).Dequeue`, func(t *testing.T, c *simtest.Cluster) {
		consumer := recipe.NewQueue(etcdsim.Client(c), "queue")
		go func() {
			for {
				if _, err := consumer.Dequeue(); err == nil {
					return
				}
				time.Sleep(time.Second)
			}
		}()
		cli := etcdsim.Client(c)
		writeOtherKeys(t, cli)
		settle(c)
		require.NoError(t, recipe.NewQueue(cli, "queue").Enqueue("job"))
	})
}

// Wait blocks until the barrier is released.
func TestKnownBugBarrierOpensEarly(t *testing.T) {
	simtest.FailsWith(t, config, `barrier is still held(?s:.*)is compacted`, func(t *testing.T, c *simtest.Cluster) {
		cli := etcdsim.Client(c)
		holder := recipe.NewBarrier(cli, "barrier")
		c.Setup(func() { require.NoError(t, holder.Hold()) })
		var released atomic.Bool
		waiter := recipe.NewBarrier(etcdsim.Client(c), "barrier")
		go func() {
			if waiter.Wait() == nil && !released.Load() {
				t.Error("Wait succeeded, but the barrier is still held")
			}
		}()
		writeOtherKeys(t, cli)
		settle(c)
		released.Store(true)
		require.NoError(t, holder.Release())
	})
}

// Two writers never hold the lock together. The sessions outlive every fault.
func TestRWMutexExcludesWriters(t *testing.T) {
	simtest.Run(t, config, func(t *testing.T, c *simtest.Cluster) {
		var holders atomic.Int32
		contend(t, c, 300, func(_ context.Context, session *concurrency.Session) {
			mutex := recipe.NewRWMutex(session, "lock")
			if mutex.Lock() != nil {
				return
			}
			defer mutex.Unlock()
			if holders.Add(1) > 1 {
				t.Error("two writers hold the lock")
			}
			time.Sleep(time.Second)
			holders.Add(-1)
		})
	})
}
