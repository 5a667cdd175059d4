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
	tokens    state // maps a user name to its token hash, which is empty if there is no token
	passwords state // maps a user name to its password hash, if it has one
	roles     state // maps a grantKey to a role, encoded as one byte
	pinned    state // maps a name to the keys that are not revoked, if it has revoked certificates
	pinnedCAs state // maps the same names to the CAs that the revocation covers
}

// grantKey returns the key of a user's grant on a prefix. The key is unambiguous because user names
// cannot contain a zero byte.
func grantKey(name, prefix string) string { return name + "\x00" + prefix }

func (us users) exists(name string) bool { return us.tokens.get(name).Some }

// hasPassword reports whether the named user has the password with the given fingerprint.
func (us users) hasPassword(name string, fingerprint command.Fingerprints) bool {
	hash := us.passwords.get(name)
	return hash.Some && command.FingerprintsOf(hash.Bytes) == fingerprint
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

// hasRole reports whether the user has at least the given role on all keys that begin with the
// given prefix.
func (us users) hasRole(name string, role command.Role, start string) bool {
	return slices.ContainsFunc(us.grantsOf(name), func(g command.Grant) bool {
		return g.Role >= role && strings.HasPrefix(start, g.Prefix)
	})
}

// change applies a change to the users, which the caller must already be authorized to make. It
// rejects a change that would leave no user with the admin role on all keys.
func (us users) change(caller string, c command.UserChange) (users, command.Code) {
	if a, ok := c.(command.Authenticated); ok {
		return us.changeAuthenticated(caller, a)
	}
	if _, revokes := c.(command.RevokeLeases); revokes {
		return us, command.CodeOK // package revisions models the leases
	}
	if first, ok := c.(command.AddFirstUser); ok {
		return us.addedFirst(first)
	}
	if _, adds := c.(command.AddUser); !adds && !us.exists(c.Subject()) {
		return us, command.CodeNotFound
	}
	next, code := us.changed(caller, c)
	if code != command.CodeOK {
		return us, code
	}
	if !slices.ContainsFunc(next.tokens.keys(), func(name string) bool { return next.hasRole(name, command.RoleAdmin, "") }) {
		return us, command.CodeBadInput
	}
	return next, command.CodeOK
}

// changed returns the users after applying c. The result is valid only if the returned code is
// CodeOK.
func (us users) changed(caller string, c command.UserChange) (users, command.Code) {
	switch c := c.(type) {
	case command.AddUser:
		return us.added(caller, c.Name)
	case command.RemoveUser:
		us.tokens = us.tokens.with(c.Name, command.None)
		us.passwords = us.passwords.with(c.Name, command.None)
		if us.pinned.get(c.Name).Some {
			us.pinned = us.pinned.with(c.Name, command.Some(nil))
		}
		us.roles = us.roles.only(func(key string) bool { return !strings.HasPrefix(key, grantKey(c.Name, "")) })
		return us, command.CodeOK
	case command.GrantRole:
		return us.granted(c.User, c.Grant)
	case command.RevokeRole:
		had := slices.Contains(us.grantsOf(c.User), c.Grant)
		us.roles = us.roles.with(grantKey(c.User, c.Grant.Prefix), command.None)
		return us, unless(had, command.CodeNotFound)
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

func (us users) withPassword(c command.SetPassword) (users, command.Code) {
	if len(c.Hash) == 0 {
		us.passwords = us.passwords.with(c.User, command.None)
		return us, command.CodeOK
	}
	if len(c.Hash) != 52 || c.User == command.Anonymous {
		return us, command.CodeBadInput
	}
	iterations := binary.LittleEndian.Uint32(c.Hash)
	us.passwords = us.passwords.with(c.User, command.Some(c.Hash))
	return us, unless(4096 <= iterations && iterations <= 600_000, command.CodeBadInput)
}

func (us users) addedFirst(c command.AddFirstUser) (users, command.Code) {
	next, code := us.added(c.Name, c.Name)
	if code != command.CodeOK || len(us.tokens) > 0 || len(c.TokenHash) != 32 {
		return us, command.CodeBadInput
	}
	next.tokens = next.tokens.with(c.Name, command.Some(c.TokenHash))
	return next, command.CodeOK
}

// unless returns CodeOK if good is true, and failure otherwise.
func unless(good bool, failure command.Code) command.Code {
	if good {
		return command.CodeOK
	}
	return failure
}

func (us users) added(caller, name string) (users, command.Code) {
	first := len(us.tokens) == 0
	if command.CheckUserName(name) != nil || first && name != caller {
		return us, command.CodeBadInput
	}
	if !us.exists(name) {
		us.tokens = us.tokens.with(name, command.Some(nil))
	}
	if first {
		return us.granted(name, command.Grant{Role: command.RoleAdmin})
	}
	return us, command.CodeOK
}

func (us users) granted(name string, g command.Grant) (users, command.Code) {
	known := g.Role == command.RoleRead || g.Role == command.RoleWrite || g.Role == command.RoleAdmin && name != command.Anonymous
	us.roles = us.roles.with(grantKey(name, g.Prefix), command.Some([]byte{byte(g.Role)}))
	return us, unless(known && len(g.Prefix) <= 1024, command.CodeBadInput)
}

// visibleTo returns the users and grants that a ListUsers query shows to caller.
func (us users) visibleTo(caller string) []command.User {
	var list []command.User
	for _, p := range us.tokens {
		whole := p.key == caller || us.hasRole(caller, command.RoleAdmin, "")
		grants := slices.DeleteFunc(us.grantsOf(p.key), func(g command.Grant) bool {
			return !whole && !us.hasRole(caller, command.RoleAdmin, g.Prefix)
		})
		if whole || len(grants) > 0 {
			list = append(list, command.User{Name: p.key, Grants: grants, HasToken: whole && p.value != "",
				HasPassword: whole && us.passwords.get(p.key).Some})
		}
		if whole {
			list[len(list)-1].Certificates = us.certificatesOf(p.key)
		}
	}
	return list
}
