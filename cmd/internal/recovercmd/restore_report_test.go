package recovercmd

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

func TestRevocationsOfEtcdRolesAreCommandsOfEtcdctl(t *testing.T) {
	permission := func(key, end string) command.AuthCall {
		return command.AuthCall{Op: command.RoleRevokePermission, Role: "r", Permission: command.Permission{Key: key, End: end}}
	}
	for want, call := range map[string]command.AuthCall{
		`etcdctl user revoke-role -- -u 'a role'`:             {Op: command.UserRevokeRole, User: "-u", Role: "a role"},
		`etcdctl role revoke-permission r key`:                permission("key", ""),
		`etcdctl role revoke-permission r a/ a0`:              permission("a/", "a0"),
		`etcdctl role revoke-permission --from-key r k`:       permission("k", "\x00"),
		`etcdctl role revoke-permission --from-key r $'\x00'`: permission("\x00", "\x00"),
		`etcdctl role revoke-permission r $'\x1b\'\xff'`:      permission("\x1b'\xff", ""),
	} {
		require.Equal(t, want, revocationCommand(call))
	}
}
