package mvccclients

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/lessor"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/mvcctest"
	"github.com/openvstorage/arakoon-go/model/revisions"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

// Group manages the MVCC clients of one branch, which use only the nodes of that branch. There
// are Options.LeaseHolders holders, Options.LockContenders contenders, and Options.MVCCClients
// clients of each other type.
type Group struct {
	Counts Counts

	w         *cluster.World
	truth     *cluster.Truth
	checker   *oracle.MVCC
	tokens    oracle.FencingTokens
	ages      oracle.HistoryAges
	clients   []*client
	registers []registerOp            // history of the register clients
	indexes   map[process]*mvcc.Index // only used for lookups
	settled   map[settledWrite]bool   // only used for lookups
	enabled   bool                    // whether a client has successfully enabled the MVCC store
	observed  core.Instance           // chosen prefix at the last call to observe
}

// Counts holds the number of operations and events that the clients have checked.
type Counts struct {
	Updates, Queries, FollowerReads, Events, Compacted, FencedWrites, FencedOut int
	LocksWon, LocksAbandoned                                                    int
	Access                                                                      AccessCounts
}

// process identifies one process lifetime of a node, from its start until it stops.
type process struct {
	node *cluster.Node
	life uint32
}

// client holds the state that is common to all types of clients.
type client struct {
	*Group
	mvcctest.Generator
	act     func()
	due     int64            // simulated time of the next step
	pending *cluster.Request // request in flight, or nil
}

// leasesPerBranch is the part of a client's range of lease IDs that it uses in one branch. A new
// branch may still contain the leases of an earlier one.
const leasesPerBranch = 1 << 24

// ReleaseIfAbandoned frees most of the memory of the checks if no node belongs to the group's branch. A long run can
// have a hundred branches.
func (c *Group) ReleaseIfAbandoned() {
	if !c.w.HasNodeOf(c.truth) {
		c.checker.Release()
	}
}

// New returns a Group with the clients that the options of w specify.
func New(w *cluster.World, t *cluster.Truth) *Group {
	c := &Group{w: w, truth: t, checker: oracle.NewMVCC(t.Log), indexes: map[process]*mvcc.Index{},
		settled: map[settledWrite]bool{}}
	first := int64(t.Number) * leasesPerBranch
	for k := 0; k < w.Opts.MVCCClients && w.Opts.Users == 0; k++ {
		writer := c.add("writer", k)
		writer.act = writer.write
		locker := &locker{client: c.add("locker", k), lease: first + int64(k+1)*leasesPerLocker}
		locker.act = locker.step
		watcher := &watcher{client: c.add("revised watcher", k)}
		watcher.act = watcher.step
		reader := c.add("revised reader", k)
		reader.act = reader.readLinearizable
		poller := c.add("poller", k)
		poller.act = poller.poll
		for j := range 2 {
			register := c.add("register client", 2*k+j)
			register.act = register.useRegister
		}
	}
	if w.Opts.MVCCKeys > 0 && w.Opts.MVCCClients > 0 && w.Opts.Users == 0 {
		filler := c.add("filler", 0)
		filler.act = filler.fill
	}
	for k := 0; k < w.Opts.LeaseHolders && w.Opts.Users == 0; k++ {
		holder := &holder{client: c.add("lease holder", k), lease: first + int64(k+1)*leasesPerHolder}
		holder.act = holder.step
	}
	for k := 0; k < w.Opts.LockContenders && w.Opts.Users == 0; k++ {
		c.addContender(k, first)
	}
	for k := 0; k < w.Opts.MVCCClients && w.Opts.Users > 0; k++ {
		tenant := c.add("tenant", k)
		tenant.Keys = tenantKeys
		tenant.act = tenant.shareLeases
	}
	if w.Opts.MVCCClients > 0 && w.Opts.Users > 0 {
		owner := &owner{client: c.add("lease owner", 0)}
		owner.Keys = tenantKeys
		owner.act = owner.step
	}
	return c
}

func (c *Group) add(kind string, k int) *client {
	name := fmt.Sprint(kind, " ", k)
	added := &client{Group: c, Generator: mvcctest.Generator{Name: fmt.Sprint(k), Below: choice.NamedStream(c.w.Seed, name).Below}}
	c.clients = append(c.clients, added)
	return added
}

// Act runs one step of each client that is due.
func (c *Group) Act() {
	c.observe()
	for _, one := range c.clients {
		if c.w.Now >= one.due {
			one.sleep(1 + one.Below(8))
			one.Revision = c.checker.Newest().Revision()
			one.pending = nil
			one.act()
		}
	}
}

// observe runs the checks that depend on the time at which a value is chosen.
func (c *Group) observe() {
	w := c.w
	if len(c.clients) == 0 || c.observed == c.truth.Log.Prefix {
		return
	}
	c.observed = c.truth.Log.Prefix
	if w.Opts.LeaseHolders > 0 {
		c.observeLeases()
	}
	age := cmp.Or(w.Opts.CompactionAge(), lessor.DefaultAge)
	if w.Opts.HistoryBytes > 0 {
		age = 0
	}
	c.ages.Exceptions = w.Exceptions
	c.ages.WasFull = w.Counts[config.FaultFullDisk] > 0
	revision := c.checker.Newest().Revision()
	w.Report(c.ages.Observe(w.Now, revision, c.checker.CompactedByMaster, w.OnFastestClock(age)))
}

// sleep schedules the client's next step after n/64 lease periods.
func (c *client) sleep(n int) { c.due = c.w.Now + int64(c.w.Opts.Lease)*int64(n)/64 }

// submit sends an update. See send.
func (c *client) submit(u command.Update, done func(*cluster.Request)) {
	c.send(&cluster.Request{Op: workload.Operation{Update: u}, Encoded: command.Encode(u)}, done)
}

// send sends a request to a random node and suspends the client until the response arrives or the
// client times out. done is called only if the request succeeds.
func (c *client) send(r *cluster.Request, done func(*cluster.Request)) {
	if !c.w.Healed {
		c.sendTo(c.anyProcess().node, r, done)
	}
}

// sendTo is like send for a given node.
func (c *client) sendTo(n *cluster.Node, r *cluster.Request, done func(*cluster.Request)) {
	w := c.w
	if w.Healed || n.Truth != c.truth {
		return
	}
	r.AnyNode = true
	r.Node = n.Id()
	r.Sent = w.Now
	r.OnResponse = func(*cluster.Request) {
		if r != c.pending {
			return
		}
		c.sleep(1 + c.Below(4))
		if r.Outcome == cluster.Success && r.Truth == c.truth {
			done(r)
		}
	}
	c.pending = r
	c.due = w.Now + w.ClientTimeout()
	w.Push(cluster.Event{At: w.Now, Kind: cluster.EvRequest, Node: n.Id(), Life: n.Life, Req: r})
}

// update submits an MVCC request and checks its result. If the MVCC store is not enabled yet, it
// submits the update that enables the store instead.
func (c *client) update(request mvcc.Request, done func(mvcc.Result)) {
	if !c.enabled {
		c.submit(command.EnableFeature{Name: command.FeatureRevisions}, func(*cluster.Request) { c.enabled = true })
		return
	}
	c.submit(oracle.WrapMVCC(request), func(r *cluster.Request) {
		result, err := kvstore.MVCCResultOf(r.Applied)
		if err != nil {
			c.report(c.w.Nodes[r.Node], oracle.Violated("mvcc-responses", "%s failed: %v", revisions.Format(request), err))
			return
		}
		c.Counts.Updates++
		done(result)
		c.report(c.w.Nodes[r.Node], c.checker.CheckUpdate(r.Instance, request, result))
	})
}

// read calls reader with the MVCC state that process p has published. See readView.
func (c *client) read(p process, reader func(r mvcc.Reader, at core.Instance)) bool {
	return c.readView(p, func(view *kvstore.View) { reader(view.MVCC(), view.Applied()) })
}

// readView calls reader with the view that process p has published. It returns false if there is none, or if the
// MVCC store is not enabled in it.
func (c *client) readView(p process, reader func(*kvstore.View)) bool {
	if !c.available(p) {
		return false
	}
	view := p.node.PublishedView()
	if view == nil {
		return false
	}
	defer view.Release()
	if view.MVCC() == nil {
		return false
	}
	reader(view)
	return true
}

// available reports whether process p is running and serves clients. Its store may have diverged, because that fault
// changes only native keys.
func (c *client) available(p process) bool {
	n := p.node
	return n.Truth == c.truth && n.Up && n.Life == p.life && n.Replica != nil &&
		n.PausedUntil <= c.w.Now && !c.w.Opts.Witnesses.Has(n.Seat)
}

// excuses reports whether err is a failed read that the corruption of the node's disk explains.
func (c *client) excuses(n *cluster.Node, err error) bool {
	return errors.Is(err, mvcc.ErrUnreadable) && c.w.Exceptions.Waive(exception.FailedRead, n.LacksData())
}

// checkQuery checks the result of a query on the state of n after instance at.
func (c *client) checkQuery(n *cluster.Node, at core.Instance, query mvcc.Request, result mvcc.Result) {
	c.Counts.Queries++
	if !c.excuses(n, result.Refusal) {
		c.report(n, c.checker.CheckQuery(at, query, result))
	}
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
