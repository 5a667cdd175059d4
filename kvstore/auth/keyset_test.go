package auth

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

func TestKeySet_SeekingAgreesWithCheckingEveryKey(t *testing.T) {
	word := rapid.Map(rapid.SliceOfN(rapid.SampledFrom([]byte{0, 'a', 'b', 0xff}), 0, 3), func(b []byte) string { return string(b) })
	rapid.Check(t, func(t *rapid.T) {
		u := newUser("u", credentials{}, nil)
		for _, prefix := range rapid.SliceOfN(word, 0, 6).Draw(t, "prefixes") {
			u, _ = u.withGrant(command.Grant{Role: command.Role(rapid.IntRange(1, 3).Draw(t, "role")), Prefix: prefix})
		}
		p := &Policy{users: []*user{u}}
		keys := slices.Sorted(slices.Values(rapid.SliceOfN(word, 1, 8).Draw(t, "keys")))
		seeks := 0
		set := func(from string) (string, bool) {
			seeks++
			if i, _ := slices.BinarySearch(keys, from); i < len(keys) {
				return keys[i], true
			}
			return "", false
		}
		permitted := func(key string) bool { return u.has(command.RoleWrite, key) }
		require.Equal(t, slices.ContainsFunc(keys, permitted), p.HasRoleOnAny("u", command.RoleWrite, set))
		require.Equal(t, !slices.ContainsFunc(keys, func(key string) bool { return !permitted(key) }), p.HasRoleOnAll("u", command.RoleWrite, set))
		require.LessOrEqual(t, seeks, 2*len(u.grants)+1)
		require.Equal(t, len(u.grants) > 0, p.HasRole("u"))
		require.False(t, p.HasRole("v") || p.HasRoleOnAny("v", command.RoleRead, set) || p.HasRoleOnAll("v", command.RoleRead, set))
	})
}
