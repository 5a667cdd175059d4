package native

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
	"github.com/openvstorage/arakoon-go/realnet/internal/watchers"
	"github.com/openvstorage/arakoon-go/realnet/server/internal/epoll"
)

// Config holds the settings of a Server.
type Config struct {
	ClusterID string
	Name      string // name of the local node
	Witness   bool   // the node is a witness and cannot serve reads
	Encrypted bool   // the port uses TLS
	// Authorities returns the value for command.Authenticated.Authorities.
	Authorities func() command.Fingerprints
	Tokens      *backend.Tokens
	// NodeOfProgram returns the node inside the program with the given token, or "" if there is none.
	NodeOfProgram func(token string) string
	Functions     command.Functions
	Limits        guard.Limits       // resource limits, with defaults already filled in
	Gate          *guard.Gate        // admits the work of all client ports
	Watchers      *watchers.Registry // holds the watchers of all client ports
	Log           *slog.Logger
	Audit         *guard.Audit

	// Slots limits the connections to all client ports of the node. If it is nil, the Server has
	// Limits.Connections slots to itself.
	Slots *guard.Slots

	// These structs hold the options, with defaults already filled in.
	config.Settings
	config.NodeSettings

	// The following fields are functions because the cluster membership can change at run time.
	Singleton func() bool                   // reports whether this node is the only voter
	Members   func() clusterinfo.Membership // returns the cluster membership that is reported to clients
}

// Server serves the Arakoon client protocol on a set of listeners. Each connection has a session
// with a reader goroutine and, when needed, a writer goroutine for the responses to updates.
// Between requests, a session is parked in an eventLoop.
//
// Although requests are pipelined, the Server preserves Arakoon's per-connection guarantees by
// using connorder.Pipeline. Responses are sent in request order, a read observes the updates that
// precede it on the connection and none that follow it, and no request is executed after one whose
// response closes the connection.
type Server struct {
	backend     Backend
	cfg         Config
	warnings    *guard.Warnings
	period      atomic.Pointer[period] // the current reporting period of the statistics
	stopReports context.CancelFunc
	draining    context.Context // cancelled by Drain
	drain       context.CancelFunc

	slots *guard.Slots // connection slots for regular clients
	// operatorSlots holds extra connection slots for admin commands, which are used once the
	// regular slots are full.
	operatorSlots *guard.Slots

	loops     []*eventLoop // started by the first connection that supports the fast path
	loopsOnce sync.Once
	tokens    uint32 // last epoll token assigned to a session, guarded by mu

	mu            sync.Mutex
	sessions      map[*session]struct{}
	closed        bool
	endedCounters counters // accumulated counters of closed sessions
	sums          singleflight.Group

	drainMu sync.Mutex // allows one closing connection at a time to discard a lot of input

	listeners []net.Listener
	wg        sync.WaitGroup
}

// acceptPause is the delay after a failed Accept. The usual cause is a temporary shortage of file
// descriptors.
const acceptPause = 10 * time.Millisecond

// Limits on the graceful shutdown of a connection.
const (
	lingerTime     = time.Second // time allowed for the client to read the last response
	lingerBytes    = 64 << 10    // bytes of unread input that any closing connection may discard
	maxLingerBytes = 64 << 20    // additional bytes that one connection at a time may discard
)

// operatorSlots is the number of extra connections that are accepted when the connection limit has
// been reached. They let operators run admin commands on a saturated node, and cannot be used for
// reads or updates.
const operatorSlots = 32

// New returns a Server for the given listeners. It does not accept connections until Start is
// called. The fast path is available only for listeners that are wrapped with epoll.Listen.
func New(cfg Config, backend Backend, listeners []net.Listener) *Server {
	draining, drain := context.WithCancel(context.Background())
	return &Server{cfg: cfg, backend: backend, listeners: listeners, draining: draining, drain: drain}
}

// Start begins accepting connections in the background.
func (v *Server) Start() {
	v.period.Store(&period{start: time.Now()})
	v.sessions = map[*session]struct{}{}
	v.warnings = guard.NewWarnings(v.cfg.Log)
	v.slots = v.cfg.Slots
	if v.slots == nil {
		v.slots = guard.NewSlots("client", v.cfg.Limits.Connections, v.cfg.Log)
	}
	// The operator slots do not log, because v.slots already logs that the connection limit was
	// reached.
	v.operatorSlots = guard.NewSlots("", operatorSlots, slog.New(slog.DiscardHandler))
	for _, l := range v.listeners {
		v.wg.Go(func() { v.accept(l) })
	}
	ctx, stop := context.WithCancel(context.Background())
	v.stopReports = stop
	v.wg.Go(func() { v.reportUntil(ctx.Done()) })
}

// MsgStopping is the message with which a stopping node refuses a request that it has not executed.
// Its code is command.CodeNotMaster, the only one after which the Python clients of the OCaml Arakoon
// repeat an update.
const MsgStopping = "the node is stopping"

// Drain closes the listeners, ends the watches, refuses further updates, and closes the connections that wait for no
// response. It reports whether all connections have received their responses. The caller should repeat the call
// until it returns true, and must then call Close.
func (v *Server) Drain() bool {
	v.drain()
	v.closeListeners()
	v.mu.Lock()
	defer v.mu.Unlock()
	drained := true
	for s := range v.sessions { // order does not matter
		drained = s.drain() && drained
	}
	return drained
}

func (v *Server) closeListeners() {
	for _, l := range v.listeners {
		_ = l.Close() // the listener may already be closed
	}
}

// Close closes the listeners and all connections, and waits for their goroutines to exit. It must
// be called after the node loop has stopped, so that no further responses are delivered. Idle
// connections get the same refusal as from Drain.
func (v *Server) Close() {
	v.stopReports()
	v.closeListeners()
	v.mu.Lock()
	v.closed = true
	for s := range v.sessions { // order does not matter: all sessions are closed
		s.drain() // a node that reopens its files, or whose stop is cut short, has not called Drain
		s.kill()
	}
	v.mu.Unlock()
	for _, l := range v.loops {
		l.poller.Close()
	}
	v.wg.Wait()
}

func (v *Server) accept(l net.Listener) {
	for {
		nc, err := l.Accept()
		if err != nil {
			if errors.Is(err, net.ErrClosed) {
				return
			}
			v.warnings.Warn("failed to accept a client connection", "reason", err)
			time.Sleep(acceptPause)
			continue
		}
		guard.SetUserTimeout(nc, time.Duration(v.cfg.Limits.ClientStallMS)*time.Millisecond)
		guard.BoundUnsent(nc)
		v.startSession(nc, nil)
	}
}

// startSession starts serving nc, or closes it if no connection slot is available or the Server is
// closed. first holds the bytes that have already been read from nc.
func (v *Server) startSession(nc net.Conn, first []byte) {
	s := newSession(v, nc)
	s.buf = first
	caller := v.slotCaller(s.user)
	s.forOperators = !v.slots.AcquireAs(s.slot, caller, nc.RemoteAddr(), s.evict)
	admitted := !s.forOperators || v.operatorSlots.AcquireAs(s.slot, caller, nc.RemoteAddr(), s.evict)
	v.mu.Lock()
	defer v.mu.Unlock()
	if !admitted || v.closed {
		s.slot.Release()
		s.kill()
		return
	}
	v.sessions[s] = struct{}{}
	v.assignLoop(s)
	v.wg.Go(s.readLoop)
}

// slotCaller returns the identity under which a connection of user holds its slot. A policy that is
// still pending may lack the user's role, so it does not count against the user.
func (v *Server) slotCaller(user string) guard.Caller {
	return guard.Caller{Name: user, HasRole: func() bool { return v.backend.PolicyPending() || v.backend.Policy().HasRole(user) }}
}

// assignLoop assigns s to an event loop if its connection can use the fast path. v.mu must be held.
func (v *Server) assignLoop(s *session) {
	s.socket = epoll.SocketOf(s.nc)
	if s.socket == nil || s.forOperators {
		return
	}
	v.loopsOnce.Do(v.startEventLoops)
	if len(v.loops) > 0 {
		v.tokens++
		s.loop = v.loops[v.tokens%uint32(len(v.loops))]
		s.token = v.tokens
	}
}

func (v *Server) forget(s *session) {
	v.mu.Lock()
	defer v.mu.Unlock()
	delete(v.sessions, s)
	v.endedCounters.merge(&s.counters)
}

// linger closes nc gracefully. It first discards pending input, because closing a socket with
// unread data resets the connection, which can make the client lose the last response.
//
// Only one connection at a time may discard more than lingerBytes, so that clients that keep
// sending cannot consume much CPU.
func (v *Server) linger(nc net.Conn) {
	if h, ok := nc.(interface{ CloseWrite() error }); ok && h.CloseWrite() == nil {
		end := time.Now().Add(lingerTime)
		_ = nc.SetReadDeadline(end) // any error is reported by the read
		if n, _ := io.CopyN(io.Discard, nc, lingerBytes); n == lingerBytes {
			v.discardInput(nc, end)
		}
	}
	_ = nc.Close()
}

func (v *Server) discardInput(nc net.Conn, end time.Time) {
	if !v.drainMu.TryLock() {
		time.Sleep(time.Until(end))
		return
	}
	defer v.drainMu.Unlock()
	_, _ = io.CopyN(io.Discard, nc, maxLingerBytes)
}
