package auth

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

var (
	enable  = command.AuthCall{Op: command.AuthEnable}
	disable = command.AuthCall{Op: command.AuthDisable}
)

func addUser(name string) command.AuthCall { return command.AuthCall{Op: command.UserAdd, User: name} }
func addRole(name string) command.AuthCall { return command.AuthCall{Op: command.RoleAdd, Role: name} }

func grantRole(user, role string) command.AuthCall {
	return command.AuthCall{Op: command.UserGrantRole, User: user, Role: role}
}

func permit(role string, access command.Access, key, end string) command.AuthCall {
	permission := command.Permission{Access: access, Key: key, End: end}
	return command.AuthCall{Op: command.RoleGrantPermission, Role: role, Permission: permission}
}

// fakeBcrypt returns a well-formed bcrypt hash that consists of filler.
func fakeBcrypt(filler string) string { return "$2a$10$" + strings.Repeat(filler, 53) }

// likeEtcd returns an enforced policy with the user root, after the given changes.
func likeEtcd(t require.TestingT, changes ...command.UserChange) *Policy {
	return after(t, after(t, nil, addUser(Root), grantRole(Root, Root), enable), changes...)
}

// withRole returns an enforced policy in which the user has only the given role, which exists.
func withRole(t require.TestingT, user, role string, changes ...command.UserChange) *Policy {
	return after(t, likeEtcd(t, addUser(user), addRole(role), grantRole(user, role)), changes...)
}

func fails(t *testing.T, p *Policy, c command.AuthCall, want error) {
	t.Helper()
	next, err := p.Apply(Root, c)
	require.Equal(t, want, err, "%v", c)
	require.Same(t, p, next)
}

func TestAuthCall_AnyoneManagesUsersUntilAccessControlIsOn(t *testing.T) {
	fails(t, nil, enable, ErrNoRootUser)
	require.Nil(t, after(t, nil, disable), "the master would no longer add the initial admin")

	p, err := (*Policy)(nil).Apply(command.Anonymous, addUser(Root))
	require.NoError(t, err)
	fails(t, p, enable, ErrNoRootRole)
	p = after(t, p, grantRole(Root, Root), command.AddUser{Name: "alice"}, command.GrantRole{User: "alice", Grant: grant(command.RoleAdmin, "a")})
	require.True(t, p.Open(), "the cluster has an admin already")
	require.NoError(t, p.CheckUpdate(command.Anonymous, command.Set{Key: "k"}))

	p, err = p.Apply(command.Anonymous, enable)
	require.NoError(t, err)
	require.Error(t, p.CheckUpdate(command.Anonymous, command.Set{Key: "k"}))
	refuses(t, p, "alice", disable, "lacks the role admin on all keys")
	refuses(t, p, "alice", grantRole("alice", "arakoon:read:a"), "lacks the role admin on all keys")
	require.True(t, after(t, p, disable).Open())
}

func TestAuthCall_TheLastAdminStaysWhileAccessControlIsOn(t *testing.T) {
	p := likeEtcd(t, addUser("alice"), grantRole("alice", Root), addRole(Root))
	removals := []command.AuthCall{{Op: command.UserDelete, User: Root}, {Op: command.RoleDelete, Role: Root},
		{Op: command.UserRevokeRole, User: Root, Role: Root}}
	for _, c := range removals {
		fails(t, p, c, ErrInvalidChange)
		roles, _ := after(t, p, disable, c).RolesOf(Root)
		require.Empty(t, roles)
	}

	native, err := (*Policy)(nil).WithAdmin("admin")
	require.NoError(t, err)
	for _, c := range []command.AuthCall{{Op: command.UserDelete, User: "admin"}, grantRole("admin", "arakoon:read")} {
		_, err := native.Apply("admin", c)
		require.Equal(t, ErrInvalidChange, err)
	}
	off, err := native.Apply("admin", disable)
	require.NoError(t, err)
	fails(t, off, enable, ErrNoRootUser) // nothing shows that anyone can act as admin
	on, err := off.Apply("admin", enable)
	require.NoError(t, err, "a cluster from arakoon init has no user root")
	require.False(t, on.Open())
}

func TestAuthCall_NamesGiveNoRights(t *testing.T) {
	for _, name := range []string{"read", "write", "admin", "admin:", "write:a"} {
		p := withRole(t, "alice", name)
		require.Error(t, p.RequireEtcd("alice", command.RoleRead, "a", ""), name)
		require.Error(t, p.CheckQuery("alice", command.Get{Key: "a"}), name)
	}
	p := withRole(t, command.Anonymous, "r", permit("r", command.ReadWriteAccess, "\x00", noEnd))
	require.NoError(t, p.RequireEtcd(command.StoredName(command.Anonymous), command.RoleWrite, "a", ""))
	require.Error(t, p.RequireEtcd(command.Anonymous, command.RoleRead, "a", ""))
	require.Error(t, p.RequireEtcd(command.UserNamed(command.EtcdAnonymous), command.RoleRead, "a", ""))
	require.Error(t, p.CheckQuery(command.StoredName(command.Anonymous), command.Get{Key: "a"}), "native keys stay closed")
	refuses(t, p, Root, addUser(command.EtcdAnonymous), "reserved")
	refuses(t, p, Root, addRole("arakoon:admin:a"), "reserved")

	p = after(t, p, command.AddUser{Name: command.Anonymous})
	fails(t, p, grantRole(command.EtcdAnonymous, "r"), ErrUserNotFound)
	require.Equal(t, []EtcdUser{{Name: command.Anonymous, Roles: []string{"r"}}, {Name: Root, Roles: []string{Root}}}, p.EtcdUsers())
}

func TestRoleName_IsTheOnlyNameOfAPredefinedRole(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g := grant(command.Role(rapid.IntRange(1, 3).Draw(t, "role")), string(rapid.SliceOfN(rapid.Byte(), 0, 4).Draw(t, "prefix")))
		parsed, found := PredefinedRole(RoleName(g))
		require.True(t, found)
		require.Equal(t, g, parsed)
	})
	for _, name := range []string{"arakoon:admin", "arakoon:read:", `arakoon:read:\x61`, `arakoon:read:\`, "arakoon:", "read"} {
		_, found := PredefinedRole(name)
		require.False(t, found, name)
	}
}

func TestRequireEtcd_AgreesWithTryingAllKeys(t *testing.T) {
	bounds := words("\x00ab", 2)
	keys := words("\x00abc", 3)
	contains := func(key, end, k string) bool { return k == key || k > key && (end == noEnd || k < end) }
	rapid.Check(t, func(t *rapid.T) {
		p := withRole(t, "alice", "r", addRole("s"), grantRole("alice", "s"))
		for range rapid.IntRange(0, 5).Draw(t, "permissions") {
			c := permit(rapid.SampledFrom([]string{"r", "s"}).Draw(t, "role"), command.Access(rapid.IntRange(1, 3).Draw(t, "access")),
				rapid.SampledFrom(bounds).Draw(t, "key"), rapid.SampledFrom(bounds).Draw(t, "end"))
			p, _ = p.Apply(Root, c) // an empty range is refused
		}
		decoded, err := Decode(p.Encode())
		require.NoError(t, err)
		require.Equal(t, p, decoded)

		role := command.Role(rapid.IntRange(1, 2).Draw(t, "wanted"))
		key, end := rapid.SampledFrom(bounds).Draw(t, "from"), rapid.SampledFrom(bounds).Draw(t, "to")
		if checkPermission(command.Permission{Access: command.ReadAccess, Key: key, End: end}) != nil {
			return
		}
		allowed := true
		for _, k := range keys {
			permitted := false
			for _, r := range p.roles {
				for _, q := range r.permissions {
					permitted = permitted || q.Access&command.Access(role) != 0 && contains(q.Key, q.End, k)
				}
			}
			allowed = allowed && (permitted || !contains(key, end, k))
		}
		require.Equal(t, allowed, p.RequireEtcd("alice", role, key, end) == nil)
	})
}

func TestRequireEtcd_DoesNotJoinPredefinedRoles(t *testing.T) {
	p := withAlice(t, grant(command.RoleWrite, "a"), grant(command.RoleWrite, "b"))
	require.NoError(t, p.RequireEtcd("alice", command.RoleWrite, "a", "b"))
	require.Error(t, p.RequireEtcd("alice", command.RoleWrite, "a", "c"), "a node of protocol version 7 denies this")
}

func TestCompletePassword_AppliesOnlyToThePasswordThatWasVerified(t *testing.T) {
	old := fakeBcrypt("a")
	imported := likeEtcd(t, command.AuthCall{Op: command.UserAdd, User: "alice", Bcrypt: old})
	require.Equal(t, old, imported.IncompleteHash("alice"))
	complete := command.AuthCall{Op: command.CompletePassword, User: "alice", Bcrypt: old, Hash: CompleteHash("secret", [command.SaltBytes]byte{1})}
	login := Login{User: "alice", Key: command.PasswordHash(complete.Hash).Derive(bcryptKey("secret"))}
	require.False(t, imported.Accepts(login))

	p, err := imported.Apply(command.Anonymous, complete)
	require.NoError(t, err)
	require.True(t, p.Accepts(login))
	require.Equal(t, login.Key, p.Derive("alice", "secret\x00secret"), "bcrypt does not distinguish these passwords")
	require.Empty(t, p.IncompleteHash("alice"))
	require.Equal(t, old, p.EtcdUsers()[0].Bcrypt)
	require.Equal(t, imported.Size(), p.Size(), "a full policy must not prevent a login")
	require.Empty(t, imported.Revoked(p))

	changed := after(t, imported, command.AuthCall{Op: command.UserChangePassword, User: "alice", Bcrypt: fakeBcrypt("b")})
	require.False(t, after(t, changed, complete).Accepts(login))
	refuses(t, p, Root, command.AuthCall{Op: command.UserAdd, User: "bob", Bcrypt: "$2a$31$" + old[7:]}, "cost")
	refuses(t, p, "alice", command.SetToken{User: "alice", Hash: hash}, "lacks the role admin")

	token := p.Token(login, 1)
	for policy, want := range map[*Policy]bool{p: true, after(t, p, disable): false, after(t, p, disable, enable): false} {
		_, _, accepted := policy.LoginOf(token)
		require.Equal(t, want, accepted)
	}
}

// Limit: Permissions of etcd's roles
func TestAuthCall_TheNumberOfPermissionsIsBounded(t *testing.T) {
	p := likeEtcd(t, addRole("r"))
	const permissions = 1024
	for i := range permissions {
		p.roles[0].permissions = append(p.roles[0].permissions, permit("r", command.ReadAccess, fmt.Sprintf("%04d", i), "").Permission)
	}
	for i := range MaxPermissions / permissions {
		p = after(t, p, addUser(fmt.Sprint(i)), grantRole(fmt.Sprint(i), "r"))
	}
	refuses(t, p, Root, permit("r", command.ReadAccess, "more", ""), "at most 65536")
	refuses(t, after(t, nil, addRole("r")), Root, permit("r", command.ReadAccess, strings.Repeat("k", 1<<16+1), ""), "remove some first")
}

func TestWithAdmin_GivesNoExistingUserMoreRights(t *testing.T) {
	p := likeEtcd(t, addUser("admin"), disable)
	_, err := p.WithAdmin("admin")
	require.ErrorContains(t, err, "choose another name")
	for _, name := range []string{Root, "operator"} {
		next, err := p.WithAdmin(name)
		require.NoError(t, err)
		require.False(t, next.Open())
		require.NoError(t, next.Require(name, clusterAdmin))
	}
}

func TestRevoked_ListsLostRolesAndPermissions(t *testing.T) {
	kept, lowered := permit("r", command.ReadAccess, "a", ""), permit("r", command.ReadWriteAccess, "b", "")
	p := withRole(t, "alice", "r", kept, lowered, addRole("s"), grantRole("alice", "s"))
	later := after(t, p, permit("r", command.ReadWriteAccess, "a", ""), permit("r", command.WriteAccess, "b", ""),
		command.AuthCall{Op: command.RoleDelete, Role: "s"})
	require.Equal(t, []command.UserChange{command.AuthCall{Op: command.UserRevokeRole, User: "alice", Role: "s"},
		command.AuthCall{Op: command.RoleRevokePermission, Role: "r", Permission: lowered.Permission}}, p.Revoked(later))
}

func TestAddUser_TurnsAccessControlOnWhileThereIsNoAdmin(t *testing.T) {
	p := after(t, nil, addUser("app"))
	refuses(t, p, command.Anonymous, command.AddFirstUser{Name: "app", TokenHash: hash}, "already has users")
	for _, first := range []command.UserChange{command.AddUser{Name: Root}, command.AddFirstUser{Name: Root, TokenHash: hash}} {
		next := after(t, p, first)
		require.False(t, next.Open())
		require.Equal(t, Root, next.Admin())
	}
}

func TestLogin_CannotCreateACredentialThatOutlivesThePassword(t *testing.T) {
	p := withAlice(t, grant(command.RoleWrite, "a"))
	newToken := command.SetToken{User: "alice", Hash: hash}
	refuses(t, p, "alice", command.Authenticated{UserChange: newToken}, "lacks the role admin")
	_, err := p.Apply("alice", withKey("alice", newToken))
	require.NoError(t, err)
}

func TestAuthCall_LeavesSpaceForRevocations(t *testing.T) {
	p := withRole(t, "alice", "r")
	for length := 1 << 15; length > 0; length /= 2 {
		p, _ = p.Apply(Root, permit("r", command.ReadAccess, strings.Repeat("k", length), ""))
	}
	refuses(t, p, Root, addUser("somebody with a long name"), "remove some first")
	p = after(t, p, withKey(Root, pinKey("alice", "new")))
	after(t, p, command.AuthCall{Op: command.UserRevokeRole, User: "alice", Role: "r"})
}
