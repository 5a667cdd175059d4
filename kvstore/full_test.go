package kvstore

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// The test deletes keys from a store whose disk has just enough free space for the replica to admit
// growth (Need and a segment of 64 MiB).
func TestFull_DeletesFreeADisk(t *testing.T) {
	keys := fullKeys
	if testing.Short() {
		keys = 60_000 // the file is still larger than the free space
	}
	built := diskWithStore(t, keys)
	t.Run("keys", func(t *testing.T) {
		deletesFreeADisk(t, built.Clone(), keys, func(k string) command.Update { return command.Delete{Key: k} })
	})
	t.Run("prefixes", func(t *testing.T) {
		deletesFreeADisk(t, built.Clone(), keys, func(k string) command.Update { return command.DeletePrefix{Prefix: k} })
	})
}

// diskWithStore returns a disk of 300 MiB with a store of n keys, whose values have 1000 bytes.
func diskWithStore(t *testing.T, n int) *simdisk.Mem {
	d := simdisk.NewMem(300 << 20)
	b, err := tree.Build(d, "node.db")
	require.NoError(t, err)
	var sum Digest
	value := make([]byte, 1000)
	for i := range n {
		require.NoError(t, b.Add(bigKey(i), value))
		e, _ := tree.EntryDigest(nil, bigKey(i), value)
		sum = sum.Add(e)
	}
	m := meta{incarnation: ownIncarnation}
	require.NoError(t, b.Finish(tree.Meta{State: m.encode()}, uint64(n), sum))
	return d
}

// nearlyFull opens the store on d, and fills d until it has just enough free space for the replica
// to admit growth (Need and a segment).
func nearlyFull(t *testing.T, d *simdisk.Mem, segment int64) *Store {
	s, err := Open(Options{Disk: d, Path: "node.db"})
	require.NoError(t, err)

	free, err := d.Free()
	require.NoError(t, err)
	f, err := d.Create("ballast")
	require.NoError(t, err)
	chunk := make([]byte, 1<<20)
	for at := int64(0); at < int64(free)-s.Need()-segment; at += 1 << 20 {
		_, err := f.WriteAt(chunk, at)
		require.NoError(t, err)
	}
	free, _ = d.Free()
	t.Logf("file %d MB, free %d MB, need %d MB", s.Stats().Tree.FileBytes>>20, free>>20, s.Need()>>20)

	return s
}

const fullKeys = 100_000

func deletesFreeADisk(t *testing.T, d *simdisk.Mem, keys int, remove func(key string) command.Update) {
	s := nearlyFull(t, d, 64<<20)
	full := 0
	write := func() {
		slice := s.NextSlice(true)
		slice.Run()
		if err := s.FinishSlice(slice); errors.Is(err, disk.ErrFull) {
			full++
		} else {
			require.NoError(t, err)
		}
	}
	var updates [][]byte
	for i := 0; i < keys; i += 5 { // about one key in each page
		updates = append(updates, command.Encode(remove(bigKey(i))))
	}
	for len(updates) > 0 {
		k := min(len(updates), core.MaxBatchUpdates)
		applyValue(s, core.EncodeBatch(updates[:k]))
		updates = updates[k:]
		for s.Full() && full < 3 {
			write()
		}
	}
	applyValue(s, core.CheckpointValue(1))
	for s.Immutable() != 0 && full < 3 {
		write()
	}
	free, _ := d.Free()
	t.Logf("%d checkpoints, free %d MB", s.Stats().Checkpoints, free>>20)
	require.Zero(t, full, "the checkpoint never finds enough free space: %+v", s.Stats().Tree)
}

// The space of deleted keys is returned to a disk that needs it, even if it is less than a quarter
// of the file.
func TestFull_FreeSpaceBelowTheVacuumThresholdIsReturned(t *testing.T) {
	divisor := 1
	prefixes := []string{"low/000000", "low/000001"} // 10,000 keys each
	if testing.Short() {
		divisor = 5
		prefixes = []string{"low/0000000", "low/0000001", "low/0000002", "low/0000003"} // 1,000 keys each
	}
	d := diskWithStore(t, fullKeys/divisor)
	s := nearlyFull(t, d, int64(8<<20/divisor))
	before, _ := d.Free()
	for _, p := range prefixes {
		applyValue(s, core.EncodeBatch([][]byte{command.Encode(command.DeletePrefix{Prefix: p})}))
	}
	applyValue(s, core.CheckpointValue(1))
	settle(s)
	after, _ := d.Free()
	require.Greater(t, int64(after-before), int64(10<<20/divisor), "%+v", s.Stats().Tree)
}
