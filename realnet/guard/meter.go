package guard

import (
	"context"
	"errors"
	"runtime"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/core/rare"
)

// Meter charges the work and the memory of one read to its client. See Account.Read. It is not safe
// for concurrent use.
type Meter struct {
	// Working, if the attempt sets it, accumulates the time for which a scan holds a processor.
	Working   *time.Duration
	turnBegan core.Time // time at which the latest wait for a processor ended
	ctx       context.Context
	account   *Account
	err       error // non-nil if the attempt must stop

	free     int64  // bytes that need no claim
	bytes    int64  // size of the result so far
	reserved int64  // size of memory
	memory   *Claim // nil until the result exceeds free

	work    int64 // total work of this attempt
	charged int64 // part of work that has been charged
	// needs is the kind of scan that the read is known to be. It is 0, admission.ShortScans or
	// admission.LongScans.
	needs           admission.Resource
	scan, processor *Claim // nil until the read becomes a scan
}

// These errors end an attempt that is then repeated.
var (
	errNeedsMemory = errors.New("the read must wait for memory")
	errNeedsTurn   = errors.New("the read must wait for its turn")
)

// maxGrowthBytes limits how much more memory than it needs a growing read reserves.
const maxGrowthBytes = 4 << 20

// Read runs a read whose cost is not known in advance, and returns the claim for the memory of its
// result. The caller must release the claim when the response has been sent. The claim is nil if
// the result is no larger than free bytes, which the port must then bound by other means.
//
// attempt evaluates the read and reports its progress to the Meter. If the Meter returns false,
// attempt must drop its partial result, release its view of the store and return. Read then waits
// for the missing resource and calls attempt again. Only the first call may block, for example to
// obtain a read index.
//
// The error is admission.ErrTooLarge, admission.ErrRestricted or ctx.Err().
func (a *Account) Read(ctx context.Context, free int64, attempt func(*Meter)) (*Claim, error) {
	m := &Meter{ctx: ctx, account: a, free: free}
	for m.err = ctx.Err(); m.err == nil; m.err = m.prepareRetry() {
		attempt(m)
		m.endScan()
		if m.err == nil {
			return m.finish(), nil
		}
	}
	m.endScan()
	m.memory.Release()
	return nil, m.err
}

// finish gives back the memory that the result does not need.
func (m *Meter) finish() *Claim {
	if isMedium(m.bytes) {
		m.account.lastMedium.Store(m.bytes)
	}
	if m.reserved > max(m.bytes, admission.AllowanceBytes) {
		m.memory.Resize(m.bytes)
	}
	return m.memory
}

func isMedium(bytes int64) bool {
	return bytes > admission.SmallBytes && bytes <= admission.MediumBytes
}

// expected returns the size that a result is likely to reach, given its present size. Connections
// tend to repeat their reads. Reserving their usual size at once avoids a late failure, whose wasted
// work would count against the client's share.
func (m *Meter) expected(bytes int64) int64 {
	if !isMedium(bytes) {
		return bytes
	}
	return max(bytes, m.account.lastMedium.Load())
}

// prepareRetry waits for the resources that the last attempt lacked. It returns the error of that
// attempt if repeating it would not help.
func (m *Meter) prepareRetry() error {
	if m.err != errNeedsMemory && m.err != errNeedsTurn {
		return m.err
	}
	lacked := m.bytes
	m.bytes = 0
	m.work = 0
	m.charged = 0
	if m.err == errNeedsMemory || m.reserved <= admission.SmallBytes {
		m.memory.Release()
		m.reserved = 0
	}
	if m.err == errNeedsMemory {
		size := m.account.gate.controller.RetrySize(lacked) // it reads only capacities, so no lock is needed
		size = max(size, m.expected(lacked))
		if err := m.memory.Acquire(m.ctx, size); err != nil {
			return err
		}
		m.reserved = size
	}
	if m.needs == 0 {
		return m.ctx.Err()
	}
	m.scan = m.account.NewClaim(m.needs)
	if err := m.scan.Acquire(m.ctx, 1); err != nil {
		return err
	}
	return m.acquireProcessor()
}

func (m *Meter) acquireProcessor() error {
	class := admission.Small
	if m.needs == admission.LongScans {
		class = admission.Large
	}
	m.processor = m.account.newClaim(admission.Processors, class)
	return m.beginTurn(m.processor.Acquire(m.ctx, 1))
}

// beginTurn returns err, which is the result of waiting for a processor.
func (m *Meter) beginTurn(err error) error {
	m.turnBegan = m.account.gate.now()
	return err
}

func (m *Meter) endTurn() {
	if m.Working != nil {
		*m.Working += m.account.gate.now().Sub(m.turnBegan)
	}
}

// Hold records that the result is about to grow by n bytes, or has shrunk if n is negative. It
// returns false if the attempt must stop. It does not block.
func (m *Meter) Hold(n int64) bool {
	if m.err != nil {
		return false
	}
	m.bytes += n
	if m.bytes <= max(m.reserved, m.free) {
		return true
	}
	if m.memory == nil {
		m.memory = m.account.NewClaim(admission.Responses)
	}
	generous := max(m.bytes+min(m.reserved, maxGrowthBytes), m.expected(m.bytes))
	switch {
	case m.memory.Resize(generous):
		m.reserved = generous
	case m.memory.Resize(m.bytes):
		m.reserved = m.bytes
	default:
		m.err = errNeedsMemory
	}
	return m.err == nil
}

// TryHold is like Hold for memory that the read can do without. If the memory is not available at
// once, TryHold records nothing and returns false, and the attempt continues.
func (m *Meter) TryHold(n int64) bool {
	if m.err != nil {
		return false
	}
	if !m.Hold(n) {
		m.bytes -= n
		m.err = nil
		return false
	}
	return true
}

// Work records n units of work (see admission.EntryWork). It returns false if the attempt must
// stop, which includes the case that the caller has left. It may block while other reads have
// their turn.
func (m *Meter) Work(n int64) bool {
	m.work += n
	switch kind := m.scanKind(m.work); {
	case m.err != nil:
	case kind > m.needs:
		m.err = m.beginScan(kind)
	case m.work-m.charged >= m.workLimit(admission.Quantum):
		m.err = m.yield()
	}
	return m.err == nil
}

// Expect is called before a step that will do n units of work at once, such as loading a large
// value. It makes the read wait for its turn first, but charges nothing. It returns false if the
// attempt must stop.
func (m *Meter) Expect(n int64) bool {
	if kind := m.scanKind(m.work + n); m.err == nil && kind > m.needs {
		m.err = m.beginScan(kind)
	}
	return m.err == nil
}

// scanKind returns the value of Meter.needs for a read with the given work. The values ascend with the work. A single
// large step makes a scan long, because reads of huge values would otherwise take all turns of the short scans.
func (m *Meter) scanKind(work int64) admission.Resource {
	switch {
	case work > m.workLimit(admission.ShortScanWork):
		return admission.LongScans
	case work > m.workLimit(admission.FreeWork):
		return admission.ShortScans
	default:
		return 0
	}
}

// workLimit returns the argument usual, which must be a multiple of admission.FreeWork. A simulation may scale all such
// limits down.
func (m *Meter) workLimit(usual int64) int64 {
	return usual / admission.FreeWork * rare.Limit[int64](m.account.gate.Rare, rare.ScanWork, admission.FreeWork)
}

// beginScan turns the read into a scan of the given kind, or returns errNeedsTurn.
func (m *Meter) beginScan(kind admission.Resource) error {
	m.endScan()
	m.needs = kind
	m.scan = m.account.NewClaim(kind)
	if !m.scan.Resize(1) {
		return errNeedsTurn
	}
	return m.acquireProcessor()
}

// yield charges the recent work, and lets other scans and the rest of the node run.
func (m *Meter) yield() error {
	if m.scan == nil {
		panic("guard: a read yields before it has become a scan")
	}
	if err := m.ctx.Err(); err != nil {
		return err
	}
	g := m.account.gate
	m.endTurn()
	runtime.Gosched()
	g.mu.Lock()
	m.chargeLocked()
	g.controller.Yield(g.now(), &m.processor.state)
	return m.beginTurn(m.processor.unlockAndWait(m.ctx))
}

func (m *Meter) chargeLocked() {
	m.account.gate.controller.Charge(&m.scan.state, &m.processor.state, m.work-m.charged)
	m.charged = m.work
}

func (m *Meter) endScan() {
	if m.scan == nil {
		return
	}
	g := m.account.gate
	g.mu.Lock()
	defer g.unlock()
	if m.processor != nil {
		m.endTurn()
		m.chargeLocked()
		g.controller.Release(&m.processor.state)
	}
	g.controller.Release(&m.scan.state)
	m.scan = nil
	m.processor = nil
}
