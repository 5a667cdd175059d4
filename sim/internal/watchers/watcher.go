package watchers

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/kvstore/changefeed"
	"github.com/openvstorage/arakoon-go/kvstore/watch"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// Watcher is a client that follows a prefix.
type Watcher struct {
	Fickle bool          // it pauses, loses messages and leaves nodes by chance
	Prefer *cluster.Node // the node that it asks next; nil: any

	Place                  watch.ResumeToken // of its last batch
	Changes, Resets, Moves int               // so far

	crowd        *Crowd
	name, prefix string
	dice         *choice.Stream
	receiver     *watch.Receiver
	told         *oracle.Told
	due          int64       // true time at which it acts next
	conn         *connection // nil: it has none
}

// connection is a watch as its node has it. It is the changefeed.Store of its cursor.
type connection struct {
	process
	cursor       *changefeed.Watcher
	subscription *changefeed.Subscription
	doubts       uint64
	maxBytes     int
	awake        bool  // the index has woken it, or it has more to send
	heard        int64 // true time of its last message
}

func newWatcher(c *Crowd, name, prefix string) *Watcher {
	return &Watcher{crowd: c, name: name, prefix: prefix, dice: choice.NamedStream(c.w.Seed, name),
		receiver: watch.NewReceiver(watch.ResumeToken{}), told: oracle.NewTold(c.effects, prefix)}
}

// Node returns the node that serves the watcher, or nil.
func (w *Watcher) Node() *cluster.Node {
	if w.conn == nil {
		return nil
	}
	return w.conn.node
}

// byChance is true one time in n, for a fickle watcher.
func (w *Watcher) byChance(n int) bool { return w.Fickle && w.dice.Below(n) == 0 }

// act takes some messages, or looks for a node.
func (w *Watcher) act() {
	world := w.crowd.w
	lease := int64(world.Opts.Lease)
	w.due = world.Now + lease*int64(1+w.dice.Below(8))/64
	switch c := w.conn; {
	case c == nil:
		w.connect()
	case !serves(c.process) || c.node.Replica.Reads().Freshness().Doubts != c.doubts || w.byChance(40):
		w.leave()
	case c.node.Paused > world.Now:
		if world.Now > c.heard+lease {
			w.leave()
		}
	case w.byChance(60):
		w.due += 3 * lease
	default:
		for k := 0; k < 8 && w.conn != nil && (c.advance(w.crowd) || world.Now > c.heard+lease/2); k++ {
			w.take()
		}
	}
}

// serves reports whether a process serves watchers. As with other clients, none hears what a store says that
// the simulator has made diverge.
func serves(p process) bool {
	n := p.node
	return n.Up && n.Life == p.life && n.Replica != nil && !n.Astray && n.ClockFn() < n.Replica.Reads().Freshness().Until
}

func (w *Watcher) connect() {
	world := w.crowd.w
	n := choice.Pick(w.dice, world.Nodes...)
	if w.Prefer != nil {
		n = w.Prefer
		w.Prefer = nil
	}
	p := process{n, n.Life}
	if !serves(p) {
		return
	}
	f := n.Replica.Reads().Freshness()
	from := w.receiver.Resume()
	c := &connection{process: p, cursor: changefeed.NewWatcher(w.prefix, from, f.Cluster), doubts: f.Doubts,
		maxBytes: choice.Pick(w.dice, 9, 100, 2<<10, 32<<10), awake: true, heard: world.Now}
	c.advance(w.crowd)
	c.subscription = w.crowd.indexOf(p).Subscribe(w.prefix, func() { c.awake = true })
	w.conn = c
	w.Moves++
	world.Line(trace.Client, n.Id(), "%s follows %q from instance %d", w.name, w.prefix, from.Instance)
}

func (w *Watcher) leave() {
	w.crowd.indexOf(w.conn.process).Unsubscribe(w.conn.subscription)
	w.conn = nil
}

// take has the node make a message, and receives it unless the connection breaks.
func (w *Watcher) take() {
	c := w.conn
	message, more, err := c.cursor.Next(c, w.crowd.indexOf(c.process).Poll(c.subscription), c.maxBytes)
	c.awake = more || err == errApplying
	c.heard = w.crowd.w.Now
	if err != nil && err != errApplying || w.byChance(100) {
		w.leave()
		return
	}
	if len(message) == 0 {
		message = c.cursor.AppendPlace(nil)
	}
	batches, err := w.receiver.Receive(message)
	if err != nil {
		w.report(oracle.Violated("told-once", "can't read a message: %v", err))
	}
	for _, b := range batches {
		w.hear(b)
	}
}

func (w *Watcher) hear(b watch.Batch) {
	if w.crowd.Found == nil {
		w.report(w.told.Batch(b))
	}
	w.Place = b.Place
	w.Changes += len(b.Changes)
	if b.Reset {
		w.Resets++
	}
}

func (w *Watcher) report(v *oracle.Violation) {
	if world := w.crowd.w; v != nil {
		v.Text = fmt.Sprintf("at %s, on n%d, %s of %q %s", cluster.Stamp(world.Now), w.conn.node.Seat, w.name, w.prefix, v.Text)
		world.Line(trace.Client, w.conn.node.Id(), "%s", v.Text)
		w.crowd.Found = v
	}
}

// advance does what a host does after a Flush, and reports whether the connection has something to send.
func (c *connection) advance(crowd *Crowd) bool {
	crowd.indexOf(c.process).Advance(c.History(), c.node.Replica.Reads().Freshness().Applied)
	return c.awake
}

// History implements changefeed.Store.
func (c *connection) History() *changefeed.History { return c.node.Machine.History() }

var errApplying = errors.New("the store is ahead of what is published")

// View implements changefeed.Store. Asking the Replica for a view would change what it does.
func (c *connection) View() (changefeed.View, error) {
	if c.node.Machine.Applied() != c.node.Replica.Reads().Applied() {
		return nil, errApplying
	}
	return c.node.Machine.Newest(), nil
}

// Reserve implements changefeed.Store.
func (c *connection) Reserve(int) bool { return true }
