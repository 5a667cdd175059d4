package simtest

import (
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
)

// Faults is a set of the kinds of faults that a seed injects.
type Faults uint

// The kinds of faults. Each seed takes some of those that Config.Without allows.
const (
	Crashes     Faults = 1 << iota // one node or all are killed, or lose power
	Partitions                     // nodes don't reach each other
	Pauses                         // a node's process stops for a while
	SlowDisks                      // a node's syncs hang
	FullDisks                      // one disk is full, or all are
	LostDisks                      // a node starts with an empty disk
	HandOvers                      // an operator moves mastership
	Connections                    // a client's connection breaks, is slow, or reaches no node

	AllFaults = Connections<<1 - 1
)

// seeded decides the faults of a seed. Some come by the clock. Others strike while a request is under way,
// where they matter most, and where even a program that ends after a millisecond meets them.
type seeded struct {
	random  *choice.Stream
	kinds   Faults
	every   time.Duration // the mean time between faults by the clock
	percent int           // of updates that the first fault at a request strikes
	struck  int           // requests so far; each makes the next one rarer, so that a long program ends
	delayed []*link       // on which something was held back
	setups  int           // calls of Setup under way
	stopped bool          // for good
}

func (s *seeded) quiet() bool { return s.stopped || s.setups > 0 }

// beginSeeded draws what this seed is like, and lets its faults begin.
func (c *Cluster) beginSeeded() {
	s := &c.seeded
	s.random = choice.NamedStream(c.seed, "simtest/faults")
	some, more := s.random.Next(), s.random.Next() // each kind is in three seeds of four
	s.kinds = Faults(some|more) & AllFaults &^ c.cfg.Without
	s.every, s.percent = c.cfg.Lease*choice.Pick[time.Duration](s.random, 2, 4, 8), choice.Pick(s.random, 5, 15, 40)
	c.scheduleFault()
}

func (c *Cluster) scheduleFault() {
	c.after(c.seeded.upTo(2*c.seeded.every), func() {
		if c.seeded.stopped {
			return
		}
		victim := c.master()
		if victim == nil || c.seeded.random.Below(3) == 0 {
			victim = choice.Pick(c.seeded.random, c.nodes...)
		}
		c.strike(victim)
		c.scheduleFault()
	})
}

// upTo draws a time from 1 ns to d.
func (s *seeded) upTo(d time.Duration) time.Duration {
	return 1 + time.Duration(s.random.Next()%uint64(d))
}

// span draws how long a fault lasts: less than the cluster notices, about as long, or much longer.
func (c *Cluster) span() time.Duration {
	return c.cfg.Lease/50 + c.seeded.upTo(c.cfg.Lease*choice.Pick[time.Duration](c.seeded.random, 1, 8, 8, 24)/4)
}

// seededFault is one thing that a seed may do to a node, for a time.
type seededFault struct {
	kind   Faults
	inject func(c *Cluster, d time.Duration, n *node)
}

// seededFaults are all equally likely.
var seededFaults = []seededFault{
	{Crashes, func(c *Cluster, d time.Duration, n *node) { c.kill(d, n) }},
	{Crashes, func(c *Cluster, d time.Duration, n *node) { c.powerOff(d, n) }},
	{Crashes, func(c *Cluster, d time.Duration, _ *node) { c.powerOff(d/2, c.nodes...) }},
	{Partitions, func(c *Cluster, d time.Duration, n *node) { c.partition(d, n) }},
	{Partitions, func(c *Cluster, d time.Duration, n *node) { c.deafen(d, n) }},
	{Pauses, func(c *Cluster, d time.Duration, n *node) { c.pause(d, n) }},
	{SlowDisks, func(c *Cluster, d time.Duration, n *node) { c.slowDisk(d, n) }},
	{FullDisks, func(c *Cluster, d time.Duration, n *node) {
		c.fullDisk(d, choice.Pick(c.seeded.random, c.nodes, []*node{n})...)
	}},
	{LostDisks, func(c *Cluster, _ time.Duration, n *node) { c.loseDisk(n) }},
	{HandOvers, func(c *Cluster, _ time.Duration, _ *node) {
		if n := c.master(); n != nil {
			c.fault("%s (master): told to hand over", n.name)
			c.world.SendAdmin(n.Node, cluster.HandOver(""), nil)
		}
	}},
	{Connections, func(c *Cluster, d time.Duration, _ *node) {
		if len(c.callers) > 0 {
			c.cutOff(d, choice.Pick(c.seeded.random, c.callers...))
		}
	}},
}

// strike injects one fault of this seed's kinds.
func (c *Cluster) strike(victim *node) {
	allowed := slices.DeleteFunc(slices.Clone(seededFaults), func(f seededFault) bool { return f.kind&c.seeded.kinds == 0 })
	if len(allowed) > 0 && !c.seeded.quiet() {
		choice.Pick(c.seeded.random, allowed...).inject(c, c.span(), victim)
	}
}

// strikes decides whether a fault strikes a request. Reads are struck a quarter as often as updates.
func (s *seeded) strikes(r *request) bool {
	outOf := 100 * (1 + s.struck)
	if r.op.Update == nil {
		outOf *= 4
	}
	if s.quiet() || s.random.Below(outOf) >= s.percent {
		return false
	}
	s.struck++
	return true
}

// strikeRequest decides what happens to a request that is about to arrive at its node in a segment.
func (c *Cluster) strikeRequest(l *link, s *segment, r *request) {
	random := c.seeded.random
	switch {
	case l.caller.loseAnswer && r.op.Update != nil && l.node == c.master():
		l.caller.loseAnswer = false
		l.loseAnswer = true
	case !c.seeded.strikes(r):
	case c.seeded.kinds&Connections == 0 || random.Below(3) == 0:
		c.after(c.seeded.upTo(time.Millisecond), func() { c.strike(l.node) })
	default:
		c.strikeConnection(l, s, r)
	}
}

func (c *Cluster) strikeConnection(l *link, s *segment, r *request) {
	switch d := c.span(); c.seeded.random.Below(5) {
	case 0:
		c.fault("client %d: its connection to %s breaks, and a request is lost", l.caller.number, l.node.name)
		l.reset()
	case 1:
		c.fault("client %d: %v is on its way to %s for %v", l.caller.number, r, l.node.name, short(d))
		s.at = c.world.Now + int64(d)
		c.seeded.delayed = append(c.seeded.delayed, l)
	case 2:
		c.fault("client %d: the answer to %v is on its way for %v", l.caller.number, r, short(d))
		l.delayAnswer = d
		c.seeded.delayed = append(c.seeded.delayed, l)
	default:
		l.loseAnswer = true
	}
}
