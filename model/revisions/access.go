package revisions

import (
	"maps"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/model"
)

// Caller describes the user that makes a request, at the time when the request is executed.
type Caller struct {
	Name string
	model.Rights
}

func (c Caller) hasRole() bool { return len(c.Grants) > 0 || len(c.Roles) > 0 }

func (c Caller) isAdmin() bool {
	return slices.Contains(c.Grants, command.Grant{Role: command.RoleAdmin})
}

func (c Caller) owner() string {
	if c.Open {
		return ""
	}
	return c.Name
}

func (c Caller) mayRead(span mvcc.Span) bool {
	return c.may(command.RoleRead, command.ReadAccess, span)
}

func (c Caller) mayWrite(span mvcc.Span) bool {
	return c.may(command.RoleWrite, command.WriteAccess, span)
}

// may reports whether a span is empty, lies within the prefix of one grant of at least the given role, or is covered by
// the permissions with the given access together.
func (c Caller) may(role command.Role, access command.Access, span mvcc.Span) bool {
	granted := func(g command.Grant) bool { return g.Role >= role && within(g.Prefix, span) }
	if !covers(span, span.Key) || slices.ContainsFunc(c.Grants, granted) {
		return true
	}
	var permitted []mvcc.Span
	// If the span has keys without a permission, the lowest of them is its first key or directly follows a permission.
	suspects := []string{span.Key}
	for _, p := range c.Permissions {
		if p.Access == access || p.Access == command.ReadWriteAccess {
			permitted = append(permitted, mvcc.Span{Key: p.Key, End: p.End})
			suspects = append(suspects, p.Key+"\x00", p.End)
		}
	}
	return !slices.ContainsFunc(suspects, func(key string) bool {
		return covers(span, key) && !slices.ContainsFunc(permitted, func(p mvcc.Span) bool { return covers(p, key) })
	})
}

// within reports whether all possible keys of a span, which must not be empty, begin with prefix.
func within(prefix string, span mvcc.Span) bool {
	after := []byte(prefix) // becomes the first key after all with the prefix
	for len(after) > 0 && after[len(after)-1] == 0xff {
		after = after[:len(after)-1]
	}
	if len(after) == 0 {
		return strings.HasPrefix(span.Key, prefix)
	}
	after[len(after)-1]++
	return strings.HasPrefix(span.Key, prefix) && !covers(span, string(after))
}

// Allows reports whether c may make a request. A transaction needs the roles for both of its branches.
func (m *Model) Allows(c Caller, request mvcc.Request) bool {
	if c.Open {
		return true
	}
	if !c.hasRole() {
		return false
	}
	switch r := request.(type) {
	case mvcc.Grant, mvcc.ListLeases:
		return true
	case mvcc.Range:
		return c.mayRead(r.Span)
	case mvcc.Events:
		return c.mayRead(r.Span)
	case mvcc.GetLease:
		unreadable := func(e mvcc.Entry) bool { return e.Lease == r.ID && !c.mayRead(mvcc.Span{Key: e.Key}) }
		return !r.Keys || len(m.at(m.Revision()).where(unreadable)) == 0
	case mvcc.DeleteRange:
		return c.mayWrite(r.Span) && (!r.Previous || c.mayRead(r.Span))
	case mvcc.Put:
		key := mvcc.Span{Key: r.Key}
		return c.mayWrite(key) && (!r.Previous || c.mayRead(key)) && (r.Lease == 0 || m.mayUse(c, r.Lease))
	case mvcc.Txn:
		return !slices.ContainsFunc(r.If, func(compare mvcc.Compare) bool { return !c.mayRead(compare.Span) }) &&
			!slices.ContainsFunc(slices.Concat(r.Then, r.Else), func(step mvcc.Request) bool { return !m.Allows(c, step) })
	case mvcc.Revoke:
		if m.leases[r.ID].Owner != "" {
			return m.mayUse(c, r.ID)
		}
		keys, writable := m.countKeys(c, r.ID)
		return writable == keys
	default:
		return c.isAdmin()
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
	return c.Open || c.hasRole() && m.mayUse(c, id)
}

func (m *Model) mayUse(c Caller, id int64) bool {
	keys, writable := m.countKeys(c, id)
	if c.OfEtcd && writable < keys { // etcd has no owners, who need only one of the keys
		return false
	}
	if owner := m.leases[id].Owner; owner == "" || owner == c.Name {
		return keys == 0 || writable > 0
	}
	return c.isAdmin() || keys > 0 && writable == keys
}

// countKeys returns the number of keys on a lease, and how many of them c may write.
func (m *Model) countKeys(c Caller, id int64) (keys, writable int) {
	for _, e := range m.at(m.Revision()).where(func(e mvcc.Entry) bool { return e.Lease == id }) {
		keys++
		if c.mayWrite(mvcc.Span{Key: e.Key}) {
			writable++
		}
	}
	return keys, writable
}
