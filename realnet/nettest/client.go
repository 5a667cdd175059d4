package nettest

import (
	"bufio"
	"bytes"
	"encoding/hex"
	"io"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// RawClient is a minimal client for testing the client protocol at the byte level. It never
// retries, and its methods fail the test on any I/O error.
type RawClient struct {
	net.Conn
	t      *testing.T
	Reader *bufio.Reader

	// Timeout limits each call of Send, Receive and ReadToEnd. It does not limit the life of the
	// connection, because the duration of a whole test depends on the speed of the machine.
	Timeout time.Duration
}

// Connect dials the client port at addr and sends the prologue for the test cluster "ricky". The
// connection is closed when the test ends.
func Connect(t *testing.T, addr net.Addr) *RawClient {
	nc, err := net.Dial("tcp", addr.String())
	require.NoError(t, err)
	return Begin(t, nc)
}

// Begin is like Connect, but uses an existing connection.
func Begin(t *testing.T, nc net.Conn) *RawClient {
	t.Cleanup(func() { _ = nc.Close() })
	p := &RawClient{Conn: nc, t: t, Reader: bufio.NewReader(nc), Timeout: Timeout}
	p.Send(wire.AppendPrologue(nil, "ricky"))
	return p
}

// RenewDeadline gives pending and future I/O on the connection p.Timeout from now. It is safe for
// concurrent use.
func (p *RawClient) RenewDeadline() {
	_ = p.SetDeadline(time.Now().Add(p.Timeout)) // If this fails, so does the I/O.
}

// Send concatenates parts and sends them in a single write.
func (p *RawClient) Send(parts ...[]byte) {
	data := bytes.Join(parts, nil)
	p.RenewDeadline()
	_, err := p.Write(data)
	require.NoError(p.t, err)
}

// Receive reads and decodes the response to a command with opcode op.
func (p *RawClient) Receive(op wire.Op) wire.Reply {
	p.t.Helper()
	p.RenewDeadline()
	reply, err := wire.ReadReply(p.Reader, op)
	require.NoError(p.t, err)
	return reply
}

// ReadToEnd reads until the server closes the connection, and returns the data in hexadecimal.
func (p *RawClient) ReadToEnd() string {
	p.t.Helper()
	p.RenewDeadline()
	rest, err := io.ReadAll(p.Reader)
	require.NoError(p.t, err)
	return hex.EncodeToString(rest)
}

// Set returns an encoded SET command.
func Set(key, value string) []byte {
	return wire.AppendUpdate(nil, command.Set{Key: key, Value: []byte(value)})
}

// Get returns an encoded GET command for a consistent read.
func Get(key string) []byte {
	return wire.AppendQuery(nil, wire.Consistency{}, command.Get{Key: key})
}

// Dirty returns the encoded command for q as a local read, which any node may serve from stale
// state.
func Dirty(q command.Query) []byte {
	return wire.AppendQuery(nil, wire.Consistency{Strictness: wire.NoGuarantees}, q)
}
