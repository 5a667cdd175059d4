package server

import (
	"context"
	"flag"
	"fmt"
	"net"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/realnet/server/admin/diagnosis"
)

// firewalled is a cluster of three servers in virtual time, on a network in memory. A firewall can reject the
// connections from one node to the messaging port of another, which breaks that link in one direction.
type firewalled struct {
	t       *testing.T
	servers []*Server
	client  *client.Client

	mu        sync.Mutex
	listeners map[string]*pipeListener
	conns     map[route][]net.Conn
	blocked   map[route]bool
}

// route identifies the connections from a node to an address.
type route struct{ from, to string }

const firewalledLease = time.Second

type pipeListener struct {
	conns  chan net.Conn
	closed chan struct{}
	close  func()
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

func (l *pipeListener) Close() error {
	l.close()
	return nil
}

func (f *firewalled) listen(address string) (net.Listener, error) {
	l := &pipeListener{conns: make(chan net.Conn), closed: make(chan struct{})}
	l.close = sync.OnceFunc(func() { close(l.closed) })
	f.mu.Lock()
	defer f.mu.Unlock()
	f.listeners[address] = l
	return l, nil
}

func (f *firewalled) dialFrom(from string) func(context.Context, string, string) (net.Conn, error) {
	return func(_ context.Context, _, to string) (net.Conn, error) {
		own, remote := net.Pipe()
		r := route{from, to}
		f.mu.Lock()
		l, blocked := f.listeners[to], f.blocked[r]
		f.conns[r] = append(f.conns[r], own)
		f.mu.Unlock()
		if l != nil && !blocked {
			select {
			case l.conns <- remote:
				return own, nil
			case <-l.closed:
			}
		}
		return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	}
}

func (f *firewalled) block(from, to int) {
	n := f.servers[to].cfg.Nodes[to]
	r := route{f.servers[from].cfg.Name, n.Addresses(n.MessagingPort)[0]}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.blocked[r] = true
	for _, conn := range f.conns[r] {
		_ = conn.Close()
	}
}

// newFirewalled starts a cluster whose master is n0. It must be called in a synctest bubble.
func newFirewalled(t *testing.T, edit func(c *Config)) *firewalled {
	f := &firewalled{t: t, listeners: map[string]*pipeListener{}, conns: map[route][]net.Conn{}, blocked: map[route]bool{}}
	var nodes peer.Nodes
	var targets []client.Node
	for i := range 3 {
		n := peer.Node{Name: fmt.Sprint("n", i), IPs: []string{fmt.Sprint("10.0.0.", i+1)}, ClientPort: 4000, MessagingPort: 4010}
		nodes = append(nodes, n)
		targets = append(targets, client.Node{Name: n.Name, Addresses: n.Addresses(n.ClientPort)})
	}
	start := time.Now()
	clock := func() core.Time { return core.Time(time.Hour + time.Since(start)) }
	for _, n := range nodes {
		c := Config{ClusterID: "ricky", Nodes: slices.Clone(nodes), Name: n.Name, Disk: newLockedDisk(),
			Environment:  Environment{Clock: clock, Dial: f.dialFrom(n.Name), Listen: f.listen},
			Settings:     config.Settings{LeasePeriod: firewalledLease, DiskTimeout: firewalledLease, TLogMaxSize: 64 << 10},
			NodeSettings: config.NodeSettings{StoreCache: 256 << 10, NoCompression: true, Reporting: config.Off}}
		edit(&c)
		s, err := Start(c)
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, s.Close()) })
		f.servers = append(f.servers, s)
	}
	var err error
	f.client, err = client.New(client.Config{Cluster: "ricky", Nodes: targets, Dial: f.dialFrom("client")})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, f.client.Close()) })
	require.True(t, f.commits())
	for !f.servers[0].Status().Serving {
		_ = f.client.Admin().DropMaster(t.Context(), "") // the loop checks the result
		time.Sleep(firewalledLease)
	}
	return f
}

// commits reports whether the cluster commits an update within many lease periods.
func (f *firewalled) commits() bool {
	ctx, cancel := context.WithTimeout(f.t.Context(), 10*firewalledLease)
	defer cancel()
	for f.client.Set(ctx, "k", nil) != nil && ctx.Err() == nil {
		time.Sleep(firewalledLease / 10)
	}
	return ctx.Err() == nil
}

// diagnose collects the reports like the commands "status" and "node can-stop".
func (f *firewalled) diagnose() *diagnosis.Cluster {
	reports := make([]diagnosis.Report, len(f.servers))
	for i, s := range f.servers {
		var err error
		reports[i].Name = s.cfg.Name
		reports[i].Response, err = f.client.Admin().Members(f.t.Context(), s.cfg.Name)
		require.NoError(f.t, err)
	}
	return diagnosis.FromOutside(reports)
}

func TestVerdict_NamesABrokenLinkBetweenFollowers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFirewalled(t, func(*Config) {})
		metrics := func() string {
			w := httptest.NewRecorder()
			f.servers[0].admin.Metrics().ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
			return strings.Join(regexp.MustCompile(`(?m)^arakoon_(critical|tolerated).*`).FindAllString(w.Body.String(), -1), ", ")
		}
		require.Equal(t, "arakoon_critical_voters 0, arakoon_tolerated_failures 1", metrics())
		f.block(1, 2)
		f.block(2, 1)
		time.Sleep(2 * firewalledLease)
		v := f.diagnose().Verdict()
		require.Equal(t, diagnosis.StateDegraded, v.State)
		require.Equal(t, "n1 is running, but n2 cannot connect to it", v.Findings[0].Summary)
		require.Equal(t, "If n0 fails, updates and consistent reads stop: the other voters cannot reach each other.", v.Tolerance)
		require.Equal(t, "arakoon_critical_voters 1, arakoon_tolerated_failures 0", metrics())
	})
}

// The learner receives the identity of the cluster before all voters have stored it, and never asks again.
func TestVerdict_ALearnerThatStartsWithTheVotersIsHealthy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFirewalled(t, func(c *Config) {
			c.Nodes[2].Learner = true
			if c.Name == "n1" {
				c.Environment.Observer = slowReceiver{}
			}
		})
		time.Sleep(3 * firewalledLease)
		v := f.diagnose().Verdict()
		require.Equal(t, diagnosis.StateHealthy, v.State, "%+v", v)
	})
}

// slowReceiver delays the messages with which a node learns of the bootstrap.
type slowReceiver struct{}

func (slowReceiver) Applied(core.Instance, core.Value) {}
func (slowReceiver) Traced(core.Event)                 {}
func (slowReceiver) Sent(string, core.Message)         {}

func (slowReceiver) Received(_ string, m core.Message) {
	if identity, ok := m.(*core.Identity); ok && identity.Genesis != nil {
		time.Sleep(firewalledLease / 10)
	}
}

// Each of the six directed links is either broken or not. The servers themselves decide whether updates continue.
func TestVerdict_AgreesWithStoppingEachVoterForEveryPatternOfBrokenLinks(t *testing.T) {
	t.Parallel()
	layouts := map[string]func(c *Config){
		"plain":   func(*Config) {},
		"witness": func(c *Config) { c.Nodes[2].Witness = true },
		"forced":  func(c *Config) { c.Master = "n0" },
		"locality": func(c *Config) {
			c.Rule = core.RuleLocality
			for i, datacentre := range []string{"east", "east", "west"} {
				c.Nodes[i].Datacentre = datacentre
			}
		},
	}
	for name, layout := range layouts {
		for pattern := range 1 << len(directedLinks) {
			symmetric := pattern&0b010101 == pattern>>1&0b010101
			selected := name == "plain" && pattern == 0b010001 ||
				!testing.Short() && (name == "plain" && symmetric || pattern == 0b110000)
			if !selected && !*allLinks {
				continue
			}
			for victim := range 3 {
				t.Run(fmt.Sprintf("%s/%06b/n%d", name, pattern, victim), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) { testStop(t, newFirewalled(t, layout), pattern, victim) })
				})
			}
		}
	}
}

var allLinks = flag.Bool("all-links", false, "try every pattern of broken links in every cluster, instead of a sample")

var directedLinks = [][2]int{{0, 1}, {1, 0}, {0, 2}, {2, 0}, {1, 2}, {2, 1}}

// testStop breaks the links whose bits are set in pattern, and then stops a voter without a handover.
func testStop(t *testing.T, f *firewalled, pattern, victim int) {
	for bit, link := range directedLinks {
		if pattern>>bit&1 != 0 {
			f.block(link[0], link[1])
		}
	}
	time.Sleep(3 * firewalledLease)
	worked := f.commits()
	time.Sleep(firewalledLease / 10) // a master that was just elected publishes its status after the response
	c := f.diagnose()
	v := c.Verdict()
	name := f.servers[victim].cfg.Name
	require.Equal(t, pattern == 0, v.State == diagnosis.StateHealthy, "%+v", v)
	require.NotContains(t, fmt.Sprint(v.Findings), "bring back", "all nodes are running")
	require.Equal(t, worked, v.State != diagnosis.StateUnavailable, "%+v", v)

	require.NoError(t, f.servers[victim].Close())
	works := f.commits()
	require.Equal(t, works, c.CanStop(name, 0) == nil, "%v", c.CanStop(name, 0))
	if worked {
		warned := regexp.MustCompile(`If [^.]*` + name + `[^.]* fails`).MatchString(v.Tolerance)
		require.Equal(t, works, !warned, v.Tolerance)
	}
}
