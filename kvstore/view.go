package kvstore

import (
	"cmp"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// View is an immutable snapshot of the state after one instance. It is safe for concurrent use as
// long as it is retained. The values that it returns are shared and must not be modified.
//
// A read that encounters a corrupt page returns an error instead of silently omitting data.
type View struct {
	memtable     *memtable
	mvcc         *memtable // memtable of the MVCC store, or nil if it is disabled
	base         *base
	applied      core.Instance
	chain        Chain
	policy       *auth.Policy
	fingerprints *fingerprintCache
	refs         atomic.Int64
	failedReads  *atomic.Uint64 // counter of failed reads, shared with the Store
	rare         rare.Hook
}

// Retain implements core.View.
func (v *View) Retain() bool {
	for {
		n := v.refs.Load()
		if n == 0 {
			return false
		}
		if v.refs.CompareAndSwap(n, n+1) {
			return true
		}
	}
}

// Release implements core.View. Releasing the last reference unpins the pages of the tree.
func (v *View) Release() {
	switch n := v.refs.Add(-1); {
	case n == 0:
		v.base.release()
	case n < 0:
		panic("kvstore: view released more often than it was retained")
	}
}

// Applied returns the last instance that is reflected in the view.
func (v *View) Applied() core.Instance { return v.applied }

// Chain returns the running hash of all instances in the view and their results.
func (v *View) Chain() Chain { return v.chain }

// KeyCount returns the number of keys. It must look up recently set keys in the tree to determine
// whether they are new, so it can be slow after many sets that have not been checkpointed.
func (v *View) KeyCount() (int, error) { return v.keyCount(func(int) bool { return true }) }

func (v *View) keyCount(reserve func(int) bool) (int, error) {
	below, err := v.base.keyCount()
	if err != nil {
		return 0, v.countFailure(err)
	}
	lookup := v.base.ascendingLookup()
	lookups := 0
	net, err := v.memtable.netKeys(func(key string) (bool, error) {
		lookups++
		if lookups%LongScanEntries == 0 && !reserve(ReserveLongScan) {
			return false, ErrNotReserved
		}
		return lookup(key)
	})
	if errors.Is(err, ErrNotReserved) {
		return 0, err
	}
	return below + net, v.countFailure(err)
}

// find looks up key without reading a large value from disk.
func (v *View) find(key string) (stored tree.Value, found bool, err error) {
	return v.memtable.findOver(v.base, key)
}

// Exists reports whether key exists.
func (v *View) Exists(key string) (bool, error) {
	if e, ok := v.memtable.entries.Get(key); ok {
		return !e.deleted(), nil
	}
	if v.memtable.covers(key) {
		return false, nil
	}
	found, err := v.base.has(key)
	return found, v.countFailure(err)
}

// countFailure increments the failed read counter if err is not nil, and returns err.
func (v *View) countFailure(err error) error {
	if err != nil {
		v.failedReads.Add(1)
	}
	return err
}

// Ascend calls fn for the first limit entries between first and last, in ascending order. A
// negative limit means no limit. If Ascend returns an error, fn may already have been called for
// earlier entries.
func (v *View) Ascend(first, last command.Bound, limit int, fn func(key string, value []byte)) error {
	var failed error
	err := ascend(v.memtable, v.base, first, last, limit, readingVisitor(fn, &failed))
	return v.countFailure(cmp.Or(err, failed))
}

// AscendWhile calls fn for the entries between first and last, in ascending order, until fn returns
// false. It calls reserve in the same way as QueryWithin, and returns ErrNotReserved if reserve
// returns false.
func (v *View) AscendWhile(first, last command.Bound, reserve func(bytes int) bool, fn func(key string, value []byte) bool) error {
	var failed, refused error
	err := ascend(v.memtable, v.base, first, last, -1, visitor{func(bytes int) bool {
		if refused == nil && !reserve(bytes) {
			refused = ErrNotReserved
		}
		return refused == nil
	}, func(key string, stored tree.Value) bool {
		value, err := stored.Read()
		failed = err
		return err == nil && fn(key, value)
	}})
	return cmp.Or(refused, v.countFailure(cmp.Or(err, failed)))
}

// ErrNotReserved is returned by AscendWhile when the caller's reserve function declines the memory
// for the next entry.
var ErrNotReserved = errors.New("kvstore: cannot reserve memory for the next entry")

// Scan reads all entries of the native key space and returns their count and content digest. For
// the newest checkpoint, Store.Stats provides both without a scan.
func (v *View) Scan() (keys uint64, content Digest, err error) {
	var scratch []byte
	err = v.Ascend(command.Open(), command.Open(), -1, func(key string, value []byte) {
		var d Digest
		d, scratch = tree.EntryDigest(scratch, key, value)
		content = content.Add(d)
		keys++
	})
	return keys, content, err
}

// ScanMVCC returns a digest of the current entries of the etcd key space, including their revisions and
// leases. The digest is zero if there are none.
func (v *View) ScanMVCC() (content Digest, err error) {
	var scratch []byte
	err = v.EachSelected(Selection{Prefix: true}, true, func(e mvcc.Entry) bool {
		var d Digest
		head := fmt.Sprintln(e.CreateRevision, e.ModRevision, e.Version, e.Lease, e.Key)
		d, scratch = tree.EntryDigest(scratch, head, e.Value)
		content = content.Add(d)
		return true
	})
	return content, err
}

// Content reads all entries and returns their content digest, like Scan. It returns the zero Digest
// if a read fails.
func (v *View) Content() Digest {
	_, content, err := v.Scan()
	if err != nil {
		return Digest{}
	}
	return content
}
