package revisions

import (
	"maps"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// Caller describes the user that makes a request, at the time when the request is executed.
type Caller struct {
	Name    string
	Open    bool     // the cluster has no users
	Exists  bool     // the user has been added
	HasRole bool     // the user has at least one role
	Admin   bool     // the user is an admin on all keys
	Reads   []string // prefixes on which the user may read
	Writes  []string // prefixes on which the user may write
}

func (c Caller) owner() string {
	if c.Open {
		return ""
	}
	return c.Name
}

func (c Caller) mayWrite(key string) bool { return within(c.Writes, mvcc.Span{Key: key}) }

// within reports whether a span is empty, or all of its possible keys begin with one of the prefixes.
func within(prefixes []string, span mvcc.Span) bool {
	if !covers(span, span.Key) {
		return true
	}
	return slices.ContainsFunc(prefixes, func(prefix string) bool {
		after := []byte(prefix) // becomes the first key after all with the prefix
		for len(after) > 0 && after[len(after)-1] == 0xff {
			after = after[:len(after)-1]
		}
		if len(after) == 0 {
			return strings.HasPrefix(span.Key, prefix)
		}
		after[len(after)-1]++
		return strings.HasPrefix(span.Key, prefix) && !covers(span, string(after))
	})
}

// Allows reports whether c may make a request. A transaction needs the roles for both of its branches.
func (m *Model) Allows(c Caller, request mvcc.Request) bool {
	if c.Open {
		return true
	}
	if !c.Exists || !c.HasRole {
		return false
	}
	switch r := request.(type) {
	case mvcc.Grant, mvcc.ListLeases:
		return true
	case mvcc.Range:
		return within(c.Reads, r.Span)
	case mvcc.Events:
		return within(c.Reads, r.Span)
	case mvcc.GetLease:
		unreadable := func(e mvcc.Entry) bool { return e.Lease == r.ID && !within(c.Reads, mvcc.Span{Key: e.Key}) }
		return !r.Keys || len(m.at(m.Revision()).where(unreadable)) == 0
	case mvcc.DeleteRange:
		return within(c.Writes, r.Span)
	case mvcc.Put:
		return c.mayWrite(r.Key) && (r.Lease == 0 || m.mayUse(c, r.Lease))
	case mvcc.Txn:
		return !slices.ContainsFunc(r.If, func(compare mvcc.Compare) bool { return !within(c.Reads, compare.Span) }) &&
			!slices.ContainsFunc(slices.Concat(r.Then, r.Else), func(step mvcc.Request) bool { return !m.Allows(c, step) })
	case mvcc.Revoke:
		if m.leases[r.ID].Owner != "" {
			return m.mayUse(c, r.ID)
		}
		keys, writable := m.countKeys(c, r.ID)
		return writable == keys
	default:
		return c.Admin
	}
}

// LeasesOf returns the leases that a user owns, in the order of their IDs.
func (m *Model) LeasesOf(user string) (refs []mvcc.LeaseRef) {
	for _, id := range slices.Sorted(maps.Keys(m.leases)) { // sorted for a deterministic order
		if l := m.leases[id]; l.Owner == user {
			refs = append(refs, mvcc.LeaseRef{ID: id, Serial: l.Serial})
		}
	}
	return refs
}

// AllowsKeepAlive reports whether c may keep the lease with the given ID alive.
func (m *Model) AllowsKeepAlive(c Caller, id int64) bool {
	return c.Open || c.HasRole && m.mayUse(c, id)
}

func (m *Model) mayUse(c Caller, id int64) bool {
	keys, writable := m.countKeys(c, id)
	if owner := m.leases[id].Owner; owner == "" || owner == c.Name {
		return keys == 0 || writable > 0
	}
	return c.Admin || keys > 0 && writable == keys
}

// countKeys returns the number of keys on a lease, and how many of them c may write.
func (m *Model) countKeys(c Caller, id int64) (keys, writable int) {
	for _, e := range m.at(m.Revision()).where(func(e mvcc.Entry) bool { return e.Lease == id }) {
		keys++
		if c.mayWrite(e.Key) {
			writable++
		}
	}
	return keys, writable
}
