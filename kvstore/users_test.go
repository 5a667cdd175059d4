package kvstore

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/model"
)

var tokenHash = []byte(strings.Repeat("hash", 8))

// applyAs applies the updates of a user as one instance, and returns the code of the last.
func applyAs(s *Store, user string, updates ...command.Update) command.Code {
	var encoded [][]byte
	for _, u := range updates {
		encoded = append(encoded, command.Encode(command.UpdateAs{User: user, Update: u}))
	}
	return ResultOf(applyValue(s, core.EncodeBatch(encoded))[len(updates)-1]).Code
}

var passwordHash = command.HashPassword("secret", [command.SaltBytes]byte{}, command.MinPasswordIterations)

// addUsers adds root with a token and a password, and alice with write on "a".
func addUsers(t *testing.T, s *Store) {
	require.Zero(t, applyAs(s, "root", command.AddUser{Name: "root"}, command.SetToken{User: "root", Hash: tokenHash}, set("a", "1"),
		command.SetPassword{User: "root", Hash: passwordHash[:]},
		command.AddUser{Name: "alice"}, command.GrantRole{User: "alice", Grant: command.Grant{Role: command.RoleWrite, Prefix: "a"}}))
}

// storeWithUsers returns a store whose checkpoint, at a freeze point, has as many users as fit.
func storeWithUsers(t *testing.T, d *simdisk.Mem) *Store {
	s := onDisk(d, Options{CheckpointEntries: 1 << 30, CheckpointBytes: 1 << 30})
	addUsers(t, s)
	for i := 0; applyAs(s, "root", command.AddUser{Name: fmt.Sprintf("%0128d", i)}) == command.CodeOK; i++ {
	}
	require.Greater(t, s.Policy().Size(), auth.MaxBytes-200)
	applyValue(s, core.CheckpointValue(1))
	settle(s)
	return s
}

func TestUsers_AViewKeepsItsPolicy(t *testing.T) {
	eachKind(t, func(t *testing.T, create func(Options) *Store) {
		s := create(Options{})
		addUsers(t, s)
		before := view(s)
		require.Zero(t, applyAs(s, "root", command.RemoveUser{Name: "alice"}))
		require.Equal(t, command.CodeDenied, applyAs(s, "alice", set("a", "2")))
		get := command.QueryAs{User: "alice", Query: command.Get{Key: "a"}}
		require.Equal(t, command.QueryResult{Value: []byte("1")}, before.Query(get))
		require.Equal(t, command.Refused(command.CodeDenied, `alice is not a known user and lacks the role read on "a"`), view(s).Query(get))
		require.Equal(t, command.CodeDenied, before.Query(get.Query).Code)
		if s.opts.Disk != nil {
			require.NoError(t, s.Reset("old"))
			require.True(t, s.Policy().Open())
		}
	})
}

func TestUsers_ACheckpointHasThoseOfItsInstance(t *testing.T) {
	d := simdisk.NewMem(0)
	s := storeWithUsers(t, d)
	applyAs(s, "root", command.RemoveUser{Name: "alice"})
	want := s.Policy()
	require.True(t, s.Freeze())
	applyAs(s, "root", command.SetToken{User: "root"})
	settle(s)
	require.NoError(t, s.Close())
	require.Equal(t, want.Encode(), onDisk(d, Options{}).Policy().Encode())
}

// copyOf imports the checkpoint of from with a manifest, and returns the new store.
func copyOf(t *testing.T, from *Store, manifest []byte, d *simdisk.Mem) *Store {
	to := onDisk(d, Options{})
	applyAs(to, "other", command.AddUser{Name: "other"})
	in, err := to.Import(manifest, "")
	require.NoError(t, err)
	transfer(t, from.Export(), in, 100)
	require.NoError(t, in.Finish())
	require.NoError(t, to.Adopt(in))
	return to
}

func TestUsers_AreInASnapshotAndItsDigest(t *testing.T) {
	from := storeWithUsers(t, simdisk.NewMem(0))
	manifest := from.Export().Manifest()
	require.Less(t, len(manifest)+tree.MaxState, 64<<10, "it fits a chunk, whatever the meta is")
	to := copyOf(t, from, manifest, simdisk.NewMem(0))
	require.Equal(t, from.Policy().Encode(), to.Policy().Encode())
	stats := from.Stats()
	require.Equal(t, stats.ContentDigests, to.Stats().ContentDigests)
	require.NotEqual(t, contentSum(stats.Keys, stats.Content, nil), stats.ContentDigests[0].Sum)
}

func TestCopy_ABackupLeavesNoHashInTheFile(t *testing.T) {
	from, d := storeWithUsers(t, simdisk.NewMem(0)), simdisk.NewMem(0)
	require.NoError(t, Copy{Disk: d, Path: "node.db"}.Build(from.Export()))
	to, err := Open(Options{Disk: d, Path: "node.db"})
	require.NoError(t, err)
	require.True(t, to.Policy().Open())
	require.Equal(t, view(from).Content(), view(to).Content())
	f, err := d.Open("node.db")
	require.NoError(t, err)
	file := make([]byte, to.Stats().Tree.FileBytes)
	_, err = f.ReadAt(file, 0)
	require.NoError(t, err)
	require.False(t, bytes.Contains(file, tokenHash))
}

// Versions may word a denial differently, and still have the same chain.
func TestUsers_OnlyTheCodeOfADenialIsChained(t *testing.T) {
	s := New(Options{})
	addUsers(t, s)
	want := newChainHasher()
	want.value = s.Chain()
	want.begin(s.Applied()+1, 1)
	want.hashUpdate(command.Encode(command.UpdateAs{User: "alice", Update: set("b", "1")}), &outcome{Result: command.Result{Code: command.CodeDenied}})
	want.end()
	applyAs(s, "alice", set("b", "1"))
	require.Equal(t, want.value, s.Chain())
}

var (
	anyUser  = rapid.SampledFrom([]string{"root", "root", "alice", "alice", "bob", command.Anonymous, "no\x00name"})
	anyGrant = rapid.Custom(func(t *rapid.T) command.Grant {
		return command.Grant{Role: rapid.SampledFrom([]command.Role{1, 1, 2, 2, 3, 3, 0, 4}).Draw(t, "role"), Prefix: anyKey.Draw(t, "prefix")}
	})
	anyUserChange = rapid.Custom(func(t *rapid.T) command.Update {
		user, grant := anyUser.Draw(t, "user"), anyGrant.Draw(t, "grant")
		hash := rapid.SampledFrom([][]byte{nil, tokenHash, make([]byte, len(tokenHash)), tokenHash[1:]}).Draw(t, "hash")
		password := rapid.SampledFrom([][]byte{nil, passwordHash[:], make([]byte, len(passwordHash)), passwordHash[1:]}).Draw(t, "password")
		grants := command.GrantRole{User: user, Grant: grant}
		return rapid.SampledFrom([]command.Update{grants, grants, grants, command.AddUser{Name: user}, command.RevokeRole(grants),
			command.SetToken{User: user, Hash: hash}, command.SetPassword{User: user, Hash: password}, command.AddFirstUser{Name: user, TokenHash: hash},
			command.RemoveUser{Name: user}}).Draw(t, "change")
	})
)

func TestUsers_AgreeWithModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		store, twin := New(functions()), model.New(functions().Functions)
		as := func(user string, u command.Update) {
			applyBoth(t, store, twin, []command.Update{command.UpdateAs{User: user, Update: u}})
		}
		as(anyUser.Draw(t, "first caller"), anyUserChange.Draw(t, "first change"))
		for _, name := range []string{"root", "alice", command.Anonymous} {
			as("root", command.AddUser{Name: name})
		}
		for range 30 {
			as("root", anyUserChange.Draw(t, "change"))
			user := anyUser.Draw(t, "caller")
			as(user, anyUserChange.Draw(t, "change"))
			as(user, anyUpdate(2).Draw(t, "update"))
			v := view(store)
			for _, q := range append(rapid.SliceOfN(anyQuery, 4, 4).Draw(t, "queries"), command.ListUsers{}) {
				q = command.QueryAs{User: user, Query: q}
				if got, want := v.Query(q), twin.Query(q); !model.QueryResultAgrees(got, want) {
					t.Fatalf("%#v: store %v, model %v", q, got, want)
				}
			}
		}
	})
}

var (
	anyEtcdUser = rapid.SampledFrom([]string{"root", "alice", "alice", command.Anonymous, command.EtcdAnonymous, ""})
	anyEtcdRole = rapid.SampledFrom([]string{"root", "root", "read", "read", "r", "", "arakoon:read", "arakoon:admin",
		"arakoon:admin:a", `arakoon:write:\x00`, `arakoon:write:\x61`, "arakoon:write:"})
	anyFingerprint = rapid.SampledFrom([]command.Fingerprints{"", command.FingerprintsOf(nil),
		command.FingerprintsOf([]byte{1})})
	anyCertificate = rapid.Custom(func(t *rapid.T) command.Certificate {
		return command.Certificate{Key: command.FingerprintsOf([]byte("k")[:rapid.IntRange(0, 1).Draw(t, "key")]),
			Issuers: anyFingerprint.Draw(t, "issuer"), Issued: rapid.Int64Range(0, 3).Draw(t, "issued")}
	})
	anyAuthCall = rapid.Custom(func(t *rapid.T) command.Update {
		ends := rapid.SampledFrom([]string{"", "\x00", "a", "b"})
		cost := rapid.SampledFrom([]int{10, 10, 16, 17}).Draw(t, "cost")
		c := command.AuthCall{
			Op:   command.AuthOp(rapid.IntRange(int(command.AuthEnable), int(command.RevokeKey)).Draw(t, "op")),
			User: anyEtcdUser.Draw(t, "user"), Role: anyEtcdRole.Draw(t, "role"),
			Permission: command.Permission{Access: command.Access(rapid.IntRange(0, 4).Draw(t, "access")),
				Key: ends.Draw(t, "key"), End: ends.Draw(t, "end")},
			NoPassword: rapid.Bool().Draw(t, "no password"),
			Bcrypt:     rapid.SampledFrom([]string{fmt.Sprintf("$2a$%d$%053d", cost, 0), "", "x"}).Draw(t, "bcrypt"),
			Hash:       rapid.SampledFrom([][]byte{nil, passwordHash[:], passwordHash[1:]}).Draw(t, "hash"),
		}
		if c.Op == command.RevokeKey {
			c.Hash = []byte(anyCertificate.Draw(t, "certificate").Key)
		}
		return c
	})
	anyAuthenticatedChange = rapid.Custom(func(t *rapid.T) command.Update {
		user := anyUser.Draw(t, "user")
		changes := []command.UserChange{anyUserChange.Draw(t, "change").(command.UserChange), command.RemoveUser{Name: user},
			command.SetCertificates{User: user, Keys: anyFingerprint.Draw(t, "keys")}}
		a := command.Authenticated{UserChange: rapid.SampledFrom(changes).Draw(t, "wrapped"),
			Authorities: anyFingerprint.Draw(t, "authorities"), Time: rapid.Int64Range(0, 2).Draw(t, "time")}
		switch rapid.IntRange(0, 2).Draw(t, "credential") {
		case 0:
			a.Certificate = anyCertificate.Draw(t, "certificate")
		case 1:
			a.TokenHash = tokenHash
		}
		return a
	})
)

// Unlike TestUsers_AgreeWithModel, this test spends much of its time with access control turned off.
func TestUsers_AuthCallsAndRevocationsAgreeWithModel(t *testing.T) {
	anyChange := rapid.OneOf(anyAuthCall, anyAuthCall, anyAuthenticatedChange, anyUserChange)
	rapid.Check(t, func(t *rapid.T) {
		store, twin := New(Options{}), model.New(nil)
		for range 40 {
			user := anyUser.Draw(t, "caller")
			write := command.UpdateAs{User: user, Update: set("a", "1"), Certificate: anyCertificate.Draw(t, "certificate")}
			change := command.UpdateAs{User: user, Update: anyChange.Draw(t, "change")}
			applyBoth(t, store, twin, []command.Update{change, write})
			q := command.QueryAs{User: user, Query: command.ListUsers{}}
			if got, want := view(store).Query(q), twin.Query(q); !model.QueryResultAgrees(got, want) {
				t.Fatalf("%#v: store %v, model %v", q, got, want)
			}
		}
	})
}

func TestGrows_UnwrapsUpdateAs(t *testing.T) {
	require.True(t, grows(command.UpdateAs{Update: set("k", "v")}, nil))
	require.False(t, grows(command.UpdateAs{Update: command.SetToken{Hash: tokenHash}}, nil))
}

func TestUsers_AnUpdateOfARevokedCertificateIsDeniedInLogOrder(t *testing.T) {
	s := New(Options{})
	addUsers(t, s)
	ca, oldKey, newKey := command.FingerprintsOf([]byte("ca")), command.FingerprintsOf(nil), command.FingerprintsOf([]byte{1})
	write := func(key command.Fingerprints) command.Code {
		u := command.Sign(set("a", "2"), "alice", command.Certificate{Key: key, Issuers: ca}, core.Version)
		return ResultOf(applyValue(s, core.EncodeBatch([][]byte{command.Encode(u)}))[0]).Code
	}
	require.Zero(t, write(oldKey))
	pin := command.SetCertificates{User: "alice", Keys: newKey}
	require.Zero(t, applyAs(s, "root", command.Authenticated{UserChange: pin, Authorities: ca}))
	require.Equal(t, command.CodeDenied, write(oldKey))
	require.Zero(t, write(newKey))
}

func TestUsers_AnUpdateOfARevokedLoginIsDeniedInLogOrder(t *testing.T) {
	samePassword := command.HashPassword("secret", [command.SaltBytes]byte{1}, command.MinPasswordIterations)
	sameSalt := command.HashPassword("other", [command.SaltBytes]byte{}, command.MinPasswordIterations)
	grant := command.GrantRole{User: "alice", Grant: command.Grant{Role: command.RoleWrite, Prefix: "a"}}
	for name, revocation := range map[string][]command.Update{
		"the same password":    {command.SetPassword{User: "alice", Hash: samePassword[:]}},
		"the same salt":        {command.SetPassword{User: "alice", Hash: sameSalt[:]}},
		"no password":          {command.SetPassword{User: "alice"}},
		"the user added again": {command.RemoveUser{Name: "alice"}, command.AddUser{Name: "alice"}, grant},
	} {
		s := New(Options{})
		addUsers(t, s)
		require.Zero(t, applyAs(s, "root", command.SetPassword{User: "alice", Hash: passwordHash[:]}))
		signed := func(u command.Update) [][]byte {
			return [][]byte{command.Encode(command.UpdateAs{User: "alice", Update: u, Password: passwordHash.Fingerprint()})}
		}
		write := func() command.Code { return ResultOf(applyValue(s, core.EncodeBatch(signed(set("a", "2"))))[0]).Code }
		require.Zero(t, write(), name)
		require.Zero(t, applyAs(s, "root", revocation...), name)
		require.Equal(t, command.CodeDenied, write(), name)
		change := core.Transition{Updates: signed(command.SetPassword{User: "alice", Hash: passwordHash[:]})}
		require.Same(t, s.Policy(), PolicyAfter(s.Policy(), change), name)
	}
}
