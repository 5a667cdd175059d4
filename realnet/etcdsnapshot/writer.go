package etcdsnapshot

import (
	"cmp"
	"errors"
	"os"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// Scratch provides the temporary files of a Writer.
type Scratch interface {
	// Create returns an empty file whose space is freed when it is closed.
	Create() (*os.File, error)
	// Reserve is called before the files grow by about the given number of bytes, and at least once
	// for every few megabytes that are processed. An error aborts the snapshot.
	Reserve(bytes int64) error
}

// Writer converts a key space to a snapshot. The snapshot holds the leases and the current version
// of each key, and is compacted at the revision of the key space.
//
// The key space is in the order of its keys, and the snapshot in the order of revisions. Inserting
// in the wrong order would rewrite most of the database in every transaction, so the Writer sorts
// the keys in a second file. It needs disk space for two copies of the keys and values, and an
// amount of memory that does not depend on their size.
//
// The caller must call Copy, then Finish, and Close in any case.
type Writer struct {
	db       *builder
	sorter   *sorter
	revision int64
	encoded  []byte // buffer for one KeyValue
}

// NewWriter returns a Writer that keeps its files in scratch.
func NewWriter(scratch Scratch) (*Writer, error) {
	db, err := newBuilder(scratch)
	if err != nil {
		return nil, err
	}
	sorter, err := newSorter(scratch)
	if err != nil {
		return nil, errors.Join(err, db.close())
	}
	return &Writer{db: db, sorter: sorter}, nil
}

// Copy reads the key space, which the Writer does not use afterwards. It returns mvcc.ErrRestoring
// if the key space is incomplete.
func (w *Writer) Copy(space mvcc.Reader) error {
	err := w.copy(space)
	// The reader's error is the cause of mvcc.ErrUnreadable.
	return cmp.Or(space.Err(), err)
}

func (w *Writer) copy(space mvcc.Reader) error {
	counters, err := mvcc.ReadCounters(space)
	if err != nil {
		return err
	}
	w.revision = counters.Revision
	var failed error
	err = mvcc.EachWithPrefix(space, "", func(e mvcc.Entry) bool {
		kv := &mvccpb.KeyValue{Key: []byte(e.Key), Value: e.Value, CreateRevision: e.CreateRevision,
			ModRevision: e.ModRevision, Version: e.Version, Lease: e.Lease}
		failed = w.addChange(position{revision: e.ModRevision}, kv)
		return failed == nil
	})
	if err := cmp.Or(failed, err); err != nil {
		return err
	}
	// A watcher may start at the compacted revision, and must then receive all of its events.
	err = mvcc.EachLatestDeletion(space, func(key string) bool {
		failed = w.addChange(position{revision: w.revision, tombstone: true}, &mvccpb.KeyValue{Key: []byte(key)})
		return failed == nil
	})
	if err := cmp.Or(failed, err); err != nil {
		return err
	}
	err = mvcc.EachLease(space, func(l mvcc.Lease) bool {
		failed = w.db.put(bucketLease, leaseKey(l.ID), leaseValue(l.ID, l.TTL))
		return failed == nil
	})
	return cmp.Or(failed, err)
}

func (w *Writer) addChange(p position, kv *mvccpb.KeyValue) (err error) {
	w.encoded, err = proto.MarshalOptions{}.MarshalAppend(w.encoded[:0], kv)
	if err != nil {
		return err
	}
	return w.sorter.add(p, w.encoded)
}

// Finish returns the complete snapshot, including its checksum. The caller must close the file.
func (w *Writer) Finish() (*os.File, error) {
	var last position
	err := w.sorter.merge(func(p position, kv []byte) error {
		if p.revision == last.revision {
			p.sub = last.sub + 1
		}
		last = p
		return w.db.put(bucketKey, p.encode(), kv)
	})
	if err := errors.Join(err, w.sorter.close()); err != nil {
		return nil, err
	}
	if last.revision < w.revision {
		// The revision has no changes, for example because a restore has skipped to it. etcdutl takes
		// the revision that it reports and bumps from the last change, so one is needed. The
		// deletion of the empty key is invisible to clients.
		if err := w.db.put(bucketKey, position{revision: w.revision, tombstone: true}.encode(), nil); err != nil {
			return nil, err
		}
	}
	for _, name := range []string{metaFinishedCompaction, metaScheduledCompaction} {
		if err := w.db.put(bucketMeta, []byte(name), position{revision: w.revision}.encode()); err != nil {
			return nil, err
		}
	}
	return w.db.finish()
}

// Close frees the temporary files, except for the file that Finish has returned.
func (w *Writer) Close() error { return errors.Join(w.sorter.close(), w.db.close()) }
