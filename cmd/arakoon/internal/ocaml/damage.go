package ocaml

import (
	"errors"
	"fmt"
	"io"
)

// Place is where something stands in a file.
type Place struct {
	File   string
	Offset int64 // in bytes; in an archive that of the block
	// Unpacked is the offset within the unpacked block, if InBlock is set.
	Unpacked int64
	InBlock  bool
}

// String names file and offset.
func (p Place) String() string {
	if p.InBlock {
		return fmt.Sprintf("%s, offset %d, at %d of the unpacked block", p.File, p.Offset, p.Unpacked)
	}
	return fmt.Sprintf("%s, offset %d", p.File, p.Offset)
}

// Damage is input that doesn't fit its format, or can't be read. Test with errors.As.
type Damage struct {
	Place
	Reason string
}

// Error says where and what.
func (d *Damage) Error() string { return d.Place.String() + ": " + d.Reason }

func (p Place) damage(format string, args ...any) *Damage {
	return &Damage{p, fmt.Sprintf(format, args...)}
}

// unreadable is the damage of a read that failed within what.
func (p Place) unreadable(what string, err error) *Damage {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return p.damage("the data ends within %s", what)
	}
	return p.damage("%s can't be read: %v", what, err)
}

// readBytes reads n bytes. Memory grows with what arrives, since n may be a damaged length.
func readBytes(r io.Reader, n int) ([]byte, error) {
	const atOnce = 1 << 20
	b := make([]byte, min(n, atOnce))
	_, err := io.ReadFull(r, b)
	for have := len(b); err == nil && have < n; have = len(b) {
		b = append(b, make([]byte, min(n-have, have))...)
		_, err = io.ReadFull(r, b[have:])
	}
	return b, err
}
