package mvcc

// commit writes the buffered changes to space. It performs no reads, so it cannot fail partway.
func (s *state) commit(space Space, before Counters) {
	s.counters.Revision = s.revision()
	for index, c := range s.changes {
		s.writeCurrent(space, c)
		s.writeHistory(space, c, index)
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
	c := codec{data: make([]byte, 0, 48)}
	c.counters(&s.counters)
	space.Set(countersKey, c.data)
}

func (s *state) writeLeases(space Space) {
	s.leases.Scan(func(id int64, l *Lease) bool {
		writeLease(space, id, l)
		return true
	})
	s.writeOwners(space)
}

func (s *state) writeCurrent(space Space, c *change) {
	key := c.new.Key
	s.counters.Keys += c.addedKeys()
	if c.new.exists() {
		space.Set(currentPrefix+key, encodeVersion(c.new))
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
	kind := byte(eventDelete)
	add := func(key string, value []byte) {
		size := int64(len(key) + len(value))
		n.runBytes += size
		n.HistoryBytes += size
		space.Set(key, value)
	}
	if c.old.exists() {
		add(endedKey(n.runFirst, key, n.Revision), encodeVersion(c.old))
	}
	if c.new.exists() {
		kind = eventPut
	}
	add(eventKey(n.runFirst, n.Revision, index), append([]byte{kind}, key...))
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
