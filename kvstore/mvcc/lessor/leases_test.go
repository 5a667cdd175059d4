package lessor

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

func TestRestart_SetsDeadlinesInSlicesAndAllAsOfItsMoment(t *testing.T) {
	const many, ttl = 3*leasesPerSweep + 1, 100
	le, began := New(Retention{}, func() uint64 { return 0 }), core.Time(0).Add(time.Hour)
	ls := &le.leases
	for id := range int64(many) {
		ls.observe(0, mvcc.Lease{ID: id - 5, Serial: id + 1, TTL: ttl, Renewed: true})
	}
	le.Lead(began, core.Ballot{Round: 1})
	require.Equal(t, leasesPerSweep, ls.byDeadline.Len())

	now, asked, kept := began.Add(time.Second), int64(many-10), int64(many-11)
	status, _ := le.Query(now, Query{ID: asked}.Encode())
	require.Equal(t, (ttl-1)*time.Second, DecodeStatus(status).Remaining, "of a lease that the sweep has not reached")
	le.Query(now, Query{ID: kept, KeepAlive: true}.Encode())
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

func TestQuery_HasNoEffectUnlessItIsWellFormedAndAuthorizedUnderTheMastersPolicy(t *testing.T) {
	const policy = 7
	le := New(Retention{}, func() uint64 { return policy })
	lease := mvcc.Lease{ID: -1, Serial: 2, TTL: 10, GrantedAt: 4, Renewed: true, Keys: 5, Bytes: 6, Owner: strings.Repeat("u", mvcc.MaxOwnerBytes)}
	le.leases.observe(0, lease)
	le.Lead(0, core.Ballot{Round: 1})
	now := core.Time(0).Add(3 * time.Second)
	ask := func(encoded []byte) LeaseStatus {
		result, ready := le.Query(now, encoded)
		require.True(t, ready)
		require.LessOrEqual(t, len(result), core.MaxQueryBytes)
		return DecodeStatus(result)
	}
	keepAlive := Query{ID: -1, KeepAlive: true, Policy: policy, Serial: 2}.Encode()
	earlierGrant := Query{ID: -1, KeepAlive: true, Policy: policy, Serial: 1}.Encode()
	for _, bad := range [][]byte{nil, keepAlive[1:], append(keepAlive[:len(keepAlive):len(keepAlive)], 0), Query{ID: -1, KeepAlive: true, Serial: 2}.Encode(), earlierGrant} {
		require.Equal(t, LeaseStatus{Rejected: true}, ask(bad))
	}
	require.Equal(t, 7*time.Second, ask(Query{ID: -1, Policy: policy}.Encode()).Remaining)
	lease.Owner = ""
	require.Equal(t, LeaseStatus{Found: true, Lease: lease, Remaining: 10 * time.Second}, ask(keepAlive))

	confirmed := Query{ID: -1, KeepAlive: true, Policy: policy + 2, Serial: 2, Linearizable: true}
	require.True(t, ask(confirmed.Encode()).Found, "a later change of the policy has rejected a keep-alive")
	confirmed.Serial = 1
	require.True(t, ask(confirmed.Encode()).Rejected)
}
