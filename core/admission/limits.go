package admission

import "time"

// Resource is something of which a node has a limited amount. A request acquires resources in the
// order of these constants.
type Resource uint8

// These are the resources of a Controller.
const (
	// Watchers counts watchers, weighted by their size. Nothing waits for it.
	Watchers Resource = iota
	// OpenEndedCalls counts the calls of kind OpenEndedCall, each of which also holds one of the Streams. A
	// caller never waits for this resource.
	OpenEndedCalls
	// QueuedCalls counts the calls that wait for Streams. A caller never waits for this resource, so its
	// capacity limits the length of the queue for Streams.
	QueuedCalls
	// Streams counts the calls that are being served on multiplexed connections.
	Streams
	// Requests is the memory, in bytes, for requests that are being received or executed.
	Requests
	// Responses is the memory, in bytes, for responses and events that are being built or sent.
	Responses
	// ShortScans and LongScans count the reads that have begun and have exceeded FreeWork and
	// ShortScanWork respectively. Such reads pin a view of the store. A read holds only one of them.
	ShortScans
	LongScans
	// Processors counts the scans that are running. A scan offers its processor to others after
	// every Quantum of work.
	Processors
	// Logins counts the password checks that are running. See Controller.EndLogin.
	Logins
	// Input limits the rate at which callers without a role are served on all ports. Its claims are released after
	// InputPeriod whatever their holders do, so it may be acquired out of order.
	Input
	// Windows is the memory, in bytes, for input that flow control lets a client send before its requests
	// have been admitted. A caller never waits for this resource, so it may be acquired out of order.
	Windows
)

// Sizes of claims for memory, in bytes. Small, medium and large claims draw on separate parts of
// the budget, so a claim never waits behind a much larger one.
const (
	// AllowanceBytes is the request memory, and also the response memory, that each connection may
	// hold outside the budget. The limit on connections bounds the total.
	AllowanceBytes = 4 << 10
	SmallBytes     = 64 << 10
	MediumBytes    = 2 << 20
)

// allowanceStreams is the number of Streams, and also of OpenEndedCalls, that each connection may have outside
// the pools.
const allowanceStreams = 2

// Work is measured in bytes read, written or returned, plus EntryWork for every key that is visited
// and for every event that is matched against a watcher.
const (
	EntryWork = 128
	// FreeWork is the work that a read may do without waiting for its turn.
	FreeWork = 32 << 10
	// Quantum is the work that a scan does in one turn. It takes a fraction of a millisecond.
	Quantum = 256 << 10
	// ShortScanWork is the work above which a scan is long.
	ShortScanWork = 8 * Quantum
)

// maxScans is the number of short scans, and also of long scans, that may have begun.
const maxScans = 16

// A transfer is stalled if its connection has moved less than StallBytes during StallTime while
// other claims were waiting for the same memory. This is a rate of 64 KiB/s. For a caller without a
// role, the other claims do not matter.
const (
	StallTime  = 10 * time.Second
	StallBytes = 10 * 64 << 10
)

// Limits holds the capacities of a Controller.
type Limits struct {
	// Memory is the budget, in bytes, for all requests and responses. It must be at least
	// MinMemory.
	Memory int64
	// Streams is the capacity for OpenEndedCalls. The other limits on calls follow from it (see calls.go).
	Streams    int64
	Watchers   int64
	Processors int64
}

// MinMemory is the smallest budget in which the largest update and its response fit.
const MinMemory = 100 << 20

// largestRequest is the size of the largest claim for request memory. It covers an update of 32 MiB
// and its framing.
const largestRequest = 34 << 20

// maxPartitionedMemory is the budget above which all further memory goes to large responses. The
// other parts only need to keep the node busy.
const maxPartitionedMemory = 1 << 30

// A budget of at least minReserveMemory includes reserves for large claims (see reserveOf). Half of
// a reserve holds the largest value, or the largest result of an update.
const (
	minReserveMemory     = 320 << 20
	requestReserveBytes  = 17 << 20
	responseReserveBytes = 36 << 20
)

// capacities divides the limits among the pools. The capacities of the memory pools add up to
// l.Memory.
func (l Limits) capacities() (c [poolCount]int64) {
	c[openEndedCalls] = l.Streams
	c[queuedCalls] = l.Streams / spareDivisor
	c[streams] = l.Streams + l.Streams/spareDivisor
	c[watchers] = l.Watchers
	c[shortScans] = maxScans
	c[longScans] = maxScans
	c[processors] = l.Processors
	c[logins] = 1
	c[input] = classInput * restrictedDivisor

	unit := min(l.Memory, maxPartitionedMemory) / 50
	c[smallRequests] = unit
	c[mediumRequests] = 2 * unit
	c[largeRequests] = max(4*unit, largestRequest)
	c[smallResponses] = unit
	c[mediumResponses] = 3 * unit
	c[overdraft] = 4 * unit
	c[windows] = 2 * unit
	if l.Memory >= minReserveMemory {
		c[reserveRequests] = requestReserveBytes
		c[reserveResponses] = responseReserveBytes
	}
	c[largeResponses] = l.Memory - 13*unit - c[largeRequests] - c[reserveRequests] - c[reserveResponses]
	return c
}
