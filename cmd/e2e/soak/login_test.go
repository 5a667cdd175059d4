//go:build e2e && linux

package soak

import (
	"context"
	"errors"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"
)

const (
	// loginUser may write below loginWritePrefix and read below loginReadPrefix. Its requests also
	// carry the certificate of workloadUser, whose roles they must not get.
	loginUser        = "alice"
	loginPassword    = "correct horse"
	loginWritePrefix = workloadPrefix + "login/"
	loginReadPrefix  = "public/"
	// guessInterval is long, because each wrong password costs a node a slow hash.
	guessInterval = 2 * time.Second
)

var (
	errWrongRoles    = errors.New("a token does not have the roles of its user")
	errWrongPassword = errors.New("a wrong password was accepted")
)

func (s *session) login(ctx context.Context, user, password string) (token string, err error) {
	err = s.call(ctx, func(ctx context.Context) error {
		response, err := s.Authenticate(ctx, &pb.AuthenticateRequest{Name: user, Password: password})
		token = response.GetToken()
		return err
	})
	return token, err
}

// checkLogin logs in on one node, and checks the roles of the token on the next one.
func (s *session) checkLogin(ctx context.Context) error {
	token, err := s.login(ctx, loginUser, loginPassword)
	if err != nil {
		return err
	}
	s.disconnect()
	return s.checkRoles(ctx, token)
}

func (s *session) checkRoles(ctx context.Context, token string) error {
	ctx = metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, token)
	for _, probe := range []struct {
		op      *pb.RequestOp
		allowed bool
	}{
		{putOp(loginWritePrefix+"key", nil), true},
		{rangeOp(loginReadPrefix + "key"), true},
		{putOp(loginReadPrefix+"key", nil), false},
		{rangeOp(workloadPrefix + "key"), false},
	} {
		err := s.call(ctx, func(ctx context.Context) error {
			_, err := s.Txn(ctx, &pb.TxnRequest{Success: []*pb.RequestOp{probe.op}})
			return err
		})
		if err != nil && !errors.Is(err, rpctypes.ErrGRPCPermissionDenied) {
			return err
		}
		if allowed := err == nil; allowed != probe.allowed {
			return fmt.Errorf("%w: the error of %v was %v", errWrongRoles, probe.op, err)
		}
	}
	return nil
}

// checkRefused returns an error unless a login with the password is refused.
func (s *session) checkRefused(ctx context.Context, password string) error {
	_, err := s.login(ctx, loginUser, password)
	if err == nil {
		return errWrongPassword
	}
	if errors.Is(err, rpctypes.ErrGRPCAuthFailed) {
		return nil
	}
	return err
}

func runLogin(ctx context.Context, s *session) error { return s.checkLogin(ctx) }

func guessPassword(ctx context.Context, s *session) error {
	return s.checkRefused(ctx, loginPassword+"?")
}
