package auth

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// useAt uses a token on a node whose two clocks both show the given time.
func useAt(u *TokenUses, user string, issued, now time.Duration) bool {
	return u.Use(user, issued.Milliseconds(), now.Milliseconds(), now)
}

func TestTokenUses_TheLifetimeCountsFromTheLastUse(t *testing.T) {
	u := &TokenUses{Lifetime: time.Minute}
	const busy, idle = time.Hour, time.Hour + time.Millisecond
	require.True(t, useAt(u, "alice", idle, idle+30*time.Second))
	now := busy + useResolution - time.Millisecond // the first use is too early to be recorded
	for ; now < 2*time.Hour; now += time.Minute {
		require.True(t, useAt(u, "alice", busy, now), "at %v", now)
	}
	require.False(t, useAt(u, "alice", idle, now), "another token of the user does not extend it")
	require.False(t, useAt(u, "bob", busy, now))

	now += useResolution
	require.False(t, useAt(u, "alice", busy, now))
	require.False(t, useAt(u, "alice", busy, now), "a refused use does not extend it")
	require.False(t, useAt(u, "alice", busy, now+2*time.Minute))
	require.Empty(t, u.lastUse)
}

func TestTokenUses_TheWallClockMattersOnlyBeforeTheFirstUse(t *testing.T) {
	u := &TokenUses{Lifetime: time.Minute}
	require.False(t, useAt(u, "alice", time.Hour, 0), "a token from the future")
	require.True(t, useAt(u, "alice", time.Minute, 0))
	require.True(t, u.Use("alice", time.Minute.Milliseconds(), time.Hour.Milliseconds(), time.Second))
}

func TestTokenUses_DoNotExtendAFixedLifetime(t *testing.T) {
	u := &TokenUses{Lifetime: time.Minute, Fixed: true}
	for now := time.Duration(0); now < time.Minute; now += time.Second {
		require.True(t, useAt(u, "alice", 0, now), "at %v", now)
	}
	require.False(t, useAt(u, "alice", 0, time.Minute))
	require.Empty(t, u.lastUse)
}

// Limit: Login tokens in use
func TestTokenUses_AreBoundedForEachUser(t *testing.T) {
	u := &TokenUses{Lifetime: time.Hour}
	require.True(t, useAt(u, "alice", 0, 0))
	require.Empty(t, u.lastUse, "a client that logs in for every request")
	const now = 30 * time.Minute
	for issued := range time.Duration(maxUsedTokens + 1) {
		require.True(t, useAt(u, "alice", issued*time.Millisecond, now))
	}
	require.True(t, useAt(u, "bob", 0, now))
	require.Len(t, u.lastUse["alice"], maxUsedTokens)
	for _, later := range []time.Duration{now + time.Hour, now + 2*time.Hour} {
		require.True(t, useAt(u, "alice", 0, later))
		require.True(t, useAt(u, "bob", 0, later))
		require.False(t, useAt(u, "alice", maxUsedTokens*time.Millisecond, later))
	}
}
