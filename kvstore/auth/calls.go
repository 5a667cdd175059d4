package auth

import (
	"cmp"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// These errors of a command.AuthCall have counterparts in etcd. The result of an update holds only their code and their
// message, so the messages are distinct.
var (
	ErrUserEmpty            = command.Errorf(command.CodeBadInput, "the name of the user is empty")
	ErrUserExists           = command.Errorf(command.CodeBadInput, "the user already exists")
	ErrUserNotFound         = command.Errorf(command.CodeNotFound, "the user does not exist")
	ErrRoleEmpty            = command.Errorf(command.CodeBadInput, "the name of the role is empty")
	ErrRoleExists           = command.Errorf(command.CodeBadInput, "the role already exists")
	ErrRoleNotFound         = command.Errorf(command.CodeNotFound, "the role does not exist")
	ErrRoleNotGranted       = command.Errorf(command.CodeNotFound, "the user does not have the role")
	ErrPermissionNotGranted = command.Errorf(command.CodeNotFound, "the role has no permission on the range")
	ErrNoRootUser           = command.Errorf(command.CodeBadInput, "the user root does not exist")
	ErrNoRootRole           = command.Errorf(command.CodeBadInput, "the user root does not have the role root")
	ErrInvalidChange        = command.Errorf(command.CodeBadInput,
		"the range is empty, or the change would remove root or the last admin")
)

// revocationBytes is the part of MaxBytes that etcd's API cannot fill, so that certificates can still be revoked.
const revocationBytes = 2 << 10

// applyCall implements Apply for a command.AuthCall.
func (p *Policy) applyCall(caller string, c command.AuthCall) (*Policy, error) {
	byNode := c.Op == command.CompletePassword || c.Op == command.RevokeKey
	if err := p.CheckUpdate(caller, c); err != nil && !byNode {
		return p, err
	}
	next := p.clone()
	var err error
	switch c.Op {
	case command.AuthEnable:
		err = next.enable(caller)
	case command.AuthDisable:
		next.disable()
	case command.UserAdd:
		err = next.addEtcdUser(c)
	case command.UserDelete, command.UserChangePassword, command.UserGrantRole, command.UserRevokeRole:
		err = next.changeEtcdUser(c)
	case command.RoleAdd:
		err = next.addRole(c.Role)
	case command.RoleDelete, command.RoleGrantPermission, command.RoleRevokePermission:
		err = next.changeRole(c)
	case command.CompletePassword:
		err = next.completePassword(c)
	case command.RevokeKey:
		next.revokeKey(c.User, command.Fingerprints(c.Hash))
	}
	if err == nil && next.lacksAdmin() {
		err = ErrInvalidChange
	}
	limit := max(p.Size(), MaxBytes-revocationBytes)
	if byNode {
		limit = MaxBytes
	}
	if err := cmp.Or(err, next.seal().checkSize(limit)); err != nil || p == nil && next.calls == 0 {
		return p, err // a cluster without users must keep its nil policy, for which the master adds the initial admin
	}
	return next, nil
}

// The following methods modify a clone of the policy. They increment the field calls if etcd would count the
// operation in its revision.

// enable turns access control on. etcd requires the user root for that, but a cluster whose admin was added natively
// need not have one. That admin must be known to have a credential.
func (p *Policy) enable(caller string) error {
	isNativeAdmin := func(u *user) bool {
		return u.origin == addedNatively && u.isClusterAdmin() && (u.name == caller || u.credentials != credentials{})
	}
	switch root := p.find(Root); {
	case !p.off || root.isClusterAdmin() || slices.ContainsFunc(p.users, isNativeAdmin):
		p.off = false
		return nil
	case root == nil:
		return ErrNoRootUser
	default:
		return ErrNoRootRole
	}
}

func (p *Policy) disable() {
	if !p.off {
		p.off = true
		p.disables++
		p.calls++
	}
}

func (p *Policy) addEtcdUser(c command.AuthCall) error {
	u := user{name: command.StoredName(c.User), origin: addedThroughEtcd}
	switch {
	case c.User == "":
		return ErrUserEmpty
	case u.name == "":
		return badInput("the name %s is reserved: choose another name", c.User)
	case p.HasUser(u.name):
		return ErrUserExists
	case c.NoPassword:
		u.origin = addedWithoutPassword
	}
	err := cmp.Or(command.CheckUserName(u.name), u.setEtcdPassword(c))
	p.setUser(u)
	p.calls++
	return err
}

// setEtcdPassword sets the password of a copy of a user.
func (u *user) setEtcdPassword(c command.AuthCall) error {
	u.credentials = credentials{tokenHash: u.tokenHash}
	if c.Bcrypt != "" && u.origin != addedWithoutPassword {
		u.bcrypt = c.Bcrypt
		// The placeholder reserves space, so that a full policy cannot prevent the first login.
		u.passwordHash = cmp.Or(string(c.Hash), unmatchedHash)
	}
	return cmp.Or(checkBcrypt(u.name, u.bcrypt), checkPassword(u.name, u.passwordHash))
}

// completePassword has no effect if the password has been set again since the node verified it. The old password would
// otherwise become valid again.
func (p *Policy) completePassword(c command.AuthCall) error {
	name := command.StoredName(c.User)
	if c.Bcrypt == "" || p.IncompleteHash(name) != c.Bcrypt {
		return nil
	}
	u := *p.find(name)
	err := u.setEtcdPassword(c)
	p.setUser(u)
	return err
}

func (p *Policy) changeEtcdUser(c command.AuthCall) (err error) {
	name := command.StoredName(c.User)
	dethrones := c.Op == command.UserDelete || c.Op == command.UserRevokeRole && c.Role == Root
	if !p.off && name == Root && dethrones {
		return ErrInvalidChange
	}
	if !p.HasUser(name) {
		return ErrUserNotFound
	}
	u := *p.find(name)
	g, predefined := PredefinedRole(c.Role)
	switch holds := p.Holds(name, c.Role); {
	case c.Op == command.UserDelete: // as in etcd, its certificates are not revoked
		p.removeUser(name)
		p.calls++
		return nil
	case c.Op == command.UserChangePassword:
		err = u.setEtcdPassword(c)
	case c.Op == command.UserRevokeRole && !holds:
		return ErrRoleNotGranted
	case c.Op == command.UserRevokeRole:
		u.drop(c.Role)
	case holds:
		return nil
	case predefined:
		err = u.grant(g)
	case p.findRole(c.Role) == nil:
		return ErrRoleNotFound
	default:
		u.roles = slices.Sorted(slices.Values(append(slices.Clone(u.roles), c.Role)))
	}
	p.setUser(u)
	p.calls++
	return err
}

// drop removes the named role from a user, which must be a copy.
func (u *user) drop(name string) {
	u.roles = without(u.roles, name)
	if g, predefined := PredefinedRole(name); predefined {
		u.grants = without(u.grants, g)
	}
}

func (p *Policy) addRole(name string) error {
	i, found := p.searchRole(name)
	if found {
		return ErrRoleExists
	}
	p.roles = slices.Insert(p.roles, i, role{name: name})
	p.calls++
	return checkRoleName(name)
}

func checkRoleName(name string) error {
	switch {
	case name == "":
		return ErrRoleEmpty
	case len(name) > command.MaxGrantBytes:
		return badInput("the name of the role has %d bytes, but at most %d are allowed", len(name), command.MaxGrantBytes)
	case strings.HasPrefix(name, predefinedPrefix):
		return badInput("the names that begin with %s are reserved for the predefined roles, which need not be created: "+
			"grant it directly, or choose another name", predefinedPrefix)
	default:
		return nil
	}
}

// changeRole deletes a role or changes one of its permissions, and updates the users that have the role.
func (p *Policy) changeRole(c command.AuthCall) error {
	if c.Op == command.RoleDelete && c.Role == Root && !p.off {
		return ErrInvalidChange
	}
	if err := checkPermission(c.Permission); err != nil && c.Op == command.RoleGrantPermission {
		return err
	}
	i, found := p.searchRole(c.Role)
	if !found {
		return ErrRoleNotFound
	}
	if c.Op == command.RoleDelete {
		p.roles = slices.Delete(p.roles, i, i+1)
	} else if err := p.roles[i].change(c); err != nil {
		return err
	}
	for _, holder := range slices.Clone(p.users) {
		if u := *holder; slices.Contains(u.roles, c.Role) || c.Role == Root {
			if c.Op == command.RoleDelete {
				u.drop(c.Role)
			}
			p.setUser(u)
		}
	}
	p.calls++
	return nil
}

// change grants or revokes a permission. A grant replaces the permission on the same range.
func (r *role) change(c command.AuthCall) error {
	r.permissions = slices.Clone(r.permissions)
	switch i := slices.IndexFunc(r.permissions, func(p command.Permission) bool { return sameRange(p, c.Permission) }); {
	case c.Op == command.RoleRevokePermission && i < 0:
		return ErrPermissionNotGranted
	case c.Op == command.RoleRevokePermission:
		r.permissions = without(r.permissions, r.permissions[i])
	case i >= 0:
		r.permissions[i] = c.Permission
	default:
		r.permissions = append(r.permissions, c.Permission)
		slices.SortStableFunc(r.permissions, func(a, b command.Permission) int { return cmp.Compare(a.Key, b.Key) })
	}
	return nil
}

func checkPermission(p command.Permission) error {
	switch {
	case p.Key == "" || p.End != "" && p.End != noEnd && p.End <= p.Key:
		return ErrInvalidChange
	case p.Access < command.ReadAccess || p.Access > command.ReadWriteAccess:
		return badInput("the type of the permission is unknown: choose READ, WRITE or READWRITE")
	default:
		return nil
	}
}
