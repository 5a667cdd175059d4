package tree

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
)

// Choosing a checkpoint at startup: the table in DESIGN.md, all rows. Checkpoint 3 is the
// newest, 2 the other.
func TestOpen_ChoosesTheMetaSlot(t *testing.T) {
	for _, c := range []struct {
		name          string
		newest, other bool   // whether the slot is valid
		word          uint64 // checkpoint that the sync marker names
		counts        core.Instance
		older         core.Instance
		reuse         uint64 // pages freed up to this checkpoint may be reused at once
	}{
		{"the word names the newest", true, true, 3, 3, 2, 2},
		{"the word names the other", true, true, 2, 2, 0, 0},
		{"there is no word", true, true, 0, 2, 0, 0},
		{"the word names what never was", true, true, 4, 2, 0, 0},
		{"the other is bad", true, false, 3, 3, 0, 0},
		{"the other is bad, and there is no word", true, false, 0, 3, 0, 0},
		{"the newest is bad", false, true, 3, 2, 0, 0},
		{"the newest is bad, and there is no word", false, true, 0, 2, 0, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			d := simdisk.NewMem(0)
			tr, err := Create(d, file, metaAt(1), Options{})
			require.NoError(t, err)
			for i := 2; i <= 3; i++ {
				require.NoError(t, finish(tr, tr.Begin(metaAt(i), &changes{edits: ascending(100*i, 10*i)})))
			}
			newest := newestOf(&tr.slots)
			require.NoError(t, tr.Close())
			if !c.newest {
				require.NoError(t, d.Flip(file, int64(newest)*PageSize+500, 1))
			}
			if !c.other {
				require.NoError(t, d.Flip(file, int64(1-newest)*PageSize+500, 1))
			}
			f, err := d.Open(file)
			require.NoError(t, err)
			_, err = f.WriteAt(encodeSyncMarker(c.word), 2*PageSize)
			require.NoError(t, err)

			tr, err = Open(d, file, Options{})
			require.NoError(t, err)
			require.Equal(t, c.counts, tr.Meta().Applied)
			require.Equal(t, c.older, tr.OlderApplied())
			require.Equal(t, c.reuse, tr.reusableThrough())
			require.EqualValues(t, 100*c.counts, clean(t, d, file).Keys)
			// The next checkpoint overwrites a slot that is no longer needed.
			next := tr.Begin(metaAt(9), &changes{edits: ascending(50, 1)})
			require.NotEqual(t, c.counts, tr.slots[next.slot].Applied)
			require.NoError(t, finish(tr, next))
			require.Equal(t, c.counts, tr.OlderApplied())
		})
	}
}

// An unreadable sector in the header pages has the same effect as a flipped bit. If it becomes
// readable later, a rejected checkpoint must not return.
func TestOpen_TreatsAnUnreadablePageAsCorrupt(t *testing.T) {
	d := simdisk.NewMem(0)
	tr, err := Create(d, file, metaAt(1), Options{})
	require.NoError(t, err)
	for i := 2; i <= 3; i++ {
		require.NoError(t, finish(tr, tr.Begin(metaAt(i), &changes{edits: ascending(100*i, 10*i)})))
	}
	require.NoError(t, tr.Close())
	for page := range int64(firstPage) {
		flipped, unreadable := d.Clone(), d.Clone()
		require.NoError(t, flipped.Flip(file, page*PageSize+16, 1))
		require.NoError(t, unreadable.Unreadable(file, page*PageSize+16))
		want, err := Open(flipped, file, Options{})
		require.NoError(t, err)
		require.Equal(t, want.Meta().Applied, clean(t, unreadable, file).Meta.Applied)
		require.NoError(t, Rescue(unreadable, file, func(Meta) {}, func(_, _ []byte) error { return nil }, nil))
		got, err := Open(unreadable, file, Options{})
		require.NoError(t, err)
		require.Equal(t, want.slots, got.slots)
		left, err := unreadable.DurableBytes(file, page*PageSize, PageSize)
		require.NoError(t, err)
		require.Equal(t, make([]byte, PageSize), left)
		require.NoError(t, want.Close())
		require.NoError(t, flipped.Flip(file, page*PageSize+16, 1)) // the bit was wrong only in memory
		again, err := Open(flipped, file, Options{})
		require.NoError(t, err)
		require.Equal(t, want.Meta().Applied, again.Meta().Applied)
	}
	require.NoError(t, d.Unreadable(file, 0))
	require.NoError(t, d.Unreadable(file, PageSize))
	_, err = Open(d, file, Options{})
	require.ErrorIs(t, err, ErrDamaged)
	require.ErrorIs(t, err, disk.ErrIO)
}

// After any single misread during startup, the newest checkpoint is still used, also at later
// starts.
func TestOpen_SurvivesOneMisdirectedRead(t *testing.T) {
	for last := 1; last <= 3; last++ {
		d := simdisk.NewMem(0)
		tr, err := Create(d, file, metaAt(1), Options{})
		require.NoError(t, err)
		for i := 2; i <= last; i++ {
			require.NoError(t, finish(tr, tr.Begin(metaAt(i), &changes{edits: ascending(100*i, 10*i)})))
		}
		require.NoError(t, tr.Close())
		for _, shift := range []int64{disk.SectorSize, PageSize, -PageSize} {
			for n := 1; n <= 10; n++ {
				image := d.Clone()
				image.Misread(n, shift)
				tr, err := Open(image, file, Options{})
				require.NoError(t, err, "read %d, %d bytes beside", n, shift)
				require.Equal(t, metaAt(last).Applied, tr.Meta().Applied, "read %d, %d bytes beside", n, shift)
				require.NoError(t, tr.Close())
				require.Equal(t, metaAt(last).Applied, clean(t, image, file).Meta.Applied, "read %d, %d bytes beside", n, shift)
			}
		}
	}
}

func TestOpen_Refuses(t *testing.T) {
	d := simdisk.NewMem(0)
	_, err := Open(d, file, Options{})
	require.ErrorIs(t, err, disk.ErrNotExist)
	tr, err := Create(d, file, metaAt(1), Options{})
	require.NoError(t, err)
	require.NoError(t, tr.Close())
	for _, c := range []struct {
		name  string
		spoil func(slot []byte)
		want  error
	}{
		{"damaged", func(b []byte) { b[700] ^= 1 }, ErrDamaged},
		{"foreign", func(b []byte) { copy(b, "ToKyO CaBiNeT") }, ErrForeign},
		{"newer", func(b []byte) {
			b[8] = 9
			le.PutUint32(b[metaCRC:], checksum(b[:metaCRC]))
		}, ErrNewer},
	} {
		image := d.Clone()
		f, err := image.Open(file)
		require.NoError(t, err)
		b := make([]byte, PageSize)
		for k := range int64(2) {
			_, err := f.ReadAt(b, k*PageSize)
			require.NoError(t, err)
			c.spoil(b)
			_, err = f.WriteAt(b, k*PageSize)
			require.NoError(t, err)
		}
		_, err = Open(image, file, Options{})
		require.ErrorIs(t, err, c.want, c.name)
		_, err = Check(image, file, nil)
		require.ErrorIs(t, err, c.want, c.name)
	}
}

// A sync may lose data and leave it to the next sync to report the error. A checkpoint that is
// reported as durable must really be durable.
func TestFinish_SyncFailureReportedLate(t *testing.T) {
	origin := simdisk.NewMem(0)
	tr, err := Create(origin, file, metaAt(0), Options{})
	require.NoError(t, err)
	require.NoError(t, finish(tr, tr.Begin(metaAt(1), &changes{edits: ascending(100, 100)})))
	failed := 0
	for n := 1; n <= 5; n++ {
		d := origin.Clone()
		tr, err := Open(d, file, Options{})
		require.NoError(t, err)
		d.FailSyncAs(n, simdisk.SyncLate, func(simdisk.Op) bool { return true })
		if finish(tr, tr.Begin(metaAt(2), &changes{edits: ascending(200, 100)})) != nil {
			failed++
			continue
		}
		d.FailSync(0)
		d.PowerLoss(simdisk.KeepAll) // also keeps the sync marker
		tr, err = Open(d, file, Options{})
		require.NoError(t, err)
		require.Equal(t, metaAt(2), tr.Meta(), "sync %d", n)
	}
	require.NotZero(t, failed)
}
