package auth

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Apply returns the policy that results when caller makes the given change. If the change fails, it
// returns p and a *command.Error with CodeDenied, CodeNotFound or CodeBadInput. For a command.AuthCall, that is one of
// this package's errors if etcd would fail too.
//
// A command.Authenticated is subject to further rules: the caller's credential must still be valid, an
// admin must remain able to connect, and the admin of a prefix gets only a share of the policy.
func (p *Policy) Apply(caller string, change command.UserChange) (*Policy, error) {
	if call, isCall := change.(command.AuthCall); isCall {
		return p.applyCall(caller, call)
	}
	c, authenticated := change.(command.Authenticated)
	if !authenticated {
		c.UserChange = change
	}
	if err := cmp.Or(p.checkCredential(caller, c), p.CheckUpdate(caller, change)); err != nil {
		return p, err
	}
	if err := p.checkSelfService(caller, c); err != nil && authenticated {
		return p, err
	}
	next := p.clone()
	if err := next.change(caller, c); err != nil {
		return p, err
	}
	if next.seal().lacksAdmin() {
		return p, badInput("%s is the last admin on all keys: grant that role to another user first", change.Subject())
	}
	var err error
	if authenticated {
		err = p.checkLockout(next, caller, c)
	}
	if _, grants := c.UserChange.(command.GrantRole); grants && authenticated {
		err = cmp.Or(err, p.checkShare(next, caller))
	}
	if err := cmp.Or(err, next.checkSize(MaxBytes)); err != nil {
		return p, err
	}
	return next, nil
}

// checkSelfService returns an error if a caller that has logged in with a password sets a credential, unless it is an
// admin. The thief of the password could otherwise keep its access after the password has been changed.
func (p *Policy) checkSelfService(caller string, c command.Authenticated) error {
	loggedIn := caller != command.Anonymous && len(c.TokenHash) == 0 && c.Certificate.Key == ""
	switch c.UserChange.(type) {
	case command.SetToken, command.SetPassword:
		if loggedIn {
			return p.Require(caller, clusterAdmin)
		}
	default:
	}
	return nil
}

// AwaitsFirstAdmin reports whether the next user that is added natively becomes an admin and turns access control on.
func (p *Policy) AwaitsFirstAdmin() bool { return p.Admin() == command.Anonymous }

// lacksAdmin reports whether p is enforced, but nobody could manage the users or turn access control off.
func (p *Policy) lacksAdmin() bool {
	return !p.off && !slices.ContainsFunc(p.users, (*user).isClusterAdmin)
}

// WithAdmin returns a copy of p that is enforced, and in which the named user is an admin on all keys. It returns a
// *command.Error with CodeBadInput if a user with that name already exists without that role, because the existing
// password would otherwise gain access to everything.
func (p *Policy) WithAdmin(name string) (*Policy, error) {
	next := p.clone()
	next.off = false
	switch u := p.find(name); {
	case u == nil:
		next.setUser(user{name: name, grants: []command.Grant{clusterAdmin}})
	case !u.isClusterAdmin():
		return nil, badInput("the user %s exists and is not an admin on all keys: choose another name", name)
	}
	if err := cmp.Or(command.CheckUserName(name), checkGrant(name, clusterAdmin), next.seal().checkSize(MaxBytes)); err != nil {
		return nil, err
	}
	return next, nil
}

// clusterAdmin is the admin role on all keys.
var clusterAdmin = command.Grant{Role: command.RoleAdmin}

// change makes the change c in a clone, without checking the policy as a whole.
func (p *Policy) change(caller string, c command.Authenticated) error {
	switch change := c.UserChange.(type) {
	case command.SetCertificates:
		return p.setCertificates(change, c)
	case command.AddFirstUser:
		return p.addFirstUser(change)
	case command.AddUser:
		return p.addUser(caller, change.Name)
	default:
	}
	name := c.Subject()
	if !p.HasUser(name) {
		return unknownUser(name)
	}
	u := *p.find(name)
	var err error
	switch change := c.UserChange.(type) {
	case command.RemoveUser:
		p.removeUser(name)
		if name != command.Anonymous {
			p.revokeCertificates(name, "", c)
		}
		return nil
	case command.RevokeLeases: // leases are not part of the policy
	case command.GrantRole:
		err = u.grant(change.Grant)
	case command.RevokeRole:
		err = u.revoke(change.Grant)
	case command.SetToken:
		err = p.setToken(&u, string(change.Hash))
	case command.SetPassword:
		u.credentials = credentials{tokenHash: u.tokenHash, passwordHash: string(change.Hash)}
		u.origin = min(u.origin, addedThroughEtcd) // etcd's API must be able to replace this password
		err = checkPassword(name, u.passwordHash)
	default:
		panic(fmt.Sprintf("auth: unknown change %T", change))
	}
	p.setUser(u)
	return err
}

func (p *Policy) checkSize(limit int) error {
	var largest user
	permissions := 0
	for _, u := range p.users {
		permissions += u.permissions
		if p.size > limit && u.size() > largest.size() {
			largest = *u
		}
	}
	switch {
	case p.size > limit:
		return badInput("users, roles and tokens would take %d bytes, but at most %d are allowed: remove some first. "+
			"The largest user, %s, takes %d bytes, there are %d roles, and %d names have revoked certificates",
			p.size, limit, displayName(largest.name), largest.size(), len(p.roles), len(p.pins))
	case permissions > MaxPermissions:
		return badInput("all users together would have %d permissions, but at most %d are allowed: "+
			"replace permissions on single keys by ranges, or give the role to fewer users", permissions, MaxPermissions)
	default:
		return nil
	}
}

func unknownUser(name string) error {
	return command.Errorf(command.CodeNotFound, "%s is not a known user", displayName(name))
}

func badInput(format string, args ...any) error {
	return command.Errorf(command.CodeBadInput, format, args...)
}

func (p *Policy) addUser(caller, name string) error {
	switch err := command.CheckUserName(name); {
	case err != nil || p.HasUser(name):
		return err
	case !p.AwaitsFirstAdmin():
		p.setUser(user{name: name})
	case caller == command.Anonymous:
		return badInput("the first user becomes the admin, but this client is not authenticated: " +
			"connect with a client certificate, or pass --token-file on a cluster without TLS")
	case caller != name:
		return badInput("the first user must be the caller, %s, who would otherwise be locked out: add that user first",
			displayName(caller))
	default:
		p.setUser(user{name: name, grants: []command.Grant{clusterAdmin}})
		p.off = false
	}
	return nil
}

func (p *Policy) addFirstUser(c command.AddFirstUser) error {
	switch err := command.CheckUserName(c.Name); {
	case err != nil:
		return err
	case !p.AwaitsFirstAdmin() || p.HasUser(c.Name):
		return badInput("the cluster already has users: add further users as one of its admins")
	case len(c.TokenHash) == 0:
		return badInput("the first user needs a token, or nobody could act as that user: send the token's SHA-256 hash")
	}
	u := user{name: c.Name, grants: []command.Grant{clusterAdmin}}
	err := p.setToken(&u, string(c.TokenHash))
	p.setUser(u)
	p.off = false
	return err
}

// grant gives a predefined role to a user, which must be a copy. The role replaces any other role on the same
// prefix.
func (u *user) grant(g command.Grant) error {
	u.grants = slices.DeleteFunc(slices.Clone(u.grants), func(old command.Grant) bool { return old.Prefix == g.Prefix })
	i, _ := slices.BinarySearchFunc(u.grants, g, byPrefix)
	u.grants = slices.Insert(u.grants, i, g)
	return checkGrant(u.name, g)
}

func byPrefix(a, b command.Grant) int { return strings.Compare(a.Prefix, b.Prefix) }

// checkGrant returns an error if g is invalid or cannot be granted to the named user.
func checkGrant(name string, g command.Grant) error {
	switch {
	case !g.Role.Valid():
		return badInput("unknown %v: choose read, write or admin", g.Role)
	case len(g.Prefix) > command.MaxGrantBytes:
		return badInput("the prefix has %d bytes, but at most %d are allowed: choose a shorter prefix", len(g.Prefix), command.MaxGrantBytes)
	case g.Role == command.RoleAdmin && name == command.Anonymous:
		return badInput("%s represents all unauthenticated clients and cannot be an admin: grant it read or write", name)
	default:
		return nil
	}
}

// revoke removes a predefined role from a user, which must be a copy.
func (u *user) revoke(g command.Grant) error {
	if !slices.Contains(u.grants, g) {
		return command.Errorf(command.CodeNotFound, "%s was not granted the role %v", u.name, g)
	}
	u.grants = without(u.grants, g)
	return nil
}

// without returns a copy of list that lacks element. It returns nil if nothing remains.
func without[T comparable](list []T, element T) []T {
	return append([]T(nil), slices.DeleteFunc(slices.Clone(list), func(e T) bool { return e == element })...)
}

func (p *Policy) setToken(u *user, hash string) error {
	hasIt := func(other *user) bool { return other.name != u.name && other.tokenHash == hash }
	if hash != "" && slices.ContainsFunc(p.users, hasIt) {
		return badInput("another user has this token: generate a new token")
	}
	u.tokenHash = hash
	return checkToken(u.name, hash)
}

// checkToken returns an error if hash is invalid or the named user cannot have a token.
func checkToken(name, hash string) error {
	switch {
	case hash == "":
		return nil
	case len(hash) != command.TokenHashBytes:
		return badInput("the token hash has %d bytes: send the token's SHA-256 hash, which has %d bytes", len(hash), command.TokenHashBytes)
	case name == command.Anonymous:
		return badInput("%s represents all unauthenticated clients and cannot have a token: add a separate user for the token", name)
	default:
		return nil
	}
}
