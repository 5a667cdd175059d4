package etcdsnapshot

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/authpb"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// hashWith returns a well-formed bcrypt hash that consists of one letter.
func hashWith(letter string) string { return "$2a$10$" + strings.Repeat(letter, 53) }

func etcdUser(name, hash string, roles ...string) *authpb.User {
	return &authpb.User{Name: []byte(name), Password: []byte(hash), Roles: roles}
}

func etcdRole(name string, permissions ...*authpb.Permission) *authpb.Role {
	return &authpb.Role{Name: []byte(name), KeyPermission: permissions}
}

func permit(kind authpb.Permission_Type, key, end string) *authpb.Permission {
	return &authpb.Permission{PermType: kind, Key: []byte(key), RangeEnd: []byte(end)}
}

// readUsers reads a database with the given users and roles.
func readUsers(t *testing.T, enabled byte, entries ...namedMessage) (*Snapshot, error) {
	d := newDraft()
	d[bucketAuth] = map[string][]byte{authEnabledKey: {enabled}}
	d[bucketUsers] = map[string][]byte{}
	d[bucketRoles] = map[string][]byte{}
	for _, m := range entries {
		bucket := bucketRoles
		if _, isUser := m.(*authpb.User); isUser {
			bucket = bucketUsers
		}
		smallBuckets(d).add(bucket, m)
	}
	return readBare(d.database(t))
}

func TestImport_GivesExactlyTheAccessThatEtcdGives(t *testing.T) {
	const read, write = authpb.Permission_READ, authpb.Permission_WRITE
	withoutPassword := etcdUser("certified", hashWith("c"))
	withoutPassword.Options = &authpb.UserAddOptions{NoPassword: true}
	s, err := readUsers(t, 1,
		etcdRole("admin", permit(read, "a", "b"), permit(write, "a", "c"), permit(write, "a", "b"), permit(read, "a", "b"),
			permit(write, "", "\x00"), permit(write, "", ""), permit(write, "m", "m"), permit(write, "z", "m"),
			permit(3, "u", ""), permit(256, "u", ""), permit(-1, "u", ""), permit(read, "x", "\x00")),
		etcdUser("root", hashWith("r"), "root"),
		etcdUser("anonymous", hashWith("a"), "admin", "admin", "arakoon:admin:app/", "arakoon:write", "gone"),
		etcdUser("broken", "not a hash"), withoutPassword)
	require.NoError(t, err)
	require.False(t, s.Policy.Open())
	require.Equal(t, []auth.EtcdUser{
		{Name: "anonymous", Bcrypt: hashWith("a"), Roles: []string{"admin"}},
		{Name: "broken"},
		{Name: "certified", NoPassword: true},
		{Name: "root", Bcrypt: hashWith("r"), Roles: []string{"root"}},
	}, s.Policy.EtcdUsers())
	permissions, err := s.Policy.Permissions("admin")
	require.NoError(t, err)
	require.Equal(t, []command.Permission{
		{Access: command.ReadWriteAccess, Key: "a", End: "b"},
		{Access: command.WriteAccess, Key: "a", End: "c"},
		{Access: command.ReadAccess, Key: "x", End: "\x00"},
	}, permissions)
	require.False(t, s.Policy.HasUser(command.Anonymous))
	require.Empty(t, s.Policy.Users(command.EtcdAnonymous)[0].Grants)
	_, err = auth.Decode(s.Policy.Encode())
	require.NoError(t, err)
}

func TestImport_KeepsAccessControlOff(t *testing.T) {
	s, err := readUsers(t, 0, etcdUser("root", hashWith("r"), "root"))
	require.NoError(t, err)
	require.True(t, s.Policy.Open())
	require.True(t, s.Policy.HasUser("root"))

	s, err = readUsers(t, 0)
	require.NoError(t, err)
	require.Nil(t, s.Policy)

	_, err = readUsers(t, 1, etcdUser("root", hashWith("r")))
	require.ErrorIs(t, err, ErrDamaged)
}

func TestImport_RefusesAndNamesWhatAPolicyCannotHold(t *testing.T) {
	var crowd []namedMessage
	for i := range 500 {
		crowd = append(crowd, etcdUser(fmt.Sprint("user", 1000+i), hashWith("u")))
	}
	wide := func(bytes int) []namedMessage {
		return []namedMessage{etcdRole("wide", permit(authpb.Permission_READ, strings.Repeat("k", bytes), ""))}
	}
	for want, entries := range map[string][]namedMessage{
		`role "arakoon:read" .* reserved`:       {etcdRole("arakoon:read")},
		`user "etcd:anonymous" .* reserved`:     {etcdUser(command.EtcdAnonymous, "")},
		`user "zoë" .* not a valid user name`:   {etcdUser("zoë", "")},
		`user "slow" .* set the password again`: {etcdUser("slow", "$2a$17$"+strings.Repeat("s", 53))},
		`user "user1\d+" .* at most 55296`:      crowd,
		`role "wide" .* at most 55296`:          wide(auth.MaxBytes),
		`role "wide" has \d+ bytes`:             wide(maxAuthEntryBytes),
	} {
		_, err := readUsers(t, 0, entries...)
		require.ErrorIs(t, err, ErrOverLimit, want)
		require.Regexp(t, want, err.Error())
	}
}

func TestImport_RefusesMalformedEntries(t *testing.T) {
	other, err := proto.Marshal(etcdUser("other", ""))
	require.NoError(t, err)
	for _, bucket := range []string{bucketUsers, bucketRoles} {
		for _, value := range [][]byte{{0xff}, other} {
			d := newDraft()
			d[bucket] = map[string][]byte{"name": value}
			_, err := readBare(d.database(t))
			require.ErrorIs(t, err, ErrDamaged)
		}
	}
}

func TestImport_TheChecksumCoversEverythingButTheHashes(t *testing.T) {
	sum := func(enabled byte, hash, key string, roles ...string) uint32 {
		s, err := readUsers(t, enabled, etcdUser("root", hashWith(hash), "root"), etcdUser("app", "", roles...),
			etcdRole("r", permit(authpb.Permission_READ, key, "")))
		require.NoError(t, err)
		return s.Checksum
	}
	want := sum(1, "a", "k", "r")
	require.Equal(t, want, sum(1, "b", "k", "r"), "the members of etcd 3.4 store different hashes of one password")
	require.NotEqual(t, want, sum(0, "a", "k", "r"))
	require.NotEqual(t, want, sum(1, "a", "l", "r"))
	require.NotEqual(t, want, sum(1, "a", "k"))
}

// policyAfter returns the policy after the changes of the native admin "admin".
func policyAfter(t *testing.T, changes ...command.UserChange) *auth.Policy {
	policy, err := (*auth.Policy)(nil).WithAdmin("admin")
	require.NoError(t, err)
	for _, change := range changes {
		policy, err = policy.Apply("admin", change)
		require.NoError(t, err, change)
	}
	return policy
}

// writeUsers returns a snapshot without keys.
func writeUsers(t *testing.T, policy *auth.Policy) ([]byte, error) {
	w, err := NewWriter(&writerSpace{}, policy, time.Time{}, newScratch(t))
	if err != nil {
		return nil, err
	}
	file, err := writeWithChecksum(w)
	require.NoError(t, err)
	return file, nil
}

func pinKey(user string) command.UserChange {
	key := command.FingerprintsOf([]byte(user))
	return command.Authenticated{UserChange: command.SetCertificates{User: user, Keys: key},
		Authorities: command.FingerprintsOf([]byte("CA")), Certificate: command.Certificate{Key: key}}
}

func TestExport_NeverGivesMoreAccessAndListsWhatItOmits(t *testing.T) {
	grant := func(user string, role command.Role, prefix string) command.UserChange {
		return command.GrantRole{User: user, Grant: command.Grant{Role: role, Prefix: prefix}}
	}
	password := command.HashPassword("secret", [command.SaltBytes]byte{}, command.PasswordIterations)
	file, err := writeUsers(t, policyAfter(t,
		command.AddUser{Name: command.Anonymous}, grant(command.Anonymous, command.RoleWrite, "public/"),
		command.AddUser{Name: "native"}, command.SetPassword{User: "native", Hash: password[:]},
		command.SetToken{User: "native", Hash: make([]byte, command.TokenHashBytes)},
		grant("native", command.RoleRead, ""), grant("native", command.RoleAdmin, "app/"),
		command.AddUser{Name: "robbed"}, grant("robbed", command.RoleAdmin, ""), pinKey("robbed"),
		command.AuthCall{Op: command.RoleAdd, Role: "arakoon-read"},
		command.AuthCall{Op: command.UserAdd, User: "anonymous", Bcrypt: hashWith("a")},
		command.AuthCall{Op: command.UserGrantRole, User: "anonymous", Role: "arakoon-read"},
		command.AuthCall{Op: command.UserAdd, User: "certified", NoPassword: true}))
	require.NoError(t, err)
	s, err := readBytes(file)
	require.NoError(t, err)
	require.False(t, s.Policy.Open())
	require.Equal(t, []auth.EtcdUser{
		{Name: "admin", Roles: []string{"root"}},
		{Name: "anonymous", Roles: []string{"arakoon-read"}, Bcrypt: hashWith("a")},
		{Name: "certified", NoPassword: true},
		{Name: "native", Roles: []string{"_arakoon-read", "arakoon-admin:app/"}},
		{Name: "robbed"},
	}, s.Policy.EtcdUsers())
	roles := map[string][]command.Permission{}
	for _, name := range s.Policy.Roles() {
		roles[name], _ = s.Policy.Permissions(name)
	}
	require.Equal(t, map[string][]command.Permission{
		"arakoon-read":       nil,
		"_arakoon-read":      {{Access: command.ReadAccess, Key: "\x00", End: "\x00"}},
		"arakoon-admin:app/": {{Access: command.ReadWriteAccess, Key: "app/", End: "app0"}},
	}, roles)
	require.Equal(t, []string{"all roles of robbed, who has revoked certificates", "the access of unauthenticated clients",
		"the password of native", "the right of native to grant roles", "the token of native"}, s.Omitted.First)
}

func TestExport_NeverLeavesEtcdWithoutAnAdmin(t *testing.T) {
	file, err := writeUsers(t, policyAfter(t, pinKey("admin")))
	require.NoError(t, err)
	s, err := readBytes(file)
	require.NoError(t, err)
	require.False(t, s.Policy.Open())
	require.Equal(t, []auth.EtcdUser{{Name: "admin"}, {Name: spareAdmin, Roles: []string{auth.Root}}}, s.Policy.EtcdUsers())

	file, err = writeUsers(t, policyAfter(t, pinKey("admin"), command.AuthCall{Op: command.AuthDisable}))
	require.NoError(t, err)
	s, err = readBytes(file)
	require.NoError(t, err)
	require.True(t, s.Policy.Open())
	require.Equal(t, []auth.EtcdUser{{Name: "admin"}}, s.Policy.EtcdUsers())
}

func TestExport_ManyUsersWithLongNamesMakeAValidTree(t *testing.T) {
	var changes []command.UserChange
	for i := range 300 {
		name := fmt.Sprint(strings.Repeat("u", 100), i)
		changes = append(changes, command.AuthCall{Op: command.UserAdd, User: name})
	}
	file, err := writeUsers(t, policyAfter(t, changes...))
	require.NoError(t, err)
	require.NoError(t, openWithBolt(t, file).View(func(tx *bolt.Tx) error {
		require.Equal(t, 301, tx.Bucket([]byte(bucketUsers)).Stats().KeyN)
		return nil
	}))
}

// policyWithCredentials returns a policy in which each kind of credential has a user.
func policyWithCredentials(t *testing.T) *auth.Policy {
	password := command.HashPassword("secret", [command.SaltBytes]byte{}, command.MinPasswordIterations)
	token := sha256.Sum256([]byte("a random token"))
	return policyAfter(t,
		command.SetToken{User: "admin", Hash: token[:]},
		command.AddUser{Name: "native"}, command.SetPassword{User: "native", Hash: password[:]},
		command.AddUser{Name: "robbed"}, pinKey("robbed"),
		command.AuthCall{Op: command.UserAdd, User: "app", Bcrypt: hashWith("a"), Hash: password[:]})
}

func TestOwnPolicy_KeepsTheCredentialsButGivesNoneToAReader(t *testing.T) {
	policy := policyWithCredentials(t)
	file, err := writeUsers(t, policy)
	require.NoError(t, err)
	s, err := readBytes(file)
	require.NoError(t, err)
	own := s.OwnPolicy
	require.Equal(t, policy.Users("admin"), own.Users("admin"))
	require.True(t, own.SamePins(policy))
	require.Equal(t, hashWith("a"), own.IncompleteHash("app"), "a restore ends the logins of etcd's users")
	user, _ := own.UserOfToken(sha256.Sum256([]byte("a random token")))
	require.Equal(t, "admin", user)
	login := auth.Login{User: "native", Key: policy.Derive("native", "secret")}
	require.True(t, own.Accepts(login))

	for _, secret := range []string{"secret", "a random token", string(login.Key[:])} {
		require.False(t, bytes.Contains(file, []byte(secret)))
	}
	for encoded := own.Encode(); len(encoded) >= sha256.Size; encoded = encoded[1:] {
		guess := command.ClientKey(encoded)
		_, isToken := policy.UserOfToken(sha256.Sum256(guess[:]))
		_, _, isKey := policy.LoginOf(own.Token(auth.Login{User: "native", Key: guess}, 1))
		require.False(t, isToken || isKey)
	}
}

func TestOwnPolicy_IsIgnoredOnceEtcdHasChangedItsUsers(t *testing.T) {
	revision := func(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }
	enforced := policyWithCredentials(t)
	open := policyAfter(t, command.AuthCall{Op: command.AuthDisable})
	for _, test := range []struct {
		name        string
		policy      *auth.Policy
		bucket, key string
		value       []byte
		kept        bool
	}{
		{"etcd has only started", enforced, bucketAuth, authRevisionKey, revision(1), true},
		{"a user or a role has changed", enforced, bucketAuth, authRevisionKey, revision(2), false},
		{"authentication is still disabled", open, bucketAuth, authEnabledKey, []byte{0}, true},
		{"authentication was enabled", open, bucketAuth, authEnabledKey, []byte{1}, false},
		{"the policy is malformed", enforced, bucketPolicy, policyKey, []byte{99}, false},
		{"the policy is empty", enforced, bucketPolicy, policyKey, []byte{}, false},
	} {
		d := newDraft()
		maps.Copy(d, exportPolicy(test.policy))
		d[test.bucket][test.key] = test.value
		s, err := readBare(d.database(t))
		require.NoError(t, err, test.name)
		require.Equal(t, test.kept, s.OwnPolicy != nil, test.name)
		require.Equal(t, "admin", s.Policy.Admin(), test.name)
	}
}

// Each predefined role becomes an ordinary one, whose name and permission repeat the prefix.
func TestOwnPolicy_IsReadEvenIfItsFormForEtcdIsTooLarge(t *testing.T) {
	var changes []command.UserChange
	for i := range 40 {
		prefix := fmt.Sprint(strings.Repeat("p", 900), i, "/")
		changes = append(changes, command.GrantRole{User: "admin", Grant: command.Grant{Role: command.RoleRead, Prefix: prefix}})
	}
	policy := policyAfter(t, changes...)
	file, err := writeUsers(t, policy)
	require.NoError(t, err)
	s, err := readBytes(file)
	require.NoError(t, err)
	require.Equal(t, policy.Encode(), s.OwnPolicy.Encode())
}
