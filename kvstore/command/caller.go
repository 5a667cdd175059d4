package command

type (
	// UpdateAs is an update with the name of its caller, which the host has verified. It is always
	// outermost. An update without it is that of Anonymous.
	UpdateAs struct {
		User   string
		Update Update
	}

	// QueryAs is a query with the name of its caller, as UpdateAs.
	QueryAs struct {
		User  string
		Query Query
	}
)

func (UpdateAs) isUpdate() {}
func (QueryAs) isQuery()   {}

// maxCallerBytes is how much UpdateAs adds to an encoding at most: kind, length, name.
const maxCallerBytes = 1 + 4 + MaxUserNameBytes

// Caller returns the name of an update's caller, and the update without UpdateAs.
func Caller(u Update) (user string, bare Update) {
	if as, ok := u.(UpdateAs); ok {
		return as.User, as.Update
	}
	return Anonymous, u
}

// QueryCaller returns the name of a query's caller, and the query without QueryAs.
func QueryCaller(q Query) (user string, bare Query) {
	if as, ok := q.(QueryAs); ok {
		return as.User, as.Query
	}
	return Anonymous, q
}

// UsersVersion is the cluster's version (core.Version) from which a log may hold UpdateAs and
// changes of users.
const UsersVersion = 4

// FunctionsVersion is the cluster's version from which a master knows which user functions the nodes have.
const FunctionsVersion = 5

// NeedsVersion returns the version that a cluster must have reached before u may enter its log;
// 0: any. An older node would execute u otherwise, and its state would differ from then on.
func NeedsVersion(u Update) byte {
	if len(Calls(u)) > 0 {
		return FunctionsVersion
	}
	switch u := u.(type) {
	case FeatureUpdate:
		return FeaturesVersion
	case UpdateAs:
		return max(UsersVersion, NeedsVersion(u.Update))
	case UserChange:
		return UsersVersion
	default:
		return 0
	}
}
