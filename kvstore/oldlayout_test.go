package kvstore

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/mvcctest"
)

// These key spaces were recorded from the code that wrote the old layout (see mvcc/DESIGN.md). Each has
// lease 1 with serial number 10.
var (
	// In highestVersion, the key "k" has the highest possible version and no lease.
	highestVersion = map[string]string{
		"\x01":    "\x16\x16\x00\x02\x02\x14\x00\x16\x16\x00",
		"\x02k":   "\x04\x04\xfe\xff\xff\xff\xff\xff\xff\xff\xff\x01\x00\x00",
		lease1Key: "\x02\x14\x04\x00\x00\x00\x00",
		"\x07":    "\x02\x04",
	}
	// overflowedVersion is highestVersion after a put of "k" with lease 1, and a restore from a backup.
	overflowedVersion = map[string]string{
		"\x01":          "\x28\x28\x00\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01\x02\x28\x00\x28\x28\x00",
		lease1Key:       "\x02\x14\x04\x00\x02\x02\x00",
		attachedToLease: "",
		"\x07":          "\x02\x04",
	}
	// unfinishedRestore lacks the last part of a restore. The key "k" is attached to the lease.
	unfinishedRestore = map[string]string{
		"\x01":          "\x16\x16\x00\x02\x02\x14\x00\x16\x16\x00\x01",
		"\x02k":         "\x04\x04\x02\x02\x00",
		lease1Key:       "\x02\x14\x0a\x00\x02\x02\x00",
		attachedToLease: "",
		"\x07":          "\x02\x04",
	}
)

const (
	lease1Key       = "\x03\x00\x00\x00\x00\x00\x00\x00\x01"
	attachedToLease = "\x04\x00\x00\x00\x00\x00\x00\x00\x01k"
)

// setRecords writes records into the enabled MVCC store of s. Views show them after the next instance.
func setRecords(t *testing.T, s *Store, records map[string]string) {
	require.NoError(t, s.editMVCC(func(space mvcc.Space) error {
		for _, key := range slices.Sorted(maps.Keys(records)) {
			space.Set(key, []byte(records[key]))
		}
		return nil
	}))
}

// openedWith returns a store that was opened from a file with the given records of the MVCC store.
func openedWith(t *testing.T, records map[string]string) *Store {
	d := simdisk.NewMem(0)
	s := rarelyFrozen(d)
	setRecords(t, s, records)
	return reopened(t, s, d)
}

// rewriteInOldLayout converts the MVCC store of s, and applies an empty instance so that views show it.
func rewriteInOldLayout(t *testing.T, s *Store) {
	require.NoError(t, s.editMVCC(func(space mvcc.Space) error {
		mvcctest.RewriteInOldLayout(space)
		return nil
	}))
	applyValue(s, core.Value{core.KindNoop})
}

// withoutPacks copies a store in the old layout into a file without tree.Meta.Packed, like the files
// that had this layout. It returns the copy and its disk.
func withoutPacks(t *testing.T, s *Store) (*Store, *simdisk.Mem) {
	settle(s)
	s.Freeze()
	settle(s)
	export := s.Export()
	defer export.Close()
	d := simdisk.NewMem(0)
	require.NoError(t, Copy{Disk: d, Path: "node.db"}.Build(export))
	copied, err := Open(Options{Disk: d, Path: "node.db", CheckpointEntries: 1 << 30, CheckpointBytes: 1 << 40})
	require.NoError(t, err)
	require.False(t, copied.owner.file.tree.Meta().Packed)
	// Bind refuses a backup. A checkpoint records the new owner, and leaves the records as they are.
	copied.owner.incarnation = ownIncarnation
	copied.freeze(false)
	settle(copied)
	return copied, d
}

func TestOverflowedVersion_StopsNoNodeAndIsRepaired(t *testing.T) {
	for _, end := range []mvcc.Request{mvcc.Revoke{ID: 1}, mvcc.Expire{Leases: []mvcc.LeaseRef{{ID: 1, Serial: 10}}}} {
		s := openedWith(t, overflowedVersion)
		require.NoError(t, revise(t, s, mvcc.Put{Key: "k", Value: []byte("not on the lease")}).Err())
		require.Len(t, revise(t, s, end).Leases, 1)
		require.Len(t, revise(t, s, mvcc.Range{Span: allKeys}).Entries, 1)

		require.NoError(t, revise(t, s, mvcc.Grant{ID: 1}).Err())
		require.Empty(t, revise(t, s, mvcc.GetLease{ID: 1, Keys: true}).Entries)
		counters, err := mvcc.ReadCounters(view(s).MVCC())
		require.NoError(t, err)
		require.EqualValues(t, 1, counters.Keys)
	}
}

// Limit: Version of an etcd key
func TestHighestVersion_IsRefusedUntilTheKeyIsDeleted(t *testing.T) {
	s := openedWith(t, highestVersion)
	require.Equal(t, mvcc.ErrVersionLimit, revise(t, s, mvcc.Put{Key: "k", Lease: 1}).Refusal)
	require.EqualValues(t, 1, revise(t, s, mvcc.DeleteRange{Span: allKeys}).Count)
	require.NoError(t, revise(t, s, mvcc.Put{Key: "k", Lease: 1}).Err())
}

func TestUnfinishedRestore_IsNeverServed(t *testing.T) {
	s := openedWith(t, unfinishedRestore)
	require.Equal(t, mvcc.ErrRestoring, revise(t, s, mvcc.Put{Key: "k"}).Refusal)
	require.Equal(t, mvcc.ErrRestoring, mvcc.Query(view(s).MVCC(), mvcc.Range{Span: allKeys}, 1000).Refusal)
	require.ErrorIs(t, view(s).EachSelected(everyKey, true, nil), mvcc.ErrRestoring)
}
