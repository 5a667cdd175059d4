package auth

import (
	"maps"
	"time"
)

const (
	// useResolution is the age that a token must reach before its uses are recorded. A client that logs in for
	// every request therefore costs no memory. To compensate, the lifetime of every token is extended by the same
	// time.
	useResolution = time.Second
	// maxUsedTokens is the number of tokens of one user whose uses are recorded. Further tokens expire as if they
	// had never been used.
	maxUsedTokens = 1 << 16
)

// TokenUses decides which tokens have expired on one node. A token's lifetime counts from its last use on that node,
// or else from the login. etcd's default tokens behave in the same way, and several of its clients rely on that and
// never log in again.
//
// The uses are not replicated, and a restart forgets them. A TokenUses is not safe for concurrent use.
type TokenUses struct {
	Lifetime time.Duration
	// Fixed makes the lifetime count from the login, however the token is used. etcd's JSON Web Tokens expire in this way.
	Fixed bool

	lastUse map[string]map[int64]time.Duration // by user, and then by the time of the login
	sweepAt time.Duration                      // time at which to forget the tokens that have expired
}

// Use reports whether a token has not expired, and extends it unless u.Fixed is set. The token must have been verified
// with Policy.LoginOf, which also returns user and issued.
//
// wall is the node's wall clock in Unix milliseconds, and now is the time since its start on a monotonic clock. The
// wall clock matters only until the first recorded use. A token from a node whose clock is ahead is accepted if the
// difference is less than the lifetime.
func (u *TokenUses) Use(user string, issued, wall int64, now time.Duration) bool {
	lifetime := u.Lifetime + useResolution
	if now >= u.sweepAt {
		u.sweep(now - lifetime)
		u.sweepAt = now + lifetime
	}
	tokens := u.lastUse[user]
	last, recorded := tokens[issued]
	age := max(wall-issued, issued-wall)
	switch {
	case u.Fixed:
		return age < u.Lifetime.Milliseconds()
	case recorded && now-last < lifetime:
	case age >= lifetime.Milliseconds():
		return false
	case age < useResolution.Milliseconds() || len(tokens) >= maxUsedTokens:
		return true
	case tokens == nil:
		tokens = map[int64]time.Duration{}
		u.lastUse[user] = tokens
	}
	tokens[issued] = now
	return true
}

// sweep forgets the tokens that have not been used after the given time.
func (u *TokenUses) sweep(usedBy time.Duration) {
	if u.lastUse == nil {
		u.lastUse = map[string]map[int64]time.Duration{}
	}
	maps.DeleteFunc(u.lastUse, func(_ string, tokens map[int64]time.Duration) bool {
		maps.DeleteFunc(tokens, func(_ int64, last time.Duration) bool { return last <= usedBy })
		return len(tokens) == 0
	})
}
