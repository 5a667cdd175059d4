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

// Watcher is a simulated client that watches a key prefix.
type Watcher struct {
	Flaky  bool          // whether the watcher randomly stalls, loses messages and disconnects
	Prefer *cluster.Node // node to connect to next, or nil for a random node

	Token                        watch.ResumeToken // resume token of the last batch
	Changes, Resets, Connections int               // totals since the start of the run

	group        *Group
	name, prefix string
	rng          *choice.Stream
	receiver     *watch.Receiver
	checker      *oracle.WatchChecker
	due          int64       // simulated time of the next step
	conn         *connection // nil while disconnected
}

// connection is the server side of a watch. It implements changefeed.Store for its cursor.
type connection struct {
	process
	cursor        *changefeed.Watcher
	subscription  *changefeed.Subscription
	doubts        uint64
	maxBytes      int
	ready         bool  // whether the cursor may have changes to send
	lastMessageAt int64 // simulated time of the last message
}

func newWatcher(c *Group, name, prefix string) *Watcher {
	return &Watcher{group: c, name: name, prefix: prefix, rng: choice.NamedStream(c.w.Seed, name),
		receiver: watch.NewReceiver(watch.ResumeToken{}), checker: oracle.NewWatchChecker(c.effects, prefix)}
}

// Node returns the node that the watcher is connected to, or nil.
func (w *Watcher) Node() *cluster.Node {
	if w.conn == nil {
		return nil
	}
	return w.conn.node
}

// oneIn returns true with probability 1/n if the watcher is flaky, and false otherwise.
func (w *Watcher) oneIn(n int) bool { return w.Flaky && w.rng.Below(n) == 0 }

// act runs one step of the watcher, which connects, disconnects, stalls or receives up to eight
// messages.
func (w *Watcher) act() {
	world := w.group.w
	lease := int64(world.Opts.Lease)
	w.due = world.Now + lease*int64(1+w.rng.Below(8))/64
	switch c := w.conn; {
	case c == nil:
		w.connect()
	case !w.group.serves(c.process) || c.node.Replica.Reads().Freshness().Mismatches != c.doubts || w.oneIn(40):
		w.disconnect()
	case c.node.PausedUntil > world.Now:
		if world.Now > c.lastMessageAt+lease {
			w.disconnect()
		}
	case w.oneIn(60):
		w.due += 3 * lease
	default:
		for k := 0; k < 8 && w.conn != nil && (c.advance(w.group) || world.Now > c.lastMessageAt+lease/2); k++ {
			w.receive()
		}
	}
}

// serves reports whether process p can serve watchers.
func (c *Group) serves(p process) bool {
	n := p.node
	return n.Truth == c.truth && n.Up && n.Life == p.life && n.Replica != nil && n.ServesWatches()
}

func (w *Watcher) connect() {
	world := w.group.w
	n := choice.Pick(w.rng, world.Nodes...)
	if w.Prefer != nil {
		n = w.Prefer
		w.Prefer = nil
	}
	p := process{n, n.Life}
	if !w.group.serves(p) {
		return
	}
	f := n.Replica.Reads().Freshness()
	from := w.receiver.Resume()
	c := &connection{process: p, cursor: changefeed.NewWatcher(w.prefix, from, f.Cluster), doubts: f.Mismatches,
		maxBytes: choice.Pick(w.rng, 9, 100, 2<<10, 32<<10), ready: true, lastMessageAt: world.Now}
	c.advance(w.group)
	c.subscription = w.group.indexOf(p).Subscribe(w.prefix, func() { c.ready = true })
	w.conn = c
	w.Connections++
	world.Line(trace.Client, n.Id(), "%s watches %q from instance %d", w.name, w.prefix, from.Instance)
}

func (w *Watcher) disconnect() {
	w.group.indexOf(w.conn.process).Unsubscribe(w.conn.subscription)
	w.conn = nil
}

// receive generates the next message on the server side and passes it to the client, unless the
// connection fails.
func (w *Watcher) receive() {
	c := w.conn
	message, more, err := c.cursor.Next(c, w.group.indexOf(c.process).Poll(c.subscription), c.maxBytes)
	c.ready = more || err == errNoView
	c.lastMessageAt = w.group.w.Now
	if err != nil && err != errNoView || w.oneIn(100) {
		w.disconnect()
		return
	}
	if len(message) == 0 {
		message = c.cursor.AppendResumeToken(nil)
	}
	batches, err := w.receiver.Receive(message)
	if err != nil {
		w.report(oracle.Violated("told-once", "cannot decode a message: %v", err))
	}
	for _, b := range batches {
		w.handleBatch(b)
	}
}

func (w *Watcher) handleBatch(b watch.Batch) {
	if w.group.Violation == nil {
		w.report(w.checker.Batch(b))
	}
	w.Token = b.ResumeToken
	w.Changes += len(b.Changes)
	if b.Reset {
		w.Resets++
	}
}

func (w *Watcher) report(v *oracle.Violation) {
	if world := w.group.w; v != nil {
		v.Text = fmt.Sprintf("at %s, on n%d, %s of %q %s", cluster.FormatTime(world.Now), w.conn.node.Seat, w.name, w.prefix, v.Text)
		world.Line(trace.Client, w.conn.node.Id(), "%s", v.Text)
		w.group.Violation = v
	}
}

// advance brings the server's index of watches up to date with the latest changes, as a real server
// does after each Flush. It reports whether the connection has data to send.
func (c *connection) advance(group *Group) bool {
	group.indexOf(c.process).Advance(c.ChangeFeed(), c.node.Replica.Reads().Freshness().Applied)
	return c.ready
}

// ChangeFeed implements changefeed.Store.
func (c *connection) ChangeFeed() *changefeed.Feed { return c.node.Machine.ChangeFeed() }

var errNoView = errors.New("the replica has not published a view")

// View implements changefeed.Store.
func (c *connection) View() (changefeed.View, error) {
	if view := c.node.PublishedView(); view != nil {
		return view, nil
	}
	return nil, errNoView
}

// Reserve implements changefeed.Store.
func (c *connection) Reserve(int) bool { return true }
