// Package revisions is the sequential model of the revised key space: a list of all states there
// ever were, and each request spelt out. It never forgets; a compaction only makes it refuse.
//
// It shares the vocabulary with package revised, and no logic. It takes requests that have passed
// revised.Check, are far below the limits, and name the IDs of their leases.
//
// Reading order: model.go, keys.go, told.go (what a watcher may hear).
package revisions

import (
	"fmt"
	"maps"
	"slices"

	"github.com/openvstorage/arakoon-go/kvstore/revised"
)

// Model is the key space with all its past.
type Model struct {
	states []state           // by revision
	events [][]revised.Event // by revision
	rest
}

// state is the content at one revision.
type state map[string]revised.Entry

// rest is what changes without a revision.
type rest struct {
	compacted, clock, grants int64
	leases                   map[int64]revised.Lease // without their sums
}

// New returns the model at revision 1.
func New() *Model {
	return &Model{states: []state{{}, {}}, events: [][]revised.Event{nil, nil}, rest: rest{leases: map[int64]revised.Lease{}}}
}

// Revision returns the newest revision.
func (m *Model) Revision() int64 { return int64(len(m.states) - 1) }

// Compacted returns the revision of the last compaction, or 0.
func (m *Model) Compacted() int64 { return m.compacted }

// Events returns the events of a revision.
func (m *Model) Events(revision int64) []revised.Event { return m.events[revision] }

// Frozen returns the model as it is now, for queries only.
func (m *Model) Frozen() *Model { return new(*m) }

// Apply executes an update or answers a query.
func (m *Model) Apply(request revised.Request) revised.Result {
	s := &step{before: m, keys: maps.Clone(m.states[m.Revision()]), rest: m.rest}
	s.leases = maps.Clone(m.leases)
	result := s.do(request)
	if s.refusal != 0 {
		return revised.Result{Refusal: s.refusal, Revision: m.Revision()}
	}
	if m.rest = s.rest; len(s.events) > 0 {
		m.states, m.events = append(m.states, s.keys), append(m.events, s.events)
	}
	return result
}

// Agree reports whether two results are the same. An empty list or value is as good as none.
func Agree(a, b revised.Result) bool { return Words(a) == Words(b) }

// Words prints requests, results and events with all their fields.
func Words(v any) string { return fmt.Sprintf("%T%+v", v, v) }

// step is one request under way, on copies.
type step struct {
	before  *Model
	keys    state
	events  []revised.Event
	refusal revised.Error
	rest
}

func (s *step) require(holds bool, otherwise revised.Error) bool {
	if !holds && s.refusal == 0 {
		s.refusal = otherwise
	}
	return holds
}

func (s *step) do(request revised.Request) (result revised.Result) {
	switch r := request.(type) {
	case revised.Put:
		result = s.put(r)
	case revised.DeleteRange:
		result = s.deleteRange(r)
	case revised.Range:
		result = s.read(r)
	case revised.Txn:
		result = s.txn(r)
	case revised.Compact:
		s.require(r.Revision > s.compacted || r.Revision == 0 && s.compacted == 0, revised.ErrCompacted)
		s.require(r.Revision <= s.before.Revision(), revised.ErrFutureRevision)
		s.compacted = r.Revision
	default:
		result = s.aboutLeases(request)
	}
	if result.Revision = s.before.Revision(); len(s.events) > 0 {
		result.Revision++
	}
	return result
}

func (s *step) aboutLeases(request revised.Request) (result revised.Result) {
	tell := func(id int64) { result.Leases = append(result.Leases, s.lease(id)) }
	switch r := request.(type) {
	case revised.Grant:
		s.require(s.leases[r.ID].ID == 0, revised.ErrLeaseExists)
		s.grants, s.clock = s.grants+1, max(s.clock, r.Clock)
		s.leases[r.ID] = revised.Lease{ID: r.ID, Serial: s.grants, TTL: max(r.TTL, revised.MinTTL), GrantedAt: s.clock}
		tell(r.ID)
	case revised.Revoke:
		tell(r.ID)
		s.end(r.ID)
	case revised.Renewed:
		l := s.leases[r.Lease.ID]
		s.require(l.Serial == r.Lease.Serial, revised.ErrLeaseNotFound)
		l.Renewed = true
		s.leases[r.Lease.ID] = l
		tell(r.Lease.ID)
	case revised.Expire:
		for _, ref := range r.Leases {
			if l, found := s.leases[ref.ID]; found && l.Serial == ref.Serial {
				tell(ref.ID)
				s.end(ref.ID)
			}
		}
	case revised.Tick:
		s.clock = max(s.clock, r.Clock)
	case revised.GetLease:
		tell(r.ID)
		for _, e := range s.on(r.ID) {
			if r.Keys {
				result.Entries = append(result.Entries, revised.Entry{Key: e.Key})
			}
		}
	case revised.ListLeases:
		for _, id := range slices.Sorted(maps.Keys(s.leases)) { // sorted
			tell(id)
		}
	default:
		panic(fmt.Sprintf("revisions: unknown request %T", request))
	}
	return result
}

// on returns the entries that have a lease.
func (s *step) on(id int64) []revised.Entry {
	return s.keys.where(func(e revised.Entry) bool { return e.Lease == id })
}

func (s *step) lease(id int64) revised.Lease {
	l := s.leases[id]
	s.require(l.ID != 0, revised.ErrLeaseNotFound)
	for _, e := range s.on(id) {
		l.Keys, l.Bytes = l.Keys+1, l.Bytes+int64(len(e.Key)+len(e.Value))
	}
	return l
}

func (s *step) end(id int64) {
	s.remove(s.on(id))
	delete(s.leases, id)
}
