package osdisk

import (
	"io"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// gatedFile makes its first read slow. Its other reads wait until all of them are in flight.
type gatedFile struct{ inFlight sync.WaitGroup }

func (f *gatedFile) ReadAt(p []byte, off int64) (int, error) {
	if off == 0 {
		time.Sleep(2 * slowRead)
	} else {
		f.inFlight.Done()
		f.inFlight.Wait()
	}
	return len(p), nil
}

func TestReadBatch_RunsInParallelAfterASlowRead(t *testing.T) {
	reads := make([]disk.Read, 1+maxParallelReads)
	for i := range reads {
		reads[i] = disk.Read{Data: make([]byte, 1), Offset: int64(i)}
	}
	var f gatedFile
	f.inFlight.Add(maxParallelReads)
	readBatch(&f, reads)
	for _, r := range reads {
		require.Equal(t, 1, r.N)
	}
}

func TestReadBatch_ReportsEachResultSeparately(t *testing.T) {
	d, err := New(t.TempDir())
	require.NoError(t, err)
	written, err := d.Create("file")
	require.NoError(t, err)
	defer written.Close()
	_, err = written.WriteAt([]byte("0123456789"), 0)
	require.NoError(t, err)
	require.NoError(t, written.Sync())
	direct, err := d.OpenDirect("file")
	require.NoError(t, err)
	defer direct.Close()
	for _, f := range []disk.File{written, direct} {
		require.Implements(t, (*disk.BatchReader)(nil), f)
		reads := []disk.Read{{Data: make([]byte, 4), Offset: 8}, {Data: make([]byte, 3), Offset: 1}}
		disk.ReadBatch(f, reads)
		require.Equal(t, []disk.Read{{Data: []byte("89\x00\x00"), Offset: 8, N: 2, Err: io.EOF}, {Data: []byte("123"), Offset: 1, N: 3}}, reads)
	}
}
