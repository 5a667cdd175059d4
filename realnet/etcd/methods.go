package etcd

import (
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/etcdserverpb/gw"
	electionpb "go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	electiongw "go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb/gw"
	lockpb "go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	lockgw "go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb/gw"
	"google.golang.org/grpc"
	health "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/gateway"
)

// service is one of etcd's services, in its generated forms for gRPC and for JSON.
type service struct {
	desc   *grpc.ServiceDesc
	routes gateway.Routes
}

// services lists the services of the port. Each of their calls is served by the method of Server that
// has the same name.
var services = []service{
	{&pb.KV_ServiceDesc, gateway.RoutesOf(gw.RegisterKVHandlerClient, pb.NewKVClient)},
	{&pb.Watch_ServiceDesc, gateway.RoutesOf(gw.RegisterWatchHandlerClient, pb.NewWatchClient)},
	{&pb.Lease_ServiceDesc, gateway.RoutesOf(gw.RegisterLeaseHandlerClient, pb.NewLeaseClient)},
	{&pb.Cluster_ServiceDesc, gateway.RoutesOf(gw.RegisterClusterHandlerClient, pb.NewClusterClient)},
	{&pb.Maintenance_ServiceDesc, gateway.RoutesOf(gw.RegisterMaintenanceHandlerClient, pb.NewMaintenanceClient)},
	{&pb.Auth_ServiceDesc, gateway.RoutesOf(gw.RegisterAuthHandlerClient, pb.NewAuthClient)},
	{&lockpb.Lock_ServiceDesc, gateway.RoutesOf(lockgw.RegisterLockHandlerClient, lockpb.NewLockClient)},
	{&electionpb.Election_ServiceDesc,
		gateway.RoutesOf(electiongw.RegisterElectionHandlerClient, electionpb.NewElectionClient)},
}

// The generated handlers convert the Server to these interfaces at run time.
var _ interface {
	pb.KVServer
	pb.WatchServer
	pb.LeaseServer
	pb.ClusterServer
	pb.MaintenanceServer
	pb.AuthServer
	lockpb.LockServer
	electionpb.ElectionServer
} = (*Server)(nil)

// methodTable holds the handlers for both protocols, by full method name.
type methodTable map[string]grpc.StreamDesc

func (s *Server) newMethodTable() methodTable {
	table := methodTable{
		health.Health_Check_FullMethodName: unary(s.checkHealth),
		health.Health_List_FullMethodName:  unary(s.listHealth),
		health.Health_Watch_FullMethodName: {Handler: s.watchHealth, ServerStreams: true},
	}
	for _, service := range services {
		prefix := "/" + service.desc.ServiceName + "/"
		for _, m := range service.desc.Methods {
			table[prefix+m.MethodName] = unary(m.Handler)
		}
		for _, m := range service.desc.Streams {
			table[prefix+m.StreamName] = m
		}
	}
	return table
}

// unary converts the handler of a unary method to that of a stream with one request and one response.
func unary(handler grpc.MethodHandler) grpc.StreamDesc {
	return grpc.StreamDesc{Handler: func(server any, stream grpc.ServerStream) error {
		ctx := stream.Context()
		response, err := handler(server, ctx, stream.RecvMsg, nil)
		if err != nil {
			return err
		}
		return callerOf(ctx).respond(ctx, response.(proto.Message))
	}}
}

// lookup implements transport.Methods.
func (table methodTable) lookup(method string) grpc.StreamDesc {
	if desc, ok := table[method]; ok {
		return desc
	}
	return grpc.StreamDesc{Handler: serveUnknown, ClientStreams: true, ServerStreams: true}
}

// needsRole reports whether a method is denied to every caller without a role.
func needsRole(method string) bool {
	service, _, _ := strings.Cut(strings.TrimPrefix(method, "/"), "/")
	switch service {
	case pb.KV_ServiceDesc.ServiceName, pb.Watch_ServiceDesc.ServiceName, pb.Lease_ServiceDesc.ServiceName:
		return true
	case lockpb.Lock_ServiceDesc.ServiceName, electionpb.Election_ServiceDesc.ServiceName:
		return true
	default:
		return false
	}
}

// kindOf returns how long a call of method can stay open.
func kindOf(method string) admission.CallKind {
	switch method {
	case pb.Lease_LeaseKeepAlive_FullMethodName:
		return admission.KeepAliveCall
	case pb.Watch_Watch_FullMethodName, health.Health_Watch_FullMethodName, "/v3lockpb.Lock/Lock",
		"/v3electionpb.Election/Campaign", "/v3electionpb.Election/Observe":
		return admission.OpenEndedCall
	default:
		return admission.ShortCall
	}
}
