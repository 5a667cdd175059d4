package kvstore

import (
	"fmt"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

func TestAdmit_ValidatesRestoresAndEtcdRequests(t *testing.T) {
	s := New(Options{Functions: WithRestore(nil)})
	entry := func(create, mod, version int64) command.Update {
		e := mvcc.Entry{Key: "k", CreateRevision: create, ModRevision: mod, Version: version}
		return restoreCall(mvcc.Part{Number: 1, Revision: 100, Entries: []mvcc.Entry{e}})
	}
	lease := func(id, ttl int64) command.Update {
		return restoreCall(mvcc.Part{Number: 1, Revision: 100, Leases: []mvcc.Lease{{ID: id, TTL: ttl}}})
	}
	for _, u := range []command.Update{entry(1, 99, 99), lease(math.MinInt64, mvcc.MaxTTL)} {
		require.NoError(t, s.Admit(command.Encode(u)))
	}
	for name, u := range map[string]command.Update{
		"highest version":        entry(2, 2, math.MaxInt64),
		"version of a user":      command.UpdateAs{User: "root", Update: entry(2, 2, 100)},
		"no version":             entry(2, 2, 0),
		"future revision":        entry(2, 100, 1),
		"modified before":        entry(3, 2, 1),
		"negative revision":      entry(-1, 2, 1),
		"empty key":              restoreCall(mvcc.Part{Number: 1, Revision: 9, Entries: []mvcc.Entry{{CreateRevision: 1, ModRevision: 1, Version: 1}}}),
		"no lease ID":            lease(0, 5),
		"long restored lease":    lease(1, mvcc.MaxTTL+1),
		"highest revision":       restoreCall(mvcc.Part{Revision: math.MaxInt64}),
		"no part":                command.UserFunction{Name: RestoreFunction},
		"long granted lease":     envelope(mvcc.Grant{TTL: math.MaxInt64}),
		"put without a key":      envelope(mvcc.Put{}),
		"grant in a transaction": envelope(mvcc.Txn{Then: []mvcc.Request{mvcc.Grant{}}}),
	} {
		require.Error(t, s.Admit(command.Encode(u)), name)
	}
}

// restoreHighestVersion applies a restore that release 0.1.0 admitted, and grants lease 1.
func restoreHighestVersion(s *Store) {
	e := mvcc.Entry{Key: "k", CreateRevision: 2, ModRevision: 2, Version: math.MaxInt64}
	applyValue(s, updatesValue(restoreCall(mvcc.Part{ID: 1, Revision: 9}),
		restoreCall(mvcc.Part{ID: 1, Number: 1, Revision: 9, Entries: []mvcc.Entry{e}, Last: true}), envelope(mvcc.Grant{ID: 1})))
}

func resultAfter(t *testing.T, s *Store, request mvcc.Request) mvcc.Result {
	r, err := MVCCResultOf(applyValue(s, updatesValue(envelope(request)))[0])
	require.NoError(t, err)
	return r
}

// Release 0.1.0 applied the put, and then stopped on every node when the lease ended.
func TestOverflowedVersion_InAnOldLogKeepsItsResultAndStopsNoNode(t *testing.T) {
	for _, end := range []mvcc.Request{mvcc.Revoke{ID: 1}, mvcc.Expire{Leases: []mvcc.LeaseRef{{ID: 1, Serial: 10}}}} {
		s := New(Options{})
		restoreHighestVersion(s)
		require.NoError(t, resultAfter(t, s, mvcc.Put{Key: "k", Lease: 1}).Err())
		const chainOfRelease010 = "bb5d52db3719bf8ab4619768f748fa9ae6460b478525b6671d595d9305454e15"
		require.Equal(t, chainOfRelease010, s.Chain().String())

		require.NoError(t, resultAfter(t, s, mvcc.Put{Key: "k", Value: []byte("not on the lease")}).Err())
		require.Len(t, resultAfter(t, s, end).Leases, 1)
		require.Len(t, resultAfter(t, s, mvcc.Range{Span: allKeys}).Entries, 1)

		applyValue(s, core.VersionValue(core.Version))
		require.NoError(t, resultAfter(t, s, mvcc.Grant{ID: 1}).Err())
		require.Empty(t, resultAfter(t, s, mvcc.GetLease{ID: 1, Keys: true}).Entries)
		counters, err := mvcc.ReadCounters(view(s).MVCC())
		require.NoError(t, err)
		require.EqualValues(t, 1, counters.Keys)
	}
}

// Limit: Version of an etcd key
func TestHighestVersion_IsRefusedFromClusterVersion6On(t *testing.T) {
	for _, upgrade := range []core.Value{core.VersionValue(6), core.FencingBarrierValue(core.Ballot{Round: 1}, 7)} {
		s := New(Options{})
		restoreHighestVersion(s)
		applyValue(s, upgrade)
		require.Equal(t, mvcc.ErrVersionLimit, resultAfter(t, s, mvcc.Put{Key: "k", Lease: 1}).Refusal)
		require.EqualValues(t, 1, resultAfter(t, s, mvcc.DeleteRange{Span: allKeys}).Count)
		require.NoError(t, resultAfter(t, s, mvcc.Put{Key: "k", Lease: 1}).Err())
	}
}

func requireBugReport(t *testing.T, s *Store, err error, at core.Instance) *core.BugError {
	var bug *core.BugError
	require.ErrorAs(t, err, &bug)
	require.Equal(t, at, bug.Instance)
	require.ErrorContains(t, err, fmt.Sprint("a bug in Arakoon occurred at instance ", at))
	require.NotContains(t, err.Error(), "away and start again")
	require.Zero(t, s.Stats().FailedReads)
	return bug
}

func TestInconsistentState_IsReportedAsABug(t *testing.T) {
	s := rarelyFrozen(simdisk.NewMem(0))
	applyValue(s, updatesValue(envelope(mvcc.Put{Key: "k"})))
	s.mvcc.use(s.base.p.Load()).Set("\x02k", []byte("not a version"))
	applyValue(s, core.Value{core.KindNoop})
	require.Equal(t, mvcc.ErrInconsistent, mvcc.Query(view(s).MVCC(), mvcc.Range{Span: allKeys}, 1000).Refusal)
	_, err := s.Apply(4, updatesValue(envelope(mvcc.Put{Key: "k"})), true)
	requireBugReport(t, s, err, 4)
}

func TestInconsistentCheckpoint_IsReportedAsABug(t *testing.T) {
	d := simdisk.NewMem(0)
	s := rarelyFrozen(d)
	s.mvcc.use(s.base.p.Load()).Set("\x03lease id", []byte("not a lease"))
	applyValue(s, core.CheckpointValue(1))
	settle(s)
	_, err := Open(Options{Disk: d, Path: "node.db"})
	requireBugReport(t, s, err, 2)
}

func TestPanicInApply_IsReportedAsABug(t *testing.T) {
	s := rarelyFrozen(simdisk.NewMem(0))
	s.mvcc.memtable = nil
	_, err := s.Apply(2, updatesValue(envelope(mvcc.Put{Key: "k"})), true)
	require.Contains(t, requireBugReport(t, s, err, 2).Stack, "mapReader")
	_, again := s.Apply(2, core.Value{core.KindNoop}, false)
	require.Equal(t, err, again)
}
