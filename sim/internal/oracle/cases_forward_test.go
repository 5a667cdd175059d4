package oracle

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// Cases of fresh-reads.
var freshnessCases = []Case{
	{Flaw: "a follower's read misses a visible instance", Run: func(flawed bool) *Violation {
		return CheckFreshness(1, Pick[core.Instance](flawed, 6, 7), 7)
	}},
	{Flaw: "a restarted node serves a read while it replays its log", Run: func(flawed bool) *Violation {
		return CheckReplayed(1, Pick[core.Instance](flawed, 6, 7), 7)
	}},
}

// Cases of exactly-once. Package sim has those without forwarding.
var forwardCases = []Case{
	{Flaw: "a resent update is executed twice, because the barrier does not raise the fence", Run: func(flawed bool) *Violation {
		update := command.Encode(command.Delete{Key: "k"})
		batch := func(b core.Ballot) core.Value {
			return core.ForwardedValue(b, 0, []core.ForwardedRun{{Origin: 1, First: 1, Count: 1}}, [][]byte{update})
		}
		first, second := Ballot(1, 1), Ballot(1, 2)
		barrier := Pick(flawed, core.BarrierValue(first, 7), core.BarrierValue(second, 7))
		s := NewSubmissions()
		s.Taken(update)
		return s.Check(ChosenValues(barrier, batch(second), batch(first)).Order())
	}},
}

const second = int64(time.Second)

// grantedLease returns a check in which lease 1 has a TTL of 2 s, and its grant was sent at 1 s.
func grantedLease() *ClientLeases {
	c := &ClientLeases{}
	c.Requested(1, 2*time.Second, 2*time.Second)
	c.Observe(second, []mvcc.Lease{{ID: 1}})
	c.Acknowledged(1, second, true)
	return c
}

func expireAt(c *ClientLeases, now int64) *Violation {
	_, v := c.Observe(now, nil)
	return v
}

// Cases of client-leases.
var clientLeaseCases = []Case{
	{Flaw: "a lease expires early after its grant", Run: func(flawed bool) *Violation {
		return expireAt(grantedLease(), Pick(flawed, 3*second-1, 3*second))
	}},
	{Flaw: "a lease expires early after a keep-alive", Run: func(flawed bool) *Violation {
		c := grantedLease()
		return FirstOf(c.Acknowledged(1, 2*second, true), expireAt(c, Pick(flawed, 3*second, 4*second)))
	}},
	{Flaw: "a keep-alive is acknowledged for an expired lease", Run: func(flawed bool) *Violation {
		c := grantedLease()
		return FirstOf(expireAt(c, 3*second), c.Acknowledged(1, 2*second, flawed))
	}},
	{Flaw: "a keep-alive succeeds after an acknowledged revocation", Run: func(flawed bool) *Violation {
		c := grantedLease()
		c.Revoking(1)
		c.Revoked(1, 2*second)
		return FirstOf(expireAt(c, 2*second), c.Acknowledged(1, Pick(flawed, 2*second, 2*second-1), true))
	}},
	{Flaw: "a keep-alive does not find a granted lease", Run: func(flawed bool) *Violation {
		return grantedLease().Acknowledged(1, 2*second, !flawed)
	}},
}
