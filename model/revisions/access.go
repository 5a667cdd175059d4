package revisions

import (
	"fmt"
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
	Writes  []string // prefixes on which the user may write
}

func (c Caller) owner() string {
	if c.Open {
		return ""
	}
	return c.Name
}

func (c Caller) mayWrite(key string) bool {
	return slices.ContainsFunc(c.Writes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// Allows reports whether c may execute an update. Unless the cluster has no users, the update must
// be a Grant, a Revoke, a Put, or a DeleteRange of one key.
func (m *Model) Allows(c Caller, update mvcc.Request) bool {
	if c.Open {
		return true
	}
	if !c.Exists || !c.HasRole {
		return false
	}
	switch u := update.(type) {
	case mvcc.Grant:
		return true
	case mvcc.DeleteRange:
		return c.mayWrite(u.Span.Key)
	case mvcc.Put:
		return c.mayWrite(u.Key) && (u.Lease == 0 || m.mayUse(c, u.Lease))
	case mvcc.Revoke:
		if m.leases[u.ID].Owner != "" {
			return m.mayUse(c, u.ID)
		}
		keys, writable := m.countKeys(c, u.ID)
		return writable == keys
	default:
		panic(fmt.Sprintf("revisions: permissions for %T are not modelled", update))
	}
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
