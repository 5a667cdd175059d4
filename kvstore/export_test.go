package kvstore

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// roundTripDisk counts how often a reader waits for the disk. A batch of parallel reads counts once.
type roundTripDisk struct {
	*simdisk.Mem
	roundTrips int
}

func (d *roundTripDisk) Open(path string) (disk.File, error) {
	f, err := d.Mem.Open(path)
	return roundTripFile{f, d}, err
}

type roundTripFile struct {
	disk.File
	d *roundTripDisk
}

func (f roundTripFile) ReadAt(p []byte, off int64) (int, error) {
	f.d.roundTrips++
	return f.File.ReadAt(p, off)
}

func (f roundTripFile) ReadBatch(reads []disk.Read) {
	f.d.roundTrips++
	disk.ReadBatch(f.File, reads)
}

const (
	scatteredKeys       = 1000
	scatteredValueBytes = 3000
)

func scatteredValue(key string) []byte {
	return bytes.Repeat([]byte(key), scatteredValueBytes/len(key))
}

// scatteredExport returns the export of a store whose values are in random order in its file. It also
// returns the keys in that order.
func scatteredExport(t *testing.T) (core.Export, *roundTripDisk, []string) {
	d := &roundTripDisk{Mem: simdisk.NewMem(0)}
	s := rarelyFrozen(d.Mem)
	applyValue(s, core.BarrierValue(atFence, 7))
	var keys []string
	var puts []command.Update
	for _, i := range rand.New(rand.NewPCG(1, 1)).Perm(scatteredKeys) {
		key := fmt.Sprintf("%05d", i)
		keys = append(keys, key)
		puts = append(puts, envelope(mvcc.Put{Key: key, Value: scatteredValue(key)}))
		if len(puts) == 100 {
			applyValue(s, updatesValue(puts...))
			puts = nil
			require.True(t, s.Freeze())
			settle(s)
		}
	}
	require.NoError(t, s.Close())
	e := onDisk(d, Options{}).Export()
	t.Cleanup(e.Close)
	d.roundTrips = 0
	return e, d, keys
}

func TestExport_ReadsValuesInBatches(t *testing.T) {
	e, d, keys := scatteredExport(t)
	require.NoError(t, Copy{Disk: simdisk.NewMem(0), Path: "copy", Owner: ownIncarnation}.Build(e))
	require.Less(t, d.roundTrips, scatteredKeys/20, "a copy")

	d.roundTrips = 0
	visited := 0
	require.NoError(t, mvcc.EachWithPrefix(ExportedMVCC(e), "", func(e mvcc.Entry) bool {
		visited++
		return bytes.Equal(scatteredValue(e.Key), e.Value)
	}))
	require.Equal(t, scatteredKeys, visited)
	require.Less(t, d.roundTrips, scatteredKeys/20, "a scan")

	d.roundTrips = 0
	entries, err := mvcc.LoadCurrent(ExportedMVCC(e), keys)
	require.NoError(t, err)
	for i, key := range keys {
		require.Equal(t, scatteredValue(key), entries[i].Value)
	}
	require.Less(t, d.roundTrips, scatteredKeys/20, "scattered keys")
}

func TestExport_ReadingAheadDoesNotChangeTheChunks(t *testing.T) {
	e, d, _ := scatteredExport(t)
	const limit = 20_000
	var chunks, positions [][]byte
	var last []byte
	for done := false; !done; {
		positions = append(positions, last)
		chunk, next, end, err := e.Read(last, len(chunks) == 0, limit)
		require.NoError(t, err)
		chunks = append(chunks, chunk)
		last = next
		done = end
	}
	consecutive := d.roundTrips

	d.roundTrips = 0
	for i, position := range slices.Backward(positions) {
		chunk, _, done, err := e.Read(position, i == 0, limit)
		require.NoError(t, err)
		require.True(t, bytes.Equal(chunks[i], chunk), "chunk %d", i)
		require.Equal(t, i == len(chunks)-1, done)
	}
	require.Less(t, consecutive, d.roundTrips/4)
}

func TestExport_AScanOfHeadsReadsNoValues(t *testing.T) {
	e, d, _ := scatteredExport(t)
	before := d.Counters().BytesRead
	total := 0
	require.NoError(t, mvcc.EachHead(ExportedMVCC(e), func(_ mvcc.Entry, valueLen int) bool {
		total += valueLen
		return true
	}))
	require.Equal(t, scatteredKeys*scatteredValueBytes, total)
	require.Less(t, d.Counters().BytesRead-before, int64(total/10))
}

func TestChunks_NeedNoAllocationPerEntry(t *testing.T) {
	s := rarelyFrozen(simdisk.NewMem(0))
	const entries = 5000
	applySets(s, numbered("key", entries)...)
	require.True(t, s.Freeze())
	settle(s)
	e := s.Export()
	defer e.Close()
	require.Less(t, testing.AllocsPerRun(1, func() {
		_, err := StreamBackup(e, io.Discard)
		require.NoError(t, err)
	}), float64(entries/5))
}

// exportWithManyPacks returns an export of about 15 MB. The record of its packs takes several pages of
// the free list.
func exportWithManyPacks(t *testing.T) (core.Export, *simdisk.Mem) {
	d := simdisk.NewMem(0)
	s := rarelyFrozen(d)
	applyValue(s, core.BarrierValue(atFence, 7))
	for i := range 5000 {
		applyValue(s, updatesValue(envelope(mvcc.Put{Key: fmt.Sprint(i), Value: make([]byte, 2000+i*37%2000)})))
	}
	for s.Freeze() {
		settle(s)
	}
	e := s.Export()
	t.Cleanup(e.Close)
	return e, d
}

func TestStreamBackup_EqualsACopy(t *testing.T) {
	scattered, _, _ := scatteredExport(t)
	s := rarelyFrozen(simdisk.NewMem(0))
	empty := s.Export()
	defer empty.Close()
	applyValue(s, updatesValue(command.Set{Key: string(make([]byte, 9000)), Value: make([]byte, 700_000)}))
	require.True(t, s.Freeze())
	settle(s)
	huge := s.Export()
	defer huge.Close()

	manyPacks, _ := exportWithManyPacks(t)

	for _, e := range []core.Export{empty, huge, scattered, manyPacks} {
		var body bytes.Buffer
		header, err := StreamBackup(e, &body)
		require.NoError(t, err)
		d := simdisk.NewMem(0)
		require.NoError(t, Copy{Disk: d, Path: "copy"}.Build(e))
		f, err := d.Open("copy")
		require.NoError(t, err)
		want, err := io.ReadAll(io.NewSectionReader(f, 0, 1<<30))
		require.NoError(t, err)
		require.True(t, bytes.Equal(want, append(header, body.Bytes()...)))
	}
}

func TestStreamBackup_WritesBeforeItHasReadEverything(t *testing.T) {
	e, d := exportWithManyPacks(t)
	before := d.Counters().BytesRead
	r, w := io.Pipe()
	require.NoError(t, r.Close())
	_, err := StreamBackup(e, w)
	require.Equal(t, io.ErrClosedPipe, err)
	require.Less(t, d.Counters().BytesRead-before, int64(4*copyChunk))
}
