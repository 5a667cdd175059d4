package simtest

import (
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
)

// Faults is a bit set of fault kinds. Combine kinds with the | operator and assign the result to
// Config.Without to disable them.
type Faults uint

// The kinds of random faults. Each seed enables a random subset of the kinds that are not listed in
// Config.Without.
const (
	Crashes     Faults = 1 << iota // one node is killed, or one or all nodes lose power
	Partitions                     // a node is disconnected from its peers
	Pauses                         // a node's process is suspended temporarily
	SlowDisks                      // fsync calls on a node stall
	FullDisks                      // the disk of one node or of all nodes fills up
	LostDisks                      // a node restarts with an empty disk
	HandOvers                      // an operator requests a leadership transfer
	Connections                    // a client's traffic is dropped or delayed, or its connection breaks

	// AllFaults is the set of all fault kinds.
	AllFaults = Connections<<1 - 1
)

// injector holds the state for injecting random faults. Some faults are triggered by a timer, and
// others by a request in flight. Faults matter most during a request, and a program that runs for
// only a millisecond would never encounter a timed fault.
type injector struct {
	random       *choice.Stream
	kinds        Faults
	meanInterval time.Duration // mean time between timed faults
	percent      int           // initial chance that an update triggers a fault
	// hits counts the requests that have triggered a fault. Each hit lowers the probability of the
	// next one, so that long programs still finish.
	hits    int
	delayed []*link // connections on which a message has been delayed
	setups  int     // number of Setup calls in progress
	stopped bool    // set permanently by Heal and at the end of the test
}

func (s *injector) quiet() bool { return s.stopped || s.setups > 0 }

// startInjector chooses the fault kinds and fault rates for this seed, and schedules the first
// fault.
func (c *Cluster) startInjector() {
	s := &c.injector
	s.random = choice.NamedStream(c.seed, "simtest/faults")
	// The OR of two random words enables each fault kind with probability 3/4.
	some, more := s.random.Next(), s.random.Next()
	s.kinds = Faults(some|more) & AllFaults &^ c.cfg.Without
	s.meanInterval = c.cfg.Lease * choice.Pick[time.Duration](s.random, 2, 4, 8)
	s.percent = choice.Pick(s.random, 5, 15, 40)
	c.scheduleFault()
}

func (c *Cluster) scheduleFault() {
	c.after(c.injector.upTo(2*c.injector.meanInterval), func() {
		if c.injector.stopped {
			return
		}
		victim := c.master()
		if victim == nil || c.injector.random.Below(3) == 0 {
			victim = choice.Pick(c.injector.random, c.nodes...)
		}
		c.injectFault(victim)
		c.scheduleFault()
	})
}

// upTo returns a random duration between 1ns and d, inclusive.
func (s *injector) upTo(d time.Duration) time.Duration {
	return 1 + time.Duration(s.random.Next()%uint64(d))
}

// faultDuration returns a random duration for a fault. The fault may be too short for the cluster
// to notice, about as long as a lease period, or much longer.
func (c *Cluster) faultDuration() time.Duration {
	return c.cfg.Lease/50 + c.injector.upTo(c.cfg.Lease*choice.Pick[time.Duration](c.injector.random, 1, 8, 8, 24)/4)
}

// randomFault is a fault that can be injected at random. Its inject function applies the fault to
// node n for the duration d.
type randomFault struct {
	kind   Faults
	inject func(c *Cluster, d time.Duration, n *node)
}

// randomFaults lists the random faults. All enabled entries are chosen with equal probability.
var randomFaults = []randomFault{
	{Crashes, func(c *Cluster, d time.Duration, n *node) { c.kill(d, n) }},
	{Crashes, func(c *Cluster, d time.Duration, n *node) { c.powerOff(d, n) }},
	{Crashes, func(c *Cluster, d time.Duration, _ *node) { c.powerOff(d/2, c.nodes...) }},
	{Partitions, func(c *Cluster, d time.Duration, n *node) { c.partition(d, n) }},
	{Partitions, func(c *Cluster, d time.Duration, n *node) { c.isolateInbound(d, n) }},
	{Pauses, func(c *Cluster, d time.Duration, n *node) { c.pause(d, n) }},
	{SlowDisks, func(c *Cluster, d time.Duration, n *node) { c.slowDisk(d, n) }},
	{FullDisks, func(c *Cluster, d time.Duration, n *node) {
		c.fullDisk(d, choice.Pick(c.injector.random, c.nodes, []*node{n})...)
	}},
	{LostDisks, func(c *Cluster, _ time.Duration, n *node) { c.loseDisk(n) }},
	{HandOvers, func(c *Cluster, _ time.Duration, _ *node) {
		if n := c.master(); n != nil {
			c.logFault("%s (master): asked to transfer leadership", n.name)
			c.world.SendAdmin(n.Node, cluster.HandOver(""), nil)
		}
	}},
	{Connections, func(c *Cluster, d time.Duration, _ *node) {
		if len(c.clientHosts) > 0 {
			c.cutOff(d, choice.Pick(c.injector.random, c.clientHosts...))
		}
	}},
}

// injectFault injects one random fault of an enabled kind, with victim as its target node. It does
// nothing while random faults are suspended.
func (c *Cluster) injectFault(victim *node) {
	allowed := slices.DeleteFunc(slices.Clone(randomFaults), func(f randomFault) bool { return f.kind&c.injector.kinds == 0 })
	if len(allowed) > 0 && !c.injector.quiet() {
		choice.Pick(c.injector.random, allowed...).inject(c, c.faultDuration(), victim)
	}
}

// hitsRequest decides at random whether r triggers a fault. A read is a quarter as likely to
// trigger one as an update.
func (s *injector) hitsRequest(r *request) bool {
	outOf := 100 * (1 + s.hits)
	if r.op.Update == nil {
		outOf *= 4
	}
	if s.quiet() || s.random.Below(outOf) >= s.percent {
		return false
	}
	s.hits++
	return true
}

// injectRequestFault may inject a fault just before segment s, which contains request r, is
// delivered to the node.
func (c *Cluster) injectRequestFault(l *link, s *segment, r *request) {
	random := c.injector.random
	switch {
	case l.host.loseResponse && r.op.Update != nil && l.node == c.master():
		l.host.loseResponse = false
		l.loseResponse = true
	case !c.injector.hitsRequest(r):
	case c.injector.kinds&Connections == 0 || random.Below(3) == 0:
		c.after(c.injector.upTo(time.Millisecond), func() { c.injectFault(l.node) })
	default:
		c.injectConnectionFault(l, s, r)
	}
}

func (c *Cluster) injectConnectionFault(l *link, s *segment, r *request) {
	switch d := c.faultDuration(); c.injector.random.Below(5) {
	case 0:
		c.logFault("client %d: connection to %s reset, request lost", l.host.number, l.node.name)
		l.reset()
	case 1:
		c.logFault("client %d: request %v to %s delayed by %v", l.host.number, r, l.node.name, short(d))
		s.at = c.world.Now + int64(d)
		c.injector.delayed = append(c.injector.delayed, l)
	case 2:
		c.logFault("client %d: response to %v delayed by %v", l.host.number, r, short(d))
		l.responseDelay = d
		c.injector.delayed = append(c.injector.delayed, l)
	default:
		l.loseResponse = true
	}
}
