package tlog

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
)

// compressedLog returns the disk, the options and the entries of a log whose first two segments are
// compressed. The first segment has several blocks.
func compressedLog(t testing.TB) (*simdisk.Mem, Options, []core.Entry) {
	t.Helper()
	d := simdisk.NewMem(0)
	o := options()
	o.Compress, o.TLogMaxSize, o.TLogMaxEntries = true, 4<<20, 7
	l, _ := mustOpen(t, d, o)
	var want []core.Entry
	for i := 1; i <= 16; i++ {
		n := 60
		if i == 5 {
			n = 60_000 // extends into a second block
		}
		value := []byte{}
		for k := range n {
			value = fmt.Append(value, "value ", i, " ", uint32(k*k)*uint32(0x9e3779b9), " ")
		}
		r := accepted(i, 1, string(value))
		recs := []core.Record{r}
		if i == 1 {
			recs = append(recs, genesisRecord())
		}
		appendSync(t, l, core.Position(i), promised(1, i-1), recs...)
		want = append(want, core.Entry{Instance: r.Instance, Ballot: r.Ballot, Value: r.Bytes})
	}
	require.Equal(t, []string{"compress 1", "compress 2"}, runMaintenance(t, l, 16, Retention{Segments: 99}))
	require.NoError(t, l.Close())
	require.NoError(t, d.SyncDir("log"))
	d.PowerLoss(simdisk.LoseAll)
	require.Equal(t, []string{"001.tlx", "002.tlx", "003.tlog", "BASE"}, names(d))
	return d, o, want
}

// Verify and every reader detect the flips and never return corrupt data, whether or not Open reads
// the segments.
func TestFlipsInCompressedSegmentsAreFound(t *testing.T) {
	d, o, want := compressedLog(t)
	report, err := Verify(io.Discard, d, "log")
	require.NoError(t, err)
	require.Empty(t, report.Damage)
	require.Equal(t, len(want), report.Entries)
	flipsPerFile := int64(60)
	if testing.Short() {
		flipsPerFile = 8
	}
	flips, served, gone := 0, 0, 0
	for _, name := range []string{"001.tlx", "002.tlx"} {
		size := files(t, d)[name]
		for off := int64(0); off < size; off += 1 + size/flipsPerFile {
			where := fmt.Sprintf("%s, byte %d of %d", name, off, size)
			c := d.Clone()
			require.NoError(t, c.Flip("log/"+name, off, 1<<(off%8)))
			report, err := Verify(io.Discard, c, "log")
			require.NoError(t, err, where)
			inZeros := bytesOf(t, d, "log/"+name)[off] == 0
			require.True(t, len(report.Damage) > 0 || inZeros, "%s: not found", where)
			for _, checkpoint := range []core.Instance{0, 15} {
				o.Checkpoint = checkpoint
				l, _, err := Open(c, o)
				require.NoError(t, err, "%s: one flip never stops a node", where)
				for _, e := range want {
					got, err := read(t, l, e.Instance, e.Instance, 1)
					if err != nil {
						require.True(t, errors.Is(err, ErrDamaged) || errors.Is(err, ErrNotHeld), "%s: %v", where, err)
						gone++
						continue
					}
					require.Equal(t, []core.Entry{e}, got, where)
					served++
				}
				require.NoError(t, l.Close())
			}
			flips++
		}
	}
	t.Logf("flips=%d served=%d refused=%d wrong=0", flips, served, gone)
	require.NotZero(t, gone)
}

// The test destroys both copies of the header.
func TestLossOfACompressedHeader(t *testing.T) {
	d, o, _ := compressedLog(t)
	require.NoError(t, d.Flip("log/001.tlx", 30, 1))
	l, opened := mustOpen(t, d, o)
	require.NoError(t, l.Close())
	require.NotEmpty(t, opened.Restored.Genesis)
	require.NoError(t, d.Flip("log/001.tlx", pageBytes+30, 1))
	_, _, err := Open(d, o)
	require.ErrorIs(t, err, ErrDamaged)
	for _, s := range []string{"T104", "log/001.tlx", "both copies"} {
		require.Contains(t, err.Error(), s)
	}
	report, err := Verify(io.Discard, d, "log")
	require.NoError(t, err)
	require.NotEmpty(t, report.Damage)
	list, err := Ls(d, "log")
	require.NoError(t, err)
	require.NotEmpty(t, list[0].Damage)
	require.NoError(t, Dump(io.Discard, d, "log", nil))
}

// A compression that is interrupted just before its end leaves both files. The next start removes
// one of them.
func TestOpenRemovesTheLeftoverOfAnInterruptedCompression(t *testing.T) {
	d, o, want := compressedLog(t)
	c, err := d.Open("log/001.tlx")
	require.NoError(t, err)
	tlx, err := openCompressed(c)
	require.NoError(t, err)
	raw := make([]byte, tlx.rawBytes)
	_, err = tlx.ReadAt(raw, 0)
	require.NoError(t, err)
	write(t, d, "log/001.tlog", raw)
	require.NoError(t, Dump(io.Discard, d, "log", nil))
	l, opened := mustOpen(t, d, o)
	require.Empty(t, opened.Report)
	require.Contains(t, names(d), "001.tlog")
	require.NotContains(t, names(d), "001.tlx")
	got, err := read(t, l, 1, 3, 1<<20)
	require.NoError(t, err)
	require.Equal(t, want[:3], got)
}

// FuzzTlx patches a compressed segment, with and without correcting the checksums, and reads all of
// it.
func FuzzTlx(f *testing.F) {
	d, o, _ := compressedLog(f)
	whole := bytesOf(f, d, "log/002.tlx")
	f.Add(uint32(40), []byte{0xff, 0xff, 0xff, 0xff}, true)
	f.Add(uint32(29), []byte{0, 0, 0, 0, 1}, true)
	f.Add(uint32(2*pageBytes+9), []byte{1, 2, 3}, true)
	f.Add(uint32(5000), []byte{}, false)
	f.Fuzz(func(t *testing.T, off uint32, patch []byte, sum bool) {
		d := d.Clone()
		b := bytes.Clone(whole)
		at := int(off) % len(b)
		if len(patch) == 0 {
			b = b[:at]
		} else {
			copy(b[at:], patch)
		}
		if sum {
			resumCompressed(b)
		}
		write(t, d, "log/002.tlx", b)
		if err := Dump(io.Discard, d, "log", nil); err != nil {
			t.Fatal(err)
		}
		if _, err := Verify(io.Discard, d, "log"); err != nil {
			t.Fatal(err)
		}
		for _, o.Checkpoint = range []core.Instance{0, 15} {
			l, _, err := Open(d.Clone(), o)
			if err != nil {
				continue
			}
			for i := core.Instance(1); i <= 16; i++ {
				j := l.NextRead(i, i, 1)
				j.Run()
				if _, err := l.FinishRead(j); err != nil {
					continue
				}
			}
		}
	})
}

// resumCompressed corrects the checksums of blocks and headers.
func resumCompressed(b []byte) {
	for _, at := range []int{0, pageBytes} {
		if len(b) < at+pageBytes {
			return
		}
		page := b[at:]
		n, length := int(endian.Uint32(page[45:])), int(endian.Uint32(page[16:]))
		if length < compressedFixed || length > len(page) {
			continue
		}
		off := 2 * int(padded(int64(length)))
		for k := 0; k < n && compressedFixed+8*k+8 <= length; k++ {
			entry := page[compressedFixed+8*k:]
			size := int(endian.Uint32(entry))
			if size > len(b) || off+size > len(b) {
				break
			}
			endian.PutUint32(entry[4:], crcOf(saltCRC(endian.Uint64(page[21:])), b[off:off+size]))
			off += size
		}
		endian.PutUint32(page[12:], crcOf(0, page[16:length]))
	}
}

// Such blocks must not cause a large allocation.
func TestBlocksThatClaimAHugeLength(t *testing.T) {
	h := compressedHead{number: 1, rawBytes: 3 * pageBytes, rawHeader: make([]byte, 2*pageBytes)}
	packed := compressBlock(nil, make([]byte, 64<<20))
	h.blocks = []block{{0, uint32(len(packed)), crcOf(saltCRC(1), packed)}}
	b := append(h.encode(), packed...)
	d := simdisk.NewMem(0)
	require.NoError(t, d.MkdirAll("log"))
	write(t, d, "log/001.tlx", b)
	f, err := d.Open("log/001.tlx")
	require.NoError(t, err)
	c, err := openCompressed(f)
	require.NoError(t, err)
	p := make([]byte, pageBytes)
	n, err := c.ReadAt(p, 2*pageBytes)
	require.NoError(t, err)
	require.Equal(t, pageBytes, n)
	require.True(t, allZero(p))
	require.NotEmpty(t, c.damage)
	require.LessOrEqual(t, cap(c.buf), blockBytes)
}

// unhex creates the files of a golden hex dump on a disk.
func unhex(t *testing.T, d *simdisk.Mem, golden string) {
	t.Helper()
	text, err := os.ReadFile("testdata/" + golden)
	require.NoError(t, err)
	for part := range strings.SplitSeq(string(text), "== ") {
		lines := strings.Split(part, "\n")
		name, size, ok := strings.Cut(lines[0], " ")
		if !ok {
			continue
		}
		n, err := strconv.Atoi(size)
		require.NoError(t, err)
		b := make([]byte, n)
		for _, line := range lines[1:] {
			if len(line) < 60 {
				continue
			}
			at, err := strconv.ParseInt(line[:8], 16, 64)
			require.NoError(t, err)
			bytes, err := hex.DecodeString(strings.ReplaceAll(line[10:58], " ", ""))
			require.NoError(t, err)
			copy(b[at:], bytes)
		}
		write(t, d, "log/"+name, b)
	}
}

// These bytes were written by release 0.2.0, and must always stay readable.
func TestGoldenCompressedLog(t *testing.T) {
	d := simdisk.NewMem(0)
	require.NoError(t, d.MkdirAll("log"))
	unhex(t, d, "tlx.golden")
	require.Contains(t, names(d), "001.tlx")
	h := new(fixedRun)
	require.NoError(t, h.run(simdisk.NewMem(0)))
	require.NoError(t, h.check(d))
}

// Both functions describe a log with every kind of content while it is in use, and modify nothing.
func TestLsAndVerify(t *testing.T) {
	d, o, _ := compressedLog(t)
	l, _ := mustOpen(t, d, o)
	appendSync(t, l, 1, promised(2, 16), accepted(17, 2, "more"))
	before := d.Counters().Mutations
	var out strings.Builder
	list, err := Ls(d, "log")
	require.NoError(t, err)
	for _, s := range list {
		if s.Kind == "tlx" {
			require.Less(t, s.Bytes, s.Length)
			s.Bytes = 0 // the compression may differ between processors
		}
		fmt.Fprintf(&out, "%+v\n", s)
	}
	report, err := Verify(&out, d, "log")
	require.NoError(t, err)
	fmt.Fprintf(&out, "%+v\n", *report)
	require.Equal(t, before, d.Counters().Mutations)
	golden(t, "ls.golden", out.String())
	require.NoError(t, d.Remove("log/002.tlx"))
	report, err = Verify(io.Discard, d, "log")
	require.NoError(t, err)
	require.Equal(t, []string{"002.tlog is missing"}, report.Damage)
}

// Open inspects all segments, so none of them may keep a block in memory.
func TestStart_CompressedSegmentsKeepNoBlocks(t *testing.T) {
	for _, checkpoint := range []core.Instance{0, 1 << 30} { // all segments are read, or none
		d := simdisk.NewMem(0)
		o := options()
		o.Compress, o.TLogMaxSize, o.TLogMaxEntries = true, 16<<20, 128
		l, _ := mustOpen(t, d, o)
		i := 0
		for pos := range 12 { // full batches, as under load, so the next header has a table of 128 records
			var recs []core.Record
			for range 128 {
				i++
				recs = append(recs, accepted(i, 1, strings.Repeat(fmt.Sprint(i), 4_000)))
			}
			appendSync(t, l, core.Position(pos+1), promised(1, i-1), recs...)
		}
		runMaintenance(t, l, core.Instance(i), Retention{Segments: 99})
		require.NoError(t, l.Close())

		id, _, err := readID(d, "log")
		require.NoError(t, err)
		chain := &segmentChain{d: d, dir: "log", id: id, headerBuf: make([]byte, baseFileBytes)}
		defer chain.close()
		all, err := d.List("log")
		require.NoError(t, err)
		require.NoError(t, chain.openAll(all))
		a := &recovery{damage: newDamage(), base: 1}
		require.NoError(t, chain.visit(a, &index{}, checkpoint))
		kept := 0
		for _, s := range chain.segments {
			if c, ok := s.f.(*segmentFile).segmentReader.(*compressedReader); ok {
				kept += cap(c.buf) + cap(c.packed)
			}
		}
		require.Zero(t, kept, "bytes kept for %d segments, checkpoint %d", len(chain.segments), checkpoint)
	}
}

// handles counts the files that are open.
type handles struct {
	disk.Disk
	open, most int
}

type countedFile struct {
	disk.File
	h *handles
}

func (h *handles) Open(p string) (disk.File, error) {
	f, err := h.Disk.Open(p)
	if err != nil {
		return nil, err
	}
	h.open++
	h.most = max(h.most, h.open)
	return countedFile{f, h}, nil
}

func (f countedFile) Close() error {
	f.h.open--
	return f.File.Close()
}

// A log may have more segments than a process may have files open.
func TestStart_HasFewFilesOpen(t *testing.T) {
	d := simdisk.NewMem(0)
	o := plain()
	o.Compress = true
	l := filled(t, d, o, 100)
	runMaintenance(t, l, 40, Retention{Segments: 99})
	require.NoError(t, l.Close())
	for _, o.Checkpoint = range []core.Instance{0, 50, 99} {
		h := &handles{Disk: d.Clone()}
		_, err := Inspect(h, o)
		require.NoError(t, err)
		require.Zero(t, h.open)
		l, _ := mustOpen(t, h, o)
		require.Less(t, h.most, 5)
		require.NoError(t, l.Close())
		require.Zero(t, h.open)
	}
}
