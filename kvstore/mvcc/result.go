package mvcc

import "strconv"

// Result is the answer to a Request, which says what fields it sets. It shares no memory with the store.
type Result struct {
	Refusal   Error // 0: none. With one, only Revision is set
	Revision  int64 // of the key space after the request; in a Txn, after that operation
	Entries   []Entry
	Count     int64
	More      bool // the limit has left entries out
	Succeeded bool
	Results   []Result
	Leases    []Lease
}

// Err returns the refusal as an error, or nil.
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
	CreateRevision int64 // of the put that made the key after it was absent
	ModRevision    int64 // of the put that made this version
	Version        int64 // 1 at creation, one more with each put
	Lease          int64 // 0: none
}

// Lease is what the state knows of a lease. When it ends is known to the master alone.
type Lease struct {
	ID        int64
	Serial    int64 // 1 for the first lease ever granted, and so on
	TTL       int64 // seconds
	GrantedAt int64 // Counters.Clock after its Grant
	Renewed   bool
	Keys      int64 // how many keys it has
	Bytes     int64 // of these keys and their values
}

// Ref returns what Renewed and Expire name the lease by.
func (l Lease) Ref() LeaseRef { return LeaseRef{ID: l.ID, Serial: l.Serial} }

// Counters describe the key space as a whole.
type Counters struct {
	Revision     int64 // 1 in an empty key space
	Compacted    int64 // the oldest revision that may be read; 0 before the first compaction
	Clock        int64 // the highest that a Grant or Tick has carried, in the master's unit
	Keys         int64
	Leases       int64
	Grants       int64 // the Serial of the newest lease
	HistoryBytes int64 // of the old versions and events that are stored
	Restoring    bool  // a restore has begun, and its last Part has not come

	oldest   int64 // the first revision of the oldest run
	runFirst int64 // the first revision of the open run
	runBytes int64 // written to the open run
}

// Error says why a request was refused. The numbers are part of the encoding.
type Error uint8

// The refusals.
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
	// ErrUnreadable: Reader.Err has failed, or an entry isn't what this package writes. Other nodes
	// may have executed the update, so a node must not go on after Execute has given this.
	ErrUnreadable
	ErrRestoring
	ErrNotEmpty      // of a Part only
	ErrPartOutOfTurn // of a Part only
)

var errorTexts = [...]string{
	ErrMalformed:         "the request is malformed",
	ErrEmptyKey:          "the key is empty",
	ErrKeyNotFound:       "the key doesn't exist",
	ErrValueProvided:     "a put that keeps the value has a value",
	ErrLeaseProvided:     "a put that keeps the lease has a lease",
	ErrTooManyOperations: "the transaction has too many operations: send it in parts",
	ErrDuplicateKey:      "the transaction may change one key twice",
	ErrInvalidSort:       "entries can't be sorted by that",
	ErrCompacted:         "that revision has been compacted",
	ErrFutureRevision:    "that revision doesn't exist yet",
	ErrLeaseNotFound:     "the lease doesn't exist",
	ErrLeaseExists:       "the lease exists already",
	ErrTTLTooLarge:       "the lease is too long",
	ErrRequestTooLarge:   "the request, or a key or value in it, is too large",
	ErrTooMuchWork:       "the request reads or changes too much at once: use smaller ranges",
	ErrResultTooLarge:    "the answer is too large: use a limit or smaller ranges",
	ErrLeaseFull:         "the lease has too many keys or bytes: use another one",
	ErrTooManyLeases:     "the cluster has too many leases: revoke some, or let keys share one",
	ErrUnreadable:        "the store can't be read",
	ErrRestoring:         "a restore of etcd's keys has not finished: wait for arakoon load, or run it again",
	ErrNotEmpty:          "the cluster has keys or leases of etcd's clients already: load into a new one, or first delete and revoke them all",
	ErrPartOutOfTurn:     "another restore has begun meanwhile",
}

// Error implements error.
func (e Error) Error() string {
	if e == 0 || int(e) >= len(errorTexts) {
		return "refusal " + strconv.Itoa(int(e))
	}
	return errorTexts[e]
}
