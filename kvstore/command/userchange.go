package command

import "fmt"

// UserChange is an update of users, roles or tokens: one of AddUser, RemoveUser, GrantRole,
// RevokeRole, SetToken. It is never a step of a sequence. It fails with CodeNotFound if its user
// doesn't exist, and with CodeBadInput if it breaks a rule of package auth.
type UserChange interface {
	Update
	// Subject returns the name of the user that is changed.
	Subject() string
}

type (
	// AddUser adds a user without roles, unless it exists. The first user of a cluster must be
	// the caller, and becomes admin on all keys.
	AddUser struct{ Name string }

	// RemoveUser removes a user with its roles and its token.
	RemoveUser struct{ Name string }

	// GrantRole gives a user a role on a prefix, in place of the one that it had on that prefix.
	GrantRole struct {
		User  string
		Grant Grant
	}

	// RevokeRole takes a grant away. CodeNotFound unless the user has exactly this one.
	RevokeRole struct {
		User  string
		Grant Grant
	}

	// SetToken replaces a user's token. Hash is the token's SHA-256; empty: it has none any more.
	SetToken struct {
		User string
		Hash []byte
	}
)

func (AddUser) isUpdate()    {}
func (RemoveUser) isUpdate() {}
func (GrantRole) isUpdate()  {}
func (RevokeRole) isUpdate() {}
func (SetToken) isUpdate()   {}

// Subject implements UserChange.
func (c AddUser) Subject() string { return c.Name }

// Subject implements UserChange.
func (c RemoveUser) Subject() string { return c.Name }

// Subject implements UserChange.
func (c GrantRole) Subject() string { return c.User }

// Subject implements UserChange.
func (c RevokeRole) Subject() string { return c.User }

// Subject implements UserChange.
func (c SetToken) Subject() string { return c.User }

// Format implements fmt.Formatter, so that no verb prints the hash.
func (c SetToken) Format(f fmt.State, _ rune) { fmt.Fprintf(f, "{%q %s}", c.User, c.tokenWord()) }

func (c SetToken) tokenWord() string {
	if len(c.Hash) == 0 {
		return "none"
	}
	return "hidden"
}

// userChangeKind returns the kind of a change in its encoding.
func userChangeKind(c UserChange) byte {
	switch c.(type) {
	case AddUser:
		return kindAddUser
	case RemoveUser:
		return kindRemoveUser
	case GrantRole:
		return kindGrantRole
	case RevokeRole:
		return kindRevokeRole
	default:
		return kindSetToken
	}
}

func appendUserChange(dst []byte, c UserChange) []byte {
	dst = appendString(append(dst, userChangeKind(c)), c.Subject())
	switch c := c.(type) {
	case GrantRole:
		return appendGrant(dst, c.Grant)
	case RevokeRole:
		return appendGrant(dst, c.Grant)
	case SetToken:
		return appendBytes(dst, c.Hash)
	default:
		return dst
	}
}

func appendGrant(dst []byte, g Grant) []byte {
	return appendString(append(dst, byte(g.Role)), g.Prefix)
}

func (d *decoder) grant() Grant { return Grant{Role: Role(d.u8()), Prefix: d.string()} }

// userChangeOrUpdate reads an update that is no step of a sequence.
func (d *decoder) userChangeOrUpdate() Update {
	switch {
	case len(d.b) > 0 && d.b[0] < kindAddUser: // the usual case
		return d.update(MaxDepth)
	case d.skip(kindRevised):
		return MVCCUpdate{Ballot: d.string(), Request: d.bytes()}
	case d.skip(kindEnableFeature):
		return EnableFeature{Name: d.string()}
	case d.skip(kindAddUser):
		return AddUser{Name: d.string()}
	case d.skip(kindRemoveUser):
		return RemoveUser{Name: d.string()}
	case d.skip(kindGrantRole):
		return GrantRole{User: d.string(), Grant: d.grant()}
	case d.skip(kindRevokeRole):
		return RevokeRole{User: d.string(), Grant: d.grant()}
	case d.skip(kindSetToken):
		return SetToken{User: d.string(), Hash: d.bytes()}
	default:
		return d.update(MaxDepth)
	}
}

func describeUserChange(c UserChange) string {
	switch c := c.(type) {
	case AddUser:
		return describeKey("AddUser", c.Name)
	case RemoveUser:
		return describeKey("RemoveUser", c.Name)
	case GrantRole:
		return describeKey("GrantRole", c.User) + ";" + c.Grant.String()
	case RevokeRole:
		return describeKey("RevokeRole", c.User) + ";" + c.Grant.String()
	case SetToken:
		return describeKey("SetToken", c.User) + ";" + c.tokenWord()
	default:
		panic(fmt.Sprintf("command: unknown change %T", c))
	}
}
