package kvstore

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// applySets applies one instance of sets.
func applySets(s *Store, keys ...string) { applyValue(s, core.EncodeBatch(encodeSets(keys))) }

func numbered(prefix string, n int) (keys []string) {
	for i := range n {
		keys = append(keys, fmt.Sprintf("%s%03d", prefix, i))
	}
	return keys
}

// The test applies one history on two nodes, one of which is too slow to freeze at every point.
// Their digests agree wherever both froze.
func TestFreezePoints_AreTheSameOnAllNodes(t *testing.T) {
	quick, slow := onDisk(simdisk.NewMem(0), Options{}), onDisk(simdisk.NewMem(0), Options{})
	marks := func(s *Store, into map[core.Digest]bool) {
		for _, m := range s.Digests() {
			into[m] = true
		}
	}
	one, two := map[core.Digest]bool{}, map[core.Digest]bool{}
	for i := range 60 {
		for _, s := range []*Store{quick, slow} {
			applySets(s, numbered(fmt.Sprint(i%7), 3)...)
		}
		settle(quick)
		if i%9 == 8 {
			settle(slow)
		}
		require.Equal(t, quick.counters.entries, slow.counters.entries)
		marks(quick, one)
		marks(slow, two)
	}
	count := func(all map[core.Digest]bool, kind core.DigestKind) (n int) {
		for m := range all {
			if m.Kind == kind {
				n++
			}
		}
		return n
	}
	require.Equal(t, 30, count(one, core.DigestChain))
	require.Equal(t, 30, count(two, core.DigestChain))
	require.Equal(t, 30, count(one, core.DigestContent))
	common := 0
	for m := range two {
		if m.Kind == core.DigestContent {
			common++
		}
		require.True(t, one[m], "%+v", m)
	}
	require.GreaterOrEqual(t, common, 5)
	require.Less(t, common, 30)
	points := quick.Stats().ContentDigests
	require.Len(t, points, keptContentDigests)

	again := onDisk(quick.opts.Disk, Options{})
	require.Equal(t, points, again.Stats().ContentDigests, "they come with the checkpoint")
	marks(again, one)
	require.Equal(t, 30, count(one, core.DigestContent), "nothing new")
}

// Chain digests are also produced between freeze points.
func TestDigests_EveryThousandInstances(t *testing.T) {
	s := New(Options{})
	for range 2*chainDigestEvery + 5 {
		applyValue(s, core.BarrierValue(core.Ballot{Round: 1}, 0))
	}
	marks := s.Digests()
	require.Len(t, marks, 2)
	require.EqualValues(t, chainDigestEvery, marks[0].Instance)
	require.False(t, s.Dirty(), "nothing was changed: nobody needs a freeze point")
	require.Empty(t, s.Digests())
}

// A node with little memory writes its memtables sooner. It has the same freeze points as the other
// nodes, and never holds more than two of its own memtables.
func TestMemtablesPerPoint_TakeLessMemoryAndChangeNoDigest(t *testing.T) {
	const bytes = 1 << 20
	content := func(s *Store) (marks []core.Digest) {
		for _, m := range s.Digests() {
			if m.Kind == core.DigestContent {
				marks = append(marks, m)
			}
		}
		return marks
	}
	large := onDisk(simdisk.NewMem(0), Options{CheckpointEntries: bytes, CheckpointBytes: bytes})
	little := onDisk(simdisk.NewMem(0), Options{CheckpointEntries: bytes, CheckpointBytes: bytes, MemtablesPerPoint: 4})
	var most uint64
	var one, two []core.Digest
	updates := 1000
	if testing.Short() {
		updates = 350
	}
	for i := range updates {
		for _, s := range []*Store{large, little} {
			applyValue(s, core.EncodeBatch([][]byte{command.Encode(command.Set{Key: fmt.Sprint(i), Value: make([]byte, 10_000)})}))
		}
		if st := little.Stats(); st.MutableBytes+st.ImmutableBytes > most {
			most = st.MutableBytes + st.ImmutableBytes
		}
		if large.Immutable() != 0 || little.Full() {
			settle(large)
			settle(little)
		}
		one, two = append(one, content(large)...), append(two, content(little)...)
	}
	require.Less(t, most, uint64(bytes/2+20_000))
	require.NotEmpty(t, one)
	require.Subset(t, one, two)
	require.Equal(t, large.Chain(), little.Chain())
}

// The store is saturated, so it writes a checkpoint only when updates have to wait for it.
func TestMemtablesPerPoint_ABusyStoreMissesOnlyProposedFreezePoints(t *testing.T) {
	const interval = 1 << 20
	const memtables = 4
	const valueBytes = 2000
	stride := 37
	if testing.Short() {
		stride = 5 * 37
	}
	for before := 1; before < 600; before += stride {
		s := onDisk(simdisk.NewMem(0), Options{CheckpointEntries: interval, CheckpointBytes: interval, MemtablesPerPoint: memtables})
		var points, digests []core.Instance
		for i := range before + 1200 {
			if i == before {
				applyValue(s, core.CheckpointValue(7))
			}
			applyValue(s, core.EncodeBatch([][]byte{command.Encode(command.Set{Key: fmt.Sprint(i % 50), Value: make([]byte, valueBytes)})}))
			if !s.Dirty() {
				points = append(points, s.applied)
			}
			require.Less(t, s.Stats().MutableBytes, uint64(interval/memtables+2*valueBytes))
			if s.Full() {
				settle(s)
			}
			digests = appendContentDigests(digests, s)
		}
		settle(s)
		require.GreaterOrEqual(t, len(points), 2)
		require.Subset(t, appendContentDigests(digests, s), points, "freeze point proposed after %d updates", before)
	}
}

func TestMemtablesPerPoint_GrowWithTheStoreAsFarAsMemoryAllows(t *testing.T) {
	const interval = 64 << 10
	const valueBytes = 4000
	for _, least := range []uint64{1, 2} {
		s := onDisk(simdisk.NewMem(0), Options{CheckpointEntries: interval, CheckpointBytes: interval,
			MemtablesPerPoint: least, SmallStoreMemtables: 4})
		// largestMemtable writes until the store file has the given size.
		largestMemtable := func(fileBytes int64) (most uint64) {
			for s.FileBytes() < fileBytes {
				applyValue(s, updatesValue(command.Set{Key: fmt.Sprint(s.applied), Value: make([]byte, valueBytes)}))
				most = max(most, s.Stats().MutableBytes)
				settle(s)
			}
			return most
		}
		require.Less(t, largestMemtable(2*interval), uint64(interval/4+valueBytes))
		require.InDelta(t, interval/mediumStoreMemtables, largestMemtable(4*interval), valueBytes)
		require.InDelta(t, interval/least, largestMemtable((minMemtableShare+4)*interval), 2*valueBytes)
	}
}

// appendContentDigests appends the instances of the store's new content digests.
func appendContentDigests(instances []core.Instance, s *Store) []core.Instance {
	for _, d := range s.Digests() {
		if d.Kind == core.DigestContent {
			instances = append(instances, d.Instance)
		}
	}
	return instances
}

// TestCheckpointEntry_IsAFreezePoint follows the master's checkpoint request.
func TestCheckpointEntry_IsAFreezePoint(t *testing.T) {
	s := onDisk(simdisk.NewMem(0), Options{CheckpointEntries: 100, CheckpointBytes: 10000})
	applySets(s, "a")
	require.True(t, s.Dirty())
	applyValue(s, core.CheckpointValue(7))
	require.False(t, s.Dirty())
	require.EqualValues(t, 2, s.Immutable())
	require.Nil(t, s.NextSlice(false), "the log isn't durable so far")
	settle(s)
	require.Zero(t, s.Immutable())
	newest, older := s.Checkpoints()
	require.EqualValues(t, 2, newest)
	require.EqualValues(t, 0, older)
	marks := s.Digests()
	require.Len(t, marks, 2)
	require.Equal(t, s.Chain().digest(2), marks[0])
	require.Equal(t, core.DigestContent, marks[1].Kind)
	keys, sum, err := view(s).Scan()
	require.NoError(t, err)
	require.Equal(t, contentSum(keys, sum, nil), marks[1].Sum)
	require.Equal(t, sum, s.Stats().Content)
	applyValue(s, core.Value{core.KindCheckpoint, 1})
	require.Zero(t, s.Immutable(), "an unreadable entry is not a checkpoint request")
}

// TestFull_ThrottlesUpdatesDuringACheckpoint writes while the immutable memtable is never written.
func TestFull_ThrottlesUpdatesDuringACheckpoint(t *testing.T) {
	s := onDisk(simdisk.NewMem(0), Options{CheckpointEntries: 100, CheckpointBytes: 1 << 30})
	applySets(s, numbered("a", 100)...)
	require.EqualValues(t, 1, s.Immutable())
	for n := 0; n < 50; n += 10 {
		require.False(t, s.Full(), "%d entries", n)
		applySets(s, numbered(fmt.Sprint(n), 10)...)
	}
	require.True(t, s.Full())
	s.base.p.Load().immutable.progress.Store(progressScale / 4)
	require.False(t, s.Full(), "a quarter is written")
	applySets(s, numbered("c", 12)...)
	require.True(t, s.Full(), "and a quarter of the other half is taken")
	need := s.Need()
	require.Positive(t, need)
	settle(s)
	require.False(t, s.Full())
	require.Less(t, s.Need(), need)
	applySets(s, numbered("b", 38)...)
	require.EqualValues(t, 8, s.Immutable(), "no point was skipped")
	require.Equal(t, 200, keyCount(view(s)))
}

// TestDiskFull_TriesAgain fills the disk during a checkpoint. Nothing is lost, and the checkpoint
// is written once there is free space.
func TestDiskFull_TriesAgain(t *testing.T) {
	d := simdisk.NewMem(0)
	s := onDisk(d, Options{CheckpointEntries: 1 << 30, CheckpointBytes: 1 << 30})
	for i := range 50 {
		applySets(s, numbered(strings.Repeat("k", 100)+fmt.Sprint(i), 20)...)
	}
	require.True(t, s.Freeze())
	d.SetCapacity(d.Used() + 8192)
	failures := 0
	for failures < 3 {
		slice := s.NextSlice(true)
		require.NotNil(t, slice)
		slice.Run()
		if err := s.FinishSlice(slice); err != nil {
			require.ErrorIs(t, err, disk.ErrFull)
			failures++
			require.NoError(t, view(s).Check())
			applySets(s, "more"+fmt.Sprint(failures))
		}
	}
	require.EqualValues(t, 50, s.Immutable())
	d.SetCapacity(0)
	settle(s)
	require.Zero(t, s.Immutable())
	require.Equal(t, 1003, keyCount(view(s)))
	require.Equal(t, uint64(1000), s.Stats().Keys)
	inspectStore(t, s)
}

// After a sync fails during a checkpoint, the file is not modified again.
func TestFailedSync_MakesTheFileUnusable(t *testing.T) {
	d := simdisk.NewMem(0)
	s := onDisk(d, Options{CheckpointEntries: 10, CheckpointBytes: 1 << 30})
	applySets(s, numbered("a", 20)...)
	d.FailSync(1)
	var err error
	for err == nil {
		slice := s.NextSlice(true)
		require.NotNil(t, slice)
		slice.Run()
		err = s.FinishSlice(slice)
	}
	require.ErrorIs(t, err, simdisk.ErrSync)
	require.Nil(t, s.NextSlice(true))
	require.Nil(t, s.Export())
}

// The owner must not run two slices at once.
func TestSlices_OneAtATime(t *testing.T) {
	s := onDisk(simdisk.NewMem(0), Options{})
	applySets(s, numbered("a", 20)...)
	slice := s.NextSlice(true)
	require.Panics(t, func() { s.NextSlice(true) })
	require.Panics(t, func() { _ = s.Reset("x") })
	slice.Run()
	require.NoError(t, s.FinishSlice(slice))
	require.Panics(t, func() { _ = s.FinishSlice(slice) })
}

// TestViews_KeepTheirPages takes a view before each checkpoint, and releases the views in a
// different order.
func TestViews_KeepTheirPages(t *testing.T) {
	s := onDisk(simdisk.NewMem(0), Options{})
	var views []*View
	for i := range 20 {
		applySets(s, numbered(fmt.Sprint(i%3), i+1)...)
		applyValue(s, core.EncodeBatch([][]byte{command.Encode(command.DeletePrefix{Prefix: fmt.Sprint((i + 1) % 3)})}))
		views = append(views, view(s))
		settle(s)
	}
	for i := range views {
		v := views[i*7%len(views)]
		require.NoError(t, v.Check())
		require.EqualValues(t, 2*(i*7%len(views)+1), v.Applied())
		v.Release()
		require.False(t, v.Retain())
	}
	require.Zero(t, s.owner.file.views.Load())
}

// TestView_IsReadableBesideCheckpoints reads views on several goroutines, and applies on another, while the
// owner finishes checkpoints. It relies on the race detector.
func TestView_IsReadableBesideCheckpoints(t *testing.T) {
	s := onDisk(osDisk(t), Options{CheckpointEntries: 50, CheckpointBytes: 1 << 30})
	for round := range 40 {
		v := view(s)
		applied, read := make(chan struct{}), make(chan error, 2)
		go func() {
			defer close(applied)
			for i := range 5 {
				applySets(s, numbered(fmt.Sprintf("%d/%d", round%4, i), 7)...)
			}
		}()
		for range 2 {
			go func() { read <- v.Check() }()
		}
		for range 5 {
			runSlice(s)
		}
		<-applied
		require.NoError(t, <-read)
		require.NoError(t, <-read)
		v.Release()
	}
	settle(s)
	require.Equal(t, 4*5*7, keyCount(view(s)))
	inspectStore(t, s)
}

// The test applies several waivers, one of which is malformed.
func TestSetting_IsTheResultOfAllWaivers(t *testing.T) {
	d := simdisk.NewMem(0)
	s := onDisk(d, Options{})
	require.Nil(t, s.LogState().Setting)
	applyValue(s, core.WaiverValue(core.Waiver{Datacentre: "west", Waived: true}))
	applyValue(s, core.WaiverValue(core.Waiver{Datacentre: "east", Waived: true}))
	applyValue(s, core.WaiverValue(core.Waiver{Datacentre: "west"}))
	applyValue(s, core.Value{core.KindLocality, 99})
	want := core.EncodeSetting(nil, core.Setting{Instance: 3, Waived: []string{"east"}})
	require.Equal(t, want, s.LogState().Setting)
	require.True(t, s.Freeze())
	settle(s)
	require.Equal(t, want, onDisk(d, Options{}).LogState().Setting)
}

// The test overwrites the same keys repeatedly. The file stays small unless a view is retained.
func TestCheckpoints_ReusePages(t *testing.T) {
	s := onDisk(simdisk.NewMem(0), Options{CheckpointEntries: 500, CheckpointBytes: 1 << 30})
	size := func(rounds int) int64 {
		for range rounds {
			applySets(s, numbered("a", 500)...)
			settle(s)
		}
		return s.Stats().Tree.FileBytes
	}
	first := size(10)
	require.LessOrEqual(t, size(30), first*3/2)
	require.Zero(t, s.owner.file.views.Load())
}

// The test deletes most of a small store. The file shrinks only if the threshold for free pages is
// low, also after a restart.
func TestVacuum_BeginsAtItsThreshold(t *testing.T) {
	for pages, shrinks := range map[int]bool{0: false, 8: true} { // the cases are independent
		d := simdisk.NewMem(0)
		opts := Options{CheckpointEntries: 1 << 30, CheckpointBytes: 1 << 30, VacuumPages: pages}
		s := onDisk(d, opts)
		applySets(s, numbered("a", 4000)...)
		require.True(t, s.Freeze())
		settle(s)
		full := s.Stats().Tree.FileBytes
		require.NoError(t, s.Close())

		s = onDisk(d, opts)
		applyValue(s, core.EncodeBatch([][]byte{command.Encode(command.DeletePrefix{Prefix: "a"})}))
		for range 3 { // freed pages can be truncated two checkpoints later
			applySets(s, "b")
			require.True(t, s.Freeze())
			settle(s)
		}
		require.Equal(t, shrinks, s.Stats().Tree.FileBytes <= full/2, "%d pages: %d of %d bytes", pages, s.Stats().Tree.FileBytes, full)
	}
}

// The test overwrites a few keys in files that are shrunk as soon as one page is free. A
// maintenance checkpoint may truncate pages that the next one needs for its free list, and this
// must not repeat forever.
func TestVacuum_EndsByItself(t *testing.T) {
	for pages := 1; pages <= 8; pages++ {
		s := onDisk(simdisk.NewMem(0), Options{CheckpointEntries: 1 << 30, CheckpointBytes: 1 << 30, VacuumPages: pages})
		for n := range 60 {
			applySets(s, numbered("a", 1+n*7%90)...)
			require.True(t, s.Freeze())
			slices := 0
			for runSlice(s) {
				slices++
				require.Less(t, slices, 200, "%d pages, checkpoint %d: %+v", pages, n, s.Stats().Tree)
			}
		}
	}
}

// The test deletes most of a small store while a view is retained, and makes no further changes.
// The file still shrinks once the view is released.
func TestVacuum_ResumesWhenOldViewsAreReleased(t *testing.T) {
	s := onDisk(simdisk.NewMem(0), Options{CheckpointEntries: 1 << 30, CheckpointBytes: 1 << 30, VacuumPages: 8})
	applySets(s, numbered("a", 2000)...)
	require.True(t, s.Freeze())
	settle(s)
	full := s.Stats().Tree.FileBytes
	v := view(s)
	applyValue(s, core.EncodeBatch([][]byte{command.Encode(command.DeletePrefix{Prefix: "a"})}))
	require.True(t, s.Freeze())
	settle(s)
	require.GreaterOrEqual(t, s.Stats().Tree.FileBytes, full)
	v.Release()
	settle(s)
	require.Less(t, s.Stats().Tree.FileBytes, full/2)
}

// The test deletes most of a large store while a view is retained. The file neither shrinks nor
// grows until the view is released, and then shrinks.
func TestVacuum_WaitsForViews(t *testing.T) {
	s := onDisk(simdisk.NewMem(0), Options{CheckpointEntries: 1 << 30, CheckpointBytes: 1 << 30})
	var updates [][]byte
	for i := range 100_000 {
		updates = append(updates, command.Encode(set(fmt.Sprintf("%d/%06d", i*4/100_000, i), strings.Repeat("v", 100))))
	}
	applyValue(s, core.EncodeBatch(updates))
	require.True(t, s.Freeze())
	settle(s)
	full := s.Stats().Tree.FileBytes
	v := view(s)
	remove := func(prefix string) int64 {
		applyValue(s, core.EncodeBatch([][]byte{command.Encode(command.DeletePrefix{Prefix: prefix})}))
		require.True(t, s.Freeze())
		settle(s)
		return s.Stats().Tree.FileBytes
	}
	require.Less(t, remove("0"), full*11/10)
	require.Less(t, remove("1"), full*11/10)
	require.NoError(t, v.Check())
	v.Release()
	require.Less(t, remove("2"), full/2)
	require.Equal(t, 25_000, keyCount(view(s)))
}

// The test flips a bit in each page of the file in turn. Every read returns either the written
// value or an error.
func TestDamage_IsReportedNotServed(t *testing.T) {
	d := simdisk.NewMem(0)
	opts := Options{CheckpointEntries: 1 << 30, CheckpointBytes: 1 << 30}
	s := onDisk(d, opts)
	keys := numbered(strings.Repeat("k", 50), 300)
	applyValue(s, core.EncodeBatch(append(encodeSets(keys), command.Encode(set("large", largeValue)))))
	require.True(t, s.Freeze())
	settle(s)
	require.NoError(t, s.Close())
	pages := d.Used() / pageBytes
	require.Greater(t, pages, int64(8))
	refused := 0
	for page := range pages {
		hurt := d.Clone()
		require.NoError(t, hurt.Flip("node.db", page*pageBytes+page*31%1000, 1))
		refused += readDamaged(t, hurt, opts, keys)
	}
	require.Greater(t, refused, 20)
}

// largeValue is too large to share a page.
var largeValue = strings.Repeat("v", 20_000)

// readDamaged opens a store with one flipped bit and returns how many reads and
// updates it refused.
func readDamaged(t *testing.T, d *simdisk.Mem, opts Options, keys []string) (refused int) {
	opts.Disk, opts.Path = d, "node.db"
	s, err := Open(opts)
	if err != nil {
		return 1
	}
	if s.Applied() == 0 {
		return 0 // the previous checkpoint, whose meta page is intact
	}
	v := view(s)
	var unread string
	for _, key := range keys {
		switch a := v.Query(command.Get{Key: key}); a.Code {
		case command.CodeOK:
			require.Equal(t, "value of "+key, string(a.Value))
		case command.CodeUnknownFailure:
			refused++
			unread = key
			require.Equal(t, a.Code, v.Query(command.MultiGet{Keys: keys}).Code)
			require.Equal(t, a.Code, v.Query(command.MultiGetOption{Keys: []string{key}}).Code)
			require.Equal(t, a.Code, v.Query(command.Exists{Key: key}).Code)
			require.Equal(t, a.Code, v.Query(command.Assert{Key: key}).Code)
			require.Equal(t, a.Code, v.Query(command.AssertExists{Key: key}).Code)
			require.Equal(t, a.Code, v.Query(command.Range{First: command.Open(), Last: command.Open(), Max: -1}).Code)
			require.Equal(t, a.Code, v.Query(command.RevRangeEntries{High: command.Including(key), Low: command.Open(), Max: 1}).Code)
		default:
			require.Failf(t, "wrong result", "%q: %v", key, a)
		}
	}
	whole := v.Ascend(command.Open(), command.Open(), -1, func(key string, value []byte) {
		if want := "value of " + key; key != "large" {
			require.Equal(t, want, string(value))
		} else {
			require.Equal(t, largeValue, string(value))
		}
	})
	if whole == nil {
		require.Zero(t, refused)
		a := v.Query(command.RangeEntries{First: command.Open(), Last: command.Open(), Max: -1})
		require.NoError(t, a.Err())
		return 0
	}
	if refused == 0 {
		return 1 // a page of the large entry
	}
	require.Positive(t, s.Stats().FailedReads)
	setDamaged(t, opts, unread)
	for _, u := range []command.Update{del(unread), command.Replace{Key: unread}, command.AssertRange{Prefix: unread}} {
		broken, err := Open(opts)
		require.NoError(t, err)
		_, err = core.ApplyValue(broken, 2, core.EncodeBatch([][]byte{command.Encode(u)}), true)
		require.Error(t, err, "%#v", u)
		_, again := core.ApplyValue(broken, 2, core.EncodeBatch(nil), true)
		require.Equal(t, err, again, "it is of no more use")
		require.EqualValues(t, 1, broken.Applied())
		require.False(t, broken.Freeze())
	}
	return refused
}

// setDamaged sets a key whose page is damaged. The set succeeds, because it reads nothing.
// Counting, deleting a prefix and the checkpoint need the page, and report the damage.
func setDamaged(t *testing.T, opts Options, key string) {
	s, err := Open(opts)
	require.NoError(t, err)
	applyValue(s, core.EncodeBatch([][]byte{command.Encode(set(key, "x"))}))
	v := view(s)
	require.Equal(t, "x", string(v.Query(command.Get{Key: key}).Value))
	require.Equal(t, command.CodeUnknownFailure, v.Query(command.KeyCount{}).Code)
	require.True(t, s.Freeze())
	require.Equal(t, command.CodeUnknownFailure, view(s).Query(command.KeyCount{}).Code)
	slice := s.NextSlice(true)
	slice.Run()
	require.ErrorIs(t, s.FinishSlice(slice), tree.ErrDamaged)
	_, err = core.ApplyValue(s, 3, core.EncodeBatch([][]byte{command.Encode(command.DeletePrefix{Prefix: key})}), true)
	require.ErrorIs(t, err, tree.ErrDamaged)
}
