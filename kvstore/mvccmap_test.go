package kvstore

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/mvcctest"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/model/revisions"
)

func revise(t *testing.T, s *Store, request mvcc.Request) mvcc.Result {
	r, err := MVCCResultOf(applyValue(s, updatesValue(envelope(request)))[0])
	require.NoError(t, err)
	return r
}

// reopened checkpoints s and opens its file again, with an empty page cache.
func reopened(t *testing.T, s *Store, d *simdisk.Mem) *Store {
	settle(s)
	s.Freeze()
	settle(s)
	require.NoError(t, s.Close())
	return onDisk(d, Options{CheckpointEntries: 1 << 30, CheckpointBytes: 1 << 40})
}

// One store keeps everything in its memtable. The other one finds old versions in its memtables, behind
// links and in its tree. Results and write counters must not show the difference.
func TestMVCC_AgreesWithTheModelWhereverValuesAreStored(t *testing.T) {
	seeds := uint64(8)
	if testing.Short() {
		seeds = 4
	}
	for seed := range seeds {
		rng := rand.New(rand.NewPCG(seed, 66))
		g := mvcctest.Generator{Below: rng.IntN, Master: true}
		d := simdisk.NewMem(0)
		s := rarelyFrozen(d)
		inMemory := New(Options{CheckpointEntries: 1 << 30, CheckpointBytes: 1 << 40})
		applyValue(inMemory, updatesValue(enableRevisions))
		model := revisions.New()
		watch := revisions.WatchChecker{Watcher: mvcc.Watcher{Span: mvcc.Span{Key: "\x00", End: mvcc.NoEnd}, Previous: true, Cursor: 1}}
		watcher := watch.Watcher
		oldSteps := int(seed%4) * 60 // the later updates build on records in the old layout
		for step := range 300 {
			u := g.Update()
			// The second entry is never applied, as if the job had been cut short.
			s.ReadAhead([]core.Entry{{Value: updatesValue(envelope(u))}, {Value: updatesValue(envelope(g.Update()))}})
			got := revise(t, s, u)
			require.Equal(t, revise(t, inMemory, u), got)
			require.True(t, revisions.Agree(model.Apply(u), got), "seed %d, step %d: %+v", seed, step, u)
			if step < oldSteps {
				rewriteInOldLayout(t, s)
				rewriteInOldLayout(t, inMemory)
			}
			if step == oldSteps-1 {
				s, d = withoutPacks(t, s)
			}
			require.Equal(t, inMemory.counters.bytes, s.counters.bytes)
			require.Equal(t, inMemory.counters.entries, s.counters.entries)
			g.Revision = model.Revision()

			switch rng.IntN(20) {
			case 0, 1, 2:
				s.Freeze()
			case 3, 4:
				settle(s)
			case 5:
				s = reopened(t, s, d)
			}
			v := view(s)
			q := g.Query()
			require.True(t, revisions.Agree(model.Apply(q), mvcc.Query(v.MVCC(), q, 1<<30)), "seed %d, step %d: %+v", seed, step, q)
			if rng.IntN(4) == 0 {
				batch, err := watcher.Next(v.MVCC(), mvcc.QuietRange{}, 1<<30)
				require.NoError(t, err)
				require.NoError(t, watch.CheckBatch(model, batch))
				if batch.Compacted != 0 {
					watcher.Cursor = batch.Compacted
					watch.Watcher.Cursor = batch.Compacted
				}
			}
			v.Release()
		}
		s = reopened(t, s, d)
		require.Equal(t, mvccMilestoneOf(t, inMemory, view(inMemory)).totals, s.base.p.Load().root.Second().Totals())
	}
}

const (
	podCount = 200
	podBytes = 3000
)

var allPods = mvcc.Span{Key: "pod", End: "poe"}

func podKey(i int) string { return fmt.Sprintf("pod%04d", i) }

func podValue(i int) []byte { return bytes.Repeat([]byte{byte(i)}, podBytes) }

// coldPods returns a store whose file holds podCount keys, and its disk.
func coldPods(t *testing.T, oldLayout bool) (*Store, *simdisk.Mem) {
	d := simdisk.NewMem(0)
	s := rarelyFrozen(d)
	for i := range podCount {
		revise(t, s, mvcc.Put{Key: podKey(i), Value: podValue(i)})
	}
	if oldLayout {
		rewriteInOldLayout(t, s)
		s, d = withoutPacks(t, s)
	}
	return reopened(t, s, d), d
}

func bytesRead(d *simdisk.Mem, fn func()) int64 {
	before := d.Counters().BytesRead
	fn()
	return d.Counters().BytesRead - before
}

func TestMVCC_ReadsNoValueThatItDoesNotReturn(t *testing.T) {
	const leaves = podCount * podBytes / 8 // allowance for reading the pages of the tree
	s, d := coldPods(t, false)
	past := int64(1 + podCount)
	written := s.counters.bytes
	require.Less(t, bytesRead(d, func() {
		for i := range podCount / 2 {
			key := mvcc.Span{Key: podKey(i)}
			unchanged := mvcc.Compare{Span: key, Field: mvcc.FieldModRevision, Number: int64(i + 2)}
			require.True(t, revise(t, s, mvcc.Txn{If: []mvcc.Compare{unchanged}, Then: []mvcc.Request{mvcc.Put{Key: key.Key}}}).Succeeded)
		}
		require.EqualValues(t, podCount, revise(t, s, mvcc.DeleteRange{Span: allPods}).Count)
		require.Len(t, mvcc.Query(view(s).MVCC(), mvcc.Range{Span: allPods, Revision: past, KeysOnly: true}, 1<<30).Entries, podCount)
	}), int64(leaves))
	require.Less(t, s.counters.bytes-written, uint64(leaves), "old values count as written")

	for range 2 { // through links, and then from the history in the tree
		require.Less(t, bytesRead(d, func() {
			page := mvcc.Query(view(s).MVCC(), mvcc.Range{Span: allPods, Revision: past, Limit: 10}, 1<<30)
			require.EqualValues(t, podCount, page.Count)
			require.Equal(t, podValue(9), page.Entries[9].Value)
		}), int64(10*podBytes+leaves))
		s = reopened(t, s, d)
	}
}

// Limit: Work done by one etcd update
func TestMVCC_DeletesMoreThanItCanHoldInMemory(t *testing.T) {
	const keys = mvcc.MaxChangeBytes/mvcc.MaxValueBytes + 1
	d := simdisk.NewMem(0)
	s := rarelyFrozen(d)
	for i := range keys {
		revise(t, s, mvcc.Put{Key: podKey(i), Value: make([]byte, mvcc.MaxValueBytes)})
	}
	rewriteInOldLayout(t, s)
	s = reopened(t, s, d)
	require.Less(t, allocated(func() {
		require.EqualValues(t, keys, revise(t, s, mvcc.DeleteRange{Span: allPods}).Count)
	}), uint64(mvcc.MaxValueBytes))
	require.Greater(t, s.Need(), int64(keys*mvcc.MaxValueBytes), "the checkpoint copies large plain records")
}

func TestMVCC_ARangeDeletionDoesNotLookUpEachKey(t *testing.T) {
	const keys = 1000
	cache := tree.NewCache(1 << 20)
	s := onDisk(simdisk.NewMem(0), Options{CheckpointEntries: 1 << 30, CheckpointBytes: 1 << 40, Cache: cache})
	applyValue(s, updatesValue(enableRevisions))
	revise(t, s, mvcc.Grant{ID: 1, TTL: 60})
	for i := range keys {
		revise(t, s, mvcc.Put{Key: podKey(i), Lease: 1})
	}
	s.Freeze()
	settle(s)
	before := cache.Stats()
	require.EqualValues(t, keys, revise(t, s, mvcc.DeleteRange{Span: allPods}).Count)
	after := cache.Stats()
	require.Less(t, after.Hits+after.Misses-before.Hits-before.Misses, uint64(keys/10), "pages visited")
}

func TestReadAhead_LeavesNoReadsToApply(t *testing.T) {
	for _, oldLayout := range []bool{false, true} {
		s, d := coldPods(t, oldLayout)
		for i := range podCount {
			applyValue(s, updatesValue(command.Set{Key: podKey(i), Value: podValue(i)}))
		}
		s = reopened(t, s, d)
		var entries []core.Entry
		for i := 0; i < podCount; i += 10 {
			entries = append(entries, core.Entry{Value: updatesValue(envelope(mvcc.Put{Key: podKey(i), Previous: true}),
				envelope(mvcc.DeleteRange{Span: mvcc.Span{Key: podKey(i + 1)}}), command.Delete{Key: podKey(i + 1)},
				seq(command.Assert{Key: podKey(i), Value: command.Some(podValue(i))}))})
		}
		require.Equal(t, len(entries), s.ReadAhead(entries))
		require.Zero(t, bytesRead(d, func() {
			for k, e := range entries {
				results := applyValue(s, slices.Clone(e.Value))
				require.Equal(t, podValue(10*k), results[0].(mvcc.Result).Entries[0].Value)
				require.Equal(t, okResult, results[3])
			}
		}))
		s.ReadAhead(entries)
		require.Zero(t, testing.AllocsPerRun(3, func() { s.ReadAhead(entries) }), "nothing has been read since the last call")
	}
}

func TestReadAhead_ValuesDoNotOutliveTheirTree(t *testing.T) {
	s, _ := coldPods(t, false)
	put := func(i int) mvcc.Put { return mvcc.Put{Key: podKey(i), Value: podValue(99), Previous: true} }
	s.ReadAhead([]core.Entry{{Value: updatesValue(envelope(put(0)), envelope(put(1)))}})
	require.Equal(t, podValue(0), revise(t, s, put(0)).Entries[0].Value)
	s.Freeze()
	settle(s)
	require.Equal(t, podValue(99), revise(t, s, put(0)).Entries[0].Value)
}

func TestMerge_ResolvesLinksInAnyCopy(t *testing.T) {
	cold, d := coldPods(t, false)
	require.NoError(t, cold.Close())
	damaged := d.Clone()
	size, _ := d.DurableSize("node.db")
	file, err := d.DurableBytes("node.db", 0, int(size))
	require.NoError(t, err)
	require.NoError(t, damaged.Flip("node.db", int64(bytes.Index(file, podValue(7)[:500])), 1))
	var stores []*Store
	for _, d := range []*simdisk.Mem{damaged, d} {
		s, err := OpenReadOnly(Options{Disk: d, Path: "node.db"}, false)
		require.NoError(t, err)
		revise(t, s, mvcc.DeleteRange{Span: allPods})
		stores = append(stores, s)
	}
	losses, err := Losses(stores[:1])
	require.NoError(t, err)
	require.NotEmpty(t, losses)

	merged := simdisk.NewMem(0)
	losses, err = Merge(stores, merged, "node.db", ownIncarnation)
	require.NoError(t, err)
	require.Empty(t, losses)
	past := mvcc.Query(view(onDisk(merged, Options{})).MVCC(), mvcc.Range{Span: allPods, Revision: 1 + podCount}, 1<<30)
	require.Equal(t, podValue(7), past.Entries[7].Value)
}

func TestPopulate_WritesSplitRecords(t *testing.T) {
	d := simdisk.NewMem(0)
	s := onDisk(d, Options{})
	require.NoError(t, s.Populate(0, nil, func(to mvcc.Saver) error {
		return errors.Join(to.Revision(5), to.Entry(mvcc.Entry{Key: "k", Value: podValue(1), CreateRevision: 2, ModRevision: 2, Version: 1}))
	}))
	stored, _, err := reopened(t, s, d).base.p.Load().root.Second().Find(mvcc.CurrentKey("k"))
	require.NoError(t, err)
	require.True(t, stored.InFile() && stored.HasHead())
}

func TestSplitRecords_AreSplitValuesOfTheTree(t *testing.T) {
	require.Equal(t, tree.MaxInlineValue, mvcc.MaxPlainBytes)
}
