package tree

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
)

// packedStore is a file with Meta.Packed whose second tree holds split values of 2 to 4 kB.
type packedStore struct {
	t       *testing.T
	disk    disk.Disk
	file    *counted
	tree    *Tree
	rng     *rand.Rand
	values  map[string][]byte
	written int // pages written by checkpoints
}

func podKey(i int) string {
	return fmt.Sprintf("/registry/pods/ns-%03d/app-%016x", i%97, uint64(i)*0x9e3779b97f4a7c15)
}

func newPackedStore(t *testing.T, keys int) *packedStore {
	s := &packedStore{t: t, disk: simdisk.NewMem(0), rng: rand.New(rand.NewPCG(1, 2)), values: map[string][]byte{}}
	tr, err := Create(s.disk, file, metaAt(0), Options{})
	require.NoError(t, err)
	s.tree = tr
	s.reopen()
	for batch := range 10 {
		edits := map[string]Edit{}
		for i := batch; i < keys; i += 10 {
			edits[podKey(i)] = Edit{Value: s.newValue()}
		}
		s.apply(edits)
	}
	return s
}

// reopen opens the file again, with an empty cache and with its read counters at zero.
func (s *packedStore) reopen() {
	require.NoError(s.t, s.tree.Close())
	f, err := s.disk.Open(file)
	require.NoError(s.t, err)
	s.file = &counted{File: f}
	s.tree, err = open(s.disk, s.file, Options{VacuumPages: 64})
	require.NoError(s.t, err)
	*s.file = counted{File: f}
}

func (s *packedStore) newValue() []byte {
	value := bytes.Repeat([]byte{byte(s.rng.Uint32())}, 2048+s.rng.IntN(2048))
	copy(value, le.AppendUint64([]byte{0, 8}, s.rng.Uint64()))
	return value
}

func (s *packedStore) apply(edits map[string]Edit) {
	c := &changes{}
	old := maps.Clone(s.values)
	for _, key := range slices.Sorted(maps.Keys(edits)) {
		e := edits[key]
		e.Key = key
		c.edits = append(c.edits, e)
		switch {
		case e.Deleted:
			delete(s.values, key)
		case e.Source != "":
			s.values[key] = old[e.Source]
		default:
			s.values[key] = e.Value
		}
	}
	s.run(s.tree.BeginBoth(Meta{TwoTrees: true, Packed: true}, nil, c))
}

func (s *packedStore) run(c *Checkpoint) {
	require.NoError(s.t, finish(s.tree, c))
	s.written += c.PagesWritten()
}

func (s *packedStore) maintain() {
	for n := 0; s.tree.Stats().NeedsMaintenance; n++ {
		require.Less(s.t, n, 500, "maintenance does not end")
		s.run(s.tree.BeginMaintenance())
	}
}

func (s *packedStore) liveBytes() (n float64) {
	for key, value := range s.values {
		n += float64(len(key) + len(value))
	}
	return n
}

func (s *packedStore) usedBytes() float64 {
	stats := s.tree.Stats()
	return float64(stats.Pages-stats.FreePages) * PageSize
}

func (s *packedStore) verify() {
	var sum Digest
	root := s.tree.Root()
	defer root.Release()
	for key, want := range s.values {
		got, _, err := root.Second().Get(key)
		require.NoError(s.t, err)
		require.True(s.t, bytes.Equal(want, got), "value of %q", key)
		digest, _ := SecondEntryDigest(nil, key, want)
		sum = sum.Add(digest)
	}
	require.Equal(s.t, Totals{uint64(len(s.values)), sum}, clean(s.t, s.disk, file).Second)
}

func TestPacks_StayWellFilledUnderRandomUpdates(t *testing.T) {
	const keys = 4000
	s := newPackedStore(t, keys)
	require.Less(t, s.usedBytes()/s.liveBytes(), 1.08, "after loading")
	updated := 0
	s.written = 0
	rounds := 60
	if testing.Short() {
		rounds = 20
	}
	for range rounds {
		edits := map[string]Edit{}
		for range keys / 25 {
			edits[podKey(s.rng.IntN(keys))] = Edit{Value: s.newValue()}
		}
		for _, e := range edits {
			updated += len(e.Value)
		}
		s.apply(edits)
		require.Less(t, s.usedBytes()/s.liveBytes(), 1.25)
	}
	require.Less(t, float64(s.written*PageSize)/float64(updated), 3.0, "bytes written per byte updated")
	s.verify()
}

func TestPacks_AreVacuumedAfterRandomDeletions(t *testing.T) {
	percents := []int{50, 90}
	if testing.Short() {
		percents = percents[:1]
	}
	for _, percent := range percents {
		const keys = 10_000
		s := newPackedStore(t, keys)
		edits := map[string]Edit{}
		for _, i := range s.rng.Perm(keys)[:keys*percent/100] {
			edits[podKey(i)] = Edit{Deleted: true}
		}
		s.apply(edits)
		s.reopen()
		s.maintain()
		require.Less(t, float64(s.tree.Stats().FileBytes)/s.liveBytes(), 1.25, "%d%% deleted", percent)
		s.verify()
	}
}

func TestSource_MovesASplitValueWithoutReadingOrWritingIt(t *testing.T) {
	const keys = 1000
	s := newPackedStore(t, keys)
	large := append(s.newValue(), make([]byte, 1<<20)...)
	s.apply(map[string]Edit{"/large": {Value: large}})
	edits := map[string]Edit{}
	for key := range s.values {
		edits[key] = Edit{Deleted: true}
		edits["history"+key] = Edit{Source: key}
	}
	s.reopen()
	s.written = 0
	s.apply(edits)
	require.Less(t, float64(s.file.bytes), s.liveBytes()/20)
	require.Less(t, float64(s.written*PageSize), s.liveBytes()/20)
	s.verify()
}

func TestHead_OfASplitValueNeedsNoRead(t *testing.T) {
	s := newPackedStore(t, 100)
	s.apply(map[string]Edit{"/large": {Value: append(s.newValue(), make([]byte, 1<<20)...)}})
	root := s.tree.Root()
	defer root.Release()
	for key, want := range s.values {
		value, _, err := root.Second().Find(key)
		require.NoError(t, err)
		reads := s.file.reads
		head, err := value.Head()
		require.NoError(t, err)
		require.Equal(t, want[:10], head)
		require.Equal(t, reads, s.file.reads)
	}
}

func TestSecondEntryDigest_OfASplitValueCoversKeyAndValue(t *testing.T) {
	digests := map[Digest]bool{}
	for _, flag := range []byte{0, FastHashFlag} {
		value := append([]byte{0, flag}, strings.Repeat("v", MaxInlineValue)...)
		require.True(t, isSplit(value))
		changed := append(slices.Clone(value[:len(value)-1]), 'w')
		for _, key := range []string{"a", "b"} {
			for _, v := range [][]byte{value, changed} {
				digest, _ := SecondEntryDigest(nil, key, v)
				digests[digest] = true
			}
		}
	}
	require.Len(t, digests, 8)
}

// Each operation waits for the disk only a few times, although it reads hundreds of scattered pages.
func TestReads_AreIssuedInBatches(t *testing.T) {
	const keys = 5000
	s := newPackedStore(t, keys)
	sorted := slices.Sorted(maps.Keys(s.values))
	operations := map[string]func(*Root){
		"prefetch": func(r *Root) {
			r.Prefetch(sorted)
			for _, key := range sorted {
				found, err := r.Has(key)
				require.NoError(t, err)
				require.True(t, found)
			}
		},
		"scan": func(r *Root) {
			var values []Value
			c := r.Scanner()
			for at := c.First(); at; at = c.Next() {
				values = append(values, c.Find())
			}
			require.NoError(t, ReadValues(values))
			for i, key := range sorted {
				value, err := values[i].Read()
				require.NoError(t, err)
				require.True(t, bytes.Equal(s.values[key], value))
			}
		},
		"checkpoint": func(*Root) {
			edits := map[string]Edit{}
			for i := range keys / 10 {
				edits[podKey(i)] = Edit{Value: s.newValue()}
			}
			s.apply(edits)
		},
	}
	for _, name := range slices.Sorted(maps.Keys(operations)) {
		s.reopen()
		root := s.tree.Root()
		operations[name](root.Second())
		root.Release()
		require.Greater(t, s.file.bytes, 100*PageSize, name)
		require.Less(t, s.file.waits, 30, name)
	}
}

func TestPackedValue_ThatIsDamagedIsReportedAndNotRelocated(t *testing.T) {
	const keys = 200
	s := newPackedStore(t, keys)
	root := s.tree.Root()
	value, _, err := root.Second().Find(podKey(0))
	require.NoError(t, err)
	root.Release()
	_, err = s.file.WriteAt([]byte("damage"), value.slot.fileOffset()+100)
	require.NoError(t, err)
	edits := map[string]Edit{}
	for i := 1; i < keys; i++ {
		edits[podKey(i)] = Edit{Deleted: true}
	}
	s.apply(edits)
	s.maintain()

	root = s.tree.Root()
	defer root.Release()
	value, _, err = root.Second().Find(podKey(0))
	require.NoError(t, err)
	require.ErrorIs(t, ReadValues([]Value{value}), ErrDamaged)
	scrub := s.tree.BeginScrub(nil, 1<<30)
	scrub.Run(s.disk, file)
	_, _, err = s.tree.FinishScrub(scrub)
	require.ErrorIs(t, err, ErrDamaged)
	report, err := Check(s.disk, file, nil)
	require.NoError(t, err)
	require.False(t, report.Clean())
}

func TestGroupItems_KeepsNeighborsCloseAndFillsPages(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	items := make([]packItem, 2000)
	for i := range items {
		items[i] = packItem{value: make([]byte, 2000+random.IntN(2000)), below: uint32(i)}
	}
	position := 0
	used := 0
	pages := 0
	for _, group := range groupItems(items) {
		units := 0
		for _, item := range group {
			require.InDelta(t, position, item.below, fillerCandidates)
			position++
			units += item.units()
		}
		used += units
		pages += pagesFor(units)
	}
	require.Equal(t, len(items), position)
	require.Greater(t, float64(used)/float64(pages*pageUnits), 0.97)
}
