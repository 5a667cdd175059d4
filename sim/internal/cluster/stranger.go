package cluster

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/startup"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// This file simulates a process with etcd's flags that has an empty disk and the name of a member. It runs the
// production code, but it is no Node, because it may found a cluster of its own, whose log the checks must not
// mistake for the real one. It suffers no faults, and its jobs take no time.

// A strangerKind is a way in which an operator starts a stranger.
type strangerKind struct {
	words string // name in schedules
	// atMember is set if the stranger has the address of a member, whose machine is down meanwhile.
	atMember  bool
	otherName bool // it has the name of another member than that one
	token     string
	existing  bool // --initial-cluster-state is "existing"
	alone     bool // it lists only itself
	// unreachable is set if the network does not work at first. The outage lasts while the stranger probes its peers.
	// If the stranger lists only itself, the outage lasts until it has founded a cluster.
	unreachable bool
	servesAlone bool // an operator overrides its stop
	dials       bool // it adds a member to its own cluster
	// probed is set if the other members wait to convert etcd's data. They then send nothing but probes.
	probed bool
}

const otherToken = "staging"

var strangerKinds = []strangerKind{
	{},
	{words: "a joining node with a copied name", existing: true},
	{words: "a new node with a copied name and token", token: oracle.ClusterID, unreachable: true},
	{words: "a joining node of another cluster", token: otherToken, existing: true},
	{words: "a joining node of another cluster at a reused address", token: otherToken, existing: true, atMember: true},
	{words: "a joining node at the address of another member", existing: true, atMember: true, otherName: true},
	{words: "a new node at the address of another member", token: oracle.ClusterID, unreachable: true, atMember: true,
		otherName: true},
	{words: "a master of another cluster that dials a member", token: oracle.ClusterID, alone: true, dials: true},
	{words: "a wiped member that lists only itself", token: oracle.ClusterID, alone: true, atMember: true},
	{words: "a wiped member that lists only itself and is called late", token: oracle.ClusterID, alone: true,
		atMember: true, unreachable: true},
	{words: "a wiped member that an operator lets serve alone", token: oracle.ClusterID, alone: true, atMember: true,
		unreachable: true, servesAlone: true},
	{words: "a member that lists only itself and is wiped during a conversion", token: oracle.ClusterID, alone: true,
		atMember: true, unreachable: true, probed: true},
}

// StrangerWords names the variants of the fault stranger.
var StrangerWords = func() (words []string) {
	for _, kind := range strangerKinds {
		words = append(words, kind.words)
	}
	return words
}()

// StrangerState holds the facts about a stranger that the checks need.
type StrangerState struct {
	Name, Kind string
	// IsMember is set for a member that has lost its disk. Unlike any other stranger, it may rejoin.
	IsMember bool
	Disk     core.Incarnation
	Cluster  core.Incarnation // zero until it has founded or joined one
	Leads    bool
	// CalledEarly is set if a member has called it before it had a cluster, or within half a lease period of its start.
	// CalledByWorkingCluster is set if a voter with a master has called it after it has founded a cluster.
	CalledEarly, CalledByWorkingCluster bool
	ConfirmedAt                         int64 // time at which an operator has given serve-alone, or 0
}

// A Stranger is a process outside the simulated cluster.
type Stranger struct {
	StrangerState
	w         *World
	kind      strangerKind
	target    *Node // the member whose name or address it has
	address   string
	disk      *simdisk.Mem
	cfg       replica.Config
	replica   *replica.Replica
	random    *choice.Stream
	startedAt int64
	// restarted is set once the process has been restarted, which tests that a stop and its override are durable.
	restarted bool
}

// startStranger runs a stranger with the name or the address of the member n. It lasts long enough for a bootstrap, and
// then for span nanoseconds.
func (n *Node) startStranger(variant int, span int64) bool {
	w := n.W
	g := w.Truth.Log
	kind := strangerKinds[variant]
	address := w.Opts.Address(n.Seat, n.Moves)
	o := w.Nemesis.PendingChange
	if w.Stranger != nil || g.Genesis.Version < config.PlacesVersion || g.Address(n.Name()) != address ||
		o != nil && o.concerns(n) || n.StandIn != nil || kind.atMember && w.seemsReserved(address) {
		return false
	}
	s := &Stranger{w: w, kind: kind, target: n, address: "10.9.9.9", disk: w.newDisk(), startedAt: w.Now,
		random: choice.NamedStream(w.Seed+uint64(w.Now), "stranger")}
	s.StrangerState = StrangerState{Name: n.Name(), Kind: kind.words, IsMember: kind.alone && kind.atMember}
	if kind.otherName {
		s.Name = w.NodeAfter(n, 1).Name()
	}
	if kind.otherName && s.Name == n.Name() {
		return false
	}
	if kind.atMember {
		s.address = address
		n.HeldDown++
		n.TakeDown("a stranger takes its address")
	}
	w.Stranger = s
	w.TraceCluster(trace.Fault, int(n.Seat), "%s starts as %s at %s", s.Kind, s.Name, s.address)
	lifetime := span
	if kind.alone {
		lifetime += 3 * int64(w.Opts.Lease)
	}
	if kind.servesAlone {
		lifetime += 4 * int64(w.Opts.Lease)
	}
	s.later(lifetime, w.endStranger)
	s.start()
	return true
}

// seemsReserved reports whether a node's log still has a reservation for the address. As in etcd, a reservation is open
// to any name and token.
func (w *World) seemsReserved(address string) bool {
	return slices.ContainsFunc(w.Nodes, func(n *Node) bool {
		reservations := w.Truth.Log.InForce(n.Ledger.Hard.Commit).Members.Reservations
		return !n.Off && slices.ContainsFunc(reservations, func(r core.Member) bool { return r.Address == address })
	})
}

// endStranger ends the stranger, if there is one, and starts the member whose address it had.
func (w *World) endStranger() {
	s := w.Stranger
	if s == nil {
		return
	}
	w.TraceCluster(trace.Fault, int(s.target.Seat), "the stranger %s ends", s.Name)
	w.Stranger = nil
	if s.kind.atMember {
		s.target.HeldDown--
		w.Push(Event{At: w.Now, Kind: EvStart, Node: s.target.Id()})
	}
}

// endStrangerOf ends a stranger that has the address of n. A reservation for that address would be open to it.
func (w *World) endStrangerOf(n *Node) {
	if s := w.Stranger; s != nil && s.kind.atMember && s.target == n {
		w.endStranger()
	}
}

// later runs f after d nanoseconds, unless the stranger has ended by then.
func (s *Stranger) later(d int64, f func()) {
	s.w.Push(Event{At: s.w.Now + d, Kind: EvScript, Run: func() {
		if s.w.Stranger == s {
			f()
		}
	}})
}

func (s *Stranger) now() core.Time { return core.Time(s.w.Now) }

// start decides how the stranger starts, and opens its replica unless it must wait or is refused.
func (s *Stranger) start() {
	w := s.w
	s.cfg = replica.Config{Dir: LogDir, Rand: s.random.Fill,
		Core: core.Config{LeasePeriod: w.Opts.Lease, Seed: s.random.Next()}}
	for _, n := range w.Nodes {
		switch {
		case n.Name() == s.Name:
			s.cfg.Core.Self = core.Seat(len(s.cfg.Core.Seats))
			s.cfg.Core.Seats = append(s.cfg.Core.Seats, core.SeatConfig{Name: s.Name, Address: s.address})
		case !s.kind.alone:
			s.cfg.Core.Seats = append(s.cfg.Core.Seats, core.SeatConfig{Name: n.Name(), Address: n.Address})
		}
	}
	flags := etcdFlags{token: s.kind.token, existing: s.kind.existing}
	reaches := func(*Node) bool { return !s.kind.unreachable }
	switch decision, err := w.decideStart(&s.cfg.Core, flags, startup.Directory{}, reaches); {
	case err != nil:
		w.Coverage.Hit(MarkStartRefused)
		w.TraceCluster(trace.Fault, int(s.target.Seat), "the stranger %s refuses to start: %v", s.Name, err)
		w.endStranger()
	case decision.Action == startup.Wait:
		s.later(int64(w.Opts.Lease)/4, s.start)
	default:
		w.applyDecision(&s.cfg.Core, decision)
		s.open()
		s.tick()
	}
}

func (s *Stranger) open() {
	store, err := kvstore.Open(StoreOptions(&s.w.Opts, s.disk, tree.NewCache(0)))
	if err == nil {
		s.replica, err = replica.Open(s.cfg, s.disk, store, s.now())
	}
	if err != nil {
		panic(err) // cannot happen, because the disk has no faults
	}
	s.Disk = s.replica.Status(s.now()).Incarnation
}

// tick runs an event loop iteration ten times per lease period, and lets the members and the operator act.
func (s *Stranger) tick() {
	w := s.w
	s.later(int64(w.Opts.Lease)/10, s.tick)
	wasStopped := s.CalledByWorkingCluster
	switch {
	case wasStopped && s.kind.servesAlone && s.ConfirmedAt == 0:
		s.replica.ServeAlone(s.now(), s)
		s.ConfirmedAt = w.Now
	case wasStopped && !s.restarted:
		s.restarted = true
		s.disk.Crash()
		s.open()
		s.iterate()
	case s.kind.dials && s.Leads:
		victim := w.NodeAfter(s.target, 1)
		add := core.MemberRequest{Op: core.MemberOpAdd, Node: core.Member{Name: victim.Name(), Address: victim.Address}}
		s.replica.ChangeMembers(s.now(), add, s)
	}
	// Members need a moment to dial a new process. After the stranger has restarted, they no longer dial it, so
	// only its own files can keep it stopped.
	if s.isReachable() && w.Now > s.startedAt && (!s.restarted || s.ConfirmedAt != 0) {
		s.receiveCalls()
	}
	if s.kind.probed {
		s.CalledEarly = true
		s.replica.Called(s.now(), core.Called{Name: "converting", OtherClusterID: true})
	}
	s.iterate()
}

func (s *Stranger) isReachable() bool {
	return s.replica != nil && (!s.kind.alone || !s.kind.unreachable || !s.Cluster.IsZero())
}

// receiveCalls reports the handshake of each member that dials the stranger's name at its address.
func (s *Stranger) receiveCalls() {
	for _, n := range s.w.Nodes {
		call, dials := n.callTo(s.Name, s.address, s.Disk)
		if !dials {
			continue
		}
		early := s.Cluster.IsZero() || s.w.Now <= s.startedAt+int64(s.w.Opts.Lease)/2
		s.CalledEarly = s.CalledEarly || early
		s.CalledByWorkingCluster = s.CalledByWorkingCluster || !s.Cluster.IsZero() && call.HasMaster
		s.replica.Called(s.now(), call)
	}
}

// iterate flushes the replica until it has no more jobs.
func (s *Stranger) iterate() {
	w := s.w
	var send []core.Envelope
	for more := true; more; {
		out := s.replica.Flush(s.now())
		if out.Fatal != nil {
			w.Fail("liveness", "%s exited unexpectedly: %v", s.Kind, out.Fatal)
			return
		}
		for i := range out.Send {
			send = append(send, reencoded(&out.Send[i]))
		}
		more = len(out.Jobs) > 0
		for _, j := range slices.Clone(out.Jobs) {
			j.Run()
			s.replica.Finish(s.now(), j)
		}
	}
	status := s.replica.Status(s.now())
	s.Cluster = status.Cluster
	s.Leads = status.Role == core.RoleMaster
	w.Coverage.HitIf(s.CalledByWorkingCluster && !s.Leads, MarkLoneStopped)
	w.Checks.StrangerStepped(&s.StrangerState)
	if s.Cluster == w.Truth.Log.Genesis.Cluster {
		w.Coverage.Hit(MarkLoneRejoins)
		w.endStranger() // from here on, it would be an ordinary member that has lost its disk
		return
	}
	for _, env := range send {
		s.send(env)
	}
}

// reencoded returns a copy of env as its recipient would decode it.
func reencoded(env *core.Envelope) core.Envelope {
	sent := *env
	sent.Version = core.Version
	received, err := core.DecodeEnvelope(core.AppendEnvelope(nil, &sent))
	if err != nil {
		panic(err) // the network checks the codec with every message
	}
	received.To = env.To
	return received
}

// send delivers a message of the stranger to a member. The handshake refuses a node with another token.
func (s *Stranger) send(env core.Envelope) {
	w := s.w
	to := w.Named(s.replica.Peers()[env.To].Name)
	env.From = config.SeatOf(s.Name)
	env.To = to.Seat
	env.Address = s.address
	s.later(w.Net.Delay[0], func() {
		// An empty member cannot tell its own cluster from another one that lists its name, address and token.
		ambiguous := s.kind.dials && to.Ledger.Genesis == nil
		if to.IsRunning() && s.cfg.Core.ClusterID == oracle.ClusterID && !ambiguous {
			netRun{w}.Receive(&env)
		}
	})
}

// intercepts reports whether a message from the given member goes to the stranger, and delivers it if so. s may be
// nil.
func (s *Stranger) intercepts(from *Node, sent *core.Envelope) bool {
	if s == nil || config.NodeName(sent.To) != s.Name || !s.isReachable() {
		return false
	}
	if sent.ToInc != s.Disk && (!s.kind.atMember || s.kind.otherName) {
		return false
	}
	s.w.TraceMessage(from.Id(), "send", sent)
	s.w.Coverage.HitIf(sent.Msg.Kind() == core.KindRemoval, MarkStrangerRefused)
	env := reencoded(sent)
	env.Address = from.Address
	s.later(s.w.Net.Delay[0], func() {
		if s.cfg.Core.ClusterID == oracle.ClusterID {
			env.From = s.replica.AddPeer(s.now(), from.Name())
			env.To = s.cfg.Core.Self
			s.replica.Deliver(s.now(), env)
			s.iterate()
		}
	})
	return true
}
