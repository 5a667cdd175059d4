package kvstore

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// ExportedMVCC returns a reader for the MVCC store in e, which must come from Store.Export. If the
// MVCC store is disabled, the reader finds no entries. It is not safe for concurrent use.
//
// The reader suits long scans. They add no leaves to the cache, and they fail soon after the owner
// of a core.RevocableExport has closed it.
func ExportedMVCC(e core.Export) mvcc.BatchReader { return &exportReader{export: e} }

var _ mvcc.HeadReader = (*exportReader)(nil)

// exportReader implements mvcc.BatchReader and mvcc.HeadReader. The handle of a record is its key,
// because the export may be closed between two calls.
type exportReader struct {
	export core.Export
	err    error
	values tree.ValueReader // holds the results of GetAll
}

// use calls read with the MVCC tree, unless there is none or an earlier read has failed.
func (r *exportReader) use(read func(*tree.Root) error) {
	if r.err == nil {
		r.err = useMVCCTree(r.export, read)
	}
}

func useMVCCTree(e core.Export, read func(*tree.Root) error) error {
	switch e := e.(type) {
	case core.RevocableExport:
		return e.Use(func(e core.Export) error { return useMVCCTree(e, read) })
	case *export:
		if e.manifest.second == nil {
			return nil
		}
		err := read(e.root.Second())
		if err != nil {
			e.failedReads.Add(1)
		}
		return err
	default:
		return fmt.Errorf("kvstore: %T does not come from Store.Export", e)
	}
}

// Err implements mvcc.Reader.
func (r *exportReader) Err() error { return r.err }

// Get implements mvcc.Reader.
func (r *exportReader) Get(key string) (value []byte, found bool) {
	r.use(func(root *tree.Root) (err error) {
		value, found, err = root.Get(key)
		return err
	})
	return value, found
}

// Count implements mvcc.Reader.
func (r *exportReader) Count(from, to string) int {
	var n uint64
	r.use(func(root *tree.Root) (err error) {
		n, err = root.Count(from, tree.Below(to))
		return err
	})
	return int(n)
}

// firstAscendBytes is the size of the first batch that a scan reads. Later batches double in size up to
// copyChunk, so that a caller that stops early has caused few unnecessary reads.
const firstAscendBytes = 16 << 10

// Ascend implements mvcc.Reader.
func (r *exportReader) Ascend(from, to string, visit func(key string, value []byte) bool) {
	r.scan(&chunkWriter{}, from, to, func(key string, value []byte, _ int) bool { return visit(key, value) })
}

// Scan implements mvcc.HeadReader.
func (r *exportReader) Scan(from, to string, visit func(key string, record mvcc.Record) bool) {
	w := &chunkWriter{headsOnly: true}
	r.scan(w, from, to, func(key string, value []byte, index int) bool {
		record := mvcc.Record{Bytes: value, Len: w.lengths[index]}
		if len(value) < record.Len {
			record.Handle = key
		}
		return visit(key, record)
	})
}

// scan calls visit for the entries of [from, to), which it reads in batches through w. index is the
// position of an entry in its batch. The export is in use only while a batch is read.
func (r *exportReader) scan(w *chunkWriter, from, to string, visit func(key string, value []byte, index int) bool) {
	for limit := firstAscendBytes; ; limit = min(2*limit, copyChunk) {
		done := true
		if w.headsOnly {
			w.chunk = nil // the records of the previous batch must remain valid
		}
		w.reset(limit)
		r.use(func(root *tree.Root) (err error) {
			done, err = w.fill(root, "", from, to)
			return err
		})
		if r.err != nil {
			return
		}
		rest := w.chunk[chunkHeader:]
		for index := range int(w.count) {
			var key, value []byte
			key, value, rest, _ = cutEntry(rest) // w has encoded the entry
			if !visit(string(key), value, index) {
				return
			}
		}
		if done {
			return
		}
		from = string(w.last) + "\x00"
	}
}

// Find implements mvcc.HeadReader. It always loads the whole value.
func (r *exportReader) Find(key string) (mvcc.Record, bool) {
	value, found := r.Get(key)
	return mvcc.Record{Bytes: value, Len: len(value)}, found
}

// Load implements mvcc.HeadReader.
func (r *exportReader) Load(handles []any) [][]byte {
	keys := make([]string, len(handles))
	for i, handle := range handles {
		keys[i] = handle.(string)
	}
	return r.getAll(keys, new(tree.ValueReader))
}

// GetAll implements mvcc.BatchReader.
func (r *exportReader) GetAll(keys []string) [][]byte { return r.getAll(keys, &r.values) }

func (r *exportReader) getAll(keys []string, reader *tree.ValueReader) [][]byte {
	all := make([][]byte, len(keys))
	r.use(func(root *tree.Root) error {
		values, err := root.FindAll(keys)
		if err != nil {
			return err
		}
		err = reader.Read(values)
		for i := 0; i < len(values) && err == nil; i++ {
			all[i], err = values[i].Read()
		}
		return err
	})
	return all
}
