package auth

import (
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Policy is the users of a cluster. It never changes, so any goroutine may use it. The nil
// *Policy is that of an open cluster, and has all methods.
type Policy struct {
	users []*user // ascending by name; never empty
}

// user never changes: policies share it.
type user struct {
	name      string
	tokenHash string          // empty: it has no token
	grants    []command.Grant // ascending by prefix, one per prefix
	// widest has, per role, the prefixes with that role or a higher one that lie inside no other,
	// ascending. They are disjoint, so one binary search finds the one that covers a key.
	widest [command.RoleAdmin + 1][]string
}

func newUser(name, tokenHash string, grants []command.Grant) *user {
	u := &user{name: name, tokenHash: tokenHash, grants: grants}
	for _, g := range grants {
		for role := command.RoleRead; role <= g.Role; role++ {
			if w := u.widest[role]; len(w) == 0 || !strings.HasPrefix(g.Prefix, w[len(w)-1]) {
				u.widest[role] = append(w, g.Prefix)
			}
		}
	}
	return u
}

// covering returns the shortest prefix of key on which u has the role. A nil user has none.
func (u *user) covering(role command.Role, key string) (prefix string, found bool) {
	if u == nil || !role.Valid() {
		return "", false
	}
	w := u.widest[role]
	i, equal := slices.BinarySearch(w, key)
	if !equal {
		i--
	}
	if i < 0 || !strings.HasPrefix(key, w[i]) {
		return "", false
	}
	return w[i], true
}

// has reports whether u has the role on key, and so on all keys that begin with it.
func (u *user) has(role command.Role, key string) bool {
	_, found := u.covering(role, key)
	return found
}

// isClusterAdmin reports whether u is admin on all keys.
func (u *user) isClusterAdmin() bool { return u.has(command.RoleAdmin, "") }

// Open reports whether there are no users, so that everything is allowed to everybody.
func (p *Policy) Open() bool { return p == nil }

// all returns the users, ascending by name.
func (p *Policy) all() []*user {
	if p == nil {
		return nil
	}
	return p.users
}

// search returns the index that the name has in p.all(), or would have.
func (p *Policy) search(name string) (i int, found bool) {
	return slices.BinarySearchFunc(p.all(), name, func(u *user, name string) int { return strings.Compare(u.name, name) })
}

// find returns the user with a name, or nil.
func (p *Policy) find(name string) *user {
	if i, found := p.search(name); found {
		return p.users[i]
	}
	return nil
}

// UserOfToken returns the user whose token has this SHA-256.
func (p *Policy) UserOfToken(hash [command.TokenHashBytes]byte) (string, bool) {
	for _, u := range p.all() {
		if u.tokenHash == string(hash[:]) {
			return u.name, true
		}
	}
	return "", false
}

// Users returns what caller may see of the users, ascending by name. An admin on all keys sees
// everything. Others see themselves, and of other users only the grants that they may revoke.
func (p *Policy) Users(caller string) []command.User {
	viewer := p.find(caller)
	var seen []command.User
	for _, u := range p.all() {
		grants := slices.Clone(u.grants)
		if u == viewer || viewer.isClusterAdmin() {
			seen = append(seen, command.User{Name: u.name, Grants: grants, HasToken: u.tokenHash != ""})
			continue
		}
		grants = slices.DeleteFunc(grants, func(g command.Grant) bool { return !viewer.has(command.RoleAdmin, g.Prefix) })
		if len(grants) > 0 {
			seen = append(seen, command.User{Name: u.name, Grants: grants})
		}
	}
	return seen
}
