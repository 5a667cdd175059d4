package auth

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core/le"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// A policy is encoded as follows, with little-endian numbers. A nil policy has an empty encoding. The encoding is
// canonical: for any input that Decode accepts, Encode reproduces the same bytes.
//
// Nodes compare their encodings, also during an upgrade, so the lowest possible version is used. Version 2 is needed
// once a user has a password, and version 4 once a change has been made through etcd's API.
//
//	policy     := pins, version u8 (1, 2 or 4), [header (version 4),] users to the end
//	pin        := 3 u8, name, keys, authorities | 5 u8, name, keys, authorities, time u64, keys (revoked)
//	header     := off u8, calls u64, disables u64, count u16, roles
//	role       := name, count u16, permissions
//	permission := access u8, key, end
//	user       := name, token hash, [password hash (version 2 or 4),] count u16, grants, [details (version 4)]
//	grant      := role u8, prefix
//	details    := origin u8, bcrypt hash, count u16, names of roles
//	name, hash, prefix, key, end, keys, authorities := length u16, bytes
const (
	withoutPasswords = 1
	withPasswords    = 2
	pinTag           = 3
	withRoles        = 4
	timedPinTag      = 5
	grantHeader      = 1 + 2
)

// MaxBytes is the maximum size of an encoded policy. The limit ensures that the policy fits in a
// snapshot manifest.
const MaxBytes = 56 << 10

// ErrMalformed is wrapped by every error that Decode returns.
var ErrMalformed = errors.New("auth: malformed policy")

func (p *Policy) encodingVersion() byte {
	switch {
	case p.calls > 0:
		return withRoles
	case p.HasPasswords():
		return withPasswords
	default:
		return withoutPasswords
	}
}

// Size returns the size of the encoded policy in bytes.
func (p *Policy) Size() int {
	if p == nil {
		return 0
	}
	return p.size
}

// size returns the number of bytes that u needs in the latest version.
func (u *user) size() int { return len(appendUser(nil, u, withRoles)) }

// Encode returns the encoded policy, which includes the hashes of tokens and passwords. It returns
// nil if p is nil.
func (p *Policy) Encode() []byte {
	if p == nil {
		return nil
	}
	b := make([]byte, 0, p.size)
	for _, pinned := range p.pins {
		b = appendPin(b, pinned)
	}
	version := p.encodingVersion()
	b = append(b, version)
	if version == withRoles {
		b = p.appendHeader(b)
	}
	for _, u := range p.users {
		b = appendUser(b, u, version)
	}
	return b
}

func appendPin(b []byte, p pin) []byte {
	if p.time == 0 {
		return appendStrings(append(b, pinTag), p.name, string(p.keys), string(p.authorities))
	}
	b = appendStrings(append(b, timedPinTag), p.name, string(p.keys), string(p.authorities))
	return appendStrings(binary.LittleEndian.AppendUint64(b, uint64(p.time)), string(p.revoked))
}

func (p *Policy) appendHeader(b []byte) []byte {
	b = binary.LittleEndian.AppendUint64(le.AppendBool(b, p.off), p.calls)
	b = appendCount(binary.LittleEndian.AppendUint64(b, p.disables), len(p.roles))
	for _, r := range p.roles {
		b = appendCount(appendStrings(b, r.name), len(r.permissions))
		for _, permission := range r.permissions {
			b = appendStrings(append(b, byte(permission.Access)), permission.Key, permission.End)
		}
	}
	return b
}

func appendUser(b []byte, u *user, version byte) []byte {
	b = appendStrings(b, u.name, u.tokenHash)
	if version >= withPasswords {
		b = appendStrings(b, u.passwordHash)
	}
	b = appendCount(b, len(u.grants))
	for _, g := range u.grants {
		b = appendStrings(append(b, byte(g.Role)), g.Prefix)
	}
	if version == withRoles {
		b = appendCount(appendStrings(append(b, byte(u.origin)), u.bcrypt), len(u.roles))
		b = appendStrings(b, u.roles...)
	}
	return b
}

// appendCount may truncate n, but only in a policy that exceeds MaxBytes and is therefore discarded.
func appendCount(b []byte, n int) []byte { return binary.LittleEndian.AppendUint16(b, uint16(n)) }

func appendStrings(b []byte, all ...string) []byte {
	for _, s := range all {
		b = le.AppendText(b, s)
	}
	return b
}

// Decode decodes the output of Encode. It returns a nil Policy if b is empty. The result does not
// retain b.
func Decode(b []byte) (*Policy, error) {
	if len(b) == 0 {
		return nil, nil
	}
	p := &Policy{size: len(b)}
	r := le.Reader{Rest: b}
	version := r.U8()
	for ; version == pinTag || version == timedPinTag; version = r.U8() {
		next := pin{name: r.Text(), keys: command.Fingerprints(r.Text()), authorities: command.Fingerprints(r.Text())}
		if version == timedPinTag {
			next.time = int64(r.U64())
			next.revoked = command.Fingerprints(r.Text())
		}
		if n := len(p.pins); r.Failed || next.authorities == "" || n > 0 && p.pins[n-1].name >= next.name {
			return nil, fmt.Errorf("%w: pin %d is invalid or out of order", ErrMalformed, n+1)
		}
		p.pins = append(p.pins, next)
	}
	if len(b) > MaxBytes || version != withoutPasswords && version != withPasswords && version != withRoles {
		return nil, fmt.Errorf("%w: unsupported version %d or size %d", ErrMalformed, version, len(b))
	}
	if version == withRoles && !p.decodeHeader(&r) {
		return nil, fmt.Errorf("%w: role %d is invalid or out of order", ErrMalformed, len(p.roles)+1)
	}
	for len(r.Rest) > 0 {
		u := p.decodeUser(&r, version)
		if n := len(p.users); u == nil || n > 0 && p.users[n-1].name >= u.name {
			return nil, fmt.Errorf("%w: user %d is invalid or out of order", ErrMalformed, n+1)
		}
		p.setUser(*u)
	}
	if p.lacksAdmin() {
		return nil, fmt.Errorf("%w: no user is an admin on all keys", ErrMalformed)
	}
	if !bytes.Equal(p.Encode(), b) {
		return nil, fmt.Errorf("%w: the encoding in version %d is not canonical", ErrMalformed, version)
	}
	return p, nil
}

// decodeHeader reports whether the header in r is valid.
func (p *Policy) decodeHeader(r *le.Reader) bool {
	p.off = r.Bool()
	p.calls = r.U64()
	p.disables = r.U64()
	for n := range int(r.U16()) {
		next := role{name: r.Text()}
		for i := range int(r.U16()) {
			next.permissions = append(next.permissions,
				command.Permission{Access: command.Access(r.U8()), Key: r.Text(), End: r.Text()})
			if checkPermission(next.permissions[i]) != nil {
				return false
			}
		}
		if checkRoleName(next.name) != nil || n > 0 && p.roles[n-1].name >= next.name {
			return false
		}
		p.roles = append(p.roles, next)
	}
	return !r.Failed
}

// decodeUser decodes one user from r. It returns nil if the input is invalid.
func (p *Policy) decodeUser(r *le.Reader, version byte) *user {
	u := &user{name: r.Text(), credentials: credentials{tokenHash: r.Text()}}
	if version >= withPasswords {
		u.passwordHash = r.Text()
	}
	for n := range int(r.U16()) {
		g := command.Grant{Role: command.Role(r.U8()), Prefix: r.Text()}
		if checkGrant(u.name, g) != nil || n > 0 && byPrefix(u.grants[n-1], g) >= 0 {
			return nil
		}
		u.grants = append(u.grants, g)
	}
	if version == withRoles {
		u.origin = origin(r.U8())
		u.bcrypt = r.Text()
		for n := range int(r.U16()) {
			u.roles = append(u.roles, r.Text())
			if p.findRole(u.roles[n]) == nil || u.roles[n] == Root || n > 0 && u.roles[n-1] >= u.roles[n] {
				return nil
			}
		}
	}
	invalid := cmp.Or(command.CheckUserName(u.name), checkToken(u.name, u.tokenHash),
		checkPassword(u.name, u.passwordHash), checkBcrypt(u.name, u.bcrypt))
	if r.Failed || invalid != nil || u.origin > addedWithoutPassword {
		return nil
	}
	return u
}
