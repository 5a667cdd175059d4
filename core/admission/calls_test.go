package admission

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCalls_OpenEndedOnesLeaveCapacityToEveryClient(t *testing.T) {
	for _, streams := range []int64{1228, 2867, 16384} {
		c := New(Limits{Memory: MinMemory, Streams: streams})
		require.Less(t, c.ConnCalls(OpenEndedCall), c.ConnCalls(KeepAliveCall))
		require.Less(t, c.ConnCalls(KeepAliveCall), c.ConnCalls(ShortCall))
		require.GreaterOrEqual(t, takeAll(c, c.Open("alone"), Streams, 1), c.ConnCalls(ShortCall),
			"a client with one connection must meet the limit in its own library first")

		c = New(Limits{Memory: MinMemory, Streams: streams})
		var hoarders []*Conn
		for i := range 10 {
			conn := c.Open(fmt.Sprint("hoarder", i))
			for range takeAll(c, conn, OpenEndedCalls, 1) {
				require.True(t, c.Resize(new(conn.NewClaim(Streams, Small)), 1))
			}
			hoarders = append(hoarders, conn)
		}
		for _, conn := range hoarders {
			short := new(conn.NewClaim(Streams, Small))
			require.True(t, c.Resize(short, streams/16))
			c.Release(short)
		}
	}
}

func TestCalls_OfAnAddressWithoutARoleHaveABoundedQueue(t *testing.T) {
	c := New(Limits{Memory: MinMemory, Streams: 16384})
	require.EqualValues(t, 512, takeAll(c, openRestricted(c, 0), QueuedCalls, 1))
	for address := range 100 {
		takeAll(c, openRestricted(c, address), QueuedCalls, 1)
	}
	c.Authenticated("known")
	require.EqualValues(t, 512, takeAll(c, openRestricted(c, "known"), QueuedCalls, 1))
	require.Greater(t, takeAll(c, c.Open("user"), QueuedCalls, 1), int64(2000))
	require.Zero(t, takeAll(c, openRestricted(c, "known"), Windows, SmallBytes))
}
