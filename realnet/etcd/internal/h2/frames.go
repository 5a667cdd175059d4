package h2

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// This file filters the frames (RFC 9113) between the socket and gRPC. conn.Read keeps the DATA frames
// from the client and passes the other frames on. conn.Write adds window updates to the frames that
// gRPC writes, and observes them to learn when a response has left.

// Frame types and flags.
const (
	dataFrame         = 0
	headersFrame      = 1
	resetFrame        = 3
	settingsFrame     = 4
	pingFrame         = 6
	windowUpdateFrame = 8
	continuationFrame = 9

	endStreamFlag  = 1
	ackFlag        = 1
	endHeadersFlag = 4
	paddedFlag     = 8
)

// Other constants of HTTP/2.
const (
	prefaceBytes         = 24
	frameHeaderBytes     = 9
	pingFrameBytes       = frameHeaderBytes + 8
	maxFrameBytes        = 16 << 10
	maxPaddingBytes      = 256
	defaultWindowBytes   = 65535
	initialWindowSetting = 4
)

const (
	// streamWindowBytes is the amount that a client may send on a stream before the port has
	// admitted it. A larger request costs one more round trip.
	streamWindowBytes = 8 << 10
	// connWindowBytes is the window of a connection. It is refunded on receipt, so that a stream
	// that waits does not hold up the others.
	connWindowBytes = 4 << 20
	// A connection has a read buffer of idleBufferBytes. It borrows one of bulkBufferBytes while
	// more data than that is arriving.
	idleBufferBytes = 2 << 10
	bulkBufferBytes = 32 << 10
	// pingAckDelay is how long the acknowledgement of a PING waits for a response with which it can
	// share a write.
	pingAckDelay = 10 * time.Millisecond
)

var bulkBuffers = sync.Pool{New: func() any { return new([bulkBufferBytes]byte) }}

var (
	errBadFrame    = errors.New("the client sent an invalid HTTP/2 frame")
	errOverflow    = errors.New("the client exceeded the flow control window of a stream")
	errInterrupted = errors.New("the read was interrupted")
)

type frameHeader struct {
	length      int
	kind, flags byte
	stream      uint32
}

func (h frameHeader) appendTo(b []byte) []byte {
	b = append(b, byte(h.length>>16), byte(h.length>>8), byte(h.length), h.kind, h.flags)
	return binary.BigEndian.AppendUint32(b, h.stream)
}

func (h frameHeader) has(flag byte) bool { return h.flags&flag != 0 }

// continues reports whether the next frame must be a CONTINUATION.
func (h frameHeader) continues() bool {
	return (h.kind == headersFrame || h.kind == continuationFrame) && !h.has(endHeadersFlag)
}

func appendWindowUpdate(b []byte, stream uint32, increment int) []byte {
	b = frameHeader{length: 4, kind: windowUpdateFrame, stream: stream}.appendTo(b)
	return binary.BigEndian.AppendUint32(b, uint32(increment))
}

// appendInitialWindows appends the frames that set the windows of a new connection. gRPC does not
// interfere with them (TestGRPC_LeavesTheReceiveWindowsAlone).
func appendInitialWindows(b []byte) []byte {
	b = frameHeader{length: 6, kind: settingsFrame}.appendTo(b)
	b = binary.BigEndian.AppendUint16(b, initialWindowSetting)
	b = binary.BigEndian.AppendUint32(b, streamWindowBytes)
	return appendWindowUpdate(b, 0, connWindowBytes-defaultWindowBytes)
}

// headerParser assembles frame headers from bytes that arrive in arbitrary pieces.
type headerParser struct {
	frame  frameHeader // the last complete header
	bytes  [frameHeaderBytes]byte
	filled int
}

// parse consumes up to one header from b, and reports whether the header is complete.
func (p *headerParser) parse(b []byte) (n int, complete bool) {
	n = copy(p.bytes[p.filled:], b)
	p.filled += n
	if p.filled < frameHeaderBytes {
		return n, false
	}
	p.filled = 0
	h := p.bytes[:]
	p.frame = frameHeader{length: int(binary.BigEndian.Uint32(h) >> 8), kind: h[3], flags: h[4], stream: binary.BigEndian.Uint32(h[5:]) &^ (1 << 31)}
	return n, true
}

// frameReader is the receiving side of a connection. Only gRPC's reading goroutine uses it.
type frameReader struct {
	headerParser
	unread   []byte // bytes from the socket that have not been parsed
	idle     [idleBufferBytes]byte
	bulk     *[bulkBufferBytes]byte
	inBulk   bool   // whether the last read from the socket returned at least idleBufferBytes
	composed []byte // bytes that gRPC reads next, stored in scratch
	scratch  [frameHeaderBytes + 4]byte

	passing  int     // bytes that remain to be forwarded to gRPC
	taking   int     // bytes of the current frame that remain, if gRPC does not get it
	padding  int     // how many of those are padding, or -1 if the next byte is the length of the padding
	target   *stream // receives the payload of the current frame, or nil to discard it
	received int64   // total length of all DATA frames
	refunded int64   // part of received for which the connection's window has been opened again

	lastStream      uint32 // stream of the last HEADERS frame
	endsWithHeaders bool   // whether that frame ended its stream
}

// Read implements net.Conn. It never returns bytes of more than one frame, so the frame that gRPC
// is handling is always c.reader.frame (TestGRPC_HandlesEachFrameBeforeItReadsTheNext).
func (c *conn) Read(b []byte) (int, error) {
	r := &c.reader
	for {
		switch {
		case len(r.composed) > 0:
			n := copy(b, r.composed)
			r.composed = r.composed[n:]
			return n, nil
		case c.interrupted.Load() && r.passing == 0 && !r.frame.continues():
			c.composeReset()
		case len(r.unread) == 0:
			if err := c.fill(); err != nil && err != errInterrupted {
				return 0, err
			}
		case r.passing > 0:
			n := copy(b, r.unread[:min(r.passing, len(r.unread))])
			r.passing -= n
			r.unread = r.unread[n:]
			return n, nil
		default:
			if err := c.parse(); err != nil {
				c.server.cfg.Warnings.Warn("closing a connection that violates the protocol",
					"client", c.client.Name(), "reason", err)
				return 0, err
			}
			if len(r.composed) > 0 && r.frame.kind == headersFrame && c.client.AwaitTurn() != nil {
				return 0, net.ErrClosed
			}
		}
	}
}

// fill reads from the socket.
func (c *conn) fill() error {
	r := &c.reader
	buffer := r.idle[:]
	if r.inBulk {
		if r.bulk == nil {
			r.bulk = bulkBuffers.Get().(*[bulkBufferBytes]byte)
		}
		buffer = r.bulk[:]
	} else if r.bulk != nil {
		bulkBuffers.Put(r.bulk)
		r.bulk = nil
	}
	r.unread = nil
	n, err := c.Conn.Read(buffer)
	r.unread = buffer[:n]
	r.inBulk = n >= idleBufferBytes
	switch {
	case n > 0:
		return nil // an error occurs again with the next read
	case errors.Is(err, os.ErrDeadlineExceeded) && c.interrupted.Load():
		_ = c.Conn.SetReadDeadline(time.Time{}) // if the socket is closed, the next read fails
		return errInterrupted
	case err == nil:
		return io.ErrNoProgress
	default:
		return err
	}
}

// parse consumes unread bytes that belong to a frame header or to a frame that gRPC does not get.
func (c *conn) parse() error {
	r := &c.reader
	if r.taking > 0 {
		return c.takePayload()
	}
	inHeaders := r.frame.continues()
	n, complete := r.headerParser.parse(r.unread)
	r.unread = r.unread[n:]
	switch h := r.frame; {
	case !complete:
	case h.kind == dataFrame:
		if inHeaders || h.stream == 0 || h.length > maxFrameBytes || h.has(paddedFlag) && h.length == 0 {
			return errBadFrame
		}
		return c.beginData(h)
	case h.kind == headersFrame && h.stream <= r.lastStream || h.kind == windowUpdateFrame && h.stream > r.lastStream:
		// gRPC may reset such a stream and then still accept a call on it. The late RST_STREAM would
		// release the claims of that call while gRPC holds its responses. No other frame has this effect
		// (TestGRPC_ResetsAFutureStreamOnlyForHeadersAndWindowUpdates).
		return errBadFrame
	case h.kind == resetFrame && h.length == 4 && !inHeaders && !c.closeIfFlushed(h.stream):
		r.composed = appendReset(r.scratch[:0], h.stream)
		r.taking = h.length
		r.padding = 0
		r.target = nil
	default:
		r.composed = h.appendTo(r.scratch[:0])
		r.passing = h.length
		if h.kind == headersFrame {
			r.lastStream = h.stream
			r.endsWithHeaders = h.has(endStreamFlag)
		}
	}
	return nil
}

// appendReset appends a frame that makes gRPC drop the responses of a stream and then write an
// RST_STREAM, which proves that their memory is free. An RST_STREAM from the client gives no such
// proof: while the client does not read, gRPC keeps the responses. The frame is a WINDOW_UPDATE
// without an increment, which is a stream error (RFC 9113, section 6.9). See
// TestGRPC_DropsResponsesAndResetsTheStreamAfterAnEmptyWindowUpdate.
func appendReset(b []byte, stream uint32) []byte { return appendWindowUpdate(b, stream, 0) }

// composeReset makes gRPC reset the next stream that stream.abortResponse has listed.
func (c *conn) composeReset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reader.composed = appendReset(c.reader.scratch[:0], c.aborted[0])
	c.aborted = c.aborted[1:]
	if len(c.aborted) == 0 {
		c.interrupted.Store(false)
		_ = c.Conn.SetReadDeadline(time.Time{}) // if the socket is closed, the next read fails
	}
}

func (c *conn) beginData(h frameHeader) error {
	r := &c.reader
	r.taking = h.length
	r.padding = 0
	if h.has(paddedFlag) {
		r.padding = -1
	}
	r.received += int64(h.length)

	c.mu.Lock()
	defer c.mu.Unlock()
	if due := r.received - r.refunded; due >= connWindowBytes/4 {
		r.refunded = r.received
		c.openWindowLocked(0, int(due))
	}
	r.target = c.streams[h.stream]
	if r.target == nil || r.target.ended {
		r.target = nil
		return nil
	}
	// A client that has not yet seen our settings assumes the default window for its streams. The
	// default window of the connection limits the total that it can send in that time.
	if h.length > max(r.target.window, 0) && r.received > defaultWindowBytes {
		return errOverflow
	}
	if h.length == 0 {
		c.endDataLocked()
	}
	if h.has(endStreamFlag) {
		// gRPC must know that the request has ended, or it resets the stream after the response
		// (TestGRPC_TakesAnEmptyDataFrameAsTheEndOfTheRequests).
		r.composed = frameHeader{kind: dataFrame, flags: endStreamFlag, stream: h.stream}.appendTo(r.scratch[:0])
	}
	return nil
}

func (c *conn) takePayload() error {
	r := &c.reader
	taken := r.unread[:min(r.taking, len(r.unread))]
	r.unread = r.unread[len(taken):]
	payload := taken
	left := r.taking
	r.taking -= len(taken)
	if r.padding < 0 {
		r.padding = int(payload[0])
		payload = payload[1:]
		left--
		if r.padding > left {
			return errBadFrame
		}
	}
	if r.target == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	r.target.window -= len(taken)
	r.target.deliverLocked(payload[:min(len(payload), max(left-r.padding, 0))])
	if r.taking == 0 {
		c.endDataLocked()
	}
	return nil
}

func (c *conn) endDataLocked() {
	r := &c.reader
	switch {
	case r.frame.has(endStreamFlag):
		r.target.endRequestsLocked()
	case r.frame.has(paddedFlag):
		r.target.refillWindowLocked()
	}
	r.target = nil
}

// frameWriter is the sending side of a connection.
type frameWriter struct {
	writing guard.IOMutex // held while writing to the socket, and acquired before conn.mu
	// heldAck is the acknowledgement of a PING that has not been sent, and ackTimer sends it after
	// pingAckDelay. Both are guarded by writing.
	heldAck  []byte
	ackTimer *time.Timer

	// The remaining fields are guarded by conn.mu. The position in the frames changes only while
	// writing is held too.
	headerParser
	left       int            // bytes of the current frame's payload that gRPC has yet to write
	started    bool           // whether gRPC has begun its first frame
	configured bool           // whether the initial windows have been sent
	increments map[uint32]int // window updates that have not been sent, by stream
	flushing   bool           // whether a goroutine is about to send them
}

// betweenFrames reports whether a frame can be inserted at the current position.
func (w *frameWriter) betweenFrames() bool {
	return w.started && w.left == 0 && w.filled == 0 && !w.frame.continues()
}

// Write implements net.Conn. It inserts the pending window updates at the first frame boundary, and
// appends a held acknowledgement if b ends at a frame boundary.
func (c *conn) Write(b []byte) (int, error) {
	w := &c.writer
	w.writing.Lock()
	defer w.writing.Unlock()
	if c.holdPingAck(b) {
		return len(b), nil
	}
	at, inserted := c.observe(b)
	var ack []byte
	if len(w.heldAck) > 0 && w.betweenFrames() {
		ack = w.heldAck
		w.heldAck = w.heldAck[:0]
		w.ackTimer.Stop()
	}
	if err := c.writeParts(b[:at], inserted, b[at:], ack); err != nil {
		c.client.Evict()
		return 0, err
	}
	return len(b), nil
}

// holdPingAck keeps b for the next write if it consists of the acknowledgement of a PING. It holds
// at most one such frame. The caller must hold frameWriter.writing.
//
// gRPC clients send a PING whenever a response arrives, to measure the bandwidth. Acknowledging it at
// once would cost both sides up to one more system call for each call. The delay also makes the
// client send fewer PINGs. See TestGRPC_WritesALonePingAcknowledgementInOneWrite.
func (c *conn) holdPingAck(b []byte) bool {
	w := &c.writer
	if len(b) != pingFrameBytes || b[3] != pingFrame || b[4] != ackFlag || len(w.heldAck) > 0 || !w.betweenFrames() {
		return false
	}
	w.heldAck = append(w.heldAck, b...)
	if w.ackTimer == nil {
		w.ackTimer = time.AfterFunc(pingAckDelay, c.flush)
	} else {
		w.ackTimer.Reset(pingAckDelay)
	}
	return true
}

// flush sends the frames that wait for the next write.
func (c *conn) flush() { _, _ = c.Write(nil) } // an error closes the connection

// writeParts writes the concatenation of parts, with one system call if it fits in a bulk buffer.
func (c *conn) writeParts(parts ...[]byte) error {
	total, longest := 0, 0
	for _, part := range parts {
		total += len(part)
		longest = max(longest, len(part))
	}
	if longest < total && total <= bulkBufferBytes {
		buffer := bulkBuffers.Get().(*[bulkBufferBytes]byte)
		defer bulkBuffers.Put(buffer)
		joined := buffer[:0]
		for _, part := range parts {
			joined = append(joined, part...)
		}
		_, err := c.Conn.Write(joined)
		return err
	}
	for _, part := range parts {
		if len(part) == 0 {
			continue
		}
		if _, err := c.Conn.Write(part); err != nil {
			return err
		}
	}
	return nil
}

// observe records that b is being written. It returns the frames to insert and their position.
func (c *conn) observe(b []byte) (at int, inserted []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	w := &c.writer
	w.flushing = false
	for done := 0; ; {
		if (!w.configured || len(w.increments) > 0) && w.betweenFrames() {
			at = done
			inserted = w.takeWindowUpdates()
		}
		if done == len(b) {
			return at, inserted
		}
		done += c.observeFrameLocked(b[done:])
	}
}

func (w *frameWriter) takeWindowUpdates() (frames []byte) {
	if !w.configured {
		w.configured = true
		frames = appendInitialWindows(frames)
	}
	for stream, increment := range w.increments { // order does not matter
		frames = appendWindowUpdate(frames, stream, increment)
	}
	w.increments = nil
	return frames
}

// observeFrameLocked consumes a header or a payload from the start of b, and returns its length. It
// closes a stream at its last frame (TestGRPC_EndsEveryAdmittedStreamWithTrailersOrAReset).
func (c *conn) observeFrameLocked(b []byte) int {
	w := &c.writer
	if w.left > 0 {
		n := min(w.left, len(b))
		w.left -= n
		if st := c.streams[w.frame.stream]; st != nil && w.frame.kind == dataFrame {
			st.wroteLocked(n)
		}
		return n
	}
	n, complete := w.parse(b)
	if !complete {
		return n
	}
	h := w.frame
	w.left = h.length
	w.started = true
	if st := c.streams[h.stream]; st != nil && (h.kind == resetFrame || h.kind == headersFrame && h.has(endStreamFlag)) {
		st.closeLocked()
	}
	return n
}

// openWindowLocked sends a window update without blocking. Stream 0 is the connection.
func (c *conn) openWindowLocked(stream uint32, increment int) {
	w := &c.writer
	if w.increments == nil {
		w.increments = map[uint32]int{}
	}
	w.increments[stream] += increment
	if !w.flushing {
		w.flushing = true
		// If gRPC has written only part of a frame, its next write takes the update along
		// (TestGRPC_NeverPausesInTheMiddleOfAFrame).
		go c.flush()
	}
}
