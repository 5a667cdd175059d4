package guard

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Gate is the node's admission.Controller, together with the lock, the clock and the blocking calls
// that the ports need. All client ports of a node share one Gate. It is safe for concurrent use, as
// are its accounts and claims.
type Gate struct {
	// A request is logged if it takes at least SlowAfter, or if the node works on it for at least CostlyAfter. A value
	// that is not positive disables that condition. Both must be set before the first call of Open.
	SlowAfter, CostlyAfter time.Duration
	// Rare is off except in simulations. It must be set before the first call of Open too.
	Rare rare.Hook

	slowRequests *Warnings
	usage        usageTable
	warnings     *Warnings
	start        time.Time

	mu         sync.Mutex
	controller *admission.Controller
	checking   *time.Timer // non-nil while a check for stalled transfers is scheduled
	refusal    Refusal
}

// Refusal records that a request or a response did not fit in the node's memory for clients.
type Refusal struct {
	Time     time.Time
	Resource admission.Resource
}

// LastRefusal returns the most recent refusal for size. Its time is zero if there was none.
func (g *Gate) LastRefusal() Refusal {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.refusal
}

// stallCheckInterval is the time between two checks for stalled transfers.
const stallCheckInterval = time.Second

// NewGate returns a Gate with the given limits. It logs stalled transfers and refusals for size.
func NewGate(limits admission.Limits, log *slog.Logger) *Gate {
	g := &Gate{warnings: NewWarnings(log), slowRequests: NewWarnings(log), start: time.Now(),
		controller: admission.New(limits)}
	g.slowRequests.interval = slowRequestInterval
	g.usage = usageTable{start: g.start, clients: map[ClientID]*usage{}}
	return g
}

func (g *Gate) now() core.Time { return core.Time(time.Since(g.start)) }

// unlock wakes the claims that have been granted, and releases g.mu.
func (g *Gate) unlock() {
	granted := g.controller.Granted()
	for _, c := range granted {
		select {
		case c.Owner.(*Claim).granted <- struct{}{}:
		default: // the claim was granted before any caller waited for it
		}
	}
	clear(granted)
	if g.checking == nil && g.controller.Contended() {
		g.checking = time.AfterFunc(stallCheckInterval, g.endStalled)
	}
	g.mu.Unlock()
}

func (g *Gate) endStalled() {
	var ends []func()
	g.mu.Lock()
	g.checking = nil
	for _, c := range g.controller.Stalled(g.now()) {
		claim := c.Owner.(*Claim)
		end := claim.onStall
		message := Cause("ending a stalled response: the client read less than 64 KiB/s for 10 s while others waited for memory, or without a role")
		if c.Resource() == admission.Requests {
			message = "ending a stalled request: the client sent less than 64 KiB/s for 10 s while others waited for memory, or without a role"
		}
		size := c.Size()
		ends = append(ends, func() {
			g.warnings.Warn(message, "client", claim.account.Client(), "remote", claim.account.remote, "bytes", size)
			end()
		})
	}
	for _, c := range g.controller.Obstructing(g.now()) {
		account := c.Owner.(*Claim).account
		size := c.Size()
		ends = append(ends, func() {
			g.warnings.Warn("requests are waiting for memory that a slow transfer has held for more than 10 s", "client", account.Client(),
				"remote", account.remote, "bytes", size, "next", "make that client request less data at a time, or give the node more memory")
		})
	}
	g.unlock()
	for _, end := range ends {
		end()
	}
}

// MaxClaim returns the largest claim that can be granted for a resource.
func (g *Gate) MaxClaim(r admission.Resource) int64 {
	return g.controller.MaxClaim(r) // capacities never change, so no lock is needed
}

// ConnCalls returns a limit on the calls of one connection. See admission.Controller.ConnCalls.
func (g *Gate) ConnCalls(kind admission.CallKind) int64 {
	return g.controller.ConnCalls(kind) // capacities never change, so no lock is needed
}

// Stats returns the state of the resources.
func (g *Gate) Stats() []admission.PoolStats {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.controller.Stats()
}

// Account represents one connection at a Gate.
type Account struct {
	gate   *Gate
	remote string
	// hasRole reports whether the caller currently has a role. It must be cheap and must not block.
	hasRole func() bool
	conn    *admission.Conn
	closed  bool // guarded by gate.mu
	// lastMedium is the size of the latest result of medium size that Read has returned.
	lastMedium atomic.Int64

	id    ClientID
	usage atomic.Pointer[usage] // nil until the first request is recorded
}

// Open returns the account of a new connection. Its client is the user, or the remote host if user
// is command.Anonymous. While hasRole returns false, the client can hold almost nothing. hasRole is
// called for every claim and must not block.
func (g *Gate) Open(user string, remote net.Addr, hasRole func() bool) *Account {
	client := "user " + user
	client = client[:min(len(client), core.MaxClientBytes)]
	address := originName(originOf(remote))
	if user == command.Anonymous {
		client = "address " + address
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	conn := g.controller.Open(client)
	conn.Known = user != command.Anonymous || g.controller.Knows(address)
	return &Account{gate: g, remote: remote.String(), hasRole: hasRole, conn: conn,
		id: ClientID{User: user, Address: address}}
}

// Knows reports whether a node, or a user with a role, has authenticated from a host on any port.
func (g *Gate) Knows(origin netip.Prefix) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.controller.Knows(originName(origin))
}

func (g *Gate) authenticated(remote net.Addr) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.controller.Authenticated(originName(originOf(remote)))
}

// Close closes the account. It does not release the account's claims. Further calls do nothing.
func (a *Account) Close() {
	a.gate.mu.Lock()
	defer a.gate.mu.Unlock()
	if !a.closed {
		a.closed = true
		a.gate.controller.Close(a.conn)
	}
}

// Client returns the name of the client, such as "user alice" or "address 192.0.2.1".
func (a *Account) Client() string { return a.conn.Client() }

// ID returns a number that identifies the connection on this node.
func (a *Account) ID() uint64 { return a.conn.ID() }

// lock acquires the Gate's lock for a call that may make a claim grow.
func (a *Account) lock() {
	restricted := !a.hasRole()
	a.gate.mu.Lock()
	a.conn.Restricted = restricted
}

// Claim is an amount of a resource that an Account holds. Release, BeginTransfer, EndTransfer and
// Moved do nothing for a nil Claim.
type Claim struct {
	account *Account
	// The fields below are guarded by the Gate's lock.
	state   admission.Claim
	granted chan struct{} // created by the first wait, with capacity 1
	onStall func()
}

// NewClaim returns an empty claim, which holds nothing.
func (a *Account) NewClaim(r admission.Resource) *Claim { return a.newClaim(r, admission.Small) }

func (a *Account) newClaim(r admission.Resource, class admission.Class) *Claim {
	c := &Claim{account: a, state: a.conn.NewClaim(r, class)}
	c.state.Owner = c
	return c
}

// Acquire waits until an empty claim has the given size. It returns admission.ErrTooLarge,
// admission.ErrRestricted or ctx.Err() if it fails, and the claim is then still empty. The caller
// must follow the order of resources that package admission describes, and must end the wait
// through ctx instead of calling Release concurrently.
//
// If ctx has a deadline, the wait ends after admission.MaxWait, so that the client still receives the refusal.
func (c *Claim) Acquire(ctx context.Context, size int64) error {
	g := c.account.gate
	c.account.lock()
	if err := g.controller.Acquire(g.now(), &c.state, size); err != nil {
		g.unlock()
		return c.refused(err, size)
	}
	if deadline, some := ctx.Deadline(); some && c.state.Waiting() {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, admission.MaxWait(time.Until(deadline)))
		defer cancel()
	}
	return c.unlockAndWait(ctx)
}

// refused records and logs a refusal for size, and returns err. The Gate's lock must not be held.
func (c *Claim) refused(err error, size int64) error {
	if err == admission.ErrTooLarge {
		g := c.account.gate
		g.mu.Lock()
		g.refusal = Refusal{time.Now(), c.state.Resource()}
		g.mu.Unlock()
		g.warnings.Warn("refused a request or response that does not fit in this node's memory for clients", "client", c.account.Client(),
			"bytes_at_least", size, "limit", g.MaxClaim(c.state.Resource()), "next", "give the node more memory, or request less data at a time")
	}
	return err
}

func (c *Claim) unlockAndWait(ctx context.Context) error {
	g := c.account.gate
	if !c.state.Waiting() {
		g.unlock()
		return nil
	}
	granted := make(chan struct{}, 1)
	c.granted = granted
	g.unlock()
	select {
	case <-granted:
		return nil
	case <-ctx.Done():
		c.Release()
		return ctx.Err()
	}
}

// Resize changes the size of the claim without waiting, and reports whether it succeeded. Shrinking always
// succeeds. Resize also acquires the resources that have no queue, such as admission.Windows.
func (c *Claim) Resize(size int64) bool {
	c.account.lock()
	defer c.account.gate.unlock()
	return c.account.gate.controller.Resize(&c.state, size)
}

// Split moves up to size from the claim to a new claim, which it returns. This lets several
// responses that were built together be released one by one. It returns nil for a nil Claim.
func (c *Claim) Split(size int64) *Claim {
	if c == nil {
		return nil
	}
	g := c.account.gate
	part := c.account.NewClaim(c.state.Resource())
	g.mu.Lock()
	defer g.unlock()
	g.controller.Split(&c.state, &part.state, size)
	return part
}

// Overdraw is like Resize for the response to an update. See admission.Controller.Overdraw.
func (c *Claim) Overdraw(size int64) bool {
	g := c.account.gate
	c.account.lock()
	ok := g.controller.Overdraw(&c.state, size)
	g.unlock()
	if !ok {
		g.warnings.Warn("dropped the response to an update: the memory for such responses, or the client's share of it, is in use", "client", c.account.Client(), "bytes", size)
	}
	return ok
}

// SetAside is like Overdraw, but logs nothing. See admission.Controller.SetAside.
func (c *Claim) SetAside(size int64) bool {
	c.account.lock()
	defer c.account.gate.unlock()
	return c.account.gate.controller.SetAside(&c.state, size)
}

// Size returns the amount that the claim holds.
func (c *Claim) Size() int64 {
	c.account.gate.mu.Lock()
	defer c.account.gate.mu.Unlock()
	return c.state.Size()
}

// Release empties the claim, which can then be used again. Releasing an empty claim does nothing.
func (c *Claim) Release() {
	if c == nil {
		return
	}
	g := c.account.gate
	g.mu.Lock()
	defer g.unlock()
	g.controller.Release(&c.state)
}

// BeginTransfer records that the node now waits for the client to send or read the claim's bytes.
// If the transfer stalls while others wait for its memory, the Gate logs this and calls end on
// another goroutine. end must not block, and must cause the claim to be released.
func (c *Claim) BeginTransfer(end func()) {
	if c == nil {
		return
	}
	g := c.account.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	c.onStall = end
	g.controller.BeginTransfer(g.now(), &c.state)
}

// EndTransfer records that the claim no longer depends on the client. Release implies it.
func (c *Claim) EndTransfer() {
	if c == nil {
		return
	}
	g := c.account.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	g.controller.EndTransfer(&c.state)
}

// Moved records that n bytes of the transfer have crossed the connection.
func (c *Claim) Moved(n int) {
	if c == nil {
		return
	}
	g := c.account.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	g.controller.Moved(g.now(), &c.state, int64(n))
}

// Writer returns a writer that writes to w and reports its progress to Moved. c may be nil.
func (c *Claim) Writer(w io.Writer) io.Writer { return transferWriter{w: w, claim: c} }

// progressBytes is the number of bytes after which a transferWriter reports its progress.
const progressBytes = 32 << 10

type transferWriter struct {
	w     io.Writer
	claim *Claim
}

// Write implements io.Writer.
func (t transferWriter) Write(b []byte) (written int, err error) {
	for piece := range slices.Chunk(b, progressBytes) {
		n, err := t.w.Write(piece)
		written += n
		t.claim.Moved(n)
		if err != nil {
			return written, err
		}
	}
	return written, nil
}
