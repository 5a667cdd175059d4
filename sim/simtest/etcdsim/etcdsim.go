// Package etcdsim tests programs that use etcd's Go client against a simulated cluster with injected
// faults. It extends package simtest, whose documentation describes seeds, faults and the rules for
// virtual time.
//
//	func TestLock(t *testing.T) {
//		cfg := simtest.Config{Seeds: 100, Configure: etcdsim.EnablePort}
//		simtest.Run(t, cfg, func(t *testing.T, c *simtest.Cluster) {
//			cli := etcdsim.Client(c) // an ordinary *clientv3.Client
//			...
//		})
//	}
//
// Keys, transactions, leases, watches and package concurrency work as they do with a real cluster.
// Failure reports list the client's reads, updates, watches and leases. See docs/guides/simtest-etcd.md
// for a tutorial, and the examples directory for a lock, an election, service discovery and a cache.
//
// The package supports the version of go.etcd.io/etcd/client/v3 in this module's go.mod file. Importing
// it changes one unexported variable of that client, in a way that has no effect outside a simulation.
package etcdsim

import (
	"cmp"
	"context"
	"math"
	"net"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"github.com/openvstorage/arakoon-go/realnet/etcd"
	"github.com/openvstorage/arakoon-go/realnet/server"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/simtest"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/host"
)

const etcdPort = 2379

// EnablePort makes a node serve etcd's API. Assign it to the field Configure of [simtest.Config], or call
// it from your own function for that field.
func EnablePort(cfg *server.Config) {
	cfg.Etcd = etcd.Start
	cfg.EnableEtcd = true
	for i := range cfg.Nodes {
		cfg.Nodes[i].EtcdPort = etcdPort
	}
}

// Client returns a new client that runs on its own simulated machine and has all nodes as its endpoints.
// Each option may change its configuration, and Client panics if [clientv3.New] then fails. It also
// panics unless the cluster was configured with [EnablePort]. The client is closed automatically at the
// end of the seed. For reproducible runs, give each goroutine its own client.
//
// The client can be passed to [simtest.Cluster.CutOff] and [simtest.Cluster.LoseNextResponse].
func Client(c *simtest.Cluster, options ...func(*clientv3.Config)) *clientv3.Client {
	sources := new(watchSources)
	machine, cfg := newMachine(c, sources)
	for _, option := range options {
		option(&cfg)
	}
	made, err := clientv3.New(cfg)
	if err != nil {
		panic(err)
	}
	sources.Watcher = made.Watcher
	made.Watcher = sources
	machine.Adopt(made, cmp.Or(cfg.Username, host.UserOf(cfg.TLS)))
	return made
}

// ClientConfig returns the configuration for one new client, for programs that call [clientv3.New]
// themselves. The program may append to DialOptions but must not replace them. It must close the client
// before the test ends. Call ClientConfig again for each additional client.
func ClientConfig(c *simtest.Cluster) clientv3.Config {
	_, cfg := newMachine(c, new(watchSources))
	return cfg
}

func newMachine(c *simtest.Cluster, sources *watchSources) (*host.Client, clientv3.Config) {
	if !watchesPatched {
		panic(unsupportedVersion)
	}
	cluster := (*host.Cluster)(c)
	var endpoints []string
	for _, n := range cluster.Peers() {
		if n.EtcdPort == 0 {
			panic("etcdsim: the nodes have no etcd port. Next: set Configure: etcdsim.EnablePort in the simtest.Config.")
		}
		endpoints = append(endpoints, n.Addresses(n.EtcdPort)...)
	}
	machine := cluster.AddClient()
	first := choice.NamedStream(c.Seed()+uint64(machine.Number), "etcdsim/endpoints").Below(len(endpoints))
	// The client and gRPC take their jitter and their first endpoint from generators that cannot be seeded.
	// The jitter is therefore turned off, and the balancer is replaced. A fraction of zero would select the
	// default jitter.
	reconnect := backoff.DefaultConfig
	reconnect.Jitter = 0
	return machine, clientv3.Config{
		Endpoints:             slices.Concat(endpoints[first:], endpoints[:first]),
		Logger:                zap.NewNop(),
		BackoffJitterFraction: math.SmallestNonzeroFloat64,
		DialOptions: []grpc.DialOption{
			grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) { return machine.Dial(ctx, "tcp", address) }),
			grpc.WithConnectParams(grpc.ConnectParams{Backoff: reconnect, MinConnectTimeout: defaultConnectTimeout}),
			grpc.WithStaticConnWindowSize(windowBytes),
			grpc.WithStaticStreamWindowSize(windowBytes),
			grpc.WithDisableServiceConfig(),
			grpc.WithDefaultServiceConfig(`{"loadBalancingPolicy": "` + balancerName + `"}`),
			grpc.WithChainUnaryInterceptor(recorder(machine)),
			grpc.WithChainStreamInterceptor(streamRecorder(machine, sources)),
		},
	}
}

// windowBytes is the initial size of gRPC's flow control windows. Keeping it fixed turns off the pings with
// which gRPC measures the bandwidth. Their times depend on how the Go scheduler groups the server's writes.
const windowBytes = 64 << 10

// defaultConnectTimeout is gRPC's default, which ConnectParams would otherwise reset to zero.
const defaultConnectTimeout = 20 * time.Second
