package kvstore

import (
	"maps"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// Apply executes updates one after the other, so each read from the file delays all later updates.
// ReadAhead therefore performs the reads of many updates in parallel beforehand. It only fills caches
// and ignores errors. Apply repeats a read that has failed, if it needs the result.
const (
	// readAheadKeys is the number of lookups after which ReadAhead takes no further instance, so that
	// the leaves are still cached when they are needed.
	readAheadKeys = 1024
	// readAheadBytes limits the values that ReadAhead keeps in memory for one key space.
	readAheadBytes = 4 << 20
)

// ReadAhead implements core.Applier. It returns at once if nothing has been read from the file
// since the previous call, because decoding the updates twice would then only cost time.
func (s *Store) ReadAhead(entries []core.Entry) (covered int) {
	b := s.base.acquire()
	defer b.release()
	native := &s.txn.mutable
	active := native.preloaded.reset()
	if s.mvcc != nil {
		active = s.mvcc.mutable.preloaded.reset() || active
	}
	if b.root == nil {
		return len(entries)
	}
	misses := b.root.CacheMisses()
	active = active || misses != s.cacheMisses
	s.cacheMisses = misses
	if !active {
		return len(entries)
	}
	l := lookups{native: lookupSet{}, mvcc: lookupSet{}}
	for ; covered < len(entries) && len(l.native)+len(l.mvcc) < rare.Limit(s.opts.Rare, rare.ReadAhead, readAheadKeys); covered++ {
		l.addBatch(entries[covered].Value)
	}
	native.preload(b, l.native, false)
	if s.mvcc != nil {
		s.mvcc.mutable.preload(b.second(), l.mvcc, true)
	}
	return covered
}

// lookupSet holds the keys that updates will look up, and for each whether they need its value.
type lookupSet map[string]bool

func (s lookupSet) add(key string, needsValue bool) { s[key] = s[key] || needsValue }

type lookups struct{ native, mvcc lookupSet }

func (l *lookups) addBatch(v core.Value) {
	updates, err := v.Updates()
	if !v.IsBatch() || err != nil {
		return
	}
	for _, encoded := range updates {
		if u, err := command.Decode(encoded); err == nil {
			l.add(u)
		}
	}
}

func (l *lookups) add(update command.Update) {
	switch u := update.(type) {
	case command.UpdateAs:
		l.add(u.Update)
	case command.Sequence:
		for _, step := range u.Updates {
			l.add(step)
		}
	case command.Delete:
		l.native.add(u.Key, false)
	case command.AssertExists:
		l.native.add(u.Key, false)
	case command.Replace:
		l.native.add(u.Key, false)
	case command.Confirm:
		l.native.add(u.Key, true)
	case command.Assert:
		l.native.add(u.Key, u.Value.Some)
	case command.TestAndSet:
		l.native.add(u.Key, u.Expected.Some)
	case command.MVCCUpdate:
		if request, err := mvcc.Decode(u.Request); err == nil {
			mvcc.EachLookup(request, l.mvcc.add)
		}
	default: // a Set looks nothing up, and the keys of other updates are not known in advance
	}
}

// preload loads the leaves and values that the lookups will need from the tree of b. If needsHeads is
// true, every lookup needs at least the head of its value.
func (m *mutableMemtable) preload(b *base, wanted lookupSet, needsHeads bool) {
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(wanted)), func(key string) bool {
		_, inMutable := m.entries.Get(key)
		_, inImmutable := b.immutable.visibility(key)
		return inMutable || inImmutable
	})
	if len(keys) < 2 {
		return
	}
	b.root.Prefetch(keys)
	var valueKeys []string
	var values []tree.Value
	left := readAheadBytes
	for _, key := range keys {
		if !wanted[key] && !needsHeads {
			continue
		}
		v, _, _ := b.root.Find(key)
		if v.InFile() && v.Len() <= left && (wanted[key] || loadsWithHead(&v)) {
			left -= v.Len()
			valueKeys = append(valueKeys, key)
			values = append(values, v)
		}
	}
	if len(values) == 0 || tree.ReadValues(values) != nil {
		return
	}
	m.preloaded.root = b.root
	m.preloaded.values = make(map[string][]byte, len(values))
	for i, key := range valueKeys {
		m.preloaded.values[key], _ = values[i].Read() // cannot fail, because the value is loaded
	}
}

// preloadedValues holds the values that ReadAhead has loaded from one tree.
type preloadedValues struct {
	root   *tree.Root // used only for comparison, and therefore not retained
	values map[string][]byte
	needed bool // whether an update has asked for a value from the file since the last reset
}

// reset drops the values, and reports whether updates have needed any value from the file.
func (p *preloadedValues) reset() (needed bool) {
	needed = p.needed
	*p = preloadedValues{}
	return needed
}

// substitute replaces v, which is the value of key over b, with the preloaded bytes if there are any.
// They are valid only for the tree that they came from, because a checkpoint may have changed the key.
func (p *preloadedValues) substitute(b *base, key string, v *tree.Value) {
	if !v.InFile() || b.root != p.root {
		return
	}
	if value, found := p.values[key]; found {
		*v = tree.ValueOf(value)
		p.needed = true
	}
}
