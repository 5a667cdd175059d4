package etcdsnapshot

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/mvcctest"
)

// writerSpace implements mvcc.Space in memory.
type writerSpace struct{ mvcctest.Space }

func (s *writerSpace) execute(t *testing.T, r mvcc.Request) mvcc.Result {
	result := mvcc.Execute(s, mvcc.Encode(r))
	require.NoError(t, result.Err())
	return result
}

// writerScratch implements Scratch, and checks that no file grows without a reservation.
type writerScratch struct {
	t       *testing.T
	files   []*os.File
	allowed int64 // total size up to which the files may grow
	calls   int
	failAt  int // number of the call of Reserve that fails, or 0
}

var errScratchFull = errors.New("the scratch space is full")

func (s *writerScratch) Create() (*os.File, error) {
	file, err := os.CreateTemp(s.t.TempDir(), "")
	s.files = append(s.files, file)
	return file, err
}

func (s *writerScratch) Reserve(bytes int64) error {
	var size int64
	for _, file := range s.files {
		if info, err := file.Stat(); err == nil {
			size += info.Size()
		}
	}
	require.LessOrEqual(s.t, size, s.allowed, "the files have outgrown the reservation")
	s.allowed = size + bytes + int64(8*os.Getpagesize())
	s.calls++
	if s.calls == s.failAt {
		return errScratchFull
	}
	return nil
}

func (s *writerScratch) write(space mvcc.Reader) (*os.File, error) {
	w, err := NewWriter(s)
	require.NoError(s.t, err)
	defer func() { require.NoError(s.t, w.Close()) }()
	w.sorter.runBytes = 1 << 20
	if err := w.Copy(space); err != nil {
		return nil, err
	}
	return w.Finish()
}

// writerOutput holds the contents of a snapshot. It implements mvcc.Saver.
type writerOutput struct {
	revision  int64
	leases    map[int64]int64
	entries   []mvcc.Entry
	deletions []string // keys that are deleted at the revision
}

func (o *writerOutput) Revision(revision int64) error {
	o.revision = revision
	return nil
}

func (o *writerOutput) Lease(l mvcc.Lease) error {
	o.leases[l.ID] = l.TTL
	return nil
}

func (o *writerOutput) Entry(e mvcc.Entry) error {
	e.Value = bytes.Clone(e.Value)
	o.entries = append(o.entries, e)
	return nil
}

// writeAndRead writes a snapshot, and checks it with bbolt and with Read.
func writeAndRead(t *testing.T, space mvcc.Reader) *writerOutput {
	file, err := (&writerScratch{t: t}).write(space)
	require.NoError(t, err)
	defer func() { require.NoError(t, file.Close()) }()
	info, err := file.Stat()
	require.NoError(t, err)
	snapshot, err := Read(file, info.Size())
	require.NoError(t, err)
	out := &writerOutput{leases: map[int64]int64{}}
	require.NoError(t, snapshot.Save(out))

	db, err := bolt.Open(file.Name(), 0, &bolt.Options{ReadOnly: true})
	require.NoError(t, err)
	defer func() { require.NoError(t, db.Close()) }()
	require.NoError(t, db.View(func(tx *bolt.Tx) error {
		for err := range tx.Check() {
			require.NoError(t, err)
		}
		compacted := position{revision: out.revision}.encode()
		require.Equal(t, compacted, tx.Bucket([]byte(bucketMeta)).Get([]byte(metaFinishedCompaction)))
		c := tx.Bucket([]byte(bucketKey)).Cursor()
		key, value := c.Seek(compacted)
		require.NotNil(t, key, "etcdutl finds no change at the revision of the snapshot")
		for ; key != nil; key, value = c.Next() {
			var kv mvccpb.KeyValue
			require.NoError(t, proto.Unmarshal(value, &kv))
			if len(key) > positionSize {
				out.deletions = append(out.deletions, string(kv.Key))
			}
		}
		return nil
	}))
	return out
}

// scatteredSpace returns a key space that needs several runs and transactions. The order of its
// revisions differs from that of its keys, and each revision has keys in several runs.
func scatteredSpace(t *testing.T) *writerSpace {
	space := &writerSpace{}
	space.execute(t, mvcc.Grant{ID: 7, TTL: 60})
	space.execute(t, mvcc.Grant{ID: -1, TTL: 90})
	for revision := range 30 {
		var txn mvcc.Txn
		for i := range 10 {
			value := bytes.Repeat([]byte{byte(revision)}, 1+i*i*800)
			txn.Then = append(txn.Then, mvcc.Put{Key: fmt.Sprint(i, "/", revision*7%25), Value: value, Lease: int64(i % 2 * 7)})
		}
		space.execute(t, txn)
	}
	return space
}

func TestWriter_KeepsKeysRevisionsVersionsAndLeases(t *testing.T) {
	space := scatteredSpace(t)
	want := space.execute(t, mvcc.Range{Span: mvcc.Span{Key: "\x00", End: mvcc.NoEnd}})
	got := writeAndRead(t, space)
	require.Equal(t, want.Revision, got.revision)
	require.Equal(t, map[int64]int64{7: 60, -1: 90}, got.leases)
	require.Len(t, got.entries, len(want.Entries))
	require.True(t, reflect.DeepEqual(want.Entries, got.entries))
	require.Empty(t, got.deletions)
}

func TestWriter_KeepsARevisionThatNoKeyHas(t *testing.T) {
	space := &writerSpace{}
	require.EqualValues(t, 1, writeAndRead(t, space).revision, "a new key space")

	for _, key := range []string{"a", "b", "c", "d"} {
		space.execute(t, mvcc.Put{Key: key})
	}
	space.execute(t, mvcc.DeleteRange{Span: mvcc.Span{Key: "d"}})
	revision := space.execute(t, mvcc.DeleteRange{Span: mvcc.Span{Key: "a", End: "c"}}).Revision
	for range 2 {
		got := writeAndRead(t, space)
		require.Equal(t, revision, got.revision)
		require.Len(t, got.entries, 1)
		require.Equal(t, []string{"a", "b"}, got.deletions, "a watch from the revision must see its events")
		// The compaction closes the history segment that holds the events.
		mvcc.Execute(space, mvcc.Encode(mvcc.Compact{Revision: revision}))
	}

	restored := &writerSpace{}
	require.NoError(t, mvcc.Restore(restored, mvcc.EncodePart(mvcc.Part{ID: 1, Revision: 1 << 50, Last: true})).Err())
	require.EqualValues(t, 1<<50, writeAndRead(t, restored).revision, "a revision that a restore has skipped to")
}

func TestWriter_RefusesAnIncompleteKeySpace(t *testing.T) {
	space := &writerSpace{}
	require.NoError(t, mvcc.Restore(space, mvcc.EncodePart(mvcc.Part{ID: 1, Revision: 100})).Err())
	_, err := (&writerScratch{t: t}).write(space)
	require.ErrorIs(t, err, mvcc.ErrRestoring)

	unreadable := &writerSpace{mvcctest.Space{Failure: errors.New("the checkpoint was withdrawn")}}
	_, err = (&writerScratch{t: t}).write(unreadable)
	require.ErrorIs(t, err, unreadable.Failure)
}

func TestWriter_ClosesItsFilesWhereverTheSpaceRunsOut(t *testing.T) {
	space := scatteredSpace(t)
	for failAt := 1; ; failAt++ {
		scratch := &writerScratch{t: t, failAt: failAt}
		file, err := scratch.write(space)
		if scratch.calls < failAt {
			require.NoError(t, err)
			require.NoError(t, file.Close())
			return
		}
		require.ErrorIs(t, err, errScratchFull)
		for _, file := range scratch.files {
			require.ErrorIs(t, file.Close(), os.ErrClosed)
		}
	}
}
