package host

import (
	"fmt"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/history"
)

// Faults is a bit set of fault kinds. Package simtest documents them.
type Faults uint

// The kinds of random faults.
const (
	Crashes Faults = 1 << iota
	Partitions
	Pauses
	SlowDisks
	FullDisks
	LostDisks
	HandOvers
	Connections
	ClockDrift
	MemberChanges
	Compactions

	AllFaults = Compactions<<1 - 1
)

// injector holds the state for injecting random faults. Some faults are triggered by a timer, and
// others by a call. Faults matter most during a call, and a program that runs for only a millisecond
// would never encounter a timed fault.
//
// Each fault has an ID, and draws its details from a random stream of its own. Leaving out one fault
// therefore does not change the others, which is how a failure is minimized. The ID "t3" is the third
// timed fault, and "h3" the third compaction of the history. "c2.5" is triggered by the fifth read or update
// of client 2, and "w2.5" by its fifth watch.
type injector struct {
	kinds        Faults
	meanInterval time.Duration // mean time between timed faults
	percent      int           // initial chance that an update triggers a fault
	// hits counts the calls that have triggered a fault. Each hit lowers the probability of the next
	// one, so that long programs still finish.
	hits    int
	setups  int  // number of Setup calls in progress
	stopped bool // set permanently by Heal and at the end of the test
}

// draw is the random stream of one fault.
type draw struct {
	*choice.Stream
	lease time.Duration
}

func (c *Cluster) drawFor(id string) draw {
	return draw{choice.NamedStream(c.opts.Seed, "simtest/faults/"+id), c.opts.Lease}
}

// upTo returns a random duration between 1ns and d, inclusive.
func (r draw) upTo(d time.Duration) time.Duration { return 1 + time.Duration(r.Next()%uint64(d)) }

// duration returns the duration of a fault. The fault may be too short for the cluster to notice,
// about as long as a lease period, or much longer.
func (r draw) duration() time.Duration {
	return r.lease/50 + r.upTo(r.lease*choice.Pick[time.Duration](r.Stream, 1, 8, 8, 24)/4)
}

// startInjector chooses the fault kinds and fault rates for this seed, and schedules the first fault.
func (c *Cluster) startInjector() {
	s := &c.injector
	r := c.drawFor("kinds")
	// The OR of two random words enables each fault kind with probability 3/4.
	some := r.Next()
	more := r.Next()
	s.kinds = Faults(some|more) & AllFaults &^ c.opts.Without
	s.meanInterval = c.opts.Lease * choice.Pick[time.Duration](r.Stream, 2, 4, 8)
	s.percent = choice.Pick(r.Stream, 5, 15, 40)
	c.repeat("t", 1, s.meanInterval, func(id string, r draw) {
		if c.choose(id, AllFaults&^Compactions, true) {
			c.injectFault(r)
		}
	})
	// Compactions have their own, faster timer, because they matter only while another fault delays a client.
	if s.kinds&Compactions != 0 && c.Peers()[0].EtcdPort != 0 {
		c.repeat("h", 1, c.opts.Lease, func(id string, _ draw) {
			if revision := c.compactable(); revision != 0 && c.choose(id, Compactions, true) {
				c.compact(revision)
			}
		})
	}
}

// choose reports whether to inject the fault with the given ID, and records it if so. One of the given kinds
// must be enabled. The argument drawn is the random decision, which Options.Only overrides.
func (c *Cluster) choose(id string, kinds Faults, drawn bool) bool {
	s := &c.injector
	if c.opts.Only != nil {
		drawn = c.opts.Only[id]
	}
	if !drawn || s.stopped || s.setups > 0 || s.kinds&kinds == 0 {
		return false
	}
	c.record.Faults = append(c.record.Faults, id)
	return true
}

// repeat calls inject at random intervals until the injector stops. The IDs consist of prefix and a number.
func (c *Cluster) repeat(prefix string, number int, meanInterval time.Duration, inject func(id string, r draw)) {
	id := fmt.Sprint(prefix, number)
	r := c.drawFor(id)
	c.after(r.upTo(2*meanInterval), func() {
		inject(id, r)
		if !c.injector.stopped {
			c.repeat(prefix, number+1, meanInterval, inject)
		}
	})
}

// randomFault is a fault that can be injected at random. Its inject function applies the fault to
// node n for the duration d.
type randomFault struct {
	kind   Faults
	inject func(c *Cluster, d time.Duration, n *node, r draw)
}

// onNode converts a NodeFault for randomFaults.
func onNode(fault NodeFault) func(*Cluster, time.Duration, *node, draw) {
	return func(c *Cluster, d time.Duration, n *node, _ draw) { fault(c, d, n) }
}

// onClient converts a fault of a client for randomFaults.
func onClient(fault func(*Cluster, time.Duration, *Client)) func(*Cluster, time.Duration, *node, draw) {
	return func(c *Cluster, d time.Duration, _ *node, r draw) {
		if len(c.clients) > 0 {
			fault(c, d, choice.Pick(r.Stream, c.clients...))
		}
	}
}

// randomFaults lists the random faults. All enabled entries are chosen with equal probability.
var randomFaults = []randomFault{
	{Crashes, onNode((*Cluster).kill)},
	{Crashes, onNode((*Cluster).powerOff)},
	{Crashes, onNode((*Cluster).restart)},
	{Crashes, func(c *Cluster, d time.Duration, _ *node, _ draw) { c.powerOff(d/2, c.nodes...) }},
	{Partitions, onNode((*Cluster).partition)},
	{Partitions, onNode((*Cluster).isolateInbound)},
	{Pauses, onNode((*Cluster).pause)},
	{SlowDisks, onNode((*Cluster).slowDisk)},
	{FullDisks, func(c *Cluster, d time.Duration, n *node, r draw) {
		c.fullDisk(d, choice.Pick(r.Stream, c.nodes, []*node{n})...)
	}},
	{LostDisks, (*Cluster).loseOrDamageDisk},
	{HandOvers, func(c *Cluster, _ time.Duration, _ *node, _ draw) { c.handOver() }},
	{Connections, onClient((*Cluster).cutOff)},
	{Connections, onClient((*Cluster).slowClient)},
	{Connections, (*Cluster).disturbConnections},
	{ClockDrift, func(c *Cluster, d time.Duration, n *node, r draw) {
		c.drift(4*d, n, choice.Pick[int64](r.Stream, -maxDriftPPM, maxDriftPPM))
	}},
	{MemberChanges, func(c *Cluster, d time.Duration, n *node, _ draw) { c.replaceMember(d, n) }},
}

// injectFault injects one random fault of an enabled kind. Its victim is usually the master.
func (c *Cluster) injectFault(r draw) {
	victim := choice.Pick(r.Stream, c.nodes...)
	if master := c.master(); r.Below(3) != 0 && master != nil {
		victim = master
	}
	allowed := slices.DeleteFunc(slices.Clone(randomFaults), func(f randomFault) bool { return f.kind&c.injector.kinds == 0 })
	choice.Pick(r.Stream, allowed...).inject(c, r.duration(), victim, r)
}

// disturbConnections stalls or breaks a few of the next segments from or to n, whose other ends may be
// nodes or clients.
func (c *Cluster) disturbConnections(d time.Duration, n *node, r draw) {
	for range 1 + r.Below(3) {
		trap := c.trap("data", choice.Pick(r.Stream, 0, d), r.Next())
		outgoing := r.Below(2) == 0
		c.after(r.upTo(c.opts.Lease/4), func() {
			switch {
			case n.process == nil || c.injector.stopped:
			case outgoing:
				n.process.net.TrapOutgoing(trap)
			default:
				n.process.net.TrapIncoming(trap)
			}
		})
	}
}

// onCall may inject a fault for a call that has just begun. A read is a quarter as likely to trigger
// one as an update.
func (c *Cluster) onCall(k *Client, call *history.Call) {
	s := &c.injector
	id := fmt.Sprint("c", k.Number, ".", call.Sequence)
	r := c.drawFor(id)
	outOf := 100 * (1 + s.hits)
	if !call.IsUpdate() {
		outOf *= 4
	}
	if !c.choose(id, AllFaults&^Compactions, r.Below(outOf) < s.percent) {
		return
	}
	s.hits++
	if s.kinds&Connections != 0 && r.Below(3) != 0 {
		c.disturbCall(k, call, r)
		return
	}
	c.after(r.upTo(2*time.Millisecond+c.tuning.syncTime), func() {
		if !s.stopped {
			c.injectFault(r)
		}
	})
}

// onWatch may delay the request for an etcd watch that has just begun. Writes and compactions can then fall
// between the watch and the read that precedes it, which are otherwise only a round trip apart.
func (c *Cluster) onWatch(k *Client) {
	k.watches++
	id := fmt.Sprint("w", k.Number, ".", k.watches)
	r := c.drawFor(id)
	if c.choose(id, Connections, r.Below(100*k.watches) < c.injector.percent) {
		k.net.TrapOutgoing(c.trap("watch request", r.duration(), r.Next()))
	}
}

// disturbCall loses or delays the request or the response of a call.
func (c *Cluster) disturbCall(k *Client, call *history.Call, r draw) {
	delay := choice.Pick(r.Stream, 0, 0, 0, r.duration(), r.duration())
	switch {
	case r.Below(3) == 0:
		k.net.TrapOutgoing(c.trap("request", delay, r.Next()))
	case !call.IsUpdate():
		k.net.TrapIncoming(c.trap("response", delay, r.Next()))
	case k.onExecution == nil:
		k.onExecution = func(executed *history.Call) { c.loseResponse(k, executed, delay) }
	}
}
