package etcd

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// The calls in this file only convert messages. Package auth has their rules.

// AuthEnable turns access control on.
func (s *Server) AuthEnable(ctx context.Context, _ *pb.AuthEnableRequest) (*pb.AuthEnableResponse, error) {
	header, err := s.changeUsers(ctx, command.AuthCall{Op: command.AuthEnable}, nil)
	return &pb.AuthEnableResponse{Header: header}, err
}

// AuthDisable turns access control off, for both key spaces and for admin requests.
func (s *Server) AuthDisable(ctx context.Context, _ *pb.AuthDisableRequest) (*pb.AuthDisableResponse, error) {
	header, err := s.changeUsers(ctx, command.AuthCall{Op: command.AuthDisable}, nil)
	return &pb.AuthDisableResponse{Header: header}, err
}

// UserAdd adds a user without roles. As in etcd, HashedPassword is ignored, and an empty password is valid.
func (s *Server) UserAdd(ctx context.Context, r *pb.AuthUserAddRequest) (*pb.AuthUserAddResponse, error) {
	call := command.AuthCall{Op: command.UserAdd, User: r.Name, NoPassword: r.Options.GetNoPassword()}
	password := &r.Password
	if call.NoPassword {
		password = nil
	}
	header, err := s.changeUsers(ctx, call, password)
	return &pb.AuthUserAddResponse{Header: header}, err
}

// UserChangePassword sets a password, given either the password or its bcrypt hash. Without both, it removes the
// password.
func (s *Server) UserChangePassword(
	ctx context.Context, r *pb.AuthUserChangePasswordRequest,
) (*pb.AuthUserChangePasswordResponse, error) {
	call := command.AuthCall{Op: command.UserChangePassword, User: r.Name}
	password := &r.Password
	if r.Password == "" {
		password = nil
		call.Bcrypt = r.HashedPassword // if it is malformed, package auth refuses it
		if hash, err := base64.StdEncoding.DecodeString(r.HashedPassword); err == nil {
			call.Bcrypt = string(hash)
		}
	}
	header, err := s.changeUsers(ctx, call, password)
	return &pb.AuthUserChangePasswordResponse{Header: header}, err
}

// UserDelete removes a user. Unlike the arakoon command, it revokes no certificates.
func (s *Server) UserDelete(ctx context.Context, r *pb.AuthUserDeleteRequest) (*pb.AuthUserDeleteResponse, error) {
	header, err := s.changeUsers(ctx, command.AuthCall{Op: command.UserDelete, User: r.Name}, nil)
	return &pb.AuthUserDeleteResponse{Header: header}, err
}

// UserGrantRole gives a user a role, which may be a predefined one.
func (s *Server) UserGrantRole(ctx context.Context, r *pb.AuthUserGrantRoleRequest) (*pb.AuthUserGrantRoleResponse, error) {
	header, err := s.changeUsers(ctx, command.AuthCall{Op: command.UserGrantRole, User: r.User, Role: r.Role}, nil)
	return &pb.AuthUserGrantRoleResponse{Header: header}, err
}

// UserRevokeRole takes a role from a user.
func (s *Server) UserRevokeRole(ctx context.Context, r *pb.AuthUserRevokeRoleRequest) (*pb.AuthUserRevokeRoleResponse, error) {
	header, err := s.changeUsers(ctx, command.AuthCall{Op: command.UserRevokeRole, User: r.Name, Role: r.Role}, nil)
	return &pb.AuthUserRevokeRoleResponse{Header: header}, err
}

// RoleAdd creates a role without permissions.
func (s *Server) RoleAdd(ctx context.Context, r *pb.AuthRoleAddRequest) (*pb.AuthRoleAddResponse, error) {
	header, err := s.changeUsers(ctx, command.AuthCall{Op: command.RoleAdd, Role: r.Name}, nil)
	return &pb.AuthRoleAddResponse{Header: header}, err
}

// RoleDelete deletes a role, and takes it from all users.
func (s *Server) RoleDelete(ctx context.Context, r *pb.AuthRoleDeleteRequest) (*pb.AuthRoleDeleteResponse, error) {
	header, err := s.changeUsers(ctx, command.AuthCall{Op: command.RoleDelete, Role: r.Role}, nil)
	return &pb.AuthRoleDeleteResponse{Header: header}, err
}

// RoleGrantPermission adds a permission to a role, or replaces the permission on the same range.
func (s *Server) RoleGrantPermission(
	ctx context.Context, r *pb.AuthRoleGrantPermissionRequest,
) (*pb.AuthRoleGrantPermissionResponse, error) {
	if r.Perm == nil {
		_, err := s.policyForAdmin(ctx)
		return nil, cmp.Or(err, rpctypes.ErrGRPCPermissionNotGiven)
	}
	permission := command.Permission{Key: string(r.Perm.Key), End: string(r.Perm.RangeEnd)}
	if _, known := authpb.Permission_Type_name[int32(r.Perm.PermType)]; known {
		permission.Access = command.Access(r.Perm.PermType + 1)
	}
	call := command.AuthCall{Op: command.RoleGrantPermission, Role: r.Name, Permission: permission}
	header, err := s.changeUsers(ctx, call, nil)
	return &pb.AuthRoleGrantPermissionResponse{Header: header}, err
}

// RoleRevokePermission removes the permission with exactly the given range from a role.
func (s *Server) RoleRevokePermission(
	ctx context.Context, r *pb.AuthRoleRevokePermissionRequest,
) (*pb.AuthRoleRevokePermissionResponse, error) {
	permission := command.Permission{Key: string(r.Key), End: string(r.RangeEnd)}
	call := command.AuthCall{Op: command.RoleRevokePermission, Role: r.Role, Permission: permission}
	header, err := s.changeUsers(ctx, call, nil)
	return &pb.AuthRoleRevokePermissionResponse{Header: header}, err
}

// UserList returns the names of all users.
func (s *Server) UserList(ctx context.Context, _ *pb.AuthUserListRequest) (*pb.AuthUserListResponse, error) {
	policy, err := s.policyForAdmin(ctx)
	names := each(policy.EtcdUsers(), func(u auth.EtcdUser) string { return u.Name })
	return &pb.AuthUserListResponse{Header: s.localHeader(ctx), Users: names}, err
}

// RoleList returns the names of the roles that have been created.
func (s *Server) RoleList(ctx context.Context, _ *pb.AuthRoleListRequest) (*pb.AuthRoleListResponse, error) {
	policy, err := s.policyForAdmin(ctx)
	return &pb.AuthRoleListResponse{Header: s.localHeader(ctx), Roles: policy.Roles()}, err
}

// UserGet returns the roles of a user, to an admin or to that user.
func (s *Server) UserGet(ctx context.Context, r *pb.AuthUserGetRequest) (*pb.AuthUserGetResponse, error) {
	policy, err := s.policyForAdmin(ctx)
	if err != nil && (policy == nil || command.StoredName(r.Name) != callerOf(ctx).user) {
		return nil, err
	}
	roles, err := policy.RolesOf(r.Name)
	return &pb.AuthUserGetResponse{Header: s.localHeader(ctx), Roles: roles}, err
}

// RoleGet returns the permissions of a role, to an admin or to a user who has the role.
func (s *Server) RoleGet(ctx context.Context, r *pb.AuthRoleGetRequest) (*pb.AuthRoleGetResponse, error) {
	policy, err := s.policyForAdmin(ctx)
	if err != nil && !policy.Holds(callerOf(ctx).user, r.Role) {
		return nil, err
	}
	permissions, err := policy.Permissions(r.Role)
	converted := each(permissions, func(p command.Permission) *authpb.Permission {
		return &authpb.Permission{PermType: authpb.Permission_Type(p.Access - 1), Key: []byte(p.Key), RangeEnd: []byte(p.End)}
	})
	return &pb.AuthRoleGetResponse{Header: s.localHeader(ctx), Perm: converted}, err
}

// policyForAdmin returns the current policy, and an error unless the caller may manage users. The policy is nil if the
// caller could not be identified.
func (s *Server) policyForAdmin(ctx context.Context) (*auth.Policy, error) {
	view, err := s.view(ctx, false)
	if err != nil {
		return nil, err
	}
	defer view.Release()
	switch policy, c := view.Policy(), callerOf(ctx); {
	case policy == nil && s.cfg.InitialAdmin != "": // the first user of a new cluster is about to be added
		return nil, errStarting
	case policy.Open():
		return policy, nil

	case c.user != command.Anonymous && !policy.HasUser(c.user):
		return policy, auth.ErrUserNotFound
	default:
		return policy, policy.Require(c.user, command.Grant{Role: command.RoleAdmin})
	}
}

// changeUsers authorizes, executes and audits a call. If password is not nil, it first adds the hashes of that password.
func (s *Server) changeUsers(ctx context.Context, call command.AuthCall, password *string) (_ *pb.ResponseHeader, err error) {
	defer func() { s.audit(ctx, "etcdctl "+call.Op.String(), call.Arguments(), err) }()
	c := callerOf(ctx)
	policy, err := s.policyForAdmin(ctx)
	if err == nil && password != nil {
		err = c.addHashes(ctx, &call, *password)
	}
	if err == nil {
		// A call that fails in the current policy is kept out of the log.
		_, err = policy.Apply(c.user, call)
	}
	if err == nil {
		update := command.Encode(s.sign(ctx, call, policy.PasswordHash(c.user).Fingerprint()))
		_, err = s.propose(ctx, replica.Request{Update: update, NeedsVersion: command.AuthCallSince,
			Demand: kvstore.DemandOf(call, nil)})
	}
	refusal, refused := errors.AsType[*command.Error](err)
	switch {
	case errors.Is(err, replica.ErrOldVersion):
		return nil, status.Errorf(codes.FailedPrecondition, "arakoon: users and roles cannot be changed through etcd's API yet, because %v",
			advice.Explain(replica.ErrOldVersion))
	case refused && refusal.Code == command.CodeBadInput && authErrors[*refusal] == nil:
		return nil, status.Error(codes.InvalidArgument, "arakoon: "+refusal.Message)
	default:
		return s.localHeader(ctx), err
	}
}

// addHashes adds both hashes of a password to call. etcd's hash lets the password survive in a snapshot.
func (c *caller) addHashes(ctx context.Context, call *command.AuthCall, password string) error {
	var failure error
	_, err := c.hash(ctx, func() bool {
		var hash []byte
		if hash, failure = bcrypt.GenerateFromPassword([]byte(password), bcrypt.DefaultCost); failure == nil {
			call.Bcrypt = string(hash)
			call.Hash = completeHash(password)
		}
		return true
	})
	if failure != nil {
		return status.Error(codes.Unknown, failure.Error()) // as in etcd, a password may have 72 bytes
	}
	return err
}
