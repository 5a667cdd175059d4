package guard

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// A Pacer is a connection that waits for admission.Input while its caller has no role. It lies beneath TLS and the
// protocols, so it also covers input that never becomes a request, such as TLS key updates and HTTP/2 settings.
//
// It limits nothing until SetCaller is called. SetCaller and Wait do nothing for a nil Pacer. A Pacer is safe for
// concurrent use, but calls of Read must not overlap.
type Pacer struct {
	net.Conn
	gate   *Gate
	caller atomic.Pointer[Caller]
	open   context.Context // cancelled by Close
	close  func()

	unpaid int64 // cost of the reads since the last wait, accessed only by Read

	mu     sync.Mutex
	claims []*Claim // granted during the last admission.InputPeriod, oldest first
}

// Listen wraps l so that Accept returns each connection as a *Pacer.
func (g *Gate) Listen(l net.Listener) net.Listener { return pacedListener{l, g} }

type pacedListener struct {
	net.Listener
	gate *Gate
}

// Accept implements net.Listener.
func (l pacedListener) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	open, cancel := context.WithCancel(context.Background())
	return &Pacer{Conn: nc, gate: l.gate, open: open, close: cancel}, nil
}

// PacerOf returns the Pacer of c, unwrapping layers such as TLS. It returns nil if c did not come from Gate.Listen.
func PacerOf(c net.Conn) *Pacer { return unwrap[*Pacer](c) }

// SetCaller records who is using the connection. hasRole is called for every read, and must not block.
//
// If the caller is a user with a role, its address becomes known, and the Input that it has used is given back.
// Clients with passwords or tokens can therefore open connections at any rate.
func (p *Pacer) SetCaller(user string, hasRole func() bool) {
	if p == nil {
		return
	}
	p.caller.Store(&Caller{Name: user, HasRole: hasRole})
	if user == command.Anonymous || !hasRole() {
		return
	}
	p.gate.authenticated(p.RemoteAddr())
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, claim := range p.claims {
		claim.Release()
	}
}

func (p *Pacer) restricted() bool {
	caller := p.caller.Load()
	return caller != nil && !caller.HasRole()
}

// Wait blocks until the node may take a step of the given cost for the caller. It returns at once if the caller has a
// role. If the caller gets no turn within admission.StallTime, Wait closes the connection and returns net.ErrClosed.
func (p *Pacer) Wait(cost int64) error {
	if p == nil || !p.restricted() {
		return nil
	}
	account := p.gate.Open(p.caller.Load().Name, p.RemoteAddr(), func() bool { return false })
	defer account.Close()
	claim := account.NewClaim(admission.Input)
	if !claim.Resize(cost) {
		p.gate.warnings.Warn("slowing down callers without a role, because they have used up their allowance",
			"client", account.Client(), "next", "give that client credentials and a role, or block its address")
		ctx, cancel := context.WithTimeout(p.open, admission.StallTime)
		defer cancel()
		// The caller may have authenticated on another goroutine in the meantime.
		if claim.Acquire(ctx, cost) != nil && p.restricted() {
			_ = p.Close() // the socket may already be closed
			return net.ErrClosed
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.claims = append(p.claims, claim)
	time.AfterFunc(admission.InputPeriod, p.releaseOldest)
	return nil
}

func (p *Pacer) releaseOldest() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.claims[0].Release()
	p.claims = p.claims[1:]
}

// pacedReadBytes is the most that is read at a time from a caller without a role. It is also the cost at which reads
// must be paid for, so the first bytes of a client, which contain its credentials, need no turn of their own.
const pacedReadBytes = 1 << 10

// Read implements net.Conn. An event loop that polls the socket must not block, so it gets syscall.EAGAIN for a caller
// without a role, and must leave the input to the connection's own goroutine.
func (p *Pacer) Read(b []byte) (int, error) {
	if !p.restricted() {
		return p.Conn.Read(b)
	}
	if socket, ok := p.Conn.(interface{ Polled() bool }); ok && socket.Polled() {
		return 0, syscall.EAGAIN
	}
	if p.unpaid >= pacedReadBytes {
		if err := p.Wait(p.unpaid); err != nil {
			return 0, err
		}
		p.unpaid = 0
	}
	defer time.AfterFunc(admission.MaxWithoutInput, p.endSilence).Stop()
	n, err := p.Conn.Read(b[:min(len(b), pacedReadBytes)])
	p.unpaid += admission.ReadCost + int64(n)
	return n, err
}

// endSilence closes the connection unless the caller has got a role while Read was blocked.
func (p *Pacer) endSilence() {
	if p.restricted() {
		_ = p.Close() // the socket may already be closed
	}
}

// Close implements net.Conn. It also ends the calls of Wait.
func (p *Pacer) Close() error {
	p.close()
	return p.Conn.Close()
}

// NetConn returns the underlying connection so that socket options can be set.
func (p *Pacer) NetConn() net.Conn { return p.Conn }

// CloseWrite shuts down the sending side of the connection, if the connection supports that.
func (p *Pacer) CloseWrite() error { return CloseWrite(p.Conn) }

// WriteLast passes b to the function WriteLast for the underlying connection.
func (p *Pacer) WriteLast(b []byte) { WriteLast(p.Conn, b) }
