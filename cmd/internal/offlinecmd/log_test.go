package offlinecmd

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

func TestDescribeUserChange(t *testing.T) {
	as := func(u command.Update) []byte { return command.Encode(command.UpdateAs{User: "root", Update: u}) }
	grant := command.GrantRole{User: "alice", Grant: command.Grant{Role: command.RoleRead, Prefix: "a/"}}
	require.Equal(t, `GrantRole      ;"alice";read on "a/" as "root"`, describeUserChange(as(grant)))
	require.Empty(t, describeUserChange(as(command.Set{Key: "k"})))
	require.Empty(t, describeUserChange([]byte("no update")))
}
