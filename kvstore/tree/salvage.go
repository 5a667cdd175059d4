package tree

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// OpenReadOnly opens one checkpoint of a store file that may be damaged. It never writes, and it
// does not read the free list. If older is true, it opens the checkpoint before the newest one, and
// returns disk.ErrNotExist if the file has only one. The caller must not begin a checkpoint.
func OpenReadOnly(d disk.Disk, path string, older bool, cache *Cache) (*Tree, error) {
	o, err := inspect(d, path)
	if err != nil {
		return nil, err
	}
	m := *o.m
	if older {
		m = o.slots[1-newestOf(&o.slots)]
	}
	if older && (m.ckpt == 0 || m.ckpt == o.m.ckpt) {
		return nil, errors.Join(fmt.Errorf("tree: %s has only one checkpoint: %w", path, disk.ErrNotExist), o.file.Close())
	}
	if cache == nil {
		cache = NewCache(defaultSize)
	}
	t := &Tree{d: d, file: o.file, f: newCachingReader(o.file, cache), slots: [2]metaPage{m}, size: o.size,
		freeList: &freeList{}, fatalErr: errors.New("the file is open for reading only")}
	if err := t.newest().readStateBlob(t.f); err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", path, err), o.file.Close())
	}
	t.publishRoot()
	return t, nil
}

// Hole is a key range that cannot be read.
type Hole struct {
	Range
	// Keys is the number of entries in the unreadable pages. Some of them may be outside Range.
	Keys uint64
}

// Single reports whether the range consists of the key Lo alone.
func (r Range) Single() bool { return r.Hi == Below(r.Lo+"\x00") }

// Contains reports whether key is in the range.
func (r Range) Contains(key string) bool { return key >= r.Lo && r.Hi.contains(key) }

// intersect returns the keys that are in both ranges, and reports whether there can be any.
func (r Range) intersect(other Range) (Range, bool) {
	r.Lo = max(r.Lo, other.Lo)
	if other.Hi.Some && r.Hi.contains(other.Hi.Key) {
		r.Hi = other.Hi
	}
	return r, r.Hi.contains(r.Lo)
}

// Salvage visits the range within in key order. It calls entry for each readable entry and hole for
// each part that is corrupt or unreadable, and stops at the first error from either. The value is
// valid only during the call. Salvage reads no pages outside the range.
func (r *Root) Salvage(within Range, entry func(key string, value []byte) error, hole func(Hole) error) error {
	if r.meta.height == 0 {
		return nil
	}
	s := salvager{f: r.f, within: within, entry: entry, hole: hole, pages: make([]byte, r.meta.height*PageSize)}
	return s.subtree(r.meta.root, r.meta.height-1, Range{})
}

type salvager struct {
	f      *pageReader
	within Range
	entry  func(key string, value []byte) error
	hole   func(Hole) error
	pages  []byte // one buffer per level
}

// subtree visits the subtree at ptr, whose keys are in covers.
func (s *salvager) subtree(ptr pointer, level int, covers Range) error {
	if _, some := covers.intersect(s.within); !some {
		return nil
	}
	page := s.pages[level*PageSize:][:PageSize]
	if err := s.f.read(page, ptr.ref, nodeKind(level), level); err != nil {
		return s.unreadable(err, covers, ptr.keys)
	}
	if level == 0 {
		return s.leaf(page, covers)
	}
	return s.branch(page, level, covers)
}

// branch visits the children of a branch page. If the rest of a long separator is unreadable, the
// children on both sides of it form one hole, because their key ranges are unknown.
func (s *salvager) branch(page []byte, level int, covers Range) error {
	n := pageCount(page)
	for first := 0; first < n; {
		part := covers
		keys := branchChild(page, first).ptr.keys
		var separatorErr error
		end := first + 1
		for ; end < n; end++ {
			c := branchChild(page, end)
			key, err := s.f.fullKey(c.key, c.keyLen, c.blob)
			if err == nil {
				part.Hi = Below(string(key))
				break
			}
			separatorErr = err
			keys += c.ptr.keys
		}
		var err error
		if separatorErr != nil {
			err = s.unreadable(separatorErr, part, keys)
		} else {
			err = s.subtree(branchChild(page, first).ptr, level-1, part)
		}
		if err != nil {
			return err
		}
		covers.Lo = part.Hi.Key
		first = end
	}
	return nil
}

func (s *salvager) leaf(page []byte, covers Range) error {
	var keyErr error // set while the keys since covers.Lo are unreadable
	lost := uint64(0)
	for i := range pageCount(page) {
		e := leafEntry(page, i)
		full, err := s.f.fullKey(e.key, e.keyLen, e.blob)
		if err != nil {
			keyErr = err
			lost++
			continue
		}
		key := string(full)
		if keyErr != nil {
			if err := s.unreadable(keyErr, Range{covers.Lo, Below(key)}, lost); err != nil {
				return err
			}
			keyErr = nil
			lost = 0
		}
		if i+1 < pageCount(page) && leafEntry(page, i+1).keyLen > maxInlineKey {
			covers.Lo = key + "\x00"
		}
		if err := s.value(key, &e); err != nil {
			return err
		}
	}
	if keyErr != nil {
		return s.unreadable(keyErr, covers, lost)
	}
	return nil
}

func (s *salvager) value(key string, e *entry) error {
	if !s.within.Contains(key) {
		return nil
	}
	if e.form == formInline {
		return s.entry(key, e.value)
	}
	value, err := s.f.value(e)
	if err != nil {
		return s.unreadable(err, Range{key, Below(key + "\x00")}, 1)
	}
	return s.entry(key, value)
}

// unreadable reports a hole if err indicates damage, and returns err otherwise.
func (s *salvager) unreadable(err error, r Range, keys uint64) error {
	if !IsUnreadable(err) {
		return err
	}
	r, some := r.intersect(s.within)
	if !some {
		return nil
	}
	return s.hole(Hole{r, keys})
}

// IsUnreadable reports whether err means that part of a store file is corrupt or that the device
// cannot read it.
func IsUnreadable(err error) bool { return errors.Is(err, ErrDamaged) || errors.Is(err, disk.ErrIO) }

// Totals returns the key counts and digests of the entries that have been added to both trees.
func (b *Builder) Totals() (first, second Totals) {
	current := b.builder.added
	digestOf := digestFunc(b.builder.inSecond)
	for _, e := range b.waiting {
		digest, _ := digestOf(nil, e.Key, e.Value)
		current = Totals{current.Keys + 1, current.Sum.Add(digest)}
	}
	if b.builder.inSecond {
		return b.firstTotals, current
	}
	return current, Totals{}
}
