package native

import (
	"crypto/sha256"

	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
	"github.com/openvstorage/arakoon-go/realnet/internal/tlslistener"
)

// sessionToken is the token from the prologue of a session. A user's token identifies a client that has no
// certificate, such as the operator of a cluster without TLS. The token of a login on the etcd port identifies any client.
//
// A session whose certificate may not identify its user (see backend.CertificateUser) has one too, even if it is empty.
type sessionToken struct {
	text string
	// At most one of these fields is set, if the token identifies the user of the session.
	hash     []byte               // for a user's token
	password command.Fingerprints // for a login, see command.UpdateAs

	checked *auth.Policy // the last policy under which the session had its user
}

// userIn returns the user of a new session with the given token, and the token as that session needs it.
func (s *session) userIn(policy *auth.Policy, token string) (string, *sessionToken) {
	t := &sessionToken{text: token, checked: policy}
	conn := tlslistener.Describe(s.nc)
	user, isLogin := s.server.cfg.Tokens.Identify(policy, token)
	switch {
	case !isLogin && conn.Identity.Verified:
		return backend.CertificateUser(policy, conn), t
	case user == "":
		return command.Anonymous, t
	case isLogin:
		t.password = policy.PasswordHash(user).Fingerprint()
	default:
		hash := sha256.Sum256([]byte(token))
		t.hash = hash[:]
	}
	return user, t
}

// useToken determines the user of a session that has not served any request yet.
func (s *session) useToken(token string) {
	if token == "" && !tlslistener.Describe(s.nc).IgnoredByEtcd {
		return
	}
	s.user, s.userToken = s.userIn(s.server.backend.Policy(), token)
	s.slot.Reassign(s.server.slotCaller(s.user))
	s.account.Close()
	s.openAccount()
	s.loop = nil // the fast path does not call checkToken
}

// errTokenChanged has the same code as an eviction, which makes the client connect again.
var errTokenChanged = &command.Error{Code: command.CodeMaxConnections, Message: "the user of this connection's token has changed: nothing was done, connect again"}

// checkToken returns errTokenChanged if the session's token has been revoked or has become valid. A login does not
// expire while its session is open.
func (s *session) checkToken() error {
	t := s.userToken
	policy := s.server.backend.Policy()
	if t == nil || policy == t.checked {
		return nil
	}
	valid := t.password == policy.PasswordHash(s.user).Fingerprint()
	if t.password == "" {
		user, _ := s.userIn(policy, t.text)
		valid = user == s.user
	}
	if !valid {
		return errTokenChanged
	}
	t.checked = policy
	return nil
}
