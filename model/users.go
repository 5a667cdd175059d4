package model

import (
	"encoding/binary"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// users holds the user accounts and their roles. Unlike the real store, the model does not limit
// their size.
type users struct {
	enforced  bool  // access control is on
	tokens    state // maps a user name to its token hash, which is empty if there is no token
	passwords state // maps the name of a user with a password to its hash, which is empty if only etcd's hash is known
	bcrypts   state // maps a user name to etcd's hash of its password, if that was set through etcd's API
	origins   state // maps the name of a user that was added through etcd's API to mayHavePassword or noPassword
	roles     state // maps a grantKey to a predefined role, encoded as one byte

	namedRoles  state        // holds the names of the roles that were created through etcd's API
	members     state        // holds the grantKey of a user name and a role name for each named role of a user
	permissions []permission // of all named roles

	pinned      state // maps a name to the keys that are not revoked, if it has revoked certificates
	pinnedCAs   state // maps the same names to the CAs that the revocation covers
	pinnedAt    state // maps those of the names whose revocation has a time to that time, in decimal
	revokedKeys state // maps the names of pinnedAt to the keys that are refused even in a later certificate
}

// grantKey returns the key of a user's grant on a prefix. The key is unambiguous because user names
// cannot contain a zero byte.
func grantKey(name, prefix string) string { return name + "\x00" + prefix }

func (us users) exists(name string) bool { return us.tokens.get(name).Some }

// isNative reports whether the named user, which must exist, was added through the native protocol.
func (us users) isNative(name string) bool { return !us.origins.get(name).Some }

// isAdmin reports whether the named user has the admin role on all keys.
func (us users) isAdmin(name string) bool { return us.hasRole(name, command.RoleAdmin, "") }

func (us users) hasAdmin() bool { return slices.ContainsFunc(us.tokens.keys(), us.isAdmin) }

// hasPassword reports whether the named user has the password with the given fingerprint.
func (us users) hasPassword(name string, fingerprint command.Fingerprints) bool {
	hash := us.passwords.get(name)
	return len(hash.Bytes) > 0 && command.FingerprintsOf(hash.Bytes) == fingerprint
}

func (us users) grantsOf(name string) []command.Grant {
	var grants []command.Grant
	for _, p := range us.roles {
		if owner, prefix, _ := strings.Cut(p.key, "\x00"); owner == name {
			grants = append(grants, command.Grant{Role: command.Role(p.value[0]), Prefix: prefix})
		}
	}
	return grants
}

// hasRole reports whether the user has at least the given predefined role on all keys that begin with the
// given prefix.
func (us users) hasRole(name string, role command.Role, start string) bool {
	return slices.ContainsFunc(us.grantsOf(name), func(g command.Grant) bool {
		return g.Role >= role && strings.HasPrefix(start, g.Prefix)
	})
}

// change applies a change to the users, which the caller must already be authorized to make. While access control is
// on, it rejects a change that would leave no user with the admin role on all keys.
func (us users) change(caller string, c command.UserChange) (users, command.Code) {
	var next users
	var code command.Code
	switch c := c.(type) {
	case command.Authenticated:
		return us.changeAuthenticated(caller, c)
	case command.RevokeLeases:
		return us, command.CodeOK // package revisions models the leases
	case command.AuthCall:
		next, code = us.called(caller, c)
	case command.AddFirstUser:
		next, code = us.addedFirst(c)
	case command.AddUser:
		next, code = us.added(caller, c.Name)
	default:
		next, code = us.changed(c)
	}
	if code != command.CodeOK {
		return us, code
	}
	if next.enforced && !next.hasAdmin() {
		return us, command.CodeBadInput
	}
	return next, command.CodeOK
}

// changed returns the users after applying c, which is a native change of an existing user. The result is valid only
// if the returned code is CodeOK.
func (us users) changed(c command.UserChange) (users, command.Code) {
	if !us.exists(c.Subject()) {
		return us, command.CodeNotFound
	}
	switch c := c.(type) {
	case command.RemoveUser:
		return us.without(c.Name).withPin(c.Name, "", "", 0), command.CodeOK
	case command.GrantRole:
		return us.granted(c.User, c.Grant)
	case command.RevokeRole:
		return us.revoked(c.User, c.Grant)
	case command.SetToken:
		taken := slices.ContainsFunc(us.tokens, func(p pair) bool { return p.key != c.User && p.value == string(c.Hash) })
		us.tokens = us.tokens.with(c.User, command.Some(c.Hash))
		return us, unless(len(c.Hash) == 0 || len(c.Hash) == 32 && !taken && c.User != command.Anonymous, command.CodeBadInput)
	case command.SetPassword:
		return us.withPassword(c)
	default:
		panic("model: unknown type of user change")
	}
}

// without removes a user with its credentials and roles. It does not revoke any certificate.
func (us users) without(name string) users {
	ofOthers := func(key string) bool { return !strings.HasPrefix(key, grantKey(name, "")) }
	us.tokens = us.tokens.with(name, command.None)
	us.origins = us.origins.with(name, command.None)
	us.roles = us.roles.only(ofOthers)
	us.members = us.members.only(ofOthers)
	return us.withoutPassword(name)
}

func (us users) withoutPassword(name string) users {
	us.passwords = us.passwords.with(name, command.None)
	us.bcrypts = us.bcrypts.with(name, command.None)
	return us
}

// withPassword sets a password natively. From then on, etcd's API can set the password too.
func (us users) withPassword(c command.SetPassword) (users, command.Code) {
	us = us.withoutPassword(c.User)
	if !us.isNative(c.User) {
		us.origins = us.origins.with(c.User, command.Some([]byte(mayHavePassword)))
	}
	if len(c.Hash) == 0 {
		return us, command.CodeOK
	}
	us.passwords = us.passwords.with(c.User, command.Some(c.Hash))
	return us, unless(isPasswordHash(c.Hash) && c.User != command.Anonymous, command.CodeBadInput)
}

func isPasswordHash(hash []byte) bool {
	if len(hash) != 52 {
		return false
	}
	iterations := binary.LittleEndian.Uint32(hash)
	return 4096 <= iterations && iterations <= 600_000
}

func (us users) addedFirst(c command.AddFirstUser) (users, command.Code) {
	next, code := us.added(c.Name, c.Name)
	if code != command.CodeOK || us.hasAdmin() || us.exists(c.Name) || len(c.TokenHash) != 32 {
		return us, command.CodeBadInput
	}
	return next.changed(command.SetToken{User: c.Name, Hash: c.TokenHash})
}

// unless returns CodeOK if good is true, and failure otherwise.
func unless(good bool, failure command.Code) command.Code {
	if good {
		return command.CodeOK
	}
	return failure
}

func (us users) added(caller, name string) (users, command.Code) {
	first := !us.hasAdmin() && !us.exists(name)
	if command.CheckUserName(name) != nil || first && name != caller {
		return us, command.CodeBadInput
	}
	if !us.exists(name) {
		us.tokens = us.tokens.with(name, command.Some(nil))
	}
	if first {
		us.enforced = true
		return us.granted(name, command.Grant{Role: command.RoleAdmin})
	}
	return us, command.CodeOK
}

func (us users) granted(name string, g command.Grant) (users, command.Code) {
	known := g.Role == command.RoleRead || g.Role == command.RoleWrite || g.Role == command.RoleAdmin && name != command.Anonymous
	us.roles = us.roles.with(grantKey(name, g.Prefix), command.Some([]byte{byte(g.Role)}))
	return us, unless(known && len(g.Prefix) <= 1024, command.CodeBadInput)
}

func (us users) revoked(name string, g command.Grant) (users, command.Code) {
	had := slices.Contains(us.grantsOf(name), g)
	us.roles = us.roles.with(grantKey(name, g.Prefix), command.None)
	return us, unless(had, command.CodeNotFound)
}

// visibleTo returns the users and grants that a ListUsers query shows to caller.
func (us users) visibleTo(caller string) []command.User {
	var list []command.User
	for _, p := range us.tokens {
		whole := p.key == caller || us.isAdmin(caller) || !us.enforced
		grants := slices.DeleteFunc(us.grantsOf(p.key), func(g command.Grant) bool {
			return !whole && !us.hasRole(caller, command.RoleAdmin, g.Prefix)
		})
		if whole || len(grants) > 0 {
			list = append(list, command.User{Name: p.key, Grants: grants, HasToken: whole && p.value != "",
				HasPassword: whole && us.passwords.get(p.key).Some})
		}
		if whole {
			list[len(list)-1].Certificates = us.certificatesOf(p.key)
			list[len(list)-1].Roles = us.rolesOf(p.key)
			list[len(list)-1].Unenforced = !us.enforced
		}
	}
	return list
}
