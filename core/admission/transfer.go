package admission

import "github.com/openvstorage/arakoon-go/core"

// progress measures the transfers of one connection in one pool. The streams of a connection share
// its bandwidth, so a stream may stand still while the connection as a whole is healthy.
type progress struct {
	moved int64     // bytes since mark
	mark  core.Time // last time at which moved reached StallBytes
}

// BeginTransfer records that a granted claim for memory now depends on the client, which has to
// send the rest of a request or read a response. Only such time counts towards a stall.
func (c *Controller) BeginTransfer(now core.Time, claim *Claim) {
	if claim.transferring || claim.Waiting() {
		return
	}
	claim.transferring = true
	claim.transferSince = now
	c.listTransfer(claim)
}

// EndTransfer records that the claim no longer depends on the client.
func (c *Controller) EndTransfer(claim *Claim) {
	c.unlistTransfer(claim)
	claim.transferring = false
}

// Moved records that n bytes of the claim's request or response have crossed the connection.
func (c *Controller) Moved(now core.Time, claim *Claim, n int64) {
	if claim.pool == noPool {
		return
	}
	p := &claim.conn.progress[claim.pool]
	p.moved += n
	if p.moved >= StallBytes {
		*p = progress{mark: now}
	}
}

func (c *Controller) listTransfer(claim *Claim) {
	if claim.transferring && claim.pool != noPool {
		p := &c.pools[claim.pool]
		claim.transferIndex = len(p.transfers)
		p.transfers = append(p.transfers, claim)
	}
}

func (c *Controller) unlistTransfer(claim *Claim) {
	if !claim.transferring || claim.pool == noPool {
		return
	}
	p := &c.pools[claim.pool]
	last := len(p.transfers) - 1
	p.transfers[claim.transferIndex] = p.transfers[last]
	p.transfers[claim.transferIndex].transferIndex = claim.transferIndex
	p.transfers[last] = nil
	p.transfers = p.transfers[:last]
}

// Contended reports whether a transfer could become stalled. While it is true, the host must call
// Stalled about once per second.
func (c *Controller) Contended() bool {
	for id := smallRequests; id < overdraft; id++ {
		if p := &c.pools[id]; p.waiting.Len() > 0 || p.held > p.heldBy[withRole] {
			return true
		}
	}
	return c.pools[overdraft].held > 0
}

// Stalled returns the transfers that have stalled (see StallTime), each of them once. The host must
// end them and release their claims.
//
// Nothing can wait for the memory that Overdraw uses, so that memory always counts as contended. So does
// the memory of a caller without a role.
func (c *Controller) Stalled(now core.Time) (stalled []*Claim) {
	for id := smallRequests; id <= overdraft; id++ {
		p := &c.pools[id]
		contended := p.waiting.Len() > 0
		if contended {
			p.noteContention(now)
		}
		for _, claim := range p.transfers {
			since := max(claim.transferSince, claim.conn.progress[id].mark)
			if id != overdraft && claim.standing == withRole {
				if !contended {
					continue
				}
				since = max(since, p.contendedSince)
			}
			if now.Sub(since) >= StallTime {
				stalled = append(stalled, claim)
				p.stalls++
				// The client has kept others waiting as if it had used the whole pool.
				p.waiting.Charge(claim.path(), p.capacity)
			}
		}
	}
	for _, claim := range stalled {
		c.EndTransfer(claim)
	}
	return stalled
}

// Obstructing returns the largest transfer of each pool that has lasted for StallTime while other
// claims waited. These transfers make progress, so they are not ended, but the operator should learn
// who keeps the others waiting. Stalled must be called first.
func (c *Controller) Obstructing(now core.Time) (claims []*Claim) {
	for id := smallRequests; id < overdraft; id++ {
		p := &c.pools[id]
		if p.waiting.Len() == 0 || now.Sub(p.contendedSince) < StallTime {
			continue
		}
		var largest *Claim
		for _, claim := range p.transfers {
			if now.Sub(claim.transferSince) >= StallTime && (largest == nil || claim.size > largest.size) {
				largest = claim
			}
		}
		if largest != nil {
			claims = append(claims, largest)
		}
	}
	return claims
}
