package command

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// The values are those of the example in RFC 7677, section 3.
func TestHashPassword_AgreesWithSCRAM(t *testing.T) {
	const nonce = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"
	const encodedSalt = "W22ZaJ0SNY7soEsUEjb6gQ=="
	salt, err := base64.StdEncoding.DecodeString(encodedSalt)
	require.NoError(t, err)
	h := HashPassword("pencil", [SaltBytes]byte(salt), 4096)
	key := h.Derive("pencil")
	require.True(t, h.Matches(key))
	require.False(t, h.Matches(h.Derive("pen")))

	signature := hmac.New(sha256.New, h[4+SaltBytes:])
	fmt.Fprintf(signature, "n=user,r=rOprNGfwEbeRWgbNEkqO,r=%s,s=%s,i=4096,c=biws,r=%[1]s", nonce, encodedSalt)
	proof := signature.Sum(nil)
	for i := range proof {
		proof[i] ^= key[i]
	}
	require.Equal(t, "dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=", base64.StdEncoding.EncodeToString(proof))
}

func TestCredentialChanges_HaveAFixedFormatAndHideTheirHashes(t *testing.T) {
	const operands = "\x01\x00\x00\x00u\x03\x00\x00\x00SSS"
	for encoded, change := range map[string]UserChange{
		"\x01\x2b" + operands: SetPassword{User: "u", Hash: []byte("SSS")},
		"\x01\x2c" + operands: AddFirstUser{Name: "u", TokenHash: []byte("SSS")},
	} {
		require.Equal(t, encoded, string(Encode(change)))
		decoded, err := Decode([]byte(encoded))
		require.NoError(t, err)
		require.Equal(t, change, decoded)
		require.NotContains(t, fmt.Sprintf("%s %s", change, Describe(change)), "SSS")
	}
}
