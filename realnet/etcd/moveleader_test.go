package etcd

import (
	"slices"
	"sync"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

func (c *cluster) listedID(name string) uint64 {
	return c.ports[0].node.Status().Members.ListedIDOf(name)
}

// leadershipMoves needs a cluster with users, in which only root is an admin.
func (c *cluster) leadershipMoves(conns []*grpc.ClientConn) {
	move := func(conn *grpc.ClientConn, to string) error {
		_, err := pb.NewMaintenanceClient(conn).MoveLeader(c.ctx, &pb.MoveLeaderRequest{TargetID: c.listedID(to)})
		return err
	}
	// A master postpones a transfer until it has led for a lease period.
	end := c.clock.Now().Add(nettest.LeasePeriod)
	c.await("a lease period has passed", func() bool { return c.clock.Now() >= end })
	master, follower := c.roles()
	// The successor must have responded to a recent heartbeat. It has if it acknowledges a later update.
	c.put(conns[master], "k", "v")
	applied := c.servers[master].Reads().Applied()
	nettest.Eventually(c.t, "the followers have responded", func() bool {
		return !slices.ContainsFunc(c.servers[master].Status().Protocol.LastKnown, func(n replica.NodeInstance) bool {
			return n.Instance < applied
		})
	})
	successor := c.nodes[follower].Name
	require.ErrorIs(c.t, move(c.dial(master, "alice"), successor), rpctypes.ErrGRPCPermissionDenied)
	require.ErrorIs(c.t, move(conns[follower], successor), rpctypes.ErrGRPCNotLeader)
	require.ErrorIs(c.t, move(conns[master], "nobody"), rpctypes.ErrGRPCBadLeaderTransferee)
	require.ErrorIs(c.t, move(conns[master], ""), rpctypes.ErrGRPCBadLeaderTransferee)
	require.NoError(c.t, move(conns[master], c.nodes[master].Name))
	require.True(c.t, c.servers[master].Leased())

	seen := c.servers[master].Status().MastersSeen
	errs := make([]error, 3)
	var callers sync.WaitGroup
	for i := range errs {
		callers.Go(func() { errs[i] = move(conns[master], successor) })
	}
	callers.Wait()
	require.Contains(c.t, errs, nil)
	for _, err := range errs {
		require.Contains(c.t, []codes.Code{codes.OK, codes.FailedPrecondition}, status.Code(err), "%v", err)
	}
	c.awaitMaster()
	master, _ = c.roles()
	require.Equal(c.t, follower, master)
	nettest.Eventually(c.t, "the change is counted", func() bool { return c.servers[(master+2)%3].Status().MastersSeen > seen })
}

// hashesAgree needs a cluster with users, in which only root is an admin.
func (c *cluster) hashesAgree(conns []*grpc.ClientConn) {
	_, err := pb.NewMaintenanceClient(c.dial(0, "alice")).Hash(c.ctx, &pb.HashRequest{})
	require.ErrorIs(c.t, err, rpctypes.ErrGRPCPermissionDenied)
	hash := func(conn *grpc.ClientConn) uint32 {
		_, err := pb.NewKVClient(conn).Range(c.ctx, &pb.RangeRequest{Key: []byte("k")}) // waits for the node to catch up
		require.NoError(c.t, err)
		response, err := pb.NewMaintenanceClient(conn).Hash(c.ctx, &pb.HashRequest{})
		require.NoError(c.t, err)
		return response.Hash
	}
	before := hash(conns[0])
	c.put(conns[0], "hashed", "v")
	require.NotEqual(c.t, before, hash(conns[0]))
	require.Equal(c.t, hash(conns[0]), hash(conns[1]))
}
