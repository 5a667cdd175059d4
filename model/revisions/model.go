// Package revisions is a sequential reference model of the MVCC store. It keeps a complete copy of
// the state at every revision and implements each request as simply as possible. Compaction
// discards nothing and only causes requests for older revisions to fail.
//
// The package shares its types with package mvcc, but no logic. Requests must have passed
// mvcc.Check, stay well below the size limits, and specify their lease IDs explicitly.
//
// # Reading order
//
//	model.go   the store with its complete history
//	keys.go    selecting entries and reading their fields
//	access.go  permissions
//	watch.go   checking of watch streams
package revisions

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/model"
)

// Model is the MVCC store with its complete history. It is not safe for concurrent use.
type Model struct {
	first  int64          // revision of states[0] and events[0], which is 0 until Leap is called
	states []state        // contents of the store at each revision
	events [][]mvcc.Event // events generated at each revision
	unversioned
}

// state holds the entries that exist at one revision, by key.
type state map[string]mvcc.Entry

// unversioned holds the state that can change without creating a revision.
type unversioned struct {
	compacted, clock, grants int64
	trimmed                  int64 // revision up to which events may have lost their previous entries
	// leases holds the leases by ID. Their Keys and Bytes fields are not stored, but computed on
	// demand.
	leases map[int64]mvcc.Lease
}

// New returns an empty model at revision 1.
func New() *Model {
	return &Model{states: []state{{}, {}}, events: [][]mvcc.Event{nil, nil}, unversioned: unversioned{leases: map[int64]mvcc.Lease{}}}
}

// Revision returns the current revision.
func (m *Model) Revision() int64 { return m.first + int64(len(m.states)-1) }

// at returns the contents of the store at a revision, or nil if Leap has discarded them.
func (m *Model) at(revision int64) state {
	if revision < m.first {
		return nil
	}
	return m.states[revision-m.first]
}

// Leap continues at a higher revision, as a recovered cluster does. That revision counts as
// compacted, and the serial numbers of leases advance at least as far.
func (m *Model) Leap(revision int64) {
	m.grants = max(m.grants+revision-m.Revision(), revision)
	m.states = []state{m.at(m.Revision())}
	m.events = [][]mvcc.Event{nil}
	m.first = revision
	m.compacted = revision
}

// Compacted returns the revision of the last compaction, or 0 if there has been none.
func (m *Model) Compacted() int64 { return m.compacted }

// Events returns the events generated at the given revision.
func (m *Model) Events(revision int64) []mvcc.Event { return m.events[revision-m.first] }

// Entries returns the entries in a span at the given revision in key order, even if that revision is compacted.
func (m *Model) Entries(span mvcc.Span, revision int64) []mvcc.Entry { return m.at(revision).in(span) }

// Snapshot returns a view of the model that later updates do not affect. It must be used only for
// queries.
func (m *Model) Snapshot() *Model { return new(*m) }

// Apply executes an update or a query and returns its result. A request that fails leaves the model
// unchanged.
func (m *Model) Apply(request mvcc.Request) mvcc.Result {
	return m.ApplyAs(Caller{Rights: model.Rights{Open: true}}, request)
}

// ApplyAs is like Apply, but records c as the owner of a new lease. It does not check permissions
// (see Allows).
func (m *Model) ApplyAs(c Caller, request mvcc.Request) mvcc.Result {
	s := &step{before: m, owner: c.owner(), keys: maps.Clone(m.at(m.Revision())), unversioned: m.unversioned}
	s.leases = maps.Clone(m.leases)
	result := s.do(request)
	if s.refusal != 0 {
		return mvcc.Result{Refusal: s.refusal, Revision: m.Revision()}
	}
	m.unversioned = s.unversioned
	if s.advances() {
		m.states = append(m.states, s.keys)
		m.events = append(m.events, s.events)
	}
	return result
}

// Agree reports whether two results are equal. Empty slices and nil slices are considered equal.
func Agree(a, b mvcc.Result) bool {
	return a.Refusal == b.Refusal && a.Revision == b.Revision && a.Count == b.Count && a.More == b.More && a.Succeeded == b.Succeeded &&
		slices.EqualFunc(a.Entries, b.Entries, sameEntry) && slices.EqualFunc(a.Results, b.Results, Agree) && slices.Equal(a.Leases, b.Leases)
}

func sameEntry(a, b mvcc.Entry) bool {
	return a.Key == b.Key && bytes.Equal(a.Value, b.Value) && a.CreateRevision == b.CreateRevision && a.ModRevision == b.ModRevision &&
		a.Version == b.Version && a.Lease == b.Lease
}

// Format returns the type and all fields of a request, result or event as text.
func Format(v any) string { return fmt.Sprintf("%T%+v", v, v) }

// step holds the state of a request during its execution. It works on copies, so that a failed
// request has no effect.
type step struct {
	before  *Model
	owner   string
	keys    state
	events  []mvcc.Event
	purged  bool
	refusal mvcc.Error
	unversioned
}

// advances reports whether the request creates a new revision.
func (s *step) advances() bool { return len(s.events) > 0 || s.purged }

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
	case mvcc.Trim:
		if r.Revision == s.compacted {
			s.trimmed = r.Revision
		}
	case mvcc.Purge:
		s.purged = r.Revision == s.compacted && r.Revision == s.before.Revision()
		if s.purged {
			s.compacted++
		}
	default:
		result = s.doLease(request)
	}
	result.Revision = s.before.Revision()
	if s.advances() {
		result.Revision++
	}
	return result
}

func (s *step) doLease(request mvcc.Request) (result mvcc.Result) {
	addLease := func(id int64) { result.Leases = append(result.Leases, s.lease(id)) }
	switch r := request.(type) {
	case mvcc.Grant:
		s.require(s.leases[r.ID].ID == 0, mvcc.ErrLeaseExists)
		s.grants++
		s.clock = max(s.clock, r.Clock)
		s.leases[r.ID] = mvcc.Lease{ID: r.ID, Serial: s.grants, TTL: max(r.TTL, mvcc.MinTTL), GrantedAt: s.clock, Owner: s.owner}
		addLease(r.ID)
	case mvcc.Revoke:
		addLease(r.ID)
		s.revoke(r.ID)
	case mvcc.Renewed:
		l := s.leases[r.Lease.ID]
		s.require(l.Serial == r.Lease.Serial, mvcc.ErrLeaseNotFound)
		l.Renewed = true
		s.leases[r.Lease.ID] = l
		addLease(r.Lease.ID)
	case mvcc.Expire:
		for _, ref := range r.Leases {
			if l, found := s.leases[ref.ID]; found && l.Serial == ref.Serial {
				addLease(ref.ID)
				s.revoke(ref.ID)
			}
		}
	case mvcc.Tick:
		s.clock = max(s.clock, r.Clock)
	case mvcc.GetLease:
		addLease(r.ID)
		for _, e := range s.keysOfLease(r.ID) {
			if r.Keys {
				result.Entries = append(result.Entries, mvcc.Entry{Key: e.Key})
			}
		}
	case mvcc.ListLeases:
		for _, id := range slices.Sorted(maps.Keys(s.leases)) { // sorted for a deterministic order
			addLease(id)
		}
	default:
		panic(fmt.Sprintf("revisions: unknown request %T", request))
	}
	return result
}

// keysOfLease returns the entries attached to the lease with the given ID.
func (s *step) keysOfLease(id int64) []mvcc.Entry {
	return s.keys.where(func(e mvcc.Entry) bool { return e.Lease == id })
}

func (s *step) lease(id int64) mvcc.Lease {
	l := s.leases[id]
	s.require(l.ID != 0, mvcc.ErrLeaseNotFound)
	for _, e := range s.keysOfLease(id) {
		l.Keys++
		l.Bytes = l.Bytes + int64(len(e.Key)+len(e.Value))
	}
	return l
}

func (s *step) revoke(id int64) {
	s.remove(s.keysOfLease(id))
	delete(s.leases, id)
}
