package discovery

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/openvstorage/arakoon-go/sim/simtest"
	"github.com/openvstorage/arakoon-go/sim/simtest/etcdsim"
)

var config = simtest.Config{Configure: etcdsim.EnablePort, Lease: time.Second, Linearizable: true}

func TestDiscovery(t *testing.T) {
	simtest.Run(t, config, threeInstances(Register))
}

func TestWrong_RegistersOnlyOnce(t *testing.T) {
	cfg := config
	cfg.Seeds = 50
	assert.Contains(t, simtest.Fails(t, cfg, threeInstances(registerAtStartup)), "the instances that are running")
}

// registerAtStartup has a common bug. It retries errors, but assumes that KeepAlive ends only with ctx.
func registerAtStartup(ctx context.Context, c *clientv3.Client, key, address string) {
	for ctx.Err() == nil && registerOnce(ctx, c, key, address) != nil {
		pause(ctx)
	}
}

// threeInstances returns a program in which three instances register and one of them stops. After the
// faults, a client must know exactly the other two.
func threeInstances(register func(context.Context, *clientv3.Client, string, string)) func(*testing.T, *simtest.Cluster) {
	return func(t *testing.T, c *simtest.Cluster) {
		var known atomic.Value
		go Follow(t.Context(), etcdsim.Client(c), "web/", func(instances map[string]string) { known.Store(instances) })
		shortLived, stop := context.WithTimeout(t.Context(), 10*time.Second)
		defer stop()
		go register(shortLived, etcdsim.Client(c), "web/a", "192.0.2.1:80")
		go register(t.Context(), etcdsim.Client(c), "web/b", "192.0.2.2:80")
		go register(t.Context(), etcdsim.Client(c), "web/c", "192.0.2.3:80")

		time.Sleep(20 * time.Second)
		c.Heal()
		// A connection to a machine that has lost power is found dead only by a keep-alive probe.
		time.Sleep(20 * time.Second)
		assert.Equal(t, map[string]string{"web/b": "192.0.2.2:80", "web/c": "192.0.2.3:80"}, known.Load(), "the client must know the instances that are running")
	}
}
