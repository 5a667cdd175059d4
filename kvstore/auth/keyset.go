package auth

import (
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// KeySet is an ordered set of keys. It returns the smallest key of the set that is not less than
// from.
type KeySet func(from string) (key string, found bool)

// HasRoleOnAll reports whether user may read or write, according to role, every etcd key of the set. It skips each
// permitted range with one seek, so its cost is bounded by the user's roles and not by the size of the set.
func (p *Policy) HasRoleOnAll(user string, role command.Role, keys KeySet) bool {
	allowed := p.find(user).etcdRanges(role)
	if p.Open() || allowed.contain("") {
		return true
	}
	key, found := keys("")
	for found {
		r, permitted := allowed.around(key)
		if !permitted || r.end == "" {
			return permitted
		}
		key, found = keys(r.end)
	}
	return true
}

// HasRoleOnAny is like HasRoleOnAll for at least one key of the set, which must not be empty. It seeks at most once for
// each permitted range.
func (p *Policy) HasRoleOnAny(user string, role command.Role, keys KeySet) bool {
	allowed := p.find(user).etcdRanges(role)
	if p.Open() || allowed.contain("") {
		return true
	}
	for len(allowed) > 0 {
		key, found := keys(allowed[0].start)
		if !found || allowed.contain(key) {
			return found
		}
		allowed = allowed[allowed.startingBy(key):]
	}
	return false
}
