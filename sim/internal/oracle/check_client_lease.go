package oracle

import (
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// ClientLeases implements the client-leases check for the leases of the MVCC store. A lease must
// last for its TTL, measured from when its holder sent the grant or the last acknowledged
// keep-alive. It ends at the instant at which its removal is chosen. All times are simulated times.
// Holders must call Revoking before they revoke a lease, and may use its ID again only afterwards.
type ClientLeases struct {
	all  map[int64]*clientLease // only used for lookups
	open []*clientLease         // leases that have not ended, including those not granted yet
}

type clientLease struct {
	id      int64
	ttl     time.Duration
	least   time.Duration // time in which the fastest clock measures ttl
	exists  bool          // the grant is chosen
	renewed int64         // send time of the latest acknowledged grant or keep-alive, or 0
	ended   int64         // time at which the removal was chosen, or 0
	// released is true once the holder has sent a revocation. revoked is the time of its acknowledgement, or 0.
	released bool
	revoked  int64
}

// Requested records that a client is about to request a lease, which must last for at least the
// time in which the fastest clock measures its TTL.
func (c *ClientLeases) Requested(id int64, ttl, least time.Duration) {
	if c.all == nil {
		c.all = map[int64]*clientLease{}
	}
	c.all[id] = &clientLease{id: id, ttl: ttl, least: least}
	c.open = append(c.open, c.all[id])
}

// Revoking records that a holder is about to revoke its lease, which may then end at any time.
func (c *ClientLeases) Revoking(id int64) { c.all[id].released = true }

// Revoked records that the revocation of a lease was acknowledged at time now.
func (c *ClientLeases) Revoked(id, now int64) { c.all[id].revoked = now }

// Observe compares the leases with those that exist after all values that are chosen at time now.
// It returns the number of leases that have just ended.
func (c *ClientLeases) Observe(now int64, existing []mvcc.Lease) (ended int, found *Violation) {
	c.open = slices.DeleteFunc(c.open, func(l *clientLease) bool {
		exists := slices.ContainsFunc(existing, func(e mvcc.Lease) bool { return e.ID == l.id })
		if exists || !l.exists {
			l.exists = exists
			return false
		}
		ended++
		l.ended = now
		found = Earlier(found, c.checkDuration(l))
		return true
	})
	return ended, found
}

// Acknowledged checks the response to a grant or a keep-alive that was sent at the given time.
// found is false if the response reports that the lease does not exist. A keep-alive must not be
// sent before the grant is acknowledged.
func (c *ClientLeases) Acknowledged(id int64, sent int64, found bool) *Violation {
	l := c.all[id]
	if found && l.revoked != 0 && sent >= l.revoked {
		return Violated("client-leases", "a keep-alive found lease %d after its revocation was acknowledged", id)
	}
	if found {
		l.renewed = max(l.renewed, sent)
		return c.checkDuration(l)
	}
	if l.ended == 0 {
		return Violated("client-leases", "a keep-alive did not find lease %d, which was granted and has not expired", id)
	}
	return nil
}

func (c *ClientLeases) checkDuration(l *clientLease) *Violation {
	lasted := time.Duration(l.ended - l.renewed)
	if l.ended != 0 && l.renewed != 0 && lasted < l.least && !l.released {
		return Violated("client-leases", "lease %d has a TTL of %s, but expired %s after its last acknowledged grant or keep-alive was sent", l.id, l.ttl, lasted)
	}
	return nil
}

// LongestTTL returns the longest TTL of the leases that currently exist, or 0 if there are none.
func (c *ClientLeases) LongestTTL() (ttl time.Duration) {
	for _, l := range c.open {
		if l.exists {
			ttl = max(ttl, l.ttl)
		}
	}
	return ttl
}
