package auth

import (
	"slices"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// KeySet is an ordered set of keys. It returns the smallest key of the set that is not less than
// from.
type KeySet func(from string) (key string, found bool)

// HasRoleOnAll reports whether user has the role on every key of the set. It skips each permitted
// prefix with one seek, so its cost is bounded by the number of the user's grants and not by the
// size of the set.
func (p *Policy) HasRoleOnAll(user string, role command.Role, keys KeySet) bool {
	u := p.find(user)
	if p.Open() || u.has(role, "") {
		return true
	}
	key, found := keys("")
	for found {
		prefix, permitted := u.covering(role, key)
		if !permitted {
			return false
		}
		_, end := command.PrefixBounds(prefix)
		if !end.Some {
			break
		}
		key, found = keys(end.Key)
	}
	return true
}

// HasRoleOnAny reports whether user has the role on at least one key of the set, which must not be
// empty. Like HasRoleOnAll, it seeks at most once for each of the user's grants.
func (p *Policy) HasRoleOnAny(user string, role command.Role, keys KeySet) bool {
	u := p.find(user)
	if p.Open() || u.has(role, "") {
		return true
	}
	if u == nil {
		return false
	}
	for prefixes := u.widest[role]; len(prefixes) > 0; {
		key, found := keys(prefixes[0])
		if !found {
			return false
		}
		if u.has(role, key) {
			return true
		}
		passed, _ := slices.BinarySearch(prefixes, key)
		prefixes = prefixes[passed:]
	}
	return false
}
