//go:build e2e

package etcd

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// switchLeaseTTL is the TTL in seconds of the leases that must survive a switch of access control.
const switchLeaseTTL = 5

// TestClientsSurviveSwitchesOfAccessControl follows the usual way to turn authentication on without downtime: the
// clients get their passwords first. Their watches, leases and calls must continue through every later step.
func TestClientsSurviveSwitchesOfAccessControl(t *testing.T) {
	for _, s := range comparedStores() {
		t.Run(s.name, func(t *testing.T) {
			anonymous := plainLogin(s.start(t).Endpoints())
			app := anonymous
			app.user = "app"
			app.password = "secret"
			var clients []*steadyClient
			addClients := func() {
				for member := range clusterSize {
					clients = append(clients, startSteadyClient(t, app.only(member), len(clients)))
				}
			}
			step := func(name string, commands ...[]string) {
				for _, args := range commands {
					anonymous.etcdctl(t, args...)
				}
				time.Sleep((switchLeaseTTL + 1) * time.Second)
				for _, c := range clients {
					c.check(t, name)
				}
			}
			enable := []string{"auth", "enable"}
			disable := []string{"auth", "disable", "--user", "root:secret"}

			addClients()
			for _, args := range [][]string{
				{"user", "add", "root:secret"},
				{"user", "grant-role", "root", "root"},
				{"role", "add", "app"},
				{"role", "grant-permission", "app", "--prefix", "readwrite", "app/"},
				{"user", "add", "app:secret"},
				{"user", "grant-role", "app", "app"},
			} {
				anonymous.etcdctl(t, args...)
			}
			addClients()
			step("turning it on", enable)
			addClients()
			step("turning it off", disable)
			step("turning it on again", enable)
			step("turning it off and deleting the user", disable, []string{"user", "delete", "app"})
		})
	}
}

// steadyClient is a Go client with a watch and with two leases that it keeps alive, one of which has no key.
type steadyClient struct {
	client *clientv3.Client
	key    string
	events clientv3.WatchChan
	leases []clientv3.LeaseID
}

func startSteadyClient(t *testing.T, l login, number int) *steadyClient {
	t.Helper()
	ctx := t.Context()
	c := &steadyClient{client: l.dial(t), key: fmt.Sprint("app/", number)}
	for range 2 {
		lease, err := c.client.Grant(ctx, switchLeaseTTL)
		require.NoError(t, err)
		_, err = c.client.KeepAlive(ctx, lease.ID) // the client drops the responses that nobody reads
		require.NoError(t, err)
		c.leases = append(c.leases, lease.ID)
	}
	put, err := c.client.Put(ctx, c.key, "first", clientv3.WithLease(c.leases[0]))
	require.NoError(t, err)
	// Without a start revision, the client would repeat that put's event when it resumes on a new stream.
	c.events = c.client.Watch(ctx, c.key, clientv3.WithRev(put.Header.Revision+1), clientv3.WithCreatedNotify())
	created := <-c.events
	require.NoError(t, created.Err())
	return c
}

func (c *steadyClient) check(t *testing.T, step string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), harness.Timeout)
	defer cancel()
	for i, id := range c.leases {
		lease, err := c.client.TimeToLive(ctx, id)
		require.NoError(t, err, "lease %d of %s after %s", i, c.key, step)
		require.GreaterOrEqual(t, lease.TTL, int64(0), "lease %d of %s after %s", i, c.key, step)
	}
	put, err := c.client.Put(ctx, c.key, step, clientv3.WithLease(c.leases[0]))
	require.NoError(t, err, "put of %s after %s", c.key, step)
	for {
		select {
		case response, open := <-c.events:
			require.NoError(t, response.Err(), "watch of %s after %s", c.key, step)
			require.True(t, open, "watch of %s after %s", c.key, step)
			if len(response.Events) > 0 {
				require.Equal(t, put.Header.Revision, response.Events[0].Kv.ModRevision, "event of %s after %s", c.key, step)
				return
			}
		case <-ctx.Done():
			require.FailNow(t, "the watch has received no event", "%s after %s", c.key, step)
		}
	}
}
