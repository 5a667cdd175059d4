package mvcc

func (s *state) txn(t Txn) Result {
	result := Result{Succeeded: true}
	operations := t.Then
	for _, c := range t.If {
		if !s.holds(c) {
			result.Succeeded = false
			operations = t.Else
			break
		}
	}
	for _, operation := range operations {
		result.Results = append(result.Results, s.perform(operation))
	}
	return result
}

// holds evaluates a comparison against the state before the request.
func (s *state) holds(c Compare) bool {
	holds := c.Field != FieldValue && c.holdsFor(Entry{})
	s.scanStored(c.Span, func(e Entry) bool {
		holds = c.holdsFor(e)
		return holds
	})
	return holds
}

func (c Compare) holdsFor(e Entry) bool {
	operand := Entry{Value: c.Value, CreateRevision: c.Number, ModRevision: c.Number, Version: c.Number, Lease: c.Number}
	switch order := compareField(c.Field, e, operand); c.Relation {
	case Equal:
		return order == 0
	case Greater:
		return order > 0
	case Less:
		return order < 0
	default:
		return order != 0
	}
}

// put executes a Put. If the request has already modified the key, validation guarantees that it
// has deleted the key.
func (s *state) put(p Put) (result Result) {
	if p.Lease != 0 {
		s.needLease(p.Lease)
	}
	old := s.load(p.Key, currentPrefix+p.Key).clone()
	if _, deleted := s.changed.Get(p.Key); deleted {
		old = Entry{Key: p.Key}
	}
	s.refuse(refuseIf(old.Version == maxVersion && !s.legacy, ErrVersionLimit))
	revision := s.counters.Revision + 1
	e := Entry{Key: p.Key, Value: p.Value, CreateRevision: old.CreateRevision, ModRevision: revision, Version: old.Version + 1, Lease: p.Lease}
	if !old.exists() {
		e.CreateRevision = revision
		s.refuse(refuseIf(p.IgnoreValue || p.IgnoreLease, ErrKeyNotFound))
	}
	if p.IgnoreValue {
		e.Value = old.Value
	}
	if p.IgnoreLease {
		e.Lease = old.Lease
	}
	s.record(old, e)
	s.moveBetweenLeases(old, e)
	if p.Previous && old.exists() && s.reserve(old.size()) {
		result.Entries = []Entry{old}
	}
	return result
}

func (s *state) deleteRange(d DeleteRange) (result Result) {
	first := len(s.changes)
	s.scan(d.Span, func(e Entry) bool { return s.record(e.clone(), Entry{Key: e.Key}) })
	for _, c := range s.changes[first:] {
		s.moveBetweenLeases(c.old, c.new)
		result.Count++
		if d.Previous && s.reserve(c.old.size()) {
			result.Entries = append(result.Entries, c.old)
		}
	}
	return result
}

// record buffers a change and reports whether the request may continue. It retains both values
// without copying them.
func (s *state) record(old, new Entry) bool {
	s.changeBytes += old.bytes() + int64(len(new.Value))
	s.refuse(refuseIf(len(s.changes) >= MaxChanges || s.changeBytes > MaxChangeBytes, ErrTooMuchWork))
	if s.refusal != 0 {
		return false
	}
	c := &change{old, new}
	s.changes = append(s.changes, c)
	if deletion, again := s.changed.Set(new.Key, c); again {
		s.changed.Set(new.Key, &change{deletion.old, new})
	}
	return true
}
