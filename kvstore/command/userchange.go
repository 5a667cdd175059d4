package command

import "fmt"

// UserChange is an update that manages a user. It is one of AddUser, AddFirstUser, RemoveUser,
// GrantRole, RevokeRole, SetToken, SetPassword, SetCertificates and RevokeLeases, optionally wrapped in
// Authenticated, or else an AuthCall. It cannot be a step of a sequence.
// It fails with CodeDenied if the caller lacks the required role, with CodeNotFound if the user does
// not exist (except for AddUser, AddFirstUser and RevokeLeases), and with CodeBadInput if it violates
// another rule of package auth.
type UserChange interface {
	Update
	// Subject returns the name of the user that the change applies to.
	Subject() string
}

type (
	// AddUser adds a user without any roles. It has no effect if the user already exists. The first
	// user of a cluster must be the caller, and becomes an admin on all keys.
	AddUser struct{ Name string }

	// AddFirstUser adds the first user of a cluster whose clients have no certificates. The user
	// becomes an admin on all keys, and authenticates with the token whose SHA-256 is TokenHash.
	AddFirstUser struct {
		Name      string
		TokenHash []byte
	}

	// RemoveUser removes a user, along with the user's roles, token and password. Within Authenticated,
	// it also revokes the user's certificates.
	RemoveUser struct{ Name string }

	// GrantRole grants a user a role on a prefix, replacing any role that the user had on the same
	// prefix.
	GrantRole struct {
		User  string
		Grant Grant
	}

	// RevokeRole removes a grant from a user. It fails with CodeNotFound unless the user has
	// exactly this grant.
	RevokeRole struct {
		User  string
		Grant Grant
	}

	// SetToken replaces a user's token. Hash is the SHA-256 of the new token. An empty Hash removes
	// the token.
	SetToken struct {
		User string
		Hash []byte
	}

	// SetPassword replaces a user's password. Hash is a PasswordHash. An empty Hash removes the
	// password.
	SetPassword struct {
		User string
		Hash []byte
	}

	// SetCertificates revokes all certificates of a user, except for those with the given public keys.
	// It also removes the user's token and password, because the holder of a revoked key could have set
	// them. If Keys is empty, it instead ends all revocations for the name, even if there is no such
	// user any more. It is valid only within Authenticated.
	SetCertificates struct {
		User string
		Keys Fingerprints
	}

	// Authenticated wraps a change with the facts that only the receiving node knows. A node adds it
	// from version AuthenticatedSince on, and a client cannot send it. It selects the rules of that
	// version, so that earlier log entries keep their meaning. See auth.Policy.Apply.
	Authenticated struct {
		UserChange // not Authenticated, RevokeLeases or AuthCall
		// Certificate or TokenHash is the credential of the caller. A caller that is anonymous or has logged in
		// with a password has neither.
		Certificate Certificate
		TokenHash   []byte
		// Authorities holds the names of the CAs that the node trusts. It is empty without TLS.
		Authorities Fingerprints
		// Time is the node's clock in Unix seconds. A revocation spares the certificates that are issued for new
		// keys after this time. It is 0 before version AuthCallSince, and the revocation then covers all
		// future certificates too.
		Time int64
	}

	// RevokeLeases revokes leases of the MVCC store that a user owns, and deletes their keys. One
	// update revokes at least one lease, if there is any, and at most 1,024. The user may have been
	// removed already.
	RevokeLeases struct{ User string }
)

// AuthenticatedSince is the first protocol version with Authenticated, SetCertificates and UpdateAs.Certificate.
const AuthenticatedSince = 7

func (SetCertificates) isUpdate() {}
func (AddUser) isUpdate()         {}
func (AddFirstUser) isUpdate()    {}
func (RemoveUser) isUpdate()      {}
func (GrantRole) isUpdate()       {}
func (RevokeRole) isUpdate()      {}
func (SetToken) isUpdate()        {}
func (SetPassword) isUpdate()     {}
func (RevokeLeases) isUpdate()    {}

// Subject implements UserChange.
func (c AddUser) Subject() string { return c.Name }

// Subject implements UserChange.
func (c AddFirstUser) Subject() string { return c.Name }

// Subject implements UserChange.
func (c RemoveUser) Subject() string { return c.Name }

// Subject implements UserChange.
func (c GrantRole) Subject() string { return c.User }

// Subject implements UserChange.
func (c RevokeRole) Subject() string { return c.User }

// Subject implements UserChange.
func (c SetToken) Subject() string { return c.User }

// Subject implements UserChange.
func (c SetPassword) Subject() string { return c.User }

// Subject implements UserChange.
func (c RevokeLeases) Subject() string { return c.User }

// Subject implements UserChange.
func (c SetCertificates) Subject() string { return c.User }

// Format implements fmt.Formatter. It omits the caller's credential, like SetToken.Format.
func (c Authenticated) Format(f fmt.State, _ rune) { fmt.Fprint(f, c.UserChange) }

// Format implements fmt.Formatter. It redacts the token hash. Package fmt does not call Format for
// a SetToken in an unexported struct field, so printing such a struct reveals the hash.
func (c SetToken) Format(f fmt.State, _ rune) { fmt.Fprintf(f, "{%q %s}", c.User, redact(c.Hash)) }

// Format implements fmt.Formatter. It redacts the hash, like SetToken.Format.
func (c SetPassword) Format(f fmt.State, _ rune) { fmt.Fprintf(f, "{%q %s}", c.User, redact(c.Hash)) }

// Format implements fmt.Formatter. It redacts the hash, like SetToken.Format.
func (c AddFirstUser) Format(f fmt.State, _ rune) {
	fmt.Fprintf(f, "{%q %s}", c.Name, redact(c.TokenHash))
}

func redact(hash []byte) string {
	if len(hash) == 0 {
		return "none"
	}
	return "hidden"
}

// userChangeKind returns the kind byte that identifies c in the encoding.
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
	case RevokeLeases:
		return kindRevokeLeases
	case SetPassword:
		return kindSetPassword
	case AddFirstUser:
		return kindAddFirstUser
	case SetCertificates:
		return kindSetCertificates
	default:
		return kindSetToken
	}
}

func appendUserChange(dst []byte, c UserChange) []byte {
	if call, isCall := c.(AuthCall); isCall {
		return appendAuthCall(dst, call)
	}
	if a, wrapped := c.(Authenticated); wrapped {
		dst = appendBytes(append(dst, kindAuthenticated), a.TokenHash)
		dst = appendString(appendCertificate(dst, a.Certificate), string(a.Authorities))
		return appendUserChange(appendTime(dst, a.Time), a.UserChange)
	}
	dst = appendString(append(dst, userChangeKind(c)), c.Subject())
	switch c := c.(type) {
	case SetCertificates:
		return appendString(dst, string(c.Keys))
	case GrantRole:
		return appendGrant(dst, c.Grant)
	case RevokeRole:
		return appendGrant(dst, c.Grant)
	case SetToken:
		return appendBytes(dst, c.Hash)
	case SetPassword:
		return appendBytes(dst, c.Hash)
	case AddFirstUser:
		return appendBytes(dst, c.TokenHash)
	default:
		return dst
	}
}

func appendGrant(dst []byte, g Grant) []byte {
	return appendString(append(dst, byte(g.Role)), g.Prefix)
}

func (d *decoder) grant() Grant { return Grant{Role: Role(d.u8()), Prefix: d.string()} }

// userChangeOrUpdate decodes a top-level update, which, unlike a step of a sequence, may also be a
// UserChange, a FeatureUpdate or a RecordLoad.
func (d *decoder) userChangeOrUpdate() Update {
	switch {
	case len(d.b) > 0 && d.b[0] < kindAddUser: // fast path for ordinary updates
		return d.update(MaxDepth)
	case d.skip(kindMVCCUpdate):
		return MVCCUpdate{Ballot: d.string(), Request: d.bytes()}
	case d.skip(kindRecordLoad):
		return d.recordLoad()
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
	case d.skip(kindRevokeLeases):
		return RevokeLeases{User: d.string()}
	case d.skip(kindSetToken):
		return SetToken{User: d.string(), Hash: d.bytes()}
	case d.skip(kindSetPassword):
		return SetPassword{User: d.string(), Hash: d.bytes()}
	case d.skip(kindAddFirstUser):
		return AddFirstUser{Name: d.string(), TokenHash: d.bytes()}
	case d.skip(kindSetCertificates):
		return SetCertificates{User: d.string(), Keys: d.fingerprints()}
	case d.skip(kindAuthenticated):
		return d.authenticated()
	case d.skip(kindAuthCall):
		return d.authCall()
	default:
		return d.update(MaxDepth)
	}
}

func (d *decoder) fingerprints() Fingerprints {
	f := Fingerprints(d.bytes())
	if !f.Valid() {
		d.fail("%d bytes are not a list of fingerprints", len(f))
	}
	return f
}

func (d *decoder) authenticated() Update {
	a := Authenticated{
		TokenHash:   d.bytes(),
		Certificate: d.certificate(),
		Authorities: d.fingerprints(),
		Time:        d.optionalTime(),
	}
	if !d.skip(kindAuthenticated) && !d.skip(kindRevokeLeases) && !d.skip(kindAuthCall) {
		a.UserChange, _ = d.userChangeOrUpdate().(UserChange)
	}
	if a.UserChange == nil {
		d.fail("a credential is not followed by a change of a user")
	}
	return a
}

func describeUserChange(c UserChange) string {
	switch c := c.(type) {
	case Authenticated:
		return describeUserChange(c.UserChange)
	case AuthCall:
		return fmt.Sprint("AuthCall;", c.Op, ";", c.Arguments())
	case SetCertificates:
		return fmt.Sprintf("%s;%x", describeKey("SetCertificates", c.User), c.Keys)
	case AddUser:
		return describeKey("AddUser", c.Name)
	case RemoveUser:
		return describeKey("RemoveUser", c.Name)
	case GrantRole:
		return describeKey("GrantRole", c.User) + ";" + c.Grant.String()
	case RevokeRole:
		return describeKey("RevokeRole", c.User) + ";" + c.Grant.String()
	case RevokeLeases:
		return describeKey("RevokeLeases", c.User)
	case SetToken:
		return describeKey("SetToken", c.User) + ";" + redact(c.Hash)
	case SetPassword:
		return describeKey("SetPassword", c.User) + ";" + redact(c.Hash)
	case AddFirstUser:
		return describeKey("AddFirstUser", c.Name) + ";" + redact(c.TokenHash)
	default:
		panic(fmt.Sprintf("command: unknown change %T", c))
	}
}
