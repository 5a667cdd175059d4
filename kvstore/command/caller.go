package command

type (
	// UpdateAs wraps an update with the name of the authenticated user that sent it. It must be the
	// outermost update. An update without this wrapper is executed as Anonymous.
	UpdateAs struct {
		User   string
		Update Update
		// Certificate is the certificate that identified User, if any. The update is denied if that has been
		// revoked by the time it is applied, which a lagging node cannot know when it forwards the update.
		Certificate Certificate
		// Password is the PasswordHash.Fingerprint of the password with which User has logged in, if any. The
		// update is denied unless User still has that password when it is applied. An update has either a
		// Certificate or a Password.
		Password Fingerprints
	}

	// QueryAs wraps a query with the name of the authenticated user that sent it, like UpdateAs.
	QueryAs struct {
		User  string
		Query Query
	}
)

// PasswordSince is the first protocol version with UpdateAs.Password.
const PasswordSince = 8

func (UpdateAs) isUpdate() {}
func (QueryAs) isQuery()   {}

// maxCallerBytes is the maximum number of bytes that UpdateAs adds to an encoded update: the kind,
// the name length and the name. A certificate, with a chain of up to ten, adds at most maxCertificateBytes.
// A password adds less than that.
const (
	maxCallerBytes      = 1 + 4 + MaxUserNameBytes
	maxCertificateBytes = 1 + 2*4 + (1+10)*FingerprintBytes + timeBytes
)

// Sign returns u as it enters the log of a cluster with the given protocol version, on behalf of a user
// with the certificate c, which may be zero.
func Sign(u Update, user string, c Certificate, version byte) Update {
	switch {
	case user == Anonymous:
		return u
	case version < AuthenticatedSince:
		return UpdateAs{User: user, Update: u}
	default:
		return UpdateAs{User: user, Update: u, Certificate: c.InVersion(version)}
	}
}

// Caller unwraps an UpdateAs and returns the user name and the inner update. For any other update
// it returns Anonymous and u.
func Caller(u Update) (user string, bare Update) {
	if as, ok := u.(UpdateAs); ok {
		return as.User, as.Update
	}
	return Anonymous, u
}

// QueryCaller unwraps a QueryAs and returns the user name and the inner query. For any other query
// it returns Anonymous and q.
func QueryCaller(q Query) (user string, bare Query) {
	if as, ok := q.(QueryAs); ok {
		return as.User, as.Query
	}
	return Anonymous, q
}

// NeedsVersion returns the cluster version (see core.Version) that is required before u may be added
// to the log, or 0 if any supported version will do. A node with an older version would execute u
// differently, and its state would diverge.
// The request in an MVCCUpdate is opaque here, and mvcc.NeedsVersion covers it.
func NeedsVersion(u Update) byte {
	as, _ := u.(UpdateAs)
	_, bare := Caller(u)
	wrapped, isWrapped := bare.(Authenticated)
	_, isCall := bare.(AuthCall)
	_, pins := bare.(SetCertificates)
	switch {
	case as.Password != "" || as.User == Program:
		return max(PasswordSince, ProgramSince)
	case isCall || as.Certificate.Issued != 0 || wrapped.Certificate.Issued != 0 || wrapped.Time != 0:
		return AuthCallSince
	case isWrapped || pins || as.Certificate.Key != "":
		return AuthenticatedSince
	default:
		return 0
	}
}
