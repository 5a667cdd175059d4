package mvcc

// Limits of a request. Every node must refuse alike, so the limits of updates in this file can
// change only with the cluster's version.
const (
	MaxKeyBytes     = 64 << 10 // of a key that is put
	MaxValueBytes   = 8 << 20
	MaxRequestBytes = 16 << 20 // of the encoding
	// MaxOperations bounds each list of a Txn. A nested one has what the longest list around it leaves.
	MaxOperations = 128
	// MaxSteps bounds the comparisons and operations of a Txn with all nested ones, and the leases of an Expire.
	MaxSteps = 1024

	MinTTL = 2             // seconds
	MaxTTL = 9_000_000_000 // seconds; in nanoseconds it fits an int64
)

// Limits of the work of one update, during which all others wait.
const (
	MaxChanges     = 1 << 17   // keys that it puts or deletes
	MaxChangeBytes = 64 << 20  // these keys with their old and new values
	MaxReadBytes   = 256 << 20 // entries that it looks at, each with entryOverhead
	MaxResultBytes = 16 << 20  // entries that it returns, each with entryOverhead
)

// Limits of a lease. Its keys go in one update, which must not fail.
const (
	MaxLeaseKeys  = 1 << 16
	MaxLeaseBytes = MaxChangeBytes
)

// MaxLeases bounds the leases that exist at a time. Every node has them in memory.
const MaxLeases = 1 << 18

// MaxQueryReadBytes is MaxReadBytes for a query, for which no update waits.
const MaxQueryReadBytes = 16 << 30

const (
	// entryOverhead is counted for each entry besides its bytes, so that small ones are bounded too.
	entryOverhead = 128
	// countedKeyBytes is counted for each key that Reader.Count counts.
	countedKeyBytes = 32
	// runBytes is the size from which on a run of history is closed.
	runBytes = 64 << 20
)

// size returns what an entry counts for in a result.
func (e Entry) size() int64 { return e.bytes() + entryOverhead }

func (e Entry) bytes() int64 { return int64(len(e.Key) + len(e.Value)) }
