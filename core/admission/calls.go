package admission

// A watch or a wait for a lock can stay open forever. If such calls could take all streams, the keep-alives and
// short calls of the same client would wait forever, and the client would lose its leases without any error. Each
// limit on calls therefore has spare capacity that open-ended calls cannot use:
//
//	                  in the node       on one connection
//	OpenEndedCall     Limits.Streams    n
//	KeepAliveCall     a quarter more    n + n/8
//	ShortCall         a quarter more    n + n/4

// CallKind classifies the calls on a multiplexed connection by how long they stay open.
type CallKind uint8

// These are the kinds of calls.
const (
	// ShortCall is a call that ends by itself.
	ShortCall CallKind = iota
	// KeepAliveCall is a stream on which the client renews leases.
	KeepAliveCall
	// OpenEndedCall is a call that waits for other clients, such as a watch or a request for a lock.
	OpenEndedCall
)

// spareDivisor determines the spare capacity, as a fraction of the capacity for open-ended calls.
const spareDivisor = 4

// minConnCalls and maxConnCalls bound the number of open-ended calls per connection. RFC 9113 recommends the minimum.
const (
	minConnCalls = 100
	maxConnCalls = 8192
)

// ConnCalls returns the number of calls on one connection at which a new call of the given kind exceeds its limit.
//
// For ShortCall, all calls count. This limit is below the share that the node grants to its only client, so the
// further calls of such a client wait in its own library. For the other kinds, only the calls that are not short
// count, and a new call must be refused at the limit.
func (c *Controller) ConnCalls(kind CallKind) int64 {
	n := min(max(c.pools[openEndedCalls].capacity*3/4, minConnCalls), maxConnCalls)
	switch kind {
	case OpenEndedCall:
		return n
	case KeepAliveCall:
		return n + n/spareDivisor/2
	default:
		return n + n/spareDivisor
	}
}
