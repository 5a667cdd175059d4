package recovery

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// listedKeys implements KeySpace.
type listedKeys struct {
	revision int64
	leases   []mvcc.Lease
	entries  []mvcc.Entry
	checkErr error
}

func (k listedKeys) Check(Progress) (int64, error) { return 0, k.checkErr }

func (k listedKeys) Save(to mvcc.Saver, _ Progress) error {
	if err := to.Revision(k.revision); err != nil {
		return err
	}
	for _, l := range k.leases {
		if err := to.Lease(l); err != nil {
			return err
		}
	}
	for _, e := range k.entries {
		if err := to.Entry(e); err != nil {
			return err
		}
	}
	return nil
}

var migrationTime = time.Date(2031, 5, 1, 0, 0, 0, 0, time.UTC)

func TestKeySpace_IsRestoredAcrossSeveralCheckpoints(t *testing.T) {
	keys := listedKeys{revision: 9, leases: []mvcc.Lease{{ID: 4, TTL: 60}}}
	value := make([]byte, 600<<10)
	for i := range 30 {
		keys.entries = append(keys.entries, mvcc.Entry{Key: fmt.Sprint(10 + i), Value: value, CreateRevision: 2, ModRevision: 9, Version: 3, Lease: 4})
	}
	for i := range 2048 { // several parts
		keys.entries = append(keys.entries, mvcc.Entry{Key: fmt.Sprint("small", i), CreateRevision: 2, ModRevision: 2, Version: 1})
	}
	_, r := restored(t, FromKeySpace(keys, 0), migrationTime, false)
	require.EqualValues(t, len(keys.entries), r.Contents.MVCC.Keys)
	require.EqualValues(t, 1, r.Contents.MVCC.Leases)
	require.False(t, r.Contents.MVCC.Restoring)
	require.Equal(t, revisionAt(migrationTime), r.Contents.Revision)
	require.False(t, r.Contents.AheadOfClock)
}

func TestKeySpace_RoundTripsAddLittleToTheRevision(t *testing.T) {
	const bump = 1_000_000_000 // the value that etcd's documentation passes to etcdutl
	now := migrationTime
	revision := int64(5)
	for range 100 {
		saved := core.WallTimeOf(now)
		now = now.Add(time.Minute)
		_, r := restored(t, FromKeySpace(listedKeys{revision: revision}, saved), now, false)
		require.Greater(t, r.Contents.Revision, revision+bump, "the source may have continued after the snapshot")
		require.Equal(t, revision > revisionAt(saved.Time()), r.Contents.AheadOfClock)
		_, again := restored(t, FromKeySpace(listedKeys{revision: revision}, saved), now.Add(time.Second), false)
		require.GreaterOrEqual(t, again.Contents.Revision, r.Contents.Revision+revisionsPerSecond)
		revision = r.Contents.Revision + bump
	}
	require.Less(t, revision, revisionAt(now)+100*3*bump)
}

func TestKeySpace_InvalidDataLeavesNoFiles(t *testing.T) {
	valid := mvcc.Entry{Key: "k", CreateRevision: 2, ModRevision: 2, Version: 1}
	for name, keys := range map[string]listedKeys{
		"failed check":    {revision: 5, checkErr: errors.New("damaged")},
		"duplicated key":  {revision: 5, entries: []mvcc.Entry{valid, valid}},
		"future revision": {revision: 1, entries: []mvcc.Entry{valid}},
		"endless version": {revision: 5, entries: []mvcc.Entry{{Key: "k", CreateRevision: 2, ModRevision: 2, Version: 1 << 62}}},
		"lease 0":         {revision: 5, leases: []mvcc.Lease{{TTL: 5}}},
	} {
		n := emptyNode(t)
		_, err := runRestore(n.restoreOptions(FromKeySpace(keys, 0)), migrationTime)
		require.Error(t, err, name)
		n.requireEmpty()
	}
}
