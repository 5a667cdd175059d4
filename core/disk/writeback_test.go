package disk_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
)

// old makes a durable file of three sectors of dots, and writes pluses over it.
func old(t *testing.T) (*simdisk.Mem, disk.File) {
	m := simdisk.NewMem(0)
	f := create(t, m, "a", true)
	write(t, f, 0, strings.Repeat(".", 3*disk.SectorSize))
	require.NoError(t, f.Sync())
	write(t, f, 0, strings.Repeat("+", 3*disk.SectorSize))
	return m, f
}

// marks returns the first byte of each sector, as reads see it.
func marks(t *testing.T, m *simdisk.Mem) string {
	t.Helper()
	c := content(t, m, "a")
	got := ""
	for at := 0; at < len(c); at += disk.SectorSize {
		got += c[at : at+1]
	}
	return got
}

// afterLoss returns the marks after a power loss that keeps all pending operations.
func afterLoss(t *testing.T, m *simdisk.Mem) string {
	t.Helper()
	c := m.Clone()
	c.PowerLoss(simdisk.KeepAll)
	return marks(t, c)
}

func middle(op simdisk.Op) bool { return op.Off == disk.SectorSize }

// For each failure mode of a sync, the table lists the results of that sync and the next one, the
// data that reads return, and the durable data.
func TestSyncFaults(t *testing.T) {
	for _, c := range []struct {
		fault             simdisk.SyncFault
		fails, failsAgain bool
		visible, durable  string
		settled           string // durable after the next sync
	}{
		{simdisk.SyncFails, true, false, "+++", "+++", "+++"},
		{simdisk.SyncKeeps, true, false, "+++", "+.+", "+.+"},
		{simdisk.SyncReverts, true, false, "...", "...", "..."},
		{simdisk.SyncLate, false, true, "+++", "+.+", "+.+"},
		{simdisk.SyncFalseAlarm, true, false, "+++", "+++", "+++"},
	} {
		t.Run(c.fault.String(), func(t *testing.T) {
			m, f := old(t)
			m.FailSyncAs(1, c.fault, middle)
			check := func(err error, fails bool) {
				t.Helper()
				if fails {
					require.ErrorIs(t, err, simdisk.ErrSync)
				} else {
					require.NoError(t, err)
				}
			}
			check(f.Sync(), c.fails)
			require.Equal(t, c.visible, marks(t, m))
			require.Equal(t, c.durable, afterLoss(t, m))
			check(f.Sync(), c.failsAgain)
			require.NoError(t, f.Sync(), "an error is told once")
			require.Equal(t, c.settled, afterLoss(t, m))
			require.Empty(t, m.Pending())
		})
	}
}

func TestSyncRevertsBringsTheOldSizeBack(t *testing.T) {
	m, f := old(t)
	require.NoError(t, f.Truncate(5*disk.SectorSize))
	m.FailSyncAs(1, simdisk.SyncReverts, nil)
	require.ErrorIs(t, f.Sync(), simdisk.ErrSync)
	size, err := f.Size()
	require.NoError(t, err)
	require.EqualValues(t, 3*disk.SectorSize, size)
	require.Empty(t, m.Pending())
}

func TestSyncErrorPending_UntilTheErrorIsReported(t *testing.T) {
	m, f := old(t)
	require.False(t, m.SyncErrorPending())
	m.FailSyncAs(1, simdisk.SyncLate, func(simdisk.Op) bool { return false })
	require.True(t, m.SyncErrorPending(), "armed")
	require.NoError(t, f.Sync())
	require.True(t, m.SyncErrorPending(), "it only seemed to succeed")
	require.ErrorIs(t, f.Sync(), simdisk.ErrSync)
	require.False(t, m.SyncErrorPending())
}

func TestEvictionRevealsTheDurableBytes(t *testing.T) {
	m, f := old(t)
	m.FailSyncAs(1, simdisk.SyncKeeps, func(op simdisk.Op) bool { return op.Off > 0 })
	require.ErrorIs(t, f.Sync(), simdisk.ErrSync)
	require.Len(t, m.Stale(), 2)
	require.Equal(t, 1, m.Evict(middle))
	require.Equal(t, "+.+", marks(t, m))
	write(t, f, 2*disk.SectorSize+7, "x")
	require.Zero(t, m.Evict(func(simdisk.Op) bool { return true }), "a dirty page stays")
	write(t, f, 2*disk.SectorSize, strings.Repeat("=", disk.SectorSize))
	require.Empty(t, m.Stale(), "written again")
	require.NoError(t, f.Sync())
	require.Equal(t, "+.=", afterLoss(t, m))
	require.Zero(t, m.Evict(func(simdisk.Op) bool { return true }))
}

func TestEvictionBeyondTheDurableEndShowsZeros(t *testing.T) {
	m := simdisk.NewMem(0)
	f := create(t, m, "a", true)
	write(t, f, 0, "abc")
	m.FailSyncAs(1, simdisk.SyncKeeps, func(simdisk.Op) bool { return true })
	require.ErrorIs(t, f.Sync(), simdisk.ErrSync)
	require.Equal(t, "abc", content(t, m, "a"))
	require.Equal(t, 1, m.Evict(func(simdisk.Op) bool { return true }))
	require.Equal(t, "\x00\x00\x00", content(t, m, "a"))
}

// A failed writeback is reported only to handles that were open at the time. A process that starts
// after a crash therefore cannot learn of it.
func TestFailedWritebackIsReportedToOpenHandlesOnly(t *testing.T) {
	m, f := old(t)
	g, err := m.Open("a")
	require.NoError(t, err)
	m.FailWriteback(middle)
	later, err := m.Open("a")
	require.NoError(t, err)
	require.NoError(t, later.Sync())
	require.Equal(t, "+.+", afterLoss(t, m))
	for _, h := range []disk.File{f, g} {
		require.ErrorIs(t, h.Sync(), simdisk.ErrSync)
		require.NoError(t, h.Sync())
	}

	m, _ = old(t)
	m.Crash()
	m.FailWriteback(middle)
	f, err = m.Open("a")
	require.NoError(t, err)
	require.NoError(t, f.Sync())
	require.Equal(t, "+++", marks(t, m), "read back")
	require.Equal(t, "+.+", afterLoss(t, m), "and yet not durable")
}

func TestClonesKeepStaleData(t *testing.T) {
	m, f := old(t)
	m.FailSyncAs(1, simdisk.SyncLate, middle)
	require.NoError(t, f.Sync())
	c := m.Clone()
	require.Len(t, c.Stale(), 1)
	g, err := c.Open("a")
	require.NoError(t, err)
	require.ErrorIs(t, g.Sync(), simdisk.ErrSync)
	require.Equal(t, 1, c.Evict(middle))
	require.Equal(t, "+++", marks(t, m))
	c.PowerLoss(simdisk.LoseAll)
	require.Empty(t, c.Stale())
}

func TestSyncFaultOfADirectoryLeavesItsNamesPending(t *testing.T) {
	m := simdisk.NewMem(0)
	create(t, m, "a", false)
	m.FailSyncAs(1, simdisk.SyncReverts, nil)
	require.ErrorIs(t, m.SyncDir("."), simdisk.ErrSync)
	require.Equal(t, "", content(t, m, "a"))
	require.NoError(t, m.SyncDir("."))
	require.Empty(t, m.Pending())
}

func TestFullDiskIsRelieved(t *testing.T) {
	m := simdisk.NewMem(0)
	f := create(t, m, "a", true)
	write(t, f, 0, strings.Repeat("x", 2*disk.SectorSize))
	require.EqualValues(t, 2*disk.SectorSize, m.Used())
	m.SetCapacity(disk.SectorSize)
	_, err := f.WriteAt([]byte("y"), 2*disk.SectorSize)
	require.ErrorIs(t, err, disk.ErrFull)
	require.NoError(t, f.Sync(), "what is written already can be synced")
	m.SetCapacity(3 * disk.SectorSize)
	write(t, f, 2*disk.SectorSize, "y")
}
