package workload

import (
	"bytes"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// Admin is the user that clients add first. It asks for most changes of users.
const Admin = "u0"

var userNames = [...]string{Admin, "u1", "u2", command.Anonymous}

// startEvery is after how many operations a client begins anew: its start may have come to
// nothing, or have been undone.
const startEvery = 30

// withUsers draws an operation of a run in which clients have identities. Each client begins by
// giving its own user a role, so that most of what it asks for is allowed.
func (d *draw) withUsers() Operation {
	own := userNames[(int(d.client)+1)%len(userNames)]
	start := [...]command.Update{command.AddUser{Name: Admin}, command.AddUser{Name: own},
		command.GrantRole{User: own, Grant: command.Grant{Role: command.RoleWrite, Prefix: "k"}}}
	if k := int(d.n-1) % startEvery; k < len(start) {
		return Operation{Update: start[k]}.As(Admin)
	}
	if d.choose(choice.Identity{A: d.client, N: d.n}, choice.DecideUsers, choice.Odds{PPM: d.opts.Users, Outcomes: 1}) != 0 {
		caller := d.mostly(Admin)
		return d.userOperation(caller).As(caller)
	}
	return d.operation().As(d.mostly([...]string{own, Admin}[d.below(2)]))
}

// As returns the operation with the name of its caller, as a host would give it.
func (op Operation) As(user string) Operation {
	switch {
	case user == command.Anonymous:
	case op.Query != nil:
		op.Query = command.QueryAs{User: user, Query: op.Query}
	default:
		op.Update = command.UpdateAs{User: user, Update: op.Update}
	}
	return op
}

// mostly returns the name, or one time in four any.
func (d *draw) mostly(name string) string {
	if d.below(4) != 1 {
		return name
	}
	return d.user()
}

func (d *draw) user() string { return userNames[d.below(len(userNames))] }

// userOperation changes users, roles or tokens, or lists them.
func (d *draw) userOperation(caller string) Operation {
	switch d.below(12) {
	case 0:
		return d.weaken(Operation{Query: command.ListUsers{}})
	case 1: // in an open cluster another than Admin may be the first
		return Operation{Update: command.AddUser{Name: caller}}
	case 2, 3:
		return Operation{Update: command.AddUser{Name: d.user()}}
	case 4:
		return Operation{Update: command.RemoveUser{Name: d.user()}}
	case 5:
		return Operation{Update: command.SetToken{User: d.user(), Hash: bytes.Repeat([]byte{byte(d.below(3))}, d.below(2)*command.TokenHashBytes)}}
	case 6:
		return Operation{Update: command.RevokeRole{User: d.user(), Grant: command.Grant{Role: command.RoleWrite, Prefix: "k"}}}
	case 7:
		return Operation{Update: command.RevokeRole{User: d.user(), Grant: d.grant()}}
	default:
		return Operation{Update: command.GrantRole{User: d.user(), Grant: d.grant()}}
	}
}

// grant draws a role on one key and those that begin with it, on all of the clients, or on all.
func (d *draw) grant() command.Grant {
	key := d.key()
	return command.Grant{Role: command.RoleRead + command.Role(d.below(3)), Prefix: [...]string{key, key, "k", ""}[d.below(4)]}
}
