package frame

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/openvstorage/arakoon-go/core"
)

// A frame consists of a header of HeaderSize bytes and a body. All integers are little-endian.
//
//	+------------+------------+------------+------------+----------------------+
//	| length u32 | CRC32C u32 | CRC32C u32 | version u8 | (size u32, message)* |
//	+------------+------------+------------+------------+----------------------+
//	               \_ of the    \_ of the body (version and messages)
//	                  length
//
// length is the size of the body. It has its own checksum, which the reader verifies before it
// waits for the body. Otherwise a corrupt length could make the reader consume hours of traffic as
// a single frame without either node noticing.
//
// The messages are normally envelopes as encoded by package core. The version is then the protocol
// version that the two nodes have negotiated, which is at most core.Version. The connection
// handshake uses the same framing with its own version and message format.
const (
	HeaderSize = 12
	MaxBody    = 64 << 20 // maximum size of a frame's body, in bytes
	SoftLimit  = 4 << 20  // size in bytes at which a sender stops adding messages to a frame
)

// Errors returned for malformed frames. Use errors.Is to test for them. A message that is not a
// valid envelope results in core.ErrEnvelope instead.
var (
	ErrLength  = errors.New("frame length")
	ErrCRC     = errors.New("frame checksum")
	ErrVersion = errors.New("frame version")
	ErrMessage = errors.New("frame message")
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Begin appends the start of a new frame to dst and returns the extended buffer. The header is left
// blank until End fills it in.
func Begin(dst []byte, version byte) []byte {
	return append(append(dst, make([]byte, HeaderSize)...), version)
}

// End completes the frame in b[start:] by filling in its length and checksums.
func End(b []byte, start int) {
	f := b[start:]
	binary.LittleEndian.PutUint32(f, uint32(len(f)-HeaderSize))
	binary.LittleEndian.PutUint32(f[4:], checksum(f[:4]))
	binary.LittleEndian.PutUint32(f[8:], checksum(f[HeaderSize:]))
}

// AppendMessage appends a length-prefixed message to the frame under construction in dst. encode
// must append the message to its argument and return the extended buffer.
func AppendMessage(dst []byte, encode func([]byte) []byte) []byte {
	at := len(dst)
	dst = encode(append(dst, 0, 0, 0, 0))
	binary.LittleEndian.PutUint32(dst[at:], uint32(len(dst)-at-4))
	return dst
}

// AppendEnvelope appends e as a message to the frame under construction in dst.
func AppendEnvelope(dst []byte, e *core.Envelope) []byte {
	return AppendMessage(dst, func(b []byte) []byte { return core.AppendEnvelope(b, e) })
}

func checksum(b []byte) uint32 { return crc32.Checksum(b, castagnoli) }

// Size returns the body length stored in a frame header. It returns an error that wraps ErrLength
// if the length fails its checksum, is zero, or exceeds limit.
func Size(header []byte, limit int) (int, error) {
	n := binary.LittleEndian.Uint32(header)
	if checksum(header[:4]) != binary.LittleEndian.Uint32(header[4:]) {
		return 0, fmt.Errorf("%w: the length field (%d bytes) does not match its checksum", ErrLength, n)
	}
	if n < 1 || int64(n) > int64(limit) {
		return 0, fmt.Errorf("%w: %d bytes, must be between 1 and %d", ErrLength, n, limit)
	}
	return int(n), nil
}

// Open verifies the checksum and version of a frame's body, and returns the length-prefixed
// messages that it contains. The error wraps ErrCRC or ErrVersion.
func Open(header, body []byte, version byte) ([]byte, error) {
	want := binary.LittleEndian.Uint32(header[8:])
	if got := checksum(body); got != want {
		return nil, fmt.Errorf("%w: header has %08x, computed %08x", ErrCRC, want, got)
	}
	if body[0] != version {
		return nil, fmt.Errorf("%w: got %d, expected %d", ErrVersion, body[0], version)
	}
	return body[1:], nil
}

// NextMessage splits b into its first length-prefixed message and the remaining bytes. It returns
// an error that wraps ErrMessage if b is truncated.
func NextMessage(b []byte) (msg, rest []byte, err error) {
	if len(b) < 4 {
		return nil, nil, fmt.Errorf("%w: %d trailing bytes after the last message", ErrMessage, len(b))
	}
	n := binary.LittleEndian.Uint32(b)
	b = b[4:]
	if uint64(n) > uint64(len(b)) {
		return nil, nil, fmt.Errorf("%w: size is %d bytes, but only %d bytes remain", ErrMessage, n, len(b))
	}
	return b[:n:n], b[n:], nil
}

// Envelopes decodes the messages of a frame and appends them to envs. It overwrites the From and To
// fields of each envelope with from and to, which are the receiver's peer table indexes for the two
// ends of the connection. This is necessary because each process numbers its peers independently.
func Envelopes(envs []core.Envelope, msgs []byte, from, to core.Seat) ([]core.Envelope, error) {
	for len(msgs) > 0 {
		msg, rest, err := NextMessage(msgs)
		if err != nil {
			return envs, err
		}
		env, err := core.DecodeEnvelope(msg)
		if err != nil {
			return envs, err
		}
		env.From = from
		env.To = to
		envs = append(envs, env)
		msgs = rest
	}
	return envs, nil
}
