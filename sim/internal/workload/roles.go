package workload

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// namedRoles lists the roles that clients create and use most. The role "read" must not be mistaken for the predefined
// role with that name.
var namedRoles = [...]string{"read", "r1"}

// otherRoles lists etcd's names of some predefined roles, and some names that are invalid.
var otherRoles = [...]string{"root", "root", "root", "arakoon:write:k", "arakoon:write:k0", "arakoon:read:k1",
	"arakoon:read", "arakoon:admin:k", "arakoon:admin", ""}

// permittedRanges lists the ranges of permissions. They overlap, adjoin or leave gaps between the keys that the clients
// of the etcd key space use. The native keys begin with "k" too. The last two ranges are invalid.
var permittedRanges = [...]struct{ key, end string }{
	{"k0", "k1"}, {"k1", "l"}, {"k2", "l"}, {"k", "l"}, {"k0", ""}, {"k1", "k2"}, {"l", "\x00"}, {"x", ""},
	{"k1", "k1"}, {"", "k1"},
}

// etcdSetup returns step k of the setup of a user through etcd's API, or nil after the last step.
//
// If the first step precedes the first native user, the cluster has users while access control is off. The following
// steps therefore make Admin an admin and turn access control on. They also undo a later AuthDisable.
func (d *draw) etcdSetup(own string, k int) command.Update {
	role := namedRoles[int(d.client/2)%len(namedRoles)]
	switch k {
	case 0:
		return d.withPassword(command.AuthCall{Op: command.UserAdd, User: etcdName(own)})
	case 1:
		return command.AddUser{Name: Admin}
	case 2:
		return command.GrantRole{User: Admin, Grant: command.Grant{Role: command.RoleAdmin}}
	case 3:
		return command.AuthCall{Op: command.AuthEnable}
	case 4:
		return command.AuthCall{Op: command.RoleAdd, Role: role}
	case 5:
		return command.AuthCall{Op: command.UserGrantRole, User: etcdName(own), Role: role}
	case 6, 7, 8:
		return command.AuthCall{Op: command.RoleGrantPermission, Role: role, Permission: d.permission()}
	default:
		return nil
	}
}

// etcdName returns the name that one of UserNames has in etcd's API. For command.Anonymous, which has none, it returns
// a name that is reserved.
func etcdName(user string) string {
	switch user {
	case command.EtcdAnonymous:
		return command.Anonymous
	case command.Anonymous:
		return command.EtcdAnonymous
	default:
		return user
	}
}

// authOps lists the operations of random calls. Those that change permissions are the most frequent, and access
// control is on for most of the time.
var authOps = [...]command.AuthOp{
	command.RoleGrantPermission, command.RoleGrantPermission, command.RoleGrantPermission, command.RoleGrantPermission,
	command.RoleRevokePermission, command.RoleRevokePermission, command.RoleRevokePermission,
	command.UserGrantRole, command.UserGrantRole, command.UserGrantRole, command.UserRevokeRole, command.UserRevokeRole,
	command.RoleAdd, command.RoleAdd, command.RoleDelete,
	command.UserAdd, command.UserAdd, command.UserDelete, command.UserChangePassword,
	command.AuthEnable, command.AuthEnable, command.AuthEnable, command.AuthDisable,
	command.CompletePassword, command.RevokeKey,
}

// authCall returns a random call of etcd's Auth service, or one that a node proposes on its own behalf.
func (d *draw) authCall() command.AuthCall {
	c := command.AuthCall{Op: authOps[d.below(len(authOps))]}
	switch c.Op {
	case command.AuthEnable, command.AuthDisable:
	case command.UserAdd, command.UserChangePassword, command.CompletePassword:
		c.User = etcdName(d.user())
		return d.withPassword(c)
	case command.UserDelete:
		c.User = etcdName(d.user())
	case command.UserGrantRole, command.UserRevokeRole:
		c.User = etcdName([...]string{UserNames[2], d.user()}[d.below(2)]) // the first is set up with a named role
		c.Role = d.role()
	case command.RoleAdd, command.RoleDelete:
		c.Role = d.role()
	case command.RoleGrantPermission, command.RoleRevokePermission:
		c.Role = d.role()
		c.Permission = d.permission()
	case command.RevokeKey:
		c.User = d.user()
		c.Hash = []byte(d.fingerprint(2))
	}
	return c
}

func (d *draw) role() string {
	if d.below(4) == 1 {
		return otherRoles[d.below(len(otherRoles))]
	}
	return namedRoles[d.below(len(namedRoles))]
}

// permission returns a random permission. The first ranges are the most frequent, so that a revocation often names a
// range that the role has.
func (d *draw) permission() command.Permission {
	r := permittedRanges[min(d.below(len(permittedRanges)), d.below(len(permittedRanges)))]
	kinds := [...]command.Access{command.ReadWriteAccess, command.ReadWriteAccess, command.ReadAccess, command.WriteAccess}
	return command.Permission{Access: kinds[d.below(len(kinds))], Key: r.key, End: r.end}
}

// withPassword adds the hashes of one of two passwords to c. Some calls have only etcd's hash, as after a conversion,
// or no password, or a hash that is too expensive.
func (d *draw) withPassword(c command.AuthCall) command.AuthCall {
	password := 1 + d.below(2)
	c.Bcrypt = fmt.Sprintf("$2a$10$%053d", password)
	c.Hash = passwordHash(byte(password))
	switch d.below(12) {
	case 1, 2, 3, 4:
		c.Hash = nil
	case 5:
		c.Bcrypt = ""
	case 6:
		c.NoPassword = true
	case 7:
		c.Bcrypt = fmt.Sprintf("$2a$17$%053d", password)
	}
	return c
}
