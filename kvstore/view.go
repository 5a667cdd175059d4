package kvstore

import (
	"cmp"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// View is the state after one instance. It never changes; any number of
// goroutines may read it, as long as one of them has it retained. The values it
// gives are shared: nobody changes them.
//
// A read that meets a damaged page gives an error, never a partial answer.
type View struct {
	memtable    *memtable
	revised     *memtable // of the second map; nil while the feature is off
	base        *base
	applied     core.Instance
	chain       Chain
	policy      *auth.Policy
	refs        atomic.Int64
	failedReads *atomic.Uint64 // reads that met an error, of all views of the store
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

// Release implements core.View. The last one lets go of the tree's pages.
func (v *View) Release() {
	switch n := v.refs.Add(-1); {
	case n == 0:
		v.base.release()
	case n < 0:
		panic("kvstore: view released once too often")
	}
}

// Applied is the instance after which this is the state.
func (v *View) Applied() core.Instance { return v.applied }

// Chain is the apply chain after that instance.
func (v *View) Chain() Chain { return v.chain }

// KeyCount returns the number of keys. It looks up each unresolved entry of the memtables, so it
// may be slow after many sets.
func (v *View) KeyCount() (int, error) { return v.keyCount(func(int) bool { return true }) }

func (v *View) keyCount(reserve func(int) bool) (int, error) {
	if v.memtable.unresolved > LongWalk {
		reserve(Passing)
	}
	below, err := v.base.keyCount()
	if err != nil {
		return 0, v.countFailure(err)
	}
	net, err := v.memtable.netKeys(v.base.ascendingLookup())
	return below + net, v.countFailure(err)
}

// Get returns the value of key.
func (v *View) Get(key string) (value []byte, found bool, err error) {
	stored, found, err := v.find(key)
	if !found || err != nil {
		return nil, false, v.countFailure(err)
	}
	value, err = stored.Read()
	return value, err == nil, v.countFailure(err)
}

// find returns the value of key, without reading a large one.
func (v *View) find(key string) (stored tree.Value, found bool, err error) {
	return v.memtable.findOver(v.base, key)
}

// Exists reports whether key has a value.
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

// countFailure counts err as a failed read unless it is nil, and returns it.
func (v *View) countFailure(err error) error {
	if err != nil {
		v.failedReads.Add(1)
	}
	return err
}

// Ascend calls fn with the lowest limit entries within the bounds, ascending;
// limit < 0: with all of them. After an error fn saw the entries before it.
func (v *View) Ascend(first, last command.Bound, limit int, fn func(key string, value []byte)) error {
	var failed error
	err := ascend(v.memtable, v.base, first, last, limit, readingVisitor(fn, &failed))
	return v.countFailure(cmp.Or(err, failed))
}

// AscendWhile calls fn with the entries within the bounds, ascending, until fn returns false. It calls
// reserve as QueryWithin does; if that returns false, the error is ErrNotReserved.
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

// ErrNotReserved says that a walk has ended because its caller has no memory for more.
var ErrNotReserved = errors.New("kvstore: no memory for the next entry")

// Descend calls fn with the highest limit entries within the bounds, descending;
// limit < 0: with all of them. After an error fn saw the entries before it.
func (v *View) Descend(high, low command.Bound, limit int, fn func(key string, value []byte)) error {
	var failed error
	err := descend(v.memtable, v.base, high, low, limit, readingVisitor(fn, &failed))
	return v.countFailure(cmp.Or(err, failed))
}

// Scan reads all plain entries and returns their number and content digest. For the newest checkpoint
// Stats has both without a scan.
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

// Content is Scan's digest: it reads all entries. If it can't, it is zero.
func (v *View) Content() Digest {
	_, content, err := v.Scan()
	if err != nil {
		return Digest{}
	}
	return content
}

// Check reads all entries, and verifies their order and that KeyCount agrees with them.
func (v *View) Check() error {
	count := 0
	last := ""
	wrong := ""
	err := v.Ascend(command.Open(), command.Open(), -1, func(key string, _ []byte) {
		if count > 0 && key <= last && wrong == "" {
			wrong = fmt.Sprintf("key %q comes after %q", key, last)
		}
		count++
		last = key
	})
	if err != nil {
		return err
	}
	expected, err := v.KeyCount()
	switch {
	case err != nil:
		return err
	case wrong != "":
		return fmt.Errorf("kvstore: %s", wrong)
	case count != expected:
		return fmt.Errorf("kvstore: %d entries, %d expected", count, expected)
	}
	return nil
}
