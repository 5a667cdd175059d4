package wholeserver

import (
	"context"
	"errors"
	"slices"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/history"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/host"
)

// This file manages users and roles through etcd's Auth service.

const (
	namedRole = "reader"  // may at times read the etcd keys under dataPrefix
	visitor   = "visitor" // a user who is added and deleted, and has no credential
)

// predefinedRole is the name of guestRole in etcd's API.
const predefinedRole = "arakoon:read:" + dataPrefix

// authRefusals holds the errors of the Auth service that state why the users and roles do not permit a call.
var authRefusals = map[error]error{
	rpctypes.ErrUserAlreadyExist: auth.ErrUserExists, rpctypes.ErrUserNotFound: auth.ErrUserNotFound,
	rpctypes.ErrRoleAlreadyExist: auth.ErrRoleExists, rpctypes.ErrRoleNotFound: auth.ErrRoleNotFound,
	rpctypes.ErrRoleNotGranted: auth.ErrRoleNotGranted, rpctypes.ErrPermissionNotGranted: auth.ErrPermissionNotGranted,
}

// authRefusalOf returns the reason in the error of a call of the Auth service, or nil if err has none.
func authRefusalOf(err error) error {
	if known, ok := errors.AsType[rpctypes.EtcdError](rpctypes.Error(err)); ok {
		return authRefusals[known]
	}
	return nil
}

func isAuthCall(u command.Update) bool {
	_, ok := u.(command.AuthCall)
	return ok
}

// roleAdmin is an actor that uses the Auth service.
type roleAdmin struct {
	*actor
	service pb.AuthClient
	machine *host.Client
}

func newRoleAdmin(a *actor) *roleAdmin {
	cli := a.etcd(admin)
	return &roleAdmin{actor: a, service: pb.NewAuthClient(cli.ActiveConnection()), machine: a.w.host.MachineOf(cli)}
}

// randomChange returns a change that lets the guest at most read the keys under dataPrefix. It sets no password,
// because etcd's hash would take longer than the rest of the seed.
func (r *roleAdmin) randomChange() command.AuthCall {
	user := pick(r.actor, guest, guest, visitor)
	role := pick(r.actor, predefinedRole, namedRole)
	data := command.Permission{Key: dataPrefix, End: clientv3.GetPrefixRangeEnd(dataPrefix)}
	readData := data
	readData.Access = command.ReadAccess
	return pick(r.actor,
		command.AuthCall{Op: command.UserGrantRole, User: guest, Role: predefinedRole},
		command.AuthCall{Op: command.UserGrantRole, User: user, Role: role},
		command.AuthCall{Op: command.UserRevokeRole, User: user, Role: role},
		command.AuthCall{Op: command.RoleAdd, Role: namedRole},
		command.AuthCall{Op: command.RoleGrantPermission, Role: namedRole, Permission: readData},
		command.AuthCall{Op: command.RoleRevokePermission, Role: namedRole, Permission: data},
		command.AuthCall{Op: command.UserAdd, User: visitor, NoPassword: true},
		pick(r.actor,
			command.AuthCall{Op: command.RoleDelete, Role: namedRole},
			command.AuthCall{Op: command.UserDelete, User: visitor},
			command.AuthCall{Op: command.UserChangePassword, User: visitor},
			command.AuthCall{Op: command.AuthEnable}))
}

// change makes a random change, and records it for package history.
func (r *roleAdmin) change(ctx context.Context) error {
	change := r.randomChange()
	call := &history.Call{Update: change}
	begin := r.w.host.Now()
	end := r.machine.Begin(call)
	err := r.send(ctx, change)
	reason := authRefusalOf(err)
	end(func() {
		call.Err = err
		switch {
		case err == nil:
			call.Outcome = history.Answered
		case reason == nil && isRefusal(err): // a change with a reason may have failed in the log
			call.Outcome = history.Refused
		}
	})
	if reason != nil {
		r.observe(begin, linearizable, "the error "+err.Error(), func(s state) bool {
			failed := func(step *history.Step) bool { return call.Matches(step) && !step.Changed }
			return errors.Is(errorOf(s.Policy().Apply(admin, change)), reason) || s.executed(failed)
		})
	}
	return err
}

func (r *roleAdmin) send(ctx context.Context, c command.AuthCall) error {
	key := []byte(c.Permission.Key)
	end := []byte(c.Permission.End)
	switch s := r.service; c.Op {
	case command.UserAdd:
		options := &authpb.UserAddOptions{NoPassword: c.NoPassword}
		return errorOf(s.UserAdd(ctx, &pb.AuthUserAddRequest{Name: c.User, Options: options}))
	case command.UserDelete:
		return errorOf(s.UserDelete(ctx, &pb.AuthUserDeleteRequest{Name: c.User}))
	case command.UserChangePassword:
		return errorOf(s.UserChangePassword(ctx, &pb.AuthUserChangePasswordRequest{Name: c.User}))
	case command.UserGrantRole:
		return errorOf(s.UserGrantRole(ctx, &pb.AuthUserGrantRoleRequest{User: c.User, Role: c.Role}))
	case command.UserRevokeRole:
		return errorOf(s.UserRevokeRole(ctx, &pb.AuthUserRevokeRoleRequest{Name: c.User, Role: c.Role}))
	case command.RoleAdd:
		return errorOf(s.RoleAdd(ctx, &pb.AuthRoleAddRequest{Name: c.Role}))
	case command.RoleDelete:
		return errorOf(s.RoleDelete(ctx, &pb.AuthRoleDeleteRequest{Role: c.Role}))
	case command.RoleGrantPermission:
		permission := &authpb.Permission{PermType: authpb.Permission_READ, Key: key, RangeEnd: end}
		return errorOf(s.RoleGrantPermission(ctx, &pb.AuthRoleGrantPermissionRequest{Name: c.Role, Perm: permission}))
	case command.RoleRevokePermission:
		request := &pb.AuthRoleRevokePermissionRequest{Role: c.Role, Key: key, RangeEnd: end}
		return errorOf(s.RoleRevokePermission(ctx, request))
	default:
		return errorOf(s.AuthEnable(ctx, &pb.AuthEnableRequest{}))
	}
}

// inspect reads the users or the roles.
func (r *roleAdmin) inspect(ctx context.Context) error {
	switch r.IntN(4) {
	case 0:
		return errorOf(r.service.UserList(ctx, &pb.AuthUserListRequest{}))
	case 1:
		return errorOf(r.service.RoleList(ctx, &pb.AuthRoleListRequest{}))
	case 2:
		return errorOf(r.service.UserGet(ctx, &pb.AuthUserGetRequest{Name: pick(r.actor, guest, visitor)}))
	default:
		return errorOf(r.service.RoleGet(ctx, &pb.AuthRoleGetRequest{Role: pick(r.actor, predefinedRole, namedRole)}))
	}
}

// checkAuthResponse verifies a response, and returns false unless it belongs to a call of a roleAdmin.
func (v *verifier) checkAuthResponse(x *exchange, m message) bool {
	switch r := m.Message.(type) {
	case *pb.AuthUserAddResponse, *pb.AuthUserDeleteResponse, *pb.AuthUserChangePasswordResponse,
		*pb.AuthUserGrantRoleResponse, *pb.AuthUserRevokeRoleResponse, *pb.AuthRoleAddResponse, *pb.AuthRoleDeleteResponse,
		*pb.AuthRoleGrantPermissionResponse, *pb.AuthRoleRevokePermissionResponse, *pb.AuthEnableResponse:
		// Package history verifies that the change was executed during the call.
	case *pb.AuthUserListResponse:
		v.explain(x, m, linearizable, func(s state) bool {
			return slices.EqualFunc(s.Policy().EtcdUsers(), r.Users, func(u auth.EtcdUser, name string) bool { return u.Name == name })
		})
	case *pb.AuthRoleListResponse:
		v.explain(x, m, linearizable, func(s state) bool { return slices.Equal(s.Policy().Roles(), r.Roles) })
	case *pb.AuthUserGetResponse:
		v.explain(x, m, linearizable, func(s state) bool {
			roles, err := s.Policy().RolesOf(x.sent[0].Message.(*pb.AuthUserGetRequest).Name)
			return err == nil && slices.Equal(roles, r.Roles)
		})
	case *pb.AuthRoleGetResponse:
		v.explain(x, m, linearizable, func(s state) bool {
			permissions, err := s.Policy().Permissions(x.sent[0].Message.(*pb.AuthRoleGetRequest).Role)
			return err == nil && slices.EqualFunc(permissions, r.Perm, func(want command.Permission, got *authpb.Permission) bool {
				return got.PermType == authpb.Permission_READ && string(got.Key) == want.Key && string(got.RangeEnd) == want.End
			})
		})
	default:
		return false
	}
	return true
}

// checkAuthRefusal requires that the reason for which a user or a role was not returned is true. roleAdmin.change
// verifies the reasons for changes.
func (v *verifier) checkAuthRefusal(x *exchange, reason error) {
	switch r := x.sent[0].Message.(type) {
	case *pb.AuthUserGetRequest:
		v.explainError(x, linearizable, func(s state) bool { return errors.Is(errorOf(s.Policy().RolesOf(r.Name)), reason) })
	case *pb.AuthRoleGetRequest:
		v.explainError(x, linearizable, func(s state) bool { return errors.Is(errorOf(s.Policy().Permissions(r.Role)), reason) })
	}
}
