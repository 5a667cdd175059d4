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

// Cluster is the simulated cluster for one seed. [Run] creates it and passes it to the test
// function. Its methods are safe for concurrent use by the goroutines of that function. A Cluster
// must not be used after its seed has finished.
//
// # Manual faults
//
// Methods such as [Cluster.Kill] and [Cluster.Partition] inject a fault in addition to the random
// faults, and return immediately. The fault ends after the duration d of virtual time, or when
// [Cluster.Heal] is called. Nodes are identified by the names that [Cluster.Nodes] returns. Methods
// that take a duration and a list of nodes panic if d is not positive, if the list is empty, or if
// a name is unknown.
type Cluster struct {
	cfg  Config
	seed uint64
	t    *testing.T // the test inside the synctest bubble

	// These fields are shared with the supervisor, which runs outside the synctest bubble.
	progress    atomic.Int64 // virtual time of the latest loop iteration
	bubble      atomic.Int64
	ended       atomic.Bool   // set when the seed has finished
	abortReason chan string   // tells the supervisor why the seed must be aborted
	never       chan struct{} // never sent on, so a receive blocks forever

	// mu guards the fields below and all connections. It is never held while blocking.
	mu sync.Mutex
	loop
	world       *cluster.World
	observer    *observer
	timeline    *timeline.Timeline // nil unless -simtest.page is set
	nodes       []*node
	clientHosts []*clientHost
	injector    injector
	history     history
	invariants  invariants
	events      eventLog
}

// newCluster returns a cluster whose nodes have not been started. It must be called outside the
// synctest bubble.
func newCluster(cfg Config, seed uint64) *Cluster {
	c := &Cluster{cfg: cfg, seed: seed, abortReason: make(chan string), never: make(chan struct{})}
	w := sim.NewWorld(seed, worldOptions(&cfg, seed), choice.NewRandom(seed))
	c.world = w
	c.observer = &observer{c: c, effects: fnv.New64a()}
	w.Checks = c.observer
	w.Limit = math.MaxUint64
	w.Script.Answered = c.onResponse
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

// worldOptions returns simulator options that disable the simulator's built-in clients and faults.
// Nodes retain only a short log, so that a node that has been down may need a snapshot to catch up.
func worldOptions(cfg *Config, seed uint64) config.Options {
	o := config.FaultFree()
	random := choice.NamedStream(seed, "simtest/options")
	o.Nodes = cfg.Nodes
	o.Lease = cfg.Lease
	o.Clients = 0
	o.Delay = choice.Pick(random, "local", "lan")
	o.Sync = choice.Pick(random, "fast", "disk")
	o.Retain = choice.Pick(random, 16, 1000)
	o.Period = 50
	return o
}

// boot starts the event loop and the nodes, waits for the first master, and then enables random
// faults. It must be called inside the synctest bubble.
func (c *Cluster) boot(t *testing.T) {
	c.t = t
	c.bubble.Store(int64(self().bubble))
	c.loop = newLoop()
	c.world.StartAll()
	c.after(c.cfg.Timeout, func() {
		c.wake(func() { c.abandon(explainTimeout(c.cfg.Timeout, c.goroutines().ofProgram())) })
	})
	go c.run()
	c.Master()
	c.act(c.startInjector)
}

// Seed returns the seed of this run. A program that needs random numbers should derive them from
// this value, so that failures can be replayed.
func (c *Cluster) Seed() uint64 { return c.seed }

// Nodes returns the names of all nodes, including nodes that are down: "n0", "n1", and so on.
func (c *Cluster) Nodes() (names []string) {
	for _, n := range c.nodes {
		names = append(names, n.name)
	}
	return names
}

// Master returns the name of the current master, which is the node that holds the lease and serves
// updates and consistent reads. If there is no master, it blocks until one is elected.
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

// master returns the node that holds the master lease, or nil if there is none.
func (c *Cluster) master() *node {
	for _, n := range c.nodes {
		if n.running() && n.Replica.Reads().Leased(n.ClockFn) {
			return n
		}
	}
	return nil
}

// clientHost is the simulated machine on which one client runs.
type clientHost struct {
	number       int            // identifies the client in reports, starting at 1
	client       *client.Client // nil if the program creates the client from ClientConfig
	cutOffUntil  int64
	loseResponse bool // drop the response to the client's next update
}

func (k *clientHost) close() {
	if k.client != nil {
		_ = k.client.Close() // always returns nil
	}
}

// Client returns a new client that runs on its own simulated machine. The client is closed
// automatically at the end of the seed. For reproducible runs, give each goroutine its own client.
//
// Failure reports identify clients by number, starting at 1, in the order of the calls to Client
// and [Cluster.ClientConfig].
func (c *Cluster) Client() *client.Client {
	k := c.addClientHost()
	made, err := client.New(c.configOf(k))
	if err != nil {
		panic(err) // configOf always returns a valid configuration
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	k.client = made
	return made
}

// ClientConfig returns the configuration for one new client, for programs that call [client.New]
// themselves. The program must close that client before the test ends. Call ClientConfig again for
// each additional client.
func (c *Cluster) ClientConfig() client.Config { return c.configOf(c.addClientHost()) }

func (c *Cluster) addClientHost() *clientHost {
	k := &clientHost{}
	c.act(func() {
		c.clientHosts = append(c.clientHosts, k)
		k.number = len(c.clientHosts)
	})
	return k
}

// configOf returns the client configuration for host k. Each timeout is slightly longer than its
// default, so that it never expires at the same instant as a timeout in the program. Otherwise the
// Go scheduler would decide which one takes effect, and runs would not be reproducible.
func (c *Cluster) configOf(k *clientHost) client.Config {
	cfg := client.Config{Cluster: oracle.ClusterID, Rand: rand.NewPCG(c.seed, uint64(k.number)),
		DialTimeout: client.DefaultDialTimeout + 101, StallTimeout: client.DefaultStallTimeout + 1009,
		ProbeDelay:    client.DefaultProbeDelay + 2012,
		AnswerTimeout: client.DefaultAnswerTimeout + 10007, MembersPeriod: time.Minute + 100003,
		Dial: func(ctx context.Context, _, address string) (net.Conn, error) { return c.dial(ctx, k, address) }}
	for _, n := range c.nodes {
		cfg.Nodes = append(cfg.Nodes, client.Node{Name: n.name, Addresses: []string{n.address()}})
	}
	return cfg
}
