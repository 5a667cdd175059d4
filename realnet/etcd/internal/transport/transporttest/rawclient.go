package transporttest

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"
)

// Frame types and flags of HTTP/2 (RFC 9113, section 6).
const (
	DataFrame     = 0
	HeadersFrame  = 1
	ResetFrame    = 3
	settingsFrame = 4

	EndStreamFlag  = 1
	endHeadersFlag = 4
)

// Frame is an HTTP/2 frame.
type Frame struct {
	Kind, Flags byte
	Stream      uint32
	Payload     []byte
}

// EncodeFrame returns the bytes of a frame.
func EncodeFrame(kind, flags byte, stream uint32, payload []byte) []byte {
	b := binary.BigEndian.AppendUint32(nil, uint32(len(payload))<<8|uint32(kind))
	b = binary.BigEndian.AppendUint32(append(b, flags), stream)
	return append(b, payload...)
}

// ReadFrame reads one frame.
func ReadFrame(r io.Reader) (Frame, error) {
	var h [9]byte
	if _, err := io.ReadFull(r, h[:]); err != nil {
		return Frame{}, err
	}
	f := Frame{Kind: h[3], Flags: h[4], Stream: binary.BigEndian.Uint32(h[5:])}
	f.Payload = make([]byte, binary.BigEndian.Uint32(h[:])>>8)
	_, err := io.ReadFull(r, f.Payload)
	return f, err
}

// CallHeaders returns the HEADERS frame that begins a gRPC call. Each extra header is a name and a value.
func CallHeaders(stream uint32, method string, extra ...[2]string) []byte {
	usual := [][2]string{{":method", "POST"}, {":scheme", "https"}, {":path", method}, {":authority", "n0"},
		{"content-type", "application/grpc"}}
	var block []byte
	for _, h := range slices.Concat(usual, extra) {
		block = fmt.Appendf(block, "\x00%c%s%c%s", len(h[0]), h[0], len(h[1]), h[1]) // a literal of RFC 7541
	}
	return EncodeFrame(HeadersFrame, endHeadersFlag, stream, block)
}

// RawClient is an HTTP/2 client that a test controls frame by frame. Any error fails the test.
type RawClient struct {
	t *testing.T
	net.Conn
}

// Begin sends the connection preface of HTTP/2.
func Begin(t *testing.T, conn net.Conn) RawClient {
	r := RawClient{t, conn}
	r.Send([]byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), EncodeFrame(settingsFrame, 0, 0, nil))
	return r
}

// Message returns m as a gRPC message, with its prefix.
func (r RawClient) Message(m proto.Message) []byte {
	body, err := proto.Marshal(m)
	if err != nil {
		r.t.Fatal(err)
	}
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(body))), body...)
}

// Send sends frames in one write.
func (r RawClient) Send(frames ...[]byte) {
	r.t.Helper()
	if _, err := r.Write(slices.Concat(frames...)); err != nil {
		r.t.Fatal(err)
	}
}

// Call sends a call with one request.
func (r RawClient) Call(stream uint32, method string, request proto.Message) {
	r.t.Helper()
	r.Send(CallHeaders(stream, method), EncodeFrame(DataFrame, EndStreamFlag, stream, r.Message(request)))
}

// Await skips frames until one of the given kind arrives on the stream, and returns its payload.
func (r RawClient) Await(kind byte, stream uint32) []byte {
	r.t.Helper()
	for {
		f, err := ReadFrame(r)
		if err != nil {
			r.t.Fatal(err)
		}
		if f.Kind == kind && f.Stream == stream {
			return f.Payload
		}
	}
}
