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
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/epoll"
)

// Config is what a Service needs to know of its node.
type Config struct {
	ClusterID string
	Name      string // of this node
	ReadOnly  bool   // updates are refused, and reads need no master
	Witness   bool   // the node has no data to read
	Functions command.Functions
	Limits    guard.Limits // with the defaults filled in
	Log       *slog.Logger
	Audit     *guard.Audit

	MaxValueBytes int           // a value of this length or more is refused; 0: command.MaxValueBytes
	Reporting     time.Duration // how often the statistics are logged and begin anew; 0: never

	// The members change while the node runs, so these two are functions.
	Singleton func() bool              // this node is the only voter: no other node can be the master
	Members   func() client.Membership // the answer to wire.HookMembers
}

// Service speaks the Arakoon client protocol (realnet/wire): a session per
// connection, each with a goroutine that reads and, once it needs it, one
// that writes the answers to updates. Between requests a session rests in an eventLoop.
//
// What Arakoon promises about one connection is kept with pipelining as well, by the
// rules of connorder.Pipeline: requests are answered in order, a read sees exactly the
// updates before it, and behind an answer that closes the connection nothing is executed.
type Server struct {
	backend       Backend
	cfg           Config
	warnings      *guard.Warnings
	requestBudget *budget // for large requests that are being received
	answerBudget  *budget // for answers that are being read and written
	long          longReads
	backlogBudget *budget // for answers to updates that wait for those before them
	watchBudget   *budget // for messages to watchers that are being made and written
	fairQueue     fairQueue
	period        atomic.Pointer[period] // of the statistics
	stopReports   context.CancelFunc

	slots         *guard.Admission // of all clients
	operatorSlots *guard.Admission // for connections that found slots full; they may not read or write data
	watcherSlots  *guard.Admission

	loops     []*eventLoop // started with the first connection that can rest
	loopsOnce sync.Once
	tokens    uint32 // given to sessions; guarded by mu

	hub             *hub
	stalledWatchers atomic.Uint64

	mu            sync.Mutex
	sessions      map[*session]struct{}
	closed        bool
	endedCounters counters // of the sessions that have ended
	sums          singleflight.Group

	drainMu sync.Mutex // locked while a closing connection's input is drained

	listeners []net.Listener
	wg        sync.WaitGroup
}

// acceptPause is how long to wait when a connection can't be accepted: mostly
// there are no file descriptors left, and some will come back.
const acceptPause = 10 * time.Millisecond

// What ending a connection may cost.
const (
	lingerTime     = time.Second // to let the client take the last answer
	lingerBytes    = 64 << 10    // of input that are read and dropped meanwhile
	maxLingerBytes = 64 << 20    // the same, for one connection at a time
)

// operatorSlots is how many connections there may be beyond the limit at a time. They
// are for operators: all that reads or writes data is refused there.
const operatorSlots = 32

// New returns a Service for the given listeners. It accepts no connection before Start. Only connections
// of epoll.Listen are served by event loops.
func New(cfg Config, backend Backend, listeners []net.Listener) *Server {
	return &Server{cfg: cfg, backend: backend, listeners: listeners, hub: newHub(backend)}
}

// Start begins to accept connections, and returns at once.
func (v *Server) Start() {
	v.period.Store(&period{start: time.Now()})
	v.sessions = map[*session]struct{}{}
	v.requestBudget, v.answerBudget, v.backlogBudget = newBudget(v.cfg.Limits.Scale(largeRequests)), newBudget(v.cfg.Limits.Scale(largeAnswers)), newBudget(v.cfg.Limits.Scale(waitingAnswers))
	v.watchBudget = newWatchBudget()
	v.long = newLongReads()
	v.warnings = guard.NewWarnings(v.cfg.Log)
	v.slots = guard.NewAdmission("client", v.cfg.Limits.Connections, v.cfg.Log)
	v.operatorSlots = guard.NewAdmission("", operatorSlots, slog.New(slog.DiscardHandler)) // the first one has logged it
	v.watcherSlots = guard.NewAdmission("client (watchers)", v.cfg.Limits.Watchers, v.cfg.Log)
	v.wg.Go(v.hub.run)
	for _, l := range v.listeners {
		v.wg.Go(func() { v.accept(l) })
	}
	ctx, stop := context.WithCancel(context.Background())
	v.stopReports = stop
	v.wg.Go(func() { v.reportUntil(ctx.Done()) })
}

// Admission returns the connection slots of all clients, once the Service has started.
func (v *Server) Admission() *guard.Admission { return v.slots }

// Close ends all connections and waits for their goroutines. It comes after the
// loop has ended, so nobody waits for an answer that could still come.
func (v *Server) Close() {
	v.stopReports()
	for _, l := range v.listeners {
		_ = l.Close() // makes accept return
	}
	v.mu.Lock()
	if !v.closed {
		close(v.hub.closed)
	}
	v.closed = true
	for s := range v.sessions { // any order: all of them end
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
			v.warnings.Warn("client connection not accepted", "reason", err)
			time.Sleep(acceptPause)
			continue
		}
		guard.SetUserTimeout(nc, time.Duration(v.cfg.Limits.ClientStallMS)*time.Millisecond)
		guard.BoundUnsent(nc)
		v.startSession(nc)
	}
}

// startSession makes a session of a connection, or closes it.
func (v *Server) startSession(nc net.Conn) {
	s := newSession(v, nc)
	s.forOperators = !v.slots.Acquire(s.slot, nc.RemoteAddr(), s.evict)
	in := !s.forOperators || v.operatorSlots.Acquire(s.slot, nc.RemoteAddr(), s.evict)
	v.mu.Lock()
	defer v.mu.Unlock()
	if !in || v.closed {
		s.slot.Release()
		s.kill()
		return
	}
	v.sessions[s] = struct{}{}
	v.assignLoop(s)
	v.wg.Go(s.readLoop)
}

// assignLoop gives a session the event loop in which it rests, if it can. The caller holds mu.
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

// linger closes a connection so that the client receives the last answer: a close with unread input
// would make the kernel discard it. Only one connection at a time is drained beyond lingerBytes, so
// that clients that keep sending can't keep the node busy.
func (v *Server) linger(nc net.Conn) {
	if h, ok := nc.(interface{ CloseWrite() error }); ok && h.CloseWrite() == nil {
		end := time.Now().Add(lingerTime)
		_ = nc.SetReadDeadline(end) // an error shows at the read
		if n, _ := io.CopyN(io.Discard, nc, lingerBytes); n == lingerBytes {
			v.drain(nc, end)
		}
	}
	_ = nc.Close() // nothing is left to be said
}

func (v *Server) drain(nc net.Conn, end time.Time) {
	if !v.drainMu.TryLock() {
		time.Sleep(time.Until(end))
		return
	}
	defer v.drainMu.Unlock()
	_, _ = io.CopyN(io.Discard, nc, maxLingerBytes)
}
