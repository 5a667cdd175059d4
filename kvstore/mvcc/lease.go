package mvcc

// lease looks up a lease by ID, taking the request's uncommitted changes into account.
func (s *state) lease(id int64) (Lease, bool) {
	if l, changed := s.leases[id]; changed && l != nil {
		return *l, true
	} else if changed {
		return Lease{}, false
	}
	if stored, found := s.get(leaseKey(id)); found {
		return s.parseLease(stored), true
	}
	return Lease{}, false
}

func (s *state) parseLease(stored []byte) (l Lease) {
	c := codec{data: stored, reading: true}
	c.lease(&l)
	s.expect(c.done())
	return l
}

func (s *state) needLease(id int64) Lease {
	l, found := s.lease(id)
	s.refuse(refuseIf(!found, ErrLeaseNotFound))
	return l
}

func (s *state) tick(clock int64) { s.counters.Clock = max(s.counters.Clock, clock) }

func (s *state) grant(g Grant, owner string) Lease {
	s.tick(g.Clock)
	s.counters.Grants++
	s.counters.Leases++
	l := Lease{ID: g.ID, Serial: s.counters.Grants, TTL: max(g.TTL, MinTTL), GrantedAt: s.counters.Clock, Owner: owner}
	if g.ID != 0 {
		_, taken := s.lease(g.ID)
		s.refuse(refuseIf(taken, ErrLeaseExists))
	}
	s.refuse(refuseIf(s.counters.Leases > MaxLeases, ErrTooManyLeases))
	// The search for an ID must follow every reason for a refusal. A refused grant does not use up
	// its serial number, so a client that has occupied the candidates could repeat a long search.
	if g.ID == 0 {
		l.ID = s.freeLeaseID(l.Serial)
	}
	setIn(&s.leases, l.ID, &l)
	s.addToOwner(owner, 1)
	return l
}

// freeLeaseID derives an unused lease ID from a serial number and the seed. With one seed, different
// serial numbers yield different IDs. The IDs are large, so they are unlikely to collide with IDs
// chosen by clients, and they fill the 16 hexadecimal digits that etcd tools print.
func (s *state) freeLeaseID(serial int64) int64 {
	// Multiplication by an odd number modulo a power of two is a permutation, so the IDs are
	// distinct.
	const odd, top = 0x9e3779b97f4a7c15, 1 << 62
	first := uint64(serial)
	if s.leaseSeed != nil {
		first += uint64(s.leaseSeed()) << 30 // the upper 32 of the 62 bits
	}
	for n := first; ; n += 1 << 44 {
		id := int64(top | n*odd%top)
		if _, taken := s.lease(id); !taken {
			return id
		}
	}
}

func (s *state) renew(ref LeaseRef) Lease {
	l := s.needLease(ref.ID)
	s.refuse(refuseIf(l.Ref() != ref, ErrLeaseNotFound))
	l.Renewed = true
	setIn(&s.leases, l.ID, &l)
	return l
}

// moveBetweenLeases updates the key and byte counts of the affected leases when old is replaced by
// new.
func (s *state) moveBetweenLeases(old *version, new Entry) {
	s.addToLease(old.Lease, -1, -old.bytes())
	s.addToLease(new.Lease, 1, new.bytes())
}

func (s *state) addToLease(id, keys, bytes int64) {
	if id == 0 {
		return
	}
	l, found := s.lease(id)
	s.expect(found)
	l.Keys += keys
	l.Bytes += bytes
	s.refuse(refuseIf(l.Keys > MaxLeaseKeys || l.Bytes > MaxLeaseBytes, ErrLeaseFull))
	setIn(&s.leases, id, &l)
}

// endLease deletes a lease and its attached keys, in key order.
func (s *state) endLease(l Lease) Lease {
	for _, key := range s.keysOfLease(l.ID) {
		old := s.load(key, currentPrefix+key)
		if old.Lease != l.ID {
			// A restored backup can list a key that no longer exists (see "Old layout" in DESIGN.md).
			s.staleAttachments = append(s.staleAttachments, attachedTo(l.ID)+key)
			continue
		}
		s.record(old, Entry{Key: key})
	}
	s.counters.Leases--
	setIn(&s.leases, l.ID, nil)
	s.addToOwner(l.Owner, -1)
	return l
}

func (s *state) expire(refs []LeaseRef) (ended []Lease) {
	for _, ref := range refs {
		l, found := s.lease(ref.ID)
		if !found || l.Ref() != ref {
			continue
		}
		if int64(len(s.changes))+l.Keys > MaxLeaseKeys || s.changeBytes+l.Bytes > MaxLeaseBytes {
			break
		}
		ended = append(ended, s.endLease(l))
	}
	return ended
}

func (s *state) keysOfLease(id int64) (keys []string) {
	prefix := attachedTo(id)
	s.ascend(prefix, prefixEnd(prefix), func(key string, _ []byte) bool {
		keys = append(keys, key[len(prefix):])
		return true
	})
	return keys
}

func (s *state) getLease(q GetLease) Result {
	result := Result{Leases: []Lease{s.needLease(q.ID)}}
	if !q.Keys {
		return result
	}
	prefix := attachedTo(q.ID)
	s.ascend(prefix, prefixEnd(prefix), func(key string, _ []byte) bool {
		e := Entry{Key: key[len(prefix):]}
		result.Entries = append(result.Entries, e)
		return s.hold(&version{Entry: e})
	})
	return result
}

func (s *state) eachLease(visit func(Lease) bool) {
	s.ascend(leasePrefix, prefixEnd(leasePrefix), func(_ string, stored []byte) bool { return visit(s.parseLease(stored)) })
}

func (s *state) listLeases() (all []Lease) {
	s.eachLease(func(l Lease) bool {
		all = append(all, l)
		return s.hold(&version{Entry: Entry{Key: l.Owner}})
	})
	return all
}
