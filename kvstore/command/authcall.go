package command

import (
	"fmt"
	"strconv"
)

// AuthCallSince is the first protocol version with AuthCall, Certificate.Issued and Authenticated.Time.
const AuthCallSince = 8

// AuthOp specifies the operation of an AuthCall. The numeric values are persisted in logs.
type AuthOp uint8

// These operations have the meaning of the calls with the same names in etcd's Auth service. The comments list
// the fields of AuthCall that they use.
const (
	AuthEnable           AuthOp = 1 + iota
	AuthDisable                 // none
	UserAdd                     // User, NoPassword, Bcrypt and Hash
	UserDelete                  // User
	UserChangePassword          // User, Bcrypt and Hash
	UserGrantRole               // User and Role
	UserRevokeRole              // User and Role
	RoleAdd                     // Role
	RoleDelete                  // Role
	RoleGrantPermission         // Role and Permission
	RoleRevokePermission        // Role, and the range of Permission

	// A node proposes the remaining operations on its own behalf, so they require no role.

	// CompletePassword stores Hash for the named User, if the policy has only the bcrypt hash of that user's
	// password.
	CompletePassword
	// RevokeKey records that Hash is the fingerprint of the key in a revoked certificate of User.
	RevokeKey
)

// authCommands holds the commands of etcdctl that correspond to the operations.
var authCommands = [...]string{
	AuthEnable: "auth enable", AuthDisable: "auth disable",
	UserAdd: "user add", UserDelete: "user delete", UserChangePassword: "user passwd",
	UserGrantRole: "user grant-role", UserRevokeRole: "user revoke-role",
	RoleAdd: "role add", RoleDelete: "role delete",
	RoleGrantPermission: "role grant-permission", RoleRevokePermission: "role revoke-permission",
	CompletePassword: "complete password", RevokeKey: "revoke key",
}

// String returns the command of etcdctl that corresponds to op, such as "user add".
func (op AuthOp) String() string { return authCommands[op] }

// Access is a set of the kinds of access that a Permission allows. Unlike with a predefined Role, writing does not
// include reading.
type Access uint8

// These are the valid values of Access. Each is one more than the corresponding value in etcd's API.
const (
	ReadAccess Access = 1 + iota
	WriteAccess
	ReadWriteAccess
)

// Permission allows access to a range of the etcd key space. As in etcd, an empty End stands for Key alone, and the
// End "\x00" for all keys from Key on. Any other End is the first key after the range.
type Permission struct {
	Access   Access
	Key, End string
}

// AuthCall is a change of users, roles or their enforcement that follows the rules of etcd's Auth service. The
// native protocol does not accept it. See auth.Policy.Apply for its errors.
type AuthCall struct {
	Op         AuthOp
	User, Role string // as etcd's API names them
	Permission Permission
	// NoPassword marks a user who was added without a password. etcd's API never sets a password for such a
	// user.
	NoPassword bool
	// Bcrypt is the hash of a password in the form that etcd stores, or empty for no password. Hash is the
	// PasswordHash of the same password, or empty if the password itself is unknown.
	Bcrypt string
	Hash   []byte
}

func (AuthCall) isUpdate() {}

// Subject implements UserChange. It returns "" for an operation that names no user.
func (c AuthCall) Subject() string { return c.User }

// Arguments returns the names and the range that c applies to, in quotes. It never includes a hash.
func (c AuthCall) Arguments() (text string) {
	for _, argument := range []string{c.User, c.Role, c.Permission.Key, c.Permission.End} {
		if argument != "" {
			text += " " + strconv.Quote(argument[:min(len(argument), MaxGrantBytes)])
		}
	}
	if c.Op == RoleGrantPermission {
		text += [...]string{" nothing", " read", " write", " readwrite"}[c.Permission.Access&ReadWriteAccess]
	}
	return text[min(len(text), 1):]
}

// Format implements fmt.Formatter. It omits the hashes, like SetToken.Format.
func (c AuthCall) Format(f fmt.State, _ rune) { fmt.Fprintf(f, "{%v %s}", c.Op, c.Arguments()) }

func appendAuthCall(dst []byte, c AuthCall) []byte {
	dst = append(dst, kindAuthCall, byte(c.Op), byte(c.Permission.Access), flagByte(c.NoPassword))
	for _, text := range []string{c.User, c.Role, c.Permission.Key, c.Permission.End, c.Bcrypt} {
		dst = appendString(dst, text)
	}
	return appendBytes(dst, c.Hash)
}

func (d *decoder) authCall() Update {
	op := AuthOp(d.u8())
	if op < AuthEnable || op > RevokeKey {
		d.fail("unknown operation %d on users and roles", uint8(op))
	}
	access := Access(d.u8())
	return AuthCall{Op: op, NoPassword: d.flag(), User: d.string(), Role: d.string(),
		Permission: Permission{Access: access, Key: d.string(), End: d.string()}, Bcrypt: d.string(), Hash: d.bytes()}
}
