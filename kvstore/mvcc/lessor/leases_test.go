package lessor

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

func TestRestart_SetsDeadlinesInSlicesAndAllAsOfItsMoment(t *testing.T) {
	const many, ttl = 3*leasesPerSweep + 1, 100
	le, began := New(Retention{}), core.Time(0).Add(time.Hour)
	ls := &le.leases
	for id := range int64(many) {
		ls.observe(0, mvcc.Lease{ID: id - 5, Serial: id + 1, TTL: ttl, Renewed: true})
	}
	le.Lead(began, core.Ballot{Round: 1})
	require.Equal(t, leasesPerSweep, ls.byDeadline.Len())

	now, asked, kept := began.Add(time.Second), int64(many-10), int64(many-11)
	status, _ := le.Query(now, TimeToLive{ID: asked})
	require.Equal(t, (ttl-1)*time.Second, status.(LeaseStatus).Remaining, "of a lease that the sweep has not reached")
	le.Query(now, KeepAlive{ID: kept})
	for le.Due() <= now {
		before := ls.byDeadline.Len()
		require.Empty(t, le.Updates(now), "a lease ends by the deadline that it had at a follower")
		require.InDelta(t, before, ls.byDeadline.Len(), leasesPerSweep)
	}
	require.Equal(t, many, ls.byDeadline.Len())
	require.Equal(t, began.Add((ttl+ttl/driftDivisor)*time.Second), le.Due())
	last, _ := ls.byDeadline.Max()
	require.Equal(t, kept, last.ID, "the sweep has undone a keep-alive")
}
