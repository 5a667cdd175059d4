package epoll

import (
	"bytes"
	"io"
	"net"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// pairs returns a Poller, and n of its sockets with their other ends. Each has its index as its token.
func pairs(t *testing.T, n int) (p *Poller, sockets []*Socket, others []net.Conn) {
	p, err := New()
	require.NoError(t, err)
	t.Cleanup(p.Close)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer func() { _ = l.Close() }()
	for i := range n {
		other, err := net.Dial("tcp", l.Addr().String())
		require.NoError(t, err)
		nc, err := Listen(l).Accept()
		require.NoError(t, err)
		t.Cleanup(func() { _, _ = nc.Close(), other.Close() })
		require.NoError(t, p.Register(SocketOf(nc), uint32(i)))
		sockets, others = append(sockets, SocketOf(nc)), append(others, other)
	}
	return p, sockets, others
}

func TestRun_ReportsMoreSocketsThanOneRoundTakes(t *testing.T) {
	p, sockets, others := pairs(t, maxEvents+10)
	var unread, running sync.WaitGroup
	for _, other := range others {
		unread.Add(1)
		_, _ = other.Write([]byte{1})
	}
	running.Go(func() {
		p.Run(func(events []Event) {
			for _, e := range events {
				sockets[e.Token].Allow(2)
				n, _ := sockets[e.Token].Read(make([]byte, 2))
				unread.Add(-n)
			}
		})
	})
	unread.Wait()
	p.Close()
	running.Wait()
}

func TestSocket_ReadsNoMoreThanAllowed(t *testing.T) {
	_, sockets, others := pairs(t, 1)
	s, b := sockets[0], make([]byte, 8)
	_, _ = others[0].Write([]byte("abc"))
	var first []byte
	for len(first) == 0 {
		s.Allow(2)
		n, _ := s.Read(b)
		first = b[:n]
	}
	require.Equal(t, "ab", string(first))
	_, err := s.Read(b)
	require.ErrorIs(t, err, ErrWouldBlock)
	require.False(t, s.Drained())
	s.Allow(2)
	n, _ := s.Read(b)
	require.Equal(t, "c", string(b[:n]))
	require.True(t, s.Drained())
}

func TestSocket_BufferedBytesAreSentFirst(t *testing.T) {
	p, sockets, others := pairs(t, 1)
	s := sockets[0]
	var written []byte
	for i := 0; !s.Unsent() || i%4 > 0; i++ {
		piece := bytes.Repeat([]byte{byte(i)}, 10_000)
		_, err := s.Write(piece)
		require.NoError(t, err)
		written = append(written, piece...)
	}
	_, err := s.Write(make([]byte, maxUnsent))
	require.ErrorIs(t, err, errUnsent)
	p.Unregister(s)
	go func() {
		_, _ = s.Write([]byte("end"))
		_ = s.CloseWrite()
	}()
	read, err := io.ReadAll(others[0])
	require.NoError(t, err)
	require.True(t, bytes.Equal(append(written, "end"...), read))
}
