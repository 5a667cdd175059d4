package h2

import (
	"bytes"
	"container/list"
	"encoding/binary"
	"runtime"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

const (
	// maxControlBytes is the size of frameWriter.control above which the reader pauses.
	maxControlBytes = 4 << 10
	// A write of less than smallWriteBytes first lets other handlers add their responses.
	smallWriteBytes = 1 << 10
	// batchBytes is the part of a write buffer that data may fill. The rest is for the frames that end a stream.
	batchBytes = bulkBufferBytes - 128
	// pingAckDelay is how long the acknowledgement of a PING waits for a response with which it can
	// share a write.
	pingAckDelay = 10 * time.Millisecond
	// resumeDelay is how long blocked streams wait after the client has raised its initial window. Without the
	// delay, every SETTINGS frame of 15 bytes could cost a visit to thousands of streams.
	resumeDelay = 10 * time.Millisecond
)

// frameWriter is the sending side of a connection. It is guarded by conn.mu.
type frameWriter struct {
	control  []byte // encoded frames, which are written before any others
	wake     signal // raised when there may be something to write
	drained  signal // raised when control has been emptied
	ackTimer *time.Timer

	// A stream that can write is in one of these queues. Only those in withData need the connection's window.
	withData, withoutData list.List
	window                int64 // amount that the client accepts on the connection
	initialWindow         int64 // amount that the client accepts on a new stream
	resumeDue             bool  // whether a timer will call resumeStreams

	// encoder writes to block. Headers must be sent in the order in which they are encoded.
	encoder *hpack.Encoder
	block   bytes.Buffer
}

func (w *frameWriter) init() {
	w.wake.c = make(chan struct{}, 1)
	w.ackTimer = time.AfterFunc(pingAckDelay, w.wake.raise)
	w.window = defaultWindowBytes
	w.initialWindow = defaultWindowBytes
	w.encoder = hpack.NewEncoder(&w.block)
}

func (w *frameWriter) sendSettings(settings ...http2.Setting) {
	var frame bytes.Buffer
	_ = http2.NewFramer(&frame, nil).WriteSettings(settings...) // a buffer cannot fail
	w.control = append(w.control, frame.Bytes()...)
	w.wake.raise()
}

func appendFrameHeader(b []byte, length int, kind http2.FrameType, flags http2.Flags, stream uint32) []byte {
	b = append(b, byte(length>>16), byte(length>>8), byte(length), byte(kind), byte(flags))
	return binary.BigEndian.AppendUint32(b, stream)
}

// appendFrame appends a frame whose payload consists of integers.
func appendFrame(b []byte, kind http2.FrameType, stream uint32, payload ...uint32) []byte {
	b = appendFrameHeader(b, 4*len(payload), kind, 0, stream)
	for _, value := range payload {
		b = binary.BigEndian.AppendUint32(b, value)
	}
	return b
}

func (w *frameWriter) appendHeader(b []byte, stream uint32, h header, flags http2.Flags) []byte {
	for _, one := range h {
		_ = w.encoder.WriteField(one) // a buffer cannot fail
	}
	for kind := http2.FrameHeaders; w.block.Len() > 0; kind = http2.FrameContinuation {
		part := w.block.Next(maxFrameBytes)
		if w.block.Len() == 0 {
			flags |= http2.FlagHeadersEndHeaders
		}
		b = append(appendFrameHeader(b, len(part), kind, flags, stream), part...)
		flags = 0
	}
	return b
}

// send queues a frame whose payload consists of integers. Stream 0 is the connection.
func (w *frameWriter) send(kind http2.FrameType, stream uint32, payload ...uint32) {
	w.control = appendFrame(w.control, kind, stream, payload...)
	w.wake.raise()
}

// acknowledgePing queues the response to a PING for the next write.
//
// gRPC clients send a PING whenever a response arrives, to measure the bandwidth. Acknowledging it at
// once would cost both sides up to one more system call for each call. The delay also makes the
// client send fewer PINGs.
func (w *frameWriter) acknowledgePing(data []byte) {
	if len(w.control) == 0 { // otherwise a write is already due
		w.ackTimer.Reset(pingAckDelay)
	}
	w.control = append(appendFrameHeader(w.control, len(data), http2.FramePing, http2.FlagPingAck, 0), data...)
}

// widen adds to the connection's window.
func (w *frameWriter) widen(increment int64) {
	w.window += increment
	if w.withData.Len() > 0 {
		w.wake.raise()
	}
}

// resumeStreams schedules the streams that a larger initial window has unblocked.
func (c *conn) resumeStreams() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writer.resumeDue = false
	for _, st := range c.streams { // order does not matter
		st.wakeWriterLocked()
	}
}

// resetLocked ends a stream with an error, and drops its responses.
func (c *conn) resetLocked(id uint32, code http2.ErrCode) {
	c.writer.send(http2.FrameRSTStream, id, uint32(code))
	c.lastReset = max(c.lastReset, id)
	if st := c.streams[id]; st != nil {
		st.closeLocked()
	}
}

// writeFrames writes until the connection is closed.
func (c *conn) writeFrames() {
	ended := false // whether endOutput has been called, after which frames are dropped
	for ctx := c.client.Context(); ctx.Err() == nil; {
		<-c.writer.wake.c
		buffer := bulkBuffers.Get().(*[bulkBufferBytes]byte)
		batch := c.fill(buffer[:0])
		if len(batch) > 0 && len(batch) < smallWriteBytes {
			runtime.Gosched()
			batch = c.fill(batch)
		}
		// Closing a connection cancels its calls. The client must see a lost connection instead of their status.
		if len(batch) > 0 && ctx.Err() == nil && !ended {
			if _, err := c.socket.Write(batch); err != nil {
				c.client.Evict()
			}
		}
		bulkBuffers.Put(buffer)
		if !ended && c.finished() {
			ended = true
			c.endOutput()
		}
	}
}

// fill appends the frames for the next write. The streams take turns.
func (c *conn) fill(b []byte) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	w := &c.writer
	if len(w.control) > 0 {
		b = append(b, w.control...)
		w.control = w.control[:0]
		w.ackTimer.Stop()
		w.drained.raise()
	}
	for len(b) < batchBytes {
		next := w.withoutData.Front()
		if next == nil && w.window > 0 {
			next = w.withData.Front()
		}
		if next == nil {
			return b
		}
		b = next.Value.(*stream).appendTurnLocked(b)
	}
	w.wake.raise()
	return b
}

// sendWindowLocked returns the amount that the client accepts on the stream, which may be negative.
func (st *stream) sendWindowLocked() int64 { return st.conn.writer.initialWindow + st.credit }

// scheduleLocked moves the stream to the queue for its next frame, or out of the queues if it cannot write.
func (st *stream) scheduleLocked() {
	switch w := &st.conn.writer; {
	case st.closed:
		st.moveToLocked(nil)
	case st.header != nil || st.served && len(st.unsent) == 0:
		st.moveToLocked(&w.withoutData)
	case len(st.unsent) > 0 && st.sendWindowLocked() > 0:
		st.moveToLocked(&w.withData)
	default:
		st.moveToLocked(nil)
	}
}

func (st *stream) moveToLocked(queue *list.List) {
	if st.queue == queue {
		return
	}
	if st.queue != nil {
		st.queue.Remove(st.position)
	}
	st.queue = queue
	if queue != nil {
		st.position = queue.PushBack(st)
	}
}

// wakeWriterLocked must be called after any change that may let the stream write.
func (st *stream) wakeWriterLocked() {
	st.scheduleLocked()
	if st.queue != nil {
		st.conn.writer.wake.raise()
	}
}

// appendTurnLocked appends the stream's header or one DATA frame, and its end if that is due. A header
// takes no data with it, because new streams would then overtake those that wait for the connection's window.
func (st *stream) appendTurnLocked(b []byte) []byte {
	w := &st.conn.writer
	n := min(st.sendWindowLocked(), w.window, int64(min(st.queued, maxFrameBytes, batchBytes-len(b))))
	if st.header != nil {
		b = w.appendHeader(b, st.id, st.header, 0)
		st.header = nil
	} else if n > 0 {
		st.credit -= n
		w.window -= n
		b = st.appendDataLocked(appendFrameHeader(b, int(n), http2.FrameData, 0, st.id), int(n))
	}
	if st.served && len(st.unsent) == 0 {
		b = st.appendEndLocked(b, st.trailer)
		st.closeLocked()
	}
	st.moveToLocked(nil) // the next turn comes after those of the other streams
	st.scheduleLocked()
	return b
}

// appendDataLocked moves n bytes of the stream's responses to b, which must have the capacity.
func (st *stream) appendDataLocked(b []byte, n int) []byte {
	st.queued -= n
	for end := len(b) + n; len(b) < end; {
		response := &st.unsent[0]
		moved, _ := response.parts.Read(b[len(b):end]) // the only error is io.EOF
		b = b[:len(b)+moved]
		response.claim.Moved(moved)
		if len(response.parts) == 0 {
			response.claim.Release()
			st.unclaimed -= response.unclaimed
			*response = queuedResponse{}
			st.unsent = st.unsent[1:]
			st.writable.raise()
		}
	}
	return b
}

// appendEndLocked appends the frames that end the response. trailer may be nil.
func (st *stream) appendEndLocked(b []byte, trailer header) []byte {
	if trailer == nil {
		b = appendFrameHeader(b, 0, http2.FrameData, http2.FlagDataEndStream, st.id)
	} else {
		b = st.conn.writer.appendHeader(b, st.id, trailer, http2.FlagHeadersEndStream)
	}
	if !st.ended { // ask the client to stop sending (RFC 9113, section 8.1)
		b = appendFrame(b, http2.FrameRSTStream, st.id, uint32(http2.ErrCodeNo))
		st.conn.lastReset = max(st.conn.lastReset, st.id)
	}
	return b
}
