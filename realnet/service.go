package realnet

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// backend is what the client service asks of the node; Server is the real one.
type backend interface {
	submit(calls []*call) error
	admit(update []byte) error
	reads() *replica.ReadView
	clock() core.Instant
	status() replica.Status
	// What follows calls done on the loop's goroutine, which must not block.
	dropMaster(done func(error))
	checkpoint(done func(error))
	// collapse tells its steps in the same way, first how many there are.
	collapse(keep int, step func(replica.Progress), done func(error))
	// backup makes a copy of the newest checkpoint, unless over is closed before.
	backup(over <-chan struct{}) (size int64, from io.ReadCloser, err error)
}

// service speaks the Arakoon client protocol (realnet/wire): a session per
// connection, each with a goroutine that reads and, once it has an update, one
// that writes the answers to updates.
//
// What Arakoon promises about one connection is kept with pipelining as well, by the
// rules of connorder.Pipeline: requests are answered in order, a read sees exactly the
// updates before it, and behind an answer that closes the connection nothing is executed.
type service struct {
	backend   backend
	cluster   string
	node      string
	singleton func() bool // it is the only voter: no other node can be the master
	members   func() client.Membership
	readonly  bool // updates are refused, reads need no master
	witness   bool // there is no data to read
	functions command.Functions
	limits    Limits
	log       *slog.Logger
	warn      *warnings
	requests  *budget // for large requests that are being received
	answers   *budget // for answers that are being read and written
	long      longReads
	waiting   *budget // for answers to updates that wait for those before them
	updates   fairQueue
	started   time.Time

	places  *admission // of all clients
	reserve *admission // beyond them, for the orders of operators

	mu       sync.Mutex
	sessions map[*session]struct{}
	closed   bool
	past     tally // of the sessions that have ended
	sums     singleflight.Group

	lingering sync.Mutex // while a client is read out whose connection ends

	listeners []net.Listener
	wg        sync.WaitGroup
}

// acceptPause is how long to wait when a connection can't be accepted: mostly
// there are no file descriptors left, and some will come back.
const acceptPause = 10 * time.Millisecond

// What ending a connection may cost.
const (
	lingerTime  = time.Second // to let the client take the last answer
	lingerBytes = 64 << 10    // of its that are read and dropped meanwhile
	lingerMost  = 64 << 20    // the same, for one connection at a time
)

// operatorPlaces is how many connections there may be beyond the limit at a time. They
// are for operators: all that reads or writes data is refused there.
const operatorPlaces = 32

func startService(s *Server, ls []net.Listener) *service {
	v := &service{backend: s, cluster: s.cfg.ClusterID, node: s.cfg.Name, functions: command.Functions(s.cfg.Functions),
		readonly: s.cfg.ReadOnly, witness: s.cfg.Nodes[s.cfg.self()].Witness, limits: s.cfg.Limits, log: s.cfg.Log, listeners: ls}
	v.singleton, v.members = s.singleton, s.membership
	v.start()
	return v
}

// singleton reports whether this node is the only voter; before there is a cluster, by its file.
func (s *Server) singleton() bool {
	if voters := s.loop.published.Load().Members.Voters; len(voters) > 0 {
		return len(voters) == 1 && voters[0].Name == s.cfg.Name
	}
	return !slices.ContainsFunc(s.cfg.Nodes, func(n Node) bool { return !n.Learner && n.Name != s.cfg.Name })
}

func (v *service) start() {
	v.started = time.Now()
	v.sessions = map[*session]struct{}{}
	v.requests, v.answers, v.waiting = newBudget(v.limits.part(largeRequests)), newBudget(v.limits.part(largeAnswers)), newBudget(v.limits.part(waitingAnswers))
	v.long = newLongReads()
	v.warn = newWarnings(v.log)
	v.places = newAdmission("client", v.limits.Connections, v.log)
	v.reserve = newAdmission("", operatorPlaces, slog.New(slog.DiscardHandler)) // the first one has logged it
	for _, l := range v.listeners {
		v.wg.Go(func() { v.accept(l) })
	}
}

// close ends all connections and waits for their goroutines. It comes after the
// loop has ended, so nobody waits for an answer that could still come.
func (v *service) close() {
	for _, l := range v.listeners {
		_ = l.Close() // makes accept return
	}
	v.mu.Lock()
	v.closed = true
	for s := range v.sessions { // any order: all of them end
		s.kill()
	}
	v.mu.Unlock()
	v.wg.Wait()
}

func (v *service) accept(l net.Listener) {
	for {
		nc, err := l.Accept()
		if err != nil {
			if errors.Is(err, net.ErrClosed) {
				return
			}
			v.warn.warn("client connection not accepted", "reason", err)
			time.Sleep(acceptPause)
			continue
		}
		setUserTimeout(nc, time.Duration(v.limits.ClientStallMS)*time.Millisecond)
		boundUnsent(nc)
		v.admit(nc)
	}
}

// admit makes a session of a connection, or closes it.
func (v *service) admit(nc net.Conn) {
	s := newSession(v, nc)
	s.forOperators = !v.places.enter(&s.place, nc.RemoteAddr(), s.makeWay)
	in := !s.forOperators || v.reserve.enter(&s.place, nc.RemoteAddr(), s.makeWay)
	v.mu.Lock()
	defer v.mu.Unlock()
	if !in || v.closed {
		s.place.leave()
		s.kill()
		return
	}
	v.sessions[s] = struct{}{}
	v.wg.Go(s.read)
}

func (v *service) forget(s *session) {
	v.mu.Lock()
	defer v.mu.Unlock()
	delete(v.sessions, s)
	v.past.add(&s.tally)
}

// linger ends a connection so that the client gets what was said last: a close
// with unread input would make the kernel throw it away. Many clients that go on
// sending must not keep the node busy: one of them is read out, the others have a moment.
func (v *service) linger(nc net.Conn) {
	if h, ok := nc.(interface{ CloseWrite() error }); ok && h.CloseWrite() == nil {
		end := time.Now().Add(lingerTime)
		_ = nc.SetReadDeadline(end) // an error shows at the read
		if n, _ := io.CopyN(io.Discard, nc, lingerBytes); n == lingerBytes {
			v.readOut(nc, end)
		}
	}
	_ = nc.Close() // nothing is left to be said
}

func (v *service) readOut(nc net.Conn, end time.Time) {
	if !v.lingering.TryLock() {
		time.Sleep(time.Until(end))
		return
	}
	defer v.lingering.Unlock()
	_, _ = io.CopyN(io.Discard, nc, lingerMost)
}
