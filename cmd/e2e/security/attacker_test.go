//go:build e2e

package security

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/cmd/internal/tlssetup"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

const (
	lease = 2 * time.Second
	// storeCache is the value of the option store_cache, in bytes.
	storeCache = 16 << 20
	// maxConnections is the value of the option max_connections. Attacks on the connection slots
	// must exceed it.
	maxConnections = 1024
	// addressSpace limits the virtual memory of a node, in bytes. An idle node uses 2.3 GiB.
	addressSpace = 4 << 30
	// dialTimeout limits one attempt to connect, and one step of the peer handshake.
	dialTimeout = 2 * time.Second
	// retryPause is the pause before the attacker repeats something that failed.
	retryPause = 10 * time.Millisecond
)

// target is the cluster under attack, together with the state that all its attackers share.
type target struct {
	t         *testing.T
	cluster   *localcluster.Cluster
	clusterID string
	usesTLS   bool
	// binary runs the nodes and the operator's commands. A negative control may use a release with
	// which the working tree cannot communicate.
	binary string
	// hasUsers is the value of attack.users.
	hasUsers bool
	// linkDelay is the value of attack.linkDelay.
	linkDelay time.Duration

	// hits counts the connections and requests that reached a node. An attack without any would
	// pass without testing anything.
	hits atomic.Int64
	// identities maps the name of a node to the handshake.Identity that it presents.
	identities sync.Map
	// killed contains the names of nodes that the test has killed, until they respond again.
	killed   sync.Map
	recorded recording

	mu       sync.Mutex
	reported []error
}

// attacker attacks a target with one set of credentials. The methods that stop the test on failure
// must be called from the test's goroutine. The others are safe for concurrent use.
type attacker struct {
	*target
	// tls is used to connect and to listen. Nil means plaintext.
	tls *tls.Config
	// handshakes is a semaphore that limits concurrent handshakes. Nil means no limit.
	handshakes chan struct{}
}

// newAttacker configures a cluster without starting it, and returns an attacker that has the
// credentials of the first user, who is the admin once the cluster has users.
func newAttacker(t *testing.T, opts localcluster.Options, hasUsers bool) *attacker {
	if runtime.GOOS != "linux" {
		harness.Skip(t, "this test needs Linux to limit and measure memory, and for its many loopback addresses")
	}
	// The name of the directory becomes the cluster ID. It must not be a common word, because
	// some attacks search responses for it.
	opts.Dir = filepath.Join(harness.Dir(t), "the-secret-id")
	if opts.Binary == "" {
		opts.Binary = harness.Binary(t)
	}
	var cluster *localcluster.Cluster
	if hasUsers {
		cluster = newClusterForUsers(t, opts)
	} else {
		opts.Lease = lease
		opts.Memory = addressSpace
		opts.Settings = []localcluster.Setting{{Key: "store_cache", Value: strconv.Itoa(storeCache)}, {Key: "max_connections", Value: strconv.Itoa(maxConnections)}}
		opts.Env = append(opts.Env, "GOMEMLIMIT="+strconv.Itoa(maxMemory))
		cluster = harness.NewCluster(t, opts)
	}
	a := &attacker{target: &target{
		t:         t,
		cluster:   cluster,
		clusterID: cluster.Config().ClusterID,
		usesTLS:   opts.TLS,
		binary:    opts.Binary,
		hasUsers:  hasUsers,
	}}
	t.Cleanup(a.killAll)
	return a.withKeyOf(tlssetup.FirstUser)
}

// reportf records a violation, unless it is a duplicate. It does not fail the test, because the
// negative controls expect violations.
func (a *attacker) reportf(format string, args ...any) {
	a.mu.Lock()
	defer a.mu.Unlock()
	err := fmt.Errorf(format, args...)
	if !slices.ContainsFunc(a.reported, func(e error) bool { return e.Error() == err.Error() }) {
		a.reported = append(a.reported, err)
	}
}

func (a *attacker) violations() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return errors.Join(a.reported...)
}

func startNodes(_ context.Context, a *attacker) {
	require.NoError(a.t, harness.StartAll(a.cluster))
}

// kill kills a node. The workload does not expect a response from it until it is back.
func (a *attacker) kill(name string) {
	a.killed.Store(name, true)
	assert.NoError(a.t, a.cluster.Kill(name))
	a.identities.Delete(name)
	// A last response of the node may have removed the mark in the meantime.
	a.killed.Store(name, true)
}

func (a *attacker) killAll() {
	for _, name := range a.cluster.Names() {
		if a.cluster.PID(name) != 0 {
			a.kill(name)
		}
	}
}

// master waits for a master and returns its name.
func (a *attacker) master(ctx context.Context) string {
	master, err := a.cluster.WaitMaster(ctx)
	require.NoError(a.t, err)
	return master
}

func (a *attacker) peersOf(name string) []string {
	return slices.DeleteFunc(a.cluster.Names(), func(n string) bool { return n == name })
}

func (a *attacker) followers(ctx context.Context) []string {
	return a.peersOf(a.master(ctx))
}

func (a *attacker) killFollower(ctx context.Context) (name string) {
	name = a.followers(ctx)[0]
	a.kill(name)
	return name
}

func (a *attacker) restartFollower(ctx context.Context, downtime time.Duration) {
	name := a.killFollower(ctx)
	time.Sleep(downtime)
	require.NoError(a.t, a.cluster.Start(name))
}

func (a *attacker) peerAddress(name string) string {
	n := a.cluster.Config().Node(name)
	return net.JoinHostPort(n.IPs[0], strconv.Itoa(n.MessagingPort))
}

func (a *attacker) adminAddress(name string) string {
	n := a.cluster.Config().Node(name)
	return net.JoinHostPort(n.AdminHost(), strconv.Itoa(n.AdminPort))
}

// addressesOf returns the client, messaging and admin addresses of the given nodes.
func (a *attacker) addressesOf(names ...string) []string {
	var all []string
	for _, name := range names {
		all = append(all, a.cluster.Address(name), a.peerAddress(name), a.adminAddress(name))
	}
	return all
}

func (a *attacker) allAddresses() []string {
	return a.addressesOf(a.cluster.Names()...)
}

// freeAddress returns a loopback address on which nothing listens.
func (a *attacker) freeAddress() string {
	ports, err := localcluster.FreePorts(1)
	require.NoError(a.t, err)
	return fmt.Sprint("127.0.0.1:", ports[0])
}

// dial connects to an address. The connection is closed when ctx ends.
func (a *attacker) dial(ctx context.Context, address string) (net.Conn, error) {
	return a.dialFrom(ctx, nil, address)
}

// dialFrom is like dial, but uses the given source address unless that is nil.
func (a *attacker) dialFrom(ctx context.Context, source net.IP, address string) (net.Conn, error) {
	dialer := net.Dialer{Timeout: dialTimeout}
	if source != nil {
		dialer.LocalAddr = &net.TCPAddr{IP: source}
	}
	if a.handshakes != nil {
		a.handshakes <- struct{}{}
		defer func() { <-a.handshakes }()
	}
	conn, err := certs.Dialer{TLS: a.tls, Connect: dialer.DialContext}.Dial(ctx, "", address)
	if err == nil {
		context.AfterFunc(ctx, func() { _ = conn.Close() })
	}
	return conn, err
}

// listen calls serve for each connection to address, until ctx ends or stop is called. The stop
// function waits for the calls to return.
func (a *attacker) listen(ctx context.Context, address string, serve func(net.Conn)) (stop func()) {
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", address)
	require.NoError(a.t, err)
	ctx, cancel := context.WithCancel(ctx)
	context.AfterFunc(ctx, func() { _ = listener.Close() })
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			socket, err := listener.Accept()
			if err != nil {
				return
			}
			wg.Go(func() { a.serveSocket(ctx, socket, serve) })
		}
	})
	return func() {
		cancel()
		wg.Wait()
	}
}

func (a *attacker) serveSocket(ctx context.Context, socket net.Conn, serve func(net.Conn)) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = socket.Close() })
	if a.tls == nil {
		serve(socket)
	} else {
		serve(tls.Server(socket, a.tls))
	}
}

// shrinkReadBuffer makes unread responses pile up in the node instead of in the attacker's socket.
func shrinkReadBuffer(conn net.Conn) {
	if tcp := guard.Socket(conn); tcp != nil {
		_ = tcp.SetReadBuffer(4 << 10)
	}
}

// concurrently runs the functions in goroutines of their own, and waits for them.
func concurrently(funcs ...func()) {
	forEach(funcs, func(f func()) { f() })
}

// forEach calls f concurrently for each item, and waits for the calls.
func forEach[T any](items []T, f func(T)) {
	times(len(items), func(i int) { f(items[i]) })
}

// times calls f concurrently for each i from 0 to n-1, and waits for the calls.
func times(n int, f func(i int)) {
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() { f(i) })
	}
	wg.Wait()
}

// inBackground starts f in a goroutine, and returns a function that waits for it.
func inBackground(f func()) (wait func()) {
	var wg sync.WaitGroup
	wg.Go(f)
	return wg.Wait
}
