package frame

import (
	"errors"
	"io"

	"github.com/openvstorage/arakoon-go/core"
)

// Reader reads frames from a stream. It buffers its input, so a single read can yield many small
// frames. A Reader is not safe for concurrent use.
type Reader struct {
	src   io.Reader
	limit int
	buf   []byte // buf[r:w] holds the bytes that are buffered but not yet consumed
	r, w  int
}

const readSize = 64 << 10 // size of the read buffer, in bytes

// NewReader returns a Reader that reads from src and rejects frames whose body exceeds limit bytes.
func NewReader(src io.Reader, limit int) *Reader {
	return &Reader{src: src, limit: limit, buf: make([]byte, readSize)}
}

// Reset discards any buffered data and makes the Reader read from src.
func (f *Reader) Reset(src io.Reader) {
	f.src = src
	f.r = 0
	f.w = 0
}

// Buffered reports whether Next can return without reading from the stream, because the buffer
// contains a complete frame or an invalid header.
func (f *Reader) Buffered() bool {
	if f.w-f.r < HeaderSize {
		return false
	}
	n, err := Size(f.buf[f.r:], f.limit)
	return err != nil || f.w-f.r >= HeaderSize+n
}

// Addressee peeks at the next frame without consuming it. It returns the size of the frame's body
// and the incarnation to which its first message is addressed. It blocks until the start of the
// frame has arrived.
func (f *Reader) Addressee() (size int, to core.Incarnation, err error) {
	if err := f.await(HeaderSize); err != nil {
		return 0, to, err
	}
	if size, err = Size(f.buf[f.r:], f.limit); err != nil {
		return 0, to, err
	}
	// The envelope follows the frame's version byte and the 4-byte message size. Its first 52 bytes
	// include the recipient's incarnation.
	const before, envelope = 1 + 4, 52
	front := HeaderSize + min(size, before+envelope)
	if err := f.await(front); err != nil {
		return 0, to, MidFrame(err)
	}
	if front > HeaderSize+before {
		to = core.AddresseeOf(f.buf[f.r+HeaderSize+before : f.r+front])
	}
	return size, to, nil
}

// Discard skips the next frame without allocating memory for it. It calls the function proceed
// periodically, approximately once per interval bytes. If proceed returns false, Discard stops and
// returns io.ErrUnexpectedEOF.
func (f *Reader) Discard(interval int, proceed func() bool) error {
	if err := f.await(HeaderSize); err != nil {
		return err
	}
	left, err := Size(f.buf[f.r:], f.limit)
	if err != nil {
		return err
	}
	passed := 0
	for left += HeaderSize; ; {
		n := min(left, f.w-f.r)
		f.r += n
		left -= n
		if left == 0 {
			return nil
		}
		passed += n
		if passed >= interval {
			passed = 0
			if !proceed() {
				return io.ErrUnexpectedEOF
			}
		}
		if err := f.fill(); err != nil {
			return MidFrame(err)
		}
	}
}

// await reads from the stream until at least n bytes are buffered.
func (f *Reader) await(n int) error {
	for f.w-f.r < n {
		if err := f.fill(); err != nil {
			return err
		}
	}
	return nil
}

// Next reads the next frame, which must have the given version, and returns its length-prefixed
// messages. The result is newly allocated, because a Replica retains the decoded values. Next
// returns io.EOF if the stream ends between frames, and io.ErrUnexpectedEOF if it ends within a
// frame.
func (f *Reader) Next(version byte) ([]byte, error) {
	if err := f.await(HeaderSize); err != nil {
		return nil, err
	}
	var header [HeaderSize]byte
	f.r += copy(header[:], f.buf[f.r:f.w])
	n, err := Size(header[:], f.limit)
	if err != nil {
		return nil, err
	}
	body, err := f.body(n)
	if err != nil {
		return nil, err
	}
	return Open(header[:], body, version)
}

// body reads a frame body of n bytes into a new slice. The slice grows as data arrives, so that a
// peer cannot force a large allocation merely by sending a large length.
func (f *Reader) body(n int) ([]byte, error) {
	const step = 1 << 20
	body := make([]byte, min(n, max(step, f.w-f.r)))
	have := copy(body, f.buf[f.r:f.w])
	f.r += have
	for {
		if _, err := io.ReadFull(f.src, body[have:]); err != nil {
			return nil, MidFrame(err)
		}
		have = len(body)
		if have == n {
			return body, nil
		}
		grown := make([]byte, min(n, 2*have))
		copy(grown, body)
		body = grown
	}
}

// fill moves the unconsumed bytes to the front of the buffer and reads more data after them.
func (f *Reader) fill() error {
	copy(f.buf, f.buf[f.r:f.w])
	f.w -= f.r
	f.r = 0
	n, err := f.src.Read(f.buf[f.w:])
	f.w += n
	if n > 0 || err == nil {
		return nil
	}
	if f.w > 0 {
		return MidFrame(err)
	}
	return err
}

// MidFrame converts io.EOF to io.ErrUnexpectedEOF, for use when a stream ends within a frame. Other
// errors are returned unchanged.
func MidFrame(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
