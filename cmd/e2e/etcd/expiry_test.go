//go:build e2e

package etcd

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

const (
	tokenTTL = 4 * time.Second
	// tokenIdleTime makes an unused token expire. Nodes count the lifetime with a resolution of one second.
	tokenIdleTime = tokenTTL + 1500*time.Millisecond
	// usePause is the time between two uses of a token that must not expire.
	usePause = 250 * time.Millisecond
	// expiryKey is a key that the user of shortTokens may write.
	expiryKey = "app/key"
)

var shortTokens = security{tls: true, user: "app", prefix: "app/", tokenTTL: tokenTTL}

func deployWithShortTokens(t *testing.T) (*harness.Operator, login) {
	s := patroniSecurity
	s.tokenTTL = tokenTTL
	return s.deployArakoon(t)
}

// severalLifetimes returns how long a test uses one token.
func severalLifetimes() time.Duration { return harness.Size[time.Duration](5, 2) * tokenIdleTime }

// repeatUse calls use every usePause for the given time.
func repeatUse(length time.Duration, use func()) {
	for start := time.Now(); time.Since(start) < length; time.Sleep(usePause) {
		use()
	}
}

// tokenClient has no password, so it cannot replace a token that a node refuses.
type tokenClient struct {
	conn *grpc.ClientConn
	// ctx adds the token to each call.
	ctx context.Context
}

// dialWithoutPassword returns a connection to the members of l.
func (l login) dialWithoutPassword(t *testing.T) *grpc.ClientConn {
	return login{urls: l.urls, ca: l.ca}.dial(t).ActiveConnection()
}

// newTokenClient logs in on conn, and gets another token than any earlier call.
func newTokenClient(t *testing.T, conn *grpc.ClientConn, l login) tokenClient {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*harness.Timeout)
	t.Cleanup(cancel)
	time.Sleep(time.Millisecond) // two logins of a user in the same millisecond get the same token
	response, err := pb.NewAuthClient(conn).Authenticate(ctx, &pb.AuthenticateRequest{Name: l.user, Password: l.password})
	require.NoError(t, err)
	return tokenClient{conn, metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, response.Token)}
}

func (c tokenClient) read() error {
	_, err := pb.NewKVClient(c.conn).Range(c.ctx, &pb.RangeRequest{Key: []byte(expiryKey)})
	return err
}

// TestTokenExpiresOnlyWhenUnused uses several tokens of one user on one connection.
func TestTokenExpiresOnlyWhenUnused(t *testing.T) {
	shortTokens.onBothStores(t, func(t *testing.T, l login) {
		conn := l.only(0).dialWithoutPassword(t)
		neverUsed := newTokenClient(t, conn, l)
		usedAtFirst := newTokenClient(t, conn, l)
		inUse := newTokenClient(t, conn, l)
		repeatUse(tokenIdleTime, func() {
			require.NoError(t, usedAtFirst.read())
			require.NoError(t, inUse.read())
		})
		require.ErrorIs(t, neverUsed.read(), rpctypes.ErrGRPCInvalidAuthToken)

		repeatUse(tokenIdleTime, func() { require.NoError(t, inUse.read()) })
		// An attempt to use an expired token must not revive it.
		repeatUse(2*time.Second, func() {
			require.ErrorIs(t, usedAtFirst.read(), rpctypes.ErrGRPCInvalidAuthToken)
			require.NoError(t, inUse.read())
		})
	})
}

func TestTokenIsExtendedByKeepAlivesOnAnOpenStream(t *testing.T) {
	shortTokens.onBothStores(t, func(t *testing.T, l login) {
		client := newTokenClient(t, l.only(0).dialWithoutPassword(t), l)
		leases := pb.NewLeaseClient(client.conn)
		lease, err := leases.LeaseGrant(client.ctx, &pb.LeaseGrantRequest{TTL: lastingTTL})
		require.NoError(t, err)
		stream, err := leases.LeaseKeepAlive(client.ctx)
		require.NoError(t, err)
		repeatUse(severalLifetimes(), func() {
			// If Send fails, Recv returns the reason.
			_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: lease.ID})
			_, err := stream.Recv()
			require.NoError(t, err)
		})
		require.NoError(t, client.read())
	})
}

func TestTokenInUseIsRevokedWhenThePasswordIsSet(t *testing.T) {
	c, l := shortTokens.deployArakoon(t)
	var conns []*grpc.ClientConn
	for _, member := range allMembers() {
		conns = append(conns, l.only(member).dialWithoutPassword(t))
	}
	ctx := newTokenClient(t, conns[0], l).ctx
	repeatUse(tokenIdleTime, func() {
		for _, conn := range conns {
			require.NoError(t, tokenClient{conn, ctx}.read())
		}
	})
	c.SetPassword(l.user, l.password)
	for _, conn := range conns {
		require.ErrorIs(t, tokenClient{conn, ctx}.read(), rpctypes.ErrGRPCInvalidAuthToken)
	}
}

// TestTokenOfPythonEtcd3LastsWhileInUse uses a library that logs in only when a client is created.
func TestTokenOfPythonEtcd3LastsWhileInUse(t *testing.T) {
	command := pythonEtcdCommand(t)
	shortTokens.onBothStores(t, func(t *testing.T, l login) {
		ctx, cancel := context.WithTimeout(t.Context(), librariesTimeout)
		defer cancel()
		python := startForeignClient(ctx, t, l, command)
		python.mustCall("grant")
		responses := map[string]int{}
		repeatUse(severalLifetimes(), func() {
			responses[python.call("put "+expiryKey)]++
			responses[python.call("refresh")]++
		})
		t.Logf("responses: %v", responses)
		delete(responses, "ok")
		require.Empty(t, responses)
	})
}

// etcd3gwLoop continues the Python example of the guide. Its arguments are a length and a pause in seconds.
const etcd3gwLoop = `
import time

lease = client.lease(ttl=60)
start = time.monotonic()
while time.monotonic() - start < %v:
    client.put("app/leased", "v", lease=lease)
    assert lease.refresh() > 0
    time.sleep(%v)
`

func TestTokenOfGuideExampleLastsWhileInUse(t *testing.T) {
	code := codeBlock(t, readPage(t, "guides/etcd-clients.md"), pythonExample.language)
	code += fmt.Sprintf(etcd3gwLoop, severalLifetimes().Seconds(), usePause.Seconds())
	shortTokens.onBothStores(t, func(t *testing.T, l login) { pythonExample.run(t, code, l) })
}

// TestTokenLastsForNewWatchesThroughGRPCProxy covers etcd's gRPC proxy, which checks each new watch with
// the token that opened the client's stream.
func TestTokenLastsForNewWatchesThroughGRPCProxy(t *testing.T) {
	plaintext := shortTokens
	plaintext.tls = false
	plaintext.onBothStores(t, func(t *testing.T, l login) {
		proxied := l
		proxied.urls = []string{"http://" + startGRPCProxy(t, l.addresses()[0])}
		watcher := proxied.dial(t)
		writer := l.only(0).dial(t)
		ctx, cancel := context.WithTimeout(t.Context(), 2*harness.Timeout)
		defer cancel()
		watches := 0
		repeatUse(severalLifetimes(), func() {
			watches++
			key := fmt.Sprint(expiryKey, watches)
			put, err := writer.Put(ctx, key, "v")
			require.NoError(t, err)
			// All watches stay open, so they share the stream of the first one.
			response := <-watcher.Watch(ctx, key, clientv3.WithRev(put.Header.Revision))
			require.NoError(t, response.Err(), "watch %d", watches)
			require.Len(t, response.Events, 1, "watch %d", watches)
		})
	})
}

// startGRPCProxy starts "etcd grpc-proxy" in front of one member, and returns its address.
func startGRPCProxy(t *testing.T, member string) string {
	binary := etcdcluster.Binary(t)
	ports, err := localcluster.FreePorts(1)
	require.NoError(t, err)
	address := fmt.Sprint("127.0.0.1:", ports[0])
	dir := harness.Dir(t)
	cmd := exec.Command(binary, "grpc-proxy", "start", "--endpoints", member, "--listen-addr", address, "--data-dir", dir)
	proxy := harness.StartProcess(t, cmd, filepath.Join(dir, "log"))
	require.NoError(t, proxy.Poll(t.Context(), harness.Timeout, func() error {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			return err
		}
		return conn.Close()
	}))
	return address
}

// TestTokenExpiryFailsNoCallOfBusyClient lets the token of a Go client expire between bursts of calls.
// Each call of the next burst is refused, and then logs in by itself. The test does not run on etcd, whose
// leader changes under such bursts of logins on a busy machine.
func TestTokenExpiryFailsNoCallOfBusyClient(t *testing.T) {
	_, l := shortTokens.deployArakoon(t)
	type busyClient struct {
		*clientv3.Client
		callers int
	}
	var clients []busyClient
	for _, callers := range []int{200, 1000} {
		clients = append(clients, busyClient{l.only(0).dial(t), callers}, busyClient{l.dial(t), callers})
	}
	for burst := range harness.Size(5, 2) {
		time.Sleep(tokenIdleTime)
		for _, client := range clients {
			start := time.Now()
			err := runAll(client.callers, client.callers, func(i int) error {
				ctx, cancel := context.WithTimeout(t.Context(), harness.Timeout)
				defer cancel()
				_, err := client.Put(ctx, fmt.Sprint(expiryKey, i), "v")
				return err
			})
			name := fmt.Sprintf("burst %d of %d callers with %d endpoints", burst+1, client.callers, len(client.Endpoints()))
			assert.NoError(t, err, name)
			t.Logf("%s took %s", name, harness.Format(time.Since(start)))
		}
	}
}

func TestTokenExpiryKeepsWatchesAndLocks(t *testing.T) {
	c, l := deployWithShortTokens(t)
	ctx, cancel := context.WithTimeout(t.Context(), harness.Timeout)
	defer cancel()
	key := patroniSecurity.prefix + "key"
	client := l.dial(t)
	session, err := concurrency.NewSession(client, concurrency.WithTTL(int(tokenTTL.Seconds())))
	require.NoError(t, err)
	lock := concurrency.NewMutex(session, patroniSecurity.prefix+"lock")
	require.NoError(t, lock.Lock(ctx))
	first, err := client.Authenticate(ctx, l.user, l.password)
	require.NoError(t, err)
	useFirstToken := func(node string) error {
		conn, err := harness.DialEtcd(c.Cluster, node)
		require.NoError(t, err)
		defer func() { _ = conn.Close() }()
		withToken := metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, first.Token)
		_, err = pb.NewKVClient(conn).Range(withToken, &pb.RangeRequest{Key: []byte(key)})
		return err
	}
	require.NoError(t, useFirstToken(c.Names()[0]))

	var watches []clientv3.WatchChan
	for round, node := range c.Names() {
		watches = append(watches, client.Watch(ctx, key)) // all share the stream of the first one
		time.Sleep(tokenIdleTime)
		require.ErrorIs(t, useFirstToken(node), rpctypes.ErrGRPCInvalidAuthToken)
		response, err := client.Txn(ctx).If(lock.IsOwner()).Then(clientv3.OpPut(key, node)).Commit()
		require.NoError(t, err)
		require.True(t, response.Succeeded, "the lock was lost in round %d", round)
		for _, watch := range watches {
			require.Len(t, (<-watch).Events, 1, "round %d", round)
		}
	}
	require.NoError(t, lock.Unlock(ctx))
}

// The token is unused for longer than its lifetime, and so expires, between any two loops of Patroni.
func TestTokenExpiryDoesNotDisturbPatroni(t *testing.T) {
	programs := installPatroni(t)
	_, l := deployWithShortTokens(t)
	db := programs.bootstrap(t, l)
	before := db.primary.tenure()
	time.Sleep(4 * patroniLoop) // longer than the TTL of the leader lock
	require.Equal(t, before, db.primary.tenure())
	db.checkReplication()
	db.checkFailover(t)
}
