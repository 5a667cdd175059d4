package command

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var secretHash = []byte(strings.Repeat("S", TokenHashBytes))

// userChanges has a change of each kind, with its encoding.
var userChanges = []struct {
	change  UserChange
	encoded string
}{
	{AddUser{Name: "u"}, "\x01\x22\x01\x00\x00\x00u"},
	{RemoveUser{Name: "u"}, "\x01\x23\x01\x00\x00\x00u"},
	{GrantRole{User: "u", Grant: Grant{RoleWrite, "p"}}, "\x01\x24\x01\x00\x00\x00u\x02\x01\x00\x00\x00p"},
	{RevokeRole{User: "u", Grant: Grant{Role: RoleAdmin}}, "\x01\x25\x01\x00\x00\x00u\x03\x00\x00\x00\x00"},
	{SetToken{User: "u", Hash: secretHash}, "\x01\x26\x01\x00\x00\x00u\x20\x00\x00\x00" + string(secretHash)},
}

func TestUserChanges_FormatIsFixed(t *testing.T) {
	for _, c := range userChanges {
		for encoded, u := range map[string]Update{c.encoded: c.change, "\x01\x21\x01\x00\x00\x00a" + c.encoded[1:]: UpdateAs{User: "a", Update: c.change}} {
			require.Equal(t, encoded, string(Encode(u)))
			decoded, err := Decode([]byte(encoded))
			require.NoError(t, err)
			require.Equal(t, u, decoded)
			require.Zero(t, NeedsVersion(u))
		}
	}
}

func TestDecode_CallersAndChangesAreOutermost(t *testing.T) {
	inner := []Update{UpdateAs{User: "a", Update: Nop{}}}
	for _, c := range userChanges {
		inner = append(inner, c.change)
	}
	for _, u := range inner {
		_, err := Decode(Encode(nest(u, 1)))
		require.ErrorIs(t, err, ErrMalformed, "%v", u)
	}
	_, err := Decode(Encode(UpdateAs{User: "a", Update: inner[0]}))
	require.ErrorIs(t, err, ErrMalformed)
}

func TestUpdateAs_IsUnwrapped(t *testing.T) {
	limits := Limits{ValueBytes: 1, UpdateBytes: 12}
	for _, u := range samples() {
		as := UpdateAs{User: "alice", Update: u}
		decoded, err := Decode(Encode(as))
		require.NoError(t, err)
		require.Equal(t, as, decoded)
		require.Equal(t, []any{Size(u), Steps(u), limits.Check(u), Functions(nil).Check(u), MayClose(u), Describe(u) + ` as "alice"`},
			[]any{Size(as), Steps(as), limits.Check(as), Functions(nil).Check(as), MayClose(as), Describe(as)})
		require.Equal(t, Calls(u), Calls(as))
		require.Equal(t, NeedsVersion(u), NeedsVersion(as))
	}
}

func TestUpdateAs_AnUpdateAtTheLimitDecodes(t *testing.T) {
	u := UpdateAs{User: strings.Repeat("n", MaxUserNameBytes), Update: Delete{Key: strings.Repeat("k", MaxUpdateBytes-8)}}
	require.NoError(t, DefaultLimits().Check(u))
	_, err := Decode(Encode(u))
	require.NoError(t, err)
}

func TestSetToken_HashIsNeverPrinted(t *testing.T) {
	u := UpdateAs{User: "a", Update: SetToken{User: "u", Hash: secretHash}}
	require.Equal(t, `SetToken       ;"u";hidden as "a"`, Describe(u))
	for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%+q", "%x"} {
		require.NotRegexp(t, "SS|53|83", fmt.Sprintf(verb, u))
	}
}

func TestCheckUserName(t *testing.T) {
	for name, good := range map[string]bool{"a": true, "Alice Smith~": true, strings.Repeat("n", 128): true,
		"": false, strings.Repeat("n", 129): false, "a\n": false, "\x7f": false, "é": false, "\xff": false} {
		require.Equal(t, good, CheckUserName(name) == nil, "%q", name)
	}
}

func TestParseRole(t *testing.T) {
	for word, want := range map[string]Role{"read": RoleRead, "write": RoleWrite, "admin": RoleAdmin, "": 0, "role 0": 0} {
		role, ok := ParseRole(word)
		require.Equal(t, want, role)
		require.Equal(t, want != 0, ok)
	}
}

func FuzzDecodeUsers(f *testing.F) {
	users := []User{{Name: "a", Grants: []Grant{{RoleAdmin, ""}, {RoleRead, "p\xff"}}, HasToken: true}, {Name: "b"}, {Name: "c", HasPassword: true}}
	decoded, err := DecodeUsers(EncodeUsers(users))
	require.NoError(f, err)
	require.Equal(f, users, decoded)
	f.Add(EncodeUsers(users))
	f.Add([]byte("\xff\xff\xff\xff"))
	f.Fuzz(func(t *testing.T, b []byte) {
		if users, err := DecodeUsers(b); err == nil {
			require.Equal(t, b, EncodeUsers(users))
		}
	})
}

func TestCodec_KeepsTheCertificateOfTheCaller(t *testing.T) {
	c := Certificate{Key: FingerprintsOf([]byte("key")), Issuers: FingerprintsOf([]byte("ca"), []byte("ca"))}
	require.Len(t, c.Issuers, FingerprintBytes)
	change := Authenticated{UserChange: SetCertificates{User: "b", Keys: c.Key}, Certificate: c, TokenHash: []byte{}}
	for _, u := range []Update{Nop{}, change} {
		signed := Sign(u, "a", c, AuthenticatedSince)
		decoded, err := Decode(Encode(signed))
		require.NoError(t, err)
		require.Equal(t, signed, decoded)
		require.EqualValues(t, AuthenticatedSince, NeedsVersion(signed))
	}
	require.Nil(t, DecodeUnlessNative(Encode(Sign(Nop{}, "a", c, AuthenticatedSince))))
	require.Zero(t, NeedsVersion(Sign(Nop{}, "a", c, AuthenticatedSince-1)))
	_, err := Decode(Encode(Authenticated{UserChange: change}))
	require.ErrorIs(t, err, ErrMalformed)
}

func TestCodec_KeepsThePasswordOfTheCaller(t *testing.T) {
	password := PasswordHash{}.Fingerprint()
	signed := UpdateAs{User: "a", Update: AddUser{Name: "b"}, Password: password}
	encoded := Encode(signed)
	require.Equal(t, "\x01\x21\x01\x00\x00\x00a\x30\x10\x00\x00\x00"+string(password)+"\x22\x01\x00\x00\x00b", string(encoded))
	decoded, err := Decode(encoded)
	require.NoError(t, err)
	require.Equal(t, signed, decoded)
	require.Equal(t, signed.Update, DecodeUnlessNative(encoded))
	require.EqualValues(t, 8, NeedsVersion(signed))
	require.Nil(t, DecodeUnlessNative(Encode(UpdateAs{User: "a", Update: Nop{}, Password: password})))
	_, err = Decode([]byte("\x01\x21\x01\x00\x00\x00a\x30\x00\x00\x00\x00\x06"))
	require.ErrorIs(t, err, ErrMalformed, "an empty fingerprint")
}
