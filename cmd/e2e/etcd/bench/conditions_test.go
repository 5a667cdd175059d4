//go:build e2e

package bench

import (
	"context"
	"crypto/rand"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/load"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// A condition is the network and the security with which all clusters of some cells of the matrix run.
type condition struct {
	name, heading string
	nodeRoundTrip time.Duration
	// secure selects mutual TLS between the nodes, and TLS and a password for the clients.
	secure bool
	// clientRoundTrip is the round trip between a client and any node. It requires secure.
	clientRoundTrip time.Duration
}

// benchUser is the user of a secure condition. It may write all keys, but is not an administrator.
const benchUser = "app"

// start starts and fills the clusters. A secure condition omits the earlier build.
func (cond condition) start(b *testing.B) []*cluster {
	var relay harness.Relay
	if cond.nodeRoundTrip > 0 {
		relay = harness.Delay(b, cond.nodeRoundTrip/2)
	}
	if cond.secure {
		return cond.startSecure(b, relay)
	}
	return []*cluster{
		startEtcd(b, etcdcluster.Options{Relay: relay}),
		startEtcdAPI(b, ours, harness.Binary(b), relay),
		startEtcdAPI(b, base, baseBinary(b), relay),
	}
}

// startSecure starts etcd and the working tree. etcd uses the certificate of an Arakoon node.
func (cond condition) startSecure(b *testing.B, relay harness.Relay) []*cluster {
	our, nodes, endpoints := startEtcdPorts(b, ours, localcluster.Options{TLS: true}, relay)
	ca := nodes.Config().TLS.CA
	trust, err := transport.TLSInfo{TrustedCAFile: ca}.ClientConfig()
	require.NoError(b, err)
	login := clientv3.Config{TLS: trust, Username: benchUser, Password: rand.Text(), DialTimeout: stallTimeout}
	nodes.MustRun("user", "add", "admin")
	nodes.AddPasswordUser(login.Username, login.Password, "write", "")
	cond.serveClients(b, our, login, endpoints)
	checkpoint(b, nodes.Cluster)

	node := nodes.Config().Nodes[0]
	members := etcdcluster.Start(b, etcdcluster.Options{
		TLS:   &etcdcluster.TLS{CA: ca, Cert: node.TLSCert, Key: node.TLSKey, ServerOnly: true, Peers: true},
		Flags: []string{etcdcluster.SignedTokens(b)},
		Relay: relay,
	})
	enableEtcdUser(b, login, members.Endpoints()[0])
	their := secureEtcdCluster(b, members, login)
	cond.serveClients(b, their, login, members.Endpoints())
	return []*cluster{their, our}
}

// enableEtcdUser adds the user of login to the real etcd, and enables authentication.
func enableEtcdUser(b *testing.B, login clientv3.Config, endpoint string) {
	ctx, cancel := context.WithTimeout(b.Context(), harness.Timeout)
	defer cancel()
	store, err := dialWith(clientv3.Config{TLS: login.TLS}, endpoint)
	require.NoError(b, err)
	defer store.Close()
	admin := store.(etcdStore).Client
	must := func(_ any, err error) { require.NoError(b, err, "setting up etcd's users") }
	for _, name := range []string{"root", login.Username} {
		must(admin.UserAdd(ctx, name, login.Password))
		must(admin.RoleAdd(ctx, name))
		must(admin.UserGrantRole(ctx, name, name))
	}
	const all = "\x00" // as both ends of a range
	must(admin.RoleGrantPermission(ctx, login.Username, all, all, clientv3.PermissionType(clientv3.PermReadWrite)))
	must(admin.AuthEnable(ctx))
}

// secureEtcdCluster is like etcdCluster, but asks for the leader as root, because etcd's status needs a user.
func secureEtcdCluster(b *testing.B, members *etcdcluster.Cluster, login clientv3.Config) *cluster {
	login.Username = "root"
	var admins []pb.MaintenanceClient
	for _, endpoint := range members.Endpoints() {
		store, err := dialWith(login, endpoint)
		require.NoError(b, err)
		b.Cleanup(func() { _ = store.Close() })
		admins = append(admins, pb.NewMaintenanceClient(store.(etcdStore).ActiveConnection()))
	}
	c := etcdCluster(members)
	c.masterPID = func(ctx context.Context) (pid int, err error) {
		err = harness.Poll(ctx, harness.Timeout, func() error {
			for i, admin := range admins {
				status, err := admin.Status(ctx, &pb.StatusRequest{})
				if err != nil {
					return err
				}
				if status.Leader == status.Header.MemberId {
					pid = c.pids[i]
					return nil
				}
			}
			return errors.New("etcd has no leader")
		})
		return pid, err
	}
	return c
}

// serveClients makes the clients of a secure cluster log in through proxies with the delay of the condition. It then
// fills the cluster, and checks that the password is needed.
func (cond condition) serveClients(b *testing.B, c *cluster, login clientv3.Config, endpoints []string) {
	relay := harness.Delay(b, cond.clientRoundTrip/2)
	var proxies []string
	for _, endpoint := range endpoints {
		proxies = append(proxies, relay(endpoint))
	}
	c.dial = func(context.Context, connections) (load.Store, error) { return dialWith(login, proxies...) }
	c.fill(b, spread)

	ctx, cancel := context.WithTimeout(b.Context(), stallTimeout)
	defer cancel()
	anonymous, err := dialWith(clientv3.Config{TLS: login.TLS}, proxies...)
	require.NoError(b, err)
	defer anonymous.Close()
	err = anonymous.Set(ctx, "/anonymous", nil)
	require.True(b, errors.Is(err, rpctypes.ErrUserEmpty) || errors.Is(err, rpctypes.ErrPermissionDenied),
		"a put without a password to %s returned %v", c.role, err)
}

// requireDelay fails the benchmark if any put takes less than one round trip to a node and one between the nodes,
// which means that messages bypass the proxies.
func (cond condition) requireDelay(b *testing.B, c *cluster) {
	const puts = 30
	ctx, cancel := context.WithTimeout(b.Context(), stallTimeout)
	defer cancel()
	store := c.connect(b, spread)
	fastest := stallTimeout
	for range puts {
		start := time.Now()
		require.NoError(b, store.Set(ctx, "/delay", nil))
		fastest = min(fastest, time.Since(start))
	}
	b.Logf("fastest put of %s: %s", c.role, harness.Format(fastest))
	require.GreaterOrEqual(b, fastest, cond.nodeRoundTrip+cond.clientRoundTrip, "the messages of %s are not delayed", c.role)
}
