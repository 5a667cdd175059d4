package auth

import (
	"slices"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Revoked returns the changes that take away from p whatever one of the later policies no longer
// allows. They are sorted by user, and each is one of the following:
//
//   - a RemoveUser for a user that is gone
//   - a RevokeRole for a grant that is gone, unless a shorter prefix still gives that role
//   - a GrantRole for a grant that was replaced by a lower role
//   - a SetToken without a hash for a token that was removed or replaced
//   - a SetPassword without a hash for a password that was removed or replaced
//   - a SetCertificates for a user whose certificates were revoked. It names no keys, because the user
//     needs a new certificate, and must not be applied as it is.
//
// An open policy revokes nothing.
func (p *Policy) Revoked(later ...*Policy) (changes []command.UserChange) {
	later = slices.DeleteFunc(slices.Clone(later), (*Policy).Open)
	for _, u := range p.all() {
		var versions []*user
		for _, l := range later {
			versions = append(versions, l.find(u.name))
		}
		changes = append(changes, u.revoked(versions)...)
		repinned := func(l *Policy) bool { return l.pinOf(u.name) != pin{} && l.pinOf(u.name) != p.pinOf(u.name) }
		if !slices.Contains(versions, nil) && slices.ContainsFunc(later, repinned) {
			changes = append(changes, command.SetCertificates{User: u.name})
		}
	}
	return changes
}

// revoked implements Revoked for one user. A nil version stands for a user that was removed.
func (u *user) revoked(versions []*user) (changes []command.UserChange) {
	if slices.Contains(versions, nil) {
		return []command.UserChange{command.RemoveUser{Name: u.name}}
	}
	for _, g := range u.grants {
		left := g
		for _, v := range versions {
			left.Role = min(left.Role, v.remainder(g))
		}
		switch {
		case !left.Role.Valid():
			changes = append(changes, command.RevokeRole{User: u.name, Grant: g})
		case left.Role < g.Role:
			changes = append(changes, command.GrantRole{User: u.name, Grant: left})
		}
	}
	if u.tokenHash != "" && slices.ContainsFunc(versions, func(v *user) bool { return v.tokenHash != u.tokenHash }) {
		changes = append(changes, command.SetToken{User: u.name})
	}
	if u.passwordHash != "" && slices.ContainsFunc(versions, func(v *user) bool { return v.passwordHash != u.passwordHash }) {
		changes = append(changes, command.SetPassword{User: u.name})
	}
	return changes
}

// remainder returns g.Role if u still has it. Otherwise it returns the role that has replaced g, or 0
// if there is none.
func (u *user) remainder(g command.Grant) command.Role {
	if u.has(g.Role, g.Prefix) {
		return g.Role
	}
	if i, replaced := slices.BinarySearchFunc(u.grants, g, byPrefix); replaced {
		return u.grants[i].Role
	}
	return 0
}
