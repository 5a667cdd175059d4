package etcd

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	electionpb "go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	lockpb "go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

// lockClient is a connection to the Lock and Election services.
type lockClient struct {
	*cluster
	conn *grpc.ClientConn
}

// lockCall is a Lock call in flight.
type lockCall struct {
	cancel   func()
	done     chan struct{}
	response *lockpb.LockResponse
	err      error
}

func (call *lockCall) wait() error {
	<-call.done
	return call.err
}

func (l lockClient) grant() int64 {
	granted, err := pb.NewLeaseClient(l.conn).LeaseGrant(l.ctx, &pb.LeaseGrantRequest{TTL: 600})
	require.NoError(l.t, err)
	return granted.ID
}

func (l lockClient) start(name string, lease int64) *lockCall {
	ctx, cancel := context.WithCancel(l.ctx)
	call := &lockCall{cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(call.done)
		call.response, call.err = lockpb.NewLockClient(l.conn).Lock(ctx, &lockpb.LockRequest{Name: []byte(name), Lease: lease})
	}()
	return call
}

func (l lockClient) lock(name string, lease int64) *lockpb.LockResponse {
	call := l.start(name, lease)
	require.NoError(l.t, call.wait())
	return call.response
}

func (l lockClient) unlock(held *lockpb.LockResponse) {
	_, err := lockpb.NewLockClient(l.conn).Unlock(l.ctx, &lockpb.UnlockRequest{Key: held.Key})
	require.NoError(l.t, err)
}

func (l lockClient) queueLength(name string) int64 {
	got, err := pb.NewKVClient(l.conn).Range(l.ctx, &pb.RangeRequest{Key: []byte(name + "/"), RangeEnd: []byte(name + "0"), CountOnly: true})
	require.NoError(l.t, err)
	return got.Count
}

// awaitWaiters waits until exactly n Lock and Campaign calls are in progress, and all of them wait.
func (c *cluster) awaitWaiters(n int) {
	c.t.Helper()
	nettest.Eventually(c.t, fmt.Sprint(n, " calls wait"), func() bool {
		var active, watchers int
		for _, port := range c.ports {
			active += int(port.waiters.active.Load())
			watchers += port.Stats().Watchers
		}
		return active == n && watchers == 2*n
	})
}

func requireUnknown(t *testing.T, err error, message string) {
	t.Helper()
	require.EqualError(t, err, status.Error(codes.Unknown, message).Error())
}

func TestLock(t *testing.T) {
	t.Parallel()
	// The shortest TTL is two lease periods, and must be below the default TTL of a lock.
	c := newCluster(t, 1, guard.Limits{}, func(cfg *server.Config) { cfg.LeasePeriod = 29 * time.Second })
	l := lockClient{c, c.dial(0, "root")}
	l.responsesMatchEtcd()
	l.waitersWinInOrderOrLeave()
	l.repeatedCallsKeepTheirKey()
	l.eachHandoverHasOneWinner()
	l.electionsCanBeObserved()
	l.waiterWithoutRoleDoesNotWin()
}

func (l lockClient) responsesMatchEtcd() {
	t := l.t
	lease := l.grant()
	held := l.lock("a", lease)
	require.Equal(t, fmt.Sprintf("a/%x", lease), string(held.Key))
	require.Equal(t, held.Header.Revision, l.lock("a", lease).Header.Revision, "a repeated call wrote the key")
	requireUnknown(t, l.start("a", 77).wait(), "etcdserver: requested lease not found")

	var granted int64
	_, err := fmt.Sscanf(string(l.lock("b", 0).Key), "b/%x", &granted)
	require.NoError(t, err)
	left, err := pb.NewLeaseClient(l.conn).LeaseTimeToLive(l.ctx, &pb.LeaseTimeToLiveRequest{ID: granted})
	require.NoError(t, err)
	require.EqualValues(t, 60, left.GrantedTTL)
}

func (l lockClient) waitersWinInOrderOrLeave() {
	t := l.t
	held := l.lock("queue", l.grant())
	var leases []int64
	var calls []*lockCall
	for i := range 5 {
		leases = append(leases, l.grant())
		calls = append(calls, l.start("queue", leases[i]))
		l.awaitWaiters(i + 1)
	}
	calls[0].cancel()
	_, err := pb.NewLeaseClient(l.conn).LeaseRevoke(l.ctx, &pb.LeaseRevokeRequest{ID: leases[1]})
	require.NoError(t, err)
	require.ErrorIs(t, calls[1].wait(), errSessionExpired)
	l.unlock(&lockpb.LockResponse{Key: fmt.Appendf(nil, "queue/%x", leases[2])})
	require.ErrorIs(t, calls[2].wait(), errSessionExpired)
	l.awaitWaiters(2)
	require.EqualValues(t, 3, l.queueLength("queue"))

	_, err = pb.NewKVClient(l.conn).Compact(l.ctx, &pb.CompactionRequest{Revision: l.put(l.conn, "k", "v")})
	require.NoError(t, err)
	l.unlock(held)
	require.NoError(t, calls[3].wait())
	l.awaitWaiters(1)
	l.unlock(calls[3].response)
	require.NoError(t, calls[4].wait())
}

func (l lockClient) repeatedCallsKeepTheirKey() {
	held := l.lock("repeat", l.grant())
	lease := l.grant()
	older := l.start("repeat", lease)
	l.awaitWaiters(1)
	newer := l.start("repeat", lease)
	l.awaitWaiters(2)
	older.cancel()
	l.awaitWaiters(1)
	l.unlock(held)
	require.NoError(l.t, newer.wait())
}

func (l lockClient) eachHandoverHasOneWinner() {
	const waiters = 50
	held := l.lock("many", l.grant())
	winners := make(chan *lockCall, waiters)
	for range waiters {
		call := l.start("many", 0)
		go func() {
			<-call.done
			winners <- call
		}()
	}
	l.awaitWaiters(waiters)
	for remaining := waiters - 1; remaining >= 0; remaining-- {
		l.unlock(held)
		call := <-winners
		require.NoError(l.t, call.err)
		require.EqualValues(l.t, remaining, l.ports[0].waiters.active.Load())
		held = call.response
	}
}

func (l lockClient) electionsCanBeObserved() {
	t := l.t
	ctx, cancel := context.WithCancel(l.ctx)
	defer cancel()
	election := electionpb.NewElectionClient(l.conn)
	name := &electionpb.LeaderRequest{Name: []byte("e")}
	_, err := election.Leader(ctx, name)
	require.ErrorIs(t, err, errNoneElected)
	_, err = election.Resign(ctx, &electionpb.ResignRequest{})
	require.ErrorIs(t, err, errNoLeaderField)

	first, err := election.Campaign(ctx, &electionpb.CampaignRequest{Name: name.Name, Lease: l.grant(), Value: []byte("1")})
	require.NoError(t, err)
	large := strings.Repeat("v", 1<<20)
	second := make(chan error, 1)
	request := &electionpb.CampaignRequest{Name: name.Name, Lease: l.grant(), Value: []byte(large)}
	go func() {
		_, err := election.Campaign(ctx, request)
		second <- err
	}()
	l.awaitWaiters(1)
	nettest.Eventually(t, "the waiting call holds no memory", func() bool { return l.heldMemory() == 0 })

	observed, err := election.Observe(ctx, name)
	require.NoError(t, err)
	expect := func(value string) {
		t.Helper()
		response, err := observed.Recv()
		require.NoError(t, err)
		require.Equal(t, value, string(response.Kv.Value))
	}
	expect("1")
	for _, value := range []string{"2", "3"} {
		_, err = election.Proclaim(ctx, &electionpb.ProclaimRequest{Leader: first.Leader, Value: []byte(value)})
		require.NoError(t, err)
	}
	_, err = election.Resign(ctx, &electionpb.ResignRequest{Leader: first.Leader})
	require.NoError(t, err)
	require.NoError(t, <-second)
	expect("2")
	expect("3")
	expect(large)
	_, err = election.Proclaim(ctx, &electionpb.ProclaimRequest{Leader: first.Leader})
	require.ErrorIs(t, err, errNotElected)
	leader, err := election.Leader(ctx, name)
	require.NoError(t, err)
	require.Equal(t, request.Lease, leader.Kv.Lease)
}

func (l lockClient) heldMemory() (bytes int64) {
	for _, pool := range l.ports[0].cfg.Gate.Stats() {
		if strings.Contains(pool.Name, "request") || strings.Contains(pool.Name, "response") {
			bytes += pool.Held
		}
	}
	return bytes
}

func (l lockClient) waiterWithoutRoleDoesNotWin() {
	t := l.t
	write := command.Grant{Role: command.RoleWrite, Prefix: "hers/"}
	require.NoError(t, l.root.Admin().AddUser(l.ctx, "root"))
	require.NoError(t, l.root.Admin().AddUser(l.ctx, "alice"))
	require.NoError(t, l.root.Admin().GrantRole(l.ctx, "alice", write))
	require.NoError(t, l.root.Admin().GrantRole(l.ctx, "alice", command.Grant{Role: command.RoleRead, Prefix: "hers"}))
	alice := lockClient{l.cluster, l.dial(0, "alice")}
	requireUnknown(t, alice.start("his", alice.grant()).wait(), "etcdserver: permission denied")

	l.lock("hers", l.grant())
	call := alice.start("hers", alice.grant())
	l.awaitWaiters(1)
	require.NoError(t, l.root.Admin().RevokeRole(l.ctx, "alice", write))
	requireUnknown(t, call.wait(), "etcdserver: permission denied")
}

// drainObserver is a Port that calls drained at the end of Drain.
type drainObserver struct {
	*Server
	drained func(port *Server, took time.Duration)
}

func (d drainObserver) Drain() {
	began := time.Now()
	d.Server.Drain()
	d.drained(d.Server, time.Since(began))
}

func TestLock_StoppingNodeWithdrawsItsWaiters(t *testing.T) {
	t.Parallel()
	var ended *lockCall
	// A stopping node waits only for a limited time, which a busy machine can exceed. The test therefore
	// holds up the rest of the shutdown until the call has ended.
	drained := func(port *Server, took time.Duration) {
		require.True(t, port.waiters.active.Load() == 0 || took >= drainTime, "Drain must wait for the withdrawals")
		<-ended.done
	}
	c := newCluster(t, 3, guard.Limits{}, func(cfg *server.Config) {
		start := cfg.Etcd
		cfg.Etcd = func(cfg backend.Config, node backend.Node, listeners []net.Listener) backend.Port {
			return drainObserver{start(cfg, node, listeners).(*Server), drained}
		}
	})
	master, follower := c.roles()
	stopping := lockClient{c, c.dial(master, "root")}
	l := lockClient{c, c.dial(follower, "root")}
	held := l.lock("a", l.grant())
	ended = stopping.start("a", l.grant())
	c.awaitWaiters(1)
	surviving := l.start("a", l.grant())
	c.awaitWaiters(2)
	require.NoError(t, c.servers[master].Stop(c.ctx))
	c.awaitMaster()
	require.ErrorIs(t, ended.wait(), rpctypes.ErrGRPCStopped)
	require.EqualValues(t, 2, l.queueLength("a"))
	l.unlock(held)
	require.NoError(t, surviving.wait())
}
