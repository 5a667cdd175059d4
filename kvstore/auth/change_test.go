package auth

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

var (
	hash     = bytes.Repeat([]byte{7}, command.TokenHashBytes)
	allAdmin = grant(command.RoleAdmin, "")
)

// refuses wants a change to fail with these words, and to change nothing.
func refuses(t *testing.T, p *Policy, caller string, c command.UserChange, want string) {
	t.Helper()
	before := p.Encode()
	next, err := p.Apply(caller, c)
	require.ErrorContains(t, err, want)
	require.True(t, next == p)
	require.Equal(t, before, p.Encode())
}

func TestApply_TheFirstUserIsTheCallerAndAnAdmin(t *testing.T) {
	refuses(t, nil, "root", command.AddUser{Name: "alice"}, "bad input: the first user must be the caller, root,")
	refuses(t, nil, command.Anonymous, command.AddUser{Name: command.Anonymous}, "connect with a client certificate")
	refuses(t, nil, "root", command.GrantRole{User: "root", Grant: allAdmin}, "not found: root is not a known user")
	p := after(t, nil, command.AddUser{Name: "root"}, command.AddUser{Name: "root"})
	require.False(t, p.Open())
	require.Equal(t, []command.User{{Name: "root", Grants: []command.Grant{allAdmin}}}, p.Users("root"))
}

func TestApply_TheLastAdminStays(t *testing.T) {
	p := withAlice(t, grant(command.RoleAdmin, "a"), grant(command.RoleWrite, ""))
	for _, c := range []command.UserChange{command.RemoveUser{Name: "root"}, command.RevokeRole{User: "root", Grant: allAdmin},
		command.GrantRole{User: "root", Grant: grant(command.RoleWrite, "")}} {
		refuses(t, p, "root", c, "bad input: root is the last admin on all keys")
		next := after(t, p, command.GrantRole{User: "alice", Grant: allAdmin}, c)
		require.Error(t, next.Require("root", allAdmin))
	}
}

func TestApply_Refusals(t *testing.T) {
	p := after(t, withAlice(t, grant(command.RoleWrite, "a")), command.AddUser{Name: command.Anonymous}, command.SetToken{User: "alice", Hash: hash})
	for want, c := range map[string]command.UserChange{
		`bad input: "" is not a valid user name`:                 command.AddUser{},
		"not found: bob is not a known user":                     command.RemoveUser{Name: "bob"},
		`not found: alice was not granted the role read on "a"`:  command.RevokeRole{User: "alice", Grant: grant(command.RoleRead, "a")},
		"bad input: unknown role 4":                              command.GrantRole{User: "alice", Grant: grant(4, "a")},
		"bad input: the prefix has 1025 bytes, but at most 1024": command.GrantRole{User: "alice", Grant: grant(command.RoleRead, strings.Repeat("p", 1025))},
		"all unauthenticated clients and cannot be an admin":     command.GrantRole{User: command.Anonymous, Grant: grant(command.RoleAdmin, "a")},
		"all unauthenticated clients and cannot have a token":    command.SetToken{User: command.Anonymous, Hash: make([]byte, len(hash))},
		"bad input: the token hash has 31 bytes":                 command.SetToken{User: "root", Hash: hash[1:]},
		"bad input: another user has this token":                 command.SetToken{User: "root", Hash: hash},
	} {
		refuses(t, p, "root", c, want)
	}
	refuses(t, p, "alice", command.GrantRole{User: "alice", Grant: allAdmin}, "denied: alice lacks the role admin on all keys")
}

func TestApply_AUserSetsItsOwnToken(t *testing.T) {
	p, err := withAlice(t).Apply("alice", command.SetToken{User: "alice", Hash: hash})
	require.NoError(t, err)
	name, _ := after(t, p, command.SetToken{User: "alice", Hash: hash}, command.GrantRole{User: "alice", Grant: allAdmin}).UserOfToken([32]byte(hash))
	require.Equal(t, "alice", name)
	for _, without := range []*Policy{nil, after(t, p, command.SetToken{User: "alice"}), after(t, p, command.RemoveUser{Name: "alice"})} {
		_, found := without.UserOfToken([32]byte(hash))
		require.False(t, found)
	}
}

// Limit: Total size of users and roles
func TestApply_TheSizeIsBounded(t *testing.T) {
	p := withAlice(t)
	for i := 0; p.Size() < MaxBytes; i++ {
		prefix := fmt.Sprintf("%0*d", min(1000, MaxBytes-p.Size()-grantHeader), i)
		p = after(t, p, command.GrantRole{User: "alice", Grant: grant(command.RoleRead, prefix)})
	}
	refuses(t, p, "root", command.AddUser{Name: "b"}, "would take 57351 bytes, but at most 57344 are allowed")
	require.Len(t, p.Encode(), MaxBytes)
	_, err := Decode(p.Encode())
	require.NoError(t, err)
}

func TestUsers_ShowsWhatTheCallerAdministers(t *testing.T) {
	inside, outside, own := grant(command.RoleRead, "a/x"), grant(command.RoleRead, "b"), grant(command.RoleAdmin, "a/")
	p := after(t, withAlice(t, own), command.AddUser{Name: "bob"}, command.SetToken{User: "bob", Hash: hash},
		command.GrantRole{User: "bob", Grant: outside}, command.GrantRole{User: "bob", Grant: inside})
	alice := command.User{Name: "alice", Grants: []command.Grant{own}}
	bob := command.User{Name: "bob", Grants: []command.Grant{inside, outside}, HasToken: true}
	require.Equal(t, []command.User{alice, bob, {Name: "root", Grants: []command.Grant{allAdmin}}}, p.Users("root"))
	require.Equal(t, []command.User{alice, {Name: "bob", Grants: []command.Grant{inside}}}, p.Users("alice"))
	require.Equal(t, []command.User{bob}, p.Users("bob"))
	require.Empty(t, p.Users("nobody"))
}

func TestEncode_FormatIsFixed(t *testing.T) {
	p := after(t, withAlice(t, grant(command.RoleWrite, "p")), command.SetToken{User: "alice", Hash: hash})
	encoded := "\x01\x05\x00alice\x20\x00" + string(hash) + "\x01\x00\x02\x01\x00p" + "\x04\x00root\x00\x00\x01\x00\x03\x00\x00"
	require.Equal(t, encoded, string(p.Encode()))
	decoded, err := Decode([]byte(encoded))
	require.NoError(t, err)
	require.Equal(t, p, decoded)
	for n := 1; n < len(encoded); n++ {
		_, err := Decode([]byte(encoded[:n]))
		require.ErrorIs(t, err, ErrMalformed, "%d bytes", n)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(after(f, withAlice(f, grant(command.RoleRead, "a"), grant(command.RoleWrite, "ab")), command.SetToken{User: "alice", Hash: hash}).Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if p, err := Decode(b); err == nil {
			require.Equal(t, string(b), string(p.Encode()))
			require.Len(t, b, p.Size())
		}
	})
}
