package wire

import (
	"encoding/binary"
	"fmt"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Limits on the size of a command.
const (
	// MaxFrame is the maximum size of a command in bytes. It is larger than the maximum size of an
	// update, so that the server can read an oversized update and reject it with a descriptive
	// error.
	MaxFrame = 64 << 20
	// MaxKeys is the maximum number of elements in a list argument.
	MaxKeys = 1 << 20
)

// ProtocolError describes invalid input from a client, after which the connection must be closed.
// If Response is not empty, the server sends it before closing.
type ProtocolError struct {
	Reason   string
	Response []byte
}

// Error implements the error interface.
func (e *ProtocolError) Error() string { return "wire: " + e.Reason }

// Scanner finds the end of a command in a stream that arrives incrementally. It keeps its position
// between calls, so the total cost is linear even if a command arrives in many small pieces.
//
// The zero value is ready to use. A Scanner resets itself after each complete command.
type Scanner struct {
	layout       *layout // nil until the opcode has been read
	fieldIndex   int     // index in layout.fields of the current field
	elementsLeft int     // remaining elements, if the current field is a list
	off          int     // number of bytes scanned so far
	need         int     // input length required for scanning to make progress
	exact        bool    // need is the size of the whole command
}

// Scan returns the size of the command at the start of buf, or 0 if the command is incomplete.
// After a result of 0, the next call must pass the same bytes followed by any new input. If the
// command is invalid, Scan returns a *ProtocolError.
func (s *Scanner) Scan(buf []byte) (int, error) {
	if s.layout == nil {
		if len(buf) < 4 {
			s.need = 4
			return 0, nil
		}
		if err := s.word(binary.LittleEndian.Uint32(buf)); err != nil {
			return 0, err
		}
	}
	for s.fieldIndex < len(s.layout.fields) {
		done, err := s.field(buf)
		if err != nil || !done {
			return 0, err
		}
		s.fieldIndex++
	}
	n := s.off
	*s = Scanner{}
	return n, nil
}

// Need returns a lower bound on the size of the incomplete command, in bytes.
func (s *Scanner) Need() int {
	const shortestElement = 4
	return s.need + shortestElement*max(s.elementsLeft-1, 0)
}

// Exact reports whether Need returns the exact size of the incomplete command. The size is known
// once the length of a final string has been scanned.
func (s *Scanner) Exact() bool { return s.exact }

// EOF returns the error for a stream that ended in the middle of a command. pending is the number
// of bytes of that command that were received.
func (s *Scanner) EOF(pending int) *ProtocolError {
	e := &ProtocolError{Reason: "the client disconnected"}
	if pending >= 4 && s.layout != nil && s.layout.reportsMalformed {
		e.Reason = "the client disconnected in the middle of a " + s.layout.name + " command"
		e.Response = AppendError(nil, command.CodeUnknownFailure, MsgEndOfFile)
	}
	return e
}

func (s *Scanner) word(w uint32) error {
	if w&Magic != Magic {
		return &ProtocolError{
			Reason:   fmt.Sprintf("command word %08x does not contain the magic number", w),
			Response: binary.LittleEndian.AppendUint32(nil, uint32(command.CodeNoMagic)),
		}
	}
	op := Op(w)
	l := layoutOf(op)
	switch {
	case l == nil:
		msg := fmt.Sprintf("%x: command not found", uint16(op))
		return &ProtocolError{Reason: msg, Response: AppendError(nil, command.CodeNotFound, msg)}
	case !l.served:
		msg := l.name + " is not supported: there is no nursery, and no log is streamed to nodes of the OCaml Arakoon"
		return &ProtocolError{Reason: msg, Response: AppendError(nil, command.CodeNotSupported, msg)}
	}
	s.layout = l
	s.off = 4
	s.need = 4
	return nil
}

// field advances over the current field and reports whether buf contains all of it.
func (s *Scanner) field(buf []byte) (bool, error) {
	switch s.layout.fields[s.fieldIndex] {
	case fieldString:
		return s.str(buf, 0)
	case fieldOption:
		if !s.has(buf, 1) {
			return false, nil
		}
		switch buf[s.off] {
		case 0:
			s.off++
			return true, nil
		case 1:
			return s.str(buf, 1)
		default:
			return false, s.malformed(fmt.Sprintf("invalid option byte %02x", buf[s.off]))
		}
	case fieldBool:
		if !s.has(buf, 1) {
			return false, nil
		}
		if buf[s.off] > 1 {
			return false, s.malformed(fmt.Sprintf("invalid bool byte %02x", buf[s.off]))
		}
		s.off++
		return true, nil
	case fieldInt32:
		if !s.has(buf, 4) {
			return false, nil
		}
		s.off += 4
		return true, nil
	case fieldConsistency:
		return s.consistency(buf)
	case fieldStrings:
		return s.strings(buf)
	default:
		panic("wire: unknown field type")
	}
}

func (s *Scanner) consistency(buf []byte) (bool, error) {
	if !s.has(buf, 1) {
		return false, nil
	}
	switch b := buf[s.off]; b {
	case 0, 1:
		s.off++
	case 2:
		if !s.has(buf, 9) {
			return false, nil
		}
		s.off += 9
	default:
		return false, s.malformed(fmt.Sprintf("invalid consistency byte %02x", b))
	}
	return true, nil
}

// str advances over a prefix of skip bytes and the string that follows, and reports whether buf
// contains all of the string.
func (s *Scanner) str(buf []byte, skip int) (bool, error) {
	if !s.has(buf, skip+4) {
		return false, nil
	}
	size := int(int32(binary.LittleEndian.Uint32(buf[s.off+skip:])))
	if size < 0 || size > MaxFrame-s.off-skip-4 {
		return false, s.malformed(fmt.Sprintf("invalid string length %d", size))
	}
	if !s.has(buf, skip+4+size) {
		s.exact = s.fieldIndex == len(s.layout.fields)-1 && s.elementsLeft <= 1
		return false, nil
	}
	s.off += skip + 4 + size
	return true, nil
}

func (s *Scanner) strings(buf []byte) (bool, error) {
	if s.elementsLeft == 0 {
		if !s.has(buf, 4) {
			return false, nil
		}
		count := int(int32(binary.LittleEndian.Uint32(buf[s.off:])))
		if count < 0 || count > MaxKeys {
			return false, s.malformed(fmt.Sprintf("invalid list length %d", count))
		}
		s.off += 4
		s.elementsLeft = count
	}
	for s.elementsLeft > 0 {
		done, err := s.str(buf, 0)
		if err != nil || !done {
			return false, err
		}
		s.elementsLeft--
	}
	return true, nil
}

// has reports whether buf contains n bytes after the current offset. If not, it records the
// required length in s.need.
func (s *Scanner) has(buf []byte, n int) bool {
	if len(buf)-s.off >= n {
		return true
	}
	s.need = s.off + n
	return false
}

func (s *Scanner) malformed(what string) error {
	e := &ProtocolError{Reason: fmt.Sprintf("malformed %s: %s at byte %d", s.layout.name, what, s.off)}
	if s.layout.reportsMalformed {
		e.Response = AppendError(nil, command.CodeUnknownFailure, command.UnknownFailureText)
	}
	return e
}
