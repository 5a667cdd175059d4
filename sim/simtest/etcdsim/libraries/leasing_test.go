package libraries

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/leasing"

	"github.com/openvstorage/arakoon-go/sim/simtest"
	"github.com/openvstorage/arakoon-go/sim/simtest/etcdsim"
)

// The owner of a cached key gives it up when another client writes that key.
func TestKnownBugLeasingSpinsAndKeepsItsKey(t *testing.T) {
	simtest.FailsWith(t, config, `busy loop.*\n.*\n.*kv.go:\d+  leasing.\(\*leasingKV\).monitorLease`, func(t *testing.T, c *simtest.Cluster) {
		open := func() clientv3.KV {
			kv, closeKV, err := leasing.NewKV(etcdsim.Client(c), "leasing/")
			require.NoError(t, err)
			t.Cleanup(closeKV)
			return kv
		}
		var writer clientv3.KV
		c.Setup(func() {
			writer = open()
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			_, err := open().Get(ctx, "key")
			require.NoError(t, err)
		})
		writeOtherKeys(t, etcdsim.Client(c))
		settle(c)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		_, err := writer.Put(ctx, "key", "value")
		require.NoError(t, err)
	})
}
