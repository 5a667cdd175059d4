package tree

import "sync/atomic"

// Cache is a page cache. It is safe for concurrent use and can be shared by several trees.
//
// The cache is 8-way set-associative, and the state of each slot is a single atomic word. A reader pins
// a page with a compare-and-swap on that word. Unpinned pages are evicted using the CLOCK (second
// chance) algorithm. Operations never block: if no slot is available, the reader uses a private
// buffer.
type Cache struct {
	// frames holds the memory of each slot, which is allocated when a page enters the slot. It is nil
	// if the slot has never been used, or its page has been discarded. It changes only while the slot is locked.
	//
	// A hash scatters the pages over the slots. If the frames were parts of one array, a thousand
	// pages would make all of it resident on a kernel that uses transparent huge pages.
	frames []*[PageSize]byte
	words  []atomic.Uint64
	// ckpts and crcs hold the checkpoint number and checksum of the page in each slot, which
	// identify its version. They are written only while the slot is locked, and read only while it
	// is pinned.
	ckpts  []uint64
	crcs   []uint32
	hands  []atomic.Uint32 // CLOCK hand of each set
	trees  atomic.Uint32
	counts [16]cacheCounter
}

// cacheCounter counts hits and misses. It is padded to a CPU cache line to avoid false sharing.
type cacheCounter struct {
	hits, misses atomic.Uint64
	_            [48]byte
}

// The state word of a cache slot contains, starting at the least significant bit: the pin count (16
// bits), the page number (32 bits, 0 if the slot is empty), the tree ID (14 bits), the used flag
// and the locked flag.
const (
	cacheWays   = 8
	pinMask     = 1<<16 - 1
	tagMask     = (1<<46 - 1) << 16
	usedBit     = 1 << 62
	lockedBit   = 1 << 63
	treeIDs     = 1 << 14
	defaultSize = 4 << 20
)

// CacheStats holds the cumulative statistics of a Cache.
type CacheStats struct {
	Hits, Misses uint64
	Bytes        int64 // capacity of the cache
}

// NewCache returns a cache with a capacity of approximately the given number of bytes. The minimum
// capacity is 32 KiB. An empty cache takes less than 1% of its capacity, and grows with each page.
func NewCache(bytes int64) *Cache {
	sets := max(bytes/(cacheWays*PageSize), 1)
	slots := sets * cacheWays
	return &Cache{
		frames: make([]*[PageSize]byte, slots), words: make([]atomic.Uint64, slots),
		ckpts: make([]uint64, slots), crcs: make([]uint32, slots), hands: make([]atomic.Uint32, sets),
	}
}

// Stats returns the cumulative statistics of the cache. It is safe for concurrent use.
func (c *Cache) Stats() CacheStats {
	s := CacheStats{Bytes: int64(len(c.words)) * PageSize}
	for i := range c.counts {
		s.Hits += c.counts[i].hits.Load()
		s.Misses += c.counts[i].misses.Load()
	}
	return s
}

// CacheMisses returns the cumulative number of misses of the cache that r reads through.
func (r *Root) CacheMisses() uint64 { return r.f.cache.Stats().Misses }

// newTree returns an ID that distinguishes the pages of one Tree from those of other trees that
// share the cache.
func (c *Cache) newTree() uint64 { return uint64(c.trees.Add(1)) % treeIDs }

// pin is a reference to a page that cannot be evicted until unpin is called.
type pin struct {
	buf  []byte
	slot int // cache slot, or -1 if buf is a private buffer
}

func tagOf(tree uint64, page uint32) uint64 { return (tree<<32 | uint64(page)) << 16 }

func (c *Cache) setOf(tag uint64) int {
	h := tag * 0x9e3779b97f4a7c15 >> 32
	return int(h * uint64(len(c.hands)) >> 32)
}

// slotBytes returns the frame of slot i, and allocates it if necessary. The caller must have locked the
// slot, or pinned it with find.
func (c *Cache) slotBytes(i int) []byte {
	if c.frames[i] == nil {
		c.frames[i] = new([PageSize]byte)
	}
	return c.frames[i][:]
}

// get pins and returns the page that r refers to, if it is cached.
func (c *Cache) get(tree uint64, r ref) (pin, bool) {
	i, counter := c.find(tree, r)
	if i < 0 {
		counter.misses.Add(1)
		return pin{}, false
	}
	counter.hits.Add(1)
	return pin{c.slotBytes(i), i}, true
}

// has reports whether the page that r refers to is cached. It counts only a miss, because the caller
// is expected to get the page afterwards.
func (c *Cache) has(tree uint64, r ref) bool {
	i, counter := c.find(tree, r)
	if i < 0 {
		counter.misses.Add(1)
	}
	c.unpin(pin{slot: i})
	return i >= 0
}

// find pins the page that r refers to and returns its slot, or -1 if the page is not cached. It also
// returns the counter for the page's set.
func (c *Cache) find(tree uint64, r ref) (int, *cacheCounter) {
	tag := tagOf(tree, r.page)
	set := c.setOf(tag)
	for i := set * cacheWays; i < (set+1)*cacheWays; i++ {
		if c.tryPin(i, tag) {
			if c.frames[i] != nil && c.ckpts[i] == r.ckpt && c.crcs[i] == r.crc {
				return i, &c.counts[set&15]
			}
			c.words[i].Add(^uint64(0)) // unpin, because the slot holds another version of the page
		}
	}
	return -1, &c.counts[set&15]
}

// tryPin pins slot i if it holds the page with the given tag.
func (c *Cache) tryPin(i int, tag uint64) bool {
	for {
		w := c.words[i].Load()
		if w&(tagMask|lockedBit) != tag || w&pinMask == pinMask {
			return false
		}
		if c.words[i].CompareAndSwap(w, (w+1)|usedBit) {
			return true
		}
	}
}

func (c *Cache) unpin(p pin) {
	if p.slot >= 0 {
		c.words[p.slot].Add(^uint64(0))
	}
}

// lock evicts a page to make space for the page that r refers to, and returns the locked slot. It
// returns -1 if no slot can be evicted. It prefers a slot that holds another version of the same
// page.
func (c *Cache) lock(tree uint64, r ref) int {
	tag := tagOf(tree, r.page)
	set := c.setOf(tag)
	for i := set * cacheWays; i < (set+1)*cacheWays; i++ {
		w := c.words[i].Load()
		if w&(tagMask|lockedBit|pinMask) == tag && c.words[i].CompareAndSwap(w, lockedBit) {
			return i
		}
	}
	for range 2 * cacheWays {
		i := set*cacheWays + int(c.hands[set].Add(1)%cacheWays)
		w := c.words[i].Load()
		switch {
		case w&(lockedBit|pinMask) != 0:
		case w&usedBit != 0:
			c.words[i].CompareAndSwap(w, w&^usedBit)
		case c.words[i].CompareAndSwap(w, lockedBit):
			return i
		}
	}
	return -1
}

// publish unlocks slot i and makes its page visible to readers, with the given initial pin count.
func (c *Cache) publish(i int, tree uint64, r ref, pins uint64) {
	c.ckpts[i] = r.ckpt
	c.crcs[i] = r.crc
	c.words[i].Store(tagOf(tree, r.page) | pins)
}

// drop unlocks slot i and marks it as empty.
func (c *Cache) drop(i int) { c.words[i].Store(0) }

// discard frees the frames of the unpinned earlier versions of a page that checkpoint ckpt overwrites.
// Obsolete pages would otherwise stay until the cache is full, so that a small working set would take as
// much memory as the file.
func (c *Cache) discard(tree uint64, page uint32, ckpt uint64) {
	tag := tagOf(tree, page)
	set := c.setOf(tag)
	for i := set * cacheWays; i < (set+1)*cacheWays; i++ {
		w := c.words[i].Load()
		if w&(tagMask|lockedBit|pinMask) == tag && c.words[i].CompareAndSwap(w, lockedBit) {
			if c.ckpts[i] != ckpt {
				c.frames[i] = nil
			}
			c.words[i].Store(w) // the next version of the page takes this slot
		}
	}
}

// offer copies a newly written page into the cache, if a slot is available.
func (c *Cache) offer(tree uint64, r ref, buf []byte) {
	if i := c.lock(tree, r); i >= 0 {
		copy(c.slotBytes(i), buf)
		c.publish(i, tree, r, 0)
	}
}
