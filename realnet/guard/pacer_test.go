package guard

import (
	"io"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// pipeFrom is a connection from a numbered host, and also the listener that accepts it.
type pipeFrom struct {
	net.Conn
	host   int
	polled bool
}

func (c *pipeFrom) Accept() (net.Conn, error) { return c, nil }
func (c *pipeFrom) Addr() net.Addr            { return nil }
func (c *pipeFrom) Polled() bool              { return c.polled }
func (c *pipeFrom) RemoteAddr() net.Addr {
	return &net.TCPAddr{IP: net.IPv4(10, 0, byte(c.host>>8), byte(c.host))}
}

// connectWithoutRole returns both ends of a new connection.
func connectWithoutRole(g *Gate, host int) (*Pacer, net.Conn) {
	server, client := net.Pipe()
	nc, _ := g.Listen(&pipeFrom{Conn: server, host: host}).Accept()
	p := PacerOf(nc)
	p.SetCaller(command.Anonymous, func() bool { return false })
	return p, client
}

func logIn(p *Pacer) { p.SetCaller("alice", func() bool { return true }) }

// Limit: Input of all callers without a role
func TestPacer_AFloodIsLimitedAndOthersGetThrough(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const knownHost, probeHost = 2000, 2001
		g, log := newTestGate()
		earlier, _ := connectWithoutRole(g, knownHost)
		logIn(earlier)
		var served atomic.Int64
		var stop atomic.Bool
		var flood sync.WaitGroup
		defer flood.Wait()
		defer stop.Store(true)
		for host := range 1000 {
			p, _ := connectWithoutRole(g, host)
			flood.Go(func() {
				for !stop.Load() && p.Wait(admission.RequestCost) == nil && served.Add(1) < 100_000 {
				}
			})
		}
		time.Sleep(time.Second - 1)
		require.EqualValues(t, 1920, served.Load())
		require.Contains(t, log.String(), "slowing down callers without a role")

		began := time.Now()
		for range 1000 {
			p, _ := connectWithoutRole(g, knownHost)
			require.NoError(t, p.Wait(admission.RequestCost))
			logIn(p)
			require.NoError(t, p.Wait(admission.ReportCost))
		}
		require.Zero(t, time.Since(began), "connections that log in must not use up the allowance")

		probe, _ := connectWithoutRole(g, probeHost)
		require.NoError(t, probe.Wait(admission.RequestCost))
		require.Less(t, time.Since(began), time.Second)
	})
}

// Limit: Time for a caller without a role
func TestPacer_LimitsBytesAndSilenceOnlyWithoutARole(t *testing.T) {
	for _, hasRole := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			g, _ := newTestGate()
			p, client := connectWithoutRole(g, 1)
			defer func() { _ = p.Close() }()
			go func() { _, _ = io.Copy(io.Discard, p) }()
			synctest.Wait()
			p.SetCaller("alice", func() bool { return hasRole })
			require.Equal(t, hasRole, g.Knows(originOf(p.RemoteAddr())))

			began := time.Now()
			_, err := client.Write(make([]byte, 1<<20))
			require.NoError(t, err)
			require.Equal(t, hasRole, time.Since(began) < 4*time.Second)

			time.Sleep(admission.MaxWithoutInput + time.Second)
			_, err = client.Write([]byte{0})
			require.Equal(t, hasRole, err == nil)
			requireNothingHeld(t, g)
		})
	}
}

func TestPacer_NeverBlocksAnEventLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, _ := newTestGate()
		p, _ := connectWithoutRole(g, 1)
		p.Conn.(*pipeFrom).polled = true
		_, err := p.Read(make([]byte, 1))
		require.ErrorIs(t, err, syscall.EAGAIN)
	})
}
