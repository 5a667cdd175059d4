package frame

import (
	"errors"
	"fmt"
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
	parts assembly
}

const readSize = FragmentSize // size of the read buffer in bytes, which must hold a whole fragment

// NewReader returns a Reader that reads from src and rejects frames whose body exceeds limit bytes.
func NewReader(src io.Reader, limit int) *Reader {
	return &Reader{src: src, limit: limit, buf: make([]byte, readSize)}
}

// Reset discards any buffered data and makes the Reader read from src.
func (f *Reader) Reset(src io.Reader) {
	f.src = src
	f.r = 0
	f.w = 0
	f.parts = assembly{}
}

// Buffered reports whether Next can return without reading from the stream, because the buffer
// contains a complete frame, a complete fragment or an invalid header.
func (f *Reader) Buffered() bool {
	if f.w-f.r < HeaderSize {
		return false
	}
	n, err := Size(f.buf[f.r:], f.limit)
	return err != nil || f.w-f.r >= HeaderSize+n
}

// Preview describes a frame or fragment that has not been consumed yet.
type Preview struct {
	Size     int // size of the body in bytes
	Fragment bool
	// To is the incarnation to which the first message is addressed. It is zero for a fragment
	// other than the first of its frame.
	To core.Incarnation
}

// Peek describes the next frame or fragment without consuming it. It blocks until the start of the
// frame has arrived.
func (f *Reader) Peek() (Preview, error) {
	size, err := f.awaitStart()
	if err != nil {
		return Preview{}, err
	}
	p := Preview{Size: size, Fragment: f.buf[f.r+HeaderSize]&fragmentFlag != 0}
	// The envelope follows the 4-byte message size. Its first 52 bytes include the recipient's
	// incarnation.
	const messageSize, envelope = 4, 52
	before := 1 + messageSize
	if p.Fragment {
		before = fragmentFields + messageSize
	}
	front := min(size, before+envelope)
	if err := f.await(HeaderSize + front); err != nil {
		return Preview{}, err
	}
	body := f.buf[f.r+HeaderSize:][:front]
	if front > before && (!p.Fragment || startsFrame(body)) {
		p.To = core.AddresseeOf(body[before:])
	}
	return p, nil
}

// awaitStart waits for the header and the version byte of the next frame, and returns the size of
// its body.
func (f *Reader) awaitStart() (size int, err error) {
	if err := f.await(HeaderSize); err != nil {
		return 0, err
	}
	if size, err = Size(f.buf[f.r:], f.limit); err != nil {
		return 0, err
	}
	return size, f.await(HeaderSize + 1)
}

// Discard skips the next frame or fragment without allocating memory for it. It calls the function
// proceed periodically, approximately once per interval bytes. If proceed returns false, Discard
// stops and returns io.ErrUnexpectedEOF.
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
//
// A call consumes only one fragment, and returns no messages unless that fragment completes its
// frame. A caller therefore never holds an urgent message while it waits for the rest of a large
// one.
func (f *Reader) Next(version byte) ([]byte, error) {
	n, err := f.awaitStart()
	if err != nil {
		return nil, err
	}
	if f.buf[f.r+HeaderSize] == version|fragmentFlag {
		return f.nextFragment(n, version)
	}
	if n > FragmentSize {
		f.parts.shrinkTo(f.limit - n)
	}
	var header [HeaderSize]byte
	f.r += copy(header[:], f.buf[f.r:f.w])
	body, err := f.body(n)
	if err != nil {
		return nil, err
	}
	return Open(header[:], body, version)
}

// nextFragment consumes a fragment whose body has n bytes.
func (f *Reader) nextFragment(n int, version byte) ([]byte, error) {
	size := HeaderSize + n
	if size > FragmentSize {
		return nil, fmt.Errorf("%w: a fragment of %d bytes exceeds the limit of %d", ErrLength, size, FragmentSize)
	}
	if err := f.await(size); err != nil {
		return nil, err
	}
	whole := f.buf[f.r : f.r+size]
	f.r += size
	b, err := Open(whole[:HeaderSize], whole[HeaderSize:], version|fragmentFlag)
	if err != nil {
		return nil, err
	}
	part, err := decodeFragment(b, f.limit)
	if err != nil {
		return nil, err
	}
	return f.parts.add(part, f.limit)
}

// firstAllocation is the number of bytes of a frame that must arrive before more memory is
// allocated for it, so that a peer cannot force a large allocation merely by sending a large length.
const firstAllocation = 1 << 20

// body reads a frame body of n bytes into a new slice, which grows as data arrives.
func (f *Reader) body(n int) ([]byte, error) {
	body := make([]byte, min(n, firstAllocation))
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
