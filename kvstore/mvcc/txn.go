package mvcc

import "github.com/openvstorage/arakoon-go/core/rare"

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
	s.scanStored(c.Span, func(v version) bool {
		holds = s.holdsForVersion(c, v)
		return holds
	})
	return holds
}

// holdsForVersion is like Compare.holdsFor. It loads the value only if the result depends on it.
func (s *state) holdsForVersion(c Compare, v version) bool {
	switch {
	case c.Field != FieldValue:
		return c.holdsFor(v.Entry)
	case v.valueLen != len(c.Value) && (c.Relation == Equal || c.Relation == NotEqual):
		return c.Relation == NotEqual
	default:
		return c.holdsFor(s.withValue(v).Entry)
	}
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
	old := s.load(p.Key, currentPrefix+p.Key)
	if s.deletes {
		if _, deleted := s.netChanges().Get(p.Key); deleted {
			old = versionOf(Entry{Key: p.Key})
		}
	}
	s.refuse(refuseIf(old.Version == maxVersion, ErrVersionLimit))
	revision := s.counters.Revision + 1
	e := Entry{Key: p.Key, Value: p.Value, CreateRevision: old.CreateRevision, ModRevision: revision, Version: old.Version + 1, Lease: p.Lease}
	if !old.exists() {
		e.CreateRevision = revision
		s.refuse(refuseIf(p.IgnoreValue || p.IgnoreLease, ErrKeyNotFound))
	}
	if p.IgnoreValue {
		old = s.withValue(old)
		e.Value = old.Value
	}
	if p.IgnoreLease {
		e.Lease = old.Lease
	}
	s.record(old, e)
	s.moveBetweenLeases(&old, e)
	if p.Previous && old.exists() && s.reserve(old.size()) {
		result.Entries = s.entries([]version{old})
	}
	return result
}

func (s *state) deleteRange(d DeleteRange) (result Result) {
	first := len(s.changes)
	var previous []version
	previousBudget := s.resultBudget
	s.scan(d.Span, func(v version) bool {
		previousBudget -= v.size()
		if d.Previous && previousBudget >= 0 {
			previous = append(previous, v)
		}
		return s.record(v, Entry{Key: v.Key})
	})
	for _, c := range s.changes[first:] {
		s.moveBetweenLeases(&c.old, c.new)
		result.Count++
		if d.Previous {
			s.reserve(c.old.size())
		}
	}
	result.Entries = s.entries(previous)
	return result
}

// record buffers a change and reports whether the request may continue. It retains the new value
// without copying it. The old value does not count against MaxChangeBytes.
func (s *state) record(old version, new Entry) bool {
	s.changeBytes += old.bytes() + int64(len(new.Value))
	s.oldBytes += int64(old.valueLen)
	s.refuse(refuseIf(len(s.changes) >= MaxChanges || s.changeBytes-s.oldBytes > MaxChangeBytes, ErrTooMuchWork))
	if s.refusal != 0 {
		return false
	}
	c := s.spareChange
	s.spareChange = nil
	if c == nil {
		c = &change{}
	}
	c.old = old
	c.new = new
	c.rewrite = old.recordLen <= MaxPlainBytes && s.rewrittenBytes < s.limit(rare.RewrittenBytes, maxRewrittenBytes)
	if c.rewrite {
		s.rewrittenBytes += old.recordLen
	} else {
		c.old.forgetValue()
	}
	s.changes = append(s.changes, c)
	s.deletes = s.deletes || !new.exists()
	return true
}
