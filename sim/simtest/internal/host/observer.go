package host

import (
	"fmt"
	"hash"
	"hash/fnv"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/history"
)

// observer implements server.Observer for one process. Its methods are called without the mutex.
type observer struct {
	p *process
	// effects is a hash of the writes and results of the user functions in the instance that is being
	// applied.
	effects hash.Hash64
}

func newObserver(p *process) *observer { return &observer{p: p, effects: fnv.New64a()} }

// ifAlive calls f with the mutex held, unless the process has crashed.
func (o *observer) ifAlive(f func(*Cluster, *node)) {
	n := o.p.node
	n.c.loop.Lock()
	defer n.c.loop.Unlock()
	if !o.p.dead {
		f(n.c, n)
	}
}

// Applied records each newly chosen value. It fails the seed if two nodes disagree about the value of
// an instance, or about its effects.
func (o *observer) Applied(i core.Instance, v core.Value) {
	outcome := o.effects.Sum64()
	o.effects.Reset()
	o.ifAlive(func(c *Cluster, n *node) {
		log := c.record.Log
		switch {
		case i == log.Last()+1:
			log.Append(v, c.Now())
			c.outcomes = append(c.outcomes, outcome)
			c.scheduleAlways(i)
			c.onExecution(v)
		case i > log.Last() || string(v) != string(log.Value(i)):
			c.abandonLater(fmt.Sprintf("simtest: %s applied a value in instance %d that does not continue the log of the other nodes.\n"+
				"Next: report this as a bug in Arakoon, and include the test and the seed.", n.name, i))
		case outcome != c.outcomes[i-1]:
			c.abandonLater(fmt.Sprintf("simtest: executing %s produced a different result on %s than on the first node that executed it.\n"+
				"Next: make the user function deterministic. It may depend only on its argument and the store, not on the clock, map iteration order or outside variables.",
				history.DescribeValue(v), n.name))
		}
	})
}

// Traced logs elections and the installation of snapshots.
func (o *observer) Traced(e core.Event) {
	o.ifAlive(func(c *Cluster, n *node) {
		switch {
		case e.Action == core.ActMaster:
			c.record.Elections++
			n.isMaster = true
			c.logEvent("%s: elected master", n.name)
		case e.Action == core.ActStepDown && n.isMaster:
			n.isMaster = false
			c.logEvent("%s: stepped down as master", n.name)
		case e.Action == core.ActInstall:
			c.logEvent("%s: caught up from a snapshot", n.name)
		}
	})
}

// Sent records a message for the timeline.
func (o *observer) Sent(to string, m core.Message) {
	if o.p.node.c.timeline != nil {
		o.ifAlive(func(c *Cluster, n *node) { c.timeline.sent(n, c.named(to), m) })
	}
}

// Received records a message for the timeline.
func (o *observer) Received(from string, m core.Message) {
	if o.p.node.c.timeline != nil {
		o.ifAlive(func(c *Cluster, n *node) { c.timeline.received(c.named(from), n, m) })
	}
}
