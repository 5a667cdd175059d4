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
// of the same user and origin. Trusted origins are evicted after all others, unless
// they hold a large share of the slots.
//
// Two rules take precedence. The connections of users without a role are evicted before all others,
// so such a user is refused if only users with a role hold slots. A user with more than a few slots
// also loses its own idle connections before it displaces a busy connection of another user. This
// does not protect the connections of a user without a role from a user with one.
//
// A client with a password has no role until it has logged in on its new connection. Connections that
// may still log in therefore count as a user with a role while there are only a few of them, but never
// displace a busy connection. They are also counted apart from the other connections of their origin.
//
// If there are more than maxCandidates connections or users, a random sample of them is examined.
type Slots struct {
	// Trusts reports whether an origin is trusted, and is usually Gate.Knows. It may be nil, and must not be changed
	// after the first connection.
	Trusts func(netip.Prefix) bool

	reserved int    // the capacity without borrowed slots
	lender   *Slots // nil unless the Slots was created by NewBorrowingSlots
	warnings *Warnings

	mu        sync.Mutex
	capacity  int
	open      map[*Slot]struct{}
	users     map[userKey]*user
	origins   map[netip.Prefix]*origin
	displaced uint64    // total number of evicted connections
	refused   uint64    // total number of refused connections
	refusedAt time.Time // time of the most recent refusal of a user with a role
}

// A Caller identifies the user of a connection.
type Caller struct {
	Name string
	// MayLogIn is true for a connection without a role that may get one through Slot.Reassign.
	MayLogIn bool
	// HasRole reports whether the caller currently has a role, or may have one. It is called when
	// a connection must be evicted, and must be cheap and must not block. Callers whose other fields
	// are equal must return the same result.
	HasRole func() bool
}

type userKey struct {
	name     string
	mayLogIn bool
}

// A user is a Caller that has open connections. All unauthenticated connections share one.
type user struct {
	userKey
	hasRole func() bool
	open    map[*Slot]struct{}
}

// An origin is a remote host that has open connections. See originOf for how addresses are grouped.
type origin struct {
	address netip.Prefix
	slots   int
	pending int // the part of slots whose callers may still log in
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

// A trusted host is protected from eviction only while it holds at most 1/trustedSlotsDivisor of the slots.
const trustedSlotsDivisor = 4

// NewSlots returns a Slots with the given number of slots. The port name is included in
// its log messages.
func NewSlots(port string, slots int, log *slog.Logger) *Slots {
	return &Slots{reserved: slots, capacity: slots, users: map[userKey]*user{}, warnings: NewWarnings(log.With("port", port)), open: map[*Slot]struct{}{},
		origins: map[netip.Prefix]*origin{}}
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
	return a.AcquireAs(p, Caller{Name: command.Anonymous, HasRole: func() bool { return true }}, from, evict)
}

// AcquireAs is like Acquire for a connection of the given caller.
func (a *Slots) AcquireAs(p *Slot, caller Caller, from net.Addr, evict func()) bool {
	p.slots = a
	p.evict = evict
	p.SetIdle()
	loser, full := a.add(p, caller, originOf(from))
	if !full {
		return true
	}
	if loser.slot == p {
		cause := Cause("connection limit reached: refusing a new connection because the open ones that it may evict are busy")
		if !loser.hasRole {
			cause = "connection limit reached: refusing a new connection of a user without a role"
		}
		a.warnings.Warn(cause, "user", caller.Name, "connections", a)
		return false
	}
	loser.slot.evict()
	cause := Cause("connection limit reached: evicting an idle connection")
	if loser.idleSince == busy {
		cause = "connection limit reached: evicting a busy connection"
	}
	a.warnings.Warn(cause, "evicted_user", loser.slot.user.name, "evicted_has_role", loser.hasRole, "new_user", caller.Name, "connections", a)
	return true
}

// joinUser adds p to the connections of caller. a.mu must be held.
func (a *Slots) joinUser(p *Slot, caller Caller) {
	key := userKey{name: caller.Name, mayLogIn: caller.MayLogIn}
	p.user = a.users[key]
	if p.user == nil {
		p.user = &user{userKey: key, hasRole: caller.HasRole, open: map[*Slot]struct{}{}}
		a.users[key] = p.user
	}
	p.user.open[p] = struct{}{}
	if key.mayLogIn {
		p.origin.pending++
	}
}

// leaveUser undoes joinUser. a.mu must be held.
func (a *Slots) leaveUser(p *Slot) {
	if p.user.mayLogIn {
		p.origin.pending--
	}
	delete(p.user.open, p)
	if len(p.user.open) == 0 {
		delete(a.users, p.user.userKey)
	}
}

// Reassign makes the slot count as one of caller, who has authenticated on the open connection. It
// does nothing if the slot was evicted or released.
func (p *Slot) Reassign(caller Caller) {
	a := p.slots
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, open := a.open[p]; open {
		a.leaveUser(p)
		a.joinUser(p, caller)
	}
}

// LogValue implements slog.LogValuer.
func (a *Slots) LogValue() slog.Value {
	p := a.Stats()
	return slog.GroupValue(slog.Int("open", p.Open), slog.String("most_from", p.TopOrigin), slog.Int("these", p.TopOriginOpen))
}

// add inserts the slot p. If this exceeds the capacity, add removes and returns the slot to evict,
// which may be p itself.
func (a *Slots) add(p *Slot, caller Caller, from netip.Prefix) (loser candidate, full bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.lender != nil {
		a.capacity = a.reserved + a.lender.lendable()
	}
	p.origin = a.origins[from]
	if p.origin == nil {
		p.origin = &origin{address: from}
		a.origins[from] = p.origin
	}
	p.origin.trusted = a.Trusts != nil && a.Trusts(from)
	p.origin.slots++
	a.joinUser(p, caller)
	a.open[p] = struct{}{}
	if len(a.open) <= a.capacity {
		return candidate{}, false
	}
	loser = a.selectLoser(p)
	a.remove(loser.slot)
	if loser.slot != p {
		a.displaced++
		return loser, true
	}
	a.refused++
	if loser.hasRole {
		a.refusedAt = time.Now()
	}
	return loser, true
}

// A candidate is the state of a connection at the time when it was examined for eviction.
type candidate struct {
	slot      *Slot
	hasRole   bool
	idleSince int64
}

func (p *Slot) examine() candidate {
	return candidate{slot: p, hasRole: p.slots.ranksWithRole(p.user), idleSince: p.idleSince.Load()}
}

// ranksWithRole reports whether the connections of u are evicted as those of a user with a role. The
// caller must hold a.mu.
func (a *Slots) ranksWithRole(u *user) bool {
	return u.mayLogIn && len(u.open) <= a.fewSlots() || u.hasRole()
}

// originSlots returns the number of slots of its origin that count against p.
func (p *Slot) originSlots() int {
	if p.user.mayLogIn {
		return p.origin.pending
	}
	return p.origin.slots
}

// selectLoser returns the connection that must make way for the new connection p, which may be p
// itself. The caller must hold a.mu.
func (a *Slots) selectLoser(p *Slot) candidate {
	newcomer := p.examine()
	loser := a.firstToEvict(newcomer, a.open)
	if loser.hasRole {
		// The sample may have missed the few connections of a user without a role.
		if u := a.userWithoutRole(); u != nil {
			loser = a.firstToEvict(loser, u.open)
		}
	}
	if p.user.mayLogIn && (loser.slot == p || loser.hasRole && loser.idleSince == busy) {
		return candidate{slot: p, hasRole: p.user.hasRole(), idleSince: newcomer.idleSince}
	}
	if loser.idleSince != busy || loser.slot.user == p.user || loser.hasRole != newcomer.hasRole {
		return loser
	}
	if len(p.user.open) <= a.fewSlots() {
		return loser // otherwise a user that fills the port would deny all others even a small pool
	}
	for q := range p.user.open { // map iteration order only breaks ties
		if since := q.idleSince.Load(); q != p && since < loser.idleSince {
			loser = candidate{slot: q, hasRole: newcomer.hasRole, idleSince: since}
		}
	}
	return loser
}

// firstToEvict returns the first in eviction order among first and a sample of slots. The caller
// must hold a.mu.
func (a *Slots) firstToEvict(first candidate, slots map[*Slot]struct{}) candidate {
	examined := 0
	for q := range slots { // the random order of map iteration selects the sample and breaks ties
		if c := q.examine(); a.evictsBefore(c, first) {
			first = c
		}
		examined++
		if examined == maxCandidates {
			break
		}
	}
	return first
}

// userWithoutRole returns a user that has no role, or nil if a sample of the users contains none.
// The caller must hold a.mu.
func (a *Slots) userWithoutRole() *user {
	examined := 0
	for _, u := range a.users { // the random order of map iteration selects the sample
		if !a.ranksWithRole(u) {
			return u
		}
		examined++
		if examined == maxCandidates {
			break
		}
	}
	return nil
}

// evictsBefore reports whether p should be evicted before q. The caller must hold a.mu.
func (a *Slots) evictsBefore(p, q candidate) bool {
	if p.hasRole != q.hasRole {
		return q.hasRole
	}
	if a.protects(p.slot.origin) != a.protects(q.slot.origin) {
		return a.protects(q.slot.origin)
	}
	few := a.fewSlots()
	if m, n := max(len(p.slot.user.open), few), max(len(q.slot.user.open), few); m != n {
		return m > n
	}
	if m, n := max(p.slot.originSlots(), few), max(q.slot.originSlots(), few); m != n {
		return m > n
	}
	return p.idleSince < q.idleSince
}

func (a *Slots) fewSlots() int { return min(max(a.capacity/fewSlotsDivisor, 1), maxFewSlots) }

// protects reports whether the connections of a remote host are evicted last because the host is
// trusted. The caller must hold a.mu.
func (a *Slots) protects(o *origin) bool {
	return o.trusted && o.slots <= a.capacity/trustedSlotsDivisor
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
	a.leaveUser(p)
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

// RefusedWithin reports whether a connection was refused less than d ago. Users without a role do
// not count, because they could otherwise make the node fail its readiness check.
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
