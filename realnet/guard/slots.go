package guard

import (
	"log/slog"
	"math"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Slots limits the number of connections to a port, in such a way that a connection flood
// cannot lock out clients, peers or operators. It is safe for concurrent use.
//
// Each connection occupies a slot. When all slots are taken, a new connection evicts a connection
// of the user that has the most. Among those, it evicts the longest-idle connection of the origin
// (source address) that has the most. One user or origin can therefore fill the free slots, but
// loses them to others on demand. A busy connection is never evicted in favour of a new connection
// of the same user and origin. Origins marked by Slot.Trust are evicted after all others, unless
// they hold a large share of the slots.
//
// If there are more than maxCandidates connections, these rules apply to a random sample of them.
type Slots struct {
	reserved int    // the capacity without borrowed slots
	lender   *Slots // nil unless the Slots was created by NewBorrowingSlots
	warnings *Warnings

	mu        sync.Mutex
	capacity  int
	open      map[*Slot]struct{}
	users     map[string]*user
	origins   map[netip.Prefix]*origin
	trusted   map[netip.Prefix]bool
	displaced uint64    // total number of evicted connections
	refused   uint64    // total number of refused connections
	refusedAt time.Time // time of the most recent refusal
}

// A user is a name under which connections are open. All unauthenticated connections share one.
type user struct {
	name  string
	slots int
}

// An origin is a remote host that has open connections. See originOf for how addresses are grouped.
type origin struct {
	address netip.Prefix
	slots   int
	trusted bool
}

// A Slot represents one connection in a Slots. It must be passed to Slots.Acquire before
// use.
type Slot struct {
	slots  *Slots
	user   *user
	origin *origin
	evict  func() // closes the connection, must not block
	// idleSince is the time at which the connection became idle, in nanoseconds since processStart.
	// While a request is in flight, it holds the sentinel value busy.
	idleSince atomic.Int64
}

// processStart is the reference point for the timestamps in Slot.idleSince.
var processStart = time.Now()

// busy is the value of Slot.idleSince while a request is in flight. It is greater than any
// timestamp, so an origin's busy connections are evicted after its idle ones.
const busy = math.MaxInt64

// fewSlotsDivisor sets the threshold below which a host's connection count does not affect
// eviction. All hosts that hold at most 1/fewSlotsDivisor of the slots rank equally. Without this
// threshold, a client with four connections would be evicted before a thousand attackers with one
// connection each. The threshold is at most maxFewSlots, so that a few dozen hosts cannot fill a
// large port with busy connections and keep them. It applies to users in the same way.
const (
	fewSlotsDivisor = 64
	maxFewSlots     = 16
)

// maxCandidates is the number of connections that are examined to select one for eviction. It
// bounds the cost of a new connection to a full port. The selected connection is among the first
// 3 % in eviction order, except with a probability below one in a million. The messaging port has
// fewer slots than this, so its peers are never evicted by chance.
const maxCandidates = 2 * DefaultPeerConnects

// Limits for trusted hosts, which are hosts from which a connection has authenticated. A trusted
// host is protected from eviction only while it holds at most 1/trustedSlotsDivisor of the slots.
// At most maxTrusted hosts are remembered.
const (
	trustedSlotsDivisor = 4
	maxTrusted          = 4096
)

// NewSlots returns a Slots with the given number of slots. The port name is included in
// its log messages.
func NewSlots(port string, slots int, log *slog.Logger) *Slots {
	return &Slots{reserved: slots, capacity: slots, users: map[string]*user{}, warnings: NewWarnings(log.With("port", port)), open: map[*Slot]struct{}{},
		origins: map[netip.Prefix]*origin{}, trusted: map[netip.Prefix]bool{}}
}

// NewBorrowingSlots returns a Slots for connections that will move to lender, such as those in a
// TLS handshake. In addition to its own slots, it uses the free slots of lender, up to half of the
// capacity of lender. The two together never have more connections than the sum of their own slots.
func NewBorrowingSlots(port string, slots int, lender *Slots, log *slog.Logger) *Slots {
	a := NewSlots(port, slots, log)
	a.lender = lender
	return a
}

// lendable returns the number of slots that a borrower may use now.
func (a *Slots) lendable() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return min(a.capacity-len(a.open), a.capacity/2)
}

// originOf returns the origin of an address, which is the full IPv4 address or the /64 prefix of an
// IPv6 address. IPv6 addresses are grouped because a single host can choose the low 64 bits freely.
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

// originName formats an origin for display, omitting the prefix length for a single address.
func originName(p netip.Prefix) string {
	if p.IsSingleIP() {
		return p.Addr().String()
	}
	return p.String()
}

// Acquire assigns the slot p to a new connection, and reports whether the connection was admitted.
// If the connection is evicted before Release, evict is called. That function must close the
// connection and must not block.
func (a *Slots) Acquire(p *Slot, from net.Addr, evict func()) bool {
	return a.AcquireAs(p, command.Anonymous, from, evict)
}

// AcquireAs is like Acquire for a connection of the named user.
func (a *Slots) AcquireAs(p *Slot, name string, from net.Addr, evict func()) bool {
	p.slots = a
	p.evict = evict
	p.SetIdle()
	switch loser := a.add(p, name, originOf(from)); loser {
	case nil:
	case p:
		a.warnings.Warn("connection limit reached: refusing new connections because all open ones are busy", "connections", a)
		return false
	default:
		loser.evict()
		a.warnings.Warn("connection limit reached: evicting the connections that have been idle longest", "connections", a)
	}
	return true
}

// LogValue implements slog.LogValuer.
func (a *Slots) LogValue() slog.Value {
	p := a.Stats()
	return slog.GroupValue(slog.Int("open", p.Open), slog.String("most_from", p.TopOrigin), slog.Int("these", p.TopOriginOpen))
}

// add inserts the slot p. If this exceeds the capacity, add removes and returns the slot to evict,
// which may be p itself. Otherwise it returns nil.
func (a *Slots) add(p *Slot, name string, from netip.Prefix) (loser *Slot) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.lender != nil {
		a.capacity = a.reserved + a.lender.lendable()
	}
	p.user = a.users[name]
	if p.user == nil {
		p.user = &user{name: name}
		a.users[name] = p.user
	}
	p.user.slots++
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
	examined := 0
	for q := range a.open { // the random order of map iteration selects the sample and breaks ties
		if a.evictsBefore(q, loser) {
			loser = q
		}
		examined++
		if examined == maxCandidates {
			break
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

// evictsBefore reports whether p should be evicted before q. The caller must hold a.mu.
func (a *Slots) evictsBefore(p, q *Slot) bool {
	if a.protects(p.origin) != a.protects(q.origin) {
		return a.protects(q.origin)
	}
	few := min(max(a.capacity/fewSlotsDivisor, 1), maxFewSlots)
	if m, n := max(p.user.slots, few), max(q.user.slots, few); m != n {
		return m > n
	}
	if m, n := max(p.origin.slots, few), max(q.origin.slots, few); m != n {
		return m > n
	}
	return p.idleSince.Load() < q.idleSince.Load()
}

// protects reports whether the connections of a remote host are evicted last because the host is
// trusted. The caller must hold a.mu.
func (a *Slots) protects(o *origin) bool {
	return o.trusted && o.slots <= a.capacity/trustedSlotsDivisor
}

// Trust marks the connection's remote host as trusted, so that the host's current and future
// connections are evicted last. It should be called once the connection has authenticated.
func (p *Slot) Trust() {
	a := p.slots
	a.mu.Lock()
	defer a.mu.Unlock()
	for other := range a.trusted { // if the set is full, drop an arbitrary origin
		if len(a.trusted) < maxTrusted || p.origin.trusted {
			break
		}
		delete(a.trusted, other)
	}
	a.trusted[p.origin.address] = true
	p.origin.trusted = true
}

// Origin returns the remote host of the connection.
func (p *Slot) Origin() netip.Prefix { return p.origin.address }

// Protected reports whether the connection is among the last to be evicted. This is the case if its
// remote host is trusted and holds at most a quarter of the slots.
func (p *Slot) Protected() bool {
	p.slots.mu.Lock()
	defer p.slots.mu.Unlock()
	return p.slots.protects(p.origin)
}

// remove frees the slot p. The caller must hold a.mu.
func (a *Slots) remove(p *Slot) {
	if _, ok := a.open[p]; !ok {
		return // already evicted or released
	}
	delete(a.open, p)
	p.user.slots--
	if p.user.slots == 0 {
		delete(a.users, p.user.name)
	}
	p.origin.slots--
	if p.origin.slots == 0 {
		delete(a.origins, p.origin.address)
	}
}

// Release frees the slot. It does nothing if the slot was evicted.
func (p *Slot) Release() {
	p.slots.mu.Lock()
	defer p.slots.mu.Unlock()
	p.slots.remove(p)
}

// SetIdle marks the connection as idle from now on. A connection is idle while the node is waiting
// for the client to send a request or read a response.
func (p *Slot) SetIdle() { p.idleSince.Store(int64(time.Since(processStart))) }

// KeepIdle is like SetIdle, but does not reset the idle time if the connection is already idle.
func (p *Slot) KeepIdle() { p.idleSince.CompareAndSwap(busy, int64(time.Since(processStart))) }

// SetBusy marks the connection as busy, meaning that the node is processing one of its requests.
func (p *Slot) SetBusy() { p.idleSince.Store(busy) }

// Busy reports whether the node is processing a request for this connection.
func (p *Slot) Busy() bool { return p.idleSince.Load() == busy }

// PortStats describes the connections to a port.
type PortStats struct {
	Open          int    `json:"open"`
	Slots         int    `json:"places"`    // maximum number of concurrent connections
	TopOrigin     string `json:"most"`      // source address with the most connections
	TopOriginOpen int    `json:"most_open"` // number of connections from the address that has the most
	Displaced     uint64 `json:"displaced"` // total number of evicted connections
	Refused       uint64 `json:"refused"`   // total number of refused connections
}

// RefusedWithin reports whether a connection was refused less than d ago.
func (a *Slots) RefusedWithin(d time.Duration) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.refused > 0 && time.Since(a.refusedAt) < d
}

// Stats returns the current connection statistics of the port.
func (a *Slots) Stats() PortStats {
	a.mu.Lock()
	defer a.mu.Unlock()
	p := PortStats{Open: len(a.open), Slots: a.capacity, Displaced: a.displaced, Refused: a.refused}
	for address, h := range a.origins { // map iteration order only breaks ties
		if h.slots > p.TopOriginOpen {
			p.TopOrigin = originName(address)
			p.TopOriginOpen = h.slots
		}
	}
	return p
}
