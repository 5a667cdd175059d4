package wire

import (
	"encoding/binary"
	"fmt"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// AppendInt32 appends v to b as a little-endian 32-bit integer.
func AppendInt32(b []byte, v int32) []byte { return binary.LittleEndian.AppendUint32(b, uint32(v)) }

// AppendInt64 appends v to b as a little-endian 64-bit integer.
func AppendInt64(b []byte, v int64) []byte { return binary.LittleEndian.AppendUint64(b, uint64(v)) }

// AppendBool appends v to b as a single byte, 0 or 1.
func AppendBool(b []byte, v bool) []byte {
	if v {
		return append(b, 1)
	}
	return append(b, 0)
}

// AppendString appends s to b, preceded by its length as a 32-bit integer.
func AppendString[T ~string | ~[]byte](b []byte, s T) []byte {
	b = binary.LittleEndian.AppendUint32(b, uint32(len(s)))
	return append(b, s...)
}

// AppendOption appends an optional string to b: a 0 byte if o has no value, or a 1 byte followed by
// the string.
func AppendOption(b []byte, o command.Option) []byte {
	if !o.Some {
		return append(b, 0)
	}
	return AppendString(append(b, 1), o.Bytes)
}

// Strictness is the consistency level of a read.
type Strictness uint8

// The supported consistency levels.
const (
	Consistent   Strictness = iota // linearizable, served only by the master
	NoGuarantees                   // served by any node, possibly stale
	//archcheck:allow words because Arakoon's protocol calls it so
	AtLeast // served by any node that has applied Consistency.LogIndex
)

// Consistency is the first field of most read commands. LogIndex is a position in the log as
// returned by GET_TXID, and is used only if Strictness is AtLeast.
type Consistency struct {
	Strictness Strictness
	LogIndex   int64
}

func appendConsistency(b []byte, c Consistency) []byte {
	b = append(b, byte(c.Strictness))
	if c.Strictness == AtLeast {
		b = AppendInt64(b, c.LogIndex)
	}
	return b
}

// requestReader decodes the fields of a command that a Scanner has already validated, so it
// performs no checks of its own. The byte slices that it returns alias the input.
type requestReader struct{ b []byte }

func (c *requestReader) int32() int32 {
	v := int32(binary.LittleEndian.Uint32(c.b))
	c.b = c.b[4:]
	return v
}

func (c *requestReader) byte() byte {
	v := c.b[0]
	c.b = c.b[1:]
	return v
}

func (c *requestReader) bool() bool { return c.byte() == 1 }

func (c *requestReader) string() []byte {
	n := c.int32()
	s := c.b[:n:n]
	c.b = c.b[n:]
	return s
}

func (c *requestReader) text() string { return string(c.string()) }

func (c *requestReader) option() command.Option {
	if !c.bool() {
		return command.None
	}
	return command.Some(c.string())
}

func (c *requestReader) bound() command.Bound {
	var e command.Bound
	e.Some = c.bool()
	if e.Some {
		e.Key = c.text()
	}
	e.Inclusive = c.bool()
	return e
}

func (c *requestReader) texts() []string {
	list := make([]string, c.int32())
	for i := range list {
		list[i] = c.text()
	}
	return list
}

func (c *requestReader) consistency() Consistency {
	k := Consistency{Strictness: Strictness(c.byte())}
	if k.Strictness == AtLeast {
		k.LogIndex = int64(binary.LittleEndian.Uint64(c.b))
		c.b = c.b[8:]
	}
	return k
}

// payloadReader decodes the contents of a string, which a Scanner does not validate. It records the first error,
// after which all reads return zero values.
type payloadReader struct {
	b       []byte
	problem string // description of the first error, or empty
}

func (d *payloadReader) fail(format string, args ...any) {
	if d.problem == "" {
		d.problem = fmt.Sprintf(format, args...)
	}
	d.b = nil
}

func (d *payloadReader) take(n int) []byte {
	if n < 0 || n > len(d.b) {
		d.fail("invalid length %d with %d bytes remaining", n, len(d.b))
		return nil
	}
	v := d.b[:n:n]
	d.b = d.b[n:]
	return v
}

func (d *payloadReader) int32() int {
	if b := d.take(4); b != nil {
		return int(int32(binary.LittleEndian.Uint32(b)))
	}
	return 0
}

func (d *payloadReader) int64() int64 {
	if b := d.take(8); b != nil {
		return int64(binary.LittleEndian.Uint64(b))
	}
	return 0
}

func (d *payloadReader) bytes() []byte { return d.take(d.int32()) }
func (d *payloadReader) text() string  { return string(d.bytes()) }
