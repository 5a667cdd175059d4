package command

import (
	"fmt"
	"strings"
)

// Anonymous is the name of a client without identity. As a user it may read and write, but it
// can't be an admin or have a token.
const Anonymous = "anonymous"

// Limits of users, in bytes.
const (
	MaxUserNameBytes = 128
	MaxGrantBytes    = 1024 // of a grant's prefix
	TokenHashBytes   = 32   // SHA-256
)

// CheckUserName returns an *Error with CodeBadInput unless name has 1 to MaxUserNameBytes
// printable ASCII characters.
func CheckUserName(name string) error {
	unprintable := func(r rune) bool { return r < ' ' || r > '~' }
	if name == "" || len(name) > MaxUserNameBytes || strings.ContainsFunc(name, unprintable) {
		return Errorf(CodeBadInput, "%s is no user name: choose one of 1 to %d printable ASCII characters", QuoteShort(name), MaxUserNameBytes)
	}
	return nil
}

// UserNamed returns the user that a certificate's name stands for: Anonymous if it can't be a user's.
func UserNamed(name string) string {
	if name == "" || CheckUserName(name) != nil {
		return Anonymous
	}
	return name
}

// Role says what a user may do with the keys under a prefix. Each includes the lower ones.
type Role uint8

// The roles, ascending. Their numbers are in logs and stores.
const (
	RoleRead  Role = 1 + iota
	RoleWrite      // also change them
	RoleAdmin      // also grant and revoke roles on them; on all keys: also manage users and tokens
)

var roleNames = [...]string{RoleRead: "read", RoleWrite: "write", RoleAdmin: "admin"}

// Valid reports whether r is one of the three roles.
func (r Role) Valid() bool { return RoleRead <= r && r <= RoleAdmin }

// String returns the word that ParseRole reads.
func (r Role) String() string {
	if !r.Valid() {
		return fmt.Sprintf("role %d", uint8(r))
	}
	return roleNames[r]
}

// ParseRole reads "read", "write" or "admin".
func ParseRole(word string) (Role, bool) {
	for r := RoleRead; r <= RoleAdmin; r++ {
		if r.String() == word {
			return r, true
		}
	}
	return 0, false
}

// Grant is a role on the keys with a prefix; on all keys if that is empty.
type Grant struct {
	Role   Role
	Prefix string
}

// String shows the grant to people: `write on "a/"`, `read on all keys`.
func (g Grant) String() string {
	if g.Prefix == "" {
		return g.Role.String() + " on all keys"
	}
	return g.Role.String() + " on " + QuoteShort(g.Prefix)
}

// User is a user as ListUsers shows it.
type User struct {
	Name     string
	Grants   []Grant // ascending by prefix, one per prefix
	HasToken bool
}

// EncodeUsers returns the value of an answer to ListUsers, in the terms of codec.go:
//
//	users := count u32, then per user: name, has a token u8, count u32, grants
func EncodeUsers(users []User) []byte {
	b := appendCount(nil, len(users))
	for _, u := range users {
		b = appendCount(appendFlag(appendString(b, u.Name), u.HasToken), len(u.Grants))
		for _, g := range u.Grants {
			b = appendGrant(b, g)
		}
	}
	return b
}

// DecodeUsers reads what EncodeUsers wrote. Other bytes give an error that wraps ErrMalformed.
func DecodeUsers(b []byte) ([]User, error) {
	const minUserBytes, minGrantBytes = 9, 5
	d := decoder{b: b, steps: loggedSteps}
	var users []User
	for range d.count(minUserBytes) {
		u := User{Name: d.string(), HasToken: d.flag()}
		for range d.count(minGrantBytes) {
			u.Grants = append(u.Grants, d.grant())
		}
		users = append(users, u)
	}
	if len(d.b) != 0 {
		d.fail("%d bytes behind the users", len(d.b))
	}
	if d.err != nil {
		return nil, d.err
	}
	return users, nil
}
