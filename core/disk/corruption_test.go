package disk_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
)

// threeDurable makes a durable file of three sectors, "..." in marks.
func threeDurable(t *testing.T, path string) (*simdisk.Mem, disk.File) {
	t.Helper()
	m := simdisk.NewMem(0)
	f := create(t, m, path, true)
	write(t, f, 0, strings.Repeat(".", 3*disk.SectorSize))
	require.NoError(t, f.Sync())
	return m, f
}

func TestDamageChangesDurableAndVisibleBytes(t *testing.T) {
	m, f := threeDurable(t, "f")
	write(t, f, 0, "new")
	zero := func(b []byte) { clear(b) }
	require.NoError(t, m.Damage("f", 0, 2*disk.SectorSize, zero))
	require.Equal(t, "new.", content(t, m, "f")[:4], "memory has newer bytes of the first sector")
	require.Equal(t, make([]byte, disk.SectorSize), []byte(content(t, m, "f")[disk.SectorSize:2*disk.SectorSize]))
	require.ErrorIs(t, m.Damage("f", 3*disk.SectorSize, 1, zero), disk.ErrNotExist)
	require.ErrorIs(t, m.Damage("g", 0, 1, zero), disk.ErrNotExist)
	m.PowerLoss(simdisk.LoseAll)
	require.Equal(t, make([]byte, 2*disk.SectorSize), []byte(content(t, m, "f")[:2*disk.SectorSize]))
	require.Equal(t, "...", content(t, m, "f")[2*disk.SectorSize:][:3])
}

func TestAnUnreadableSectorIsRepairedByAFullWrite(t *testing.T) {
	m, f := threeDurable(t, "f")
	require.NoError(t, m.Unreadable("f", disk.SectorSize+7))
	read := func(f disk.File, off int64, n int) error {
		_, err := f.ReadAt(make([]byte, n), off)
		return err
	}
	err := read(f, disk.SectorSize-1, 2)
	require.ErrorIs(t, err, disk.ErrIO)
	require.ErrorContains(t, err, "f at offset 512", "a person must find the position")
	require.NoError(t, read(f, 0, disk.SectorSize))
	require.NoError(t, read(f, 2*disk.SectorSize, 9))
	g, err := m.Clone().Open("f")
	require.NoError(t, err)
	require.ErrorIs(t, read(g, disk.SectorSize, 1), disk.ErrIO, "a copy of the disk has it too")

	m.PowerLoss(simdisk.LoseAll)
	f, err = m.Open("f")
	require.NoError(t, err)
	write(t, f, disk.SectorSize, "part")
	require.ErrorIs(t, read(f, disk.SectorSize, 1), disk.ErrIO)
	write(t, f, disk.SectorSize, strings.Repeat("+", disk.SectorSize))
	require.NoError(t, read(f, 0, 3*disk.SectorSize))
}

func TestAFileMayBeTruncatedOrRemoved(t *testing.T) {
	m, f := threeDurable(t, "f")
	write(t, f, 0, "x")
	require.ErrorIs(t, m.CutShort("f", 1), simdisk.ErrBusy)
	require.ErrorIs(t, m.Lose("f"), simdisk.ErrBusy)
	require.NoError(t, f.Sync())
	require.ErrorIs(t, m.CutShort("f", 3*disk.SectorSize), disk.ErrNotExist)
	require.NoError(t, m.CutShort("f", 2))
	require.Equal(t, "x.", content(t, m, "f"))
	require.Equal(t, []simdisk.DurableFile{{Path: "f", Size: 2}}, m.DurableFiles("."))
	b, err := m.DurableBytes("f", 1, 9)
	require.NoError(t, err)
	require.Equal(t, ".", string(b))
	m.PowerLoss(simdisk.LoseAll)
	require.Equal(t, "x.", content(t, m, "f"))
	require.NoError(t, m.Lose("f"))
	require.Equal(t, "absent", content(t, m, "f"))
	require.Empty(t, m.DurableFiles("."))
	m.PowerLoss(simdisk.KeepAll)
	require.Equal(t, "absent", content(t, m, "f"))
}

// Durable files are those that survive a power loss. A name is durable only after a sync of its
// directory, and a size only after a sync of its file.
func TestDurableFilesMatchTheStateAfterAPowerLoss(t *testing.T) {
	m, f := threeDurable(t, "f")
	write(t, f, 3*disk.SectorSize, "more")
	g := create(t, m, "g", false)
	write(t, g, 0, "g")
	require.NoError(t, g.Sync())
	require.Equal(t, []simdisk.DurableFile{{Path: "f", Size: 3 * disk.SectorSize}}, m.DurableFiles("."))
	require.NoError(t, m.SyncDir("."))
	require.Equal(t, []simdisk.DurableFile{{Path: "f", Size: 3 * disk.SectorSize}, {Path: "g", Size: 1}}, m.DurableFiles("."))
}

// The sync falsely reports success. One write is stored correctly, one is lost, and one overwrites
// another file.
func TestASyncMayFalselyReportSuccess(t *testing.T) {
	m, f := threeDurable(t, "f")
	g := create(t, m, "g", true)
	write(t, g, 0, strings.Repeat("g", 2*disk.SectorSize))
	require.NoError(t, g.Sync())
	m.LieOnSync(1, func(op simdisk.Op) simdisk.Landing {
		return []simdisk.Landing{{}, {Kind: simdisk.Nowhere}, {Kind: simdisk.Elsewhere, Path: "g", Off: disk.SectorSize}}[op.Off/disk.SectorSize]
	})
	for s, fill := range []string{"0", "1", "2"} {
		write(t, f, int64(s)*disk.SectorSize, strings.Repeat(fill, disk.SectorSize))
	}
	require.NoError(t, m.SyncDir("."), "directories don't lie")
	require.NoError(t, f.Sync())
	require.Equal(t, "012", tops(content(t, m, "f")), "memory still shows what was meant")
	require.Equal(t, "g2", tops(content(t, m, "g")))
	require.NoError(t, f.Sync(), "nobody hears of it")
	c := m.Clone()
	c.PowerLoss(simdisk.KeepAll)
	require.Equal(t, "0..", tops(content(t, c, "f")))
	require.Equal(t, 2, m.Evict(func(simdisk.Op) bool { return true }))
	require.Equal(t, "0..", tops(content(t, m, "f")))
}

// tops returns the first byte of every sector.
func tops(s string) string {
	var b bytes.Buffer
	for at := 0; at < len(s); at += disk.SectorSize {
		b.WriteByte(s[at])
	}
	return b.String()
}

// The outcomes of a power loss include each legal image once, the least harmful first.
func TestOutcomesAreAllLegalImages(t *testing.T) {
	m, f := threeDurable(t, "f")
	for range 2 { // the second needs the first
		write(t, f, 0, strings.Repeat("+", disk.SectorSize-1))
		write(t, f, 0, strings.Repeat("#", disk.SectorSize))
	}
	write(t, f, disk.SectorSize, strings.Repeat("+", disk.SectorSize))
	labels := m.Outcomes(5, false)
	require.Equal(t, "kkkkk", labels[0])
	require.Len(t, labels, 10, "0 to 4 writes of one sector, and the other")
	require.Nil(t, m.Outcomes(4, false))
	require.Greater(t, len(m.Outcomes(5, true)), 10)
	seen := map[string]bool{}
	for _, label := range labels {
		require.False(t, seen[label])
		seen[label] = true
		c := m.Clone()
		c.PowerLossAs(label, simdisk.KeepAll)
		want := map[byte]string{'k': "+", 'l': "."}[label[4]]
		require.Equal(t, want, content(t, c, "f")[disk.SectorSize:][:1], label)
	}
}

// A disk tracks which durable bytes differ from the written bytes, until they are written again.
func TestIntactComparesDurableBytesWithTheLastWrite(t *testing.T) {
	const sector = disk.SectorSize
	m, f := threeDurable(t, "f")
	require.True(t, m.Intact("f", 0, 3*sector))
	require.False(t, m.Intact("f", 0, 3*sector+1), "there is no such byte")
	require.False(t, m.Intact("g", 0, 1))
	require.NoError(t, m.Damage("f", sector, 1, func(b []byte) { b[0] ^= 1 }))
	require.False(t, m.Intact("f", 0, sector+1))
	require.True(t, m.Intact("f", 0, sector))
	require.False(t, m.Clone().Intact("f", sector, 1))
	write(t, f, 0, strings.Repeat("+", 3*sector))
	require.False(t, m.Intact("f", sector, 1), "nothing is written before the sync")
	require.NoError(t, f.Sync())
	require.True(t, m.Intact("f", 0, 3*sector))

	m.LieOnSync(1, func(op simdisk.Op) simdisk.Landing {
		if op.Off == 0 {
			return simdisk.Landing{Kind: simdisk.Elsewhere, Path: "f", Off: 2 * sector}
		}
		return simdisk.Landing{}
	})
	write(t, f, 0, strings.Repeat("#", sector))
	require.NoError(t, f.Sync())
	require.False(t, m.Intact("f", 0, 1))
	require.True(t, m.Intact("f", sector, sector))
	require.False(t, m.Intact("f", 2*sector, 1))
	require.NoError(t, m.CutShort("f", sector+1))
	require.NoError(t, f.Truncate(0))
	require.NoError(t, f.Sync())
	write(t, f, 0, strings.Repeat("+", 3*sector))
	require.NoError(t, f.Sync())
	require.True(t, m.Intact("f", 0, 3*sector))
}
