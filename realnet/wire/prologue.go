package wire

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
)

// MaxClusterID is the maximum length in bytes of the cluster ID in a prologue.
const MaxClusterID = 1 << 10

// MaxToken is the maximum length in bytes of the token in a prologue.
const MaxToken = 256

// versionWithToken replaces Version in a prologue whose cluster ID is followed by a token. This is an
// extension of the Arakoon protocol. A server that does not implement it closes the connection.
const versionWithToken = Version | 1<<16

// ErrShort is returned by ReadPrologue if its input is an incomplete prologue.
var ErrShort = errors.New("wire: incomplete prologue")

// AppendPrologue appends the prologue that a client must send at the start of a connection.
func AppendPrologue(b []byte, cluster string) []byte {
	b = binary.LittleEndian.AppendUint32(b, Magic)
	b = binary.LittleEndian.AppendUint32(b, uint32(Version))
	return AppendString(b, cluster)
}

// AppendPrologueWithToken is like AppendPrologue, but also presents a user's token unless token is
// empty.
func AppendPrologueWithToken(b []byte, cluster, token string) []byte {
	if token == "" {
		return AppendPrologue(b, cluster)
	}
	b = binary.LittleEndian.AppendUint32(b, Magic)
	b = binary.LittleEndian.AppendUint32(b, uint32(versionWithToken))
	return AppendString(AppendString(b, cluster), token)
}

// PrologueToken returns the token in a prologue that ReadPrologue has validated, or "" if it has none.
func PrologueToken(prologue []byte) string {
	c := requestReader{b: prologue[4:]}
	switch c.int32() {
	case versionWithToken:
		c.string() // skip the cluster ID
		return c.text()
	case versionIdentify:
		return c.text()
	default:
		return ""
	}
}

// ReadPrologue validates the prologue at the start of b and returns its length. It returns ErrShort
// if more input is needed. It also accepts an identification request, which contains no cluster ID,
// so the caller must check IsIdentify before it serves commands.
//
// As soon as a field is complete and invalid, ReadPrologue returns a *ProtocolError, and the caller
// must close the connection. The error contains a response only if the client appears to be using
// HTTP.
func ReadPrologue(b []byte, cluster string) (int, error) {
	if len(b) < 4 {
		return 0, ErrShort
	}
	if magic := binary.LittleEndian.Uint32(b); magic != Magic {
		return 0, foreignProtocolError(b, magic)
	}
	if len(b) < 8 {
		return 0, ErrShort
	}
	v := int32(binary.LittleEndian.Uint32(b[4:]))
	if v == versionIdentify {
		return skipToken(b, 8)
	}
	if v != Version && v != versionWithToken {
		return 0, &ProtocolError{Reason: fmt.Sprintf("prologue has protocol version %d, expected %d", v, Version)}
	}
	if len(b) < 12 {
		return 0, ErrShort
	}
	size := int(int32(binary.LittleEndian.Uint32(b[8:])))
	if size < 0 || size > MaxClusterID {
		return 0, &ProtocolError{Reason: fmt.Sprintf("invalid cluster ID length %d in prologue", size)}
	}
	if len(b) < 12+size {
		return 0, ErrShort
	}
	if id := string(b[12 : 12+size]); id != cluster {
		return 0, &ProtocolError{Reason: fmt.Sprintf("prologue has cluster ID %q, expected %q", id, cluster)}
	}
	if v == versionWithToken {
		return skipToken(b, 12+size)
	}
	return 12 + size, nil
}

// skipToken returns the end of the token that starts at b[start].
func skipToken(b []byte, start int) (int, error) {
	if len(b) < start+4 {
		return 0, ErrShort
	}
	size := binary.LittleEndian.Uint32(b[start:])
	if size > MaxToken {
		return 0, &ProtocolError{Reason: fmt.Sprintf("invalid token length %d in prologue", size)}
	}
	end := start + 4 + int(size)
	if len(b) < end {
		return 0, ErrShort
	}
	return end, nil
}

// httpHint is the response body for HTTP requests that are sent to the client port by mistake.
const httpHint = "This is the client port of an Arakoon node. It uses the Arakoon protocol, not HTTP.\n" +
	"The status pages are on the admin port.\n"

var httpPrefixes = []string{"GET ", "HEAD", "POST", "PUT ", "DELE", "OPTI", "PATC", "CONN", "TRAC", "PRI "}

// foreignProtocolError returns the error for a connection that does not start with Magic. If b
// looks like an HTTP request, the error includes an HTTP response that explains the mistake.
func foreignProtocolError(b []byte, magic uint32) *ProtocolError {
	for _, w := range httpPrefixes {
		if bytes.HasPrefix(b, []byte(w)) {
			return &ProtocolError{
				Reason: "received an HTTP request on the client port",
				Response: fmt.Appendf(nil, "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\n"+
					"Content-Length: %d\r\nConnection: close\r\n\r\n%s", len(httpHint), httpHint),
			}
		}
	}
	return &ProtocolError{Reason: fmt.Sprintf("invalid magic number %08x in prologue", magic)}
}
