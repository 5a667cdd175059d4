package mvccclients

import (
	"time"

	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/lessor"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

// leasesPerHolder is the size of each holder's range of lease IDs. The ranges lie above those of
// the lockers.
const leasesPerHolder = 1 << 48

// holder obtains a lease and sends keep-alives for it to random nodes. Some keep-alives come just
// before or after the lease expires, and the holder eventually abandons the lease. If Options.LongTTL
// is set, the holder also obtains longer leases, which it abandons at once. Beside greedy clients, it
// renews its lease often and finally revokes it.
type holder struct {
	*client
	lease   int64
	ttl     time.Duration
	granted bool
	// safeUntil is halfway through the TTL of the last successful keep-alive, or 0 if there is none to rely on.
	safeUntil int64
}

func (h *holder) step() {
	switch {
	case h.w.Healed:
	case h.w.Opts.Greedy > 0 && h.safeUntil != 0 && h.Below(4) == 0:
		h.revoke()
	case !h.granted || h.Below(8) == 0:
		h.grant()
	case h.w.Opts.LongTTL > 0 && h.Below(4) == 0:
		h.askRemaining()
	case h.w.Opts.Greedy == 0 && h.lease%4 == 0:
		h.regrant()
	default:
		h.keepAlive()
	}
}

func (h *holder) grant() {
	h.granted = false
	h.safeUntil = 0
	h.lease++
	seconds := int64(mvcc.MinTTL + h.Below(2))
	long := h.w.Opts.LongTTL > 0 && h.Below(3) == 0
	if long {
		seconds = int64(h.w.Opts.LongTTL)
	}
	h.ttl = time.Duration(seconds) * time.Second
	sent := h.w.Now
	h.truth.ClientLeases.Requested(h.lease, h.ttl, h.w.OnFastestClock(h.ttl))
	h.update(mvcc.Grant{ID: h.lease, TTL: seconds}, func(r mvcc.Result) {
		h.granted = r.Refusal == 0
		if h.granted {
			h.acknowledged(sent, true)
		}
		if long {
			h.granted = false
			h.sleep(8)
		}
	})
}

// revoke revokes the lease, and then sends a keep-alive that must fail.
func (h *holder) revoke() {
	h.granted = false
	h.safeUntil = 0
	h.truth.ClientLeases.Revoking(h.lease)
	h.update(mvcc.Revoke{ID: h.lease}, func(mvcc.Result) {
		h.truth.ClientLeases.Revoked(h.lease, h.w.Now)
		h.keepAlive()
	})
}

// regrant revokes the lease and grants its ID again with another TTL, usually in the same batch. The holder then
// abandons the new lease, which must last for its own TTL and then expire.
func (h *holder) regrant() {
	h.granted = false
	h.safeUntil = 0
	h.truth.ClientLeases.Revoking(h.lease)
	n := h.anyProcess().node
	send := func(request mvcc.Request, done func(*cluster.Request)) *cluster.Request {
		u := oracle.WrapMVCC(request)
		r := &cluster.Request{Op: workload.Operation{Update: u}, Encoded: command.Encode(u)}
		h.sendTo(n, r, done)
		return r
	}
	revoke := send(mvcc.Revoke{ID: h.lease}, func(*cluster.Request) {})
	send(mvcc.Grant{ID: h.lease, TTL: int64(mvcc.MinTTL + h.Below(3))}, func(r *cluster.Request) {
		granted, _ := kvstore.MVCCResultOf(r.Applied) // the result of a failure has no leases
		current := h.checker.Newest().Snapshot().Apply(mvcc.GetLease{ID: h.lease}).Leases
		if revoke.Outcome == cluster.Success && len(current) > 0 && len(granted.Leases) > 0 {
			h.ttl = time.Duration(current[0].TTL) * time.Second
			h.truth.ClientLeases.Requested(h.lease, h.ttl, h.w.OnFastestClock(h.ttl))
			h.observeLeases()
			h.acknowledged(r.Sent, true)
		}
	})
}

func (h *holder) keepAlive() {
	request := new(cluster.Request)
	request.Renews = h.w.Now < h.safeUntil
	request.LeaderQuery = lessor.Query{ID: h.lease, KeepAlive: true}.Encode()
	h.send(request, func(r *cluster.Request) {
		status := lessor.DecodeStatus(r.Applied.([]byte))
		if status.Rejected {
			h.report(h.w.Nodes[r.Node], oracle.Violated("client-leases", "the master rejected a valid keep-alive"))
			return
		}
		h.granted = status.Found
		if status.Found {
			h.safeUntil = r.Sent + int64(h.ttl)/2
		}
		if status.Found && r.AtFollower {
			h.w.Coverage.Hit(cluster.MarkKeepAliveForwarded)
		}
		h.acknowledged(r.Sent, status.Found)
	})
}

// askRemaining asks for the remaining time of the lease. The response promises as much as a keep-alive
// that was sent TTL - Remaining earlier, or a second before that if the lease has never been renewed.
func (h *holder) askRemaining() {
	request := new(cluster.Request)
	request.LeaderQuery = lessor.Query{ID: h.lease}.Encode()
	h.send(request, func(r *cluster.Request) {
		status := lessor.DecodeStatus(r.Applied.([]byte))
		promised := status.Remaining
		if !status.Lease.Renewed {
			promised -= time.Second
		}
		if !status.Found || promised > 0 {
			renewed := r.Sent - int64(h.w.OnFastestClock(h.ttl-promised))
			h.w.Report(h.truth.ClientLeases.Acknowledged(h.lease, renewed, status.Found))
		}
	})
}

// acknowledged checks the response to a grant or a keep-alive, and schedules the next keep-alive.
func (h *holder) acknowledged(sent int64, found bool) {
	h.w.Report(h.truth.ClientLeases.Acknowledged(h.lease, sent, found))
	percent := [...]int64{0, 10, 33, 33, 60, 95, 101, 103}[h.Below(8)]
	if h.w.Opts.Greedy > 0 {
		percent /= 5
	}
	h.due = sent + int64(h.ttl)*percent/100
}

// observeLeases passes the leases that exist in the model to the client-leases check.
func (c *Group) observeLeases() {
	ended, v := c.truth.ClientLeases.Observe(c.w.Now, c.checker.Newest().Snapshot().Apply(mvcc.ListLeases{}).Leases)
	c.w.Report(v)
	if ended > 0 {
		c.w.Coverage.Hit(cluster.MarkLeaseExpired)
	}
}
