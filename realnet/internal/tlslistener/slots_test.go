package tlslistener

import (
	"context"
	"io"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// smallPort is a mutual port of node n0 with four slots and one CPU, and a dialer that it admits.
func smallPort(t *testing.T) (*Port, net.Listener, certs.Dialer) {
	ca, err := authority.Create(t.TempDir(), time.Now().Add(time.Hour))
	require.NoError(t, err)
	require.NoError(t, ca.Issue(authority.Subject{Name: "n0", Node: true}))
	files, err := certs.Open(certs.Paths{CA: ca.CAPath(), Cert: ca.CertPath("n0"), Key: ca.KeyPath("n0")}, "n0")
	require.NoError(t, err)
	gate := guard.NewGate(admission.Limits{}, slog.New(slog.DiscardHandler))
	p := New(Config{Node: "n0", Trusts: gate.Knows, Files: files, Mutual: true, CPU: make(Semaphore, 1),
		Limits: guard.Limits{Handshakes: 4, HandshakeMS: int(nettest.Timeout.Milliseconds())},
		Log:    slog.New(slog.DiscardHandler)})
	l := p.Listen(gate.Listen(nettest.Listen(t, "127.0.0.1:0")))
	t.Cleanup(func() {
		require.NoError(t, l.Close())
		goleak.VerifyNone(t)
	})
	return p, l, certs.Dialer{TLS: files.ClientConfig(certs.Protocol{}, false)}
}

// connect returns both ends of an admitted connection.
func connect(t *testing.T, l net.Listener, d certs.Dialer) (near net.Conn, far *Conn) {
	ctx, cancel := context.WithTimeout(t.Context(), nettest.Timeout)
	defer cancel()
	near, err := d.Dial(ctx, "n0", l.Addr().String())
	require.NoError(t, err)
	accepted, err := l.Accept()
	require.NoError(t, err)
	t.Cleanup(func() { _, _ = near.Close(), accepted.Close() })
	require.NoError(t, near.SetDeadline(time.Now().Add(nettest.Timeout)))
	return near, accepted.(*Conn)
}

// Limit: TLS handshakes in progress
func TestPort_StalledHandshakesHoldNoCPUAndEvictNoAdmittedConnection(t *testing.T) {
	_, l, d := smallPort(t)
	near, far := connect(t, l, d)
	require.NoError(t, far.Identity.CheckNode("n0"))
	var attackers []net.Conn
	for range 3 * 4 {
		conn, err := net.Dial("tcp", l.Addr().String())
		require.NoError(t, err)
		defer func() { _ = conn.Close() }()
		_, _ = conn.Write([]byte("\x16\x03\x01\x01\x00half a hello")) // it may already have been evicted
		attackers = append(attackers, conn)
	}
	closed := make(chan struct{}, len(attackers))
	for _, conn := range attackers {
		go func() { _, _ = io.Copy(io.Discard, conn); closed <- struct{}{} }()
	}
	nettest.Eventually(t, "all attackers but four are gone", func() bool { return len(closed) >= len(attackers)-4 })
	connect(t, l, d)

	far.WriteLast([]byte("still here"))
	require.NoError(t, far.Close())
	last, err := io.ReadAll(near)
	require.NoError(t, err)
	require.Equal(t, "still here", string(last), "the last words are encrypted like all others")
}

// Limit: TLS handshakes using the CPU concurrently
func TestPort_AHandshakeWaitsForTheCPUSemaphore(t *testing.T) {
	p, l, d := smallPort(t)
	p.cfg.CPU <- struct{}{}
	// The timeout is meant for the handshake, and must not interrupt the TCP connect.
	d.Connect = func(_ context.Context, network, address string) (net.Conn, error) {
		return net.Dial(network, address)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	_, err := d.Dial(ctx, "n0", l.Addr().String())
	require.ErrorIs(t, err, context.DeadlineExceeded)
	<-p.cfg.CPU
	connect(t, l, d)
}
