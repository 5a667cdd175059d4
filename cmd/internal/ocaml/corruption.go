package ocaml

import (
	"errors"
	"fmt"
	"io"
)

// Position identifies a location in a file.
type Position struct {
	File string
	// Offset is the byte offset in the file. In a compressed file, it is the offset of the
	// enclosing block.
	Offset int64
	// Unpacked is the byte offset within the decompressed block. It is only valid if InBlock is
	// set.
	Unpacked int64
	InBlock  bool
}

// String returns the file name and the offset.
func (p Position) String() string {
	if p.InBlock {
		return fmt.Sprintf("%s, offset %d, at %d of the unpacked block", p.File, p.Offset, p.Unpacked)
	}
	return fmt.Sprintf("%s, offset %d", p.File, p.Offset)
}

// CorruptionError reports input that is malformed or cannot be read. Use errors.As to test for it.
type CorruptionError struct {
	Position
	Reason string
}

// Error returns the position and the reason.
func (d *CorruptionError) Error() string { return d.Position.String() + ": " + d.Reason }

func (p Position) corrupt(format string, args ...any) *CorruptionError {
	return &CorruptionError{p, fmt.Sprintf(format, args...)}
}

// unreadable returns a CorruptionError for a failed read at p. The argument what names the item
// that was being read.
func (p Position) unreadable(what string, err error) *CorruptionError {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return p.corrupt("unexpected end of data in %s", what)
	}
	return p.corrupt("cannot read %s: %v", what, err)
}

// readBytes reads exactly n bytes. It grows the buffer as data arrives instead of allocating n
// bytes up front, because n may come from a corrupt length field.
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
