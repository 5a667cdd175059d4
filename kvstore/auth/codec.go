package auth

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core/le"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// A policy is encoded as follows, with little-endian numbers. A policy without users has an empty
// encoding. The encoding is canonical: for any input that Decode accepts, Encode reproduces the
// same bytes. Version 2 is used only if a user has a password.
//
//	policy := pins, version u8 (1 or 2), users to the end
//	pin    := 3 u8, name, keys, authorities
//	user   := name, token hash, password hash (in version 2), count u16, grants
//	grant  := role u8, prefix
//	name, hash, prefix, keys, authorities := length u16, bytes
const (
	withoutPasswords = 1
	withPasswords    = 2
	pinTag           = 3
	pinHeader        = 1 + 3*2
	userHeader       = 3 * 2
	grantHeader      = 1 + 2
)

// MaxBytes is the maximum size of an encoded policy. The limit ensures that the policy fits in a
// snapshot manifest.
const MaxBytes = 56 << 10

// ErrMalformed is wrapped by every error that Decode returns.
var ErrMalformed = errors.New("auth: malformed policy")

func (p *Policy) encodingVersion() byte {
	if p.HasPasswords() {
		return withPasswords
	}
	return withoutPasswords
}

// Size returns the size of the encoded policy in bytes.
func (p *Policy) Size() int {
	if p.Open() {
		return 0
	}
	size := 1
	if p.HasPasswords() {
		size += 2 * len(p.users)
	}
	for _, u := range p.users {
		size += u.size()
	}
	for _, pinned := range p.pins {
		size += pinHeader + len(pinned.name) + len(pinned.keys) + len(pinned.authorities)
	}
	return size
}

func (u *user) size() int {
	size := userHeader + len(u.name) + len(u.tokenHash) + len(u.passwordHash)
	for _, g := range u.grants {
		size += grantHeader + len(g.Prefix)
	}
	return size
}

// Encode returns the encoded policy, which includes the hashes of tokens and passwords. It returns
// nil if there are no users.
func (p *Policy) Encode() []byte {
	if p.Open() {
		return nil
	}
	version := p.encodingVersion()
	b := make([]byte, 0, p.Size())
	for _, pinned := range p.pins {
		b = appendString(append(b, pinTag), pinned.name)
		b = appendString(appendString(b, string(pinned.keys)), string(pinned.authorities))
	}
	b = append(b, version)
	for _, u := range p.users {
		b = appendString(appendString(b, u.name), u.tokenHash)
		if version == withPasswords {
			b = appendString(b, u.passwordHash)
		}
		b = binary.LittleEndian.AppendUint16(b, uint16(len(u.grants)))
		for _, g := range u.grants {
			b = appendString(append(b, byte(g.Role)), g.Prefix)
		}
	}
	return b
}

func appendString(b []byte, s string) []byte {
	return append(binary.LittleEndian.AppendUint16(b, uint16(len(s))), s...)
}

// Decode decodes the output of Encode. It returns a nil Policy if b is empty. The result does not
// retain b.
func Decode(b []byte) (*Policy, error) {
	if len(b) == 0 {
		return nil, nil
	}
	p := &Policy{}
	r := le.Reader{Rest: b}
	version := r.U8()
	for ; version == pinTag; version = r.U8() {
		next := pin{name: r.Text(), keys: command.Fingerprints(r.Text()), authorities: command.Fingerprints(r.Text())}
		if n := len(p.pins); r.Failed || next.authorities == "" || n > 0 && p.pins[n-1].name >= next.name {
			return nil, fmt.Errorf("%w: pin %d is invalid or out of order", ErrMalformed, n+1)
		}
		p.pins = append(p.pins, next)
	}
	if len(b) > MaxBytes || version != withoutPasswords && version != withPasswords {
		return nil, fmt.Errorf("%w: unsupported version %d or size %d", ErrMalformed, version, len(b))
	}
	for len(r.Rest) > 0 {
		u := decodeUser(&r, version)
		if n := len(p.users); u == nil || n > 0 && p.users[n-1].name >= u.name {
			return nil, fmt.Errorf("%w: user %d is invalid or out of order", ErrMalformed, n+1)
		}
		p.users = append(p.users, u)
	}
	if !slices.ContainsFunc(p.users, (*user).isClusterAdmin) {
		return nil, fmt.Errorf("%w: no user is an admin on all keys", ErrMalformed)
	}
	if version != p.encodingVersion() {
		return nil, fmt.Errorf("%w: version %d without any password", ErrMalformed, version)
	}
	return p, nil
}

// decodeUser decodes one user from r. It returns nil if the input is invalid.
func decodeUser(r *le.Reader, version byte) *user {
	name := r.Text()
	c := credentials{tokenHash: r.Text()}
	if version == withPasswords {
		c.passwordHash = r.Text()
	}
	var grants []command.Grant
	for n := range int(r.U16()) {
		g := command.Grant{Role: command.Role(r.U8()), Prefix: r.Text()}
		if checkGrant(name, g) != nil || n > 0 && byPrefix(grants[n-1], g) >= 0 {
			return nil
		}
		grants = append(grants, g)
	}
	if r.Failed || command.CheckUserName(name) != nil || checkToken(name, c.tokenHash) != nil || checkPassword(name, c.passwordHash) != nil {
		return nil
	}
	return newUser(name, c, grants)
}
