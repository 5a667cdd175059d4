package host

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	nodeconfig "github.com/openvstorage/arakoon-go/realnet/config"
	realnode "github.com/openvstorage/arakoon-go/realnet/node"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/realnet/server"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/vnet"
)

const (
	clusterID     = "simtest"
	clientPort    = 4000
	messagingPort = 4010
	// restartDelay is how long the service manager waits before it restarts a node that has exited.
	restartDelay = time.Second
	// stopTimeout is how long the service manager waits for a graceful shutdown.
	stopTimeout = 30 * time.Second
)

// node is a simulated server machine.
type node struct {
	c       *Cluster
	index   int
	name    string
	ip      netip.Addr
	machine *vnet.Machine
	disk    *simdisk.Mem
	clock   *bootClock

	process   *process // nil while the node is down
	starts    int
	heldDown  int // number of faults that keep the node from starting
	diskFull  int // number of faults that fill the disk
	slowUntil int64
	isMaster  bool
	exitedAt  int64   // time at which the last process ended
	damage    *damage // set from a fault that makes the files unreadable until the node has rejoined
}

func newNode(c *Cluster, index int) *node {
	n := &node{c: c, index: index, name: config.NodeName(core.Seat(index)), ip: netip.AddrFrom4([4]byte{10, 0, 0, byte(index + 1)}), disk: simdisk.NewMem(0)}
	n.machine = c.network.AddMachine(n.name, n.ip)
	n.boot()
	return n
}

// boot restarts the monotonic clock at a random reading.
func (n *node) boot() {
	uptime := time.Minute + time.Duration(n.c.loop.Random(uint64(n.index))%uint64(time.Hour))
	n.clock = &bootClock{c: n.c}
	n.clock.state.Store(&cluster.Clock{Base: core.Time(uptime), Since: n.c.Now()})
}

// bootClock is the monotonic clock of a machine between two power losses. Its methods do not require the
// mutex.
type bootClock struct {
	c     *Cluster
	state atomic.Pointer[cluster.Clock]
}

func (b *bootClock) now() core.Time { return b.state.Load().At(b.c.Now()) }

// setRate sets the error of the clock's rate, in parts per million.
func (b *bootClock) setRate(ppm int64) {
	b.state.Store(&cluster.Clock{Base: b.now(), Since: b.c.Now(), Ppm: ppm})
}

// server returns the running Server, or nil if the node is down or still starting.
func (n *node) server() *server.Server {
	if n.process == nil {
		return nil
	}
	return n.process.server
}

func (n *node) leased() bool { return n.server() != nil && n.server().Reads().Leased(n.clock.now) }

func (n *node) peer() peer.Node {
	return peer.Node{Name: n.name, IPs: []string{n.ip.String()}, ClientPort: clientPort, MessagingPort: messagingPort}
}

// baseConfig returns the settings that all processes of the node share. The sizes are small, so that
// a short run fills log segments and writes checkpoints.
func (n *node) baseConfig() server.Config {
	c := n.c
	cfg := server.Config{
		ClusterID: clusterID, Name: n.name, Functions: c.opts.Functions,
		Settings: nodeconfig.Settings{
			LeasePeriod: c.opts.Lease, DiskTimeout: c.opts.Lease, TLogMaxSize: 64 << 10, TLogMaxEntries: 32,
			RetentionEntries: c.tuning.retainedEntries, CheckpointEntries: c.tuning.checkpointEntries,
			CheckpointPeriod: 5 * c.opts.Lease, RetentionBytes: nodeconfig.Off,
		},
		NodeSettings: nodeconfig.NodeSettings{StoreCache: 256 << 10, NoCompression: true, Reporting: nodeconfig.Off},
	}
	for _, other := range c.nodes {
		cfg.Nodes = append(cfg.Nodes, other.peer())
	}
	if c.opts.Log != nil {
		cfg.Log = c.opts.Log.With("on", n.name)
	}
	if c.opts.Configure != nil {
		// Configure may draw settings from this stream, which is the same for all nodes and processes.
		cfg.Environment.Rand = choice.NamedStream(c.opts.Seed, "simtest/configure").Fill
		c.opts.Configure(&cfg)
	}
	return cfg
}

// process is one run of a node, from its start to its exit or crash.
//
// Go cannot kill goroutines. A process that has crashed is therefore cut off from the network and the
// disk, and its Server is then closed. Whatever its goroutines still do has no effect.
type process struct {
	node   *node
	net    *vnet.Process
	clock  *bootClock
	server *server.Server // nil while the node opens or reopens its files
	dead   bool

	paused  atomic.Int32    // number of faults that suspend the process
	waiting []chan struct{} // goroutines that wait for the end of the pause

	killed, terminated context.Context
	kill, terminate    context.CancelFunc
}

// startIfDue starts a process unless the node has one or a fault keeps it down.
func (n *node) startIfDue() {
	if n.process != nil || n.heldDown > 0 || n.c.stopping {
		return
	}
	p := &process{node: n, net: n.machine.Start(), clock: n.clock}
	p.killed, p.kill = context.WithCancel(context.Background())
	p.terminated, p.terminate = context.WithCancel(p.killed)
	n.process = p
	n.starts++
	if n.starts > 1 {
		n.c.logEvent("%s: restarted", n.name)
	}
	random := choice.NamedStream(n.c.opts.Seed, fmt.Sprint("simtest/", n.name, "/", n.starts))
	n.c.processes.Go(func() {
		cfg := n.baseConfig()
		o := newObserver(p)
		cfg.Functions = recording(cfg.Functions, o.effects)
		cfg.Disk = processDisk{p, n.disk}
		cfg.Environment = server.Environment{
			Clock: p.now, Dial: p.net.Dial, Listen: p.listen, Rand: random.Fill, Yield: p.yield, Observer: o,
			Rare: cfg.Environment.Rare, // off unless the simulation of the whole server has set it
		}
		p.exit(p.run(cfg))
	})
}

// run is the equivalent of the command "arakoon server". It must be called without the mutex.
func (p *process) run(cfg server.Config) error {
	running, err := realnode.Start(p.terminated, cfg, p.setServer)
	if err != nil {
		return err
	}
	select {
	case <-p.terminated.Done():
	case <-running.Done():
	}
	ctx, cancel := context.WithTimeout(p.killed, stopTimeout)
	defer cancel()
	return running.Stop(ctx)
}

// listen must be called without the mutex.
func (p *process) listen(address string) (net.Listener, error) {
	at, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	loop := p.node.c.loop
	loop.Lock()
	defer loop.Unlock()
	return p.net.Listen(int(at.Port())), nil
}

// setServer must be called without the mutex.
func (p *process) setServer(srv *server.Server) {
	loop := p.node.c.loop
	loop.Lock()
	defer loop.Unlock()
	p.server = srv
	if srv != nil && !p.dead {
		p.node.checkRejoin()
	}
}

// exit handles the end of run. It must be called without the mutex.
func (p *process) exit(err error) {
	n := p.node
	c := n.c
	c.loop.Lock()
	defer c.loop.Unlock()
	c.loop.After(0, uint64(n.index), func() {
		switch {
		case p.dead:
		case err == nil:
			n.crash(trace.Stopped)
			n.startIfDue()
		case errors.Is(err, disk.ErrFull), n.damage != nil && errors.As(err, new(*realnode.UnreadableError)):
			c.logEvent("%s: exited: %v", n.name, err)
			n.crash(trace.FatalError)
			c.after(restartDelay, n.startIfDue)
		default:
			c.abandonLater(fmt.Sprintf("simtest: node %s stopped with an error: %v\nNext: if Config.Configure is not the cause, report this as a bug in Arakoon, and include the test and the seed.", n.name, err))
		}
	})
}

// crash ends the node's process, if it has one. After a power loss, each write that was not synced may
// be lost or torn.
func (n *node) crash(how trace.ExitKind) {
	if how == trace.PowerLoss {
		n.machine.PowerOff()
		n.noteLoss()
	}
	if p := n.process; p != nil {
		n.process = nil
		n.exitedAt = n.c.Now()
		n.isMaster = false
		p.dead = true
		p.net.Kill()
		p.kill()
		p.resume()
		n.c.timeline.exited(n, how)
	}
	if how != trace.PowerLoss {
		n.disk.Crash()
		return
	}
	random := &choice.Stream{State: n.c.loop.Random(uint64(n.index))}
	fates := choice.Pick(random, []simdisk.FateKind{simdisk.Lost}, []simdisk.FateKind{simdisk.Lost, simdisk.Kept, simdisk.Kept, simdisk.TornHead})
	n.disk.PowerLoss(func(simdisk.Op) simdisk.Fate {
		return simdisk.Fate{Kind: choice.Pick(random, fates...), Cut: random.Below(disk.SectorSize)}
	})
	n.boot()
}

func (n *node) noteLoss() { n.c.record.Losses = append(n.c.record.Losses, n.c.Now()) }

// now is the Clock of the process. It must be called without the mutex.
//
// Go cannot suspend goroutines either. While the process is paused, they stop at their next reading
// of the clock, which the event loop takes before it handles any input.
func (p *process) now() core.Time {
	if p.paused.Load() > 0 {
		resumed := make(chan struct{})
		loop := p.node.c.loop
		loop.Lock()
		p.waiting = append(p.waiting, resumed)
		if p.dead || p.paused.Load() == 0 {
			p.resume()
		}
		loop.Unlock()
		<-resumed
	}
	return p.clock.now()
}

// yield waits until all other goroutines are blocked. It must be called without the mutex. After
// runtime.Gosched, the number of goroutines that run first would differ between two runs of a seed.
func (p *process) yield() {
	resumed := make(chan struct{})
	loop := p.node.c.loop
	loop.Lock()
	loop.After(0, uint64(p.node.index), func() { close(resumed) })
	loop.Unlock()
	select {
	case <-resumed:
	case <-p.killed.Done():
	}
}

// resume wakes the goroutines that the pause has stopped. They race with the input that has arrived
// meanwhile.
//
// The goroutines of a dead process continue at once. Its shutdown may wait for them while it holds a mutex
// of gRPC, and no event can run while another goroutine is blocked on that mutex.
func (p *process) resume() {
	loop := p.node.c.loop
	for i, resumed := range p.waiting {
		if p.dead {
			close(resumed)
			continue
		}
		delay := time.Duration(loop.Random(uint64(i)) % uint64(time.Millisecond))
		loop.After(delay, uint64(i), func() { close(resumed) })
	}
	p.waiting = nil
}
