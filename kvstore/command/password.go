package command

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/binary"
)

// These are the limits for passwords and their hashes.
const (
	MaxPasswordBytes  = 1024
	SaltBytes         = 16
	PasswordHashBytes = 4 + SaltBytes + sha256.Size

	// PasswordIterations is the cost of a new hash. It takes about as long as etcd's default for
	// bcrypt.
	PasswordIterations = 100_000
	// MinPasswordIterations is the minimum of RFC 7677. MaxPasswordIterations bounds the work that a
	// user can cause by setting its own password.
	MinPasswordIterations = 4096
	MaxPasswordIterations = 600_000
)

// PasswordHash is the stored form of a password, as in SCRAM-SHA-256 (RFC 5802, section 3, and RFC
// 7677). Passwords are compared as bytes, without Unicode normalization.
//
//	hash := iterations u32, salt, StoredKey
type PasswordHash [PasswordHashBytes]byte

// ClientKey is the secret that SCRAM derives from a password. Deriving the key is slow, but checking
// it against a PasswordHash is fast. The key cannot be computed from the hash.
type ClientKey [sha256.Size]byte

// HashPassword returns the hash of a password. The salt must be random.
func HashPassword(password string, salt [SaltBytes]byte, iterations uint32) (h PasswordHash) {
	binary.LittleEndian.PutUint32(h[:], iterations)
	copy(h[4:], salt[:])
	key := h.Derive(password)
	stored := sha256.Sum256(key[:])
	copy(h[4+SaltBytes:], stored[:])
	return h
}

// Iterations returns the number of iterations of PBKDF2 that Derive performs.
func (h PasswordHash) Iterations() uint32 { return binary.LittleEndian.Uint32(h[:]) }

// Fingerprint identifies h. It changes whenever a password is set, because of the new salt. It is not
// secret, because a guess of the password cannot be tested without that salt.
func (h PasswordHash) Fingerprint() Fingerprints { return FingerprintsOf(h[:]) }

func (d *decoder) optionalPassword() Fingerprints {
	if !d.skip(kindPassword) {
		return ""
	}
	password := d.fingerprints()
	if len(password) != FingerprintBytes {
		d.fail("the fingerprint of a password has %d bytes", len(password))
	}
	return password
}

// Derive returns the key of a password under the salt of h. It takes tens of milliseconds.
func (h PasswordHash) Derive(password string) ClientKey {
	salted, err := pbkdf2.Key(sha256.New, password, h[4:4+SaltBytes], int(h.Iterations()), sha256.Size)
	if err != nil {
		panic(err) // the lengths of the salt and the key are valid constants
	}
	mac := hmac.New(sha256.New, salted)
	_, _ = mac.Write([]byte("Client Key")) // writing to a hash cannot fail
	return ClientKey(mac.Sum(nil))
}

// Matches reports, in constant time, whether key was derived from the password that h stores.
func (h PasswordHash) Matches(key ClientKey) bool {
	stored := sha256.Sum256(key[:])
	return hmac.Equal(stored[:], h[4+SaltBytes:])
}
