package auth

import (
	"slices"
	"sort"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// access holds the keys that the roles of a user cover. Both arrays are indexed by command.Role.
type access struct {
	native      [command.RoleAdmin + 1]ranges // from the predefined roles only
	etcd        [command.RoleWrite + 1]ranges // from all roles
	permissions int                           // number of permissions in the roles that are not predefined
}

// MaxPermissions limits the total number of permissions that users have through roles that are not predefined. A
// permission counts once for each user who has it. It bounds the memory of a policy and the cost of a change, both of
// which grow with the product of users and permissions.
const MaxPermissions = 1 << 16

// accessOf computes the access of u, whose roles must exist in p.
//
// As in etcd, one request may span adjoining permissions. It may not span adjoining prefixes of predefined roles. Such
// requests were denied before protocol version 8, and must have the same result when the log is replayed.
func (p *Policy) accessOf(u *user) (a access) {
	var permissions []command.Permission
	for _, name := range u.roles {
		permissions = append(permissions, p.findRole(name).permissions...)
	}
	a.permissions = len(permissions)
	for role := command.RoleRead; role <= command.RoleAdmin; role++ {
		var granted ranges
		for _, g := range u.grants {
			if g.Role >= role {
				granted = append(granted, keyRange{start: g.Prefix, end: prefixEnd(g.Prefix)})
			}
		}
		a.native[role] = granted.outermost(false)
	}
	a.etcd[command.RoleRead] = a.native[command.RoleRead].with(permissions, command.ReadAccess)
	a.etcd[command.RoleWrite] = a.native[command.RoleWrite].with(permissions, command.WriteAccess)
	return a
}

// nativeRanges returns the keys on which u has a predefined role. A nil user has no roles.
func (u *user) nativeRanges(role command.Role) ranges {
	if u == nil || !role.Valid() {
		return nil
	}
	return u.native[role]
}

// etcdRanges returns the etcd keys that u may read or write, according to role.
func (u *user) etcdRanges(role command.Role) ranges {
	if u == nil {
		return nil
	}
	return u.etcd[role]
}

// keyRange holds the keys from start up to, but not including, end. An empty end means that there is no upper bound.
type keyRange struct{ start, end string }

// noEnd is the command.Permission.End of a range without an upper bound.
const noEnd = "\x00"

func rangeOf(p command.Permission) keyRange {
	switch p.End {
	case "":
		return keyRange{start: p.Key, end: p.Key + "\x00"}
	case noEnd:
		return keyRange{start: p.Key}
	default:
		return keyRange{start: p.Key, end: p.End}
	}
}

// prefixEnd returns the end of the range of the keys that start with prefix.
func prefixEnd(prefix string) string {
	_, end := command.PrefixBounds(prefix)
	return end.Key
}

// ranges is a list of key ranges. For a lookup, it must be the result of outermost. Its starts and its ends are then
// both in ascending order, so one binary search finds the range that reaches furthest from a key.
type ranges []keyRange

// outermost sorts rs and returns the ranges that lie within no other. If join is set, it also combines the ranges that
// overlap or adjoin.
func (rs ranges) outermost(join bool) (kept ranges) {
	slices.SortFunc(rs, func(a, b keyRange) int { return strings.Compare(a.start, b.start) })
	for _, r := range rs {
		switch last := len(kept) - 1; {
		case last >= 0 && (kept[last].end == "" || r.end != "" && r.end <= kept[last].end):
		case last >= 0 && (r.start == kept[last].start || join && r.start <= kept[last].end):
			kept[last].end = r.end
		default:
			kept = append(kept, r)
		}
	}
	return kept
}

// with returns the ranges in rs, plus the range of each permission that allows the given access.
func (rs ranges) with(permissions []command.Permission, wanted command.Access) ranges {
	var permitted ranges
	for _, p := range permissions {
		if p.Access&wanted != 0 {
			permitted = append(permitted, rangeOf(p))
		}
	}
	return append(permitted.outermost(true), rs...).outermost(false)
}

// startingBy returns the number of ranges whose start is not after key.
func (rs ranges) startingBy(key string) int {
	return sort.Search(len(rs), func(i int) bool { return rs[i].start > key })
}

// around returns the range that reaches furthest among those that contain key.
func (rs ranges) around(key string) (r keyRange, found bool) {
	n := rs.startingBy(key)
	if n == 0 {
		return keyRange{}, false
	}
	return rs[n-1], rs[n-1].end == "" || key < rs[n-1].end
}

func (rs ranges) contain(key string) bool {
	_, found := rs.around(key)
	return found
}
