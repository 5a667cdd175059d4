package etcd

import (
	"path"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// activateAlarm stands for the calls of Alarm that have the action ACTIVATE.
const activateAlarm = pb.Maintenance_Alarm_FullMethodName + " with ACTIVATE"

// alternatives lists the calls of etcd's API that this server does not implement, each with the
// alternative for an operator.
var alternatives = map[string]string{
	pb.Maintenance_Downgrade_FullMethodName: "to return to an older release, use arakoon restore with a backup from before the upgrade",
	activateAlarm:                           "to stop the updates of a user, run arakoon user role --revoke USER write PREFIX (NOSPACE is raised and cleared automatically)",
}

// unsupported returns the error for a call that this server does not implement. method is the full
// name that the client sent, and may be arbitrary text.
func (s *Server) unsupported(method string) error {
	if next, known := alternatives[method]; known {
		return status.Errorf(codes.Unimplemented, "arakoon: %s is not supported. Next: %s", path.Base(method), next)
	}
	return status.Errorf(codes.Unimplemented, "arakoon: the method %.200q is unknown. Next: use a call of the API of etcd %s", method, Version)
}

// serveUnknown serves the methods that are not in the methodTable. Server.clientError adds the text.
func serveUnknown(any, grpc.ServerStream) error { return status.Error(codes.Unimplemented, "") }
