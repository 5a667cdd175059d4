package auth

import (
	"encoding/base64"
	"encoding/binary"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// password returns the change that sets a cheap password, and the login that the password gives.
func password(user string, salt byte) (command.SetPassword, Login) {
	h := command.HashPassword("secret", [command.SaltBytes]byte{salt}, command.MinPasswordIterations)
	return command.SetPassword{User: user, Hash: h[:]}, Login{User: user, Key: h.Derive("secret")}
}

func TestLogin_LastsUntilThePasswordIsSetAgain(t *testing.T) {
	set, login := password("alice", 1)
	p, err := withAlice(t).Apply("alice", set)
	require.NoError(t, err, "a user needs no role for its own password")
	write := command.GrantRole{User: "alice", Grant: grant(command.RoleWrite, "")}
	require.True(t, after(t, p, write, command.RevokeRole(write), command.SetToken{User: "alice", Hash: hash}).Accepts(login))
	require.False(t, p.Accepts(Login{User: "root", Key: login.Key}))
	require.False(t, p.Accepts(Login{User: "alice", Key: command.ClientKey(set.Hash[4+command.SaltBytes:])}), "a backup reveals the token")

	again, _ := password("alice", 2)
	remove := command.SetPassword{User: "alice"}
	readded := after(t, p, command.RemoveUser{Name: "alice"}, command.AddUser{Name: "alice"})
	for _, later := range []*Policy{after(t, p, again), after(t, p, remove), readded} {
		require.False(t, later.Accepts(login))
		require.Equal(t, []command.UserChange{remove}, p.Revoked(later))
	}
}

func TestToken_ItsTimeCannotBeChanged(t *testing.T) {
	set, login := password("alice", 1)
	p := after(t, withAlice(t), set)
	accepts := func(token string) bool {
		_, _, accepted := p.LoginOf(token)
		return accepted
	}
	token := p.Token(login, 1000)
	got, issued, accepted := p.LoginOf(token)
	require.True(t, accepted)
	require.Equal(t, login, got)
	require.EqualValues(t, 1000, issued)
	for _, malformed := range []string{"", ".", "abc.1", token + "A"} {
		require.False(t, accepts(malformed), malformed)
	}

	name, encoded, _ := strings.Cut(token, ".")
	proof, err := base64.RawURLEncoding.DecodeString(encoded)
	require.NoError(t, err)
	binary.LittleEndian.PutUint64(proof[keyBytes:], 2000)
	require.False(t, accepts(name+"."+base64.RawURLEncoding.EncodeToString(proof)))
	require.False(t, accepts(name+"."+base64.RawURLEncoding.EncodeToString(login.Key[:])), "a token without a time")
}

func TestPasswordHash_OfAnUnknownUserHasTheUsualCost(t *testing.T) {
	for _, name := range []string{"alice", "nobody"} {
		require.EqualValues(t, command.PasswordIterations, withAlice(t).PasswordHash(name).Iterations())
	}
}

func TestSetPassword_Refusals(t *testing.T) {
	p := after(t, withAlice(t), command.AddUser{Name: command.Anonymous})
	set, _ := password("root", 1)
	refuses(t, p, "alice", set, "alice lacks the role admin on all keys")
	refuses(t, p, "root", command.SetPassword{User: command.Anonymous, Hash: set.Hash}, "cannot have a password")
	refuses(t, p, "root", command.SetPassword{User: "root", Hash: set.Hash[1:]}, "has 51 bytes")
	for _, n := range []uint32{0, command.MinPasswordIterations - 1, command.MaxPasswordIterations + 1, 1 << 31} {
		binary.LittleEndian.PutUint32(set.Hash, n)
		refuses(t, p, "root", set, "iterations")
	}
}

func TestEncode_UsesVersion2OnlyWithPasswords(t *testing.T) {
	set, _ := password("alice", 1)
	p := after(t, withAlice(t), set)
	const root = "\x04\x00root\x00\x00\x00\x00\x01\x00\x03\x00\x00"
	encoded := "\x02\x05\x00alice\x00\x00\x34\x00" + string(set.Hash) + "\x00\x00" + root
	require.Equal(t, encoded, string(p.Encode()))
	require.Len(t, encoded, p.Size())
	decoded, err := Decode([]byte(encoded))
	require.NoError(t, err)
	require.Equal(t, p, decoded)
	require.Equal(t, withAlice(t).Encode(), after(t, p, command.SetPassword{User: "alice"}).Encode())
	_, err = Decode([]byte("\x02" + root))
	require.ErrorIs(t, err, ErrMalformed)
}

func TestAddFirstUser_WorksOnlyOnceAndWithAToken(t *testing.T) {
	first := command.AddFirstUser{Name: "root", TokenHash: hash}
	refuses(t, nil, command.Anonymous, command.AddFirstUser{Name: "root"}, "needs a token")
	refuses(t, nil, command.Anonymous, command.AddFirstUser{Name: command.Anonymous, TokenHash: hash}, "cannot have a token")
	p, err := (*Policy)(nil).Apply(command.Anonymous, first)
	require.NoError(t, err)
	require.Equal(t, []command.User{{Name: "root", Grants: []command.Grant{allAdmin}, HasToken: true}}, p.Users("root"))
	refuses(t, p, command.Anonymous, first, "not a known user")
	refuses(t, p, "root", first, "already has users")
}
