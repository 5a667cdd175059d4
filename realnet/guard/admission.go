package guard

import (
	"log/slog"
	"math"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// Admission shares the connection slots of one port. While slots are free, every connection gets one.
// When none is, a new connection evicts another: the one that has been idle longest, from the origin
// with the most connections. A busy connection goes last, and never for a new one of the same origin.
// So a flood of connections can't lock out clients, peers or operators. Origins that Slot.Trust has named
// go after all others, unless they hold a large part of the slots.
type Admission struct {
	capacity int
	warnings *Warnings

	mu        sync.Mutex
	open      map[*Slot]struct{}
	origins   map[netip.Prefix]*origin
	trusted   map[netip.Prefix]bool
	displaced uint64    // connections that lost their slot, since the start
	refused   uint64    // newcomers that got none, since the start
	refusedAt time.Time // the last of them
}

// origin is a machine that has connections; see originOf.
type origin struct {
	address netip.Prefix
	slots   int
	trusted bool
}

// Slot is one connection's entry in an Admission.
type Slot struct {
	admission *Admission
	origin    *origin
	evict     func()       // ends the connection; it must not block
	idleSince atomic.Int64 // ns since processStart from which the node has waited for the client, or busy
}

// processStart is the origin of Slot.idleSince.
var processStart = time.Now()

// busy is later than any time, so that a connection with a request under way is the
// last to go.
const busy = math.MaxInt64

// fewSlotsDivisor sets which origins count as equally small: those with up to capacity/fewSlotsDivisor
// slots. A client with four connections must not lose them to a thousand strangers with one each.
const fewSlotsDivisor = 64

// Bounds of trust: an origin is spared while it has up to capacity/trustedSlotsDivisor slots, and so many
// origins are remembered.
const (
	trustedSlotsDivisor = 4
	maxTrusted          = 4096
)

// NewAdmission returns an Admission with so many slots. The port's name appears in its warnings.
func NewAdmission(port string, slots int, log *slog.Logger) *Admission {
	return &Admission{capacity: slots, warnings: NewWarnings(log.With("port", port)), open: map[*Slot]struct{}{},
		origins: map[netip.Prefix]*origin{}, trusted: map[netip.Prefix]bool{}}
}

// originOf maps an address to its origin: an IPv4 address, or the first 64 bits of an IPv6 address,
// because one machine can choose the other bits freely.
func originOf(addr net.Addr) netip.Prefix {
	tcp, ok := addr.(*net.TCPAddr)
	if !ok {
		return netip.Prefix{}
	}
	ip := tcp.AddrPort().Addr().Unmap().WithZone("")
	bits := ip.BitLen()
	if ip.Is6() && !ip.IsLoopback() {
		bits = 64
	}
	return netip.PrefixFrom(ip, bits).Masked()
}

// originName formats an origin for people.
func originName(p netip.Prefix) string {
	if p.IsSingleIP() {
		return p.Addr().String()
	}
	return p.String()
}

// Acquire gives a connection a slot, or returns false. If another connection gets the slot before
// Release, evict is called; it must close the connection and must not block.
func (a *Admission) Acquire(p *Slot, from net.Addr, evict func()) bool {
	p.admission = a
	p.evict = evict
	p.SetIdle()
	switch loser := a.add(p, originOf(from)); loser {
	case nil:
	case p:
		a.warnings.Warn("connections are refused: all that are open have requests under way", "connections", a)
		return false
	default:
		loser.evict()
		a.warnings.Warn("no more connections may be open: those that have been idle longest make way", "connections", a)
	}
	return true
}

// LogValue implements slog.LogValuer.
func (a *Admission) LogValue() slog.Value {
	p := a.Stats()
	return slog.GroupValue(slog.Int("open", p.Open), slog.String("most_from", p.TopOrigin), slog.Int("these", p.TopOriginOpen))
}

// add inserts p. If that exceeds the capacity, it removes and returns the loser, which may be p
// itself.
func (a *Admission) add(p *Slot, from netip.Prefix) (loser *Slot) {
	a.mu.Lock()
	defer a.mu.Unlock()
	p.origin = a.origins[from]
	if p.origin == nil {
		p.origin = &origin{address: from, trusted: a.trusted[from]}
		a.origins[from] = p.origin
	}
	p.origin.slots++
	a.open[p] = struct{}{}
	if len(a.open) <= a.capacity {
		return nil
	}
	loser = p
	for q := range a.open { // the order decides only between equals
		if a.evictsBefore(q, loser) {
			loser = q
		}
	}
	a.remove(loser)
	if loser == p {
		a.refused++
		a.refusedAt = time.Now()
	} else {
		a.displaced++
	}
	return loser
}

// evictsBefore reports whether p has to go before q. The caller holds mu.
func (a *Admission) evictsBefore(p, q *Slot) bool {
	if a.spares(p.origin) != a.spares(q.origin) {
		return a.spares(q.origin)
	}
	few := max(a.capacity/fewSlotsDivisor, 1)
	if m, n := max(p.origin.slots, few), max(q.origin.slots, few); m != n {
		return m > n
	}
	return p.idleSince.Load() < q.idleSince.Load()
}

// spares reports whether an origin's connections go after those of others. The caller holds mu.
func (a *Admission) spares(o *origin) bool {
	return o.trusted && o.slots <= a.capacity/trustedSlotsDivisor
}

// Trust notes that the connection has proved an identity, which speaks for the next ones from its origin.
func (p *Slot) Trust() {
	a := p.admission
	a.mu.Lock()
	defer a.mu.Unlock()
	for other := range a.trusted { // any will do
		if len(a.trusted) < maxTrusted || p.origin.trusted {
			break
		}
		delete(a.trusted, other)
	}
	a.trusted[p.origin.address] = true
	p.origin.trusted = true
}

// Spared reports whether the connection's origin is trusted, and holds no large part of the slots.
func (p *Slot) Spared() bool {
	p.admission.mu.Lock()
	defer p.admission.mu.Unlock()
	return p.admission.spares(p.origin)
}

// remove takes p out. The caller holds mu.
func (a *Admission) remove(p *Slot) {
	if _, ok := a.open[p]; !ok {
		return // it had to go before
	}
	delete(a.open, p)
	p.origin.slots--
	if p.origin.slots == 0 {
		delete(a.origins, p.origin.address)
	}
}

// Release frees the slot. It does nothing if the slot was evicted.
func (p *Slot) Release() {
	p.admission.mu.Lock()
	defer p.admission.mu.Unlock()
	p.admission.remove(p)
}

// SetIdle records that the node waits for the client from now on, to send a request or to read an
// answer.
func (p *Slot) SetIdle() { p.idleSince.Store(int64(time.Since(processStart))) }

// KeepIdle is SetIdle, except that a slot that is idle already keeps its earlier time.
func (p *Slot) KeepIdle() { p.idleSince.CompareAndSwap(busy, int64(time.Since(processStart))) }

// SetBusy records that the node is working for the client.
func (p *Slot) SetBusy() { p.idleSince.Store(busy) }

// Busy reports whether the node is working for the client.
func (p *Slot) Busy() bool { return p.idleSince.Load() == busy }

// PortStats describes the connections to a port.
type PortStats struct {
	Open          int    `json:"open"`
	Slots         int    `json:"places"`    // connections at a time
	TopOrigin     string `json:"most"`      // the address that holds most of them
	TopOriginOpen int    `json:"most_open"` // how many these are
	Displaced     uint64 `json:"displaced"` // connections that lost their slot to others, since the start
	Refused       uint64 `json:"refused"`   // connections that got none, since the start
}

// RefusedWithin reports whether a newcomer got no slot within the last d.
func (a *Admission) RefusedWithin(d time.Duration) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.refused > 0 && time.Since(a.refusedAt) < d
}

// Stats describes the port as it is now.
func (a *Admission) Stats() PortStats {
	a.mu.Lock()
	defer a.mu.Unlock()
	p := PortStats{Open: len(a.open), Slots: a.capacity, Displaced: a.displaced, Refused: a.refused}
	for address, h := range a.origins { // the order decides only between equals
		if h.slots > p.TopOriginOpen {
			p.TopOrigin = originName(address)
			p.TopOriginOpen = h.slots
		}
	}
	return p
}
