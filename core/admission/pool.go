package admission

import "github.com/openvstorage/arakoon-go/core"

// poolID identifies a part of a resource that has its own capacity and queue.
type poolID uint8

const (
	streams poolID = iota
	openEndedCalls
	queuedCalls
	watchers
	smallRequests
	mediumRequests
	largeRequests
	reserveRequests
	smallResponses
	mediumResponses
	largeResponses
	reserveResponses
	overdraft // responses to updates that were larger than expected
	windows
	shortScans
	longScans
	processors
	logins
	input
	poolCount

	// noPool is the pool of a claim that is empty or lies within its connection's allowance.
	noPool = poolCount
)

var poolNames = [poolCount]string{"streams", "open_ended_calls", "queued_calls", "watchers",
	"small_requests", "medium_requests", "large_requests", "reserve_requests",
	"small_responses", "medium_responses", "large_responses", "reserve_responses",
	"update_responses", "windows", "short_scans", "long_scans", "processors", "logins", "input_without_role"}

// poolOf returns the pool from which a claim of the given size draws.
func poolOf(r Resource, size int64) poolID {
	bySize := func(small poolID) poolID {
		switch {
		case size <= SmallBytes:
			return small
		case size <= MediumBytes:
			return small + 1
		default:
			return small + 2
		}
	}
	switch r {
	case Streams:
		return streams
	case OpenEndedCalls:
		return openEndedCalls
	case QueuedCalls:
		return queuedCalls
	case Windows:
		return windows
	case Watchers:
		return watchers
	case Requests:
		return bySize(smallRequests)
	case Responses:
		return bySize(smallResponses)
	case ShortScans:
		return shortScans
	case LongScans:
		return longScans
	case Logins:
		return logins
	case Input:
		return input
	default:
		return processors
	}
}

// reserveOf returns the reserve of a pool for large claims.
//
// One client may hold all memory for large claims, and may keep it for a long time by transferring
// just fast enough. A large claim that cannot be granted at once therefore turns to the reserve, if
// it is at most half as large. No client may hold more than half of the reserve.
func (c *Controller) reserveOf(id poolID, size int64) (reserve *pool, ok bool) {
	if id != largeRequests && id != largeResponses {
		return nil, false
	}
	reserve = &c.pools[id+1]
	return reserve, size <= reserve.capacity/2
}

type pool struct {
	id       poolID
	capacity int64
	held     int64            // never above capacity
	heldBy   [standings]int64 // the parts of held
	waiting  Queue            // of *Claim
	// blocked is true if the claim whose turn it is does not fit. No other claim may then be granted
	// or grow, or a large claim could wait forever.
	blocked bool

	transfers []*Claim // granted claims that wait for their clients
	// contendedSince is the start of the current period of contention, and lastContended is the last
	// time at which a claim was seen waiting. A pause shorter than StallTime does not end the
	// period, so that clients with short timeouts also displace a stalled transfer.
	contendedSince, lastContended core.Time

	waits, refusals, stalls uint64
}

// fewDivisor determines the fraction of a pool below which a holder is never over its share. It
// also bounds the number of holders that a search of the queue passes over.
const fewDivisor = 64

// overShare reports whether a client or one of its connections holds so much of the pool that it
// must not get the given amount more.
//
// A client may hold seven eighths of what the other clients have left, and a connection three
// quarters of what its client's other connections have left. Some capacity is therefore free for a newcomer even if
// the present holders never release anything. See Choudhury and Hahne, "Dynamic Queue Length
// Thresholds for Shared-Memory Packet Switches", IEEE/ACM Transactions on Networking 6(2), 1998.
//
// The pools for large claims and processors have no such limit, so that one client can use them
// entirely. They are shared through the order of the queue alone.
func (p *pool) overShare(conn *Conn, more int64) Skip {
	byClient := conn.client.held[p.id]
	byConn := conn.held[p.id]
	if conn.Restricted {
		return p.overRestrictedShare(conn)
	}
	switch p.id {
	case largeRequests, largeResponses, processors:
		return SkipNothing
	case reserveRequests, reserveResponses:
		return skipClientIf(byClient+more > p.capacity/2)
	case overdraft:
		return skipClientIf(byClient+more > p.capacity*3/4)
	default:
	}
	few := p.capacity / fewDivisor
	if byClient > few && byClient >= p.clientShare(p.held-byClient) {
		return SkipClient
	}
	// Other clients do not count here. A client with one connection would otherwise always reach its
	// limit before a client with many connections does.
	connShare := (p.clientShare(0) - byClient + byConn) * 3 / 4
	if p.id > watchers && byConn > few && byConn >= connShare {
		return SkipConn
	}
	return SkipNothing
}

func skipClientIf(over bool) Skip {
	if over {
		return SkipClient
	}
	return SkipNothing
}

// clientShare returns how much a client may hold while the other clients hold the given amount.
func (p *pool) clientShare(byOthers int64) int64 {
	left := p.capacity - byOthers
	if p.id == mediumRequests || p.id == mediumResponses {
		// One claim can take a large part of these pools, so more must be left.
		return min(left*7/8, left-2*MediumBytes)
	}
	return left * 7 / 8
}

// admits reports whether conn may take more of the pool without waiting.
func (p *pool) admits(conn *Conn, more int64) bool {
	isReserve := p.id == reserveRequests || p.id == reserveResponses
	if isReserve && conn.client.waiting[p.id] > 0 {
		return false // the client's own smaller claims must not keep a larger one out of its half
	}
	return !p.blocked && p.held+more <= p.capacity && p.overShare(conn, more) == SkipNothing
}

// noteContention records that a claim is waiting.
func (p *pool) noteContention(now core.Time) {
	if p.contendedSince == core.Never || now.Sub(p.lastContended) >= StallTime {
		p.contendedSince = now
	}
	p.lastContended = now
}
