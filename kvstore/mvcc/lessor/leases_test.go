package lessor

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

func TestRestart_SetsDeadlinesInSlicesAndAllAsOfItsMoment(t *testing.T) {
	const many, ttl = 3*leasesPerSweep + 1, 100
	le, began := New(Retention{}, rare.Hook{}, func() uint64 { return 0 }), core.Time(0).Add(time.Hour)
	ls := &le.leases
	for id := range int64(many) {
		ls.observe(0, mvcc.Lease{ID: id - 5, Serial: id + 1, TTL: ttl, Renewed: true})
	}
	le.Lead(began, core.Ballot{Round: 1})
	require.Equal(t, leasesPerSweep, ls.byDeadline.Len())

	now, asked, kept := began.Add(time.Second), int64(many-10), int64(many-11)
	status, _, _ := le.Query(now, Query{ID: asked}.Encode())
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
	le := New(Retention{}, rare.Hook{}, func() uint64 { return policy })
	lease := mvcc.Lease{ID: -1, Serial: 2, TTL: 10, GrantedAt: 4, Renewed: true, Keys: 5, Bytes: 6, Owner: strings.Repeat("u", mvcc.MaxOwnerBytes)}
	le.leases.observe(0, lease)
	le.Lead(0, core.Ballot{Round: 1})
	now := core.Time(0).Add(3 * time.Second)
	ask := func(encoded []byte) LeaseStatus {
		result, _, ready := le.Query(now, encoded)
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

func TestQuery_AKeepAliveDependsOnlyOnItsRevocationAndOnTheUsers(t *testing.T) {
	le := New(Retention{}, rare.Hook{}, func() uint64 { return 0 })
	grant := func(id int64) { le.leases.observe(0, mvcc.Lease{ID: id, Serial: id, TTL: 2, Renewed: true}) }
	propose := func(i core.Instance, u command.Update) {
		le.Proposed(i, [][]byte{command.Encode(command.UpdateAs{User: "u", Update: u})})
	}
	wrap := func(r mvcc.Request) command.Update { return command.MVCCUpdate{Request: mvcc.Encode(r)} }
	dependency := func(id int64) core.Instance {
		_, i, _ := le.Query(0, Query{ID: id, KeepAlive: true}.Encode())
		return i
	}
	grant(1)
	grant(2)
	propose(5, wrap(mvcc.Revoke{ID: 2}))
	propose(6, wrap(mvcc.Revoke{ID: 3}))
	propose(7, wrap(mvcc.DeleteRange{Span: mvcc.Span{Key: "a", End: "z"}}))
	propose(8, command.DeletePrefix{})
	require.Zero(t, dependency(1))
	require.EqualValues(t, 5, dependency(2))
	require.Equal(t, allInstances, dependency(3), "the grant may be in any instance")
	grant(3)
	require.EqualValues(t, 6, dependency(3))
	propose(9, command.RemoveUser{Name: "u"})
	require.EqualValues(t, 9, dependency(1))
	propose(10, command.RevokeLeases{User: "u"})
	require.EqualValues(t, 10, dependency(1))
}

func TestExpire_OwnersTakeTurnsAndOnlyLargeLeasesAreDeferred(t *testing.T) {
	ls := newLeases(rare.Hook{})
	add := func(id int64, owner string, keys int64) {
		ls.observe(core.Time(id), mvcc.Lease{ID: id, Serial: id, TTL: 2, Renewed: true, Owner: owner, Keys: keys})
	}
	now := core.Time(time.Minute)
	expire := func() (ids []int64) {
		for _, ref := range ls.expire(now) {
			ids = append(ids, ref.ID)
			ls.observe(now, mvcc.Lease{ID: ref.ID})
		}
		return ids
	}
	for id := range int64(6) {
		add(1+id, "alice", 40_000)
	}
	add(7, "bob", 40_000)
	require.Equal(t, []int64{1}, expire())
	require.Equal(t, []int64{7}, expire())
	ls.deferLargeUntil = now + 1
	add(8, "alice", 1)
	require.Equal(t, []int64{8}, expire())
	require.Equal(t, now+1, ls.due())
	waiting, _ := ls.find(2)
	require.True(t, ls.keepAlive(now, waiting))
	now++
	require.Equal(t, []int64{3}, expire())
}
