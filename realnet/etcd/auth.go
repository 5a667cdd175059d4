package etcd

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Authenticate checks a password and returns a token that every node accepts until the password is
// set again or the user is removed. A wrong password, an unknown user and a user without a password
// get the same error after the same work.
func (s *Server) Authenticate(ctx context.Context, r *pb.AuthenticateRequest) (*pb.AuthenticateResponse, error) {
	if len(r.Name) > command.MaxUserNameBytes || len(r.Password) > command.MaxPasswordBytes {
		s.logFailedLogin(callerOf(ctx), s.node.Policy(), r.Name)
		return nil, rpctypes.ErrGRPCAuthFailed // such a request must not hold its memory in the queue
	}
	policy, err := s.currentPolicy(ctx)
	if err != nil {
		return nil, err
	}
	if policy.Open() {
		return nil, rpctypes.ErrGRPCAuthNotEnabled
	}
	c := callerOf(ctx)
	var login auth.Login
	correct, err := c.account.CheckPassword(ctx, func() (correct bool) {
		login, correct = s.passwords.check(policy, r.Name, r.Password)
		return correct
	})
	if err != nil {
		return nil, admissionError(err)
	}
	if !correct {
		s.logFailedLogin(c, policy, r.Name)
		return nil, rpctypes.ErrGRPCAuthFailed
	}
	c.conn.openSession(login)
	return &pb.AuthenticateResponse{Header: s.localHeader(ctx), Token: login.Token()}, nil
}

func (s *Server) logFailedLogin(c *caller, policy *auth.Policy, name string) {
	s.failedLogins.Add(1)
	remote := c.conn.RemoteAddr().String()
	if policy.HasUser(name) {
		s.warnings.Warn("refused a login with a wrong password", "user", name, "remote", remote, "next", "correct the client's password, or set it with arakoon user passwd")
		return
	}
	// The name is not logged, because it may be a password that was entered in the wrong field.
	s.warnings.Warn("refused a login of an unknown user", "remote", remote, "next", "compare the client's user name with arakoon user ls")
}

// AuthStatus reports whether the cluster has users. Changes of users are not counted, so the
// revision is always etcd's initial one.
func (s *Server) AuthStatus(ctx context.Context, _ *pb.AuthStatusRequest) (*pb.AuthStatusResponse, error) {
	policy, err := s.currentPolicy(ctx)
	if err != nil {
		return nil, err
	}
	return &pb.AuthStatusResponse{Header: s.localHeader(ctx), Enabled: !policy.Open(), AuthRevision: 1}, nil
}

// passwordCache remembers the last correct password of each user as a keyed hash, so that only the
// user's first login on this node is slow. etcd's Go client logs in again for every stream.
//
// The cache must be consulted only during a turn at the Gate. Otherwise a client could test passwords
// at any rate, by giving up on each login that does not succeed at once.
type passwordCache struct {
	secret string

	mu      sync.Mutex
	entries map[string]cachedPassword // keyed by user name
}

type cachedPassword struct {
	digest []byte
	login  auth.Login
}

func newPasswordCache() *passwordCache {
	return &passwordCache{secret: rand.Text(), entries: map[string]cachedPassword{}}
}

// check reports whether password is that of the named user, and returns the login if it is.
func (p *passwordCache) check(policy *auth.Policy, name, password string) (auth.Login, bool) {
	mac := hmac.New(sha256.New, []byte(p.secret))
	_, _ = mac.Write([]byte(password)) // writing to a hash cannot fail
	digest := mac.Sum(nil)
	p.mu.Lock()
	cached := p.entries[name]
	p.mu.Unlock()
	if hmac.Equal(cached.digest, digest) && policy.Accepts(cached.login) {
		return cached.login, true
	}
	login := auth.Login{User: name, Key: policy.PasswordHash(name).Derive(password)}
	if !policy.Accepts(login) {
		return auth.Login{}, false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.entries[name] = cachedPassword{digest: digest, login: login}
	return login, true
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
