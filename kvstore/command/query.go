package command

// Query is a read-only request. It is one of Get, Exists, Assert, AssertExists, MultiGet,
// MultiGetOption, Range, RangeEntries, RevRangeEntries, PrefixKeys, KeyCount, ListUsers,
// ListLeaseOwners, ListFeatures and MVCCQuery, optionally wrapped in a QueryAs.
type Query interface{ isQuery() }

type (
	// Get returns the value of Key in QueryResult.Value. If the key does not exist, it fails with
	// CodeNotFound and the fixed message NotFoundText.
	Get struct{ Key string }

	// Exists reports in QueryResult.Found whether Key exists.
	Exists struct{ Key string }

	// MultiGet returns the values of Keys in QueryResult.Values, in the same order. Keys must be in
	// wire order. If any key does not exist, the whole query fails with CodeNotFound, and the
	// message is the last missing key.
	MultiGet struct{ Keys []string }

	// MultiGetOption returns the values of Keys in QueryResult.Options, in the same order. A key
	// that does not exist yields None.
	MultiGetOption struct{ Keys []string }

	// Range returns the first Max keys between First and Last in QueryResult.Keys, in ascending
	// order. A negative Max means no limit.
	Range struct {
		First, Last Bound
		Max         int32
	}

	// RangeEntries is like Range, but returns keys and values in QueryResult.Entries.
	RangeEntries struct {
		First, Last Bound
		Max         int32
	}

	// RevRangeEntries returns the last Max entries between Low and High in QueryResult.Entries, in
	// descending order. A negative Max means no limit.
	RevRangeEntries struct {
		High, Low Bound
		Max       int32
	}

	// PrefixKeys returns the first Max keys that start with or equal Prefix in QueryResult.Keys, in
	// ascending order. A negative Max means no limit.
	PrefixKeys struct {
		Prefix string
		Max    int32
	}

	// KeyCount returns the total number of keys in QueryResult.Count.
	KeyCount struct{}

	// ListUsers returns the users, sorted by name, in QueryResult.Value. Use DecodeUsers to decode
	// the value. An admin on all keys sees every user. Any other caller sees its own entry and the
	// grants that it is allowed to revoke.
	ListUsers struct{}
)

func (Get) isQuery()             {}
func (Exists) isQuery()          {}
func (Assert) isQuery()          {}
func (AssertExists) isQuery()    {}
func (MultiGet) isQuery()        {}
func (MultiGetOption) isQuery()  {}
func (Range) isQuery()           {}
func (RangeEntries) isQuery()    {}
func (RevRangeEntries) isQuery() {}
func (PrefixKeys) isQuery()      {}
func (KeyCount) isQuery()        {}
func (ListUsers) isQuery()       {}

// Bound is one end of a key range. If Some is false, the range is unbounded on that side. In that
// case Inclusive matters only for a lower bound, where it determines whether the empty key is
// included.
type Bound struct {
	Key       string
	Some      bool
	Inclusive bool
}

// Open returns a Bound that leaves the range unbounded on one side.
func Open() Bound { return Bound{Inclusive: true} }

// Including returns an inclusive bound at key.
func Including(key string) Bound { return Bound{Key: key, Some: true, Inclusive: true} }

// Excluding returns an exclusive bound at key.
func Excluding(key string) Bound { return Bound{Key: key, Some: true} }

// AdmitsAsLower reports whether key satisfies b when b is used as a lower bound.
func (b Bound) AdmitsAsLower(key string) bool {
	if !b.Some {
		return b.Inclusive || key != ""
	}
	return key > b.Key || b.Inclusive && key == b.Key
}

// AdmitsAsUpper reports whether key satisfies b when b is used as an upper bound.
func (b Bound) AdmitsAsUpper(key string) bool {
	return !b.Some || key < b.Key || b.Inclusive && key == b.Key
}

// PrefixBounds returns the bounds of the range that contains exactly the keys with the given
// prefix.
func PrefixBounds(prefix string) (first, last Bound) {
	end := len(prefix)
	for end > 0 && prefix[end-1] == 0xff {
		end--
	}
	if end == 0 {
		return Including(prefix), Open()
	}
	return Including(prefix), Excluding(prefix[:end-1] + string([]byte{prefix[end-1] + 1}))
}
