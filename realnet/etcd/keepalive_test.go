package etcd

import (
	"context"
	"io"
	"net"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
)

// gatheringNode passes no call to the event loop before it has a given number of them.
type gatheringNode struct {
	backend.Node
	missing int
	held    []func() error
}

func (n *gatheringNode) CallReplica(call func(*replica.Replica, core.Time, any), done func(replica.Response)) error {
	n.held = append(n.held, func() error { return n.Node.CallReplica(call, done) })
	n.missing--
	for ; n.missing <= 0 && len(n.held) > 0; n.held = n.held[1:] {
		if err := n.held[0](); err != nil {
			return err
		}
	}
	return nil
}

// recordingStream is a keep-alive stream that records the lease IDs of its responses.
type recordingStream struct {
	pb.Lease_LeaseKeepAliveServer
	ctx context.Context
	ids []int64
	// sending is called for each response.
	sending func()
}

func (s *recordingStream) Context() context.Context { return s.ctx }

func (s *recordingStream) Send(r *pb.LeaseKeepAliveResponse) error {
	s.sending()
	s.ids = append(s.ids, r.ID)
	return nil
}

// Limit: Keep-alives of one stream in flight
func TestKeepAlive_WaitingRequestsShareARoundTripWithinTheClientsShare(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, guard.Limits{})
	_, follower := c.roles()
	port := c.ports[follower]
	account := port.cfg.Gate.Open("root", &net.TCPAddr{}, func() bool { return true })
	defer account.Close()
	ctx := context.WithValue(c.ctx, callerKey{}, &caller{account: account, user: "root"})
	cfg := port.cfg
	cfg.EnableEtcd = false
	serves := func(batch int) {
		waiting := make(chan int64, maxKeepAliveBatch)
		want := []int64{1}
		for id := range int64(maxKeepAliveBatch) {
			waiting <- 2 + id
			want = append(want, 2+id)
		}
		before := c.pool(follower, "queued_calls").Held
		stream := &recordingStream{ctx: ctx, sending: func() {
			require.Equal(t, before, c.pool(follower, "queued_calls").Held, "a client that does not read would keep the claim")
		}}
		server := &Server{cfg: cfg, node: &gatheringNode{Node: port.node, missing: batch}}
		require.NoError(t, server.keepAlive(stream, 1, waiting))
		require.Equal(t, want[:batch], stream.ids)
	}
	serves(maxKeepAliveBatch)
	for account.NewClaim(admission.QueuedCalls).Resize(1) {
	}
	serves(1)
}

func TestKeepAlive_RespondsInOrderUpToTheFirstDenial(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{})
	c.addAlice()
	alice := pb.NewLeaseClient(c.dial(0, "alice"))
	const leases, foreign = 10, 99
	for id := range int64(leases) {
		_, err := alice.LeaseGrant(c.ctx, &pb.LeaseGrantRequest{ID: 1 + id, TTL: 600 + id})
		require.NoError(t, err)
	}
	_, err := pb.NewLeaseClient(c.dial(0, "root")).LeaseGrant(c.ctx, &pb.LeaseGrantRequest{ID: foreign, TTL: 600})
	require.NoError(t, err)
	for last, wantErr := range map[int64]error{0: io.EOF, foreign: rpctypes.ErrGRPCPermissionDenied} {
		stream, err := alice.LeaseKeepAlive(c.ctx)
		require.NoError(t, err)
		const requests = 2 * maxKeepAliveBatch
		for i := range int64(requests) {
			require.NoError(t, stream.Send(&pb.LeaseKeepAliveRequest{ID: 1 + i%leases}))
		}
		if last != 0 {
			require.NoError(t, stream.Send(&pb.LeaseKeepAliveRequest{ID: last}))
		}
		require.NoError(t, stream.CloseSend())
		for i := range int64(requests) {
			response, err := stream.Recv()
			require.NoError(t, err)
			require.Equal(t, []int64{1 + i%leases, 600 + i%leases}, []int64{response.ID, response.TTL})
		}
		_, err = stream.Recv()
		require.ErrorIs(t, err, wantErr)
	}
	c.awaitAllReleased(0)
}
