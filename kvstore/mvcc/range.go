package mvcc

import (
	"bytes"
	"cmp"
	"slices"
)

func (s *state) readRange(q Range) Result {
	p := page{state: s, query: q}
	switch {
	case q.Revision > s.counters.Revision:
		s.refuse(ErrFutureRevision)
	case q.Revision > 0 && q.Revision < s.counters.Compacted:
		s.refuse(ErrCompacted)
	case q.Revision > 0 && q.Revision < s.revision():
		p.readPast()
	default:
		p.readPresent()
	}
	p.trim()
	if q.KeysOnly {
		for i := range p.entries {
			p.entries[i].forgetValue()
		}
	}
	return Result{Revision: s.revision(), Entries: s.entries(p.entries), Count: p.count, More: p.more}
}

// page accumulates the result of a Range. If the request has a limit, it buffers at most twice that
// many entries. It loads their values only at the end, unless it sorts by value.
type page struct {
	state   *state
	query   Range
	entries []version
	count   int64
	more    bool
}

func (p *page) readPresent() {
	if !p.query.CountOnly {
		p.state.scan(p.query.Span, func(v version) bool {
			p.count++
			if p.matches(v.Entry) {
				p.collect(v)
			}
			return !p.complete()
		})
	}
	if p.complete() {
		p.count = p.state.count(p.query.Span)
	}
}

func (p *page) readPast() {
	s := p.state
	fromHistory := s.countsFromHistory(p.query.Span, p.query.Revision)
	final := func() bool { return fromHistory && p.complete() }
	if !final() {
		s.scanPast(p.query.Span, p.query.Revision, func(c candidate) bool {
			p.count++
			if !p.complete() && p.matches(c.entry.Entry) {
				p.collect(c.entry)
			}
			return !final()
		})
	}
	if final() {
		p.count = s.countPast(p.query.Span, p.query.Revision)
	}
}

func (p *page) inKeyOrder() bool { return p.query.SortBy == FieldKey && !p.query.Descending }

func (p *page) needsValues() bool { return !p.query.KeysOnly || p.query.SortBy == FieldValue }

// complete reports whether the result is final, except for the count.
func (p *page) complete() bool { return p.query.CountOnly || p.more && p.inKeyOrder() }

func (p *page) matches(e Entry) bool {
	within := func(n, low, high int64) bool { return n >= low && (high == 0 || n <= high) }
	q := &p.query
	return within(e.ModRevision, q.MinModRevision, q.MaxModRevision) &&
		within(e.CreateRevision, q.MinCreateRevision, q.MaxCreateRevision)
}

func (p *page) collect(v version) {
	limit := p.query.Limit
	if limit > 0 && int64(len(p.entries)) == limit && p.inKeyOrder() {
		p.more = true
		return
	}
	if !p.needsValues() {
		v.forgetValue()
		v.valueLen = 0
	}
	if p.state.hold(&v) {
		p.entries = append(p.entries, v)
	}
	if limit > 0 && int64(len(p.entries))/2 >= limit {
		p.trim()
	}
}

// trim sorts the entries and drops any that exceed the limit.
func (p *page) trim() {
	if p.query.SortBy == FieldValue {
		p.state.fetchAll(p.entries)
	}
	if !p.inKeyOrder() {
		slices.SortFunc(p.entries, p.order)
	}
	if limit := p.query.Limit; limit > 0 && int64(len(p.entries)) > limit {
		for _, v := range p.entries[limit:] {
			p.state.drop(&v)
		}
		p.entries = slices.Delete(p.entries, int(limit), len(p.entries))
		p.more = true
	}
}

// comparisonWork is the work that a Meter is charged for one comparison of a sort, in addition to one
// unit for each word that is compared. The sorts of an update do not count against MaxReadBytes.
const comparisonWork = 16

func (p *page) order(a, b version) int {
	if s := p.state; s.meter != nil {
		compared := min(len(a.Key), len(b.Key))
		if p.query.SortBy == FieldValue {
			compared += min(len(a.Value), len(b.Value))
		}
		if s.refusal != 0 || !s.meter.Work(comparisonWork+int64(compared)/8) {
			s.refuse(ErrTooMuchWork)
			return 0 // ends the sort quickly
		}
	}
	order := compareField(p.query.SortBy, a.Entry, b.Entry)
	if p.query.Descending {
		order = -order
	}
	return cmp.Or(order, cmp.Compare(a.Key, b.Key))
}

func compareField(f Field, a, b Entry) int {
	switch f {
	case FieldKey:
		return cmp.Compare(a.Key, b.Key)
	case FieldVersion:
		return cmp.Compare(a.Version, b.Version)
	case FieldCreateRevision:
		return cmp.Compare(a.CreateRevision, b.CreateRevision)
	case FieldModRevision:
		return cmp.Compare(a.ModRevision, b.ModRevision)
	case FieldLease:
		return cmp.Compare(a.Lease, b.Lease)
	default:
		return bytes.Compare(a.Value, b.Value)
	}
}
