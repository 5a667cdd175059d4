package admission

import (
	"hash/fnv"
	"time"
)

// Anyone can be a caller without a role, and can have thousands of addresses. All such callers therefore
// count as one client in every queue, and may together hold only a small part of each pool.
//
// That client has two classes with equal shares: known callers (see Conn.Known) and unknown ones. A flood from
// unknown addresses thus does not delay a known caller, and a flood from a known address does not lock out
// a health probe, which never authenticates. Within a class, addresses take turns as connections usually do.

// standing determines the share from which a claim draws.
type standing uint8

const (
	withRole standing = iota
	known
	unknown
	standings
)

const (
	// restrictedClient is the client of all callers without a role in a Queue.
	restrictedClient = "callers without a role"
	// restrictedDivisor determines the fraction of a pool at which a class of these callers gets no further claim.
	restrictedDivisor = 16
	// restrictedQueueDivisor replaces restrictedDivisor for QueuedCalls. That queue needs a larger share, because
	// all callers of a client log in at the same moment, and have no role until the first login has succeeded.
	restrictedQueueDivisor = 4
	// restrictedStreams is the number of streams of one address, in addition to the allowances of its connections.
	restrictedStreams = 16
)

// Costs of the steps that a node takes for a caller without a role, in units of Input. A byte that is received
// costs 1. Each unit stands for at most a few hundred nanoseconds of CPU time.
const (
	ReadCost    = 64 // a read from a socket, in addition to its bytes
	RequestCost = 256
	ReportCost  = 8 << 10 // a request for metrics, statistics or a status page
)

const (
	// InputPeriod is how long the host must keep a granted claim for Input, even if the caller has left. This turns
	// the capacity into a rate. The host may release the claim earlier if the caller proves to have a role.
	InputPeriod = 100 * time.Millisecond
	// classInput is the Input of each class. It allows almost 2,000 requests per second.
	classInput = 48 << 10
	// inputWeight is the cost in a Queue of one unit of Input. Each new address advances flow.entrance by at least 1,
	// so with small costs, a thousand new addresses would make the next one miss several turns.
	inputWeight = 1 << 10
)

// MaxWithoutInput is how long the host may keep the connection of a silent caller without a role. It is long because
// a client with a password connects to all nodes, but shows its token to a node only with its first call there.
const MaxWithoutInput = 10 * time.Minute

func (c *Conn) standing() standing {
	switch {
	case !c.Restricted:
		return withRole
	case c.Known:
		return known
	default:
		return unknown
	}
}

// restrictedPath returns the place in a Queue of a claim of a caller without a role.
func (c *Claim) restrictedPath() Path {
	hash := fnv.New64a()
	_, _ = hash.Write([]byte(c.conn.client.name)) // writing to a hash cannot fail
	return Path{Client: restrictedClient, Class: Class(c.standing), Conn: hash.Sum64()}
}

// overRestrictedShare is overShare for a caller without a role. A class that holds nothing can get one claim,
// however small the pool is.
func (p *pool) overRestrictedShare(conn *Conn) Skip {
	switch {
	case p.heldBy[conn.standing()] >= p.classShare():
		return SkipClass
	case conn.client.held[p.id] >= p.addressShare():
		return SkipConn
	default:
		return SkipNothing
	}
}

// classShare returns how much of the pool one class of callers without a role may hold before its claims are
// refused.
func (p *pool) classShare() int64 {
	if p.id == queuedCalls {
		return p.capacity / restrictedQueueDivisor
	}
	return max(p.capacity/restrictedDivisor, 1)
}

// addressShare returns the amount at which one address or user without a role gets no further claim.
func (p *pool) addressShare() int64 {
	switch p.id {
	case streams, openEndedCalls:
		return restrictedStreams
	case watchers, windows:
		return 0
	case input, queuedCalls:
		return p.classShare() / 2
	default:
		return 1
	}
}

// knownAddresses is the number of other addresses that must authenticate before an address can be forgotten.
const knownAddresses = 4096

// Authenticated records that a node, or a user with a role, has authenticated from an address.
func (c *Controller) Authenticated(address string) {
	if c.recentAddresses == nil || len(c.recentAddresses) >= knownAddresses {
		c.earlierAddresses = c.recentAddresses
		c.recentAddresses = map[string]bool{}
	}
	c.recentAddresses[address] = true
}

// Knows reports whether Authenticated has recorded the address, and it has not been forgotten since.
func (c *Controller) Knows(address string) bool {
	return c.recentAddresses[address] || c.earlierAddresses[address]
}
