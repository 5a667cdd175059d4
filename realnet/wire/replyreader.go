package wire

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// replyReader decodes the fields of a response. It records the first error, after which all reads
// return zero values.
type replyReader struct {
	r      *bufio.Reader
	budget int
	err    error
}

func (d *replyReader) fail(what string) {
	if d.err == nil {
		d.err = fmt.Errorf("%w: %s", ErrReply, what)
	}
}

// take reads the next n bytes into a newly allocated slice. The slice grows as data arrives, in
// case n is bogus.
func (d *replyReader) take(n int) []byte {
	if d.err != nil {
		return nil
	}
	if n < 0 || n > d.budget {
		d.fail(fmt.Sprintf("invalid field length %d", n))
		return nil
	}
	const step = 64 << 10
	b := make([]byte, min(n, step))
	for have := 0; ; {
		got, err := io.ReadFull(d.r, b[have:])
		d.budget -= got
		if err != nil {
			if err == io.EOF {
				err = io.ErrUnexpectedEOF
			}
			d.err = err
			return nil
		}
		have = len(b)
		if have == n {
			return b
		}
		more := make([]byte, min(n, 2*have))
		copy(more, b)
		b = more
	}
}

// zero backs the slices that replyReader.fixed returns after an error. It must not be modified.
var zero [8]byte

// fixed returns the next n bytes without copying them. The slice is valid until the next read. n
// must be at most 8, unless the bytes are already buffered and fit in the remaining budget.
func (d *replyReader) fixed(n int) []byte {
	if d.err != nil {
		return zero[:n]
	}
	b, err := d.r.Peek(n)
	if err != nil {
		if err == io.EOF {
			err = io.ErrUnexpectedEOF
		}
		d.err = err
		return zero[:n]
	}
	d.budget -= n
	if d.budget < 0 {
		d.fail("response exceeds the size limit")
		return zero[:n]
	}
	// Discard cannot fail and does not invalidate b, because the bytes are already buffered.
	_, _ = d.r.Discard(n)
	return b
}

func (d *replyReader) int32() int32 { return int32(binary.LittleEndian.Uint32(d.fixed(4))) }
func (d *replyReader) int64() int64 { return int64(binary.LittleEndian.Uint64(d.fixed(8))) }
func (d *replyReader) byte() byte   { return d.fixed(1)[0] }

func (d *replyReader) bool() bool {
	b := d.byte()
	if b > 1 {
		d.fail(fmt.Sprintf("invalid bool byte %02x", b))
	}
	return b == 1
}

func (d *replyReader) string() []byte { return d.take(int(d.int32())) }

func (d *replyReader) text() string {
	n := int(d.int32())
	// In the common case the string is already buffered and needs to be copied only once.
	if d.err == nil && 0 <= n && n <= min(d.r.Buffered(), d.budget) {
		return string(d.fixed(n))
	}
	return string(d.take(n))
}

func (d *replyReader) option() command.Option {
	if !d.bool() {
		return command.None
	}
	return command.Some(d.string())
}

func (d *replyReader) entry() command.Entry { return command.Entry{Key: d.text(), Value: d.string()} }
