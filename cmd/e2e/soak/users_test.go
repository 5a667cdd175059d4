//go:build e2e && linux

package soak

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"
)

// managedKey is the key that the role of a managedUser may write.
const managedKey = workloadPrefix + "managed/key"

var errWrongAccess = errors.New("a change of a user did not take effect")

// managedUser is a user that an admin manages with etcd's calls. Its role and its password have the
// user's name. Each call goes to the next node, so a change must be in effect on the other nodes as
// soon as it has been acknowledged.
type managedUser struct {
	name          string
	admin, client *session
	token         string
}

func newManagedUser(client *session) *managedUser {
	admin := &session{endpoints: func() *endpoints { return client.endpoints().asAdmin() }, next: client.next + 1}
	return &managedUser{name: "managed-" + rand.Text(), admin: admin, client: client}
}

// runManagedUser takes a new user through its life, and checks its access after each change.
func runManagedUser(ctx context.Context, s *session) error {
	u := newManagedUser(s)
	for _, step := range []struct {
		change func(context.Context) error
		want   error // the result of a write after the change
	}{
		{u.create, rpctypes.ErrGRPCPermissionDenied},
		{u.grantPermission, nil},
		{u.revokePermission, rpctypes.ErrGRPCPermissionDenied},
		{u.grantPermission, nil},
		{u.deleteRole, rpctypes.ErrGRPCPermissionDenied},
		{u.deleteUser, rpctypes.ErrGRPCInvalidAuthToken},
	} {
		if err := step.change(ctx); err != nil {
			return err
		}
		if err := u.checkWrite(ctx, step.want); err != nil {
			return err
		}
	}
	return nil
}

// change makes one attempt of an admin's call. If the outcome is unknown, it returns errLapsed, and
// the user is abandoned. A repeated call would prove nothing, because the first attempt could still
// take effect after a later change.
func (u *managedUser) change(ctx context.Context, request func(context.Context) (any, error)) error {
	// This read finds a node that is running.
	err := u.admin.call(ctx, func(ctx context.Context) error {
		_, err := u.admin.AuthStatus(ctx, &pb.AuthStatusRequest{})
		return err
	})
	defer u.admin.disconnect()
	if err != nil {
		return err
	}
	attempt, cancel := context.WithTimeout(ctx, operationTimeout)
	defer cancel()
	_, err = request(attempt)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case transient(err):
		return errLapsed
	}
	return err
}

// create adds the user and its role, which permits nothing yet, and logs in.
func (u *managedUser) create(ctx context.Context) (err error) {
	for _, request := range []func(context.Context) (any, error){
		func(ctx context.Context) (any, error) {
			return u.admin.RoleAdd(ctx, &pb.AuthRoleAddRequest{Name: u.name})
		},
		func(ctx context.Context) (any, error) {
			return u.admin.UserAdd(ctx, &pb.AuthUserAddRequest{Name: u.name, Password: u.name})
		},
		func(ctx context.Context) (any, error) {
			return u.admin.UserGrantRole(ctx, &pb.AuthUserGrantRoleRequest{User: u.name, Role: u.name})
		},
	} {
		if err := u.change(ctx, request); err != nil {
			return err
		}
	}
	u.token, err = u.client.login(ctx, u.name, u.name)
	return err
}

func (u *managedUser) grantPermission(ctx context.Context) error {
	permission := &authpb.Permission{PermType: authpb.Permission_WRITE, Key: []byte(managedKey)}
	return u.change(ctx, func(ctx context.Context) (any, error) {
		return u.admin.RoleGrantPermission(ctx, &pb.AuthRoleGrantPermissionRequest{Name: u.name, Perm: permission})
	})
}

func (u *managedUser) revokePermission(ctx context.Context) error {
	return u.change(ctx, func(ctx context.Context) (any, error) {
		return u.admin.RoleRevokePermission(ctx, &pb.AuthRoleRevokePermissionRequest{Role: u.name, Key: []byte(managedKey)})
	})
}

func (u *managedUser) deleteRole(ctx context.Context) error {
	return u.change(ctx, func(ctx context.Context) (any, error) {
		return u.admin.RoleDelete(ctx, &pb.AuthRoleDeleteRequest{Role: u.name})
	})
}

func (u *managedUser) deleteUser(ctx context.Context) error {
	return u.change(ctx, func(ctx context.Context) (any, error) {
		return u.admin.UserDelete(ctx, &pb.AuthUserDeleteRequest{Name: u.name})
	})
}

// checkWrite returns an error unless a write with the user's token has the wanted result.
func (u *managedUser) checkWrite(ctx context.Context, want error) error {
	u.client.disconnect()
	ctx = metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, u.token)
	err := u.client.call(ctx, func(ctx context.Context) error {
		_, err := u.client.Put(ctx, &pb.PutRequest{Key: []byte(managedKey)})
		return err
	})
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case !errors.Is(err, want):
		return fmt.Errorf("%w: the error of a write by %s was %v instead of %v", errWrongAccess, u.name, err, want)
	}
	return nil
}
