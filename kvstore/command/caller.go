package command

type (
	// UpdateAs wraps an update with the name of the authenticated user that sent it. It must be the
	// outermost update. An update without this wrapper is executed as Anonymous.
	UpdateAs struct {
		User   string
		Update Update
	}

	// QueryAs wraps a query with the name of the authenticated user that sent it, like UpdateAs.
	QueryAs struct {
		User  string
		Query Query
	}
)

func (UpdateAs) isUpdate() {}
func (QueryAs) isQuery()   {}

// maxCallerBytes is the maximum number of bytes that UpdateAs adds to an encoded update: the kind,
// the name length and the name.
const maxCallerBytes = 1 + 4 + MaxUserNameBytes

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
	switch _, bare := Caller(u); bare.(type) {
	case Authenticated, SetCertificates:
		return AuthenticatedSince
	default:
		return 0
	}
}
