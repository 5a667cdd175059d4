package auth

import (
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Policy holds the users of a cluster with their roles and credentials. It is immutable and safe for
// concurrent use. A nil *Policy is valid and represents a cluster that has never had a user or a role.
type Policy struct {
	users []*user // sorted by name, with an admin on all keys unless off is set
	roles []role  // the roles that are not predefined, sorted by name
	pins  []pin   // sorted by name
	off   bool    // access control is not enforced
	// The field calls counts the changes that were made through etcd's API, and disables counts those that
	// turned access control off. While calls is 0, protocol version 7 can represent the whole policy, except
	// for the times of pins.
	calls, disables uint64
	size            int // of the encoding
}

// user holds the credentials and the roles of one user. It is immutable once it belongs to a policy, because
// successive policies share it.
type user struct {
	name string
	credentials
	origin origin
	grants []command.Grant // the predefined roles, sorted by prefix, with at most one per prefix
	roles  []string        // the names of the other roles, sorted, all of which exist
	access                 // derived from grants and roles
}

// origin records how a user was added. The numeric values are persisted.
type origin uint8

const (
	addedNatively origin = iota
	addedThroughEtcd
	addedWithoutPassword // through etcd's API, with the option that prevents it from setting a password
)

// credentials holds the hashes with which a user without a certificate is authenticated.
type credentials struct {
	tokenHash    string // empty if the user has no token
	passwordHash string // a command.PasswordHash, or empty if the user has no password
	bcrypt       string // etcd's hash of the same password, or empty if the password was not set through etcd's API
}

// has reports whether u has the given predefined role on key, and therefore on all keys that start with key. A nil
// user has no roles.
func (u *user) has(role command.Role, key string) bool { return u.nativeRanges(role).contain(key) }

// isClusterAdmin reports whether u has the admin role on all keys.
func (u *user) isClusterAdmin() bool { return u.has(command.RoleAdmin, "") }

// Open reports whether access control is off, in which case every client may do everything.
func (p *Policy) Open() bool { return p == nil || p.off }

// Admin returns the first user who has the admin role on all keys, or command.Anonymous if there is none.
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
	return user == command.Program || u != nil && len(u.grants)+len(u.roles) > 0
}

// SameReads reports whether p and other let the named user read the same keys of the etcd key space.
func (p *Policy) SameReads(other *Policy, name string) bool {
	if p == other || p.Open() || other.Open() {
		return p.Open() == other.Open()
	}
	return slices.Equal(p.find(name).etcdRanges(command.RoleRead), other.find(name).etcdRanges(command.RoleRead))
}

// clone returns a copy of p whose lists can be modified. It must be sealed before it is returned to a caller.
func (p *Policy) clone() *Policy {
	if p == nil {
		return &Policy{off: true}
	}
	return &Policy{users: slices.Clone(p.users), roles: slices.Clone(p.roles), pins: slices.Clone(p.pins),
		off: p.off, calls: p.calls, disables: p.disables}
}

// seal completes a modified clone, and returns it.
func (p *Policy) seal() *Policy {
	p.size = len(p.Encode())
	return p
}

// setUser adds u to a clone, or replaces the user with the same name.
func (p *Policy) setUser(u user) {
	u.access = p.accessOf(&u)
	p.removeUser(u.name)
	i, _ := p.search(u.name)
	p.users = slices.Insert(p.users, i, &u)
}

// removeUser removes the named user from a clone.
func (p *Policy) removeUser(name string) {
	if i, found := p.search(name); found {
		p.users = slices.Delete(p.users, i, i+1)
	}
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
// everything, as does everyone while the policy is open. Any other caller sees its own entry and the grants that it
// is allowed to revoke.
func (p *Policy) Users(caller string) []command.User {
	viewer := p.find(caller)
	var seen []command.User
	for _, u := range p.all() {
		grants := slices.Clone(u.grants)
		if u == viewer || viewer.isClusterAdmin() || p.off {
			seen = append(seen, command.User{Name: u.name, Grants: grants, Roles: slices.Clone(u.roles),
				HasToken: u.tokenHash != "", HasPassword: u.passwordHash != "",
				Certificates: p.certificateStatus(u.name), Unenforced: p.off})
			continue
		}
		grants = slices.DeleteFunc(grants, func(g command.Grant) bool { return !viewer.has(command.RoleAdmin, g.Prefix) })
		if len(grants) > 0 {
			seen = append(seen, command.User{Name: u.name, Grants: grants})
		}
	}
	return seen
}
