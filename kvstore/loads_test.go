package kvstore

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

func TestLoads_OnlyTheOwnerOrAnAdminChangesARecord(t *testing.T) {
	s := storeWithOwners(t)
	require.Equal(t, command.CodeDenied, applyAs(s, "idle", command.RecordLoad{ID: 1}))
	require.Zero(t, applyAs(s, "alice", command.RecordLoad{ID: 1}, command.RecordLoad{ID: 2}))
	require.Zero(t, applyAs(s, "bob", command.RecordLoad{ID: 3, Source: "b.tsv", Entries: 9}))
	require.Equal(t, command.CodeDenied, applyAs(s, "bob", command.RecordLoad{ID: 1, Finished: true}))
	require.Equal(t, command.CodeBadInput, applyAs(s, "bob", command.RecordLoad{ID: 4, Source: "\x1b[2J"}))
	require.Len(t, s.Loads(), 3)

	require.Zero(t, applyAs(s, "alice", command.RecordLoad{ID: 1, Finished: true}, command.RecordLoad{ID: 1, Finished: true}))
	require.Zero(t, applyAs(s, "root", command.RecordLoad{ID: 2, Finished: true}))
	require.Equal(t, []Load{{ID: 3, User: "bob", Source: "b.tsv", Entries: 9}}, s.Loads())
}

func TestLoads_SurviveACheckpointAndASnapshot(t *testing.T) {
	for _, hasUsers := range []bool{false, true} {
		from := onDisk(simdisk.NewMem(0), Options{CheckpointEntries: 1 << 30, CheckpointBytes: 1 << 30})
		if hasUsers {
			addUsers(t, from)
		}
		keys := keyCount(view(from))
		require.Zero(t, applyAs(from, "alice", command.RecordLoad{ID: 1, Source: "a.tsv", Done: 2, Entries: 3}))
		applyValue(from, core.CheckpointValue(1))
		settle(from)
		s := copyOf(t, from, from.Export().Manifest(), simdisk.NewMem(0))
		require.Equal(t, []Load{{ID: 1, User: "alice", Source: "a.tsv", Done: 2, Entries: 3}}, s.Loads())
		require.Equal(t, from.Policy().Encode(), s.Policy().Encode())
		require.Equal(t, keys, keyCount(view(s)))
	}
}

// Limit: Unfinished runs of `arakoon load`
func TestLoads_AreLimited(t *testing.T) {
	s := New(Options{})
	user := strings.Repeat("u", command.MaxUserNameBytes)
	record := command.RecordLoad{Source: strings.Repeat("s", command.MaxLoadSourceBytes)}
	for record.ID = 0; record.ID < 14; record.ID++ {
		require.Zero(t, applyAs(s, user, record))
	}
	require.Equal(t, command.CodeBadInput, applyAs(s, user, record))
	require.Zero(t, applyAs(s, user, command.RecordLoad{ID: 0, Finished: true}, record))
}

func TestMVCCQuery_RequiresTheReadRoleAndWritesNothing(t *testing.T) {
	s := storeWithOwners(t)
	require.NoError(t, executeAs(s, "bob", mvcc.Put{Key: "b", Value: []byte("secret")}))
	ask := func(user string, r mvcc.Request) command.QueryResult {
		return view(s).Query(command.QueryAs{User: user, Query: command.MVCCQuery{Request: mvcc.Encode(r)}})
	}
	read := mvcc.Range{Span: mvcc.Span{Key: "b"}}
	require.Equal(t, command.CodeDenied, ask("alice", read).Code)
	require.Contains(t, string(ask("bob", read).Value), "secret")
	result, err := mvcc.DecodeResult(ask("bob", mvcc.Put{Key: "b"}).Value)
	require.NoError(t, err)
	require.Equal(t, mvcc.ErrMalformed, result.Refusal)
}

func TestMVCCQuery_ReservesMemoryForItsResultOnly(t *testing.T) {
	s := storeWithOwners(t)
	const keys, valueBytes = 20, 1000
	for i := range keys {
		require.NoError(t, executeAs(s, "root", mvcc.Put{Key: "m" + strings.Repeat("x", i), Value: make([]byte, valueBytes)}))
	}
	reserved := func(r mvcc.Request) (total int) {
		result := view(s).QueryWithin(command.QueryAs{User: "root", Query: command.MVCCQuery{Request: mvcc.Encode(r)}}, func(bytes int) bool {
			total += bytes
			return true
		})
		require.Zero(t, result.Code)
		return total
	}
	span := mvcc.Span{Key: "m", End: "n"}
	require.Less(t, reserved(mvcc.Range{Span: span, Descending: true, Limit: 1}), keys*valueBytes)
	require.Greater(t, reserved(mvcc.Events{Span: span}), keys*valueBytes)
}

func TestCheckNativeUpdate_AllowsRevisionChecksAndLeavesLeasesToApply(t *testing.T) {
	s := storeWithOwners(t)
	require.NoError(t, executeAs(s, "bob", mvcc.Grant{ID: 77, TTL: 60}))
	txn := mvcc.Txn{Then: []mvcc.Request{mvcc.Put{Key: "a", Lease: 77}}}
	check := func(span mvcc.Span, field mvcc.Field, count int) error {
		txn.If = slices.Repeat([]mvcc.Compare{{Span: span, Field: field}}, count)
		return CheckNativeUpdate(s.Policy(), "alice", envelope(txn))
	}
	require.ErrorContains(t, check(mvcc.Span{Key: "b"}, mvcc.FieldModRevision, 1), "role")
	require.ErrorContains(t, check(mvcc.Span{Key: "a", End: "b"}, mvcc.FieldModRevision, 1), "use an etcd client")
	require.ErrorContains(t, check(mvcc.Span{Key: "a"}, mvcc.FieldValue, 1), "use an etcd client")
	require.ErrorContains(t, check(mvcc.Span{Key: "a"}, mvcc.FieldModRevision, 129), "at most 128")
	require.NoError(t, check(mvcc.Span{Key: "a"}, mvcc.FieldModRevision, 128))
	require.Zero(t, mvcc.NeedsVersion(txn))
	require.Zero(t, DemandOf(envelope(txn), nil).Work)
	require.ErrorContains(t, executeAs(s, "alice", txn), "role")
}
