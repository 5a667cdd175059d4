package tlog

import "github.com/openvstorage/arakoon-go/core"

// cache keeps the most recent entries in memory, in consecutive slots ordered by instance. For each
// instance it stores only the entry with the highest ballot. The first slot in use is slots[head],
// which holds the instance base.
type cache struct {
	base  core.Instance
	slots []slot
	head  int
	bytes int64
	// evictedBallot is the highest ballot ever evicted, and evictedBelow is an exclusive upper
	// bound on the evicted instances. A new entry with a lower ballot and a lower instance does not
	// go into an empty slot, because the disk may hold a higher ballot for that instance.
	evictedBallot core.Ballot
	evictedBelow  core.Instance
}

// slot holds one cached entry. It is empty if Instance is 0.
type slot struct {
	core.Entry
	pos core.Position // log position that must be durable before the entry is evicted
}

// slotBytes is the approximate memory cost of a cached entry in bytes, excluding its value.
const slotBytes = 64

// maxGap is the maximum number of empty slots that adding one entry may create.
const maxGap = 1 << 16

func (c *cache) len() int { return len(c.slots) - c.head }

// add inserts e, unless the cache or the disk may hold a higher ballot for the same instance or e
// is more than maxGap instances below the cached range.
func (c *cache) add(e core.Entry, pos core.Position) {
	if c.rejects(e) {
		return // the entry can still be read with NextRead, which bypasses the cache
	}
	switch {
	case c.len() == 0:
		c.reset(e.Instance)
	case e.Instance > c.base+core.Instance(c.len())+maxGap:
		c.reset(e.Instance)
	case e.Instance < c.base:
		grown := make([]slot, int(c.base-e.Instance), int(c.base-e.Instance)+c.len())
		c.slots = append(grown, c.slots[c.head:]...)
		c.head = 0
		c.base = e.Instance
	}
	for c.base+core.Instance(c.len()) <= e.Instance {
		c.push(slot{})
	}
	s := &c.slots[c.head+int(e.Instance-c.base)]
	if s.Instance != 0 && e.Ballot.Less(s.Ballot) {
		return
	}
	c.bytes += slot{Entry: e}.cost() - s.cost()
	*s = slot{e, pos}
}

// rejects reports whether e must not be cached. This is the case if e is too far below the cached
// range, or if an evicted entry for the same instance may have a higher ballot.
func (c *cache) rejects(e core.Entry) bool {
	if _, ok := c.get(e.Instance); ok {
		return false
	}
	return e.Instance < c.base && c.base-e.Instance > maxGap || e.Instance < c.evictedBelow && e.Ballot.Less(c.evictedBallot)
}

// get returns the cached entry for instance i and whether it was found.
func (c *cache) get(i core.Instance) (core.Entry, bool) {
	if i < c.base || i >= c.base+core.Instance(c.len()) {
		return core.Entry{}, false
	}
	e := c.slots[c.head+int(i-c.base)].Entry
	return e, e.Instance != 0
}

// cost returns the number of bytes that the slot counts against the cache limit.
func (s slot) cost() int64 {
	if s.Instance == 0 {
		return 0
	}
	return slotBytes + int64(len(s.Value))
}

func (c *cache) reset(base core.Instance) {
	for _, s := range c.slots[c.head:] {
		c.evict(s)
	}
	clear(c.slots)
	c.slots = c.slots[:0]
	c.head = 0
	c.base = base
	c.bytes = 0
}

func (c *cache) evict(s slot) {
	if c.evictedBallot.Less(s.Ballot) {
		c.evictedBallot = s.Ballot
	}
	c.evictedBelow = max(c.evictedBelow, s.Instance+1)
	c.bytes -= s.cost()
}

// push appends a slot. If the slice is full and more than half of it is evicted slots, push
// compacts it instead of growing it.
func (c *cache) push(s slot) {
	if len(c.slots) == cap(c.slots) && c.head > len(c.slots)/2 {
		n := copy(c.slots, c.slots[c.head:])
		clear(c.slots[n:])
		c.slots = c.slots[:n]
		c.head = 0
	}
	c.slots = append(c.slots, s)
}

// trim evicts the oldest entries until the cache fits in limit bytes. It never evicts the last
// entry or an entry that is not yet durable.
func (c *cache) trim(limit int64, durable core.Position) {
	for c.canEvict(durable) && (c.bytes > limit || c.slots[c.head].Instance == 0) {
		c.evictOldest()
	}
}

func (c *cache) canEvict(durable core.Position) bool {
	return c.len() > 1 && c.slots[c.head].pos <= durable
}

// entries returns consecutive cached entries, as described for Log.Cached.
func (c *cache) entries(from, through core.Instance, maxBytes int) []core.Entry {
	if from < c.base || from >= c.base+core.Instance(c.len()) {
		return nil
	}
	var run []core.Entry
	bytes := 0
	for i := c.head + int(from-c.base); i < len(c.slots) && from <= through; i++ {
		s := &c.slots[i]
		bytes += len(s.Value)
		if s.Instance == 0 || len(run) > 0 && bytes > maxBytes || len(run) == core.MaxEntries {
			break
		}
		assert(s.Instance == from, "a slot of the cache holds only the entry of its own instance")
		run = append(run, s.Entry)
		from++
	}
	return run
}

// dropBelow evicts all entries with an instance below base.
func (c *cache) dropBelow(base core.Instance) {
	for c.len() > 0 && c.base < base {
		c.evictOldest()
	}
}

func (c *cache) evictOldest() {
	c.evict(c.slots[c.head])
	c.slots[c.head] = slot{}
	c.head++
	c.base++
}
