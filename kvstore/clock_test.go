package kvstore

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
)

var checkpointClock = core.LogClock{Time: 1_800_000_000e6, Elapsed: time.Second}

// checkpointedWithClock returns a store whose checkpoint contains checkpointClock.
func checkpointedWithClock(d *simdisk.Mem) *Store {
	s := onDisk(d, Options{})
	applyValue(s, core.StampedBatch(checkpointClock.Time.Add(-time.Second), encodeSets([]string{"a"})))
	applyValue(s, core.TimestampValue(checkpointClock.Time))
	applyValue(s, core.CheckpointValue(1))
	applyValue(s, core.TimestampValue(checkpointClock.Time.Add(time.Minute)))
	settle(s)
	return s
}

func TestClock_CheckpointsAndSnapshotsKeepIt(t *testing.T) {
	d := simdisk.NewMem(0)
	from := checkpointedWithClock(d)
	to := onDisk(simdisk.NewMem(0), Options{})
	adopt(t, from, to)
	require.Equal(t, checkpointClock, to.LogState().Clock)
	require.NoError(t, to.Reset("old"))
	require.Zero(t, to.LogState().Clock)
	require.NoError(t, from.Close())
	require.Equal(t, checkpointClock, onDisk(d, Options{}).LogState().Clock)
}

func TestClock_ABackupFileHasNone(t *testing.T) {
	d := simdisk.NewMem(0)
	require.NoError(t, Copy{Disk: d, Path: "backup.db"}.Build(checkpointedWithClock(simdisk.NewMem(0)).Export()))
	backup, err := Open(Options{Disk: d, Path: "backup.db"})
	require.NoError(t, err)
	require.Zero(t, backup.LogState().Clock)
	require.Zero(t, backup.owner.file.tree.Meta().State[1]&^(metaFreezePoint|metaSetting), "a backup has no other flags")
}

func TestClock_RebindLowersATimeInTheFuture(t *testing.T) {
	logTime := checkpointClock.Time.Add(time.Minute)
	for _, c := range []struct{ now, want core.WallTime }{{logTime - 1, logTime - 1}, {logTime + 1, logTime}, {0, logTime}} {
		d := simdisk.NewMem(0)
		s := checkpointedWithClock(d)
		require.NoError(t, s.Rebind(RebindOptions{Owner: ownIncarnation, Setting: []byte{}, Revision: 1, Now: c.now}))
		require.NoError(t, s.Close())
		require.Equal(t, core.LogClock{Time: c.want, Elapsed: time.Second + time.Minute},
			onDisk(d, Options{}).LogState().Clock)
	}
}
