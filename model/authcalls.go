package model

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// root is the name of etcd's administrator, and of the admin role on all keys.
const root = "root"

// These are the values of users.origins.
const (
	mayHavePassword = "password"
	noPassword      = "no password"
)

// permission is a permission of a named role, which is a role that was created through etcd's API.
type permission struct {
	role string
	command.Permission
}

// Rights describes the access of one user at one time.
type Rights struct {
	OfEtcd      bool                 // the user was added through etcd's API
	Open        bool                 // access control is off
	Grants      []command.Grant      // the predefined roles
	Roles       []string             // the names of the other roles
	Permissions []command.Permission // the permissions of all of Roles, which apply only to the etcd key space
}

// RightsOf returns the current rights of the named user. A user that does not exist has no roles.
func (m *Model) RightsOf(name string) Rights {
	us := m.store.users
	r := Rights{Open: !us.enforced, OfEtcd: !us.isNative(name), Grants: us.grantsOf(name), Roles: us.rolesOf(name)}
	for _, p := range us.permissions {
		if slices.Contains(r.Roles, p.role) {
			r.Permissions = append(r.Permissions, p.Permission)
		}
	}
	return r
}

// rolesOf returns the named roles of a user in ascending order.
func (us users) rolesOf(name string) (roles []string) {
	for _, key := range us.members.keys() {
		if member, role, _ := strings.Cut(key, "\x00"); member == name {
			roles = append(roles, role)
		}
	}
	return roles
}

// called returns the users after a call of etcd's Auth service. The result is valid only if the returned code is
// CodeOK.
func (us users) called(caller string, c command.AuthCall) (users, command.Code) {
	switch c.Op {
	case command.AuthEnable:
		canEnable := func(name string) bool {
			reachable := name == caller || len(us.tokens.get(name).Bytes) > 0 || us.passwords.get(name).Some
			return us.isAdmin(name) && (name == root || us.isNative(name) && reachable)
		}
		possible := us.enforced || slices.ContainsFunc(us.tokens.keys(), canEnable)
		us.enforced = true
		return us, unless(possible, command.CodeBadInput)
	case command.AuthDisable:
		us.enforced = false
		return us, command.CodeOK
	case command.UserAdd:
		return us.addedThroughEtcd(c)
	case command.UserDelete, command.UserChangePassword, command.UserGrantRole, command.UserRevokeRole:
		return us.withUserChanged(c)
	case command.RoleAdd:
		valid := c.Role != "" && !strings.HasPrefix(c.Role, "arakoon:") && !us.namedRoles.get(c.Role).Some
		us.namedRoles = us.namedRoles.with(c.Role, command.Some(nil))
		return us, unless(valid, command.CodeBadInput)
	case command.RoleDelete:
		return us.withoutRole(c.Role)
	case command.RoleGrantPermission, command.RoleRevokePermission:
		return us.withPermissionChanged(c)
	case command.CompletePassword:
		name := storedName(c.User)
		if !same(us.bcrypts.get(name), command.Some([]byte(c.Bcrypt))) || len(us.passwords.get(name).Bytes) > 0 {
			return us, command.CodeOK // the password has changed, or another node has completed it
		}
		return us.withEtcdPassword(name, c)
	case command.RevokeKey:
		return us.withKeyRevoked(c.User, c.Hash), command.CodeOK
	default:
		panic("model: unknown operation on users and roles")
	}
}

// storedName returns the name of the user that etcd's API calls name. It is invalid if no such user can exist.
func storedName(name string) string {
	switch name {
	case "anonymous":
		return command.EtcdAnonymous
	case command.EtcdAnonymous:
		return ""
	default:
		return name
	}
}

// predefinedRole returns the predefined role that has the given name in etcd's API, if there is one.
func predefinedRole(name string) (g command.Grant, found bool) {
	names := map[string]command.Role{ // only used for lookups
		root: command.RoleAdmin, "arakoon:read": command.RoleRead, "arakoon:write": command.RoleWrite,
	}
	if role, onAllKeys := names[name]; onAllKeys {
		return command.Grant{Role: role}, true
	}
	for k, word := range []string{"read", "write", "admin"} {
		escaped, matches := strings.CutPrefix(name, "arakoon:"+word+":")
		quoted := `"` + escaped + `"`
		prefix, err := strconv.Unquote(quoted)
		if matches && err == nil && prefix != "" && strconv.QuoteToASCII(prefix) == quoted {
			return command.Grant{Role: command.RoleRead + command.Role(k), Prefix: prefix}, true
		}
	}
	return command.Grant{}, false
}

func (us users) addedThroughEtcd(c command.AuthCall) (users, command.Code) {
	name := storedName(c.User)
	if command.CheckUserName(name) != nil || us.exists(name) {
		return us, command.CodeBadInput
	}
	origin := mayHavePassword
	if c.NoPassword {
		origin = noPassword
	}
	us.tokens = us.tokens.with(name, command.Some(nil))
	us.origins = us.origins.with(name, command.Some([]byte(origin)))
	return us.withEtcdPassword(name, c)
}

// bcryptHash matches the hashes of etcd whose cost is at most 16.
var bcryptHash = regexp.MustCompile(`^\$2[a-z]\$(0\d|1[0-6])\$[[:alnum:]./]{53}$`)

func (us users) withEtcdPassword(name string, c command.AuthCall) (users, command.Code) {
	us = us.withoutPassword(name)
	if c.Bcrypt == "" || string(us.origins.get(name).Bytes) == noPassword {
		return us, command.CodeOK
	}
	us.passwords = us.passwords.with(name, command.Some(c.Hash))
	us.bcrypts = us.bcrypts.with(name, command.Some([]byte(c.Bcrypt)))
	valid := bcryptHash.MatchString(c.Bcrypt) && (len(c.Hash) == 0 || isPasswordHash(c.Hash))
	return us, unless(valid, command.CodeBadInput)
}

func (us users) withUserChanged(c command.AuthCall) (users, command.Code) {
	name := storedName(c.User)
	takesRoot := c.Op == command.UserDelete || c.Op == command.UserRevokeRole && c.Role == root
	grant, predefined := predefinedRole(c.Role)
	membership := grantKey(name, c.Role)
	switch {
	case us.enforced && name == root && takesRoot:
		return us, command.CodeBadInput
	case !us.exists(name):
		return us, command.CodeNotFound
	case c.Op == command.UserDelete:
		return us.without(name), command.CodeOK
	case c.Op == command.UserChangePassword:
		return us.withEtcdPassword(name, c)
	case c.Op == command.UserGrantRole && predefined:
		return us.granted(name, grant)
	case c.Op == command.UserGrantRole:
		us.members = us.members.with(membership, command.Some(nil))
		return us, unless(us.namedRoles.get(c.Role).Some, command.CodeNotFound)
	case predefined:
		return us.revoked(name, grant)
	default:
		had := us.members.get(membership).Some
		us.members = us.members.with(membership, command.None)
		return us, unless(had, command.CodeNotFound)
	}
}

// withoutRole deletes a named role, and takes it from all users. Deleting root leaves no admin on all keys.
func (us users) withoutRole(role string) (users, command.Code) {
	if role == root && us.enforced {
		return us, command.CodeBadInput
	}
	existed := us.namedRoles.get(role).Some
	us.namedRoles = us.namedRoles.with(role, command.None)
	us.permissions = slices.DeleteFunc(slices.Clone(us.permissions), func(p permission) bool { return p.role == role })
	for _, name := range us.tokens.keys() {
		us.members = us.members.with(grantKey(name, role), command.None)
		if role == root && us.isAdmin(name) {
			us.roles = us.roles.with(grantKey(name, ""), command.None)
		}
	}
	return us, unless(existed, command.CodeNotFound)
}

// withPermissionChanged removes the permission of a role on exactly the range of c. For a grant, it then adds the new
// permission.
func (us users) withPermissionChanged(c command.AuthCall) (users, command.Code) {
	wanted := c.Permission
	before := len(us.permissions)
	us.permissions = slices.DeleteFunc(slices.Clone(us.permissions), func(p permission) bool {
		return p.role == c.Role && p.Key == wanted.Key && p.End == wanted.End
	})
	if c.Op == command.RoleRevokePermission {
		return us, unless(len(us.permissions) < before, command.CodeNotFound)
	}
	hasKeys := wanted.Key != "" && (wanted.End == "" || wanted.End == "\x00" || wanted.End > wanted.Key)
	known := []command.Access{command.ReadAccess, command.WriteAccess, command.ReadWriteAccess}
	if !hasKeys || !slices.Contains(known, wanted.Access) {
		return us, command.CodeBadInput
	}
	us.permissions = append(us.permissions, permission{c.Role, wanted})
	return us, unless(us.namedRoles.get(c.Role).Some, command.CodeNotFound)
}
