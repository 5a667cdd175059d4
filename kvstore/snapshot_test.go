package kvstore

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
)

// source returns a store that has applied a random history, with a checkpoint at a random instance.
func source(t *testing.T, rng *rand.Rand) (s *Store, log []core.Value) {
	s = onDisk(simdisk.NewMem(0), Options{CheckpointEntries: 12, CheckpointBytes: 300})
	if log = randomLog(rng, 60); rng.IntN(2) == 0 {
		log = withMVCC(rng, log)
	}
	for _, v := range log {
		applyValue(s, slices.Clone(v))
		runSlice(s)
	}
	for s.Immutable() != 0 {
		runSlice(s)
	}
	return s, log
}

// transfer copies a snapshot in small chunks.
func transfer(t *testing.T, from core.Export, to core.Import, chunkBytes int) {
	last, begin := to.After()
	for done := false; !done; {
		var chunk []byte
		var err error
		chunk, last, done, err = from.Read(last, begin, chunkBytes)
		require.NoError(t, err)
		begin = false
		require.NoError(t, to.Add(chunk))
		resume, first := to.After()
		require.Equal(t, string(last), string(resume))
		m := from.(*export).manifest
		require.Equal(t, m.keys == 0 && (m.second == nil || m.second.Keys == 0), first)
	}
}

// The test installs a snapshot on a lagging node with different contents, and applies the rest of
// the log there.
func TestSnapshot_AnImportedStoreBehavesLikeItsSource(t *testing.T) {
	for seed := range uint64(20) {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 4))
			from, log := source(t, rng)
			miles, _ := undisturbed(t, log)
			d := simdisk.NewMem(0)
			to := onDisk(d, Options{CheckpointEntries: 12, CheckpointBytes: 300})
			for range 5 {
				applySets(to, numbered("other", rng.IntN(10))...)
			}
			old := view(to)
			export := from.Export()
			for from.Applied() < core.Instance(len(log)+20) { // the export must be unaffected
				applySets(from, numbered("later", 9)...)
				settle(from)
			}
			in, err := to.Import(export.Manifest(), "")
			require.NoError(t, err)
			require.Equal(t, export.Instance(), in.Instance())
			transfer(t, export, in, 1+rng.IntN(200))
			export.Close()
			require.NoError(t, in.Finish())
			if rng.IntN(2) == 0 { // a restart finds the snapshot
				d.PowerLoss(simdisk.LoseAll)
				to = onDisk(d, Options{CheckpointEntries: 12, CheckpointBytes: 300})
			} else {
				require.NoError(t, to.Adopt(in))
				require.Equal(t, 5, int(old.Applied()))
				require.NoError(t, old.Check())
			}
			require.True(t, to.Installed())
			require.Equal(t, export.Instance(), to.Applied())
			want := miles[to.Applied()-1]
			want.results = fmt.Sprint([]any(nil))
			require.Equal(t, want, milestoneOf(t, to, nil))
			for i := int(to.Applied()); i < len(log); i++ {
				results, err := core.ApplyValue(to, core.Instance(i+1), slices.Clone(log[i]), true)
				require.NoError(t, err)
				require.Equal(t, miles[i], milestoneOf(t, to, results))
				runSlice(to)
			}
			settle(to)
			require.NoError(t, to.Bind(ownIncarnation))
		})
	}
}

// TestAdopt_ClosesTheOldFileWhenNobodyReadsIt counts the files that are kept open.
func TestAdopt_ClosesTheOldFileWhenNobodyReadsIt(t *testing.T) {
	from, _ := source(t, rand.New(rand.NewPCG(1, 4)))
	to := onDisk(simdisk.NewMem(0), Options{})
	applySets(to, numbered("a", 20)...)
	settle(to)
	old := view(to)
	adopt(t, from, to)
	settle(to)
	require.Len(t, to.owner.retired, 1)
	require.NoError(t, old.Check())
	old.Release()
	settle(to)
	require.Empty(t, to.owner.retired)
	adopt(t, from, to)
	require.Empty(t, to.owner.retired, "an idle store may not be asked for a slice for long")
}

// adopt installs the newest checkpoint of a store in another one.
func adopt(t *testing.T, from, to *Store) {
	in, err := to.Import(from.Export().Manifest(), "")
	require.NoError(t, err)
	transfer(t, from.Export(), in, 1000)
	require.NoError(t, in.Finish())
	in.Abort() // has no effect at this point
	require.NoError(t, to.Adopt(in))
}

func TestReplacement_OnlyOneIsBuiltAtATime(t *testing.T) {
	s := onDisk(simdisk.NewMem(0), Options{})
	for _, begin := range []func() (core.Replacement, error){s.Replay, s.Copy, s.Replay} {
		replacement, err := begin()
		require.NoError(t, err)
		require.Panics(t, func() { _, _ = s.Replay() })
		replacement.Abort()
	}
	require.NoError(t, s.Reset("x"))
}

func TestExport_IsNotUsedAfterClose(t *testing.T) {
	export := onDisk(simdisk.NewMem(0), Options{}).Export()
	export.Close()
	require.Panics(t, export.Close)
	require.Panics(t, func() { _, _, _, _ = export.Read(nil, true, 1000) })
}

// TestImport_RefusesInvalidSnapshots corrupts bytes and omits chunks.
func TestImport_RefusesInvalidSnapshots(t *testing.T) {
	from, _ := source(t, rand.New(rand.NewPCG(2, 4)))
	export := from.Export()
	manifest := export.Manifest()
	d := simdisk.NewMem(0)
	to := onDisk(d, Options{})
	for i := range manifest {
		bad := slices.Clone(manifest)
		bad[i] ^= 1 << (i % 8)
		_, err := to.Import(bad, "")
		require.ErrorIs(t, err, errManifest, "byte %d", i)
		_, err = to.Import(manifest[:i], "")
		require.ErrorIs(t, err, errManifest, "%d bytes", i)
	}
	_, err := New(Options{}).Import(manifest, "")
	require.ErrorIs(t, err, errMemory)

	in, err := to.Import(manifest, "")
	require.NoError(t, err)
	first, last, done, err := export.Read(nil, true, 60)
	require.NoError(t, err)
	require.False(t, done)
	second, _, _, err := export.Read(last, false, 60)
	require.NoError(t, err)
	for i := range first {
		bad := slices.Clone(first)
		bad[i] ^= 1 << (i % 8)
		require.ErrorIs(t, in.Add(bad), errChunk, "byte %d", i)
		require.ErrorIs(t, in.Add(first[:i]), errChunk, "%d bytes", i)
	}
	_, begin := in.After()
	require.True(t, begin, "nothing was taken in")
	require.NoError(t, in.Add(first))
	require.ErrorIs(t, in.Add(first), errChunk, "a chunk again")
	require.NoError(t, in.Add(second))
	require.Error(t, in.Finish(), "there is more to come")
	in.Abort()
	require.Panics(t, func() { _ = to.Adopt(in) })

	again, err := Open(Options{Disk: d, Path: "node.db"})
	require.NoError(t, err)
	require.Zero(t, again.Applied())
}

// TestExport_OfAnEmptyStore transfers an empty checkpoint.
func TestImport_TheMarkOfAnUnverifiedCopyLastsUntilItIsRemoved(t *testing.T) {
	from, _ := source(t, rand.New(rand.NewPCG(1, 4)))
	d := simdisk.NewMem(0)
	s := onDisk(d, Options{})
	restart := func() {
		d.PowerLoss(simdisk.LoseAll)
		s = onDisk(d, Options{})
	}
	checkpoint := func() {
		for range 2 { // a restart may recover either of the two newest checkpoints
			applySets(s, numbered("later", 1)...)
			require.True(t, s.Freeze())
			settle(s)
		}
	}
	export := from.Export()
	defer export.Close()
	in, err := s.Import(export.Manifest(), "")
	require.NoError(t, err)
	in.SetUnverified(true)
	transfer(t, export, in, 100)
	require.NoError(t, in.Finish())
	restart()
	require.True(t, s.UnverifiedCopy(), "after the installation")

	checkpoint()
	restart()
	require.False(t, s.Installed())
	require.True(t, s.UnverifiedCopy(), "after a checkpoint")

	repaired, err := s.Copy()
	for complete := false; err == nil && !complete; {
		complete, err = repaired.Extend(nil)
	}
	require.NoError(t, err)
	require.NoError(t, repaired.Finish())
	require.NoError(t, s.Adopt(repaired))
	require.True(t, s.UnverifiedCopy(), "after a repair from its own data")

	s.MarkVerified()
	checkpoint()
	restart()
	require.False(t, s.UnverifiedCopy())
}

func TestExport_OfAnEmptyStore(t *testing.T) {
	from, to := onDisk(simdisk.NewMem(0), Options{}), onDisk(simdisk.NewMem(0), Options{})
	require.Nil(t, New(Options{}).Export())
	export := from.Export()
	in, err := to.Import(export.Manifest(), "")
	require.NoError(t, err)
	chunk, last, done, err := export.Read(nil, true, 100)
	require.NoError(t, err)
	require.True(t, done)
	require.Empty(t, last)
	require.NoError(t, in.Add(chunk))
	require.NoError(t, in.Finish())
	require.NoError(t, to.Adopt(in))
	require.Zero(t, keyCount(view(to)))
}

// TestExport_ChunksHaveAboutTheRequestedSize uses small and large values.
func TestExport_ChunksHaveAboutTheRequestedSize(t *testing.T) {
	s := onDisk(simdisk.NewMem(0), Options{CheckpointEntries: 1 << 30, CheckpointBytes: 1 << 30})
	applySets(s, numbered("small", 300)...)
	applyValue(s, core.EncodeBatch(encodeSets([]string{string(make([]byte, 5000)), "z"})))
	require.True(t, s.Freeze())
	settle(s)
	export := s.Export()
	chunks, entries := 0, 0
	var last []byte
	for done := false; !done; chunks++ {
		var chunk []byte
		var err error
		chunk, last, done, err = export.Read(last, chunks == 0, 1000)
		require.NoError(t, err)
		n := 0
		require.NoError(t, eachEntry(chunk, func(string, []byte) error { n++; return nil }))
		require.True(t, len(chunk) <= 1000 || n == 1, "%d bytes, %d entries", len(chunk), n)
		entries += n
	}
	require.Equal(t, 302, entries)
	require.Less(t, chunks, 40)
}

func TestImport_KeepsEveryOldFileUnderTheGivenLabel(t *testing.T) {
	d := simdisk.NewMem(0)
	from, to := onDisk(simdisk.NewMem(0), Options{}), onDisk(d, Options{})
	applySets(to, "only-copy")
	require.True(t, to.Freeze())
	settle(to)
	for range 2 {
		in, err := to.Import(from.Export().Manifest(), "label")
		require.NoError(t, err)
		require.NoError(t, in.Finish())
		require.NoError(t, to.Adopt(in))
	}
	require.Zero(t, keyCount(view(to)))
	for suffix, keys := range map[string]int{".label-1": 1, ".label-2": 0} {
		found, err := disk.Exists(d, to.opts.Path+suffix)
		require.NoError(t, err)
		require.True(t, found)
		kept, err := Open(Options{Disk: d, Path: to.opts.Path + suffix})
		require.NoError(t, err)
		require.EqualValues(t, keys, keyCount(view(kept)))
	}
}
