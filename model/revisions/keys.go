package revisions

import (
	"cmp"
	"maps"
	"slices"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// where returns the entries that satisfy keep, in ascending key order.
func (st state) where(keep func(mvcc.Entry) bool) (entries []mvcc.Entry) {
	for _, key := range slices.Sorted(maps.Keys(st)) { // sorted for a deterministic order
		if keep(st[key]) {
			entries = append(entries, st[key])
		}
	}
	return entries
}

func (st state) in(span mvcc.Span) []mvcc.Entry {
	return st.where(func(e mvcc.Entry) bool { return covers(span, e.Key) })
}

func covers(span mvcc.Span, key string) bool {
	switch span.End {
	case "":
		return key == span.Key
	case "\x00":
		return key >= span.Key
	default:
		return span.Key <= key && key < span.End
	}
}

func (s *step) put(p mvcc.Put) (result mvcc.Result) {
	s.require(p.Lease == 0 || s.leases[p.Lease].ID != 0, mvcc.ErrLeaseNotFound)
	old, had := s.keys[p.Key]
	s.require(had || !p.IgnoreValue && !p.IgnoreLease, mvcc.ErrKeyNotFound)
	e := old
	revision := s.before.Revision() + 1
	e.Key = p.Key
	e.CreateRevision = cmp.Or(old.CreateRevision, revision)
	e.ModRevision = revision
	e.Version = old.Version + 1
	if !p.IgnoreValue {
		e.Value = p.Value
	}
	if !p.IgnoreLease {
		e.Lease = p.Lease
	}
	s.keys[p.Key] = e
	s.events = append(s.events, mvcc.Event{Entry: e, Previous: old})
	if p.Previous && had {
		result.Entries = []mvcc.Entry{old}
	}
	return result
}

func (s *step) deleteRange(d mvcc.DeleteRange) mvcc.Result {
	gone := s.keys.in(d.Span)
	s.remove(gone)
	if d.Previous {
		return mvcc.Result{Count: int64(len(gone)), Entries: gone}
	}
	return mvcc.Result{Count: int64(len(gone))}
}

func (s *step) remove(entries []mvcc.Entry) {
	for _, e := range entries {
		delete(s.keys, e.Key)
		s.events = append(s.events, mvcc.Event{Deleted: true, Entry: mvcc.Entry{Key: e.Key, ModRevision: s.before.Revision() + 1}, Previous: e})
	}
}

func (s *step) read(q mvcc.Range) mvcc.Result {
	keys := s.keys
	if q.Revision > 0 && s.require(q.Revision <= s.before.Revision(), mvcc.ErrFutureRevision) {
		s.require(q.Revision >= s.compacted, mvcc.ErrCompacted)
		keys = s.before.at(q.Revision)
	}
	all := keys.in(q.Span)
	result := mvcc.Result{Count: int64(len(all))}
	all = slices.DeleteFunc(all, func(e mvcc.Entry) bool { return q.CountOnly || filteredOut(q, e) })
	slices.SortStableFunc(all, func(a, b mvcc.Entry) int {
		if q.Descending {
			a, b = b, a
		}
		return order(q.SortBy, a, b)
	})
	for _, e := range all {
		if q.KeysOnly {
			e.Value = nil
		}
		result.More = q.Limit > 0 && int64(len(result.Entries)) == q.Limit
		if !result.More {
			result.Entries = append(result.Entries, e)
		}
	}
	return result
}

func filteredOut(q mvcc.Range, e mvcc.Entry) bool {
	return e.ModRevision < q.MinModRevision || q.MaxModRevision != 0 && e.ModRevision > q.MaxModRevision ||
		e.CreateRevision < q.MinCreateRevision || q.MaxCreateRevision != 0 && e.CreateRevision > q.MaxCreateRevision
}

// field returns the value of field f of an entry. A numeric field is returned in the first result,
// and a key or value in the second.
func field(f mvcc.Field, e mvcc.Entry) (int64, string) {
	numbers := map[mvcc.Field]int64{mvcc.FieldVersion: e.Version, mvcc.FieldCreateRevision: e.CreateRevision,
		mvcc.FieldModRevision: e.ModRevision, mvcc.FieldLease: e.Lease}
	texts := map[mvcc.Field]string{mvcc.FieldKey: e.Key, mvcc.FieldValue: string(e.Value)}
	return numbers[f], texts[f]
}

func order(f mvcc.Field, a, b mvcc.Entry) int {
	numberOfA, textOfA := field(f, a)
	numberOfB, textOfB := field(f, b)
	return cmp.Or(cmp.Compare(numberOfA, numberOfB), cmp.Compare(textOfA, textOfB))
}

func (s *step) txn(t mvcc.Txn) mvcc.Result {
	result := mvcc.Result{Succeeded: !slices.ContainsFunc(t.If, s.fails)}
	operations := t.Else
	if result.Succeeded {
		operations = t.Then
	}
	for _, operation := range operations {
		result.Results = append(result.Results, s.do(operation))
	}
	return result
}

func (s *step) fails(c mvcc.Compare) bool {
	entries := s.before.at(s.before.Revision()).in(c.Span)
	if len(entries) == 0 && c.Field == mvcc.FieldValue {
		return true
	}
	if len(entries) == 0 {
		entries = []mvcc.Entry{{}}
	}
	return slices.ContainsFunc(entries, func(e mvcc.Entry) bool {
		number, text := field(c.Field, e)
		o := cmp.Compare(number, c.Number)
		if c.Field == mvcc.FieldValue {
			o = cmp.Compare(text, string(c.Value))
		}
		return !map[mvcc.Relation]bool{mvcc.Equal: o == 0, mvcc.Greater: o > 0, mvcc.Less: o < 0, mvcc.NotEqual: o != 0}[c.Relation]
	})
}
