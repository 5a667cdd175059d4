package auth

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// role is a role that was created through etcd's API. Its permissions apply only to the etcd key space.
type role struct {
	name        string
	permissions []command.Permission // sorted by Key and then by age, with distinct ranges
}

// Root is the name of etcd's administrator, and etcd's name for the admin role on all keys. As in etcd, a role with this
// name can be created, but its permissions have no effect.
const Root = "root"

// predefinedPrefix begins the names that the other predefined roles have in etcd's API, such as "arakoon:read" and
// "arakoon:write:app/". No such role can be created, so no role of an etcd cluster can turn into a predefined one.
const predefinedPrefix = "arakoon:"

// RoleName returns the name of a predefined role in etcd's API. Bytes other than printable ASCII are escaped as in Go.
func RoleName(g command.Grant) string {
	quoted := strconv.QuoteToASCII(g.Prefix)
	switch {
	case g == clusterAdmin:
		return Root
	case g.Prefix == "":
		return predefinedPrefix + g.Role.String()
	default:
		return predefinedPrefix + g.Role.String() + ":" + quoted[1:len(quoted)-1]
	}
}

// PredefinedRole is the inverse of RoleName. It reports false for any other name.
func PredefinedRole(name string) (g command.Grant, found bool) {
	if name == Root {
		return clusterAdmin, true
	}
	word, escaped, _ := strings.Cut(strings.TrimPrefix(name, predefinedPrefix), ":")
	g.Role, found = command.ParseRole(word)
	g.Prefix, _ = strconv.Unquote(`"` + escaped + `"`) // after an error, the names differ
	return g, found && RoleName(g) == name
}

// etcdName is the inverse of command.StoredName. It returns "" for command.Anonymous, which etcd's API does not show.
func etcdName(stored string) string {
	switch stored {
	case command.EtcdAnonymous:
		return command.Anonymous
	case command.Anonymous:
		return ""
	default:
		return stored
	}
}

func (p *Policy) namedRoles() []role {
	if p == nil {
		return nil
	}
	return p.roles
}

func (p *Policy) searchRole(name string) (i int, found bool) {
	return slices.BinarySearchFunc(p.namedRoles(), name, func(r role, name string) int { return cmp.Compare(r.name, name) })
}

// findRole returns the role that was created with the given name, or nil if there is none.
func (p *Policy) findRole(name string) *role {
	if i, found := p.searchRole(name); found {
		return &p.roles[i]
	}
	return nil
}

func sameRange(a, b command.Permission) bool { return a.Key == b.Key && a.End == b.End }

// EtcdUser describes a user in the terms of etcd's API.
type EtcdUser struct {
	Name  string
	Roles []string // sorted, and including the predefined roles (see RoleName)
	// Bcrypt is etcd's hash of the password. It is empty if the user has no password, and also if the password was not
	// set through etcd's API.
	Bcrypt     string
	NoPassword bool // see command.AuthCall
}

// EtcdUsers returns all users except for command.Anonymous, sorted by name.
func (p *Policy) EtcdUsers() (users []EtcdUser) {
	for _, u := range p.all() {
		if u.name != command.Anonymous {
			users = append(users, EtcdUser{Name: etcdName(u.name), Roles: u.roleNames(), Bcrypt: u.bcrypt,
				NoPassword: u.origin == addedWithoutPassword})
		}
	}
	slices.SortFunc(users, func(a, b EtcdUser) int { return cmp.Compare(a.Name, b.Name) })
	return users
}

// RolesOf returns the EtcdUser.Roles of the user that etcd's API calls name, or ErrUserNotFound.
func (p *Policy) RolesOf(name string) ([]string, error) {
	if u := p.find(command.StoredName(name)); u != nil {
		return u.roleNames(), nil
	}
	return nil, ErrUserNotFound
}

func (u *user) roleNames() []string {
	names := slices.Clone(u.roles)
	for _, g := range u.grants {
		names = append(names, RoleName(g))
	}
	slices.Sort(names)
	return names
}

// Holds reports whether the user with the given stored name has the role with the given name in etcd's API.
func (p *Policy) Holds(name, role string) bool {
	u := p.find(name)
	return u != nil && slices.Contains(u.roleNames(), role)
}

// AddedThroughEtcd reports whether the named user exists, and was added through etcd's API or converted from etcd.
func (p *Policy) AddedThroughEtcd(name string) bool {
	u := p.find(name)
	return u != nil && u.origin != addedNatively
}

// AddedNatively reports whether the named user exists, and was added in any other way.
func (p *Policy) AddedNatively(name string) bool { return p.HasUser(name) && !p.AddedThroughEtcd(name) }

// Roles returns the sorted names of the roles that have been created.
func (p *Policy) Roles() (names []string) {
	for _, r := range p.namedRoles() {
		names = append(names, r.name)
	}
	return names
}

// Permissions returns the permissions of a role as etcd's API lists them, or ErrRoleNotFound. The caller must not
// modify the result.
func (p *Policy) Permissions(name string) ([]command.Permission, error) {
	g, predefined := PredefinedRole(name)
	whole := command.Permission{Access: command.ReadWriteAccess, Key: g.Prefix, End: cmp.Or(prefixEnd(g.Prefix), noEnd)}
	switch r := p.findRole(name); {
	case r == nil && (!predefined || name == Root):
		return nil, ErrRoleNotFound
	case !predefined:
		return r.permissions, nil
	case g.Role == command.RoleRead:
		whole.Access = command.ReadAccess
	}
	return []command.Permission{whole}, nil
}

// Revision returns etcd's revision of the users and roles. It begins at 1, and counts only the changes that were made
// through etcd's API.
func (p *Policy) Revision() uint64 {
	if p == nil {
		return 1
	}
	return p.calls + 1
}
