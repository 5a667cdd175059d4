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
// The reader suits long scans. They do not fill the page cache, and they fail soon after the owner
// of a core.RevocableExport has closed it.
func ExportedMVCC(e core.Export) mvcc.Reader { return &exportReader{export: e} }

// exportReader implements mvcc.Reader.
type exportReader struct {
	export core.Export
	err    error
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

// firstAscendBytes is the size of the first batch that Ascend reads. Later batches double in size up to
// copyChunk, so that a caller that stops early has caused few unnecessary reads.
const firstAscendBytes = 16 << 10

// Ascend implements mvcc.Reader. It uses the export only while it reads a batch of entries.
func (r *exportReader) Ascend(from, to string, visit func(key string, value []byte) bool) {
	var w chunkWriter
	for limit := firstAscendBytes; ; limit = min(2*limit, copyChunk) {
		done := true
		w.reset(limit)
		r.use(func(root *tree.Root) (err error) {
			done, err = w.fill(root, "", from, to)
			return err
		})
		if r.err != nil {
			return
		}
		rest := w.chunk[chunkHeader:]
		for range w.count {
			var key, value []byte
			key, value, rest, _ = cutEntry(rest) // w has encoded the entry
			if !visit(string(key), value) {
				return
			}
		}
		if done {
			return
		}
		from = string(w.last) + "\x00"
	}
}
