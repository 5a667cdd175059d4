package h2

import (
	"slices"
	"time"

	"golang.org/x/net/http2"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// This file decides how much a client may send before its requests have been admitted.
//
// Each stream may hold narrowWindowBytes of such input, which the limit on streams accounts for. A larger request
// would need a second round trip to open its window, so streams normally begin with wideWindowBytes instead.
// Thousands of wide streams could hold too much memory, although the window of their connection limits the total.
// The connection therefore pays for its own window and for the excess that its streams hold:
//
//	      the Gate refuses the claim, or memory is short
//	wide ------------------------------------------------> narrow
//	     <------------------------------------------------
//	      the client is active, and the Gate grants the claim
//
// A narrow connection is slower, but its requests neither fail nor wait for each other. The window of the connection
// is refunded on receipt in both states, so that a stream that waits does not hold up the others. The Gate grants
// no claim to a caller without a role.

const (
	narrowWindowBytes = 8 << 10
	// wideWindowBytes is enough for a value of 64 KiB and its key.
	wideWindowBytes = 68 << 10
	// minWindowBytes and maxWindowBytes bound the size to which the window of a connection is refunded.
	minWindowBytes = 72 << 10
	maxWindowBytes = 4 << 20
	// framesPerCall is the number of frames by which the window of a connection grows for each additional short
	// call. This margin also covers the calls that are still in transit.
	framesPerCall = 16
	// claimUnitBytes is the multiple to which a claim is rounded up, so that most small frames do not change it.
	claimUnitBytes = 8 << 10
	// Every reclaimPeriod, a connection releases its claim, unless the Gate could grant it another
	// spareBytes.
	reclaimPeriod = 10 * time.Second
	spareBytes    = 1 << 20
	// lateInputTime is how long a narrow connection keeps its claim after the client's acknowledgement. Go's net/http
	// reserves a part of the window before it writes a frame, and may write the acknowledgement in between.
	lateInputTime = 2 * time.Second
)

// receiveWindow is the state of flow control for the client's input. It is guarded by conn.mu.
//
// While the connection is wide, excess + open <= paid.
type receiveWindow struct {
	open           int // amount that the client may still send on the connection
	perStream      int // initial window of a stream: narrowWindowBytes or wideWindowBytes
	unacknowledged int // number of our SETTINGS frames that the client has not acknowledged
	excess         int // sum of stream.excess
	shortCalls     int // number of streams with at most one response

	claim   *guard.Claim // for admission.Windows
	paid    int          // size of claim
	reclaim *time.Timer  // non-nil while a call of reclaimWindow is scheduled
}

// sendFirstFrames queues the frames with which the server begins a connection.
func (c *conn) sendFirstFrames() {
	c.mu.Lock()
	defer c.mu.Unlock()
	in := &c.input
	*in = receiveWindow{open: minWindowBytes, perStream: narrowWindowBytes, unacknowledged: 1}
	if c.payLocked(in.open) {
		in.perStream = wideWindowBytes
	}
	c.writer.sendSettings(
		http2.Setting{ID: http2.SettingMaxConcurrentStreams, Val: c.server.cfg.MaxStreams},
		http2.Setting{ID: http2.SettingMaxHeaderListSize, Val: transport.MaxHeaderBytes},
		http2.Setting{ID: http2.SettingInitialWindowSize, Val: uint32(in.perStream)})
	c.writer.send(http2.FrameWindowUpdate, 0, minWindowBytes-defaultWindowBytes)
}

// chargeDataLocked subtracts a DATA frame of n bytes from the window of the connection, and refunds it if the client
// could need that. st is nil if the frame is ignored.
func (c *conn) chargeDataLocked(st *stream, n int) error {
	in := &c.input
	in.open -= n
	if in.open < 0 {
		return errOverflow
	}
	needed := wideWindowBytes
	if st != nil {
		needed += st.missingLocked() + st.expected
	}
	target := needed + minWindowBytes - wideWindowBytes + max(in.shortCalls-1, 0)*framesPerCall*n
	open := in.open
	if open < min(needed, maxWindowBytes/2) || open < min(target, maxWindowBytes)/2 {
		open = target
	}
	c.setWindowLocked(open)
	// A client that has not yet seen our settings assumes the default window for its streams. The default window
	// of the connection limits the total that it can send in that time.
	if in.excess > in.paid+defaultWindowBytes {
		return errOverflow
	}
	return nil
}

// setWindowLocked raises the window of the connection to the size in the argument open. It then selects wide or
// narrow windows for the streams, depending on the memory that the connection can claim.
func (c *conn) setWindowLocked(open int) {
	in := &c.input
	increment := min(open, maxWindowBytes) - in.open
	in.open += increment
	// Waiting for the acknowledgement allows at most one change per round trip.
	mayBeWide := in.perStream == wideWindowBytes || in.unacknowledged == 0
	if mayBeWide && c.payLocked(in.excess+in.open) {
		c.setStreamWindowsLocked(wideWindowBytes)
	} else {
		c.setStreamWindowsLocked(narrowWindowBytes)
	}
	// The client must learn of narrow windows before it can use an increment that has not been paid for.
	if increment > 0 {
		c.writer.send(http2.FrameWindowUpdate, 0, uint32(increment))
	}
}

// payLocked tries to resize the claim so that it covers the given amount of input, and reports whether it does.
func (c *conn) payLocked(input int) bool {
	in := &c.input
	size := (input + claimUnitBytes - 1) / claimUnitBytes * claimUnitBytes
	if size == in.paid {
		return true
	}
	if in.paid == 0 {
		in.claim = c.client.Account().NewClaim(admission.Windows)
	}
	if !in.claim.Resize(int64(size)) {
		return false
	}
	in.paid = size
	if in.reclaim == nil {
		in.reclaim = time.AfterFunc(reclaimPeriod, c.reclaimWindow)
	}
	return true
}

// reclaimWindow makes a connection narrow if memory is short, and shrinks the claim of a connection that is already
// narrow. HTTP/2 cannot take back the window of a connection, so a client that has become idle would otherwise keep its
// claim forever.
func (c *conn) reclaimWindow() {
	c.mu.Lock()
	defer c.mu.Unlock()
	in := &c.input
	if in.paid == 0 {
		in.reclaim = nil
		return
	}
	in.reclaim.Reset(reclaimPeriod)
	switch {
	case in.unacknowledged > 0 && in.perStream == narrowWindowBytes: // input for the wide windows may be on its way
	case in.perStream == narrowWindowBytes:
		c.payLocked(min(in.excess, in.paid))
	case in.claim.Resize(int64(in.paid + spareBytes)):
		in.claim.Resize(int64(in.paid))
	default:
		c.setStreamWindowsLocked(narrowWindowBytes)
	}
}

func (c *conn) setStreamWindowsLocked(size int) {
	in := &c.input
	if size == in.perStream {
		return
	}
	in.perStream = size
	in.unacknowledged++
	c.writer.sendSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: uint32(size)})
	for _, st := range c.streams { // order does not matter
		st.refillWindowLocked() // the setting also changes the windows of open streams
	}
}

// settingsAcknowledgedLocked records that the client has applied our oldest unacknowledged SETTINGS frame.
func (c *conn) settingsAcknowledgedLocked() {
	in := &c.input
	in.unacknowledged = max(in.unacknowledged-1, 0)
	if in.perStream == narrowWindowBytes && in.reclaim != nil {
		in.reclaim.Reset(lateInputTime)
	}
}

// setEarlyLocked replaces st.early and accounts for its memory. The remainder of a large buffer keeps the whole
// buffer alive, so the excess falls only when that remainder is small enough to be copied. The claim of an HTTP
// handler pays for the part of the body that it expects.
func (st *stream) setEarlyLocked(early []byte) {
	excess := max(len(early)-narrowWindowBytes-st.expected, st.excess)
	switch {
	case len(early) == 0:
		early = nil // an idle stream keeps no buffer
		excess = 0
	case len(early) <= narrowWindowBytes && excess > 0:
		early = slices.Clone(early)
		excess = 0
	}
	c := st.conn
	change := excess - st.excess
	c.input.excess += change
	st.early = early
	st.excess = excess
	if change < 0 && c.input.perStream == wideWindowBytes {
		c.payLocked(c.input.excess + c.input.open)
	}
}

// expectLocked lets the client send the rest of a request that has just been admitted.
func (st *stream) expectLocked() {
	st.refillWindowLocked()
	st.conn.setWindowLocked(st.conn.input.open + st.missingLocked() + st.expected)
}

// refillWindowLocked lets the client send the rest of the admitted request, and narrowWindowBytes
// beyond it. It omits updates that the client does not need yet.
func (st *stream) refillWindowLocked() {
	window := st.conn.input.perStream + st.granted
	missing := st.missingLocked() + st.expected
	if st.ended || st.discarding || missing > 0 && window >= missing+maxPaddingBytes {
		return
	}
	if increment := missing + narrowWindowBytes - len(st.early) - window; increment >= narrowWindowBytes/4 {
		st.granted += increment
		st.conn.writer.send(http2.FrameWindowUpdate, st.id, uint32(increment))
	}
}
