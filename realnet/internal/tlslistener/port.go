package tlslistener

import (
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// Config holds the settings of a Port.
type Config struct {
	Name     string // name of the port, used in log messages
	Node     string // name of the local node
	Files    *certs.Files
	Protocol certs.Protocol
	// Mutual requires clients to present a valid certificate. If it is false, a client without one
	// is admitted as unauthenticated.
	Mutual bool
	// AllowNoCertificate makes a Mutual port admit a client that presents no certificate at all. The
	// port's protocol must then authenticate the client.
	AllowNoCertificate bool
	// EtcdIgnoresNames sets Conn.IgnoredByEtcd for all certificates, instead of only those without a common name.
	EtcdIgnoresNames bool
	AllowPlaintext   bool   // also accept connections without TLS
	Optional         bool   // like AllowPlaintext, but logs a warning (used while migrating to TLS)
	Refusal          []byte // response to refused plaintext connections, in the port's own protocol
	// OtherRefusals replaces Refusal for the port's other protocols, by the first byte of a connection.
	OtherRefusals map[byte][]byte
	// NextProtocols lists the protocols offered through ALPN. gRPC clients require "h2".
	NextProtocols []string
	CPU           Semaphore // limits the CPUs used for handshakes, shared by all ports of a node
	// Slots limits the handshakes in progress, and may be shared with other ports. If it is nil, the
	// Port has Limits.Handshakes slots to itself.
	Slots *guard.Slots
	// Trusts is the guard.Slots.Trusts of the slots that the Port has to itself.
	Trusts func(netip.Prefix) bool
	Limits guard.Limits
	Log    *slog.Logger
	// Revoked returns an error if the valid certificate of a connection must be refused. It is called for
	// every write, and may be nil. Call Port.CloseRevoked when its results change.
	Revoked func(*Conn) error
	// IsNode, if not nil, decides instead of the key usages whether a verified certificate identifies a node.
	IsNode func(certs.Identity) bool
}

// A Port holds the TLS settings, handshake limits and statistics of one port, which may listen on
// several addresses. It is safe for concurrent use.
type Port struct {
	cfg      Config
	slots    *guard.Slots // limits the number of concurrent handshakes
	large    *guard.Slots // limits the handshakes that have exceeded smallHandshakeBytes
	queues   *queues
	warnings *guard.Warnings
	verified verifiedConns

	failed        atomic.Uint64
	plaintextOpen atomic.Int64
	lastPlaintext atomic.Pointer[PlaintextClient]
}

// New returns a Port with the given configuration. Call Listen to accept connections.
func New(cfg Config) *Port {
	if cfg.Slots == nil {
		cfg.Slots = guard.NewSlots(cfg.Name+", TLS handshakes", cfg.Limits.Handshakes, cfg.Log)
		cfg.Slots.Trusts = cfg.Trusts
	}
	return &Port{cfg: cfg, slots: cfg.Slots, large: guard.NewSlots(cfg.Name+", large TLS handshakes", cfg.Limits.Handshakes, cfg.Log),
		queues: newQueues(cfg.CPU), warnings: guard.NewWarnings(cfg.Log.With("port", cfg.Name))}
}

// Stats holds the connection statistics of a Port.
type Stats struct {
	Failed        uint64           // total number of failed handshakes and refused plaintext connections
	PlaintextOpen int              // number of open plaintext connections
	LastPlaintext *PlaintextClient // most recent plaintext connection, or nil if there was none
}

// PlaintextClient records the remote address and time of an admitted plaintext connection.
type PlaintextClient struct {
	Address string
	Time    time.Time
}

// Stats returns the current statistics of the port.
func (p *Port) Stats() Stats {
	// Load the count first. This guarantees that LastPlaintext is set whenever the count is
	// nonzero.
	open := p.plaintextOpen.Load()
	return Stats{Failed: p.failed.Load(), PlaintextOpen: int(open), LastPlaintext: p.lastPlaintext.Load()}
}

// Listen wraps l in a listener whose Accept method returns admitted connections as *Conn values.
// Closing the returned listener closes l, aborts the handshakes in progress and waits for them to
// end.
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

// acceptPause is the delay before retrying after Accept fails, for example because the process has
// run out of file descriptors.
const acceptPause = 10 * time.Millisecond

func (l *listener) acceptLoop() {
	for {
		nc, err := l.Listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			l.port.warnings.Warn("failed to accept a connection", "reason", err)
			time.Sleep(acceptPause)
			continue
		}
		s := newSocket(nc, l.port)
		if !l.port.slots.Acquire(&s.slot, nc.RemoteAddr(), s.abort) {
			s.abort()
			continue
		}
		l.wg.Go(func() { l.serve(s) })
		l.wg.Go(func() { s.abortOn(l.closed) })
	}
}

// serve performs the handshake on a new socket and delivers the resulting connection to Accept.
func (l *listener) serve(s *socket) {
	defer s.slot.Release()
	conn := l.port.admit(s)
	if s.largeSlot != nil {
		s.largeSlot.Release()
	}
	if conn == nil || !l.port.track(conn) {
		s.abort()
		return
	}
	if conn.Identity.Verified {
		// Only nodes have a role on the messaging port. The other ports set the caller again.
		guard.PacerOf(conn).SetCaller(conn.Identity.Name, func() bool { return conn.Identity.Node })
	}
	s.slot.SetBusy()
	select {
	case l.ready <- conn:
	case <-s.settled:
		_ = conn.Close() // aborted before Accept returned the connection
	}
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.ready:
		// Settle the socket before returning it. Otherwise Close could abort a connection that is already in use.
		conn.socket.settle()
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
