package backend

import (
	"crypto/sha256"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/internal/tlslistener"
)

// Tokens holds the node's auth.TokenUses and auth.LocalLogins, together with a lock and the clocks. It is safe for
// concurrent use.
type Tokens struct {
	start time.Time

	mu    sync.Mutex
	uses  auth.TokenUses
	local auth.LocalLogins
}

// localLoginLifetime exceeds the time after which a command logs in again.
const localLoginLifetime = time.Minute

// NewTokens returns a Tokens under which a token expires if it is not used for the given time. If fixed is true,
// that time counts from the login instead.
func NewTokens(lifetime time.Duration, fixed bool) *Tokens {
	return &Tokens{start: time.Now(), uses: auth.TokenUses{Lifetime: lifetime, Fixed: fixed},
		local: auth.LocalLogins{Lifetime: localLoginLifetime}}
}

// Use reports whether a verified token has not expired, and records the use. See auth.TokenUses.Use.
func (t *Tokens) Use(user string, issued int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	return t.uses.Use(user, issued, now.UnixMilli(), now.Sub(t.start))
}

// Identify returns the user of a token on the client port or the admin port, or "" if policy does not accept the token.
// isLogin reports whether the token has the form that a login on the etcd port returns.
func (t *Tokens) Identify(policy *auth.Policy, token string) (user string, isLogin bool) {
	if user, found := policy.UserOfToken(sha256.Sum256([]byte(token))); found {
		return user, false
	}
	login, issued, accepted := policy.LoginOf(token)
	if accepted && t.Use(login.User, issued) {
		return login.User, true
	}
	return "", login.User != ""
}

// AddLocal records a local login, whose password the caller has verified against policy. See auth.LocalLogins.
func (t *Tokens) AddLocal(policy *auth.Policy, user, token string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.local.Add(policy, user, token, time.Since(t.start))
}

// IdentifyLocal returns the user of a local login, or "". The result must not give access to keys.
func (t *Tokens) IdentifyLocal(policy *auth.Policy, token string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.local.UserOf(policy, token, time.Since(t.start))
}

// CertificateUser returns the user that the certificate of a connection identifies on the client port or the admin port,
// or command.Anonymous.
//
// etcd may admit a client with a certificate and still demand a password. That certificate must not identify a user
// who comes from etcd, or its holder would gain the user's rights through a conversion.
func CertificateUser(policy *auth.Policy, c *tlslistener.Conn) string {
	if c.IgnoredByEtcd && !policy.Open() && policy.AddedThroughEtcd(c.Identity.Name) {
		return command.Anonymous
	}
	return command.UserNamed(c.Identity.Name)
}
