package handshake

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/openvstorage/arakoon-go/core/frame"
	"github.com/openvstorage/arakoon-go/core/le"
)

// MaxName is the maximum length of a node name or cluster ID, in bytes.
const MaxName = 255

const (
	peerMagic      = "ARGP"
	maxHandshake   = 4 << 10 // maximum size of a handshake frame, in bytes
	frameHandshake = 0       // version byte of a handshake frame
)

// ErrMalformed is returned when the input is not a valid handshake message.
var ErrMalformed = errors.New("malformed handshake")

// Hello is the first message of the handshake. The dialler uses it to state its range of supported
// protocol versions, its cluster, its own name and the name of the node that it expects to reach.
type Hello struct {
	Oldest, Newest byte
	Cluster        string
	From, To       string
}

// AppendHello appends the wire encoding of h to dst.
func AppendHello(dst []byte, h Hello) []byte {
	msg := le.AppendText([]byte{h.Oldest, h.Newest}, h.Cluster)
	return appendFramed(dst, le.AppendText(le.AppendText(msg, h.From), h.To))
}

// AppendWelcome appends the wire encoding of the response to a hello. A version of 0 refuses the
// connection for the given reason.
func AppendWelcome(dst []byte, version byte, reason string) []byte {
	return appendFramed(dst, le.AppendText([]byte{version}, reason))
}

func appendFramed(dst, msg []byte) []byte {
	start := len(dst) + len(peerMagic)
	dst = frame.Begin(append(dst, peerMagic...), frameHandshake)
	dst = frame.AppendMessage(dst, func(b []byte) []byte { return append(b, msg...) })
	frame.End(dst, start)
	return dst
}

// DecodeHello decodes a hello message returned by Read.
func DecodeHello(b []byte) (Hello, error) {
	r := le.Reader{Rest: b}
	h := Hello{Oldest: r.U8(), Newest: r.U8(), Cluster: r.Text(), From: r.Text(), To: r.Text()}
	if !r.Done() || max(len(h.Cluster), len(h.From), len(h.To)) > MaxName {
		return h, ErrMalformed
	}
	return h, nil
}

// DecodeWelcome decodes a welcome message returned by Read.
func DecodeWelcome(b []byte) (version byte, reason string, err error) {
	r := le.Reader{Rest: b}
	version = r.U8()
	reason = r.Text()
	if !r.Done() {
		return 0, "", ErrMalformed
	}
	return version, reason, nil
}

// Read reads the magic bytes and exactly one handshake message from src. It also returns the first
// four bytes of the input, which the caller can pass to ForeignProtocol if an error occurs.
func Read(src io.Reader) (msg []byte, first [4]byte, err error) {
	return readAtMost(src, maxHandshake)
}

func readAtMost(src io.Reader, limit int) (msg []byte, first [4]byte, err error) {
	if _, err := io.ReadFull(src, first[:]); err != nil {
		return nil, first, err
	}
	if string(first[:]) != peerMagic {
		return nil, first, fmt.Errorf("%w: input begins with %q", ErrMalformed, first[:])
	}
	var header [frame.HeaderSize]byte
	if _, err := io.ReadFull(src, header[:]); err != nil {
		return nil, first, frame.MidFrame(err)
	}
	n, err := frame.Size(header[:], limit)
	if err != nil {
		return nil, first, err
	}
	body := make([]byte, n)
	if _, err := io.ReadFull(src, body); err != nil {
		return nil, first, frame.MidFrame(err)
	}
	if body, err = frame.Open(header[:], body, frameHandshake); err != nil {
		return nil, first, err
	}
	msg, rest, err := frame.NextMessage(body)
	if err == nil && len(rest) != 0 {
		err = ErrMalformed
	}
	return msg, first, err
}

// Agree returns the newest protocol version that both the sender of h and a listener for the versions from oldest to
// newest support. It returns 0 if there is no such version.
func Agree(h Hello, oldest, newest byte) byte {
	v := min(h.Newest, newest)
	if v < max(h.Oldest, oldest) {
		return 0
	}
	return v
}

// ForeignProtocol returns the name of the protocol that starts with the given bytes, or "" if it is
// not recognised. It is used to diagnose connections made to the wrong port.
func ForeignProtocol(first [4]byte) string {
	switch {
	case first[0] == 0x16 && first[1] == 0x03:
		return "TLS"
	case string(first[:]) == "\x00\x00\xff\xb1":
		return "Arakoon client protocol"
	}
	for _, method := range []string{"GET ", "POST", "HEAD", "PUT ", "DELE", "OPTI", "CONN", "PRI "} {
		if bytes.Equal(first[:], []byte(method)) {
			return "HTTP"
		}
	}
	return ""
}
