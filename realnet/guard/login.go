package guard

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/admission"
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
	return t.uses.Use(user, issued, now.UnixMilli(), core.Time(now.Sub(t.start)))
}

// CheckPassword waits for the client's turn, and then calls check, which reports whether a password
// is correct. It returns an error only if check was not called. See admission.Controller.EndLogin
// for the rate of checks.
func (a *Account) CheckPassword(ctx context.Context, check func() bool) (correct bool, err error) {
	turn := a.NewClaim(admission.Logins)
	if err := turn.Acquire(ctx, 1); err != nil {
		return false, err
	}
	began := time.Now()
	correct = check()
	took := time.Since(began)
	a.gate.mu.Lock()
	pause := a.gate.controller.EndLogin(&turn.state, took, correct)
	a.gate.unlock()
	if pause == 0 {
		turn.Release()
	} else {
		time.AfterFunc(pause, turn.Release)
	}
	return correct, nil
}
