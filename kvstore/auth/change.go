package auth

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Apply returns the policy that results when caller makes the given change. If the change fails, it
// returns p and a *command.Error with CodeDenied, CodeNotFound or CodeBadInput.
//
// A command.Authenticated is subject to further rules: the caller's credential must still be valid, an
// admin must remain able to connect, and the admin of a prefix gets only a share of the policy.
func (p *Policy) Apply(caller string, change command.UserChange) (*Policy, error) {
	c, authenticated := change.(command.Authenticated)
	if !authenticated {
		c.UserChange = change
	}
	if err := cmp.Or(p.checkCredential(caller, c), p.CheckUpdate(caller, change)); err != nil {
		return p, err
	}
	next, err := p.changed(caller, c)
	if err != nil {
		return p, err
	}
	if !slices.ContainsFunc(next.users, (*user).isClusterAdmin) {
		return p, badInput("%s is the last admin on all keys: grant that role to another user first", change.Subject())
	}
	if authenticated {
		err = p.checkLockout(next, caller, c)
	}
	if _, grants := c.UserChange.(command.GrantRole); grants && authenticated {
		err = cmp.Or(err, p.checkShare(next, caller))
	}
	if err := cmp.Or(err, next.checkSize()); err != nil {
		return p, err
	}
	return next, nil
}

// changed returns the policy after c, without checking it as a whole.
func (p *Policy) changed(caller string, c command.Authenticated) (*Policy, error) {
	if set, ok := c.UserChange.(command.SetCertificates); ok {
		return p.withCertificates(set, c.Authorities)
	}
	u, err := p.changedUser(caller, c.UserChange)
	if err != nil {
		return nil, err
	}
	name := c.Subject()
	next := p.with(name, u)
	if u == nil && name != command.Anonymous {
		next = next.withPin(pin{name: name, authorities: cmp.Or(c.Authorities, p.pinOf(name).authorities)})
	}
	return next, nil
}

func (p *Policy) checkSize() error {
	if p.Size() <= MaxBytes {
		return nil
	}
	largest := slices.MaxFunc(p.users, func(a, b *user) int { return a.size() - b.size() })
	return badInput("users, roles and tokens would take %d bytes, but at most %d are allowed: remove some first. "+
		"The largest user, %s, takes %d bytes, and %d names have revoked certificates",
		p.Size(), MaxBytes, largest.name, largest.size(), len(p.pins))
}

func unknownUser(name string) error {
	return command.Errorf(command.CodeNotFound, "%s is not a known user", displayName(name))
}

func badInput(format string, args ...any) error {
	return command.Errorf(command.CodeBadInput, format, args...)
}

// with returns a copy of p in which the named user is set to u, or removed if u is nil.
func (p *Policy) with(name string, u *user) *Policy {
	users := slices.Clone(p.all())
	i, found := p.search(name)
	if found {
		users = slices.Delete(users, i, i+1)
	}
	if u != nil {
		users = slices.Insert(users, i, u)
	}
	if p.Open() {
		return &Policy{users: users}
	}
	return &Policy{users: users, pins: p.pins}
}

// changedUser returns the affected user as it will be after the change, or nil if the change
// removes the user.
func (p *Policy) changedUser(caller string, change command.UserChange) (*user, error) {
	if first, ok := change.(command.AddFirstUser); ok {
		return p.firstUser(first)
	}
	u := p.find(change.Subject())
	if _, adds := change.(command.AddUser); u == nil && !adds {
		return nil, unknownUser(change.Subject())
	}
	switch change := change.(type) {
	case command.AddUser:
		if u != nil {
			return u, nil
		}
		return p.addedUser(caller, change.Name)
	case command.RemoveUser:
		return nil, nil
	case command.RevokeLeases:
		return u, nil // leases are not part of the policy
	case command.GrantRole:
		return u.withGrant(change.Grant)
	case command.RevokeRole:
		return u.withoutGrant(change.Grant)
	case command.SetToken:
		return p.withToken(u, string(change.Hash))
	case command.SetPassword:
		return u.withPassword(string(change.Hash))
	default:
		panic(fmt.Sprintf("auth: unknown change %T", change))
	}
}

func (p *Policy) addedUser(caller, name string) (*user, error) {
	switch err := command.CheckUserName(name); {
	case err != nil:
		return nil, err
	case !p.Open():
		return newUser(name, credentials{}, nil), nil
	case caller == command.Anonymous:
		return nil, badInput("the first user becomes the admin, but this client is not authenticated: connect with a client certificate, or pass --token-file on a cluster without TLS")
	case caller != name:
		return nil, badInput("the first user must be the caller, %s, who would otherwise be locked out: add that user first", displayName(caller))
	default:
		return newUser(name, credentials{}, []command.Grant{{Role: command.RoleAdmin}}), nil
	}
}

func (p *Policy) firstUser(c command.AddFirstUser) (*user, error) {
	admin := command.Grant{Role: command.RoleAdmin}
	switch err := command.CheckUserName(c.Name); {
	case err != nil:
		return nil, err
	case !p.Open():
		return nil, badInput("the cluster already has users: add further users as one of its admins")
	case len(c.TokenHash) == 0:
		return nil, badInput("the first user needs a token, or nobody could act as that user: send the token's SHA-256 hash")
	default:
		return p.withToken(newUser(c.Name, credentials{}, []command.Grant{admin}), string(c.TokenHash))
	}
}

func (u *user) withPassword(hash string) (*user, error) {
	if err := checkPassword(u.name, hash); err != nil {
		return nil, err
	}
	return newUser(u.name, credentials{tokenHash: u.tokenHash, passwordHash: hash}, u.grants), nil
}

func (u *user) withGrant(g command.Grant) (*user, error) {
	if err := checkGrant(u.name, g); err != nil {
		return nil, err
	}
	grants := slices.Clone(u.grants)
	if i, found := slices.BinarySearchFunc(grants, g, byPrefix); found {
		grants[i] = g
	} else {
		grants = slices.Insert(grants, i, g)
	}
	return newUser(u.name, u.credentials, grants), nil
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

func (u *user) withoutGrant(g command.Grant) (*user, error) {
	i := slices.Index(u.grants, g)
	if i < 0 {
		return nil, command.Errorf(command.CodeNotFound, "%s was not granted the role %v", u.name, g)
	}
	return newUser(u.name, u.credentials, slices.Delete(slices.Clone(u.grants), i, i+1)), nil
}

func (p *Policy) withToken(u *user, hash string) (*user, error) {
	if err := checkToken(u.name, hash); err != nil {
		return nil, err
	}
	if hash != "" && slices.ContainsFunc(p.all(), func(other *user) bool { return other != u && other.tokenHash == hash }) {
		return nil, badInput("another user has this token: generate a new token")
	}
	return newUser(u.name, credentials{tokenHash: hash, passwordHash: u.passwordHash}, u.grants), nil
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
