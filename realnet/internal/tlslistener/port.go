package tlslistener

import (
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// Config describes one port of a node.
type Config struct {
	Name      string // of the port, for the log
	Node      string // that listens
	Files     *certs.Files
	Protocol  certs.Protocol
	Mutual    bool   // a valid certificate is required; else a caller without one is a stranger, and let in
	ClearText bool   // connections without TLS are let in too
	Optional  bool   // the same, but only for a while: the log tells of them
	Refusal   []byte // the answer to those if they aren't, in the port's own protocol
	// NextProtocols are offered by ALPN. gRPC's clients insist on "h2".
	NextProtocols []string
	Turns         Turns // shared by all ports of a node
	Limits        guard.Limits
	Log           *slog.Logger
}

// Port is the TLS of one port, which may listen on several addresses.
type Port struct {
	cfg      Config
	slots    *guard.Admission // of connections whose handshake is under way
	queues   *queues
	warnings *guard.Warnings

	failed    atomic.Uint64
	clearOpen atomic.Int64
	lastClear atomic.Pointer[ClearCaller]
}

// New returns a Port; Listen makes it serve.
func New(cfg Config) *Port {
	return &Port{cfg: cfg, slots: guard.NewAdmission(cfg.Name+", TLS handshakes", cfg.Limits.Handshakes, cfg.Log),
		queues: newQueues(cfg.Turns), warnings: guard.NewWarnings(cfg.Log.With("port", cfg.Name))}
}

// Stats describes a port.
type Stats struct {
	Failed    uint64       // handshakes, since the start
	ClearOpen int          // connections in clear text
	LastClear *ClearCaller // nil: there was none
}

// ClearCaller is a connection in clear text that was let in.
type ClearCaller struct {
	Address string
	Time    time.Time
}

// Stats describes the port as it is now.
func (p *Port) Stats() Stats {
	open := p.clearOpen.Load() // first: a connection that is counted has its LastClear
	return Stats{Failed: p.failed.Load(), ClearOpen: int(open), LastClear: p.lastClear.Load()}
}

// Listen returns a listener that yields the connections of l as *Conn, once they are let in. Closing it
// closes l, ends the handshakes under way and waits for them.
func (p *Port) Listen(l net.Listener) net.Listener {
	w := &listener{Listener: l, port: p, ready: make(chan *Conn), closed: make(chan struct{})}
	w.wg.Go(w.acceptLoop)
	return w
}

type listener struct {
	net.Listener
	port  *Port
	ready chan *Conn
	wg    sync.WaitGroup

	closeOnce sync.Once
	closed    chan struct{}
}

// acceptPause is how long to wait when a connection can't be accepted, as when no file descriptor is left.
const acceptPause = 10 * time.Millisecond

func (l *listener) acceptLoop() {
	for {
		nc, err := l.Listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			l.port.warnings.Warn("connection not accepted", "reason", err)
			time.Sleep(acceptPause)
			continue
		}
		s := newSocket(nc, l.port.queues)
		if !l.port.slots.Acquire(&s.slot, nc.RemoteAddr(), s.abort) {
			s.abort()
			continue
		}
		l.wg.Go(func() { l.serve(s) })
		l.wg.Go(func() { s.abortOn(l.closed) })
	}
}

// serve takes a connection from its first byte to Accept.
func (l *listener) serve(s *socket) {
	defer s.slot.Release()
	conn := l.port.letIn(s)
	if conn == nil {
		s.abort()
		return
	}
	if conn.Identity.Verified {
		s.slot.Trust()
	}
	s.slot.SetBusy()
	select {
	case l.ready <- conn:
		s.settle()
	case <-s.settled:
		_ = conn.Close() // nobody has seen it
	}
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.ready:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *listener) Close() error {
	l.closeOnce.Do(func() { close(l.closed) })
	err := l.Listener.Close()
	l.wg.Wait()
	return err
}
