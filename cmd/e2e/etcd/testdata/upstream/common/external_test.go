// This file is added to etcd's common suite. It runs the tests against clusters from package
// control, through etcd's Go client.

package common

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"go.uber.org/zap"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/tests/v3/framework/config"
	"go.etcd.io/etcd/tests/v3/framework/integration"
	"go.etcd.io/etcd/tests/v3/framework/interfaces"

	"github.com/openvstorage/arakoon-go/cmd/e2e/etcd/control"
)

func init() {
	testRunner = externalRunner{}
	clusterTestCases = func() []testCase {
		return []testCase{
			{name: "three members", config: config.ClusterConfig{ClusterSize: 3}},
			{name: "one member", config: config.ClusterConfig{ClusterSize: 1}},
		}
	}
}

type externalRunner struct{}

func (externalRunner) TestMain(m *testing.M) { os.Exit(m.Run()) }

func (externalRunner) BeforeTest(testing.TB) {}

func (externalRunner) NewCluster(_ context.Context, t testing.TB, opts ...config.ClusterOption) interfaces.Cluster {
	c := config.NewClusterConfig(opts...)
	if c.ClientTLS != config.NoTLS {
		t.Skip("the test needs TLS")
	}
	if c.ClusterContext != nil {
		t.Skip("the test needs to inspect the requests inside the server")
	}
	flags := []string{fmt.Sprintf("--strict-reconfig-check=%t", c.StrictReconfigCheck)}
	if c.QuotaBackendBytes != 0 {
		flags = append(flags, fmt.Sprintf("--quota-backend-bytes=%d", c.QuotaBackendBytes))
	}
	if c.AuthToken != "" {
		flags = append(flags, "--auth-token="+c.AuthToken)
	}
	if c.SnapshotCount != 0 {
		flags = append(flags, fmt.Sprintf("--snapshot-count=%d", c.SnapshotCount))
	}
	return cluster{t: t, remote: control.NewCluster(t, control.Spec{Members: c.ClusterSize, EtcdFlags: flags})}
}

type cluster struct {
	t      testing.TB
	remote control.Cluster
}

func (c cluster) Endpoints() []string { return c.remote.Endpoints }

// Close does nothing, because the cluster is destroyed when the test ends.
func (c cluster) Close() error { return nil }

func (c cluster) Client(opts ...config.ClientOption) (interfaces.Client, error) {
	return newClient(c.t, c.Endpoints(), opts...)
}

func (c cluster) Members() []interfaces.Member {
	var members []interfaces.Member
	for i := range c.Endpoints() {
		members = append(members, member{cluster: c, index: i})
	}
	return members
}

// WaitLeader waits until all reachable members agree on a leader, and returns its index.
func (c cluster) WaitLeader(t testing.TB) int {
	const timeout = 30 * time.Second
	for start := time.Now(); time.Since(start) < timeout; time.Sleep(20 * time.Millisecond) {
		if index, ok := c.leader(); ok {
			return index
		}
	}
	t.Fatalf("no leader after %v", timeout)
	return -1
}

func (c cluster) leader() (index int, ok bool) {
	indexOf := map[uint64]int{}
	var leader uint64
	for i, endpoint := range c.Endpoints() {
		status, err := memberStatus(endpoint)
		if err != nil {
			continue
		}
		if leader != 0 && status.Leader != leader {
			return 0, false
		}
		indexOf[status.Header.MemberId] = i
		leader = status.Leader
	}
	index, ok = indexOf[leader]
	return index, ok
}

func memberStatus(endpoint string) (*clientv3.StatusResponse, error) {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, Logger: zap.NewNop()})
	if err != nil {
		return nil, err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	return client.Status(ctx, endpoint)
}

type member struct {
	cluster
	index int
}

func (m member) Client() interfaces.Client {
	c, err := newClient(m.t, m.Endpoints()[m.index:m.index+1])
	if err != nil {
		m.t.Fatal(err)
	}
	return c
}

func (m member) Start(context.Context) error { return m.remote.Start(m.index) }

func (m member) Stop() {
	if err := m.remote.Kill(m.index); err != nil {
		m.t.Fatal(err)
	}
}

func newClient(t testing.TB, endpoints []string, opts ...config.ClientOption) (interfaces.Client, error) {
	cfg := clientv3.Config{Endpoints: endpoints, DialTimeout: 5 * time.Second, Logger: zap.NewNop()}
	for _, opt := range opts {
		opt(&cfg)
	}
	c, err := clientv3.New(cfg)
	if err != nil {
		return nil, err
	}
	t.Cleanup(func() { c.Close() })
	return integration.ClientOf(c), nil
}

// The suite expects each framework to define the following options.

func WithAuth(user, password string) config.ClientOption { return integration.WithAuth(user, password) }

func WithAuthToken(token string) config.ClientOption { return integration.WithAuthToken(token) }

func WithEndpoints(endpoints []string) config.ClientOption {
	return integration.WithEndpoints(endpoints)
}

func WithDialTimeout(d time.Duration) config.ClientOption { return integration.WithDialTimeout(d) }

func WithHTTP2Debug() config.ClusterOption { return inspectsServer }

func WithUnixClient() config.ClusterOption { return inspectsServer }

func WithTCPClient() config.ClusterOption { return inspectsServer }

// inspectsServer marks a test that NewCluster skips.
func inspectsServer(c *config.ClusterConfig) { c.ClusterContext = true }
