package mvcc

import (
	"maps"
	"slices"
)

// commit writes the buffered changes to space. It performs no reads, so it cannot fail partway.
func (s *state) commit(space Space, before Counters) {
	s.counters.Revision = s.revision()
	for index, c := range s.changes {
		s.writeHistory(space, c, index) // first, because it may refer to the current version
		s.writeCurrent(space, c)
	}
	for _, key := range s.staleAttachments {
		space.Delete(key)
	}
	s.writeLeases(space)
	s.writeRuns(space, before)
	if s.counters != before {
		s.writeCounters(space)
	}
}

func (s *state) writeCounters(space Space) {
	c := codec{data: s.buffer(64)}
	c.counters(&s.counters)
	space.Set(countersKey, c.data)
}

func (s *state) writeLeases(space Space) {
	for _, id := range slices.Sorted(maps.Keys(s.leases)) {
		writeLease(space, id, s.leases[id])
	}
	s.writeOwners(space)
}

func (s *state) writeCurrent(space Space, c *change) {
	key := c.new.Key
	s.counters.Keys += c.addedKeys()
	if c.new.exists() {
		space.SetKnown(currentPrefix+key, s.encodeVersion(c.new), c.old.exists())
	} else {
		space.Delete(currentPrefix + key)
	}
	if c.old.Lease != c.new.Lease && c.old.Lease != 0 {
		space.Delete(attachedTo(c.old.Lease) + key)
	}
	if c.old.Lease != c.new.Lease && c.new.Lease != 0 {
		space.Set(attachedTo(c.new.Lease)+key, []byte{})
	}
}

// writeHistory stores the event for a change, together with the previous version of the key. Both
// go into the same history segment, so that compaction deletes them together.
func (s *state) writeHistory(space Space, c *change, index int) {
	n := &s.counters
	key := c.new.Key
	if n.indexedFrom == 0 {
		n.indexedFrom = n.Revision
	}
	kind := byte(eventPut)
	versionBytes := s.writeOldVersion(space, c)
	switch {
	case !c.new.exists():
		kind = eventDelete
		versionBytes += insert(space, deletedPrefix(n.runFirst)+escape(key)+number(n.Revision), []byte{})
	case !c.old.exists():
		kind = eventCreate
		versionBytes += insert(space, createdPrefix(n.runFirst)+escape(key)+number(n.Revision), []byte{})
	}
	event := append(append(s.buffer(1+len(key)), kind), key...)
	eventBytes := insert(space, eventKey(n.runFirst, n.Revision, index), event)
	n.runBytes += versionBytes + eventBytes
	n.HistoryBytes += versionBytes + eventBytes
	n.runVersionBytes += versionBytes
}

// writeOldVersion stores the version that c supersedes, if there is one, and returns its size.
func (s *state) writeOldVersion(space Space, c *change) int64 {
	if !c.old.exists() {
		return 0
	}
	ended := endedKey(s.counters.runFirst, c.old.Key, s.counters.Revision)
	if c.rewrite {
		return insert(space, ended, s.encodeVersion(c.old.Entry))
	}
	space.Copy(ended, Source{Key: currentPrefix + c.old.Key, Len: c.old.recordLen, Split: c.old.split})
	return int64(len(ended) + c.old.recordLen)
}

// insert stores a record that does not exist yet, and returns its size.
func insert(space Space, key string, value []byte) int64 {
	space.SetKnown(key, value, false)
	return int64(len(key) + len(value))
}

func writeLease(space Space, id int64, l *Lease) {
	if l == nil {
		space.Delete(leaseKey(id))
		return
	}
	var c codec
	c.lease(l)
	space.Set(leaseKey(id), c.data)
}
