package mvccclients

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/mvcctest"
	"github.com/openvstorage/arakoon-go/model/revisions"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

// Crowd is the clients of a run: Options.MVCCClients of each kind.
type Group struct {
	Counts Counts

	w       *cluster.World
	checker *oracle.MVCC
	fence   oracle.Fence
	clients []*client
	indexes map[process]*mvcc.Index // never ranged over
	enabled bool                    // a client has heard so
}

// Counts say how much has been judged.
type Counts struct{ Updates, Queries, FollowerReads, Events, Compacted, FencedWrites, FencedOut int }

// process is a node from one start to its end.
type process struct {
	node *cluster.Node
	life uint32
}

// client is what all kinds have in common.
type client struct {
	*Group
	mvcctest.Generator
	act     func()
	due     int64            // true time at which it acts next
	pending *cluster.Request // its update that is under way
}

// New returns the clients that the options ask for.
func New(w *cluster.World) *Group {
	c := &Group{w: w, checker: oracle.NewMVCC(w.Truth.Ghost), indexes: map[process]*mvcc.Index{}}
	for k := 0; k < w.Opts.MVCCClients && w.Opts.Users == 0; k++ {
		writer := c.add("writer", k)
		writer.act = writer.write
		locker := &locker{client: c.add("locker", k), lease: int64(k+1) * leasesPerLocker}
		locker.act = locker.step
		watcher := &watcher{client: c.add("revised watcher", k)}
		watcher.act = watcher.step
		reader := &reader{client: c.add("revised reader", k)}
		reader.act = reader.step
	}
	return c
}

func (c *Group) add(kind string, k int) *client {
	name := fmt.Sprint(kind, " ", k)
	added := &client{Group: c, Generator: mvcctest.Generator{Name: fmt.Sprint(k), Below: choice.NamedStream(c.w.Seed, name).Below}}
	c.clients = append(c.clients, added)
	return added
}

// Act lets those clients act whose time has come.
func (c *Group) Act() {
	for _, one := range c.clients {
		if c.w.Now >= one.due {
			one.sleep(1 + one.Below(8))
			one.Revision = c.checker.Newest().Revision()
			one.pending = nil
			one.act()
		}
	}
}

// rest lets the client act again after so many 64ths of a lease period.
func (c *client) sleep(n int) { c.due = c.w.Now + int64(c.w.Opts.Lease)*int64(n)/64 }

// submit hands an update to the master, if there is one, and waits for a while. done hears only of a success.
func (c *client) submit(u command.Update, done func(*cluster.Request)) {
	holder := c.w.Truth.Leases.Holder
	if c.w.Healed || holder == core.NoSeat {
		return
	}
	n := c.w.Nodes[holder]
	c.pending = &cluster.Request{Op: workload.Operation{Update: u}, Encoded: command.Encode(u), Node: n.Id(), Sent: c.w.Now}
	c.pending.OnResponse = func(r *cluster.Request) {
		if r != c.pending {
			return
		}
		c.sleep(1 + c.Below(4))
		if r.Outcome == cluster.Success {
			done(r)
		}
	}
	c.sleep(128)
	c.w.Push(cluster.Event{At: c.w.Now, Kind: cluster.EvRequest, Node: n.Id(), Life: n.Life, Req: c.pending})
}

// update sends a request through the log, or first the update that enables the key space.
func (c *client) update(request mvcc.Request, done func(mvcc.Result)) {
	if !c.enabled {
		c.submit(command.EnableFeature{Name: command.FeatureRevisions}, func(*cluster.Request) { c.enabled = true })
		return
	}
	c.submit(oracle.WrapMVCC(request), func(r *cluster.Request) {
		result, err := kvstore.MVCCResultOf(r.Applied)
		if err != nil {
			c.report(c.w.Nodes[r.Node], oracle.Violated("revised-answers", "%s failed: %v", revisions.Words(request), err))
			return
		}
		c.Counts.Updates++
		done(result)
		c.report(c.w.Nodes[r.Node], c.checker.CheckUpdate(r.Instance, request, result))
	})
}

// read gives the newest state of a process to a reader, unless there is none that a client would see.
func (c *client) read(p process, reader func(r mvcc.Reader, at core.Instance)) bool {
	if !c.available(p) {
		return false
	}
	view := p.node.Machine.Newest()
	defer view.Release()
	r := view.MVCC()
	if r != nil {
		reader(r, view.Applied())
	}
	return r != nil
}

// answers reports whether a process runs, and has a state that a client would see.
func (c *client) available(p process) bool {
	n := p.node
	return n.Up && n.Life == p.life && n.Replica != nil && !n.Diverged && n.Exemption == cluster.NotExempt && n.PausedUntil <= c.w.Now && !c.w.Opts.Witnesses.Has(n.Seat)
}

func (c *client) anyProcess() process {
	n := c.w.Nodes[c.Below(len(c.w.Nodes))]
	return process{n, n.Life}
}

func (c *client) report(n *cluster.Node, v *oracle.Violation) {
	if v != nil {
		v.Text = fmt.Sprintf("on n%d: %s", n.Seat, v.Text)
		c.w.Line(trace.Client, n.Id(), "%s", v.Text)
		c.w.Report(v)
	}
}
