package mvcc

import (
	"fmt"
	"strconv"
)

// Result is the outcome of a Request. The documentation of each request type lists the fields that
// it sets. A Result shares no memory with the store.
type Result struct {
	// Refusal is the reason why the request failed, or 0 on success. If it is non-zero, the only
	// other field that is set is Revision.
	Refusal Error
	// Revision is the revision of the key space after the request. Within a Txn, it is the revision
	// after the individual operation.
	Revision  int64
	Entries   []Entry
	Count     int64
	More      bool // whether entries were omitted because of Range.Limit
	Succeeded bool
	Results   []Result
	Leases    []Lease
}

// Err returns r.Refusal as an error, or nil if the request succeeded.
func (r Result) Err() error {
	if r.Refusal == 0 {
		return nil
	}
	return r.Refusal
}

// Entry is one version of a key.
type Entry struct {
	Key            string
	Value          []byte
	CreateRevision int64 // revision at which the key was last created
	ModRevision    int64 // revision at which this version was written
	Version        int64 // number of puts since the key was created, starting at 1
	Lease          int64 // ID of the attached lease, or 0 for none
}

// Lease is the replicated state of a lease. The expiry time is not replicated, and is known only to
// the master.
type Lease struct {
	ID        int64
	Serial    int64 // sequence number of the grant, starting at 1
	TTL       int64 // time to live, in seconds
	GrantedAt int64 // replicated lease clock (Counters.Clock) at the time of the grant
	Renewed   bool
	Keys      int64  // number of attached keys
	Bytes     int64  // total size of the attached keys and their values
	Owner     string // user that was granted the lease, or empty if the lease has no owner
}

// Ref returns the reference that identifies l in Renewed and Expire requests.
func (l Lease) Ref() LeaseRef { return LeaseRef{ID: l.ID, Serial: l.Serial} }

// Counters holds the global metadata of the key space.
type Counters struct {
	Revision  int64 // current revision, which is 1 in a new key space
	Compacted int64 // oldest readable revision, or 0 before the first compaction
	// Clock is the replicated lease clock, which lets a new master estimate the age of leases. It
	// is the highest value set by any Grant or Tick request. The master defines its unit.
	Clock        int64
	Keys         int64
	Leases       int64
	Grants       int64 // highest lease serial number used or skipped so far
	HistoryBytes int64 // total size of the stored old versions and events
	// ObsoleteBytes is the part of HistoryBytes that a Trim would delete.
	ObsoleteBytes int64
	Restoring     bool // true if the last Part of a restore is missing

	oldest   int64 // first revision whose events can be read
	runFirst int64 // first revision of the history segment that receives new events
	runBytes int64 // size of the history segment that receives new events

	// These fields and ObsoleteBytes are zero in the old layout.
	runVersionBytes int64 // see run.versionBytes
	indexedFrom     int64 // first revision whose creations and deletions are indexed, or 0 for none
	trimmed         int64 // revision of the latest effective Trim
}

// Error is the reason why a request failed. The numeric values are part of the encoding and must
// not change.
type Error uint8

// Errors returned in Result.Refusal.
const (
	ErrMalformed Error = iota + 1
	ErrEmptyKey
	ErrKeyNotFound
	ErrValueProvided
	ErrLeaseProvided
	ErrTooManyOperations
	ErrDuplicateKey
	ErrInvalidSort
	ErrCompacted
	ErrFutureRevision
	ErrLeaseNotFound
	ErrLeaseExists
	ErrTTLTooLarge
	ErrRequestTooLarge
	ErrTooMuchWork
	ErrResultTooLarge
	ErrLeaseFull
	ErrTooManyLeases
	// ErrUnreadable means that the Reader failed. If Execute returns this error, the node must stop,
	// because other nodes may have applied the update successfully.
	ErrUnreadable
	ErrRestoring
	_ // no longer used
	_ // no longer used
	// ErrInconsistent means that all reads succeeded, but the records are malformed or contradict
	// each other. Only a bug can cause this. If Execute returns this error, the node must stop.
	ErrInconsistent
	ErrVersionLimit
	ErrLeaseShareUsed
)

var errorTexts = [...]string{
	ErrMalformed:         "the request is malformed",
	ErrEmptyKey:          "the key is empty",
	ErrKeyNotFound:       "the key does not exist",
	ErrValueProvided:     "a put that keeps the current value must not specify a value",
	ErrLeaseProvided:     "a put that keeps the current lease must not specify a lease",
	ErrTooManyOperations: "the transaction has too many operations: split it into smaller transactions",
	ErrDuplicateKey:      "the transaction could modify the same key twice",
	ErrInvalidSort:       "the sort target is invalid",
	ErrCompacted:         "the requested revision has been compacted",
	ErrFutureRevision:    "the requested revision does not exist yet",
	ErrLeaseNotFound:     "the lease does not exist",
	ErrLeaseExists:       "the lease already exists",
	ErrTTLTooLarge:       "the lease TTL is too large",
	ErrRequestTooLarge:   "the request, or a key or value in it, is too large",
	ErrUnreadable:        "cannot read the MVCC store",
	ErrRestoring:         "the etcd key space is incomplete, because it was saved during a restore: restore another backup",
	ErrInconsistent:      "the records of the etcd key space are inconsistent",
	ErrVersionLimit:      "the key has reached the highest possible version: delete the key and put it again",
	ErrLeaseShareUsed:    "this user has too many leases: revoke unused leases, or attach several keys to one lease",

	ErrTooMuchWork: fmt.Sprintf("%s: an update may change %d keys, write %d MiB and read %d MiB, and a query may "+
		"read %d GiB. Use smaller ranges, or delete in steps with arakoon delete --prefix --etcd",
		TooMuchWorkPrefix, MaxChanges, MaxChangeBytes>>20, MaxReadBytes>>20, MaxQueryReadBytes>>30),
	ErrResultTooLarge: fmt.Sprintf("the response is too large: set a limit or use smaller ranges. An update may "+
		"return %d MiB, and the limit for a query depends on the node's memory", MaxResultBytes>>20),
	ErrLeaseFull: fmt.Sprintf("too many keys or bytes are attached to the lease, which may have %d keys and %d MiB: "+
		"use another lease", MaxLeaseKeys, MaxLeaseBytes>>20),
	ErrTooManyLeases: fmt.Sprintf("the cluster has too many leases: revoke unused leases, or attach several keys to "+
		"one lease. The limit is %d", MaxLeases),
}

// TooMuchWorkPrefix begins the text of ErrTooMuchWork in every release. The native protocol carries
// only the text of a refused update.
const TooMuchWorkPrefix = "the request reads or modifies too much data"

// Error implements error.
func (e Error) Error() string {
	if int(e) >= len(errorTexts) || errorTexts[e] == "" {
		return "unknown MVCC error " + strconv.Itoa(int(e))
	}
	return errorTexts[e]
}
