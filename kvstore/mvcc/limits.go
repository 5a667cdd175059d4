package mvcc

// Limits on the size of a request. All nodes must reject the same updates, so changing a limit on
// updates anywhere in this file requires a new cluster version.
const (
	MaxKeyBytes     = 64 << 10 // maximum length of the key in a Put
	MaxValueBytes   = 8 << 20
	MaxRequestBytes = 16 << 20 // maximum size of an encoded request
	// MaxOperations is the maximum length of the If, Then and Else lists of a Txn. For a nested
	// Txn, the limit is reduced by the length of the longest list of each enclosing Txn.
	MaxOperations = 10 << 10
	// MaxDepth is the maximum number of transactions that enclose an operation or a comparison.
	MaxDepth = 128
	// MaxExpiredLeases is the maximum number of leases in an Expire.
	MaxExpiredLeases = 1024

	MinTTL = 2 // minimum lease TTL, in seconds
	// MaxTTL is the maximum lease TTL, in seconds. It is chosen so that the TTL in nanoseconds fits
	// in an int64.
	MaxTTL = 9_000_000_000
)

// etcd's default limits. A port enforces them, or the values of its options, before a request enters
// the log. Execute knows only the limits above, so nodes with different options never diverge.
const (
	DefaultOperations   = 128     // see CheckWithin
	DefaultRequestBytes = 3 << 19 // size of an update in etcd's wire format
)

// MaxSteps returns the maximum total number of comparisons and operations in a Txn, including nested
// transactions, if each list may have the given length. All three lists of a Txn can be full.
func MaxSteps(operations int) int { return max(3*operations, 1024) }

// Limits on the work done by a single update, which blocks all other updates while it runs.
const (
	MaxChanges     = 1 << 17   // number of keys put or deleted
	MaxChangeBytes = 64 << 20  // total size of the changed keys and their new values (see state.record)
	MaxReadBytes   = 256 << 20 // total size of the entries read, including entryOverhead
	MaxResultBytes = 16 << 20  // total size of the entries returned, including entryOverhead
)

// Limits on the keys attached to one lease. When a lease ends, all of its keys are deleted in a
// single update, which must not exceed the limits for updates.
const (
	MaxLeaseKeys  = 1 << 16
	MaxLeaseBytes = MaxChangeBytes
)

// MaxLeases is the maximum number of leases that can exist at the same time. Every node keeps all
// leases in memory.
const MaxLeases = 1 << 18

// Limits on the leases of one owner. A user that owns GuaranteedLeases or more is granted another
// lease only while it owns fewer leases than are free, not counting the last ReservedLeases. It can
// therefore take half of what the others have left. The reserve holds the guaranteed leases of more
// users than a cluster can have.
const (
	GuaranteedLeases = 8
	ReservedLeases   = 3 << 14
)

// MaxOwnerBytes is the maximum length of Lease.Owner.
const MaxOwnerBytes = 128

// MaxQueryReadBytes is the maximum number of bytes that a read-only request may scan. It is higher
// than MaxReadBytes because queries do not block updates.
const MaxQueryReadBytes = 16 << 30

const (
	// entryOverhead is added to the size of each entry when limits are enforced, so that the number
	// of small entries is also bounded.
	entryOverhead = 128
	// countedKeyBytes is charged against the read limit for each key counted by Reader.Count.
	countedKeyBytes = 32
	// maxChargedKeys limits that charge for one call. A count reads only the keys near the ends of
	// its range.
	maxChargedKeys = 256
	// maxRewrittenBytes is the total size of the small old versions that one update writes into the
	// history. It uses Space.Copy for all further versions, so that it does not hold them in memory.
	maxRewrittenBytes = 1 << 20
	// runBytes is the size at which a history segment (run) is closed and a new one is started.
	runBytes = 64 << 20
)

func (e Entry) bytes() int64 { return int64(len(e.Key) + len(e.Value)) }
