package auth

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"encoding/binary"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Login proves that a client knows the password of a user. Every node can check it against its
// policy, so nothing is stored when a client logs in. It is valid until the password is set again or
// the user is removed.
type Login struct {
	User string
	Key  command.ClientKey
}

// Token returns the form in which a client presents a login that p accepts. It must be kept secret. issued is the
// time of the login in Unix milliseconds.
//
// The token holds the time of the login, and the key under a mask that depends on that time and on the
// stored hash, like SCRAM's ClientProof (RFC 5802, section 3). Its holder lacks the hash, and so cannot
// change the time. The reader of a backup lacks the key, and so cannot make a token.
func (p *Policy) Token(l Login, issued int64) string {
	proof := binary.LittleEndian.AppendUint64(l.Key[:], uint64(issued))
	p.mask(l.User, proof)
	return base64.RawURLEncoding.EncodeToString([]byte(l.User)) + "." + base64.RawURLEncoding.EncodeToString(proof)
}

// A proof consists of a key and a time.
const (
	keyBytes   = len(command.ClientKey{})
	proofBytes = keyBytes + 8
)

// mask masks the key in a proof, or removes the mask.
func (p *Policy) mask(name string, proof []byte) {
	hash := p.PasswordHash(name)
	mac := hmac.New(sha256.New, hash[:])
	_, _ = mac.Write(proof[keyBytes:]) // writing to a hash cannot fail
	subtle.XORBytes(proof, proof[:keyBytes], mac.Sum(nil))
}

// LoginOf returns the arguments from which Token has made a token, and reports whether p accepts the login.
// TokenUses determines whether the token has expired.
func (p *Policy) LoginOf(token string) (l Login, issued int64, accepted bool) {
	encodedName, encodedProof, _ := strings.Cut(token, ".")
	name, nameErr := base64.RawURLEncoding.DecodeString(encodedName)
	proof, proofErr := base64.RawURLEncoding.DecodeString(encodedProof)
	if nameErr != nil || proofErr != nil || len(proof) != proofBytes {
		return Login{}, 0, false
	}
	p.mask(string(name), proof)
	l = Login{User: string(name), Key: command.ClientKey(proof)}
	return l, int64(binary.LittleEndian.Uint64(proof[keyBytes:])), p.Accepts(l)
}

// PasswordHash returns the hash of the named user's password. If there is no such user or password,
// it returns a hash of the usual cost that nothing matches, so that the duration of a check does not
// reveal which users exist.
func (p *Policy) PasswordHash(name string) (h command.PasswordHash) {
	if u := p.find(name); u != nil && u.passwordHash != "" {
		copy(h[:], u.passwordHash)
	} else {
		binary.LittleEndian.PutUint32(h[:], command.PasswordIterations)
	}
	return h
}

// Accepts reports whether l was derived from the current password of its user. It costs one SHA-256.
func (p *Policy) Accepts(l Login) bool { return p.PasswordHash(l.User).Matches(l.Key) }

// HasPasswords reports whether any user has a password.
func (p *Policy) HasPasswords() bool {
	for _, u := range p.all() {
		if u.passwordHash != "" {
			return true
		}
	}
	return false
}

// checkPassword returns an error if hash is invalid or the named user cannot have a password.
func checkPassword(name, hash string) error {
	switch {
	case hash == "":
		return nil
	case len(hash) != command.PasswordHashBytes:
		return badInput("the password hash has %d bytes instead of %d: set the password with arakoon user passwd", len(hash), command.PasswordHashBytes)
	case name == command.Anonymous:
		return badInput("%s represents all unauthenticated clients and cannot have a password: add a separate user for the password", name)
	}
	if n := command.PasswordHash([]byte(hash)).Iterations(); n < command.MinPasswordIterations || n > command.MaxPasswordIterations {
		return badInput("the password hash has %d iterations: use %d to %d", n, command.MinPasswordIterations, command.MaxPasswordIterations)
	}
	return nil
}
