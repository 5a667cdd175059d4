package simtest

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"strconv"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	changes "github.com/openvstorage/arakoon-go/kvstore/changefeed"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/native"
	"github.com/openvstorage/arakoon-go/realnet/watchers"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// node is a simulated server machine.
type node struct {
	*cluster.Node
	name                 string
	process              *process // nil while the node is down
	downUntil, slowUntil int64
	// poweredOff is true while the machine has no power. Connections to it then hang instead of
	// failing.
	poweredOff bool
}

const clientPort = 4000

func (n *node) address() string { return net.JoinHostPort(n.name, strconv.Itoa(clientPort)) }

func (n *node) running() bool { return n.Up && n.Replica != nil }

// process represents one run of a node, from start to crash. It connects the simulated replica to
// the real server for the native protocol, for which it implements both native.Backend and
// net.Listener.
type process struct {
	c        *Cluster
	node     *node
	replica  *replica.Replica
	store    *kvstore.Store
	service  *native.Server
	watchers *watchers.Registry
	// published describes how up to date the replica was when the server was last notified of new
	// state.
	published replica.Freshness

	accepted chan net.Conn
	closed   chan struct{}
}

// syncProcesses keeps the protocol servers in step with the simulated nodes. It stops the servers
// of dead processes, starts servers for new processes, and notifies a server when its replica has
// published new state.
func (c *Cluster) syncProcesses() {
	for _, n := range c.nodes {
		if n.process != nil && !n.process.alive() {
			c.endProcess(n)
		}
		if n.process == nil && n.running() && !c.ending {
			c.startProcess(n)
		}
		if p := n.process; p != nil && p.published != *p.Reads().Freshness() {
			p.published = *p.Reads().Freshness()
			c.wake(p.watchers.Published)
		}
	}
}

func (c *Cluster) startProcess(n *node) {
	p := &process{c: c, node: n, replica: n.Replica, store: n.Machine.Store, accepted: make(chan net.Conn), closed: make(chan struct{})}
	log := slog.New(slog.DiscardHandler)
	cfg := native.Config{ClusterID: oracle.ClusterID, Name: n.name, Functions: c.cfg.Functions, Log: log, Audit: guard.NewAudit(log),
		Singleton: func() bool { return c.cfg.Nodes == 1 }, Members: p.members}
	cfg.Limits.SetDefaults()
	cfg.Gate = guard.NewGate(cfg.Limits.Gate(), log)
	p.watchers = watchers.New(p)
	cfg.Watchers = p.watchers
	p.service = native.New(cfg, p, []net.Listener{p})
	n.process = p
	n.poweredOff = false
	c.wake(func() {
		p.watchers.Start()
		p.service.Start()
	})
}

func (c *Cluster) endProcess(n *node) {
	if n.process != nil {
		p := n.process
		c.wake(func() { // Close may block in virtual time
			c.closing.Go(p.service.Close)
			c.closing.Go(p.watchers.Close)
		})
		n.process = nil
	}
}

func (p *process) alive() bool { return p.node.Up && p.node.Replica == p.replica }

// onResponse forwards a response from a node's replica to the admin callback or protocol server
// that is waiting for it.
func (c *Cluster) onResponse(n *cluster.Node, a replica.Response) {
	p := c.nodes[n.Seat].process
	c.wake(func() {
		if callback, ordered := a.Tag.(func(replica.Response)); ordered {
			callback(a)
		} else if p.alive() {
			// Responses of a dead process are dropped, because delivering them could read from a
			// disk that is no longer accessible.
			c.history.lastResponded = a.Instance
			native.DeliverResponses([]replica.Response{a})
		}
	})
}

// call schedules f to run in the next event loop iteration of the node. If the process dies first,
// f is never called.
func (p *process) call(f func(*replica.Replica, core.Time)) {
	p.c.mu.Lock()
	defer p.c.mu.Unlock()
	p.c.post(func() {
		if p.alive() {
			p.node.Call(f)
		}
	})
}

// Submit implements native.Backend.
func (p *process) Submit(calls []*native.Call) error {
	p.call(func(r *replica.Replica, _ core.Time) {
		for _, call := range calls {
			call.HandTo(r)
		}
	})
	return nil
}

// Admit implements native.Backend.
func (p *process) Admit(update []byte) error { return p.replica.Admit(update) }

// Reads implements native.Backend.
func (p *process) Reads() *replica.ReadView { return p.replica.Reads() }

// History implements native.Backend.
func (p *process) History() *changes.History { return p.store.History() }

// Clock implements native.Backend.
func (p *process) Clock() core.Time {
	p.c.mu.Lock()
	defer p.c.mu.Unlock()
	return p.node.Clk.At(p.c.now())
}

// Status implements native.Backend.
func (p *process) Status() replica.Status {
	p.c.mu.Lock()
	defer p.c.mu.Unlock()
	return p.replica.Status(p.node.Clk.At(p.c.now()))
}

// Version implements native.Backend.
func (p *process) Version() byte { return core.Version }

// Policy implements native.Backend.
func (p *process) Policy() *auth.Policy { return p.store.Policy() }

// PolicyPending implements native.Backend. It always returns false, because only nodes with TLS
// wait for an access policy, and TLS is not simulated.
func (p *process) PolicyPending() bool { return false }

// DropMaster implements native.Backend.
func (p *process) DropMaster(done func(error)) { p.submitAdmin(cluster.DropMaster, nil, done) }

// Checkpoint implements native.Backend.
func (p *process) Checkpoint(done func(error)) { p.submitAdmin(cluster.CheckpointNow, nil, done) }

// Collapse implements native.Backend.
func (p *process) Collapse(keep int, step func(replica.Progress), done func(error)) {
	p.submitAdmin(cluster.Collapse(keep), step, done)
}

// Shrink implements native.Backend.
func (p *process) Shrink(done func(error)) {
	p.submitAdmin(func(r *replica.Replica, _ core.Time, tag any) { r.Shrink(tag) }, nil, done)
}

// BeginMaintenance implements native.Backend.
func (p *process) BeginMaintenance() (end func()) {
	p.call(func(r *replica.Replica, now core.Time) { r.Maintenance(now, true) })
	return func() { p.call(func(r *replica.Replica, now core.Time) { r.Maintenance(now, false) }) }
}

// WriteHead implements native.Backend. It does nothing, because a simulated node has no head.db
// file.
func (p *process) WriteHead(<-chan struct{}, func(float64)) error { return nil }

// Backup implements native.Backend. It always fails, because the client API has no way to request a
// backup.
func (p *process) Backup(native.BackupRequest, <-chan struct{}) (int64, io.ReadCloser, error) {
	return 0, nil, errors.New("backups are not supported by simulated nodes")
}

func (p *process) submitAdmin(give cluster.AdminOp, step func(replica.Progress), done func(error)) {
	tag := func(a replica.Response) {
		if a.Progress == nil {
			done(a.Err)
		} else if step != nil {
			step(*a.Progress)
		}
	}
	p.call(func(r *replica.Replica, now core.Time) { give(r, now, tag) })
}

// members returns the node's view of the cluster membership, for the client's Members request.
func (p *process) members() client.Membership {
	st := p.Status()
	m := client.Membership{Source: st.Name, Master: st.Master, Serving: st.Serving, Cluster: st.Members.Cluster.String(), Rule: st.Protocol.Rule.String(),
		Instance: uint64(st.Members.Instance), Epoch: uint64(st.Members.Epoch), Voters: len(st.Members.Voters), Needed: len(st.Members.Voters)/2 + 1}
	for _, v := range st.Members.Voters {
		m.Members = append(m.Members, client.Member{Name: v.Name, Voter: true, Votes: true, ID: uint64(v.ID), IPs: []string{v.Name}, ClientPort: clientPort})
	}
	return m
}

// Accept implements net.Listener.
func (p *process) Accept() (net.Conn, error) {
	select {
	case nc := <-p.accepted:
		return nc, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (p *process) Close() error {
	close(p.closed)
	return nil
}

// Addr implements net.Listener.
func (p *process) Addr() net.Addr { return &net.TCPAddr{Port: clientPort} }
