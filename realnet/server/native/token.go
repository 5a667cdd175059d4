package native

import (
	"crypto/sha256"

	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/internal/tlslistener"
)

// sessionToken is the token from the prologue of a session. It identifies a client that has no
// certificate, such as the operator of a cluster without TLS.
type sessionToken struct {
	hash    [command.TokenHashBytes]byte
	checked *auth.Policy // the last policy in which the token belonged to the session's user
}

// userIn returns the user of the token, or command.Anonymous if it has none.
func (t *sessionToken) userIn(policy *auth.Policy) string {
	if user, found := policy.UserOfToken(t.hash); found {
		return user
	}
	return command.Anonymous
}

// useToken makes the user of token the user of a session that has not served any request yet. A
// certificate takes precedence, so a token grants nothing on a port that requires certificates.
func (s *session) useToken(token string) {
	if token == "" || tlslistener.Describe(s.nc).Identity.Verified {
		return
	}
	s.userToken = &sessionToken{hash: sha256.Sum256([]byte(token)), checked: s.server.backend.Policy()}
	s.user = s.userToken.userIn(s.userToken.checked)
	s.slot.Reassign(s.server.slotCaller(s.user))
	s.account.Close()
	s.openAccount()
	s.loop = nil // the fast path does not call checkToken
}

// errTokenChanged has the same code as an eviction, which makes the client connect again.
var errTokenChanged = &command.Error{Code: command.CodeMaxConnections, Message: "the user of this connection's token has changed: nothing was done, connect again"}

// checkToken returns errTokenChanged if the session's token has been revoked or has become valid.
func (s *session) checkToken() error {
	t := s.userToken
	if t == nil {
		return nil
	}
	policy := s.server.backend.Policy()
	if policy != t.checked && t.userIn(policy) != s.user {
		return errTokenChanged
	}
	t.checked = policy
	return nil
}
