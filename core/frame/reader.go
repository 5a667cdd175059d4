package frame

import (
	"errors"
	"io"

	"github.com/openvstorage/arakoon-go/core"
)

// Reader cuts frames out of a stream: many per read when they are small.
type Reader struct {
	src   io.Reader
	limit int
	buf   []byte // buf[r:w] is read and not yet taken
	r, w  int
}

const readSize = 64 << 10 // bytes read at a time

// NewReader returns a reader of frames whose bodies have at most limit bytes.
func NewReader(src io.Reader, limit int) *Reader {
	return &Reader{src: src, limit: limit, buf: make([]byte, readSize)}
}

// Reset switches to another stream and discards the buffered bytes.
func (f *Reader) Reset(src io.Reader) {
	f.src = src
	f.r = 0
	f.w = 0
}

// Buffered reports whether Next can return without reading: a whole frame, or an invalid header,
// is buffered.
func (f *Reader) Buffered() bool {
	if f.w-f.r < HeaderSize {
		return false
	}
	n, err := Size(f.buf[f.r:], f.limit)
	return err != nil || f.w-f.r >= HeaderSize+n
}

// Addressee waits for the beginning of the next frame, and returns how many bytes follow its
// header and the incarnation to which its first message is addressed. The frame stays unread.
func (f *Reader) Addressee() (size int, to core.Incarnation, err error) {
	if err := f.await(HeaderSize); err != nil {
		return 0, to, err
	}
	if size, err = Size(f.buf[f.r:], f.limit); err != nil {
		return 0, to, err
	}
	const before, envelope = 1 + 4, 52 // the frame's version and the message's size come first
	front := HeaderSize + min(size, before+envelope)
	if err := f.await(front); err != nil {
		return 0, to, MidFrame(err)
	}
	if front > HeaderSize+before {
		to = core.AddresseeOf(f.buf[f.r+HeaderSize+before : f.r+front])
	}
	return size, to, nil
}

// Discard discards the next frame without allocating memory for it. After every interval bytes
// it calls proceed, and fails if that returns false.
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

// await reads until n bytes are buffered.
func (f *Reader) await(n int) error {
	for f.w-f.r < n {
		if err := f.fill(); err != nil {
			return err
		}
	}
	return nil
}

// Next returns the messages of the next frame in memory of their own: what a
// Replica was given is kept, and must never change. At the end of the stream it
// returns io.EOF, inside a frame io.ErrUnexpectedEOF.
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

// body takes n bytes. Memory grows with what really arrives, not with what a
// length promises.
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

// fill reads more bytes behind the buffered ones.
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

// MidFrame makes an end of stream inside a frame an error of its own.
func MidFrame(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
