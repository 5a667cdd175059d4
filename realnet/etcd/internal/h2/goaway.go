package h2

import (
	"errors"
	"io"
	"time"

	"golang.org/x/net/http2"

	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// This file ends a connection so that the client learns the outcome of each request (RFC 9113, section 6.8).
//
//	client                                  server
//	        <-- GOAWAY without a stream --  the node begins to stop
//	        <-- PING ---------------------
//	        --- requests in flight ------>  are served
//	        --- acknowledgement --------->
//	        <-- GOAWAY with last stream --  later requests are refused, and the client may repeat them elsewhere
//	        <-- responses, end of output -
//
// After a violation of the protocol, the server drops its responses and sends only the second GOAWAY.

const (
	// drainPing is the payload of the only PING that the server sends.
	drainPing = "draining"
	// drainPingTime limits the wait for the acknowledgement of that PING. Some clients do not read from an
	// idle connection.
	drainPingTime = time.Second
	// lingerTime limits how long input is discarded after the last output. Closing a socket that has unread input
	// resets the connection, and the client might then not receive that output.
	lingerTime = time.Second
)

// beginDrain asks the client to begin no more requests. Those that are already in flight are still served.
func (c *conn) beginDrain() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.refusing {
		return
	}
	w := &c.writer
	w.send(http2.FrameGoAway, 0, maxStreamID, uint32(http2.ErrCodeNo))
	w.control = append(appendFrameHeader(w.control, len(drainPing), http2.FramePing, 0, 0), drainPing...)
	time.AfterFunc(drainPingTime, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.refuseStreamsLocked(http2.ErrCodeNo)
	})
}

// refuseStreamsLocked reports the last stream that the server may have processed, and refuses all later ones.
func (c *conn) refuseStreamsLocked(code http2.ErrCode) {
	if !c.refusing {
		c.refusing = true
		c.writer.send(http2.FrameGoAway, 0, c.lastStream, uint32(code))
	}
}

// finished reports whether the server has taken the last frame that it needs to write.
func (c *conn) finished() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.refusing && !c.opening && len(c.streams) == 0 && len(c.writer.control) == 0
}

// endOutput must be called once the last frame has been written. The reader ends when the client has closed its side
// too, or after lingerTime.
func (c *conn) endOutput() {
	_ = guard.CloseWrite(c.socket)                           // fails only if the client has already left
	_ = c.socket.SetReadDeadline(time.Now().Add(lingerTime)) // any error also makes the read fail
}

// violationOf returns the code for an error of readFrames that is the client's fault.
func violationOf(err error) (code http2.ErrCode, violates bool) {
	if errors.Is(err, http2.ErrFrameTooLarge) {
		return http2.ErrCodeFrameSize, true
	}
	violation, violates := errors.AsType[http2.ConnectionError](err)
	return http2.ErrCode(violation), violates
}

// reportViolation ends all streams, and returns when the client has had the time to receive the reason.
func (c *conn) reportViolation(code http2.ErrCode) {
	c.mu.Lock()
	c.refuseStreamsLocked(code)
	c.closeStreamsLocked()
	c.mu.Unlock()
	_ = c.socket.SetReadDeadline(time.Now().Add(lingerTime)) // any error also makes the read fail
	_, _ = io.CopyN(io.Discard, c.socket, minWindowBytes)    // the connection is closed in any case
}
