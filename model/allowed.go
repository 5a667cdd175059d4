package model

import (
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// allows reports whether a caller may ask for an update or a query.
func (us users) allows(caller string, asked any) bool {
	return len(us.tokens) == 0 || us.exists(caller) && us.hasRolesFor(caller, asked)
}

func (us users) hasRolesFor(name string, asked any) bool {
	switch c := asked.(type) {
	case command.Nop, command.ListUsers:
		return true
	case command.Sequence:
		return !slices.ContainsFunc(c.Updates, func(step command.Update) bool { return !us.hasRolesFor(name, step) })
	case command.MultiGet:
		return !slices.ContainsFunc(c.Keys, func(key string) bool { return !us.may(name, command.RoleRead, key) })
	case command.MultiGetOption:
		return us.hasRolesFor(name, command.MultiGet(c))
	case command.Range:
		return us.mayReadBetween(name, c.First, c.Last)
	case command.RangeEntries:
		return us.mayReadBetween(name, c.First, c.Last)
	case command.RevRangeEntries:
		return us.mayReadBetween(name, c.Low, c.High)
	case command.SetToken:
		return c.User == name || us.may(name, command.RoleAdmin, "")
	default:
		role, start := needs(asked)
		return us.may(name, role, start)
	}
}

// needs returns the role that a command needs on its one key or prefix.
func needs(asked any) (role command.Role, start string) {
	switch c := asked.(type) {
	case command.Get:
		return command.RoleRead, c.Key
	case command.Exists:
		return command.RoleRead, c.Key
	case command.Assert:
		return command.RoleRead, c.Key
	case command.AssertExists:
		return command.RoleRead, c.Key
	case command.AssertRange:
		return command.RoleRead, c.Prefix
	case command.PrefixKeys:
		return command.RoleRead, c.Prefix
	case command.KeyCount:
		return command.RoleRead, ""
	case command.Set:
		return command.RoleWrite, c.Key
	case command.Confirm:
		return command.RoleWrite, c.Key
	case command.Delete:
		return command.RoleWrite, c.Key
	case command.TestAndSet:
		return command.RoleWrite, c.Key
	case command.Replace:
		return command.RoleWrite, c.Key
	case command.DeletePrefix:
		return command.RoleWrite, c.Prefix
	case command.UserFunction:
		return command.RoleWrite, ""
	case command.GrantRole:
		return command.RoleAdmin, c.Grant.Prefix
	case command.RevokeRole:
		return command.RoleAdmin, c.Grant.Prefix
	default: // AddUser, RemoveUser
		return command.RoleAdmin, ""
	}
}

// mayReadBetween reports whether no key can be within the bounds, or all that can have one prefix
// that the user may read. It tries the keys among which the lowest one is, and the highest one
// that is longer than all bounds and prefixes.
func (us users) mayReadBetween(name string, first, last command.Bound) bool {
	long := strings.Repeat("\xff", len(first.Key)+len(last.Key)+1025)
	tried := state{{key: ""}, {key: "\x00"}, {key: first.Key}, {key: first.Key + "\x00"}, {key: last.Key}, {key: long}}
	if n := len(last.Key); n > 0 && last.Key[n-1] > 0 {
		tried = append(tried, pair{key: last.Key[:n-1] + string([]byte{last.Key[n-1] - 1}) + long})
	} else if n > 0 {
		tried = append(tried, pair{key: last.Key[:n-1]})
	}
	inside := between(tried, first, last)
	return len(inside) == 0 || slices.ContainsFunc(us.grantsOf(name), func(g command.Grant) bool {
		return len(inside.only(func(key string) bool { return !strings.HasPrefix(key, g.Prefix) })) == 0
	})
}
