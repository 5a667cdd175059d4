package admission

import (
	"errors"

	"github.com/openvstorage/arakoon-go/core"
)

// These errors are returned for claims that waiting cannot satisfy.
var (
	// ErrTooLarge is returned if a claim exceeds Controller.MaxClaim.
	ErrTooLarge = errors.New("the size exceeds this node's memory for clients")
	// ErrRestricted is returned if a restricted client claims more than SmallBytes.
	ErrRestricted = errors.New("a caller without a role cannot send or receive large messages")
)

// Controller divides the resources of a node among its clients. It never grants more than its
// Limits. Every waiting claim is granted eventually, provided that the host ends the transfers that
// Stalled reports.
type Controller struct {
	pools   [poolCount]pool
	clients map[string]*client
	lastID  uint64
	granted []*Claim

	recentAddresses, earlierAddresses map[string]bool // see Authenticated
}

// client is the account of a user or an address.
type client struct {
	name    string
	refs    int // open connections, and claims that hold or wait for a pool
	held    [poolCount]int64
	waiting [poolCount]int32 // number of claims in each queue
}

// Conn is the account of one connection.
type Conn struct {
	// Restricted is true while the caller has no role. Such a client can hold almost nothing. The
	// host may change the field between calls.
	Restricted bool
	// Known is true if the caller has the credentials of a user, or if Controller.Knows its address. It matters only
	// while Restricted is true.
	Known bool

	id        uint64
	client    *client
	held      [poolCount]int64
	allowance [Responses + 1]int64 // amounts that are held outside the pools
	progress  [poolCount]progress
}

// ID returns a number that identifies the connection on this node. It is never 0.
func (c *Conn) ID() uint64 { return c.id }

// Client returns the name of the connection's client.
func (c *Conn) Client() string { return c.client.name }

// Claim is an amount of a resource that a connection holds or waits for. It must be initialized by
// Conn.NewClaim and must not be copied afterwards.
type Claim struct {
	// Owner is not used by the Controller. It lets the host find its own state.
	Owner any

	conn     *Conn
	resource Resource
	class    Class
	standing standing // that of conn when the claim last began to wait or grew
	pool     poolID
	size     int64  // the amount held, or the amount wanted while entry is set
	entry    *Entry // non-nil while the claim waits

	transferring  bool
	transferSince core.Time
	transferIndex int // position in pool.transfers, if the claim is transferring and has a pool
}

// NewClaim returns an empty claim. For Processors, class is Small for a short scan and Large for a
// long one. For the other resources it is Small.
func (c *Conn) NewClaim(r Resource, class Class) Claim {
	return Claim{conn: c, resource: r, class: class, pool: noPool}
}

// Waiting reports whether the claim is in a queue.
func (c *Claim) Waiting() bool { return c.entry != nil }

// Size returns the amount that the claim holds or waits for.
func (c *Claim) Size() int64 { return c.size }

// Resource returns the resource to which the claim refers.
func (c *Claim) Resource() Resource { return c.resource }

func (c *Claim) path() Path {
	if c.standing != withRole {
		return c.restrictedPath()
	}
	return Path{Client: c.conn.client.name, Class: c.class, Conn: c.conn.id}
}

// New returns a Controller with the given limits.
func New(l Limits) *Controller {
	c := &Controller{clients: map[string]*client{}}
	for id, capacity := range l.capacities() {
		c.pools[id] = pool{id: poolID(id), capacity: capacity, contendedSince: core.Never}
	}
	return c
}

// Open returns the account of a new connection of the named client.
func (c *Controller) Open(name string) *Conn {
	account := c.clients[name]
	if account == nil {
		account = &client{name: name}
		c.clients[name] = account
	}
	account.refs++
	c.lastID++
	return &Conn{id: c.lastID, client: account}
}

// Close must be called once for each connection. Its claims stay valid until they are released,
// because their memory may still be in use.
func (c *Controller) Close(conn *Conn) { c.unref(conn.client) }

func (c *Controller) unref(account *client) {
	account.refs--
	if account.refs == 0 && c.clients[account.name] == account {
		delete(c.clients, account.name)
	}
}

// MaxClaim returns the largest claim that can be granted for a resource.
func (c *Controller) MaxClaim(r Resource) int64 { return c.pools[poolOf(r, MediumBytes+1)].capacity }

// Acquire sets the size of an empty claim. If the claim is Waiting afterwards, a later call to
// Granted returns it. The error is ErrTooLarge or ErrRestricted.
func (c *Controller) Acquire(now core.Time, claim *Claim, size int64) error {
	if err := c.Check(claim, size); err != nil {
		return err
	}
	if c.grow(claim, size) {
		return nil
	}
	c.enqueue(now, claim, size)
	return nil
}

// Check returns ErrTooLarge or ErrRestricted if the claim can never have the given size.
func (c *Controller) Check(claim *Claim, size int64) error {
	p := &c.pools[poolOf(claim.resource, size)]
	switch {
	case claim.conn.Restricted && size > SmallBytes:
		return ErrRestricted
	case size > p.capacity:
		p.refusals++
		return ErrTooLarge
	default:
		return nil
	}
}

func (c *Controller) enqueue(now core.Time, claim *Claim, size int64) {
	p := &c.pools[poolOf(claim.resource, size)]
	if reserve, ok := c.reserveOf(p.id, size); ok {
		p = reserve
	}
	p.waits++
	claim.conn.client.waiting[p.id]++
	claim.pool = p.id
	claim.size = size
	claim.conn.client.refs++
	claim.standing = claim.conn.standing()
	cost := size
	if p.id == input {
		cost *= inputWeight
	}
	claim.entry = p.waiting.Push(claim.path(), cost, claim)
	p.noteContention(now)
	c.dispatch(p)
}

// Resize changes the size of a claim that is not waiting, if that is possible at once. Shrinking
// always succeeds.
func (c *Controller) Resize(claim *Claim, size int64) bool {
	if size <= claim.size {
		c.move(claim, claim.pool, size)
		return true
	}
	if claim.conn.Restricted && size > SmallBytes {
		return false
	}
	grown := c.grow(claim, size)
	if !grown && claim.resource < Streams {
		c.pools[poolOf(claim.resource, size)].refusals++
	}
	return grown
}

// Split moves up to size from a granted claim to an empty claim of the same connection and resource.
// The part stays in the pool of the whole, so it never has to wait.
func (c *Controller) Split(whole, part *Claim, size int64) {
	size = min(size, whole.size)
	c.move(part, whole.pool, size)
	c.move(whole, whole.pool, whole.size-size)
}

// Overdraw is like Resize for the response to an update, which already exists and cannot wait. It
// falls back on a part of the budget that is set aside for this purpose. If Overdraw fails, the
// host must discard the response.
func (c *Controller) Overdraw(claim *Claim, size int64) bool {
	return c.Resize(claim, size) || c.SetAside(claim, size)
}

// SetAside is like Overdraw, but uses only the part of the budget that is set aside. No claim waits
// for that part, so its holder may wait for other response memory without causing a deadlock.
func (c *Controller) SetAside(claim *Claim, size int64) bool {
	p := &c.pools[overdraft]
	if more := size - claim.heldIn(overdraft); more > 0 && !p.admits(claim.conn, more) {
		p.refusals++
		return false
	}
	c.move(claim, overdraft, size)
	return true
}

func (c *Claim) heldIn(id poolID) int64 {
	if c.pool == id {
		return c.size
	}
	return 0
}

func (c *Controller) grow(claim *Claim, size int64) bool {
	if claim.pool == noPool && size-claim.size <= claim.conn.allowanceLeft(claim.resource) {
		c.move(claim, noPool, size)
		return true
	}
	p := &c.pools[poolOf(claim.resource, size)]
	if c.growIn(p, claim, size) {
		return true
	}
	reserve, ok := c.reserveOf(p.id, size)
	return ok && c.growIn(reserve, claim, size)
}

func (c *Controller) growIn(p *pool, claim *Claim, size int64) bool {
	if !p.admits(claim.conn, size-claim.heldIn(p.id)) {
		return false
	}
	c.move(claim, p.id, size)
	return true
}

// RetrySize returns the response memory to wait for after a read could not grow to the given size.
// Multiplying the size bounds the work of the failed attempts, and the number of waits. The result
// stays in the same size class, whose queue is likely to be shorter than that of the next one.
func (c *Controller) RetrySize(lacked int64) int64 {
	for _, limit := range []int64{SmallBytes, MediumBytes} {
		if lacked <= limit {
			return min(2*lacked, limit)
		}
	}
	if reserve, ok := c.reserveOf(largeResponses, lacked); ok {
		return min(4*lacked, reserve.capacity/2)
	}
	return max(lacked, min(4*lacked, c.MaxClaim(Responses)))
}

func (c *Conn) allowanceLeft(r Resource) int64 {
	switch r {
	case Streams, OpenEndedCalls:
		return allowanceStreams - c.allowance[r]
	case Requests, Responses:
		return AllowanceBytes - c.allowance[r]
	default:
		return 0
	}
}

// move gives a claim that is not waiting a new pool and size, and hands out the resources that this
// frees.
func (c *Controller) move(claim *Claim, to poolID, size int64) {
	from := claim.pool
	shrinks := size < claim.size
	if size == 0 {
		to = noPool
	}
	c.account(claim, -claim.size)
	if from != to {
		c.unlistTransfer(claim)
		claim.pool = to
		c.listTransfer(claim)
	}
	if size > claim.size {
		claim.standing = claim.conn.standing()
	}
	claim.size = size
	c.account(claim, size)
	switch {
	case from == noPool && to != noPool:
		claim.conn.client.refs++
	case from != noPool && to == noPool:
		c.unref(claim.conn.client)
	}
	if from != noPool && (from != to || shrinks) {
		c.dispatch(&c.pools[from])
	}
}

func (c *Controller) account(claim *Claim, amount int64) {
	switch {
	case amount == 0:
	case claim.pool == noPool:
		claim.conn.allowance[claim.resource] += amount
	default:
		c.pools[claim.pool].held += amount
		c.pools[claim.pool].heldBy[claim.standing] += amount
		claim.conn.held[claim.pool] += amount
		claim.conn.client.held[claim.pool] += amount
	}
}

// Release empties a claim, or withdraws it if it is waiting. The claim can then be used again.
func (c *Controller) Release(claim *Claim) {
	c.EndTransfer(claim)
	if !claim.Waiting() {
		c.move(claim, noPool, 0)
		return
	}
	p := &c.pools[claim.pool]
	p.waiting.Remove(claim.entry)
	claim.conn.client.waiting[p.id]--
	claim.entry = nil
	claim.pool = noPool
	claim.size = 0
	c.unref(claim.conn.client)
	c.dispatch(p)
}

// dispatch grants the claims that wait for p.
//
// A pool for large claims then serves the queue of its reserve. Otherwise a backlog in that queue would
// get only half of the reserve, even after the whole pool had become free.
func (c *Controller) dispatch(p *pool) {
	p.blocked = !c.serve(p, p)
	if reserve, ok := c.reserveOf(p.id, 0); ok && !p.blocked {
		c.serve(reserve, p)
		c.dispatch(reserve) // the claim that has blocked the reserve may have left its queue
	}
}

// serve grants the claims in the queue of one pool from the capacity of p, in fair order. It returns
// false if it has stopped at a claim that does not fit.
func (c *Controller) serve(queue, p *pool) bool {
	for queue.waiting.Len() > 0 {
		e := queue.waiting.Next(func(value any) Skip {
			claim := value.(*Claim)
			return p.overShare(claim.conn, claim.size)
		})
		if e == nil {
			break
		}
		claim := e.Value.(*Claim)
		if p.held+claim.size > p.capacity {
			return false
		}
		queue.waiting.Take(e)
		claim.conn.client.waiting[queue.id]--
		claim.entry = nil
		claim.pool = p.id
		c.account(claim, claim.size)
		c.granted = append(c.granted, claim)
	}
	return true
}

// Granted returns the claims that have stopped waiting since the last call. The host should call it
// after every other method. The slice is valid until the next call of any method.
func (c *Controller) Granted() []*Claim {
	granted := c.granted
	c.granted = c.granted[:0]
	return granted
}

// Charge records the work that a scan has done while it held the given claims. The work delays the
// client's next turn on a processor, and the start of its next scan.
func (c *Controller) Charge(scan, processor *Claim, work int64) {
	c.pools[poolOf(scan.resource, 1)].waiting.Charge(scan.path(), work)
	c.pools[processors].waiting.Charge(processor.path(), work)
}

// Yield puts a granted claim for a processor back in the queue if other claims are waiting. The
// claim keeps its processor if it is still first in fair order.
func (c *Controller) Yield(now core.Time, processor *Claim) {
	p := &c.pools[processors]
	if p.waiting.Len() == 0 {
		return
	}
	c.account(processor, -processor.size)
	processor.conn.client.waiting[processors]++
	processor.entry = p.waiting.Push(processor.path(), processor.size, processor)
	p.noteContention(now)
	c.dispatch(p)
}

// PoolStats describes one part of a resource. The counters are cumulative.
type PoolStats struct {
	Name     string `json:"name"`
	Capacity int64  `json:"capacity"`
	Held     int64  `json:"held"`
	Waiting  int    `json:"waiting"`  // claims in the queue
	Waits    uint64 `json:"waits"`    // claims that had to wait
	Refusals uint64 `json:"refusals"` // claims that were refused
	Stalls   uint64 `json:"stalls"`   // transfers that were reported as stalled
}

// Stats returns the state of all pools, in a fixed order.
func (c *Controller) Stats() []PoolStats {
	all := make([]PoolStats, poolCount)
	for id := range c.pools {
		p := &c.pools[id]
		all[id] = PoolStats{Name: poolNames[id], Capacity: p.capacity, Held: p.held, Waiting: p.waiting.Len(),
			Waits: p.waits, Refusals: p.refusals, Stalls: p.stalls}
	}
	return all
}
