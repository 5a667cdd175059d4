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

// RawClient speaks the client protocol byte by byte, and never retries.
type RawClient struct {
	net.Conn
	t      *testing.T
	Reader *bufio.Reader
}

// Connect dials a client port and sends the prologue for the cluster "ricky".
func Connect(t *testing.T, addr net.Addr) *RawClient {
	nc, err := net.Dial("tcp", addr.String())
	require.NoError(t, err)
	return Begin(t, nc)
}

// Begin is Connect on a connection that is open.
func Begin(t *testing.T, nc net.Conn) *RawClient {
	t.Cleanup(func() { _ = nc.Close() })
	require.NoError(t, nc.SetDeadline(time.Now().Add(Timeout)))
	p := &RawClient{Conn: nc, t: t, Reader: bufio.NewReader(nc)}
	p.Send(wire.AppendPrologue(nil, "ricky"))
	return p
}

// Send writes requests in one piece.
func (p *RawClient) Send(parts ...[]byte) {
	_, err := p.Write(bytes.Join(parts, nil))
	require.NoError(p.t, err)
}

// Receive reads the reply to a command.
func (p *RawClient) Receive(op wire.Op) wire.Reply {
	p.t.Helper()
	reply, err := wire.ReadReply(p.Reader, op)
	require.NoError(p.t, err)
	return reply
}

// ReadToEnd reads what is left until the server closes, as hex.
func (p *RawClient) ReadToEnd() string {
	p.t.Helper()
	rest, err := io.ReadAll(p.Reader)
	require.NoError(p.t, err)
	return hex.EncodeToString(rest)
}

// Set encodes a SET.
func Set(key, value string) []byte {
	return wire.AppendUpdate(nil, command.Set{Key: key, Value: []byte(value)})
}

// Get encodes a consistent GET.
func Get(key string) []byte {
	return wire.AppendQuery(nil, wire.Consistency{}, command.Get{Key: key})
}

// Dirty encodes a query that needs no lease.
func Dirty(q command.Query) []byte {
	return wire.AppendQuery(nil, wire.Consistency{Strictness: wire.NoGuarantees}, q)
}
