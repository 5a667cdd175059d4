package core

import (
	"fmt"
	"io"
	"slices"
	"sort"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// cluster is a small deterministic host for tests of the whole protocol. Each log is a slice, the
// network is a sorted list, and all nodes share one clock. Package sim is the host for randomized
// tests.
type cluster struct {
	t       *testing.T
	now     Time
	hosts   []*host
	wires   []wire
	seq     int
	latency time.Duration
	sync    time.Duration
	cut     func(from, to Seat, m Message) bool
	delays  func(*Envelope) []time.Duration // one delay per delivered copy, or nil for one copy after latency
	chosen  map[Instance]string
	// recovered replaces chosen for each cluster that was recovered or cloned.
	recovered  map[Incarnation]map[Instance]string
	transcript io.Writer // receives the messages, or is nil
	// commits is called for each value that a master commits, before any node applies it.
	commits func(*host, Instance, Value)
}

type wire struct {
	at  Time
	seq int
	env Envelope // From and To are indexes into hosts
}

// host is one node with its durable state and its unsynced writes.
type host struct {
	node    *Node
	cfg     Config
	durable Restored
	entries map[Instance]Entry // durable accepted entries
	volat   []batch            // appended, not yet durable
	held    []batch            // messages that wait for a log position to be synced
	syncAt  Time
	wake    Time
	applied Instance
	values  map[Instance]Value
	failed  []Failure
	ended   []Outcome
	digests func(Instance) []Digest // digests of the state machine after an instance
	stall   bool
	down    bool
}

type batch struct {
	position Position
	records  []Record
	state    HardState
	envs     []Envelope
}

func newCluster(t *testing.T, size int) *cluster {
	var seats []SeatConfig
	for k := range size {
		seats = append(seats, SeatConfig{Name: fmt.Sprintf("n%d", k)})
	}
	return newClusterOf(t, RuleMajority, seats)
}

func newClusterOf(t *testing.T, rule Rule, seats []SeatConfig) *cluster {
	c := &cluster{t: t, now: 1, latency: time.Millisecond, sync: time.Millisecond, chosen: map[Instance]string{}, recovered: map[Incarnation]map[Instance]string{},
		cut: func(Seat, Seat, Message) bool { return false }, commits: func(*host, Instance, Value) {}}
	for k := range seats {
		h := &host{cfg: Config{ClusterID: "test", Seats: seats, Self: Seat(k), LeasePeriod: 2 * time.Second,
			Alpha: DefaultAlpha, Seed: uint64(k) + 7, ProcessID: 1, Rule: rule}}
		h.cfg.Incarnation[0], h.cfg.NewCluster[0] = byte(k+1), byte(k+100)
		c.hosts = append(c.hosts, h)
		c.start(h)
	}
	return c
}

func (c *cluster) start(h *host) {
	r := h.durable
	r.Entries, r.Commit = nil, 0
	for i := Instance(1); ; i++ {
		e, ok := h.entries[i]
		if !ok {
			break
		}
		if i <= h.durable.Commit {
			r.Commit = i
			continue
		}
		r.Entries = append(r.Entries, e)
	}
	r.Committed = h.entries[r.Commit].Value
	for i := r.Commit; i > 1 && len(r.Earlier) < MaxWindowLen-1; i-- {
		r.Earlier = append(r.Earlier, h.entries[i-1].Value)
	}
	node, err := New(h.cfg, r, c.now)
	require.NoError(c.t, err)
	h.node, h.down, h.volat, h.held, h.syncAt = node, false, nil, nil, Never
	h.wake, h.applied, h.values = c.now, 0, map[Instance]Value{}
	for i, e := range h.entries { // the order does not matter, because this fills a map
		h.values[i] = e.Value
	}
	c.apply(h)
}

// crash simulates a power loss, which discards all unsynced writes.
func (c *cluster) crash(k int) { c.hosts[k].down = true }

func (c *cluster) restart(k int) { c.start(c.hosts[k]) }

// wipe gives a host an empty disk under the same name.
func (c *cluster) wipe(k int) {
	h := c.hosts[k]
	h.durable, h.entries = Restored{}, nil
	h.cfg.Incarnation[15]++
}

func (c *cluster) step(h *host, in Input) {
	eff := h.node.Step(c.now, in)
	if len(eff.Append) > 0 || eff.Save {
		h.volat = append(h.volat, batch{position: eff.Position, records: append([]Record(nil), eff.Append...), state: eff.State})
		for _, r := range eff.Append {
			if r.Kind == RecordAccepted {
				h.values[r.Instance] = r.Bytes
			}
		}
		if h.syncAt == Never {
			h.syncAt = c.now.Add(c.sync)
		}
	}
	for _, env := range eff.Send {
		c.send(h, env)
	}
	if len(eff.SendAfterSync) > 0 {
		envs := append([]Envelope(nil), eff.SendAfterSync...)
		if h.node.log.isDurable(eff.Position) {
			for _, env := range envs {
				c.send(h, env)
			}
		} else {
			h.held = append(h.held, batch{position: eff.Position, envs: envs})
		}
	}
	h.failed = append(h.failed, eff.Failed...)
	h.ended = append(h.ended, eff.Outcomes...)
	c.recordOutcomes(h, eff.Outcomes)
	feeds := append([]Feed(nil), eff.Feed...)
	h.wake = eff.Wake
	c.apply(h)
	for _, f := range feeds {
		c.feed(h, f)
	}
}

// apply checks agreement, which requires that all nodes apply the same value for an instance.
func (c *cluster) apply(h *host) {
	commit := h.node.Commit()
	chosen := c.chosen
	if own := c.recovered[h.node.Cluster()]; own != nil {
		chosen = own
	}
	for i := h.applied + 1; i <= commit; i++ {
		v, ok := h.values[i]
		require.True(c.t, ok, "%v applies instance %d without holding it", h.node, i)
		if h.node.Role() == RoleMaster {
			c.commits(h, i, v)
		}
		if old, ok := chosen[i]; ok {
			require.Equal(c.t, old, string(v), "agreement at instance %d on %v", i, h.node)
		}
		chosen[i] = string(v)
	}
	if commit > h.applied {
		from := h.applied + 1
		h.applied = commit
		c.step(h, Applied{Through: commit})
		for i := from; h.digests != nil && i <= commit; i++ {
			c.step(h, Digests{h.digests(i)})
		}
	}
}

func (c *cluster) feed(h *host, f Feed) {
	m := &Entries{Commit: f.Commit}
	for i, bytes := f.From, 0; i <= f.Through && len(m.Entries) < 10 && bytes < 1<<20; i++ {
		e := h.entries[i]
		for _, b := range h.volat {
			for _, r := range b.records {
				if r.Kind == RecordAccepted && r.Instance == i && !r.Ballot.Less(e.Ballot) {
					e = Entry{Instance: i, Ballot: r.Ballot, Value: r.Bytes}
				}
			}
		}
		m.Entries = append(m.Entries, e)
		bytes += len(e.Value)
	}
	env := f.Envelope
	env.Msg = m
	c.send(h, env)
}

// send puts a message on the wire through the real codec, if both ends support its protocol
// version.
func (c *cluster) send(from *host, env Envelope) {
	env.From, env.To = Seat(slices.Index(c.hosts, from)), c.route(from.node.NameOf(env.To), env.ToInc)
	if env.To == NoSeat {
		return
	}
	to := c.hosts[env.To]
	env.Version = min(from.cfg.maxVersion(), to.cfg.maxVersion())
	for _, h := range []*host{from, to} {
		if needed, _ := h.node.Version(); !h.down && needed > env.Version {
			return
		}
	}
	if !env.EncodableIn(env.Version) {
		return
	}
	encodable := env
	encodable.Version = min(env.Version, Version) // the codec does not know nextVersion
	decoded, err := DecodeEnvelope(AppendEnvelope(nil, &encodable))
	require.NoError(c.t, err)
	decoded.Version = env.Version
	require.Equal(c.t, env.Msg.Kind(), decoded.Msg.Kind())
	c.recordMessage(&env)
	if c.cut(env.From, env.To, env.Msg) {
		return
	}
	delays := []time.Duration{c.latency}
	if c.delays != nil {
		delays = c.delays(&env)
	}
	for _, d := range delays {
		c.seq++
		c.wires = append(c.wires, wire{c.now.Add(d), c.seq, decoded})
	}
}

func (h *host) name() string { return h.cfg.Seats[h.cfg.Self].Name }

// route returns the host with the given name. If there are several, it prefers the host with the
// given disk, and otherwise returns the first.
func (c *cluster) route(name string, disk Incarnation) Seat {
	to := NoSeat
	for k, h := range c.hosts {
		if h.name() == name && (to == NoSeat || h.cfg.Incarnation == disk) {
			to = Seat(k)
		}
	}
	return to
}

// deliver translates the sender and the recipient of an envelope into the recipient's seats, and
// delivers it.
func (c *cluster) deliver(h *host, env Envelope) {
	sender := c.hosts[env.From].name()
	if h.node.SeatOf(sender) == NoSeat {
		c.step(h, AddPeer{sender})
	}
	from := &c.hosts[env.From].cfg
	env.Address = from.Seats[from.Self].Address
	env.From, env.To = h.node.SeatOf(sender), h.cfg.Self
	c.step(h, Deliver{Envelope: env})
}

func (c *cluster) sync1(h *host) {
	h.syncAt = Never
	var last Position
	for _, b := range h.volat {
		last = b.position
		h.durable.HardState = b.state
		for _, r := range b.records {
			switch r.Kind {
			case RecordAccepted:
				if h.entries == nil {
					h.entries = map[Instance]Entry{}
				}
				if old := h.entries[r.Instance]; !r.Ballot.Less(old.Ballot) {
					h.entries[r.Instance] = Entry{r.Instance, r.Ballot, r.Bytes}
				}
			case RecordGenesis:
				g, err := DecodeGenesis(r.Bytes)
				require.NoError(c.t, err)
				h.durable.Genesis = g
			case RecordAdopted:
				d := newDecoder(r.Bytes)
				h.durable.Adopted = SeatSet(d.U64())
			case RecordSetting:
				h.durable.Setting = r.Bytes
			case RecordForgotten:
				h.durable.Forgotten, h.durable.ForgottenID = true, r.Ballot.Member
			case RecordHealed:
				h.durable.Unknown = nil
			}
		}
	}
	h.volat = nil
	for len(h.held) > 0 && h.held[0].position <= last {
		for _, env := range h.held[0].envs {
			c.send(h, env)
		}
		h.held = h.held[1:]
	}
	c.step(h, Durable{Through: last})
}

// run advances the cluster by d.
func (c *cluster) run(d time.Duration) {
	end := c.now.Add(d)
	c.runUntil(end, func() bool { return false })
	c.now = end
}

// until runs the cluster until done returns true, for at most d.
func (c *cluster) until(what string, d time.Duration, done func() bool) {
	c.t.Helper()
	c.runUntil(c.now.Add(d), done)
	if !done() {
		for _, h := range c.hosts {
			c.t.Logf("%v wants %d heard %d missing %v", h.node, h.node.learner.fetchThrough, h.node.election.highestRound, h.node.Missing())
		}
		c.t.Fatalf("%s did not happen within %v", what, d)
	}
}

func (c *cluster) runUntil(end Time, done func() bool) {
	for !done() {
		sort.Slice(c.wires, func(a, b int) bool {
			return c.wires[a].at < c.wires[b].at || c.wires[a].at == c.wires[b].at && c.wires[a].seq < c.wires[b].seq
		})
		next := end + 1
		if len(c.wires) > 0 {
			next = c.wires[0].at
		}
		for _, h := range c.hosts {
			if !h.down {
				next = min(next, h.wake)
				if !h.stall {
					next = min(next, h.syncAt)
				}
			}
		}
		if next > end {
			return
		}
		c.now = max(c.now, next)
		c.iterate()
	}
}

func (c *cluster) iterate() {
	if len(c.wires) > 0 && c.wires[0].at <= c.now {
		w := c.wires[0]
		c.wires = c.wires[1:]
		if h := c.hosts[w.env.To]; !h.down {
			c.deliver(h, w.env)
		}
		return
	}
	for _, h := range c.hosts {
		switch {
		case h.down:
		case h.syncAt <= c.now && !h.stall:
			c.sync1(h)
			return
		case h.wake <= c.now:
			c.step(h, Tick{})
			return
		}
	}
}

// master returns the host that serves, or nil if there is none. It fails the test if two hosts
// serve.
func (c *cluster) master() *host {
	var m *host
	for _, h := range c.hosts {
		if !h.down && h.node.LeaseEnd() > c.now {
			if m != nil {
				c.t.Fatalf("two masters serve at %d: %v and %v", c.now, m.node, h.node)
			}
			m = h
		}
	}
	return m
}

func (c *cluster) elect() *host {
	c.t.Helper()
	c.until("a serving master", time.Minute, func() bool { return c.master() != nil })
	return c.master()
}

func (c *cluster) propose(h *host, text string) {
	require.Positive(c.t, h.node.FreeSlots())
	c.step(h, Propose{RequestID: 1, Value: EncodeBatch([][]byte{[]byte(text)})})
}

// settled returns a function that reports whether every running node has applied the given
// instance.
func (c *cluster) settled(at Instance) func() bool {
	return func() bool {
		for _, h := range c.hosts {
			if !h.down && h.applied < at {
				return false
			}
		}
		return true
	}
}

// String returns a one-line summary of the node's role, ballots, log indexes and lease, for failure messages.
func (n *Node) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s %v promised %v commit %d applied %d last %d", n.cfg.Seats[n.cfg.Self].Name,
		n.proposer.role, n.acceptor.promised, n.learner.commit, n.learner.applied, n.acceptor.last())
	if n.proposer.role >= RoleCandidate {
		fmt.Fprintf(&b, " ballot %v in flight %d", n.proposer.ballot, len(n.proposer.inFlight))
	}
	if n.lease.grantEnd > n.now {
		fmt.Fprintf(&b, " grants %v for %v", n.lease.grant, n.lease.grantEnd.Sub(n.now).Round(time.Millisecond))
	}
	if left := n.LeaseEnd().Sub(n.now); left > 0 {
		fmt.Fprintf(&b, " lease %v", left.Round(time.Millisecond))
	}
	return b.String()
}
