package etcd

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"net/netip"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"golang.org/x/crypto/bcrypt"

	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
)

// Authenticate checks a password and returns a token that every node accepts until it expires (see
// auth.TokenUses), the password is set again or the user is removed. A wrong password, an unknown user and a user
// without a password get the same error after the same work.
//
// If the call has a token from command.LocalToken, it is a local login, which needs no master and returns that token.
func (s *Server) Authenticate(ctx context.Context, r *pb.AuthenticateRequest) (*pb.AuthenticateResponse, error) {
	name := command.StoredName(r.Name)
	if len(name) > command.MaxUserNameBytes || len(r.Password) > command.MaxPasswordBytes {
		s.logFailedLogin(callerOf(ctx), s.node.Policy(), name)
		return nil, rpctypes.ErrGRPCAuthFailed // such a request must not hold its memory in the queue
	}
	c := callerOf(ctx)
	if c.token != nil && command.IsLocalToken(*c.token) {
		return s.logInLocally(ctx, name, r.Password)
	}
	policy, err := s.currentPolicy(ctx)
	if err != nil {
		return nil, err
	}
	if policy.Open() {
		return nil, rpctypes.ErrGRPCAuthNotEnabled
	}
	if hash := policy.IncompleteHash(name); hash != "" {
		if policy, err = s.completePassword(ctx, r, hash); err != nil {
			return nil, err
		}
	}
	origin := c.conn.slot.Origin()
	login, correct := s.passwords.checkReturning(policy, name, r.Password, origin)
	if !correct {
		correct, err = c.hash(ctx, func() (correct bool) {
			login, correct = s.passwords.check(policy, name, r.Password, origin)
			return correct
		})
		if err != nil {
			return nil, err
		}
	}
	if !correct {
		s.logFailedLogin(c, policy, name)
		return nil, rpctypes.ErrGRPCAuthFailed
	}
	c.conn.openSession(login)
	return &pb.AuthenticateResponse{Header: s.localHeader(ctx), Token: policy.Token(login, time.Now().UnixMilli())}, nil
}

// logInLocally verifies a password against the node's own policy. See auth.LocalLogins.
func (s *Server) logInLocally(ctx context.Context, name, password string) (*pb.AuthenticateResponse, error) {
	c := callerOf(ctx)
	policy := s.node.Policy()
	if policy.Open() {
		return nil, rpctypes.ErrGRPCAuthNotEnabled
	}
	correct, err := c.hash(ctx, func() bool {
		if hash := policy.IncompleteHash(name); hash != "" {
			return bcrypt.CompareHashAndPassword([]byte(hash), []byte(password)) == nil
		}
		_, correct := s.passwords.check(policy, name, password, c.conn.slot.Origin())
		return correct
	})
	if err != nil {
		return nil, err
	}
	if !correct {
		s.logFailedLogin(c, policy, name)
		return nil, rpctypes.ErrGRPCAuthFailed
	}
	s.cfg.Tokens.AddLocal(policy, name, *c.token)
	return &pb.AuthenticateResponse{Token: *c.token}, nil
}

// hash waits for the caller's turn to hash a password, and then calls compute, which reports whether the password is
// correct.
func (c *caller) hash(ctx context.Context, compute func() bool) (correct bool, err error) {
	correct, err = c.account.CheckPassword(ctx, func() bool {
		c.hashed = true
		c.conn.hashing.Add(1)
		defer c.conn.hashing.Add(-1)
		defer func(began time.Time) { c.usage.Working += time.Since(began) }(time.Now())
		return compute()
	})
	return correct, transport.AdmissionError(err)
}

// completePassword verifies the first login with a password of which the policy has only etcd's hash. It returns a
// policy that has the complete hash, unless the password has been set again. See auth.Policy.IncompleteHash.
func (s *Server) completePassword(ctx context.Context, r *pb.AuthenticateRequest, hash string) (*auth.Policy, error) {
	name := command.StoredName(r.Name)
	call := command.AuthCall{Op: command.CompletePassword, User: r.Name, Bcrypt: hash}
	correct, err := callerOf(ctx).hash(ctx, func() bool {
		if s.node.Policy().IncompleteHash(name) != hash {
			return true // another login came first, and the caller's own check follows
		}
		if bcrypt.CompareHashAndPassword([]byte(hash), []byte(r.Password)) == nil {
			call.Hash = completeHash(r.Password)
		}
		return call.Hash != nil
	})
	if err == nil && !correct {
		s.logFailedLogin(callerOf(ctx), s.node.Policy(), name)
		return nil, rpctypes.ErrGRPCAuthFailed
	}
	if call.Hash != nil {
		_, err = s.propose(ctx, replica.Request{Update: command.Encode(call), NeedsVersion: command.AuthCallSince})
	}
	if err != nil {
		return nil, readError(err) // the login may be repeated
	}
	return s.currentPolicy(ctx)
}

func completeHash(password string) []byte {
	return auth.CompleteHash(password, [command.SaltBytes]byte([]byte(rand.Text())))
}

func (s *Server) logFailedLogin(c *caller, policy *auth.Policy, name string) {
	s.failedLogins.Add(1)
	remote := c.conn.RemoteAddr().String()
	if policy.HasUser(name) {
		s.warnings.Warn("refused a login with a wrong password", "user", name, "remote", remote, "next", "correct the client's password, or set it with arakoon user passwd")
		return
	}
	// The name is not logged, because it may be a password that was entered in the wrong field.
	s.warnings.Warn("refused a login of an unknown user", "remote", remote, "next", "compare the client's user name with arakoon user list")
}

// AuthStatus reports whether access control is on.
func (s *Server) AuthStatus(ctx context.Context, _ *pb.AuthStatusRequest) (*pb.AuthStatusResponse, error) {
	policy, err := s.currentPolicy(ctx)
	if err != nil {
		return nil, err
	}
	return &pb.AuthStatusResponse{Header: s.localHeader(ctx), Enabled: !policy.Open(), AuthRevision: policy.Revision()}, nil
}

// passwordCache remembers the last correct password of each user as a keyed hash, so that only the
// user's first login on this node is slow. etcd's Go client logs in again for every stream.
//
// A host from which a user has logged in may repeat that login without a turn at the Gate, so that a
// flood of wrong passwords cannot delay it. One wrong password ends this privilege. Otherwise the host
// could test passwords at any rate, by giving up on each login that does not succeed at once.
type passwordCache struct {
	secret string

	mu      sync.Mutex
	entries map[string]cachedPassword // keyed by user name
}

type cachedPassword struct {
	digest  []byte
	login   auth.Login
	origins map[netip.Prefix]bool // hosts that have the privilege
}

// maxLoginOrigins is the number of hosts that are remembered for each user.
const maxLoginOrigins = 256

func newPasswordCache() *passwordCache {
	return &passwordCache{secret: rand.Text(), entries: map[string]cachedPassword{}}
}

func (p *passwordCache) digestOf(password string) []byte {
	mac := hmac.New(sha256.New, []byte(p.secret))
	_, _ = mac.Write([]byte(password)) // writing to a hash cannot fail
	return mac.Sum(nil)
}

// checkReturning is like check, but needs no turn. It also returns false for a correct password if
// origin does not have the privilege.
func (p *passwordCache) checkReturning(policy *auth.Policy, name, password string, origin netip.Prefix) (auth.Login, bool) {
	digest := p.digestOf(password)
	p.mu.Lock()
	defer p.mu.Unlock()
	cached := p.entries[name]
	if cached.origins[origin] && hmac.Equal(cached.digest, digest) && policy.Accepts(cached.login) {
		return cached.login, true
	}
	delete(cached.origins, origin)
	return auth.Login{}, false
}

// check reports whether password is that of the named user, and returns the login if it is. It must be
// called during a turn at the Gate.
func (p *passwordCache) check(policy *auth.Policy, name, password string, origin netip.Prefix) (auth.Login, bool) {
	digest := p.digestOf(password)
	p.mu.Lock()
	cached := p.entries[name]
	p.mu.Unlock()
	if !hmac.Equal(cached.digest, digest) || !policy.Accepts(cached.login) {
		login := auth.Login{User: name, Key: policy.Derive(name, password)}
		if !policy.Accepts(login) {
			return auth.Login{}, false
		}
		cached = cachedPassword{digest: digest, login: login, origins: map[netip.Prefix]bool{}}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for other := range cached.origins { // if the set is full, drop an arbitrary host
		if len(cached.origins) < maxLoginOrigins {
			break
		}
		delete(cached.origins, other)
	}
	cached.origins[origin] = true
	p.entries[name] = cached
	return cached.login, true
}

// prune forgets the passwords that are no longer valid.
func (p *passwordCache) prune(policy *auth.Policy) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for name, cached := range p.entries { // order does not matter
		if !policy.Accepts(cached.login) {
			delete(p.entries, name)
		}
	}
}
