package etcd

import (
	"cmp"
	"context"
	"errors"
	"io"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
	"github.com/openvstorage/arakoon-go/realnet/internal/tlslistener"
)

// The user of a call is the user of its token. Without a token, it is the user of the connection's
// certificate, or else command.Anonymous.
//
// Clients log in again after the errors for an invalid token and an empty user name, and then repeat
// the call. These errors must therefore never be returned for an update that may have been executed.

// newCaller returns the caller of a new call, as far as the local policy can identify it. It does not
// block.
func (c *conn) newCaller(ctx context.Context) caller {
	policy := c.server.node.Policy()
	call := caller{conn: c, account: c.account, token: tokenOf(ctx)}
	certificate := tlslistener.Describe(c.Conn)
	viaGateway := len(metadata.ValueFromIncomingContext(ctx, transport.GatewayKey)) > 0
	call.ignoredByEtcd = certificate.IgnoredByEtcd || viaGateway && certificate.Identity.Verified
	call.user = call.userWithoutToken(policy)
	call.joinSession(policy)
	return call
}

// userWithoutToken returns the user as whom the connection's certificate identifies the caller. If etcd would ignore
// the certificate, it identifies only a user who was added natively. Any other name is unsafe, because a user with that
// name could be added through etcd's API while the call is in flight, or could already exist on a node with a more
// recent policy.
func (c *caller) userWithoutToken(policy *auth.Policy) string {
	if c.ignoredByEtcd && !policy.AddedNatively(c.conn.user) {
		return command.Anonymous
	}
	return c.conn.user
}

// checkIdentity returns etcd's error if the credential of an identified caller is no longer valid. A client can delay
// its request after the call has begun, so each policy that authorizes the call must pass this check.
func (c *caller) checkIdentity(policy *auth.Policy) error {
	switch {
	case !c.session.validIn(policy):
		return rpctypes.ErrGRPCInvalidAuthToken
	case c.session == nil && c.user != command.Anonymous && c.user != c.userWithoutToken(policy):
		return rpctypes.ErrGRPCUserEmpty
	default:
		return nil
	}
}

// tokenOf returns the token in the metadata of a call, or nil if the call has none.
func tokenOf(ctx context.Context) *string {
	for _, key := range [...]string{rpctypes.TokenFieldNameGRPC, rpctypes.TokenFieldNameSwagger} {
		if tokens := metadata.ValueFromIncomingContext(ctx, key); len(tokens) > 0 {
			return new(strings.TrimPrefix(tokens[0], "Bearer "))
		}
	}
	return nil
}

// joinSession makes the user of the call's token the user of the call, if policy accepts the token and it has
// not expired.
//
// A token expires only for new calls, except as described at fixedTokenExpired. etcd's Go client does not log in again
// for an open stream, so it would otherwise lose its watches.
func (c *caller) joinSession(policy *auth.Policy) {
	if c.token == nil {
		return
	}
	login, issued, accepted := policy.LoginOf(*c.token)
	if accepted && c.conn.server.cfg.Tokens.Use(login.User, issued) {
		c.session = c.conn.openSession(login)
		c.user = login.User
		c.account = c.session.account
		c.tokenIssued = issued
	}
}

// fixedTokenExpired reports whether the call's token has a fixed lifetime that has ended since the call began. As in
// etcd, an open stream then keeps its watchers, but can neither add one nor renew a lease. The thief of a token could
// otherwise use it for as long as the stream lasts.
func (s *Server) fixedTokenExpired(c *caller) bool {
	return s.cfg.FixedTokenTTL && c.session != nil && !s.node.Policy().Open() && !s.cfg.Tokens.Use(c.user, c.tokenIssued)
}

// hasRole reports whether the caller may use more than a minimum of the node's resources.
func (c *caller) hasRole() bool {
	if c.session != nil {
		return c.session.hasRole()
	}
	return c.conn.hasRole()
}

// identify completes the identification of the caller. It returns etcd's error if the token is
// invalid, or if the method is not open to a caller without credentials. The local policy may be
// stale, so a linearizable read confirms a refusal that depends on it.
func (s *Server) identify(ctx context.Context, method string) error {
	c := callerOf(ctx)
	if c.session != nil || method == pb.Auth_Authenticate_FullMethodName || strings.HasPrefix(method, healthService) {
		return nil
	}
	if method == metricsMethod && (s.cfg.EtcdFlags || c.token == nil && !c.conn.unidentified) {
		return nil // the policy does not matter, and a scrape must succeed without a master
	}
	if c.token == nil && (c.user == c.conn.user || !s.node.PolicyPending()) {
		refusal := c.checkCredentials(s.node.Policy(), method)
		if refusal == nil || c.conn.unidentified {
			return refusal
		}
	}
	policy, err := s.currentPolicy(ctx)
	if err != nil {
		return err
	}
	c.user = c.userWithoutToken(policy)
	c.joinSession(policy)
	if c.session != nil {
		return nil
	}
	return c.checkCredentials(policy, method)
}

// checkCredentials returns the error for a caller that has no valid token, or nil if the caller may
// continue as the user of its connection. Like etcd, a cluster ignores tokens while access control is off.
func (c *caller) checkCredentials(policy *auth.Policy, method string) error {
	switch {
	case c.token != nil && !policy.Open():
		return rpctypes.ErrGRPCInvalidAuthToken
	case c.conn.unidentified:
		return rpctypes.ErrGRPCUserEmpty
	case c.user != c.conn.user && !policy.Open() && needsRole(method):
		if !policy.HasUser(c.conn.user) && !tlslistener.Describe(c.conn.Conn).IgnoredByEtcd {
			return rpctypes.ErrGRPCPermissionDenied // a JSON call, whose user may yet be added natively
		}
		return rpctypes.ErrGRPCUserEmpty // the certificate is ignored, and a client that has a password then logs in
	case c.conn.user != command.Anonymous || policy.Open() || policy.HasUser(command.Anonymous) || method == pb.Auth_AuthStatus_FullMethodName:
		return nil
	default:
		return rpctypes.ErrGRPCUserEmpty
	}
}

// denial returns the error for a caller that has been denied, according to the local policy. Access control may have
// been turned on since the call began, and the client must then be made to log in.
func (s *Server) denial(c *caller) error {
	if c.session != nil {
		return rpctypes.ErrGRPCPermissionDenied
	}
	return cmp.Or(c.checkCredentials(s.node.Policy(), pb.KV_Range_FullMethodName), rpctypes.ErrGRPCPermissionDenied)
}

// currentPolicy returns the users and roles with a linearizable read.
func (s *Server) currentPolicy(ctx context.Context) (*auth.Policy, error) {
	view, err := s.linearizableView(ctx)
	if err != nil {
		return nil, err
	}
	defer view.Release()
	return view.Policy(), nil
}

// refuse ends a call for which identify has failed. Like etcd, it reports missing or invalid
// credentials to each new watcher instead of failing the watch stream.
func (s *Server) refuse(stream grpc.ServerStream, method string, reason error) error {
	if method != pb.Watch_Watch_FullMethodName || !errors.Is(reason, rpctypes.ErrGRPCInvalidAuthToken) && !errors.Is(reason, rpctypes.ErrGRPCUserEmpty) {
		return reason
	}
	c := callerOf(stream.Context())
	for {
		creates, err := receivesCreateRequest(stream)
		c.stream.TakeRequest().Release()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if !creates {
			continue
		}
		response := &pb.WatchResponse{Header: &pb.ResponseHeader{}, WatchId: noWatcher, Created: true, Canceled: true, CancelReason: reason.Error()}
		if !c.conn.unidentified {
			response.Header = s.localHeader(stream.Context())
		}
		if err := stream.SendMsg(response); err != nil {
			return err
		}
	}
}

func receivesCreateRequest(stream grpc.ServerStream) (bool, error) {
	var r pb.WatchRequest
	err := stream.RecvMsg(&r)
	return r.GetCreateRequest() != nil, err
}
