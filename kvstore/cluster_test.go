package kvstore

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// testCluster is a host for stores with their replicas. Messages take one iteration, and jobs run
// at once.
type testCluster struct {
	t         *testing.T
	now       core.Time
	nodes     []*testNode
	mail      []core.Envelope
	responses map[any]replica.Response
}

type testNode struct {
	*replica.Replica
	store  *Store
	disk   *simdisk.Mem
	paused bool // it runs no iterations, and its messages are lost
	cutOff bool // its messages are lost
}

const (
	iterationLength = 20 * time.Millisecond
	testLeasePeriod = 2 * time.Second
)

func newTestCluster(t *testing.T, size int, maxVersion byte, o Options) *testCluster {
	c := &testCluster{t: t, now: 1, responses: map[any]replica.Response{}}
	var seats []core.SeatConfig
	for k := range size {
		seats = append(seats, core.SeatConfig{Name: fmt.Sprintf("n%d", k)})
	}
	for k := range size {
		random := rand.NewChaCha8([32]byte{byte(k)})
		cfg := replica.Config{Dir: "tlog", Rand: func(p []byte) { _, _ = random.Read(p) }, Core: core.Config{
			ClusterID: "test", Seats: seats, Self: core.Seat(k), LeasePeriod: testLeasePeriod, Seed: uint64(k), MaxVersion: maxVersion}}
		n := &testNode{disk: simdisk.NewMem(0)}
		o.Disk, o.Path = n.disk, "node.db"
		var err error
		n.store, err = Open(o)
		require.NoError(t, err)
		n.Replica, err = replica.Open(cfg, n.disk, n.store, c.now)
		require.NoError(t, err)
		c.nodes = append(c.nodes, n)
	}
	return c
}

func (c *testCluster) clock() core.Time { return c.now }

func (c *testCluster) iterate() {
	c.now = c.now.Add(iterationLength)
	mail := c.mail
	c.mail = nil
	for _, env := range mail {
		if n := c.nodes[env.To]; !n.paused && !n.cutOff {
			env.Version = core.Version
			n.Deliver(c.now, env)
		}
	}
	for _, n := range c.nodes {
		for flushes := 0; !n.paused && c.flush(n); flushes++ {
			require.Less(c.t, flushes, 1000, "the loop spins")
		}
	}
}

// flush reports whether the node has more to do now.
func (c *testCluster) flush(n *testNode) bool {
	out := n.Flush(c.now)
	require.NoError(c.t, out.Fatal)
	if !n.cutOff {
		c.mail = append(c.mail, out.Send...)
	}
	for _, a := range out.Responses {
		c.responses[a.Tag] = a
	}
	for _, j := range out.Jobs {
		j.Run()
		n.Finish(c.now, j)
	}
	return len(out.Jobs) > 0 || out.Wake <= c.now
}

func (c *testCluster) pass(d time.Duration) {
	for end := c.now.Add(d); c.now < end; {
		c.iterate()
	}
}

func (c *testCluster) until(what string, done func() bool) {
	c.t.Helper()
	for end := c.now.Add(5 * time.Minute); !done(); c.iterate() {
		require.Less(c.t, c.now, end, "%s did not happen in five simulated minutes", what)
	}
}

// master waits for a node that serves reads and that the others can reach.
func (c *testCluster) master() (master *testNode) {
	c.until("an election", func() bool {
		for _, n := range c.nodes {
			if !n.paused && !n.cutOff && n.Reads().Leased(c.clock) {
				master = n
			}
		}
		return master != nil
	})
	return master
}

func (c *testCluster) await(tag any) replica.Response {
	c.until("a response", func() bool { _, done := c.responses[tag]; return done })
	return c.responses[tag]
}

// submit returns the master's response to an update.
func (c *testCluster) submit(u command.Update) replica.Response {
	tag := new(int)
	c.master().Submit(replica.Request{Update: command.Encode(u), Tag: tag})
	return c.await(tag)
}
