// Package revisions is the sequential model of the revised key space: a list of all states there
// ever were, and each request spelt out. It never forgets; a compaction only makes it refuse.
//
// It shares the vocabulary with package mvcc, and no logic. It takes requests that have passed
// mvcc.Check, are far below the limits, and name the IDs of their leases.
//
// Reading order: model.go, keys.go, told.go (what a watcher may hear).
package revisions

import (
	"fmt"
	"maps"
	"slices"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// Model is the key space with all its past.
type Model struct {
	states []state        // by revision
	events [][]mvcc.Event // by revision
	rest
}

// state is the content at one revision.
type state map[string]mvcc.Entry

// rest is what changes without a revision.
type rest struct {
	compacted, clock, grants int64
	leases                   map[int64]mvcc.Lease // without their sums
}

// New returns the model at revision 1.
func New() *Model {
	return &Model{states: []state{{}, {}}, events: [][]mvcc.Event{nil, nil}, rest: rest{leases: map[int64]mvcc.Lease{}}}
}

// Revision returns the newest revision.
func (m *Model) Revision() int64 { return int64(len(m.states) - 1) }

// Compacted returns the revision of the last compaction, or 0.
func (m *Model) Compacted() int64 { return m.compacted }

// Events returns the events of a revision.
func (m *Model) Events(revision int64) []mvcc.Event { return m.events[revision] }

// Frozen returns the model as it is now, for queries only.
func (m *Model) Frozen() *Model { return new(*m) }

// Apply executes an update or answers a query.
func (m *Model) Apply(request mvcc.Request) mvcc.Result {
	s := &step{before: m, keys: maps.Clone(m.states[m.Revision()]), rest: m.rest}
	s.leases = maps.Clone(m.leases)
	result := s.do(request)
	if s.refusal != 0 {
		return mvcc.Result{Refusal: s.refusal, Revision: m.Revision()}
	}
	m.rest = s.rest
	if len(s.events) > 0 {
		m.states = append(m.states, s.keys)
		m.events = append(m.events, s.events)
	}
	return result
}

// Agree reports whether two results are the same. An empty list or value is as good as none.
func Agree(a, b mvcc.Result) bool { return Words(a) == Words(b) }

// Words prints requests, results and events with all their fields.
func Words(v any) string { return fmt.Sprintf("%T%+v", v, v) }

// step is one request under way, on copies.
type step struct {
	before  *Model
	keys    state
	events  []mvcc.Event
	refusal mvcc.Error
	rest
}

func (s *step) require(holds bool, otherwise mvcc.Error) bool {
	if !holds && s.refusal == 0 {
		s.refusal = otherwise
	}
	return holds
}

func (s *step) do(request mvcc.Request) (result mvcc.Result) {
	switch r := request.(type) {
	case mvcc.Put:
		result = s.put(r)
	case mvcc.DeleteRange:
		result = s.deleteRange(r)
	case mvcc.Range:
		result = s.read(r)
	case mvcc.Txn:
		result = s.txn(r)
	case mvcc.Compact:
		s.require(r.Revision > s.compacted || r.Revision == 0 && s.compacted == 0, mvcc.ErrCompacted)
		s.require(r.Revision <= s.before.Revision(), mvcc.ErrFutureRevision)
		s.compacted = r.Revision
	default:
		result = s.aboutLeases(request)
	}
	result.Revision = s.before.Revision()
	if len(s.events) > 0 {
		result.Revision++
	}
	return result
}

func (s *step) aboutLeases(request mvcc.Request) (result mvcc.Result) {
	tell := func(id int64) { result.Leases = append(result.Leases, s.lease(id)) }
	switch r := request.(type) {
	case mvcc.Grant:
		s.require(s.leases[r.ID].ID == 0, mvcc.ErrLeaseExists)
		s.grants++
		s.clock = max(s.clock, r.Clock)
		s.leases[r.ID] = mvcc.Lease{ID: r.ID, Serial: s.grants, TTL: max(r.TTL, mvcc.MinTTL), GrantedAt: s.clock}
		tell(r.ID)
	case mvcc.Revoke:
		tell(r.ID)
		s.end(r.ID)
	case mvcc.Renewed:
		l := s.leases[r.Lease.ID]
		s.require(l.Serial == r.Lease.Serial, mvcc.ErrLeaseNotFound)
		l.Renewed = true
		s.leases[r.Lease.ID] = l
		tell(r.Lease.ID)
	case mvcc.Expire:
		for _, ref := range r.Leases {
			if l, found := s.leases[ref.ID]; found && l.Serial == ref.Serial {
				tell(ref.ID)
				s.end(ref.ID)
			}
		}
	case mvcc.Tick:
		s.clock = max(s.clock, r.Clock)
	case mvcc.GetLease:
		tell(r.ID)
		for _, e := range s.on(r.ID) {
			if r.Keys {
				result.Entries = append(result.Entries, mvcc.Entry{Key: e.Key})
			}
		}
	case mvcc.ListLeases:
		for _, id := range slices.Sorted(maps.Keys(s.leases)) { // sorted
			tell(id)
		}
	default:
		panic(fmt.Sprintf("revisions: unknown request %T", request))
	}
	return result
}

// on returns the entries that have a lease.
func (s *step) on(id int64) []mvcc.Entry {
	return s.keys.where(func(e mvcc.Entry) bool { return e.Lease == id })
}

func (s *step) lease(id int64) mvcc.Lease {
	l := s.leases[id]
	s.require(l.ID != 0, mvcc.ErrLeaseNotFound)
	for _, e := range s.on(id) {
		l.Keys++
		l.Bytes = l.Bytes + int64(len(e.Key)+len(e.Value))
	}
	return l
}

func (s *step) end(id int64) {
	s.remove(s.on(id))
	delete(s.leases, id)
}
