package auth

import (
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

// Token returns the form in which a client presents the login. It must be kept secret.
func (l Login) Token() string {
	return base64.RawURLEncoding.EncodeToString([]byte(l.User)) + "." + base64.RawURLEncoding.EncodeToString(l.Key[:])
}

// ParseLogin decodes the output of Login.Token. For any other text it returns the zero Login, which
// no policy accepts.
func ParseLogin(token string) Login {
	encodedName, encodedKey, _ := strings.Cut(token, ".")
	name, nameErr := base64.RawURLEncoding.DecodeString(encodedName)
	key, keyErr := base64.RawURLEncoding.DecodeString(encodedKey)
	if nameErr != nil || keyErr != nil || len(key) != len(command.ClientKey{}) {
		return Login{}
	}
	return Login{User: string(name), Key: command.ClientKey(key)}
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
