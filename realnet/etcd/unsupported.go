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

	pb.Auth_AuthEnable_FullMethodName:           "arakoon user add NAME (access control begins with the first user)",
	pb.Auth_AuthDisable_FullMethodName:          `to admit unidentified clients, run arakoon user add anonymous and arakoon user role anonymous write "", and set tls_service_validate_peer = false`,
	pb.Auth_UserAdd_FullMethodName:              "arakoon user add NAME",
	pb.Auth_UserGet_FullMethodName:              "arakoon user list",
	pb.Auth_UserList_FullMethodName:             "arakoon user list",
	pb.Auth_UserDelete_FullMethodName:           "arakoon user remove NAME",
	pb.Auth_UserChangePassword_FullMethodName:   "arakoon user passwd NAME",
	pb.Auth_UserGrantRole_FullMethodName:        grantRole,
	pb.Auth_UserRevokeRole_FullMethodName:       revokeRole,
	pb.Auth_RoleAdd_FullMethodName:              grantRole + fixedRoles,
	pb.Auth_RoleGet_FullMethodName:              "arakoon user list" + fixedRoles,
	pb.Auth_RoleList_FullMethodName:             "arakoon user list" + fixedRoles,
	pb.Auth_RoleDelete_FullMethodName:           revokeRole + fixedRoles,
	pb.Auth_RoleGrantPermission_FullMethodName:  grantRole + fixedRoles,
	pb.Auth_RoleRevokePermission_FullMethodName: revokeRole + fixedRoles,
}

const (
	grantRole  = "arakoon user role USER read|write|admin PREFIX"
	revokeRole = "arakoon user role --revoke USER read|write|admin PREFIX"
	fixedRoles = " (the roles are fixed, and are granted to a user on a prefix)"
)

// unsupported returns the error for a call that this server does not implement. method is the full
// name that the client sent, and may be arbitrary text.
func (s *Server) unsupported(method string) error {
	if next, known := alternatives[method]; known {
		next = s.advise(next)
		return status.Errorf(codes.Unimplemented, "arakoon: %s is not supported. Next: %s", path.Base(method), next)
	}
	return status.Errorf(codes.Unimplemented, "arakoon: the method %.200q is unknown. Next: use a call of the API of etcd %s", method, Version)
}

// serveUnknown serves the methods that are not in the methodTable. Server.clientError adds the text.
func serveUnknown(any, grpc.ServerStream) error { return status.Error(codes.Unimplemented, "") }
