package admin

import (
	"bufio"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/changefeed"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/metrics"
	"github.com/openvstorage/arakoon-go/realnet/internal/watchers"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/realnet/server/native"
)

// follower is the Backend of a healthy node that knows a master and has no state.
type follower struct{ Backend }

func (follower) Status() replica.Status {
	return replica.Status{Name: "n0", Role: core.RoleFollower, Master: "n1", Vote: core.VoteCounts,
		Members: core.Membership{Voters: []core.Member{{Name: "n0"}, {Name: "n1"}}}}
}

func (follower) Vitals() Vitals {
	return Vitals{Store: &kvstore.Stats{}, JobTimes: new([replica.JobKinds]metrics.Stopwatch)}
}

func (follower) Policy() *auth.Policy { return nil }

func (follower) PolicyPending() bool { return false }

func (follower) Protection() clusterinfo.Protection { return clusterinfo.Protection{} }

func (follower) LocalView() (*kvstore.View, core.Instance) { return nil, 0 }

// adminOf starts the admin port of a follower that has neither peers nor clients.
func adminOf(t *testing.T) *Server { return adminFor(t, follower{}, "", nettest.Timeout) }

// adminFor is like adminOf for any backend, backup destination and handshake timeout.
func adminFor(t *testing.T, backend Backend, destination string, handshake time.Duration) *Server {
	cfg := Config{
		Name: "n0", Nodes: peer.Nodes{{Name: "n0"}}, Log: slog.New(slog.DiscardHandler),
		Settings: config.Settings{BackupDestination: destination},
	}
	cfg.Limits.HandshakeMS = int(handshake.Milliseconds())
	cfg.Limits.ClientStallMS = int(nettest.Timeout.Milliseconds())
	cfg.Limits.SetDefaults()
	cfg.Gate = guard.NewGate(cfg.Limits.Gate(), cfg.Log)
	cfg.ClientSlots = guard.NewSlots("client", cfg.Limits.Connections, cfg.Log)
	cfg.Audit = guard.NewAudit(cfg.Log)
	peers := peer.NewTransport(&peer.Config{Name: cfg.Name, Nodes: cfg.Nodes, Log: cfg.Log}, core.Incarnation{},
		[]net.Listener{nettest.Listen(t, "127.0.0.1:0")}, nil, nil)
	clients := native.New(native.Config{Watchers: watchers.New(unchanged{}), Log: cfg.Log}, unchanged{}, nil)
	clients.Start()
	s := New(cfg, backend, peers, clients)
	s.Start(nettest.Listen(t, "127.0.0.1:0"))
	t.Cleanup(func() {
		clients.Close()
		s.Close()
		peers.Close()
		// After a request with an unread body, package http sleeps for half a second before it closes the connection.
		goleak.VerifyNone(t, goleak.IgnoreAnyFunction("net/http.(*conn).closeWriteAndWait"))
	})
	return s
}

// begin sends the beginning of a request to the admin port.
func begin(t *testing.T, s *Server, text string) net.Conn {
	conn, err := net.Dial("tcp", s.Addr().String())
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	require.NoError(t, conn.SetDeadline(time.Now().Add(nettest.Timeout)))
	_, err = io.WriteString(conn, text)
	require.NoError(t, err)
	return conn
}

// slowFollower is a follower that notices overlapping calls of Vitals.
type slowFollower struct {
	follower
	calls      atomic.Int32
	overlapped atomic.Bool
}

func (f *slowFollower) Vitals() Vitals {
	if f.calls.Add(1) > 1 {
		f.overlapped.Store(true)
	}
	defer f.calls.Add(-1)
	time.Sleep(10 * time.Millisecond)
	return f.follower.Vitals()
}

// Limit: Concurrent scrapes of the metrics
func TestAdmin_ScrapesTakeTurns(t *testing.T) {
	backend := &slowFollower{}
	started := adminOf(t)
	s := New(started.cfg, backend, started.peers, started.clients) // without Start, only scrapes call the backend
	var scrapes sync.WaitGroup
	for range 8 {
		scrapes.Go(func() { assert.HTTPSuccess(t, s.Metrics().ServeHTTP, http.MethodGet, "/metrics", nil) })
	}
	scrapes.Wait()
	require.False(t, backend.overlapped.Load(), "two scrapes ran at the same time")
}

// Limit: Connections to the admin port
func TestAdmin_ReadyzRespondsOnAFullPort(t *testing.T) {
	s := adminFor(t, follower{}, "", time.Hour) // so that no timeout closes a connection
	var silent []net.Conn
	for range maxConnections + 5 {
		silent = append(silent, begin(t, s, "GET /metrics HTTP/1.1\r\nHost: x\r\n"))
	}
	code, body := nettest.HTTPGet(t, s.Addr(), "/readyz")
	require.Equal(t, http.StatusOK, code, body)
	nettest.RequireClosed(t, silent[0], "the idlest connection is evicted")
}

func TestAdmin_RequestsThatWithholdTheirBodiesDoNotLockOutProbes(t *testing.T) {
	s := adminFor(t, follower{}, "", time.Hour) // so that no timeout closes a connection
	for range maxConnections {
		conn := begin(t, s, "GET /readyz HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\n")
		_, err := conn.Read(make([]byte, 1))
		require.NoError(t, err, "the response waits for the body")
	}
	code, body := nettest.HTTPGet(t, s.Addr(), "/readyz")
	require.Equal(t, http.StatusOK, code, body)
}

func TestAdmin_AnUnfinishedRequestTimesOut(t *testing.T) {
	s := adminFor(t, follower{}, "", 50*time.Millisecond)
	for _, text := range []string{"", "GET /", "GET / HTTP/1.1\r\nHost: x\r\n",
		"POST /handover HTTP/1.1\r\nHost: x\r\nContent-Length: 1000\r\n\r\nslow"} {
		nettest.RequireClosed(t, begin(t, s, text), "a client that sent only %q keeps its connection", text)
	}
}

// Limit: HTTP request header size
func TestAdmin_EndlessHeadersAreRefused(t *testing.T) {
	s := adminOf(t)
	conn := begin(t, s, "GET / HTTP/1.1\r\nHost: x\r\n"+strings.Repeat("A: "+strings.Repeat("a", 1000)+"\r\n", 2*maxHeaderBytes/1000))
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	require.NoError(t, err)
	require.Equal(t, http.StatusRequestHeaderFieldsTooLarge, resp.StatusCode)
	nettest.Eventually(t, "the connection ends", func() bool { return s.slots.Load().Stats().Open == 0 })
}

// Limit: Concurrent profiling requests
func TestAdmin_OneProfileIsTakenAtATime(t *testing.T) {
	s := adminOf(t)
	s.profiling.Lock()
	code, body := nettest.HTTPGet(t, s.Addr(), "/debug/pprof/profile?seconds=1")
	require.Equal(t, http.StatusServiceUnavailable, code)
	require.Contains(t, body, "another profile is being taken")
	s.profiling.Unlock()
	code, _ = nettest.HTTPGet(t, s.Addr(), "/debug/pprof/heap")
	require.Equal(t, http.StatusOK, code)
}

// Limit: Concurrent scans of the store for status requests
func TestAdmin_ConcurrentRequestsShareOneScan(t *testing.T) {
	s := adminOf(t)
	nettest.Eventually(t, "a page that shows what was being read already", func() bool {
		release, asked := make(chan struct{}), make(chan StatusPage, 1)
		reading := s.scans.DoChan(string(scanAlways), func() (any, error) { <-release; return &StatusPage{KeyCount: 77}, nil })
		go func() { asked <- s.StatusPage(true) }()
		time.Sleep(time.Millisecond)
		close(release)
		<-reading
		return (<-asked).KeyCount == 77
	})
}

// On separate machines, all nodes may listen on 127.0.0.1.
func TestAdmin_RefusesRequestsForAnotherNode(t *testing.T) {
	a := &Server{cfg: Config{Name: "n0"}}
	for name, want := range map[string]int{"": http.StatusOK, "n0": http.StatusOK, "n1": http.StatusMisdirectedRequest} {
		r, w := httptest.NewRequest(http.MethodGet, "/statusz", http.NoBody), httptest.NewRecorder()
		r.Header.Set(NodeHeader, name)
		a.requireNode(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})).ServeHTTP(w, r)
		require.Equal(t, want, w.Code, name)
	}
}

// unchanged implements the part of a node that the statistics of its client port need.
type unchanged struct{ native.Backend }

func (unchanged) ChangeFeed() *changefeed.Feed { return &changefeed.Feed{} }
func (unchanged) Clock() core.Time             { return 0 }
