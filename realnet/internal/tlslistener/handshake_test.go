package tlslistener

import (
	"crypto/tls"
	"io"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// leaving closes its sending side instead of reading the response to its hello.
type leaving struct{ *net.TCPConn }

func (l leaving) Read([]byte) (int, error) {
	_ = l.CloseWrite()
	return 0, io.EOF
}

func TestPort_ACallerThatHangsUpIsNoFailure(t *testing.T) {
	p, l, d := smallPort(t)
	conn, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	defer func() { _ = conn.Close() }()
	require.NoError(t, conn.SetDeadline(time.Now().Add(nettest.Timeout)))
	require.Error(t, tls.Client(leaving{conn.(*net.TCPConn)}, d.TLS).Handshake())
	_, err = io.ReadAll(conn) // until the port has ended the connection
	require.NoError(t, err)
	require.Zero(t, p.Stats().Failed)
}
