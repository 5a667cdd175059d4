package mvcc

// Request is an update or a query. Use ReadOnly to distinguish the two.
type Request interface{ isRequest() }

// Span is a key range with etcd's semantics. If End is empty, it contains only Key. If End is
// NoEnd, it contains all keys greater than or equal to Key. Otherwise it contains the keys in [Key,
// End).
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

// Put sets the value of a key. If Previous is set, Result.Entries contains the replaced entry, if
// there was one.
type Put struct {
	Key         string
	Value       []byte
	Lease       int64 // ID of the lease to attach the key to, or 0 for none
	Previous    bool
	IgnoreValue bool // keep the current value (the key must exist)
	IgnoreLease bool // keep the current lease (the key must exist)
}

// DeleteRange deletes the keys in a span. Result.Count is the number of deleted keys. If Previous
// is set, Result.Entries contains the deleted entries.
type DeleteRange struct {
	Span     Span
	Previous bool
}

// Range reads the keys in a span. It sets Entries, More and Count in the Result. Count is the total
// number of keys in the span, regardless of Limit and the revision filters.
type Range struct {
	Span       Span
	Revision   int64 // revision to read at, or <= 0 for the latest
	Limit      int64 // maximum number of entries, or <= 0 for no limit
	SortBy     Field // field to sort by (not FieldLease), with ties ordered by key
	Descending bool
	KeysOnly   bool
	CountOnly  bool
	// These fields are inclusive bounds on the revisions of the returned entries. Zero means no
	// bound.
	MinModRevision, MaxModRevision, MinCreateRevision, MaxCreateRevision int64
}

// Field selects a field of an Entry for sorting or comparison.
type Field uint8

// Values of Field. The first five are numerically equal to etcd's sort targets.
const (
	FieldKey Field = iota
	FieldVersion
	FieldCreateRevision
	FieldModRevision
	FieldValue
	FieldLease
)

// Relation is the comparison operator of a Compare.
type Relation uint8

// Values of Relation. They are numerically equal to etcd's comparison operators.
const (
	Equal Relation = iota
	Greater
	Less
	NotEqual
)

// Compare is a condition in a Txn. It succeeds if it is true for every key in the span. If the span
// contains no keys, a comparison of values fails, and any other field is treated as 0.
type Compare struct {
	Span     Span
	Field    Field // field to compare (not FieldKey)
	Relation Relation
	Number   int64  // operand for all fields except FieldValue
	Value    []byte // operand for FieldValue
}

// Txn executes Then if all comparisons in If succeed, and Else otherwise. Both lists may contain
// Put, DeleteRange, Range and Txn requests. All comparisons, including nested ones, are evaluated
// against the state before the transaction. Each operation sees the effects of the preceding
// operations.
//
// Result.Succeeded reports which branch was taken, and Result.Results has one element per executed
// operation.
type Txn struct {
	If         []Compare
	Then, Else []Request
}

// Compact discards the history before Revision. Earlier revisions can no longer be read, and a new
// watch cannot start at them. A running watch continues for as long as its events are still stored.
type Compact struct{ Revision int64 }

// Grant creates a lease and returns it in Result.Leases.
type Grant struct {
	ID    int64 // lease ID, or 0 to generate a positive ID
	TTL   int64 // time to live in seconds, raised to MinTTL if it is lower
	Clock int64 // value to advance the replicated lease clock to, as in Tick
}

// Revoke removes a lease and deletes all of its keys in one revision. It returns the lease in
// Result.Leases.
type Revoke struct{ ID int64 }

// LeaseRef identifies one grant of a lease. The serial number distinguishes it from later leases
// that reuse the ID.
type LeaseRef struct{ ID, Serial int64 }

// Renewed is proposed by the master to record that a lease has received a keep-alive. It returns
// the lease in Result.Leases.
type Renewed struct{ Lease LeaseRef }

// Expire is proposed by the master to revoke expired leases. It skips leases that no longer exist,
// and stops at the first lease whose keys would exceed the limits for one update. It returns the
// revoked leases in Result.Leases.
type Expire struct{ Leases []LeaseRef }

// Tick is proposed by the master to advance the replicated lease clock (Counters.Clock). A value
// lower than the current clock has no effect.
type Tick struct{ Clock int64 }

// Purge is proposed by the master to delete the history that no Compact can delete, because it is
// stored with the events of the current revision. It advances the key space to a new revision
// without events and compacts at that revision. It has no effect unless Revision is both the current
// and the compacted revision.
type Purge struct{ Revision int64 }

// Trim is proposed by the master shortly after a compaction. If a history segment ends at the compacted
// revision, the compaction has kept it for the events of that revision. Trim deletes the segment's old
// versions, which may be large after a mass deletion. Those events then have no Previous, and running
// watchers can no longer read earlier events. Trim has no effect unless Revision is the compacted
// revision.
type Trim struct{ Revision int64 }

// GetLease returns one lease in Result.Leases. If Keys is set, it also returns the attached keys in
// Result.Entries, with only the Key field set.
type GetLease struct {
	ID   int64
	Keys bool
}

// ListLeases returns all leases in Result.Leases.
type ListLeases struct{}

// Events reads the next events in a span, for a client that polls instead of holding a Watcher. It
// fails with ErrCompacted if a new watch could not start at the revision that follows After, and with
// ErrFutureRevision if After does not exist yet.
//
// Result.Entries holds the Event.Entry of each event, so a deletion has Version 0. A revision is
// never split. Result.Revision is the revision up to which all events have been returned, and
// Result.More reports whether later revisions exist.
type Events struct {
	Span  Span
	After int64 // last revision whose events the client has
}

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
func (Purge) isRequest()       {}
func (Trim) isRequest()        {}
func (GetLease) isRequest()    {}
func (ListLeases) isRequest()  {}
func (Events) isRequest()      {}
