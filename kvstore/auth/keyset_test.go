package auth

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

func TestKeySet_SeekingAgreesWithCheckingEveryKey(t *testing.T) {
	word := rapid.Map(rapid.SliceOfN(rapid.SampledFrom([]byte{0, 'a', 'b', 0xff}), 0, 3), func(b []byte) string { return string(b) })
	rapid.Check(t, func(t *rapid.T) {
		u := &user{name: "u"}
		for _, prefix := range rapid.SliceOfN(word, 0, 6).Draw(t, "prefixes") {
			role := command.Role(rapid.IntRange(1, 3).Draw(t, "role"))
			require.NoError(t, u.grant(command.Grant{Role: role, Prefix: prefix}))
		}
		p := &Policy{roles: []role{{name: "r"}}}
		for _, key := range rapid.SliceOfN(word, 0, 4).Draw(t, "permissions") {
			access := command.Access(rapid.IntRange(1, 3).Draw(t, "access"))
			if permission := (command.Permission{Access: access, Key: key, End: word.Draw(t, "end")}); checkPermission(permission) == nil {
				p.roles[0].permissions = append(p.roles[0].permissions, permission)
				u.roles = []string{"r"}
			}
		}
		p.setUser(*u)
		keys := slices.Sorted(slices.Values(rapid.SliceOfN(word, 1, 8).Draw(t, "keys")))
		seeks := 0
		set := func(from string) (string, bool) {
			seeks++
			if i, _ := slices.BinarySearch(keys, from); i < len(keys) {
				return keys[i], true
			}
			return "", false
		}
		permitted := func(key string) bool {
			granted := func(g command.Grant) bool { return g.Role >= command.RoleWrite && strings.HasPrefix(key, g.Prefix) }
			allows := func(p command.Permission) bool {
				return p.Access != command.ReadAccess && (key == p.Key || key > p.Key && (p.End == noEnd || key < p.End))
			}
			return slices.ContainsFunc(u.grants, granted) || slices.ContainsFunc(p.roles[0].permissions, allows)
		}
		require.Equal(t, slices.ContainsFunc(keys, permitted), p.HasRoleOnAny("u", command.RoleWrite, set))
		require.Equal(t, !slices.ContainsFunc(keys, func(key string) bool { return !permitted(key) }), p.HasRoleOnAll("u", command.RoleWrite, set))
		require.LessOrEqual(t, seeks, 2*(len(u.grants)+len(p.roles[0].permissions))+1)
		require.Equal(t, len(u.grants)+len(u.roles) > 0, p.HasRole("u"))
		require.False(t, p.HasRole("v") || p.HasRoleOnAny("v", command.RoleRead, set) || p.HasRoleOnAll("v", command.RoleRead, set))
	})
}
