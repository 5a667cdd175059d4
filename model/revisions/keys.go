package revisions

import (
	"cmp"
	"maps"
	"slices"

	"github.com/openvstorage/arakoon-go/kvstore/revised"
)

// where returns the entries for which keep is true, in the order of their keys.
func (st state) where(keep func(revised.Entry) bool) (entries []revised.Entry) {
	for _, key := range slices.Sorted(maps.Keys(st)) { // sorted
		if keep(st[key]) {
			entries = append(entries, st[key])
		}
	}
	return entries
}

func (st state) in(span revised.Span) []revised.Entry {
	return st.where(func(e revised.Entry) bool { return covers(span, e.Key) })
}

func covers(span revised.Span, key string) bool {
	switch span.End {
	case "":
		return key == span.Key
	case "\x00":
		return key >= span.Key
	default:
		return span.Key <= key && key < span.End
	}
}

func (s *step) put(p revised.Put) (result revised.Result) {
	s.require(p.Lease == 0 || s.leases[p.Lease].ID != 0, revised.ErrLeaseNotFound)
	old, had := s.keys[p.Key]
	s.require(had || !p.IgnoreValue && !p.IgnoreLease, revised.ErrKeyNotFound)
	e, revision := old, s.before.Revision()+1
	e.Key, e.CreateRevision, e.ModRevision, e.Version = p.Key, cmp.Or(old.CreateRevision, revision), revision, old.Version+1
	if !p.IgnoreValue {
		e.Value = p.Value
	}
	if !p.IgnoreLease {
		e.Lease = p.Lease
	}
	s.keys[p.Key], s.events = e, append(s.events, revised.Event{Entry: e, Previous: old})
	if p.Previous && had {
		result.Entries = []revised.Entry{old}
	}
	return result
}

func (s *step) deleteRange(d revised.DeleteRange) revised.Result {
	gone := s.keys.in(d.Span)
	s.remove(gone)
	if d.Previous {
		return revised.Result{Count: int64(len(gone)), Entries: gone}
	}
	return revised.Result{Count: int64(len(gone))}
}

func (s *step) remove(entries []revised.Entry) {
	for _, e := range entries {
		delete(s.keys, e.Key)
		s.events = append(s.events, revised.Event{Deleted: true, Entry: revised.Entry{Key: e.Key, ModRevision: s.before.Revision() + 1}, Previous: e})
	}
}

func (s *step) read(q revised.Range) revised.Result {
	keys := s.keys
	if q.Revision > 0 && s.require(q.Revision <= s.before.Revision(), revised.ErrFutureRevision) {
		s.require(q.Revision >= s.compacted, revised.ErrCompacted)
		keys = s.before.states[q.Revision]
	}
	all := keys.in(q.Span)
	result := revised.Result{Count: int64(len(all))}
	all = slices.DeleteFunc(all, func(e revised.Entry) bool { return q.CountOnly || leftOut(q, e) })
	slices.SortStableFunc(all, func(a, b revised.Entry) int {
		if q.Descending {
			a, b = b, a
		}
		return order(q.SortBy, a, b)
	})
	for _, e := range all {
		if q.KeysOnly {
			e.Value = nil
		}
		if result.More = q.Limit > 0 && int64(len(result.Entries)) == q.Limit; !result.More {
			result.Entries = append(result.Entries, e)
		}
	}
	return result
}

func leftOut(q revised.Range, e revised.Entry) bool {
	return e.ModRevision < q.MinModRevision || q.MaxModRevision != 0 && e.ModRevision > q.MaxModRevision ||
		e.CreateRevision < q.MinCreateRevision || q.MaxCreateRevision != 0 && e.CreateRevision > q.MaxCreateRevision
}

// field returns a field of an entry as a number or as a text.
func field(f revised.Field, e revised.Entry) (int64, string) {
	numbers := map[revised.Field]int64{revised.FieldVersion: e.Version, revised.FieldCreateRevision: e.CreateRevision,
		revised.FieldModRevision: e.ModRevision, revised.FieldLease: e.Lease}
	texts := map[revised.Field]string{revised.FieldKey: e.Key, revised.FieldValue: string(e.Value)}
	return numbers[f], texts[f]
}

func order(f revised.Field, a, b revised.Entry) int {
	numberOfA, textOfA := field(f, a)
	numberOfB, textOfB := field(f, b)
	return cmp.Or(cmp.Compare(numberOfA, numberOfB), cmp.Compare(textOfA, textOfB))
}

func (s *step) txn(t revised.Txn) revised.Result {
	result, operations := revised.Result{Succeeded: !slices.ContainsFunc(t.If, s.fails)}, t.Else
	if result.Succeeded {
		operations = t.Then
	}
	for _, operation := range operations {
		result.Results = append(result.Results, s.do(operation))
	}
	return result
}

func (s *step) fails(c revised.Compare) bool {
	entries := s.before.states[s.before.Revision()].in(c.Span)
	if len(entries) == 0 && c.Field == revised.FieldValue {
		return true
	}
	if len(entries) == 0 {
		entries = []revised.Entry{{}}
	}
	return slices.ContainsFunc(entries, func(e revised.Entry) bool {
		number, text := field(c.Field, e)
		o := cmp.Compare(number, c.Number)
		if c.Field == revised.FieldValue {
			o = cmp.Compare(text, string(c.Value))
		}
		return !map[revised.Relation]bool{revised.Equal: o == 0, revised.Greater: o > 0, revised.Less: o < 0, revised.NotEqual: o != 0}[c.Relation]
	})
}
