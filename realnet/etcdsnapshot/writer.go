package etcdsnapshot

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// File is a temporary file.
type File = interface {
	io.ReaderAt
	io.WriterAt
	Sync() error
}

// Scratch provides the temporary file of a Writer.
type Scratch interface {
	// Create returns an empty file. The Writer does not close it.
	Create() (File, error)
	// Reserve is called before the file grows by the given number of bytes, and with 0 at intervals while
	// NewWriter does other work. An error aborts the snapshot.
	Reserve(bytes int64) error
}

const (
	// A batch of values is loaded when it has loadBytes or loadEntries.
	loadBytes   = 2 << 20
	loadEntries = 4096
	// outputBytes is the size of the writes to the output.
	outputBytes = 256 << 10
	// entriesPerReserve is the interval between calls of Scratch.Reserve while pages are counted.
	entriesPerReserve = 1 << 16
)

// Writer converts a key space to a snapshot. The snapshot holds the users, the roles, the leases and the current
// version of each key, and is compacted at the revision of the key space.
//
// The key space is in the order of its keys, and the snapshot in the order of revisions. The Writer
// therefore sorts an index of the keys, which needs no values, and then loads the values as it writes
// them. An index of more than a few megabytes is kept in a temporary file. The amount of memory does not
// depend on the size of the key space.
type Writer struct {
	space    mvcc.BatchReader
	scratch  Scratch
	revision int64
	savedAt  time.Time
	small    smallBuckets // all entries but those of bucketKey and bucketLease
	// index holds the length of the encoded KeyValue (u32) and the key of each change.
	index   sorter
	layout  layout
	message mvccpb.KeyValue
	encoded []byte
}

// NewWriter reads the keys of space and computes the size of the snapshot. It returns mvcc.ErrRestoring if
// the key space is incomplete. The key space and the file that the function scratch returns must remain
// usable until WriteDatabase has returned. The snapshot records now as Contents.SavedAt.
func NewWriter(space mvcc.BatchReader, policy *auth.Policy, now time.Time, scratch Scratch) (*Writer, error) {
	return newWriter(space, policy, now, scratch, sortBytes)
}

func newWriter(space mvcc.BatchReader, policy *auth.Policy, now time.Time, scratch Scratch, runBytes int) (*Writer, error) {
	w := &Writer{space: space, scratch: scratch, savedAt: now, small: exportPolicy(policy),
		index: sorter{scratch: scratch, runBytes: runBytes}}
	err := w.buildIndex()
	if err == nil {
		w.layout, err = w.build(newBuilder(nil), w.countChanges)
	}
	// The reader's error is the cause of mvcc.ErrUnreadable.
	if err := cmp.Or(space.Err(), err); err != nil {
		return nil, err
	}
	return w, nil
}

// Size returns the length of the snapshot in bytes, including its checksum.
func (w *Writer) Size() int64 { return int64(w.layout.pages)*builtPageSize + checksumSize }

// WriteDatabase writes the snapshot to out. The caller must append the SHA-256 hash of the output.
func (w *Writer) WriteDatabase(out io.Writer) error {
	b := newBuilder(bufio.NewWriterSize(out, outputBytes))
	b.writeHeaders(w.layout)
	written, err := w.build(b, w.writeChanges)
	if err := cmp.Or(w.space.Err(), err, b.err); err != nil {
		return err
	}
	if written != w.layout {
		return fmt.Errorf("the snapshot has the layout %+v instead of %+v", written, w.layout)
	}
	return b.out.Flush()
}

func (w *Writer) buildIndex() error {
	counters, err := mvcc.ReadCounters(w.space)
	if err != nil {
		return err
	}
	w.revision = counters.Revision
	compacted := position{revision: w.revision}.encode()
	saved := binary.BigEndian.AppendUint64(nil, uint64(w.revision))
	saved = binary.BigEndian.AppendUint64(saved, uint64(w.savedAt.UnixMilli()))
	w.small[bucketMeta] = map[string][]byte{
		metaFinishedCompaction: compacted, metaScheduledCompaction: compacted, metaSaved: saved,
	}
	var failed error
	last := int64(0)
	add := func(p position, e mvcc.Entry, valueLen int) bool {
		size := proto.Size(w.messageOf(e))
		if valueLen > 0 {
			size += protowire.SizeTag(kvFieldValue) + protowire.SizeBytes(valueLen)
		}
		w.encoded = append(binary.BigEndian.AppendUint32(w.encoded[:0], uint32(size)), e.Key...)
		last = max(last, p.revision)
		failed = w.index.add(p, w.encoded)
		return failed == nil
	}
	err = mvcc.EachHead(w.space, func(e mvcc.Entry, valueLen int) bool { return add(position{revision: e.ModRevision}, e, valueLen) })
	if err := cmp.Or(failed, err); err != nil {
		return err
	}
	// A watcher may start at the compacted revision, and must then receive all of its events.
	deleted := position{revision: w.revision, tombstone: true}
	err = mvcc.EachLatestDeletion(w.space, func(key string) bool { return add(deleted, mvcc.Entry{Key: key}, 0) })
	if last < w.revision && failed == nil {
		// The revision has no changes, for example because a restore has skipped to it. etcdutl takes
		// the revision that it reports and bumps from the last change, so one is needed. The
		// deletion of the empty key is invisible to clients.
		add(deleted, mvcc.Entry{}, 0)
	}
	if err := cmp.Or(failed, err); err != nil {
		return err
	}
	return w.index.finish()
}

// messageOf returns e as a message that is valid until the next call.
func (w *Writer) messageOf(e mvcc.Entry) *mvccpb.KeyValue {
	m := &w.message
	m.Key = append(m.Key[:0], e.Key...)
	m.Value = e.Value
	m.CreateRevision = e.CreateRevision
	m.ModRevision = e.ModRevision
	m.Version = e.Version
	m.Lease = e.Lease
	return m
}

// build gives all buckets to b. putChanges fills bucketKey.
func (w *Writer) build(b *builder, putChanges func(*treeBuilder) error) (layout, error) {
	fill := map[string]func(*treeBuilder) error{bucketKey: putChanges, bucketLease: w.putLeases}
	root := &treeBuilder{builder: b, flags: bucketFlag}
	for _, name := range sortedBuckets {
		bucket := &treeBuilder{builder: b}
		if put := fill[name]; put != nil {
			if err := put(bucket); err != nil {
				return layout{}, err
			}
		}
		for _, key := range slices.Sorted(maps.Keys(w.small[name])) {
			bucket.put([]byte(key), w.small[name][key])
		}
		var header [bucketHeaderSize]byte
		binary.LittleEndian.PutUint64(header[:], bucket.finish())
		root.put([]byte(name), header[:])
	}
	rootPage := root.finish()
	return layout{pages: b.pages, root: rootPage}, nil
}

func (w *Writer) putLeases(t *treeBuilder) error {
	return mvcc.EachLease(w.space, func(l mvcc.Lease) bool {
		t.put(leaseKey(l.ID), leaseValue(l.ID, l.TTL))
		return t.err == nil
	})
}

// eachChange calls visit for the entries of the index in order. size is the length of the encoded
// KeyValue, and key is valid only during the call.
func (w *Writer) eachChange(visit func(p position, size int, key []byte) error) error {
	var last position
	return w.index.merge(func(p position, record []byte) error {
		if p.revision == last.revision {
			p.sub = last.sub + 1
		}
		last = p
		return visit(p, int(binary.BigEndian.Uint32(record)), record[4:])
	})
}

func (w *Writer) countChanges(t *treeBuilder) error {
	count := 0
	return w.eachChange(func(p position, size int, _ []byte) error {
		t.putSized(p.encode(), nil, size)
		count++
		if count%entriesPerReserve == 0 {
			return w.scratch.Reserve(0)
		}
		return nil
	})
}

// indexEntry is a change whose value has not been loaded yet.
type indexEntry struct {
	position
	key  string
	size int
}

func (w *Writer) writeChanges(t *treeBuilder) error {
	var batch []indexEntry
	bytes := 0
	err := w.eachChange(func(p position, size int, key []byte) error {
		batch = append(batch, indexEntry{p, string(key), size})
		bytes += size
		if bytes < loadBytes && len(batch) < loadEntries {
			return nil
		}
		full := batch
		batch = batch[:0]
		bytes = 0
		return w.writeBatch(t, full)
	})
	if err != nil {
		return err
	}
	return w.writeBatch(t, batch)
}

// writeBatch loads the values of the changes and adds the changes to t.
func (w *Writer) writeBatch(t *treeBuilder, batch []indexEntry) error {
	keys := make([]string, 0, len(batch))
	for _, change := range batch {
		if !change.tombstone {
			keys = append(keys, change.key)
		}
	}
	entries, err := mvcc.LoadCurrent(w.space, keys)
	if err != nil {
		return err
	}
	for _, change := range batch {
		e := mvcc.Entry{Key: change.key}
		if !change.tombstone {
			e = entries[0]
			entries = entries[1:]
		}
		if w.encoded, err = (proto.MarshalOptions{}).MarshalAppend(w.encoded[:0], w.messageOf(e)); err != nil {
			return err
		}
		// The checksum of the snapshot would hide a temporary file that was read back wrongly.
		if len(w.encoded) != change.size || !change.tombstone && e.ModRevision != change.revision {
			return fmt.Errorf("key %.80q does not match its entry in the temporary index", change.key)
		}
		t.put(change.encode(), w.encoded)
	}
	return t.err
}
