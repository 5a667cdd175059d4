package backend

import (
	"cmp"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/auth"
)

// Tokens is the node's auth.TokenUses, together with a lock and the clocks. It is safe for concurrent use.
type Tokens struct {
	start time.Time

	mu   sync.Mutex
	uses auth.TokenUses
}

// defaultTokenLifetime is the same as etcd's.
const defaultTokenLifetime = 5 * time.Minute

// NewTokens returns a Tokens under which a token expires if it is not used for the given time. Zero selects
// five minutes.
func NewTokens(lifetime time.Duration) *Tokens {
	return &Tokens{start: time.Now(), uses: auth.TokenUses{Lifetime: cmp.Or(lifetime, defaultTokenLifetime)}}
}

// Use reports whether a verified token has not expired, and extends it if so. See auth.TokenUses.Use.
func (t *Tokens) Use(user string, issued int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	return t.uses.Use(user, issued, now.UnixMilli(), now.Sub(t.start))
}
