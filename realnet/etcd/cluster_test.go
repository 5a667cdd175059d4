package etcd

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.uber.org/goleak"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"

	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
	"github.com/openvstorage/arakoon-go/realnet/internal/testclock"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

func TestMain(m *testing.M) {
	probeTimeout = nettest.Timeout
	goleak.VerifyTestMain(m)
}

// cluster is a set of in-process nodes that use TLS, with revisions enabled.
type cluster struct {
	t       *testing.T
	ctx     context.Context
	ca      *authority.Authority
	nodes   []peer.Node
	servers []*server.Server
	ports   []*Server
	root    *client.Client // of Arakoon's protocol
	clock   *testclock.Clock
}

// newCluster starts n nodes, and returns when each of them serves every kind of request.
func newCluster(t *testing.T, n int, limits guard.Limits, adjust ...func(*server.Config)) *cluster {
	ca, err := authority.Create(t.TempDir(), time.Now().Add(time.Hour))
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(context.Background(), 6*nettest.Timeout)
	t.Cleanup(cancel)
	c := &cluster{t: t, ctx: ctx, ca: ca, clock: new(testclock.Clock)}
	own := client.Config{Cluster: "ricky", DialTimeout: nettest.Timeout, StallTimeout: nettest.Timeout,
		ResponseTimeout: nettest.Timeout}
	limits.HandshakeMS = int(nettest.Timeout.Milliseconds())
	limits.ClientStallMS = int(nettest.Timeout.Milliseconds())
	var configs []server.Config
	for i := range n {
		name := fmt.Sprint("n", i)
		require.NoError(t, ca.Issue(authority.Subject{Name: name, Node: true}))
		cfg := server.Config{
			ClusterID: "ricky", Name: name, Home: t.TempDir(), Limits: limits,
			Environment:    server.Environment{Clock: c.clock.Now},
			PeerListener:   nettest.Listen(t, "127.0.0.1:0"),
			ClientListener: nettest.Listen(t, "127.0.0.1:0"),
			EtcdListener:   nettest.Listen(t, "127.0.0.1:0"), AdminListener: nettest.Listen(t, "127.0.0.1:0"),
			TLS:  server.TLS{Paths: certs.Paths{CA: ca.CAPath(), Cert: ca.CertPath(name), Key: ca.KeyPath(name)}, Service: true},
			Etcd: c.startPort,
			Settings: config.Settings{
				LeasePeriod: nettest.LeasePeriod, TLogMaxSize: 1 << 20, EnableEtcd: true,
				RetentionBytes: config.Off,
			},
			NodeSettings: config.NodeSettings{
				StoreCache: 8 << 20, NoCompression: true, // small segments need less preallocated and reserved space
				EtcdProgress: 100 * time.Millisecond,
			},
		}
		node := peer.Node{Name: name, IPs: []string{"127.0.0.1"}, MessagingPort: nettest.PortOf(cfg.PeerListener),
			ClientPort: nettest.PortOf(cfg.ClientListener), EtcdPort: nettest.PortOf(cfg.EtcdListener)}
		c.nodes, configs = append(c.nodes, node), append(configs, cfg)
		own.Nodes = append(own.Nodes, client.Node{Name: name, Addresses: node.Addresses(node.ClientPort)})
	}
	for _, cfg := range configs {
		cfg.Nodes = c.nodes
		for _, f := range adjust {
			f(&cfg)
		}
		s, err := server.Start(cfg)
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, s.Close()) })
		c.servers = append(c.servers, s)
	}
	c.wakeLoops()
	c.awaitMaster()
	own.TLS = c.tlsOf("root")
	c.root, err = client.New(own)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.root.Close()) })
	for i := range n {
		kv := pb.NewKVClient(c.dial(i, "root"))
		nettest.Eventually(t, "the node reads", func() bool {
			_, err := kv.Range(ctx, &pb.RangeRequest{Key: []byte("k")})
			require.NotContains(t, fmt.Sprint(err), "key space", "a call must wait until the key space is enabled")
			return err == nil
		})
		c.awaitPolicy(c.servers[i])
	}
	return c
}

// awaitPolicy waits until a node serves watches and serializable reads. A successful linearizable
// read does not prove that, because PolicyPending changes only when the node publishes its status.
// PolicyPending is also false before the node first learns of a master, so that is checked first.
func (c *cluster) awaitPolicy(s *server.Server) {
	c.await("the node has caught up after its start", func() bool {
		return s.Status().Master != "" && !s.PolicyPending()
	})
}

func (c *cluster) startPort(cfg backend.Config, node backend.Node, listeners []net.Listener) backend.Port {
	c.ports = append(c.ports, Start(cfg, node, listeners).(*Server))
	return c.ports[len(c.ports)-1]
}

func (c *cluster) tlsOf(user string) *tls.Config {
	if _, err := os.Stat(c.ca.CertPath(user)); err != nil {
		require.NoError(c.t, c.ca.Issue(authority.Subject{Name: user}))
	}
	own, err := tls.LoadX509KeyPair(c.ca.CertPath(user), c.ca.KeyPath(user))
	require.NoError(c.t, err)
	pem, err := os.ReadFile(c.ca.CAPath())
	require.NoError(c.t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	return &tls.Config{Certificates: []tls.Certificate{own}, RootCAs: roots}
}

func (c *cluster) address(node int) string { return c.nodes[node].Addresses(c.nodes[node].EtcdPort)[0] }

// longConnectTimeout replaces the 20 seconds that gRPC allows for a connection attempt.
var longConnectTimeout = grpc.WithConnectParams(grpc.ConnectParams{
	Backoff:           backoff.DefaultConfig,
	MinConnectTimeout: nettest.Timeout,
})

func (c *cluster) dial(node int, user string) *grpc.ClientConn {
	conn, err := grpc.NewClient(c.address(node), grpc.WithNoProxy(), grpc.WithTransportCredentials(credentials.NewTLS(c.tlsOf(user))),
		grpc.WithStaticStreamWindowSize(64<<10), longConnectTimeout)
	require.NoError(c.t, err)
	c.t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// roles returns the master and one follower.
func (c *cluster) roles() (master, follower int) {
	nettest.Eventually(c.t, "a master", func() bool {
		master = slices.IndexFunc(c.servers, (*server.Server).Leased)
		return master >= 0
	})
	return master, (master + 1) % len(c.servers)
}

func (c *cluster) put(conn *grpc.ClientConn, key, value string) (revision int64) {
	c.t.Helper()
	response, err := pb.NewKVClient(conn).Put(c.ctx, &pb.PutRequest{Key: []byte(key), Value: []byte(value)})
	require.NoError(c.t, err)
	return response.Header.Revision
}

// watchClient is the client's end of a watch stream.
type watchClient struct {
	t *testing.T
	pb.Watch_WatchClient
}

func (c *cluster) watch(conn *grpc.ClientConn) watchClient {
	stream, err := pb.NewWatchClient(conn).Watch(c.ctx)
	require.NoError(c.t, err)
	return watchClient{c.t, stream}
}

func (w watchClient) create(r *pb.WatchCreateRequest) *pb.WatchResponse {
	w.t.Helper()
	require.NoError(w.t, w.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: r}}))
	return w.next()
}

func (w watchClient) next() *pb.WatchResponse {
	w.t.Helper()
	response, err := w.Recv()
	require.NoError(w.t, err)
	return response
}
