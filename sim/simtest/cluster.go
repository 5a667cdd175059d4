package simtest

import (
	"context"
	"hash/fnv"
	"math"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/sim"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/timeline"
)

// Cluster is the simulated cluster of one seed. Every goroutine of the test may call its methods.
type Cluster struct {
	cfg  Config
	seed uint64
	t    *testing.T // of the bubble

	// What the supervisor, outside the bubble, shares with it.
	progress atomic.Int64 // the virtual time of the loop's last turn
	bubble   atomic.Int64
	over     atomic.Bool   // the seed has ended
	trouble  chan string   // why the seed can't end
	never    chan struct{} // nothing is ever sent

	mu sync.Mutex // guards all below, and the connections; never held while waiting
	loop
	world      *cluster.World
	observer   *observer
	timeline   *timeline.Timeline // nil without -simtest.page
	nodes      []*node
	callers    []*caller
	seeded     seeded
	history    history
	invariants invariants
	story      story
}

// newCluster makes a cluster in which nothing has begun. It runs outside the bubble.
func newCluster(cfg Config, seed uint64) *Cluster {
	c := &Cluster{cfg: cfg, seed: seed, trouble: make(chan string), never: make(chan struct{})}
	w := sim.NewWorld(seed, worldOptions(&cfg, seed), choice.NewRandom(seed))
	c.world, c.observer = w, &observer{c: c, effects: fnv.New64a()}
	w.Checks = c.observer
	w.Limit = math.MaxUint64
	w.Script.Answered = c.answered
	w.Script.Store = func(o *kvstore.Options) {
		o.Functions = recording(cfg.Functions, c.observer.effects)
		o.Disk = sharedDisk{o.Disk, new(sync.Mutex)}
	}
	for _, n := range w.Nodes {
		c.nodes = append(c.nodes, &node{Node: n, name: config.NodeName(n.Seat)})
	}
	if *pageFlag {
		c.timeline = timeline.Watch(w)
	}
	return c
}

// worldOptions are without the simulator's own clients and faults. Little log is kept, so that a node
// that was away may need a snapshot.
func worldOptions(cfg *Config, seed uint64) config.Options {
	o := config.FaultFree()
	random := choice.NamedStream(seed, "simtest/options")
	o.Nodes = cfg.Nodes
	o.Lease = cfg.Lease
	o.Clients = 0
	o.Delay, o.Sync = choice.Pick(random, "local", "lan"), choice.Pick(random, "fast", "disk")
	o.Retain = choice.Pick(random, 16, 1000)
	o.Period = 50
	return o
}

// boot starts the loop and the nodes, and waits for the first master. It runs inside the bubble.
func (c *Cluster) boot(t *testing.T) {
	c.t = t
	c.bubble.Store(int64(self().bubble))
	c.loop = newLoop()
	c.world.StartAll()
	c.after(c.cfg.Timeout, func() {
		c.wake(func() { c.abandon(neverEnds(c.cfg.Timeout, c.goroutines().ofProgram())) })
	})
	go c.run()
	c.Master()
	c.act(c.beginSeeded)
}

// Seed returns the seed of this run, from which a program can take random numbers that replay.
func (c *Cluster) Seed() uint64 { return c.seed }

// Nodes returns the names of the nodes.
func (c *Cluster) Nodes() (names []string) {
	for _, n := range c.nodes {
		names = append(names, n.name)
	}
	return names
}

// Master returns the name of the node that serves updates and reads. While there is none it waits.
func (c *Cluster) Master() (name string) {
	for {
		c.act(func() {
			if n := c.master(); n != nil {
				name = n.name
			}
		})
		if name != "" {
			return name
		}
		time.Sleep(c.cfg.Lease / 20)
	}
}

// master returns the node that has a lease, or nil.
func (c *Cluster) master() *node {
	for _, n := range c.nodes {
		if n.running() && n.Replica.Reads().Leased(n.ClockFn) {
			return n
		}
	}
	return nil
}

// caller is the machine on which one client runs.
type caller struct {
	number      int            // from 1 on
	client      *client.Client // nil: the program has made it, and closes it
	cutOffUntil int64
	loseAnswer  bool // the answer to its next update gets lost
}

func (k *caller) close() {
	if k.client != nil {
		_ = k.client.Close() // it has no error
	}
}

// Client returns a new client on a machine of its own. It is closed at the end of the seed. Reports
// number the clients from 1 on, in the order in which they were asked for.
func (c *Cluster) Client() *client.Client {
	k := c.addCaller()
	made, err := client.New(c.configOf(k))
	if err != nil {
		panic(err) // the configuration is ours
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	k.client = made
	return made
}

// ClientConfig returns the configuration for one new client, for a program that makes and closes its own.
func (c *Cluster) ClientConfig() client.Config { return c.configOf(c.addCaller()) }

func (c *Cluster) addCaller() *caller {
	k := &caller{}
	c.act(func() {
		c.callers = append(c.callers, k)
		k.number = len(c.callers)
	})
	return k
}

// configOf has the default timeouts and a few nanoseconds. So none of them ends in the same instant as a
// timeout of the program, which would leave it to the scheduler which one counts.
func (c *Cluster) configOf(k *caller) client.Config {
	cfg := client.Config{Cluster: oracle.ClusterID, Rand: rand.NewPCG(c.seed, uint64(k.number)),
		DialTimeout: client.DefaultDialTimeout + 101, StallTimeout: client.DefaultStallTimeout + 1009,
		AnswerTimeout: client.DefaultAnswerTimeout + 10007, MembersPeriod: time.Minute + 100003,
		Dial: func(ctx context.Context, _, address string) (net.Conn, error) { return c.dial(ctx, k, address) }}
	for _, n := range c.nodes {
		cfg.Nodes = append(cfg.Nodes, client.Node{Name: n.name, Addresses: []string{n.address()}})
	}
	return cfg
}
