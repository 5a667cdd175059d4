package etcdsim

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/openvstorage/arakoon-go/sim/simtest"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/history"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/host"
)

// script provides the steps of a program with two clients.
type script struct {
	t          *testing.T
	c          *simtest.Cluster
	own, other *clientv3.Client
}

// settle checks the result of a call, and lets all nodes and watches catch up.
func (s script) settle(_ any, err error) {
	require.NoError(s.t, err)
	time.Sleep(time.Second)
}

func (s script) put(key string) { s.settle(s.other.Put(s.t.Context(), key, "v")) }

func (s script) read(cli *clientv3.Client) {
	s.settle(cli.Get(s.t.Context(), "k/", clientv3.WithPrefix()))
}

func (s script) watch(opts ...clientv3.OpOption) (stop func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	s.settle(s.own.Watch(ctx, "k/", append(opts, clientv3.WithPrefix())...), nil)
	return func() {
		cancel()
		time.Sleep(time.Second)
	}
}

// fallBehind reads at revision 1, after which the revisions 2 and 4 change the keys that were read.
func (s script) fallBehind() {
	s.read(s.own)
	s.put("k/a")
	s.put("unwatched")
	s.put("k/b")
}

func (s script) watchCompacted() {
	s.settle(s.other.Compact(s.t.Context(), 4))
	s.watch(clientv3.WithRev(2))
}

// explain runs a program without random faults, and returns the notes and marks of its calls.
func explain(t *testing.T, program func(script)) string {
	opts := host.Options{Seed: 1, Nodes: 1, Lease: time.Second, Timeout: time.Hour, Without: host.AllFaults,
		Configure: EnablePort}
	_, r := host.Run(t, opts, func(t *testing.T, cluster *host.Cluster) {
		c := (*simtest.Cluster)(cluster)
		program(script{t: t, c: c, own: Client(c), other: Client(c)})
	})
	require.Nil(t, history.Analyze(r.Calls, r.Log))
	history.Explain(r.Calls, r.Log, r.KeepAlives, r.Duration)
	var text strings.Builder
	for _, c := range r.Calls {
		for _, n := range c.Notes {
			fmt.Fprintln(&text, n.Text)
		}
		for _, m := range c.Marks {
			fmt.Fprintln(&text, m.Kind, m.Text)
		}
	}
	return text.String()
}

func TestOnlyUnexpectedGapsAreMarked(t *testing.T) {
	const marked = history.MissedEvents + " The client never received "
	for name, c := range map[string]struct {
		program func(script) // runs after fallBehind
		want    string
	}{
		"from the read": {func(s script) { s.watch(clientv3.WithRev(2)) }, `revision 2: put "k/a" = "v"`},
		"from now":      {func(s script) { s.watch() }, marked + `revisions 2, 4 ("k/a", "k/b")`},
		"off by one":    {func(s script) { s.watch(clientv3.WithRev(3)) }, marked + `revision 2 ("k/a")`},
		"filtered":      {func(s script) { s.watch(clientv3.WithFilterPut()) }, "started on n0 at revision 5"},
		"read after the start": {func(s script) {
			s.watch()
			s.read(s.own)
		}, `no events for revisions 2, 4 ("k/a", "k/b"), but call 6 saw the result`},
		"own write": {func(s script) {
			s.read(s.own)
			s.settle(s.own.Put(s.t.Context(), "k/c", "v"))
			s.watch()
		}, "no events for revision 5"},
		"stopped for a while": {func(s script) {
			s.watch(clientv3.WithRev(2))()
			s.put("k/c")
			s.watch()
		}, "canceled by the program\nskipped revision 5"},
		"one of two canceled": {func(s script) {
			s.watch(clientv3.WithRev(2))
			s.watch()()
		}, "at revision 5\ncanceled by the program\n"},
		"resumed": {func(s script) {
			s.watch(clientv3.WithRev(2))
			s.c.Kill(time.Second, "n0")
			time.Sleep(10 * time.Second)
			s.put("k/c")
		}, "started on n0 at revision 5\nrevision 5: put"},
		"cut off": {func(s script) {
			s.watch(clientv3.WithRev(2))
			s.c.CutOff(5*time.Second, s.own)
			s.put("k/c")
		}, `had not received revision 5 ("k/c")`},
		"compacted and abandoned": {script.watchCompacted, "had not received revisions 2, 4"},
		"compacted and read again": {func(s script) {
			s.watchCompacted()
			s.read(s.own)
			s.watch(clientv3.WithRev(5))
		}, "the history before revision 4 is compacted"},
		"compacted and read through another client": {func(s script) {
			s.watchCompacted()
			s.read(s.other)
			s.watch(clientv3.WithRev(5))
		}, "skipped revisions 2, 4"},
		"compacted and resumed at the compaction": {func(s script) {
			s.watchCompacted()
			s.watch(clientv3.WithRev(4))
		}, marked + "revision 2 "},
	} {
		t.Run(name, func(t *testing.T) {
			text := explain(t, func(s script) {
				s.fallBehind()
				c.program(s)
			})
			assert.Contains(t, text, c.want)
			assert.Equal(t, strings.Count(c.want, marked), strings.Count(text, marked), text)
		})
	}
}

func TestTheLifeOfALeaseIsExplained(t *testing.T) {
	text := explain(t, func(s script) {
		ctx := s.t.Context()
		lease, err := s.own.Grant(ctx, 5)
		require.NoError(s.t, err)
		s.settle(s.own.Put(ctx, "a", "v", clientv3.WithLease(lease.ID)))
		s.settle(s.own.Put(ctx, "b", "v", clientv3.WithLease(lease.ID)))
		s.put("b")
		for range 3 {
			s.settle(s.own.KeepAliveOnce(ctx, lease.ID))
		}
		time.Sleep(10 * time.Second)
		_, err = s.own.KeepAliveOnce(ctx, lease.ID)
		require.Error(s.t, err)

		lease, err = s.own.Grant(ctx, 6)
		require.NoError(s.t, err)
		s.settle(s.own.Revoke(ctx, lease.ID))
	})
	assert.Regexp(t, `^lease \w+ granted for 5 s
revision 2: "a" attached
revision 3: "b" attached
revision 4: "b" deleted or detached
renewed by client 1 \(3 times since \S+ s, last through n\d\)
expired, which deleted "a" at revision 5
client 1 learned from a keep-alive that the lease had ended
lease \w+ granted for 6 s
revoked without keys
$`, text)
}

// The node that has the keep-alive stream links the fault in a report to the lost lease.
func TestAnExpiredLeaseNamesTheNodeOfItsStream(t *testing.T) {
	cfg := simtest.Config{Seeds: 1, Without: simtest.AllFaults, Configure: EnablePort}
	report := simtest.Fails(t, cfg, func(t *testing.T, c *simtest.Cluster) {
		master := c.Master()
		follower := slices.IndexFunc(c.Nodes(), func(name string) bool { return name != master })
		address := (*host.Cluster)(c).Peers()[follower].Addresses(etcdPort)
		cli := Client(c, func(cfg *clientv3.Config) { cfg.Endpoints = address })
		lease, err := cli.Grant(t.Context(), 5)
		require.NoError(t, err)
		_, err = cli.KeepAlive(t.Context(), lease.ID)
		require.NoError(t, err)
		time.Sleep(5 * time.Second)
		c.Pause(time.Minute, c.Nodes()[follower])
		time.Sleep(20 * time.Second)
		t.Error("paused", c.Nodes()[follower])
	})
	paused := regexp.MustCompile(`paused (n\d)`).FindStringSubmatch(report)
	require.NotNil(t, paused)
	assert.Regexp(t, `client 1 sent a keep-alive on its stream to `+paused[1]+`, and had no response when the lease expired\n.*expired`, report)
}

func TestCompactionsCanBeTurnedOff(t *testing.T) {
	compacts := func(without simtest.Faults) (compacted bool) {
		simtest.Run(t, simtest.Config{Seeds: 1, Without: without, Configure: EnablePort}, func(t *testing.T, c *simtest.Cluster) {
			s := script{t: t, other: Client(c)}
			c.Setup(func() { s.put("key") })
			time.Sleep(20 * time.Second)
			c.Heal()
			_, err := Client(c).Get(t.Context(), "key", clientv3.WithRev(1))
			compacted = compacted || errors.Is(err, rpctypes.ErrCompacted)
		})
		return compacted
	}
	assert.True(t, compacts(simtest.AllFaults&^simtest.Compactions))
	assert.False(t, compacts(simtest.Compactions))
}
