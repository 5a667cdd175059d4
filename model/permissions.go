package model

import (
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// allows reports whether caller may execute request, which is an update or a query. Everything is
// allowed while access control is off. Named roles allow nothing here, because they apply only to the etcd key space.
func (us users) allows(caller string, request any) bool {
	call, _ := request.(command.AuthCall)
	byNode := call.Op == command.CompletePassword || call.Op == command.RevokeKey
	return !us.enforced || byNode || us.exists(caller) && us.hasRolesFor(caller, request)
}

func (us users) hasRolesFor(name string, request any) bool {
	switch c := request.(type) {
	case command.Nop, command.ListUsers:
		return true
	case command.Authenticated:
		_, setsToken := c.UserChange.(command.SetToken)
		_, setsPassword := c.UserChange.(command.SetPassword)
		loggedIn := name != command.Anonymous && len(c.TokenHash) == 0 && c.Certificate.Key == ""
		if loggedIn && (setsToken || setsPassword) {
			return us.isAdmin(name)
		}
		return us.hasRolesFor(name, c.UserChange)
	case command.Sequence:
		return !slices.ContainsFunc(c.Updates, func(step command.Update) bool { return !us.hasRolesFor(name, step) })
	case command.MultiGet:
		return !slices.ContainsFunc(c.Keys, func(key string) bool { return !us.hasRole(name, command.RoleRead, key) })
	case command.MultiGetOption:
		return us.hasRolesFor(name, command.MultiGet(c))
	case command.Range:
		return us.mayReadBetween(name, c.First, c.Last)
	case command.RangeEntries:
		return us.mayReadBetween(name, c.First, c.Last)
	case command.RevRangeEntries:
		return us.mayReadBetween(name, c.Low, c.High)
	case command.SetToken:
		return c.User == name && us.isNative(name) || us.isAdmin(name)
	case command.SetPassword:
		return c.User == name && us.isNative(name) || us.isAdmin(name)
	default:
		role, start := requiredRole(request)
		return us.hasRole(name, role, start)
	}
}

// requiredRole returns the role that a command requires, and the key or prefix on which it is
// required.
func requiredRole(request any) (role command.Role, start string) {
	switch c := request.(type) {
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
	default: // AddUser, RemoveUser, SetCertificates and AuthCall require the admin role on all keys
		return command.RoleAdmin, ""
	}
}

// mayReadBetween reports whether the user may read the range from first to last. This is the case
// if the range is necessarily empty, or if a single grant covers all of it. The function decides by
// testing a few sample keys. They include the lowest possible key in the range, and a very high key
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
