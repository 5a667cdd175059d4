package vnet

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim/simtest/internal/sched"
)

const (
	window        = 1000
	serverAddress = "10.0.0.2:80"
)

// pair is a connection between two machines.
type pair struct {
	loop              *sched.Loop
	client, server    *Process
	dialled, accepted net.Conn
}

// event runs f as an event, and waits for it.
func (p *pair) event(f func()) {
	done := make(chan struct{})
	p.loop.Lock()
	p.loop.After(0, 0, func() {
		f()
		close(done)
	})
	p.loop.Unlock()
	<-done
}

func withPair(t *testing.T, test func(*testing.T, *pair)) {
	synctest.Test(t, func(t *testing.T) {
		p := &pair{loop: sched.New(1)}
		network := New(p.loop, window, time.Millisecond)
		p.client = network.AddMachine("client", netip.MustParseAddr("10.0.0.1")).Start()
		p.server = network.AddMachine("server", netip.MustParseAddr("10.0.0.2")).Start()
		l := p.server.Listen(80)
		go p.loop.Run(func(int64) {})
		defer p.event(p.loop.Stop)
		var err error
		p.dialled, err = p.client.Dial(t.Context(), "tcp", serverAddress)
		require.NoError(t, err)
		p.accepted, err = l.Accept()
		require.NoError(t, err)
		test(t, p)
	})
}

func TestDataArrivesInOrderAcrossAPartition(t *testing.T) {
	withPair(t, func(t *testing.T, p *pair) {
		data := bytes.Repeat([]byte("0123456"), 10*window)
		go func() {
			_, _ = p.dialled.Write(data)
			_ = p.dialled.Close()
		}()
		time.Sleep(5 * time.Millisecond)
		p.event(func() { p.loop.After(time.Minute, 0, p.client.Machine.Isolate()) })
		received, err := io.ReadAll(p.accepted)
		require.NoError(t, err)
		require.Equal(t, data, received)
		require.Greater(t, p.loop.Now(), int64(time.Minute))
	})
}

func TestAFullWindowBlocksTheWriter(t *testing.T) {
	withPair(t, func(t *testing.T, p *pair) {
		require.NoError(t, p.dialled.SetWriteDeadline(time.Now().Add(time.Second)))
		n, err := p.dialled.Write(make([]byte, 2*window))
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
		require.Equal(t, window, n)

		require.NoError(t, p.dialled.SetWriteDeadline(time.Time{}))
		p.dialled.(*Conn).SetUserTimeout(time.Second)
		_, err = p.dialled.Write([]byte("x"))
		require.ErrorIs(t, err, syscall.ETIMEDOUT)
	})
}

func TestAConnectionBreaksAtAnyByte(t *testing.T) {
	withPair(t, func(t *testing.T, p *pair) {
		p.event(func() { p.client.TrapOutgoing(func(sender *Conn, _ int) (int, func()) { return 3, sender.Break }) })
		_, err := p.dialled.Write([]byte("abcdef"))
		require.NoError(t, err)
		received, err := io.ReadAll(p.accepted)
		require.ErrorIs(t, err, syscall.ECONNRESET)
		require.Equal(t, "abc", string(received))
	})
}

func TestAKilledProcessClosesItsConnectionsAndPorts(t *testing.T) {
	withPair(t, func(t *testing.T, p *pair) {
		p.event(p.server.Kill)
		_, err := p.dialled.Read(make([]byte, 1))
		require.Equal(t, io.EOF, err)
		_, err = p.client.Dial(t.Context(), "tcp", serverAddress)
		require.ErrorIs(t, err, syscall.ECONNREFUSED)
	})
}

func TestAPowerLossIsSilentUntilTheMachineReturns(t *testing.T) {
	withPair(t, func(t *testing.T, p *pair) {
		p.event(func() {
			p.server.Machine.PowerOff()
			p.server.Kill()
			p.loop.After(time.Minute, 0, func() { p.server.Machine.Start() })
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := p.client.Dial(ctx, "tcp", serverAddress)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		_, err = p.dialled.Read(make([]byte, 1))
		require.ErrorIs(t, err, syscall.ECONNRESET)
		require.Greater(t, p.loop.Now(), int64(time.Minute))
	})
}
