package admission

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

var testLimits = Limits{Memory: 384 << 20, Streams: 1000, Watchers: 1000, Processors: 2}

func at(d time.Duration) core.Time { return core.Time(d) }

func acquire(t *testing.T, c *Controller, now time.Duration, conn *Conn, r Resource, size int64) *Claim {
	claim := new(conn.NewClaim(r, Small))
	require.NoError(t, c.Acquire(at(now), claim, size))
	return claim
}

// takeAll claims a resource until the connection gets no more, and returns the amount.
func takeAll(c *Controller, conn *Conn, r Resource, size int64) (total int64) {
	for c.Resize(new(conn.NewClaim(r, Small)), size) {
		total += size
	}
	return total
}

func TestLimits_ThePoolsAddUpToTheBudget(t *testing.T) {
	for _, memory := range []int64{MinMemory, 384<<20 + 1, 64 << 30} {
		c := New(Limits{Memory: memory})
		var total int64
		for id := smallRequests; id <= windows; id++ {
			total += c.pools[id].capacity
		}
		require.Equal(t, memory, total)
		require.GreaterOrEqual(t, c.MaxClaim(Requests), int64(largestRequest))
		require.GreaterOrEqual(t, c.MaxClaim(Responses), int64(32<<20))
		require.GreaterOrEqual(t, c.pools[mediumRequests].capacity, int64(MediumBytes))
	}
}

func TestController_NoClientOrConnectionTakesEverything(t *testing.T) {
	for _, claim := range []struct {
		resource Resource
		size     int64
	}{{Streams, 1}, {OpenEndedCalls, 1}, {QueuedCalls, 1}, {Watchers, 1}, {Windows, SmallBytes},
		{Requests, SmallBytes}, {Requests, MediumBytes}, {Responses, SmallBytes}, {Responses, MediumBytes}, {LongScans, 1}} {
		c := New(testLimits)
		require.Positive(t, takeAll(c, c.Open("greedy"), claim.resource, claim.size))
		if claim.resource > Streams {
			require.Positive(t, takeAll(c, c.Open("greedy"), claim.resource, claim.size), "a second connection: %v", claim)
		}
		for range 100 {
			takeAll(c, c.Open("greedy"), claim.resource, claim.size)
		}
		require.Greater(t, takeAll(c, c.Open("other"), claim.resource, claim.size), int64(claim.size/2), "%v", claim)
	}
}

func TestController_AClientWithOneConnectionGetsItsTurns(t *testing.T) {
	c := New(testLimits)
	var greedy, modest []*Claim
	for range 500 {
		greedy = append(greedy, acquire(t, c, 0, c.Open("greedy"), Requests, 100_000))
	}
	conn := c.Open("modest")
	for range 16 {
		modest = append(modest, acquire(t, c, 0, conn, Requests, 100_000))
	}
	for _, claim := range greedy[:32] {
		c.Release(claim)
	}
	require.False(t, modest[15].Waiting())
}

func TestController_ALoneClientCanUseAllMemoryForLargeResponses(t *testing.T) {
	c := New(testLimits)
	conn := c.Open("a")
	require.ErrorIs(t, c.Acquire(0, new(conn.NewClaim(Responses, Small)), c.MaxClaim(Responses)+1), ErrTooLarge)
	require.False(t, acquire(t, c, 0, conn, Responses, c.MaxClaim(Responses)).Waiting())
	require.True(t, acquire(t, c, 0, conn, Responses, responseReserveBytes).Waiting())
	require.False(t, acquire(t, c, 0, conn, Responses, MediumBytes).Waiting(), "smaller responses do not wait behind it")
}

func TestController_AClientThatHoldsAllItCanLeavesMemoryForLargeValues(t *testing.T) {
	for resource, size := range map[Resource]int64{Requests: 8 << 20, Responses: 16 << 20} {
		c := New(testLimits)
		acquire(t, c, 0, c.Open("slow"), resource, c.MaxClaim(resource))
		for range 100 {
			acquire(t, c, 0, c.Open("slow"), resource, MediumBytes+1)
			c.Overdraw(new(c.Open("slow").NewClaim(Responses, Small)), MediumBytes+1)
		}
		require.False(t, acquire(t, c, 0, c.Open("other"), resource, size).Waiting())
		require.True(t, c.SetAside(new(c.Open("other").NewClaim(Responses, Small)), 4<<20))
	}
}

func TestController_ABacklogOfLargeClaimsUsesAllMemoryThatBecomesFree(t *testing.T) {
	const size = 7 << 20
	for _, resource := range []Resource{Requests, Responses} {
		c := New(testLimits)
		var claims []*Claim
		for range 200 {
			claims = append(claims, acquire(t, c, 0, c.Open("a"), resource, size))
		}
		atOnce := slices.IndexFunc(claims, (*Claim).Waiting)
		for _, claim := range claims[:atOnce] {
			c.Release(claim)
		}
		require.Len(t, c.Granted(), atOnce)

		largest := acquire(t, c, 0, c.Open("b"), resource, c.MaxClaim(resource))
		for _, claim := range claims[atOnce : 2*atOnce] {
			c.Release(claim)
		}
		require.False(t, largest.Waiting(), "the backlog must not starve a claim that does not fit in the reserve")
	}
}

func TestController_ARestrictedClientHoldsAlmostNothing(t *testing.T) {
	c := New(testLimits)
	conn := c.Open("stranger")
	conn.Restricted = true
	require.ErrorIs(t, c.Acquire(0, new(conn.NewClaim(Requests, Small)), SmallBytes+1), ErrRestricted)
	require.Zero(t, takeAll(c, conn, Watchers, 1))
	require.EqualValues(t, restrictedStreams+allowanceStreams, takeAll(c, conn, Streams, 1))
	require.EqualValues(t, SmallBytes, takeAll(c, conn, Responses, SmallBytes))
}

func TestController_OnlyStalledTransfersAreEnded(t *testing.T) {
	c := New(testLimits)
	third := c.MaxClaim(Responses) / 3
	stalled := acquire(t, c, 0, c.Open("stalled"), Responses, third)
	moving := acquire(t, c, 0, c.Open("moving"), Responses, third)
	acquire(t, c, 0, c.Open("waiting for the node"), Responses, third)
	c.BeginTransfer(0, stalled)
	c.BeginTransfer(0, moving)
	var ended []*Claim
	for s := time.Second; s <= 200*time.Second; s += time.Second {
		c.Moved(at(s), stalled, 1000)
		c.Moved(at(s), moving, 72<<10)
		if s == 100*time.Second {
			require.False(t, c.Contended())
			acquire(t, c, s, c.Open("other"), Responses, third)
		}
		ended = append(ended, c.Stalled(at(s))...)
		require.Equal(t, s >= 110*time.Second, len(ended) > 0, "after %v", s)
	}
	require.Equal(t, []*Claim{stalled}, ended)
	require.Equal(t, []*Claim{moving}, c.Obstructing(at(200*time.Second)))
}

func TestController_AClientWithAShortTimeoutDisplacesAStalledTransfer(t *testing.T) {
	c := New(testLimits)
	stalled := acquire(t, c, 0, c.Open("stalled"), Responses, c.MaxClaim(Responses))
	c.BeginTransfer(0, stalled)
	conn := c.Open("impatient")
	var ended []*Claim
	for s := time.Duration(0); s < 15*time.Second; s += 4 * time.Second {
		claim := acquire(t, c, s, conn, Responses, 100<<20)
		ended = append(ended, c.Stalled(at(s+time.Second))...)
		c.Release(claim)
	}
	require.Len(t, ended, 1)
}
