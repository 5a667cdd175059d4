package admission

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func openRestricted(c *Controller, address any) *Conn {
	conn := c.Open(fmt.Sprint(address))
	conn.Restricted = true
	conn.Known = c.Knows(conn.Client())
	return conn
}

// Limit: Share of all callers without a role
func TestController_CallersWithoutARoleAreLimitedTogether(t *testing.T) {
	sizes := map[Resource]int64{Streams: 3, Requests: 21_000, Responses: SmallBytes, ShortScans: 1, LongScans: 1,
		Processors: 1, Input: RequestCost}
	for resource, size := range sizes {
		c := New(Limits{Memory: MinMemory, Streams: 1000, Processors: 3})
		for address := range 1000 {
			acquire(t, c, 0, openRestricted(c, address), resource, size)
		}
		p := c.Stats()[poolOf(resource, size)]
		require.Positive(t, p.Held, p.Name)
		require.LessOrEqual(t, p.Held, p.Capacity/16+size, p.Name)
		c.Authenticated("known")
		require.False(t, acquire(t, c, 0, openRestricted(c, "known"), resource, size).Waiting(), p.Name)
		require.False(t, acquire(t, c, 0, c.Open("user"), resource, size).Waiting(), p.Name)
	}
}

func TestController_UsersAndKnownAddressesOvertakeAFlood(t *testing.T) {
	for _, tc := range []struct {
		name      string
		addresses int
		open      func(*Controller) *Conn
	}{
		{"user", 1000, func(c *Controller) *Conn { return c.Open("user") }},
		{"known address", 1000, func(c *Controller) *Conn { return openRestricted(c, "known") }},
		{"other address", 1, func(c *Controller) *Conn { return openRestricted(c, "other") }},
	} {
		c := New(testLimits)
		c.Authenticated("known")
		running := acquire(t, c, 0, openRestricted(c, 0), Logins, 1)
		for i := range 1000 {
			acquire(t, c, 0, openRestricted(c, i%tc.addresses), Logins, 1)
		}
		login := acquire(t, c, 0, tc.open(c), Logins, 1)
		for turns := 0; login.Waiting(); turns++ {
			require.Less(t, turns, 2, tc.name)
			c.EndLogin(running, time.Millisecond, false)
			c.Release(running)
			running = c.Granted()[0]
		}
	}
}

func TestController_ATransferWithoutARoleStallsEvenIfNobodyWaits(t *testing.T) {
	c := New(testLimits)
	claim := acquire(t, c, 0, openRestricted(c, 0), Requests, SmallBytes)
	c.BeginTransfer(0, claim)
	c.BeginTransfer(0, acquire(t, c, 0, c.Open("user"), Requests, SmallBytes))
	require.True(t, c.Contended())
	require.Empty(t, c.Stalled(at(StallTime-1)))
	require.Equal(t, []*Claim{claim}, c.Stalled(at(StallTime)))
}

func TestController_AChangeOfRoleLeavesNothingHeld(t *testing.T) {
	for _, size := range []int64{10_000, 30_000} {
		c := New(testLimits)
		conn := openRestricted(c, 0)
		claim := acquire(t, c, 0, conn, Requests, 20_000)
		conn.Restricted = false
		require.True(t, c.Resize(claim, size))
		conn.Restricted = true
		c.Release(claim)
		require.Zero(t, c.pools[smallRequests].heldBy)
	}
}

func TestController_RemembersOnlyRecentAddresses(t *testing.T) {
	c := New(testLimits)
	for i := range 3 * knownAddresses {
		c.Authenticated(fmt.Sprint(i))
		require.True(t, c.Knows(fmt.Sprint(max(i-knownAddresses, 0))))
		require.False(t, c.Knows(fmt.Sprint(i-2*knownAddresses)))
	}
}
