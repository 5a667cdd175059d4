package mvcc

import (
	"maps"
	"slices"
)

// commit writes the buffered changes to space. It performs no reads, so it cannot fail partway.
//
// It writes one type of record for all changes before the next type. The changes of a range deletion are
// sorted, so each record then lands next to the previous one, which is much faster in an ordered map.
func (s *state) commit(space Space, before Counters) {
	s.counters.Revision = s.revision()
	if len(s.changes) > 0 {
		s.writeHistory(space) // first, because it may refer to the current versions
		s.writeCurrent(space)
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

// writeCurrent stores the new versions of the changed keys, and updates the index of keys by lease.
func (s *state) writeCurrent(space Space) {
	for _, c := range s.changes {
		s.counters.Keys += c.addedKeys()
		if c.new.exists() {
			space.SetKnown(currentPrefix+c.new.Key, s.encodeVersion(c.new), c.old.exists())
		} else {
			space.DeleteKnown(s.mapKey(currentPrefix, c.new.Key))
		}
	}
	for _, c := range s.changes {
		if c.old.Lease != c.new.Lease && c.old.Lease != 0 {
			space.DeleteKnown(s.mapKey(attachedTo(c.old.Lease), c.new.Key))
		}
		if c.old.Lease != c.new.Lease && c.new.Lease != 0 {
			space.Set(attachedTo(c.new.Lease)+c.new.Key, []byte{})
		}
	}
}

// writeHistory stores the event for each change, together with the previous version of the key. Both
// go into the same history segment, so that compaction deletes them together.
func (s *state) writeHistory(space Space) {
	n := &s.counters
	if n.indexedFrom == 0 {
		n.indexedFrom = n.Revision
	}
	var versionBytes, eventBytes int64
	for _, c := range s.changes {
		versionBytes += s.writeOldVersion(space, c)
	}
	for index, c := range s.changes {
		event := append(append(s.buffer(1+len(c.new.Key)), c.eventKind()), c.new.Key...)
		eventBytes += insert(space, s.mapKey(eventsPrefix(n.runFirst), number(n.Revision), number(int64(index))), event)
	}
	for _, c := range s.changes {
		switch c.eventKind() {
		case eventDelete:
			versionBytes += insert(space, s.historyKey(deletedPrefix(n.runFirst), c), []byte{})
		case eventCreate:
			versionBytes += insert(space, s.historyKey(createdPrefix(n.runFirst), c), []byte{})
		}
	}
	n.runBytes += versionBytes + eventBytes
	n.HistoryBytes += versionBytes + eventBytes
	n.runVersionBytes += versionBytes
}

// mapKey concatenates parts without allocating. The result is valid until the next call.
func (s *state) mapKey(parts ...string) []byte {
	s.keyScratch = s.keyScratch[:0]
	for _, part := range parts {
		s.keyScratch = append(s.keyScratch, part...)
	}
	return s.keyScratch
}

// historyKey is like mapKey for a record of c that is sorted by key and revision (see endedKey).
func (s *state) historyKey(prefix string, c *change) []byte {
	return s.mapKey(prefix, escapeZeros(c.new.Key), keyEnd, number(s.counters.Revision))
}

func (c *change) eventKind() byte {
	switch {
	case !c.new.exists():
		return eventDelete
	case !c.old.exists():
		return eventCreate
	default:
		return eventPut
	}
}

// writeOldVersion stores the version that c supersedes, if there is one, and returns its size.
func (s *state) writeOldVersion(space Space, c *change) int64 {
	if !c.old.exists() {
		return 0
	}
	ended := s.historyKey(endedPrefix(s.counters.runFirst), c)
	if c.rewrite {
		return insert(space, ended, s.encodeVersion(c.old.Entry))
	}
	space.Copy(ended, Source{Key: currentPrefix + c.old.Key, Len: c.old.recordLen, Split: c.old.split})
	return int64(len(ended) + c.old.recordLen)
}

// insert stores a record that does not exist yet, and returns its size.
func insert(space Space, key, value []byte) int64 {
	space.Insert(key, value)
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
