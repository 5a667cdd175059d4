package auth

import (
	"cmp"
	"slices"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Revoked returns the changes that remove from p every right that one of the later policies no longer grants.
// The changes to users come first, sorted by user, and each is one of the following:
//
//   - a RemoveUser for a user that is gone
//   - a RevokeRole for a grant that is gone, unless a shorter prefix still gives that role
//   - a GrantRole for a grant that was replaced by a lower role
//   - a SetToken without a hash for a token that was removed or replaced
//   - a SetPassword without a hash for a password that was removed or replaced
//   - a SetCertificates for a user whose certificates were revoked. It names no keys, because the user
//     needs a new certificate, and must not be applied as it is.
//   - an AuthCall with UserRevokeRole for a role that the user has lost
//   - an AuthCall with RoleRevokePermission for a permission that is gone or allows less
//
// A nil policy revokes nothing.
func (p *Policy) Revoked(later ...*Policy) (changes []command.UserChange) {
	later = slices.DeleteFunc(slices.Clone(later), func(l *Policy) bool { return l == nil })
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
	for _, r := range p.namedRoles() {
		changes = append(changes, r.revoked(later)...)
	}
	return changes
}

// revoked implements Revoked for one role. The users of a deleted role have lost it, so that needs no change here.
func (r role) revoked(later []*Policy) (changes []command.UserChange) {
	for _, permission := range r.permissions {
		stillAllows := func(kept command.Permission) bool {
			return sameRange(kept, permission) && permission.Access&^kept.Access == 0
		}
		revokes := func(l *Policy) bool {
			version := l.findRole(r.name)
			return version != nil && !slices.ContainsFunc(version.permissions, stillAllows)
		}
		if slices.ContainsFunc(later, revokes) {
			changes = append(changes, command.AuthCall{Op: command.RoleRevokePermission, Role: r.name, Permission: permission})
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
	for _, name := range u.roles {
		if slices.ContainsFunc(versions, func(v *user) bool { return !slices.Contains(v.roles, name) }) {
			changes = append(changes, command.AuthCall{Op: command.UserRevokeRole, User: etcdName(u.name), Role: name})
		}
	}
	if u.tokenHash != "" && slices.ContainsFunc(versions, func(v *user) bool { return v.tokenHash != u.tokenHash }) {
		changes = append(changes, command.SetToken{User: u.name})
	}
	hasOtherPassword := func(v *user) bool { return cmp.Or(v.bcrypt, v.passwordHash) != cmp.Or(u.bcrypt, u.passwordHash) }
	if u.passwordHash != "" && slices.ContainsFunc(versions, hasOtherPassword) {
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
