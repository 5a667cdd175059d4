// Package buckettest is the conformance test for implementations of archive.Bucket.
package buckettest

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/archive"
)

// Large is the size of an object that package bucket transfers in more than one part.
const Large = 9 << 20

// Run tests the behaviour that all buckets share. newBucket must return an empty bucket.
func Run(t *testing.T, newBucket func(t *testing.T) archive.Bucket) {
	t.Run("ObjectsAreReadAsWritten", func(t *testing.T) { objectsAreReadAsWritten(t, newBucket(t)) })
	t.Run("ListIsSortedAndRecursive", func(t *testing.T) { listIsSortedAndRecursive(t, newBucket(t)) })
	t.Run("DeleteIsIdempotent", func(t *testing.T) { deleteIsIdempotent(t, newBucket(t)) })
	for _, size := range []int{10, Large} {
		t.Run(fmt.Sprint("ObjectAppearsAtCommit/", size), func(t *testing.T) { objectAppearsAtCommit(t, newBucket(t), size) })
		t.Run(fmt.Sprint("FirstCommitWins/", size), func(t *testing.T) { firstCommitWins(t, newBucket(t), size) })
	}
}

// RunConcurrent tests the behaviour of buckets that are safe for concurrent use.
func RunConcurrent(t *testing.T, newBucket func(t *testing.T) archive.Bucket) {
	t.Run("OneOfConcurrentWritersWins", func(t *testing.T) { oneOfConcurrentWritersWins(t, newBucket(t)) })
	t.Run("InterruptAffectsOnlyOpenObjects", func(t *testing.T) { interruptAffectsOnlyOpenObjects(t, newBucket(t)) })
}

// Data returns size pseudo-random bytes that depend on seed.
func Data(seed byte, size int) []byte {
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(data)
	return data
}

// RequireObject checks that an object has the given contents.
func RequireObject(t *testing.T, b archive.Bucket, name string, want []byte) {
	t.Helper()
	r, err := b.Open(name)
	require.NoError(t, err)
	got, err := io.ReadAll(r)
	require.NoError(t, err)
	require.NoError(t, r.Close())
	require.True(t, bytes.Equal(want, got), "%s has other contents: wrote %d bytes, read %d", name, len(want), len(got))
}

// Begin starts an object and writes data to it, but does not commit it.
func Begin(t *testing.T, b archive.Bucket, name string, data []byte) archive.Writer {
	t.Helper()
	w, err := b.Create(name)
	require.NoError(t, err)
	n, err := w.Write(data)
	require.NoError(t, err)
	require.Equal(t, len(data), n)
	return w
}

func requireEmpty(t *testing.T, b archive.Bucket, name string) {
	t.Helper()
	_, err := b.Open(name)
	require.ErrorIs(t, err, archive.ErrNotFound)
	objects, err := b.List("")
	require.NoError(t, err)
	require.Empty(t, objects)
}

func objectsAreReadAsWritten(t *testing.T, b archive.Bucket) {
	// The sizes include those at which a read or a part of an upload ends.
	for _, size := range []int{0, 1, 256 << 10, 256<<10 + 1, 8 << 20, 8<<20 + 256<<10, 16 << 20} {
		name := fmt.Sprint("full/000001/", size)
		data := Data(1, size)
		w := Begin(t, b, name, nil)
		for rest := data; len(rest) > 0; {
			piece := bytes.Clone(rest[:min(len(rest), 700_001)])
			_, err := w.Write(piece)
			require.NoError(t, err)
			clear(piece) // a writer must not retain its argument
			rest = rest[len(piece):]
		}
		require.NoError(t, w.Commit())
		w.Abort()
		RequireObject(t, b, name, data)
	}
}

func listIsSortedAndRecursive(t *testing.T, b archive.Bucket) {
	for _, name := range []string{"marker", "log/2/1", "log/1/2", "log/1/10", "log-x", "log/10/1"} {
		require.NoError(t, archive.Put(b, name, []byte(name)))
	}
	for prefix, names := range map[string][]string{
		"":        {"log-x", "log/1/10", "log/1/2", "log/10/1", "log/2/1", "marker"},
		"log/":    {"log/1/10", "log/1/2", "log/10/1", "log/2/1"},
		"log/1/":  {"log/1/10", "log/1/2"},
		"log/1":   {"log/1/10", "log/1/2", "log/10/1"},
		"log/1/1": {"log/1/10"},
		"full/":   nil,
	} {
		var want []archive.Object
		for _, name := range names {
			want = append(want, archive.Object{Name: name, Size: int64(len(name))})
		}
		got, err := b.List(prefix)
		require.NoError(t, err)
		require.Equal(t, want, got, "prefix %q", prefix)
	}
}

func deleteIsIdempotent(t *testing.T, b archive.Bucket) {
	const name = "log/1/1"
	require.NoError(t, b.Delete(name))
	require.NoError(t, archive.Put(b, name, []byte("old")))
	require.NoError(t, b.Delete(name))
	require.NoError(t, b.Delete(name))
	requireEmpty(t, b, name)
	require.NoError(t, archive.Put(b, name, []byte("new")))
	RequireObject(t, b, name, []byte("new"))
}

func objectAppearsAtCommit(t *testing.T, b archive.Bucket, size int) {
	const name = "full/1/1"
	w := Begin(t, b, name, Data(1, size))
	requireEmpty(t, b, name)
	w.Abort()
	require.Error(t, w.Commit())
	requireEmpty(t, b, name)
	require.NoError(t, archive.Put(b, name, Data(2, size)))
	RequireObject(t, b, name, Data(2, size))
}

func firstCommitWins(t *testing.T, b archive.Bucket, size int) {
	const name = "full/1/1"
	late := Begin(t, b, name, Data(1, size))
	require.NoError(t, archive.Put(b, name, []byte("first")))
	require.ErrorIs(t, late.Commit(), archive.ErrExists)
	require.ErrorIs(t, archive.Put(b, name, Data(2, size)), archive.ErrExists)
	RequireObject(t, b, name, []byte("first"))
}

func oneOfConcurrentWritersWins(t *testing.T, b archive.Bucket) {
	for round := range 10 {
		name := fmt.Sprint("log/1/", round)
		// SeaweedFS admits one of the competing writers per second.
		errs := make([]error, 3)
		var wg sync.WaitGroup
		for i := range errs {
			wg.Go(func() { errs[i] = archive.Put(b, name, Data(byte(i), 1000)) })
		}
		wg.Wait()
		winners := 0
		for i, err := range errs {
			if err != nil {
				require.ErrorIs(t, err, archive.ErrExists)
				continue
			}
			winners++
			RequireObject(t, b, name, Data(byte(i), 1000))
		}
		require.Equal(t, 1, winners)
	}
}

func interruptAffectsOnlyOpenObjects(t *testing.T, b archive.Bucket) {
	require.NoError(t, archive.Put(b, "old", []byte("old")))
	r, err := b.Open("old")
	require.NoError(t, err)
	w := Begin(t, b, "new", []byte("interrupted"))
	b.Interrupt()
	_, err = io.ReadAll(r)
	require.Error(t, err)
	require.NoError(t, r.Close())
	require.Error(t, w.Commit())
	require.NoError(t, archive.Put(b, "new", []byte("new")))
	RequireObject(t, b, "new", []byte("new"))
}
