package server

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/host"
	"github.com/openvstorage/arakoon-go/realnet/internal/testclock"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// trio is a cluster of servers in this process, on loopback.
type trio struct {
	t       *testing.T
	client  *client.Client
	nodes   []peer.Node
	configs []Config
	servers []*Server // nil if the server is not running
	logs    *nettest.LogBuffer
	clock   testclock.Clock
}

// briefLease is the lease period for tests that wait for it to expire in real time. These tests must
// hold however often a busy machine changes the master.
const briefLease = 500 * time.Millisecond

func withBriefLease(_ int, c *Config) { c.LeasePeriod = briefLease }

// newTrio configures and starts a cluster of n servers. The function edit may change each Config.
// Unless edit shortens the lease period, newTrio also waits for a master.
func newTrio(t *testing.T, n int, edit func(i int, c *Config)) *trio {
	t.Helper()
	t.TempDir() // so that the directories are removed after the servers have stopped
	tr := &trio{t: t, logs: &nettest.LogBuffer{}, servers: make([]*Server, n)}
	var ls, clients []net.Listener
	for i := range n {
		ls, clients = append(ls, nettest.Listen(t, "127.0.0.1:0")), append(clients, nettest.Listen(t, "127.0.0.1:0"))
		tr.nodes = append(tr.nodes, peer.Node{Name: fmt.Sprintf("n%d", i), IPs: []string{"127.0.0.1"},
			MessagingPort: nettest.PortOf(ls[i]), ClientPort: nettest.PortOf(clients[i])})
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("logs of the servers:\n%s", tr.logs)
		}
		for i, s := range tr.servers {
			if s != nil {
				tr.stop(i)
			}
		}
		require.NoError(t, tr.client.Close())
	})
	tr.client = tr.newClient()
	for i := range n {
		c := Config{
			ClusterID: "ricky", Nodes: tr.nodes, Name: tr.nodes[i].Name, Home: t.TempDir(),
			Environment: Environment{Clock: tr.clock.Now}, PeerListener: ls[i], ClientListener: clients[i],
			Log:          slog.New(slog.NewTextHandler(tr.logs, nil)),
			Settings:     config.Settings{LeasePeriod: nettest.LeasePeriod, RetentionBytes: config.Off},
			NodeSettings: config.NodeSettings{StoreCache: 8 << 20},
		}
		c.TLogMaxSize = 1 << 20 // a server preallocates and reserves space in proportion to this size
		c.Limits.HandshakeMS = int(nettest.Timeout.Milliseconds())
		c.Limits.ClientStallMS = int(nettest.Timeout.Milliseconds())
		if edit != nil {
			edit(i, &c)
		}
		tr.configs = append(tr.configs, c)
		tr.start(i)
	}
	if tr.hasLongLease() {
		tr.master()
	}
	return tr
}

// start starts server i, on its old peer port if it ran before.
func (tr *trio) start(i int) {
	tr.t.Helper()
	s, err := Start(tr.configs[i])
	require.NoError(tr.t, err)
	tr.servers[i] = s
	tr.configs[i].PeerListener, tr.configs[i].ClientListener = nil, nil // closed with the server
}

// stop stops server i as a kill would, without notifying any peer or client.
func (tr *trio) stop(i int) {
	tr.t.Helper()
	require.NoError(tr.t, tr.servers[i].Close())
	tr.servers[i] = nil
}

// master waits for a serving master among the running servers. If the lease period is long, it also
// waits until every running voter follows that master, because a rival could still depose it.
func (tr *trio) master() int {
	tr.t.Helper()
	m := -1
	tr.await("a master", func() bool {
		m = slices.IndexFunc(tr.servers, func(s *Server) bool { return s != nil && s.Status().Serving })
		return m >= 0 && (!tr.hasLongLease() || tr.allFollow(tr.servers[m].Status()))
	})
	return m
}

func (tr *trio) allFollow(master replica.Status) bool {
	return !slices.ContainsFunc(tr.servers, func(s *Server) bool {
		if s == nil || s.cfg.Nodes.Find(s.cfg.Name).Learner {
			return false
		}
		st := s.Status()
		return st.Master != master.Name || st.Promised != master.Ballot
	})
}

// converged waits until all running servers have the same state, of n keys.
func (tr *trio) converged(n int) {
	tr.t.Helper()
	tr.await("equal states", func() bool {
		var first *admin.StatusPage
		for _, s := range tr.servers {
			if s == nil {
				continue
			}
			p := s.admin.StatusPage(true)
			if first == nil {
				first = &p
			}
			if p.KeyCount != uint64(n) || p.Instance != first.Instance || p.ContentDigest != first.ContentDigest || p.Chain != first.Chain {
				return false
			}
		}
		return true
	})
}

// The test does not advance the clock, so the nodes detect the failure with their own timers.
func TestServer_ElectsWritesLosesItsMasterAndCatchesUp(t *testing.T) {
	t.Parallel()
	keys := 5000
	if testing.Short() {
		keys = 500
	}
	tr := newTrio(t, 3, func(_ int, c *Config) {
		c.LeasePeriod = briefLease
		c.TLogMaxSize = 0 // the default
	})
	tr.write(0, 100)
	tr.converged(100)

	first := tr.master()
	tr.stop(first)
	second := tr.master()
	require.NotEqual(t, first, second)
	tr.write(100, keys)
	tr.start(first)
	tr.converged(keys)

	for i := range tr.servers {
		tr.stop(i)
	}
	for i := range tr.servers {
		tr.start(i)
	}
	tr.write(keys, keys+1)
	tr.converged(keys + 1)
	tr.logged("log opened", "this node is master and serves", "master changed", "connected to a peer")
}

func TestServer_OneNodeAloneServes(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 1, nil)
	tr.write(0, 10)
	tr.stop(0)
	tr.start(0)
	tr.master()
	tr.converged(10)
}

func TestServer_NoQuorumNoService(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 3, nil)
	m := tr.master()
	for i := range tr.servers {
		if i != m {
			tr.stop(i)
		}
	}
	tr.advance(nettest.LeasePeriod)
	nettest.Eventually(t, "the master steps down", func() bool { return !tr.servers[m].Status().Serving })
	_, _, ok := tr.servers[m].Reads().Serve(tr.servers[m].Clock)
	require.False(t, ok, "a read was served without a lease")
}

// Limit: Leadership transfer requests
func TestServer_DropMasterHandsMastershipOn(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 3, nil)
	m := tr.master()
	tr.passLeasePeriod() // so that only the second master can account for the time measured below
	began := tr.clock.Now()
	done := make(chan error, 1)
	tr.servers[m].DropMaster(func(err error) { done <- err })
	require.NoError(t, <-done)
	nettest.Eventually(t, "the master steps down", func() bool { return !tr.servers[m].Status().Serving })
	next := tr.master()
	require.NotEqual(t, m, next)
	tr.awaitReadyFollowers()
	tr.servers[next].DropMaster(func(err error) { done <- err })
	tr.await("the second transfer", func() bool { return len(done) > 0 })
	require.NoError(t, <-done)
	require.GreaterOrEqual(t, tr.clock.Now().Sub(began), nettest.LeasePeriod,
		"repeated requests must leave each master time to serve")
	s := tr.servers[m]
	tr.stop(m)
	s.HandOver("", func(err error) { done <- err })
	require.ErrorIs(t, <-done, host.ErrStopped)
}

// brokenDisk fails every sync once it is broken.
type brokenDisk struct {
	disk.Disk
	broken *atomic.Bool
}

type brokenFile struct {
	disk.File
	broken *atomic.Bool
}

var errBroken = errors.New("the platter fell off")

func (d brokenDisk) Open(p string) (disk.File, error) {
	f, err := d.Disk.Open(p)
	if err != nil {
		return nil, err
	}
	return brokenFile{f, d.broken}, nil
}

func (d brokenDisk) Create(p string) (disk.File, error) {
	f, err := d.Disk.Create(p)
	if err != nil {
		return nil, err
	}
	return brokenFile{f, d.broken}, nil
}

func (f brokenFile) Sync() error {
	if f.broken.Load() {
		return errBroken
	}
	return f.File.Sync()
}

func TestServer_AFailedSyncStopsItPermanently(t *testing.T) {
	t.Parallel()
	broken := make([]*atomic.Bool, 3)
	tr := newTrio(t, 3, func(i int, c *Config) {
		broken[i] = &atomic.Bool{}
		d, err := osdisk.New(t.TempDir())
		require.NoError(t, err)
		c.Disk = brokenDisk{d, broken[i]}
	})
	m := tr.master()
	s := tr.servers[m]
	p := nettest.Connect(t, s.ClientAddrs()[0])
	broken[m].Store(true)
	_, _ = p.Write(nettest.Set("key", "value")) // fails if another sync has already stopped the server
	select {
	case <-s.Done():
	case <-time.After(nettest.Timeout):
		t.Fatal("the server goes on after a failed sync")
	}
	require.ErrorIs(t, s.Err(), errBroken)
	require.ErrorIs(t, s.Close(), errBroken)
	tr.servers[m] = nil
	require.NotEqual(t, m, tr.master(), "the others go on")
}

func TestStart_RefusesAnInvalidConfig(t *testing.T) {
	good := func() Config {
		return Config{
			ClusterID: "c", Name: "n0", Home: t.TempDir(),
			Nodes:        []peer.Node{{Name: "n0", IPs: []string{"127.0.0.1"}}},
			NodeSettings: config.NodeSettings{StoreCache: 8 << 20},
		}
	}
	taken := nettest.Listen(t, "127.0.0.1:0")
	defer func() { _ = taken.Close() }()
	for what, edit := range map[string]func(*Config){
		"the cluster id is empty":           func(c *Config) { c.ClusterID = "" },
		"has no home directory":             func(c *Config) { c.Home = "" },
		"is not one of the cluster's nodes": func(c *Config) { c.Name = "x" },
		"has no ip":                         func(c *Config) { c.Nodes[0].IPs = nil },
		"has invalid port 70000":            func(c *Config) { c.Nodes[0].MessagingPort = 70000 },
		"has no messaging port":             func(c *Config) { c.Nodes = append(c.Nodes, peer.Node{Name: "n1", IPs: []string{"127.0.0.1"}}) },
		"1 to 255 are allowed":              func(c *Config) { c.Nodes = append(c.Nodes, peer.Node{Name: strings.Repeat("n", 256)}) },
		"lease period":                      func(c *Config) { c.LeasePeriod = time.Nanosecond },
		"messaging port of node n0":         func(c *Config) { c.Nodes[0].MessagingPort = nettest.PortOf(taken) },
	} {
		c := good()
		edit(&c)
		synctest.Test(t, func(t *testing.T) { // so that the wait for a port that is in use takes no real time
			_, err := Start(c)
			require.ErrorContains(t, err, what)
		})
	}
	c := good()
	s, err := Start(c)
	require.NoError(t, err)
	c.Nodes = good().Nodes
	_, err = Start(c)
	require.ErrorIs(t, err, disk.ErrLocked, "two servers on one log")
	require.NoError(t, s.Close())
}

func TestAdmin_StatusAndLiveness(t *testing.T) {
	t.Parallel()
	l := nettest.Listen(t, "127.0.0.1:0")
	tr := newTrio(t, 1, func(_ int, c *Config) { c.AdminListener = l })
	tr.write(0, 3)
	get := func(path string) (int, string) {
		client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
		resp, err := client.Get("http://" + tr.servers[0].AdminAddr().String() + path)
		require.NoError(t, err)
		body, err := io.ReadAll(resp.Body)
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		return resp.StatusCode, string(body)
	}
	code, body := get("/livez")
	require.Equal(t, 200, code)
	require.Equal(t, "ok\n", body)
	code, _ = get("/nothing")
	require.Equal(t, 404, code)

	tr.converged(3)
	var p admin.StatusPage
	nettest.Eventually(t, "the status shows the writes", func() bool {
		_, body = get("/statusz")
		p = admin.StatusPage{}
		return json.Unmarshal([]byte(body), &p) == nil && p.Counters["updates"] == 3 && p.Applied == p.Instance
	})
	require.Equal(t, "n0", p.Name)
	require.Equal(t, "master", p.Role)
	require.True(t, p.Serving)
	require.True(t, p.Voter)
	require.Equal(t, "n0", p.Master)
	require.EqualValues(t, 3, p.KeyCount)
	require.Len(t, p.ContentDigest, 32)
	_, body = get("/statusz?brief")
	var brief admin.StatusPage
	require.NoError(t, json.Unmarshal([]byte(body), &brief))
	require.True(t, brief.Serving)
	require.Empty(t, brief.ContentDigest)
}
