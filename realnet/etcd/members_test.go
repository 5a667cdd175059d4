package etcd

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// membersChangeThroughEveryNode needs a cluster with users, in which only root is an admin.
func (c *cluster) membersChangeThroughEveryNode(conns []*grpc.ClientConn) {
	add := &pb.MemberAddRequest{PeerURLs: []string{"https://192.0.2.1:2380"}, IsLearner: true}
	for i, conn := range conns {
		alice := pb.NewClusterClient(c.dial(i, "alice"))
		_, err := alice.MemberAdd(c.ctx, add)
		require.ErrorIs(c.t, err, rpctypes.ErrGRPCPermissionDenied)

		added, err := pb.NewClusterClient(conn).MemberAdd(c.ctx, add)
		require.NoError(c.t, err)
		id := added.Member.ID
		next := pb.NewClusterClient(conns[(i+1)%len(conns)])
		list, err := next.MemberList(c.ctx, &pb.MemberListRequest{Linearizable: true})
		require.NoError(c.t, err)
		require.Equal(c.t, fmt.Sprint(added.Member), fmt.Sprint(list.Members[len(conns)]))

		_, err = alice.MemberUpdate(c.ctx, &pb.MemberUpdateRequest{ID: id, PeerURLs: add.PeerURLs})
		require.ErrorIs(c.t, err, rpctypes.ErrGRPCPermissionDenied)
		_, err = alice.MemberPromote(c.ctx, &pb.MemberPromoteRequest{ID: id})
		require.ErrorIs(c.t, err, rpctypes.ErrGRPCPermissionDenied)
		_, err = alice.MemberRemove(c.ctx, &pb.MemberRemoveRequest{ID: id})
		require.ErrorIs(c.t, err, rpctypes.ErrGRPCPermissionDenied)

		removed, err := next.MemberRemove(c.ctx, &pb.MemberRemoveRequest{ID: id})
		require.NoError(c.t, err)
		require.Len(c.t, removed.Members, len(conns))
	}
}

// The cluster has no users, and its etcd port serves clients without a certificate. Its admin port does not.
func TestMembers_AChangeNeedsACertificateIfAnAdminRequestDoes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{})
	config := c.tlsOf("root")
	config.Certificates = nil
	conn, err := grpc.NewClient(c.address(0), grpc.WithNoProxy(),
		grpc.WithTransportCredentials(credentials.NewTLS(config)))
	require.NoError(t, err)
	defer conn.Close()
	anonymous := pb.NewClusterClient(conn)
	_, err = anonymous.MemberList(c.ctx, &pb.MemberListRequest{})
	require.NoError(t, err)

	add := &pb.MemberAddRequest{PeerURLs: []string{"https://192.0.2.1:2380"}}
	_, err = anonymous.MemberAdd(c.ctx, add)
	require.ErrorIs(t, err, rpctypes.ErrGRPCPermissionDenied)
	_, err = pb.NewClusterClient(c.dial(0, "root")).MemberAdd(c.ctx, add)
	require.NoError(t, err)
}
