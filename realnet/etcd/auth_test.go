package etcd

import (
	"context"
	"crypto/tls"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	health "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

// dialWithoutCertificate connects like a client that has only the CA certificate.
func (c *cluster) dialWithoutCertificate(node int) *grpc.ClientConn {
	config := c.tlsOf("root")
	config.Certificates = nil
	conn, err := grpc.NewClient(c.address(node), grpc.WithNoProxy(), longConnectTimeout,
		grpc.WithTransportCredentials(credentials.NewTLS(config)))
	require.NoError(c.t, err)
	c.t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// addAlice enables access control, and adds a user with a password that may write under "a/".
func (c *cluster) addAlice() {
	require.NoError(c.t, c.root.Admin().AddUser(c.ctx, "root"))
	require.NoError(c.t, c.root.Admin().AddUser(c.ctx, "alice"))
	require.NoError(c.t, c.root.Admin().GrantRole(c.ctx, "alice", command.Grant{Role: command.RoleWrite, Prefix: "a/"}))
	require.NoError(c.t, c.root.Admin().SetPassword(c.ctx, "alice", "secret"))
}

func logIn(ctx context.Context, conn *grpc.ClientConn, name, password string) (token string, err error) {
	response, err := pb.NewAuthClient(conn).Authenticate(ctx, &pb.AuthenticateRequest{Name: name, Password: password})
	return response.GetToken(), err
}

// failToLogIn sends wrong credentials, and waits for the pause that follows. The pause is as long as the check was,
// so with the race detector it can exceed the time for which the next caller without a role may wait.
func (c *cluster) failToLogIn(node int, name, password string) {
	_, err := logIn(c.ctx, c.dialWithoutCertificate(node), name, password)
	require.ErrorIs(c.t, err, rpctypes.ErrGRPCAuthFailed)
	nettest.Eventually(c.t, "the pause ends", func() bool { return c.pool(node, "logins").Held == 0 })
}

func (c *cluster) withToken(token string) context.Context {
	return metadata.AppendToOutgoingContext(c.ctx, rpctypes.TokenFieldNameGRPC, token)
}

func putAs(ctx context.Context, conn *grpc.ClientConn, key string) error {
	_, err := pb.NewKVClient(conn).Put(ctx, &pb.PutRequest{Key: []byte(key)})
	return err
}

func (c *cluster) watchAs(ctx context.Context, conn *grpc.ClientConn) watchClient {
	stream, err := pb.NewWatchClient(conn).Watch(ctx)
	require.NoError(c.t, err)
	return watchClient{c.t, stream}
}

var watchAlicesKey = &pb.WatchCreateRequest{Key: []byte("a/1")}

func TestPasswords(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, guard.Limits{})
	master, follower := c.roles()
	conn := c.dialWithoutCertificate(follower)
	_, err := logIn(c.ctx, conn, "alice", "secret")
	require.ErrorIs(t, err, rpctypes.ErrGRPCAuthNotEnabled)
	require.NoError(t, putAs(c.withToken("abc.1"), conn, "k"), "a cluster without users ignores tokens")
	require.False(t, c.authEnabled(conn))

	c.addAlice()
	// A connection that has lost its role is closed after a while, and hashing passwords is slow.
	conn = c.dialWithoutCertificate(follower)
	require.True(t, c.authEnabled(conn))
	token, err := logIn(c.withToken("abc.1"), c.dialWithoutCertificate(master), "alice", "secret")
	require.NoError(t, err, "a login ignores a bad token")
	c.badCredentialsGetTheErrorsOfEtcd(follower, conn)
	c.aTokenActsAsItsUser(follower, conn, token)
	c.aKnownHostSkipsThePasswordQueue(follower, conn)
	c.aRegainedRoleRestartsTheGracePeriod(follower, conn, token)
	c.aNewPasswordEndsTheStreams(follower, conn, token)
	c.theLongestPasswordWorksInJSON(master)
}

func (c *cluster) aKnownHostSkipsThePasswordQueue(node int, conn *grpc.ClientConn) {
	port := c.ports[node]
	turn := port.cfg.Gate.Open("guesser", &net.TCPAddr{}, func() bool { return true })
	defer turn.Close()
	_, err := turn.CheckPassword(c.ctx, func() bool {
		_, err := logIn(c.ctx, conn, "alice", "secret")
		require.NoError(c.t, err)
		return true
	})
	require.NoError(c.t, err)

	skipsQueue := func(password, host string) bool {
		_, correct := port.passwords.checkReturning(port.node.Policy(), "alice", password, netip.MustParsePrefix(host+"/32"))
		return correct
	}
	require.False(c.t, skipsQueue("secret", "192.0.2.1"))
	require.True(c.t, skipsQueue("secret", "127.0.0.1"))
	require.False(c.t, skipsQueue("wrong", "127.0.0.1"))
	require.False(c.t, skipsQueue("secret", "127.0.0.1"), "the host could guess without limit")
}

func (c *cluster) theLongestPasswordWorksInJSON(node int) {
	require.NoError(c.t, c.root.Admin().AddUser(c.ctx, "bob"))
	require.NoError(c.t, c.root.Admin().SetPassword(c.ctx, "bob", strings.Repeat("\x01", command.MaxPasswordBytes)))
	config := c.tlsOf("root")
	config.Certificates = nil
	conn, err := tls.Dial("tcp", c.address(node), config)
	require.NoError(c.t, err)
	request := `{"name":"bob","password":"` + strings.Repeat(`\u0001`, command.MaxPasswordBytes) + `"}`
	require.Regexp(c.t, `^200 .*"token"`, c.beginWeb(conn).post("/v3/auth/authenticate", request))
}

func (c *cluster) authEnabled(conn *grpc.ClientConn) bool {
	response, err := pb.NewAuthClient(conn).AuthStatus(c.ctx, &pb.AuthStatusRequest{})
	require.NoError(c.t, err)
	return response.Enabled
}

// Limit: Password
func (c *cluster) badCredentialsGetTheErrorsOfEtcd(node int, conn *grpc.ClientConn) {
	t := c.t
	for _, wrong := range [][2]string{{"alice", "wrong"}, {"nobody", "secret"}, {"alice", strings.Repeat("x", command.MaxPasswordBytes+1)}} {
		c.failToLogIn(node, wrong[0], wrong[1])
	}
	require.EqualValues(t, 3, c.ports[node].Stats().FailedLogins)
	require.Error(t, c.root.Admin().SetPassword(c.ctx, "alice", strings.Repeat("x", command.MaxPasswordBytes+1)))

	for ctx, want := range map[context.Context]error{c.ctx: rpctypes.ErrGRPCUserEmpty, c.withToken("abc.1"): rpctypes.ErrGRPCInvalidAuthToken} {
		require.ErrorIs(t, putAs(ctx, conn, "a/1"), want)
		_, err := pb.NewClusterClient(conn).MemberList(ctx, &pb.MemberListRequest{})
		require.ErrorIs(t, err, want)
		w := c.watchAs(ctx, conn)
		for range 2 {
			refusal := w.create(watchAlicesKey)
			require.True(t, refusal.Created && refusal.Canceled && refusal.WatchId == noWatcher)
			require.Equal(t, want.Error(), refusal.CancelReason)
		}
	}
	require.ErrorIs(t, putAs(c.withToken("abc.1"), c.dial(node, "root"), "k"), rpctypes.ErrGRPCInvalidAuthToken, "a certificate makes up for a bad token")
}

func (c *cluster) aTokenActsAsItsUser(node int, conn *grpc.ClientConn, token string) {
	t := c.t
	ctx := c.withToken(token)
	require.NoError(t, putAs(metadata.AppendToOutgoingContext(c.ctx, "authorization", "Bearer "+token), conn, "a/1"))
	require.ErrorIs(t, putAs(ctx, conn, "k"), rpctypes.ErrGRPCPermissionDenied)
	require.ErrorIs(t, putAs(ctx, c.dial(node, "root"), "k"), rpctypes.ErrGRPCPermissionDenied, "the certificate takes precedence")
	require.ErrorIs(t, putAs(c.ctx, conn, "a/1"), rpctypes.ErrGRPCUserEmpty, "the connection has kept the identity")

	// A caller without a role could neither send this much nor have this many streams.
	_, err := pb.NewKVClient(conn).Put(ctx, &pb.PutRequest{Key: []byte("a/2"), Value: make([]byte, 1<<20)})
	require.NoError(t, err)
	for range 30 {
		require.False(t, c.watchAs(ctx, conn).create(watchAlicesKey).Canceled)
	}
	var logins errgroup.Group
	for range 50 {
		logins.Go(func() error { _, err := logIn(ctx, conn, "alice", "secret"); return err })
	}
	require.NoError(t, logins.Wait())
}

func (c *cluster) aRegainedRoleRestartsTheGracePeriod(node int, conn *grpc.ClientConn, token string) {
	all := &c.ports[node].sessions
	all.mu.Lock()
	conns := slices.Collect(maps.Keys(all.byConn))
	all.mu.Unlock()
	swapLostRole := func(lost bool) (cleared bool) {
		for _, server := range conns {
			cleared = !server.lostRole.Swap(lost) || cleared
		}
		return cleared
	}
	swapLostRole(true)
	ctx, cancel := context.WithCancel(c.withToken(token))
	defer cancel()
	require.False(c.t, c.watchAs(ctx, conn).create(watchAlicesKey).Canceled)
	require.True(c.t, swapLostRole(false), "the next check without a role would close the connection at once")
}

func (c *cluster) aNewPasswordEndsTheStreams(node int, conn *grpc.ClientConn, token string) {
	t := c.t
	ctx := c.withToken(token)
	w := c.watchAs(ctx, conn)
	require.False(t, w.create(watchAlicesKey).Canceled)
	keepAlives, err := pb.NewLeaseClient(conn).LeaseKeepAlive(ctx)
	require.NoError(t, err)
	require.NoError(t, keepAlives.Send(&pb.LeaseKeepAliveRequest{ID: 7}))
	_, err = keepAlives.Recv()
	require.NoError(t, err)

	require.NoError(t, c.root.Admin().SetPassword(c.ctx, "alice", "new"))
	_, err = pb.NewKVClient(conn).Range(ctx, &pb.RangeRequest{Key: []byte("a/1")})
	require.ErrorIs(t, err, rpctypes.ErrGRPCInvalidAuthToken)
	c.put(c.dial(0, "root"), "a/1", "not for the old password")
	_, err = w.Recv()
	require.ErrorIs(t, err, errLoginEnded)
	_, err = keepAlives.Recv()
	require.ErrorIs(t, err, rpctypes.ErrGRPCInvalidAuthToken)
	conn = c.dialWithoutCertificate(node)
	c.failToLogIn(node, "alice", "secret")

	token, err = logIn(ctx, conn, "alice", "new")
	require.NoError(t, err)
	w = c.watchAs(c.withToken(token), conn)
	require.False(t, w.create(watchAlicesKey).Canceled)
	require.NoError(t, c.root.Admin().RemoveUser(c.ctx, "alice"))
	_, err = w.Recv()
	require.ErrorIs(t, err, errLoginEnded)
}

// When a token expires, all callers of a client log in again at the same moment.
func TestPasswords_ABurstOfLoginsIsNotRefused(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{})
	c.addAlice()
	port := c.ports[0]
	conn := c.dialWithoutCertificate(0)
	const callers = 60
	var logins errgroup.Group
	turn := port.cfg.Gate.Open("other", &net.TCPAddr{}, func() bool { return true })
	defer turn.Close()
	_, err := turn.CheckPassword(c.ctx, func() bool {
		for range callers {
			logins.Go(func() error { _, err := logIn(c.ctx, conn, "alice", "secret"); return err })
		}
		nettest.Eventually(t, "all logins wait", func() bool {
			return c.pool(0, "logins").Waiting+c.pool(0, "streams").Waiting == callers
		})
		return true
	})
	require.NoError(t, err)
	require.NoError(t, logins.Wait())

	// From now on, the connection's calls without a token have a long queue, but cannot use up the shares of its user.
	port.sessions.mu.Lock()
	server := slices.Collect(maps.Keys(port.sessions.byConn))[0]
	port.sessions.mu.Unlock()
	for err == nil {
		_, err = server.Admit(c.ctx, pb.Auth_Authenticate_FullMethodName)
	}
	require.Greater(t, c.pool(0, "queued_calls").Held, int64(3000))
	require.LessOrEqual(t, c.pool(0, "streams").Held, int64(16))
	require.True(t, server.holder.Load().account.NewClaim(admission.QueuedCalls).Resize(maxKeepAliveBatch/2))
}

// A client logs in again after the error for an invalid token, but gives up after a denial.
func TestPasswords_AChangeDuringALargeRequestIsReportedAsAnInvalidToken(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{})
	c.addAlice()
	conn := c.dialWithoutCertificate(0)
	token, err := logIn(c.ctx, conn, "alice", "secret")
	require.NoError(t, err)
	const method = pb.KV_Put_FullMethodName
	put, err := conn.NewStream(c.withToken(token), &grpc.StreamDesc{}, method)
	require.NoError(t, err)
	nettest.Eventually(t, "the put begins", func() bool { return c.ports[0].meters[method].started.Load() > 0 })

	require.NoError(t, c.root.Admin().SetPassword(c.ctx, "alice", "secret"))
	require.NoError(t, put.SendMsg(&pb.PutRequest{Key: []byte("a/1"), Value: make([]byte, 2*admission.SmallBytes)}))
	require.ErrorIs(t, put.RecvMsg(new(pb.PutResponse)), rpctypes.ErrGRPCInvalidAuthToken)
}

func TestWatch_OnlyAChangeOfItsUsersReadableKeysSchedulesAllWatchers(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{})
	c.addAlice()
	port := c.ports[0]
	view, err := port.linearizableView(c.ctx)
	require.NoError(t, err)
	defer view.Release()
	account := port.cfg.Gate.Open("alice", &net.TCPAddr{}, func() bool { return true })
	defer account.Close()
	ws := &watchStream{server: port, caller: &caller{user: "alice"}, consumer: port.cfg.Watchers.Open(account),
		watchers: map[int64]*watcher{}}
	defer ws.close()
	require.Empty(t, ws.admit(newWatcher(watchAlicesKey), watchAlicesKey, view, view.MVCC()))
	ws.consumer.PollSpans(1)

	schedules := func(change command.UserChange) bool {
		policy, err := ws.policy.Apply("root", change)
		require.NoError(t, err)
		ws.commit(&round{queue: &ws.ready, policy: policy})
		polled, _ := ws.consumer.PollSpans(1)
		return len(polled) > 0
	}
	require.False(t, schedules(command.AddUser{Name: "bob"}))
	require.False(t, schedules(command.SetToken{User: "alice"}))
	require.False(t, schedules(command.GrantRole{User: "alice", Grant: command.Grant{Role: command.RoleRead, Prefix: "a/"}}))
	require.True(t, schedules(command.GrantRole{User: "alice", Grant: command.Grant{Role: command.RoleRead, Prefix: "b/"}}))
	require.True(t, schedules(command.RemoveUser{Name: "alice"}))
}

func TestRequiredIdentity_AClientWithoutACertificateMustLogIn(t *testing.T) {
	t.Parallel()
	const slots = 16
	c := newCluster(t, 1, guard.Limits{Connections: slots}, func(cfg *server.Config) { cfg.TLS.ValidateService = true })
	conn := c.dialWithoutCertificate(0)
	getsOnlyHealthChecks := func() {
		require.ErrorIs(t, putAs(c.ctx, conn, "k"), rpctypes.ErrGRPCUserEmpty)
		_, err := pb.NewAuthClient(conn).AuthStatus(c.ctx, &pb.AuthStatusRequest{})
		require.ErrorIs(t, err, rpctypes.ErrGRPCUserEmpty)
		require.Zero(t, c.watch(conn).create(watchAlicesKey).Header.Revision)
		_, err = health.NewHealthClient(conn).Check(c.ctx, &health.HealthCheckRequest{})
		require.NoError(t, err)
	}
	getsOnlyHealthChecks()
	require.ErrorIs(t, putAs(c.withToken("abc.1"), conn, "k"), rpctypes.ErrGRPCUserEmpty)
	c.addAlice()
	require.NoError(t, c.root.Admin().AddUser(c.ctx, command.Anonymous))
	require.NoError(t, c.root.Admin().GrantRole(c.ctx, command.Anonymous, command.Grant{Role: command.RoleWrite}))
	getsOnlyHealthChecks()

	// The oldest idle connection would be the first to be displaced, if it had not logged in.
	_, err := logIn(c.ctx, conn, "alice", "secret")
	require.NoError(t, err)
	for range 2 * slots {
		_, _ = health.NewHealthClient(c.dialWithoutCertificate(0)).Check(c.ctx, &health.HealthCheckRequest{}) // it may be displaced at once
	}
	require.NotZero(t, c.ports[0].cfg.Slots.Stats().Displaced)
	require.Equal(t, 1, c.connectionsWithSessions(0))
	require.NoError(t, conn.Close())
	nettest.Eventually(t, "the session ends with its connection", func() bool { return c.connectionsWithSessions(0) == 0 })
}

func (c *cluster) connectionsWithSessions(node int) int {
	all := &c.ports[node].sessions
	all.mu.Lock()
	defer all.mu.Unlock()
	return len(all.byConn)
}
