package mvcc

// Request is an update or a query; ReadOnly tells which.
type Request interface{ isRequest() }

// Span names keys as etcd does: Key alone if End is empty, all from Key on if End is NoEnd,
// and otherwise those in [Key, End).
type Span struct{ Key, End string }

// NoEnd is the End of a Span without an upper bound.
const NoEnd = "\x00"

// Covers reports whether key is in the span.
func (s Span) Covers(key string) bool {
	if s.End == "" {
		return key == s.Key
	}
	return key >= s.Key && (s.End == NoEnd || key < s.End)
}

// Put sets a key. Its result has the replaced entry in Entries, if Previous asks for it.
type Put struct {
	Key         string
	Value       []byte
	Lease       int64 // 0: none
	Previous    bool
	IgnoreValue bool // keep the value; the key must exist
	IgnoreLease bool // keep the lease; the key must exist
}

// DeleteRange deletes keys. Its result has their number in Count and, if Previous asks for
// them, what they were in Entries.
type DeleteRange struct {
	Span     Span
	Previous bool
}

// Range reads keys. Its result has Entries, More, and in Count the number of all keys of the
// span, whatever Limit and the four bounds on revisions leave out.
type Range struct {
	Span       Span
	Revision   int64 // of the state to read; 0 or less: the newest
	Limit      int64 // 0 or less: none
	SortBy     Field // not FieldLease; equal ones stay in the order of their keys
	Descending bool
	KeysOnly   bool
	CountOnly  bool
	// Inclusive bounds on the entries that are returned; 0: none.
	MinModRevision, MaxModRevision, MinCreateRevision, MaxCreateRevision int64
}

// Field is a part of an Entry.
type Field uint8

// The fields. The first five have the numbers of etcd's sort targets.
const (
	FieldKey Field = iota
	FieldVersion
	FieldCreateRevision
	FieldModRevision
	FieldValue
	FieldLease
)

// Relation is how a field must compare with an operand.
type Relation uint8

// The relations, with etcd's numbers.
const (
	Equal Relation = iota
	Greater
	Less
	NotEqual
)

// Compare holds if it holds for every key of the span. If there is none, a comparison of
// values fails, and every other field counts as 0.
type Compare struct {
	Span     Span
	Field    Field // not FieldKey
	Relation Relation
	Number   int64  // the operand, but for FieldValue
	Value    []byte // the operand for FieldValue
}

// Txn executes Then if all of If hold, and otherwise Else: each a list of Put, DeleteRange,
// Range and Txn. All comparisons, nested ones too, see the state before it; the operations see
// what earlier ones did. Its result has Succeeded, and one of Results per operation.
type Txn struct {
	If         []Compare
	Then, Else []Request
}

// Compact gives up the states and events below a revision.
type Compact struct{ Revision int64 }

// Grant makes a lease, which its result has in Leases.
type Grant struct {
	ID    int64 // 0: the store chooses a positive one
	TTL   int64 // seconds; raised to MinTTL
	Clock int64 // the master's count, as in Tick
}

// Revoke ends a lease, which its result has in Leases, and deletes its keys in one revision.
type Revoke struct{ ID int64 }

// LeaseRef means one lease, and not a later one with the same ID.
type LeaseRef struct{ ID, Serial int64 }

// Renewed is the master's note that a lease has been kept alive. Its result has it in Leases.
type Renewed struct{ Lease LeaseRef }

// Expire is the master's decision that leases are over. It passes over those that are gone, and stops
// before one whose keys no longer fit the update. Its result has those that it ended in Leases.
type Expire struct{ Leases []LeaseRef }

// Tick is the master's update that advances Counters.Clock. That never goes back.
type Tick struct{ Clock int64 }

// GetLease reads one lease into Leases and, if Keys asks for them, its keys into Entries (Key only).
type GetLease struct {
	ID   int64
	Keys bool
}

// ListLeases reads all leases into Leases.
type ListLeases struct{}

func (Put) isRequest()         {}
func (DeleteRange) isRequest() {}
func (Range) isRequest()       {}
func (Txn) isRequest()         {}
func (Compact) isRequest()     {}
func (Grant) isRequest()       {}
func (Revoke) isRequest()      {}
func (Renewed) isRequest()     {}
func (Expire) isRequest()      {}
func (Tick) isRequest()        {}
func (GetLease) isRequest()    {}
func (ListLeases) isRequest()  {}
