package auth

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"encoding/binary"
	"regexp"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Login proves that a client knows the password of a user. Every node can check it against its
// policy, so nothing is stored when a client logs in. It is valid until the password is set again or
// the user is removed. Its token also ends when access control is turned off.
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
	if p != nil && p.disables > 0 {
		_, _ = mac.Write(binary.LittleEndian.AppendUint64(nil, p.disables))
	}
	subtle.XORBytes(proof, proof[:keyBytes], mac.Sum(nil))
}

// LoginOf returns the arguments from which Token has made a token, and reports whether p accepts the login.
// TokenUses determines whether the token has expired. l.User is empty if token has another form.
func (p *Policy) LoginOf(token string) (l Login, issued int64, accepted bool) {
	encodedName, encodedProof, _ := strings.Cut(token, ".")
	name, nameErr := base64.RawURLEncoding.DecodeString(encodedName)
	proof, proofErr := base64.RawURLEncoding.DecodeString(encodedProof)
	if nameErr != nil || proofErr != nil || len(proof) != proofBytes {
		return Login{}, 0, false
	}
	p.mask(string(name), proof)
	l = Login{User: string(name), Key: command.ClientKey(proof)}
	return l, int64(binary.LittleEndian.Uint64(proof[keyBytes:])), !p.Open() && p.Accepts(l)
}

// PasswordHash returns the hash of the named user's password. If there is no such user or password,
// it returns a hash of the usual cost that nothing matches, so that the duration of a check does not
// reveal which users exist.
func (p *Policy) PasswordHash(name string) (h command.PasswordHash) {
	if u := p.find(name); u != nil && u.passwordHash != "" {
		copy(h[:], u.passwordHash)
	} else {
		copy(h[:], unmatchedHash)
	}
	return h
}

// unmatchedHash is a command.PasswordHash that no password matches.
var unmatchedHash = string(binary.LittleEndian.AppendUint32(nil, command.PasswordIterations)) +
	strings.Repeat("\x00", command.PasswordHashBytes-4)

// IncompleteHash returns etcd's hash of the named user's password if p has no other hash of it, or else "".
//
// etcd's hash uses bcrypt, which is too slow to verify a token on every request. The node that first sees the
// correct password must therefore propose a command.CompletePassword.
func (p *Policy) IncompleteHash(name string) string {
	if u := p.find(name); u != nil && u.passwordHash == unmatchedHash {
		return u.bcrypt
	}
	return ""
}

// WithoutCompleteHashes returns a copy of p that has only etcd's hash of each password that was set through etcd's API.
// These passwords remain valid, but the tokens of earlier logins with them do not. The result is nil if p is nil.
func (p *Policy) WithoutCompleteHashes() *Policy {
	if p == nil {
		return nil
	}
	next := p.clone()
	for _, u := range p.users {
		if u.bcrypt != "" {
			incomplete := *u
			incomplete.passwordHash = unmatchedHash
			next.setUser(incomplete)
		}
	}
	return next.seal()
}

// CompleteHash returns the value for command.AuthCall.Hash.
//
// The salt must be random. A client may set the same bcrypt hash again, and a salt that depended only on that hash
// would then make the revoked tokens of the user valid again.
func CompleteHash(password string, salt [command.SaltBytes]byte) []byte {
	hash := command.HashPassword(bcryptKey(password), salt, command.PasswordIterations)
	return hash[:]
}

// bcryptKey returns the 72 bytes of a password that bcrypt uses. All passwords with the same result match the same bcrypt
// hash, so they must also match the hash that completes it. Otherwise the first login would choose among them.
func bcryptKey(password string) string {
	const length = 72
	return strings.Repeat(password+"\x00", length/(len(password)+1)+1)[:length]
}

// Derive returns the key of a login with the given name and password. It takes tens of milliseconds.
func (p *Policy) Derive(name, password string) command.ClientKey {
	if u := p.find(name); u != nil && u.bcrypt != "" {
		password = bcryptKey(password)
	}
	return p.PasswordHash(name).Derive(password)
}

// maxBcryptCost bounds the work of one login, at 64 times etcd's default.
const maxBcryptCost = "16"

var bcryptPattern = regexp.MustCompile(`^\$2[a-z]\$([0-9]{2})\$[./A-Za-z0-9]{53}$`)

// checkBcrypt returns an error unless hash is empty, or a bcrypt hash with an acceptable cost.
func checkBcrypt(name, hash string) error {
	if match := bcryptPattern.FindStringSubmatch(hash); hash != "" && (match == nil || match[1] > maxBcryptCost) {
		return badInput("the password of %s is not a bcrypt hash with a cost of at most %s: set the password again",
			displayName(name), maxBcryptCost)
	}
	return nil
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
