package h2

import (
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
)

// Constants of HTTP/2.
const (
	frameHeaderBytes   = 9
	maxFrameBytes      = 16 << 10
	maxPaddingBytes    = 256
	defaultWindowBytes = 65535
	headerTableBytes   = 4096
	maxStreamID        = 1<<31 - 1
)

const (
	// streamWindowBytes is the amount that a client may send on a stream before the port has
	// admitted it. A larger request costs one more round trip.
	streamWindowBytes = 8 << 10
	// connWindowBytes is the window of a connection. It is refunded on receipt, so that a stream
	// that waits does not hold up the others.
	connWindowBytes = 4 << 20
	// A connection has a read buffer of idleBufferBytes. It borrows one of bulkBufferBytes while
	// more data than that is arriving, and for each write.
	idleBufferBytes = 2 << 10
	bulkBufferBytes = 32 << 10
	// decodedHeaderBytes is the size up to which a header is decoded. A larger one may end the connection, which
	// other clients of a proxy share. The value covers the largest header that HAProxy forwards by default.
	decodedHeaderBytes = 2 * transport.MaxHeaderBytes
)

var bulkBuffers = sync.Pool{New: func() any { return new([bulkBufferBytes]byte) }}

const (
	errProtocol = http2.ConnectionError(http2.ErrCodeProtocol)
	errOverflow = http2.ConnectionError(http2.ErrCodeFlowControl)
)

func violatesProtocol(err error) bool {
	return errors.As(err, new(http2.ConnectionError)) || errors.Is(err, http2.ErrFrameTooLarge)
}

// frameReader is the receiving side of a connection. Only the reading goroutine uses it.
type frameReader struct {
	socket net.Conn
	unread []byte // bytes from the socket that have not been parsed
	idle   [idleBufferBytes]byte
	bulk   *[bulkBufferBytes]byte
	inBulk bool // whether the last read from the socket returned at least idleBufferBytes

	received   int64  // total length of all DATA frames
	refunded   int64  // part of received for which the connection's window has been opened again
	lastStream uint32 // highest stream that the client has begun
	opened     int    // number of requests, including those that admission has refused
}

// Read implements io.Reader.
func (r *frameReader) Read(b []byte) (int, error) {
	if len(r.unread) == 0 {
		buffer := r.nextBuffer()
		n, err := r.socket.Read(buffer)
		if n == 0 { // otherwise an error occurs again with the next read
			return 0, err
		}
		r.unread = buffer[:n]
		r.inBulk = n >= idleBufferBytes
	}
	n := copy(b, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}

func (r *frameReader) nextBuffer() []byte {
	r.unread = nil
	if r.inBulk {
		if r.bulk == nil {
			r.bulk = bulkBuffers.Get().(*[bulkBufferBytes]byte)
		}
		return r.bulk[:]
	}
	if r.bulk != nil {
		bulkBuffers.Put(r.bulk)
		r.bulk = nil
	}
	return r.idle[:]
}

// readFrames handles the client's frames until the connection fails.
func (c *conn) readFrames() error {
	framer := http2.NewFramer(nil, &c.reader)
	framer.SetReuseFrames()
	framer.SetMaxReadFrameSize(maxFrameBytes)
	framer.MaxHeaderListSize = decodedHeaderBytes
	framer.ReadMetaHeaders = hpack.NewDecoder(headerTableBytes, nil)
	err := c.readPreface(framer)
	for err == nil {
		err = c.readFrame(framer)
	}
	return err
}

// readPreface reads the fixed text that begins a connection, and the client's first frame.
func (c *conn) readPreface(framer *http2.Framer) error {
	// An error in setting a deadline also makes the next read fail.
	_ = c.socket.SetReadDeadline(time.Now().Add(c.server.cfg.HandshakeTimeout))
	defer func() { _ = c.socket.SetReadDeadline(time.Time{}) }()
	preface := make([]byte, len(http2.ClientPreface))
	if _, err := io.ReadFull(&c.reader, preface); err != nil {
		return err
	}
	if string(preface) != http2.ClientPreface {
		return errProtocol
	}
	return c.readFrame(framer)
}

func (c *conn) readFrame(framer *http2.Framer) error {
	f, err := framer.ReadFrame()
	c.mu.Lock()
	var request *http2.MetaHeadersFrame
	if err == nil {
		request, err = c.handleLocked(f)
	}
	if invalid, ok := errors.AsType[http2.StreamError](err); ok {
		c.reader.lastStream = max(c.reader.lastStream, invalid.StreamID)
		c.resetLocked(invalid.StreamID, invalid.Code)
		err = nil
	}
	for err == nil && len(c.writer.control) > maxControlBytes {
		c.writer.wake.raise()
		err = c.awaitLocked(c.client.Context(), &c.writer.drained)
	}
	c.mu.Unlock()
	if err == nil && request != nil {
		return c.openStream(request)
	}
	return err
}

// handleLocked handles a frame. If the frame begins a request, handleLocked returns it instead. Frames for
// closed streams are ignored, because the client may have sent them before it learned of the end.
func (c *conn) handleLocked(f http2.Frame) (request *http2.MetaHeadersFrame, err error) {
	st := c.streams[f.Header().StreamID]
	switch f := f.(type) {
	case *http2.MetaHeadersFrame:
		return c.handleHeadersLocked(f, st)
	case *http2.DataFrame:
		return nil, c.handleDataLocked(f, st)
	case *http2.RSTStreamFrame:
		if st != nil {
			st.closeLocked()
		}
	case *http2.WindowUpdateFrame:
		if f.StreamID == 0 {
			c.writer.widen(int64(f.Increment))
		} else if st != nil {
			st.credit += int64(f.Increment)
			st.wakeWriterLocked()
		}
	case *http2.SettingsFrame:
		if !f.IsAck() {
			return nil, c.applySettingsLocked(f)
		}
	case *http2.PingFrame:
		if !f.IsAck() {
			c.writer.acknowledgePing(f.Data[:])
		}
	}
	return nil, nil
}

func (c *conn) handleHeadersLocked(f *http2.MetaHeadersFrame, st *stream) (request *http2.MetaHeadersFrame, err error) {
	switch {
	case f.StreamID%2 == 0 || f.StreamID <= c.reader.lastStream && !f.StreamEnded():
		return nil, errProtocol
	case f.StreamID <= c.reader.lastStream: // the trailer of a request, whose fields nothing uses
		if st != nil {
			st.endRequestsLocked()
		}
		return nil, nil
	case len(c.streams) >= int(c.server.cfg.MaxStreams):
		return nil, http2.StreamError{StreamID: f.StreamID, Code: http2.ErrCodeRefusedStream}
	}
	c.reader.lastStream = f.StreamID
	return f, nil
}

func (c *conn) handleDataLocked(f *http2.DataFrame, st *stream) error {
	r := &c.reader
	r.received += int64(f.Length)
	if due := r.received - r.refunded; due >= connWindowBytes/4 {
		r.refunded = r.received
		c.writer.send(http2.FrameWindowUpdate, 0, uint32(due))
	}
	if st == nil || st.ended {
		return nil
	}
	// A client that has not yet seen our settings assumes the default window for its streams. The
	// default window of the connection limits the total that it can send in that time.
	if int(f.Length) > max(st.window, 0) && r.received > defaultWindowBytes {
		return errOverflow
	}
	st.window -= int(f.Length)
	st.deliverLocked(f.Data())
	switch {
	case f.StreamEnded():
		st.endRequestsLocked()
	case f.Flags.Has(http2.FlagDataPadded):
		st.refillWindowLocked()
	}
	return nil
}

func (c *conn) applySettingsLocked(f *http2.SettingsFrame) error {
	w := &c.writer
	before := w.initialWindow
	err := f.ForeachSetting(func(s http2.Setting) error {
		if s.ID == http2.SettingInitialWindowSize {
			w.initialWindow = int64(s.Val)
		} else if s.ID == http2.SettingHeaderTableSize {
			w.encoder.SetMaxDynamicTableSize(s.Val) // the encoder never exceeds headerTableBytes
		}
		return s.Valid()
	})
	if w.initialWindow > before && len(c.streams) > 0 && !w.resumeDue {
		w.resumeDue = true
		time.AfterFunc(resumeDelay, c.resumeStreams)
	}
	w.control = appendFrameHeader(w.control, 0, http2.FrameSettings, http2.FlagSettingsAck, 0)
	w.wake.raise()
	return err
}
