package node_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/metrics"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/kvstore/recovery"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/node"
	"github.com/openvstorage/arakoon-go/realnet/node/nodetest"
)

var cyclesFlag = flag.Int("cycles", 30, "number of times that the leak test opens and closes nodes, unless -short is set")

func testContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 3*nettest.Timeout)
	t.Cleanup(cancel)
	return ctx
}

func open(t *testing.T, cfg node.Config) *node.Node {
	n, err := node.Open(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, n.Close()) })
	return n
}

// set stores a value. It repeats the update if a busy machine has made the master lose its lease.
func set(t *testing.T, c *client.Client, key string) {
	ctx := testContext(t)
	err := client.ErrOutcomeUnknown
	for errors.Is(err, client.ErrOutcomeUnknown) && ctx.Err() == nil {
		err = c.Set(ctx, key, []byte("value"))
	}
	require.NoError(t, err)
}

func requireKey(t *testing.T, c *client.Client, key string) {
	_, err := c.Get(testContext(t), key)
	require.NoError(t, err)
}

func TestOpen_RejectsAnInvalidConfig(t *testing.T) {
	a := node.Member{Name: "a", ClientPort: 1, MessagingPort: 2}
	b := node.Member{Name: "b", ClientPort: node.AnyPort, MessagingPort: 4}
	withEtcd := node.Member{Name: "a", ClientPort: 1, MessagingPort: 2, EtcdPort: node.AnyPort}
	dir := filepath.Join(t.TempDir(), "data")
	for want, cfg := range map[string]node.Config{
		"set Config.Dir or Config.File": {},
		"Config.File replaces":          {Dir: dir, File: "arakoon.ini"},
		"no-such.ini":                   {File: "no-such.ini"},
		`lists "a" twice`:               {Dir: dir, Members: []node.Member{a, a}},
		"needs a ClientPort":            {Dir: dir, Members: []node.Member{{Name: "a"}}},
		"cannot be AnyPort":             {Dir: dir, Name: "a", Members: []node.Member{a, b}},
		"none of the 1 members":         {Dir: dir, Name: "b", Members: []node.Member{a}},
		"must consist of letters":       {Dir: dir, Name: "a/b"},
		"must be an IP address":         {Dir: dir, Members: []node.Member{{Name: "a", Host: "db.example:1"}}},
		"127.0.0.1:1 twice":             {Dir: dir, Members: []node.Member{a, {Name: "b", ClientPort: 3, MessagingPort: 1}}},
		"must be between":               {Dir: dir, LeasePeriod: 750},
		"must not be negative":          {Dir: dir, CacheBytes: -1},
		"at most":                       {Dir: dir, Members: make([]node.Member, 70)},
		"must be set to etcd.Start":     {Dir: dir, Members: []node.Member{withEtcd}},
	} {
		_, err := node.Open(t.Context(), cfg)
		require.ErrorContains(t, err, want)
		require.NoDirExists(t, dir)
	}
	if runtime.GOOS == "linux" { // other systems do not report their memory
		_, err := node.Open(t.Context(), node.Config{Dir: dir, CacheBytes: 1 << 60})
		require.ErrorContains(t, err, "page cache")
	}
}

func TestOpen_ASingleNodeKeepsItsDataOnOtherFreePorts(t *testing.T) {
	t.Parallel()
	cfg := node.Config{Dir: t.TempDir()}
	first := open(t, cfg)
	require.NoError(t, first.WaitReady(testContext(t)))
	set(t, first.Client(), "k")
	_, err := node.Open(t.Context(), cfg)
	require.ErrorIs(t, err, disk.ErrLocked)
	require.NoError(t, first.Close())
	require.ErrorContains(t, first.WaitReady(t.Context()), "has stopped")

	second := open(t, cfg)
	requireKey(t, second.Client(), "k")
	other, err := client.New(client.Config{Endpoints: []string{fmt.Sprint("127.0.0.1:", second.Member().ClientPort)}})
	require.NoError(t, err)
	defer other.Close()
	requireKey(t, other, "k")

	// Listing more members must not make the program believe that its data is replicated.
	self := second.Member()
	require.NoError(t, second.Close())
	cfg.Name = self.Name
	cfg.Members = []node.Member{
		{Name: self.Name, ClientPort: nettest.ReservePort(t), MessagingPort: nettest.ReservePort(t)},
		{Name: "b", ClientPort: nettest.ReservePort(t), MessagingPort: nettest.ReservePort(t)},
	}
	_, err = node.Open(t.Context(), cfg)
	require.ErrorContains(t, err, "the voters [arakoon_0]")
}

func TestOpen_AcceptsHostNames(t *testing.T) {
	t.Parallel()
	var members []node.Member
	for _, name := range []string{"a", "b"} {
		members = append(members, node.Member{Name: name, Host: "localhost",
			ClientPort: nettest.ReservePort(t), MessagingPort: nettest.ReservePort(t)})
	}
	a := open(t, node.Config{Name: "a", Dir: t.TempDir(), Members: members})
	b := open(t, node.Config{Name: "b", Dir: t.TempDir(), Members: members})
	set(t, a.Client(), "k")
	requireKey(t, b.Client(), "k")
}

func TestOpen_ReadsAConfigurationFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	port := nettest.ReservePort(t)
	text := fmt.Sprintf("[global]\ncluster = solo\ncluster_id = ricky\nlease_period_ms = 750\n"+
		"[solo]\nip = 127.0.0.1\nclient_port = %d\nmessaging_port = %d\nhome = %s\nlog_level = info\n",
		port, nettest.ReservePort(t), dir)
	file := filepath.Join(dir, "arakoon.ini")
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	n := open(t, node.Config{File: file})
	require.Equal(t, port, n.Member().ClientPort)
	set(t, n.Client(), "k")
	require.FileExists(t, filepath.Join(dir, "ID"))
}

func TestNode_GivesUpUnreadableFilesOnlyIfAMajorityIsIntact(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t, 3, node.Config{})
	set(t, c.Client(), "k")
	c.Stop(1)
	c.Stop(2)
	cfg := c.Config(2)
	require.NoError(t, os.Remove(filepath.Join(cfg.Dir, "ID")))
	asideFiles := func() []string {
		names, err := filepath.Glob(filepath.Join(cfg.Dir, "*unusable*"))
		require.NoError(t, err)
		return names
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	_, err := node.Open(ctx, cfg)
	unreadable, ok := errors.AsType[*node.UnreadableError](err)
	require.True(t, ok, "%v", err)
	require.ErrorIs(t, unreadable.Reason, recovery.ErrNoMajority)
	require.Regexp(t, `Nothing was changed, because .*Next: .*start the other nodes`, err.Error())
	require.Empty(t, asideFiles())

	c.Restart(1)
	c.WaitReady()
	c.Restart(2)
	c.WaitReady()
	require.NotEmpty(t, asideFiles())
	c.Stop(0)
	requireKey(t, c.Client(), "k")
}

// Each cycle closes its nodes at another point of their start. A third of the cycles have no quorum.
func TestNode_CyclesOfOpeningAndClosingLeakNothing(t *testing.T) {
	cycles := *cyclesFlag
	if testing.Short() {
		cycles = 9
	}
	c := nodetest.Start(t, 3, node.Config{CacheBytes: 1 << 20})
	for i := range 3 {
		c.Stop(i)
	}
	goroutines := goleak.IgnoreCurrent()
	before := openDescriptors(t)
	for cycle := range cycles {
		var nodes []*node.Node
		switch cycle % 3 {
		case 0:
			nodes = []*node.Node{open(t, c.Config(0)), open(t, c.Config(1)), open(t, c.Config(2))}
		case 1:
			nodes = []*node.Node{open(t, c.Config(cycle/3%3))}
		case 2:
			nodes = []*node.Node{open(t, node.Config{Dir: t.TempDir(), CacheBytes: 1 << 20})}
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Duration(cycle%10)*10*time.Millisecond)
		_ = nodes[0].Client().Set(ctx, "k", nil) // fails unless a master was elected in time
		cancel()
		if cycle%30 == 0 {
			set(t, nodes[0].Client(), "k")
		}
		for _, n := range nodes {
			require.NoError(t, n.Close())
		}
	}
	// A large file that was deleted stays open for about a second, while its space is freed in steps.
	require.EventuallyWithT(t, func(collect *assert.CollectT) {
		assert.Subset(collect, before, openDescriptors(t))
	}, nettest.Timeout, 10*time.Millisecond)
	goleak.VerifyNone(t, goroutines)
}

func TestNode_TakesMemoryOnDemandAndReturnsItWhenClosed(t *testing.T) {
	liveHeap := func() int64 {
		runtime.GC()
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	collectorSettings := func() [2]uint64 {
		samples := []metrics.Sample{{Name: "/gc/gogc:percent"}, {Name: "/gc/gomemlimit:bytes"}}
		metrics.Read(samples)
		return [2]uint64{samples[0].Value.Uint64(), samples[1].Value.Uint64()}
	}
	settings := collectorSettings()
	before := liveHeap()
	n := open(t, node.Config{Dir: t.TempDir(), CacheBytes: 512 << 20})
	require.Less(t, liveHeap()-before, int64(32<<20))
	require.Equal(t, settings, collectorSettings())

	require.NoError(t, n.Close())
	// The index of the page cache alone exceeds this size.
	require.Eventually(t, func() bool { return liveHeap()-before < 2<<20 }, nettest.Timeout, 10*time.Millisecond)
	runtime.KeepAlive(n)
}

// openDescriptors describes the open file descriptors of this process. It returns nil except on Linux.
func openDescriptors(t *testing.T) (all []string) {
	links, err := filepath.Glob("/proc/self/fd/*")
	require.NoError(t, err)
	for _, link := range links {
		if target, err := os.Readlink(link); err == nil { // the descriptor of Glob is closed by now
			all = append(all, link+" "+target)
		}
	}
	return all
}

func TestTheGuideContainsTheExamples(t *testing.T) {
	guide, err := os.ReadFile("../../docs/guides/embedding.md")
	require.NoError(t, err)
	for _, name := range []string{"main.go", "etcd_test.go"} {
		source, err := os.ReadFile(filepath.Join("internal", "counter", name))
		require.NoError(t, err)
		code := string(source[strings.Index(string(source), "package main"):])
		require.True(t, strings.Contains(string(guide), code), "copy internal/counter/%s to the guide", name)
	}
}

func TestOpen_RefusesADataDirectoryOfEtcd(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.MkdirAll(filepath.Join(dir, "member", "snap"), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "member", "snap", "db"), []byte("etcd"), 0o600))
	_, err := node.Open(t.Context(), node.Config{Dir: dir})
	require.ErrorContains(t, err, "migrating-from-etcd.md")
}
