package kvstore

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

func TestValidate_ChecksEtcdRequests(t *testing.T) {
	s := New(Options{})
	for name, request := range map[string]mvcc.Request{
		"long lease":             mvcc.Grant{TTL: math.MaxInt64},
		"put without a key":      mvcc.Put{},
		"grant in a transaction": mvcc.Txn{Then: []mvcc.Request{mvcc.Grant{}}},
	} {
		require.Error(t, s.Validate(command.Encode(envelope(request))), name)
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
	_, err := core.ApplyValue(s, 4, updatesValue(envelope(mvcc.Put{Key: "k"})), true)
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
	_, err := core.ApplyValue(s, 2, updatesValue(envelope(mvcc.Put{Key: "k"})), true)
	require.Contains(t, requireBugReport(t, s, err, 2).Stack, "mapReader")
	_, again := core.ApplyValue(s, 2, core.Value{core.KindNoop}, false)
	require.Equal(t, err, again)
}

// The client port does not wait for the protocol version that longer transactions need.
func TestCheckNativeUpdate_KeepsTheDefaultLimitOnOperations(t *testing.T) {
	check := func(operations int) error {
		deletions := slices.Repeat([]mvcc.Request{mvcc.DeleteRange{Span: allKeys}}, operations)
		return CheckNativeUpdate(New(Options{}).Policy(), "", envelope(mvcc.Txn{Then: deletions}))
	}
	require.NoError(t, check(128))
	require.ErrorContains(t, check(129), "at most 128")
}
