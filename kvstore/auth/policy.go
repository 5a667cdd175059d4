package auth

import (
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Policy holds the users of a cluster with their roles and credentials. It is immutable and safe for
// concurrent use. A nil *Policy is valid and represents an open cluster, which has no users and
// allows everything.
type Policy struct {
	users []*user // sorted by name, never empty
	pins  []pin   // sorted by name
}

// user holds the credentials and the grants of one user. It is immutable, because successive
// policies share it.
type user struct {
	name string
	credentials
	grants []command.Grant // sorted by prefix, with at most one grant per prefix
	// widest is an index of the user's grants by role. Each element is a sorted list of the key
	// prefixes on which the user has at least that role. Prefixes that are covered by a shorter one
	// are omitted, so one binary search finds the prefix that covers a key.
	widest [command.RoleAdmin + 1][]string
}

// credentials holds the hashes with which a user without a certificate is authenticated.
type credentials struct {
	tokenHash    string // empty if the user has no token
	passwordHash string // a command.PasswordHash, or empty if the user has no password
}

func newUser(name string, c credentials, grants []command.Grant) *user {
	u := &user{name: name, credentials: c, grants: grants}
	for _, g := range grants {
		for role := command.RoleRead; role <= g.Role; role++ {
			if w := u.widest[role]; len(w) == 0 || !strings.HasPrefix(g.Prefix, w[len(w)-1]) {
				u.widest[role] = append(w, g.Prefix)
			}
		}
	}
	return u
}

// covering returns the shortest prefix of key on which u has the given role. A nil user has no
// roles.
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

// has reports whether u has the given role on key, and therefore on all keys that start with key.
func (u *user) has(role command.Role, key string) bool {
	_, found := u.covering(role, key)
	return found
}

// isClusterAdmin reports whether u has the admin role on all keys.
func (u *user) isClusterAdmin() bool { return u.has(command.RoleAdmin, "") }

// Open reports whether the policy has no users, in which case every client may do everything.
func (p *Policy) Open() bool { return p == nil }

// Admin returns the first user who has the admin role on all keys, or command.Anonymous if the policy
// is open.
func (p *Policy) Admin() string {
	for _, u := range p.all() {
		if u.isClusterAdmin() {
			return u.name
		}
	}
	return command.Anonymous
}

// Len returns the number of users.
func (p *Policy) Len() int { return len(p.all()) }

// HasUser reports whether the named user exists.
func (p *Policy) HasUser(name string) bool { return p.find(name) != nil }

// HasRole reports whether the policy is open, or user exists and has at least one role.
func (p *Policy) HasRole(user string) bool {
	if p.Open() {
		return true
	}
	u := p.find(user)
	return u != nil && len(u.grants) > 0
}

// SameRoles reports whether p and other give the named user the same roles.
func (p *Policy) SameRoles(other *Policy, name string) bool {
	if p == other || p.Open() || other.Open() {
		return p == other
	}
	u := p.find(name)
	v := other.find(name)
	return u == v || u != nil && v != nil && slices.Equal(u.grants, v.grants)
}

// all returns the users, sorted by name.
func (p *Policy) all() []*user {
	if p == nil {
		return nil
	}
	return p.users
}

// search returns the index of the named user in p.all(), or the index at which the user would be
// inserted.
func (p *Policy) search(name string) (i int, found bool) {
	return slices.BinarySearchFunc(p.all(), name, func(u *user, name string) int { return strings.Compare(u.name, name) })
}

// find returns the named user, or nil if there is no such user.
func (p *Policy) find(name string) *user {
	if i, found := p.search(name); found {
		return p.users[i]
	}
	return nil
}

// UserOfToken returns the name of the user whose token has the given SHA-256 hash, and reports
// whether there is such a user.
func (p *Policy) UserOfToken(hash [command.TokenHashBytes]byte) (string, bool) {
	for _, u := range p.all() {
		if u.tokenHash == string(hash[:]) {
			return u.name, true
		}
	}
	return "", false
}

// Users returns the users that are visible to caller, sorted by name. An admin on all keys sees
// everything. Any other caller sees its own entry and the grants that it is allowed to revoke.
func (p *Policy) Users(caller string) []command.User {
	viewer := p.find(caller)
	var seen []command.User
	for _, u := range p.all() {
		grants := slices.Clone(u.grants)
		if u == viewer || viewer.isClusterAdmin() {
			seen = append(seen, command.User{Name: u.name, Grants: grants, HasToken: u.tokenHash != "",
				HasPassword: u.passwordHash != "", Certificates: p.certificateStatus(u.name)})
			continue
		}
		grants = slices.DeleteFunc(grants, func(g command.Grant) bool { return !viewer.has(command.RoleAdmin, g.Prefix) })
		if len(grants) > 0 {
			seen = append(seen, command.User{Name: u.name, Grants: grants})
		}
	}
	return seen
}
