package auth

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

func TestRevoked_ListsOnlyAccessThatALaterPolicyLacks(t *testing.T) {
	write := grant(command.RoleWrite, "a/")
	p := after(t, withAlice(t, write), command.SetToken{User: "alice", Hash: hash})
	remove := command.RemoveUser{Name: "alice"}
	revoke := command.RevokeRole{User: "alice", Grant: write}
	lower := command.GrantRole{User: "alice", Grant: grant(command.RoleRead, "a/")}
	dropToken := command.SetToken{User: "alice"}
	type changes = []command.UserChange
	for name, c := range map[string]struct{ made, want changes }{
		"nothing":        {},
		"more access":    {made: changes{command.AddUser{Name: "bob"}, command.GrantRole{User: "alice", Grant: grant(command.RoleAdmin, "a/")}}},
		"wider prefix":   {made: changes{revoke, command.GrantRole{User: "alice", Grant: grant(command.RoleWrite, "a")}}},
		"removed user":   {changes{remove}, changes{remove}},
		"user added":     {changes{remove, command.AddUser{Name: "alice"}}, changes{revoke, dropToken}},
		"revoked role":   {changes{revoke}, changes{revoke}},
		"lowered role":   {changes{lower}, changes{lower}},
		"replaced token": {changes{command.SetToken{User: "alice", Hash: bytes.Repeat([]byte{8}, len(hash))}}, changes{dropToken}},
	} {
		later := after(t, p, c.made...)
		require.Equal(t, c.want, p.Revoked(later), name)
		require.Equal(t, c.want, p.Revoked(later, nil, p), "%s, and undone by a restore", name)
		require.Empty(t, after(t, p, c.want...).Revoked(later), name)
	}
	require.Equal(t, changes{revoke}, p.Revoked(after(t, p, revoke), after(t, p, lower)))
}
