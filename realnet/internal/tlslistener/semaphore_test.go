package tlslistener

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

func TestPort_HandshakesWaitingForCPUAreEvicted(t *testing.T) {
	p, l, d := smallPort(t)
	p.cfg.CPU <- struct{}{}
	for range 4 {
		conn, err := net.Dial("tcp", l.Addr().String())
		require.NoError(t, err)
		defer func() { _ = conn.Close() }()
		_, err = conn.Write([]byte("\x16\x03\x01\x01\x00half a hello"))
		require.NoError(t, err)
	}
	nettest.Eventually(t, "all slots are taken", func() bool { return p.slots.Stats().Open == 4 })
	time.Sleep(20 * time.Millisecond) // lets them start waiting, and a shorter delay only makes the test weaker
	d.Connect = func(_ context.Context, network, address string) (net.Conn, error) {
		conn, err := net.Dial(network, address)
		nettest.Eventually(t, "one has lost", func() bool { st := p.slots.Stats(); return st.Displaced+st.Refused > 0 })
		<-p.cfg.CPU
		return conn, err
	}
	connect(t, l, d)
}

func TestPort_ATrustedOriginDoesNotWaitForUntrustedOnes(t *testing.T) {
	p, l, d := smallPort(t)
	connect(t, l, d)
	nettest.Eventually(t, "its slot is free", func() bool { return p.slots.Stats().Open == 0 })
	p.queues.fresh <- struct{}{}
	p.queues.begun <- struct{}{}
	connect(t, l, d)
}

// waitingSocket returns a socket that holds a handshake slot for the address 10.0.0.host.
func waitingSocket(t *testing.T, p *Port, host byte) *socket {
	near, _ := net.Pipe()
	s := newSocket(near, p)
	require.True(t, p.slots.Acquire(&s.slot, &net.TCPAddr{IP: net.IPv4(10, 0, 0, host)}, s.abort))
	return s
}

func TestPort_HostsTakeTurnsOnTheCPU(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := New(Config{CPU: make(Semaphore, 1), Limits: guard.Limits{Handshakes: 200}, Log: slog.New(slog.DiscardHandler)})
		p.cfg.CPU <- struct{}{}
		var order []byte
		var wg sync.WaitGroup
		for _, host := range append(bytes.Repeat([]byte{1}, 100), 2) {
			s := waitingSocket(t, p, host)
			wg.Go(func() {
				assert.True(t, s.acquireCPU())
				order = append(order, host)
				s.releaseCPU()
			})
			synctest.Wait()
		}
		<-p.cfg.CPU
		wg.Wait()
		require.Equal(t, 1, bytes.IndexByte(order, 2))
		require.Empty(t, p.queues.lines)
	})
}

func TestPort_WaitingForTheCPUDoesNotCountTowardsTheTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := New(Config{CPU: make(Semaphore, 1), Limits: guard.Limits{Handshakes: 1}, Log: slog.New(slog.DiscardHandler)})
		p.cfg.CPU <- struct{}{}
		time.AfterFunc(time.Minute, func() { <-p.cfg.CPU })
		s := waitingSocket(t, p, 1)
		start := time.Now()
		s.deadline = start.Add(5 * time.Second)
		require.NoError(t, s.SetDeadline(s.deadline))
		require.True(t, s.acquireCPU())
		_, err := s.Conn.Read(make([]byte, 1))
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
		require.Equal(t, 65*time.Second, time.Since(start))
	})
}

func TestPort_FewHandshakesMayBeLarge(t *testing.T) {
	p, _, _ := smallPort(t)
	p.slots = guard.NewSlots("test", 100, p.cfg.Log)
	for range 10 {
		s := waitingSocket(t, p, 1)
		require.NoError(t, s.Close())
		s.handshaking = true
		s.received = smallHandshakeBytes
		_, err := s.Read(make([]byte, 1))
		require.Error(t, err)
	}
	require.Equal(t, p.cfg.Limits.Handshakes, p.large.Stats().Open)
}
