package etcd

import (
	"context"
	"path"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// etcdMethods returns the full names of all calls of etcd's API.
func etcdMethods() (methods []string) {
	for _, service := range []grpc.ServiceDesc{pb.KV_ServiceDesc, pb.Watch_ServiceDesc, pb.Lease_ServiceDesc, pb.Cluster_ServiceDesc,
		pb.Maintenance_ServiceDesc, pb.Auth_ServiceDesc, v3lockpb.Lock_ServiceDesc, v3electionpb.Election_ServiceDesc} {
		for _, m := range service.Methods {
			methods = append(methods, "/"+service.ServiceName+"/"+m.MethodName)
		}
		for _, m := range service.Streams {
			methods = append(methods, "/"+service.ServiceName+"/"+m.StreamName)
		}
	}
	return methods
}

// callAny sends a minimal request to a method of any kind, and returns the status of the first response.
func (c *cluster) callAny(conn *grpc.ClientConn, method string) *status.Status {
	ctx, cancel := context.WithCancel(c.ctx)
	defer cancel()
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, method)
	require.NoError(c.t, err)
	var request any = &emptypb.Empty{}
	switch method { // these calls would wait if the request were empty
	case pb.Watch_Watch_FullMethodName:
		request = &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{}}}
	case v3electionpb.Election_Campaign_FullMethodName:
		request = &v3electionpb.CampaignRequest{Name: []byte("election")}
	case v3electionpb.Election_Observe_FullMethodName:
		request = &v3electionpb.LeaderRequest{Name: []byte("election")}
	}
	_ = stream.SendMsg(request) // RecvMsg returns the status
	require.NoError(c.t, stream.CloseSend())
	return status.Convert(stream.RecvMsg(&emptypb.Empty{}))
}

func TestEveryCallIsImplementedOrNamesItsAlternative(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{})
	conn := c.dial(0, "root")
	for _, method := range etcdMethods() {
		got := c.callAny(conn, method)
		next, missing := alternatives[method]
		assert.Equal(t, missing, got.Code() == codes.Unimplemented, "%s: %v", method, got)
		if missing {
			assert.Equal(t, "arakoon: "+path.Base(method)+" is not supported. Next: "+next, got.Message())
		}
	}

	_, err := pb.NewMaintenanceClient(conn).Alarm(c.ctx, &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE})
	assert.Equal(t, codes.Unimplemented, status.Code(err))
	assert.ErrorContains(t, err, "Alarm with ACTIVATE is not supported. Next: ")

	got := c.callAny(conn, "/a.Service/"+strings.Repeat("x", 1000))
	assert.Equal(t, codes.Unimplemented, got.Code())
	assert.Contains(t, got.Message(), `the method "/a.Service/xxx`)
	assert.Less(t, len(got.Message()), 300)
}
