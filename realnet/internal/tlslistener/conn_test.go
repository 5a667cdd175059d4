package tlslistener

import (
	"net"
	"os"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// serialWrites lets one Write go on at a time, as tls.Conn does.
type serialWrites struct {
	net.Conn
	mu sync.Mutex
}

func (c *serialWrites) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.Conn.Write(b)
}

func TestWriteLast_DoesNotWaitForAWriteThatIsStuck(t *testing.T) {
	own, other := net.Pipe()
	s := newSocket(own, nil)
	c := &Conn{Conn: &serialWrites{Conn: s}, socket: s}
	stuck := make(chan error)
	go func() {
		_, err := c.Write([]byte("ab"))
		stuck <- err
	}()
	_, err := other.Read(make([]byte, 1))
	require.NoError(t, err)
	c.WriteLast([]byte("too many clients"))
	require.ErrorIs(t, <-stuck, os.ErrDeadlineExceeded)
}
