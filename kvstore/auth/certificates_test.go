package auth

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

func fingerprint(text string) command.Fingerprints { return command.FingerprintsOf([]byte(text)) }

func certificate(key string) command.Certificate {
	return command.Certificate{Key: fingerprint(key), Issuers: fingerprint("intermediate") + fingerprint("ca")}
}

// withKey wraps a change as a node does for a caller whose certificate has the given key.
func withKey(key string, c command.UserChange) command.UserChange {
	return command.Authenticated{UserChange: c, Certificate: certificate(key), Authorities: fingerprint("ca")}
}

func pinKey(user, key string) command.SetCertificates {
	return command.SetCertificates{User: user, Keys: fingerprint(key)}
}

func TestSetCertificates_WithdrawsEveryOtherCredential(t *testing.T) {
	set, login := password("alice", 1)
	newToken := command.SetToken{User: "alice", Hash: hash}
	before := after(t, withAlice(t, grant(command.RoleAdmin, "a")), set, newToken)
	refuses(t, before, "alice", withKey("old", pinKey("alice", "old")), "lacks the role admin on all keys")
	refuses(t, before, "root", withKey("root", pinKey("alise", "new")), "not a known user")
	refuses(t, before, "root", command.Authenticated{UserChange: pinKey("alice", "new")}, "needs TLS")

	p := after(t, before, withKey("root", pinKey("alice", "new")))
	require.True(t, p.Revokes("alice", certificate("old")))
	require.False(t, p.Revokes("alice", certificate("new")))
	require.False(t, p.Revokes("root", certificate("root")))
	require.False(t, p.Revokes("alice", command.Certificate{Key: fingerprint("next"), Issuers: fingerprint("next ca")}))
	require.False(t, p.Accepts(login))
	require.Contains(t, before.Revoked(p), command.SetCertificates{User: "alice"})

	// These changes were in flight during the revocation.
	refuses(t, p, "alice", withKey("old", newToken), "has been revoked")
	refuses(t, p, "alice", command.Authenticated{UserChange: set, TokenHash: hash}, "has been revoked")

	require.Len(t, p.Encode(), p.Size())
	decoded, err := Decode(p.Encode())
	require.NoError(t, err)
	require.Equal(t, p, decoded)
}

func TestRemoveUser_RevokesCertificatesForGood(t *testing.T) {
	remove, add := command.RemoveUser{Name: "alice"}, command.AddUser{Name: "alice"}
	removed := after(t, withAlice(t), withKey("root", remove))
	require.True(t, removed.Revokes("alice", certificate("old")))
	require.True(t, after(t, removed, withKey("root", add)).Revokes("alice", certificate("old")))

	forgotten := after(t, removed, withKey("root", command.SetCertificates{User: "alice"}))
	require.Equal(t, forgotten.Encode(), after(t, withAlice(t), remove).Encode(), "an old log entry leaves no pin")
}

func TestApply_AnAdminCanStillConnect(t *testing.T) {
	demote := command.RevokeRole{User: "root", Grant: allAdmin}
	p := after(t, withAlice(t), withKey("root", command.RemoveUser{Name: "alice"}), command.AddUser{Name: "alice"},
		command.GrantRole{User: "alice", Grant: allAdmin}, command.SetToken{User: "root", Hash: hash})
	refuses(t, p, "root", withKey("root", pinKey("root", "untested")), "with which it is connected")
	refuses(t, p, "root", withKey("root", demote), "last admin with a certificate")
	for _, c := range []command.UserChange{demote, command.SetToken{User: "root"}, command.RemoveUser{Name: "root"}} {
		refuses(t, p, "root", command.Authenticated{UserChange: c, TokenHash: hash}, "last admin with a token")
	}
	after(t, p, withKey("root", pinKey("alice", "new")), withKey("root", demote))
}

// Limit: Roles that the admin of a prefix can grant
func TestApply_AdminsOfPrefixesCannotFillThePolicy(t *testing.T) {
	p := withAlice(t)
	var granted []int
	for _, name := range []string{"a", "b", "c", "d", "e"} {
		p = after(t, p, command.AddUser{Name: name}, command.GrantRole{User: name, Grant: grant(command.RoleAdmin, name)})
		for n := 0; ; n++ {
			long := command.GrantRole{User: "alice", Grant: grant(command.RoleRead, fmt.Sprintf("%s%01000d", name, n))}
			var err error
			if p, err = p.Apply(name, withKey(name, long)); err != nil {
				granted = append(granted, n)
				after(t, p, withKey("root", long))
				break
			}
		}
	}
	require.Equal(t, []int{14, 14, 14, 0, 0}, granted)
}

func TestSetCertificates_EndsARevocationWhileThereAreNoUsers(t *testing.T) {
	p, err := after(t, likeEtcd(t), disable).Apply(command.Anonymous, withKey("other", command.RemoveUser{Name: Root}))
	require.NoError(t, err)
	require.True(t, p.Revokes(Root, certificate("old")))
	p, err = p.Apply(command.Anonymous, withKey("other", command.SetCertificates{User: Root}))
	require.NoError(t, err)
	require.False(t, p.Revokes(Root, certificate("old")))
	require.True(t, p.Open())
}

func TestTimedRevocation_AcceptsLaterCertificatesForNewKeys(t *testing.T) {
	at := func(time int64, c command.UserChange) command.UserChange {
		wrapped := withKey("root", c).(command.Authenticated)
		wrapped.Time = time
		return wrapped
	}
	issued := func(key string, time int64) command.Certificate {
		c := certificate(key)
		c.Issued = time
		return c
	}
	p := after(t, withAlice(t), at(100, pinKey("alice", "first")), at(200, pinKey("alice", "second")))
	require.False(t, p.Revokes("alice", issued("second", 150)))
	require.False(t, p.Revokes("alice", issued("renewed", 201)))
	require.True(t, p.Revokes("alice", issued("stolen", 200)))
	require.True(t, p.Revokes("alice", issued("first", 300)), "a key that was pinned before is known")

	require.True(t, p.LacksRevokedKey("alice", issued("stolen", 200)))
	p = after(t, p, command.AuthCall{Op: command.RevokeKey, User: "alice", Hash: []byte(fingerprint("stolen"))})
	require.False(t, p.LacksRevokedKey("alice", issued("stolen", 200)))
	p = after(t, p, at(150, command.RemoveUser{Name: "alice"}), at(150, command.AddUser{Name: "alice"}))
	for _, c := range []command.Certificate{issued("stolen", 300), issued("second", 300), issued("other", 200)} {
		require.True(t, p.Revokes("alice", c))
	}
	require.False(t, p.Revokes("alice", issued("renewed", 300)))

	decoded, err := Decode(p.Encode())
	require.NoError(t, err)
	require.Equal(t, p, decoded)
}
