package command

import (
	"encoding/base64"
	"fmt"
	"strings"
)

// Anonymous is the user name of unauthenticated clients. This user can be granted the read and
// write roles, but cannot be an admin or have a token or a password.
const Anonymous = "anonymous"

// These are the size limits, in bytes, for user names, grants and token hashes.
const (
	MaxUserNameBytes = 128
	MaxGrantBytes    = 1024 // maximum length of the key prefix in a grant
	TokenHashBytes   = 32   // size of a SHA-256 hash
)

// CheckUserName returns an *Error with CodeBadInput unless name consists of 1 to MaxUserNameBytes
// printable ASCII characters.
func CheckUserName(name string) error {
	unprintable := func(r rune) bool { return r < ' ' || r > '~' }
	if name == "" || len(name) > MaxUserNameBytes || strings.ContainsFunc(name, unprintable) {
		return Errorf(CodeBadInput, "%s is not a valid user name: use 1 to %d printable ASCII characters", QuoteShort(name), MaxUserNameBytes)
	}
	return nil
}

// EtcdAnonymous is the name of the user that etcd's API calls "anonymous". That is an ordinary user in etcd, so its
// roles must not apply to unauthenticated clients.
const EtcdAnonymous = "etcd:anonymous"

// StoredName returns the name under which a policy holds the user that etcd's API calls name. It returns "" if no such
// user can exist.
func StoredName(name string) string {
	switch name {
	case Anonymous:
		return EtcdAnonymous
	case EtcdAnonymous:
		return ""
	default:
		return name
	}
}

// localTokenPrefix contains a character that neither a user's token nor the token of a login has.
const localTokenPrefix = "local:"

// LocalToken returns a token for local logins of the user with the given stored name. secret must be random. See
// auth.LocalLogins.
func LocalToken(user, secret string) string {
	return localTokenPrefix + base64.RawURLEncoding.EncodeToString([]byte(user)) + "." + secret
}

// IsLocalToken reports whether token has the form that LocalToken returns.
func IsLocalToken(token string) bool { return strings.HasPrefix(token, localTokenPrefix) }

// UserOfLocalToken returns the user that a token from LocalToken names. It does not verify the token, and its result
// for any other token is arbitrary.
func UserOfLocalToken(token string) string {
	encoded, _, _ := strings.Cut(strings.TrimPrefix(token, localTokenPrefix), ".")
	name, _ := base64.RawURLEncoding.DecodeString(encoded) // no login matches an invalid token
	return string(name)
}

// Program is the caller for a program that embeds a node. It has the write role on all keys. It is not a valid user
// name, so no user, certificate or login can have it.
const Program = "«program»"

// ProgramSince is the first protocol version in which Program has its role.
const ProgramSince = 8

// UserNamed maps the name in a client certificate to a user name. It returns Anonymous if name is
// EtcdAnonymous or not a valid user name.
func UserNamed(name string) string {
	if name == "" || name == EtcdAnonymous || CheckUserName(name) != nil {
		return Anonymous
	}
	return name
}

// Role is one of the predefined roles, which give access to the keys under a prefix in both key spaces. Each role
// includes the permissions of the lower roles.
type Role uint8

// The roles are listed in ascending order of privilege. Their numeric values are persisted in logs
// and store files.
const (
	RoleRead Role = 1 + iota
	// RoleWrite allows changing keys as well as reading them.
	RoleWrite
	// RoleAdmin additionally allows granting and revoking roles under the prefix. An admin on all
	// keys can also perform cluster-wide operations, such as managing users and tokens or enabling
	// features.
	RoleAdmin
)

var roleNames = [...]string{RoleRead: "read", RoleWrite: "write", RoleAdmin: "admin"}

// Valid reports whether r is one of the three roles.
func (r Role) Valid() bool { return RoleRead <= r && r <= RoleAdmin }

// String returns the name of the role, as accepted by ParseRole.
func (r Role) String() string {
	if !r.Valid() {
		return fmt.Sprintf("role %d", uint8(r))
	}
	return roleNames[r]
}

// ParseRole parses "read", "write" or "admin". It returns false for any other string.
func ParseRole(word string) (Role, bool) {
	for r := RoleRead; r <= RoleAdmin; r++ {
		if r.String() == word {
			return r, true
		}
	}
	return 0, false
}

// Grant is a role on all keys that start with Prefix. An empty Prefix matches all keys.
type Grant struct {
	Role   Role
	Prefix string
}

// String returns a human-readable form of the grant, such as `write on "a/"` or `read on all keys`.
func (g Grant) String() string {
	if g.Prefix == "" {
		return g.Role.String() + " on all keys"
	}
	return g.Role.String() + " on " + QuoteShort(g.Prefix)
}

// User describes a user in the result of ListUsers.
type User struct {
	Name         string
	Grants       []Grant  // the predefined roles, sorted by prefix, with at most one per prefix
	Roles        []string // the sorted names of the roles that were created through etcd's API
	HasToken     bool
	HasPassword  bool
	Certificates CertificateStatus
	Unenforced   bool // access control is turned off, so every client may do everything
}

// These are the bits of the credentials in an encoded User.
const (
	hasToken = 1 << iota
	hasPassword
	certificatesShift = iota // the following bits hold the CertificateStatus
	unenforced        = 1 << 7
)

func (u User) credentials() (bits byte) {
	if u.HasToken {
		bits |= hasToken
	}
	if u.HasPassword {
		bits |= hasPassword
	}
	return bits | byte(u.Certificates)<<certificatesShift | flagByte(u.Unenforced)*unenforced
}

// EncodeUsers encodes the result of a ListUsers query. The format uses the notation of codec.go:
//
//	users := count u32, then per user: name, credentials u8, count u32, grants
//
// A role that is not predefined is encoded as a grant whose role is 0 and whose prefix is the name of the
// role. These grants come last.
func EncodeUsers(users []User) []byte {
	b := appendCount(nil, len(users))
	for _, u := range users {
		b = appendCount(append(appendString(b, u.Name), u.credentials()), len(u.Grants)+len(u.Roles))
		for _, g := range u.Grants {
			b = appendGrant(b, g)
		}
		for _, name := range u.Roles {
			b = appendGrant(b, Grant{Prefix: name})
		}
	}
	return b
}

// DecodeUsers decodes the output of EncodeUsers. If b is invalid, the error wraps ErrMalformed.
func DecodeUsers(b []byte) ([]User, error) {
	const minUserBytes, minGrantBytes = 9, 5
	d := decoder{b: b, steps: loggedSteps}
	var users []User
	for range d.count(minUserBytes) {
		u := User{Name: d.string()}
		bits := d.u8()
		u.HasToken = bits&hasToken != 0
		u.HasPassword = bits&hasPassword != 0
		u.Unenforced = bits&unenforced != 0
		u.Certificates = CertificateStatus(bits &^ unenforced >> certificatesShift)
		if u.Certificates > NoCertificate {
			d.fail("unknown credentials %#x", bits)
		}
		for range d.count(minGrantBytes) {
			switch g := d.grant(); {
			case g.Role == 0:
				u.Roles = append(u.Roles, g.Prefix)
			case len(u.Roles) > 0:
				d.fail("the grants of user %s continue after its named roles", QuoteShort(u.Name))
			default:
				u.Grants = append(u.Grants, g)
			}
		}
		users = append(users, u)
	}
	if len(d.b) != 0 {
		d.fail("%d trailing bytes after the user list", len(d.b))
	}
	if d.err != nil {
		return nil, d.err
	}
	return users, nil
}
