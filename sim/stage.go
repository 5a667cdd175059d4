package sim

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
	"github.com/openvstorage/arakoon-go/sim/internal/watchers"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

// Stage is a world without chance in which a scenario brings the faults: every
// decision takes its default.
type Stage struct {
	*cluster.World
	Problem string // what went otherwise than the scenario wants; "" so far
	written int    // updates so far
}

// Played is the outcome of a scenario or of one run of a sweep.
type ScenarioResult struct {
	Name    string
	Bug     string // planted bug that turns it red
	Problem string // "": as it should be
	Metrics string // "name=value …"
}

// NewStage makes a cluster without clients, in which nothing has begun.
func NewStage(opts config.Options) *Stage { return StageOf(NewWorld(1, opts, choice.Schedule(nil))) }

// StageOf lets a scenario take over a world.
func StageOf(w *cluster.World) *Stage {
	w.KeepRunning = true
	return &Stage{World: w}
}

// StageOptions are without faults and clients: scenarios bring their own requests.
func StageOptions(nodes int) config.Options {
	o := config.FaultFree()
	o.Nodes = nodes
	o.Clients = 0
	o.Leases = 1000
	return o
}

// Watchers returns the clients that follow a prefix; a stage has none at first.
func (s *Stage) Watchers() *watchers.Group { return s.Checks.(*checks).watchers }

// Wrong notes the first trouble.
func (s *Stage) Failf(format string, args ...any) {
	if s.Problem == "" {
		s.Problem = fmt.Sprintf(format, args...)
	}
}

// OK reports whether all went well so far; a failed check is trouble, too.
func (s *Stage) OK() bool {
	if s.Failure != nil {
		s.Failf("%s", s.Failure)
	}
	return s.Problem == ""
}

// Lease returns n/tenths of a lease period, in ns.
func (s *Stage) Lease(tenths int64) int64 { return int64(s.Opts.Lease) * tenths / 10 }

// Wait lets time pass.
func (s *Stage) Wait(tenths int64) {
	if s.OK() {
		s.RunUntil(s.Now + s.Lease(tenths))
	}
}

// Until lets events happen until cond holds; it is trouble if it doesn't within
// the given time.
func (s *Stage) Until(what string, tenths int64, cond func() bool) bool {
	deadline := s.Now + s.Lease(tenths)
	for s.OK() && !cond() {
		at, any := s.Next()
		if !any || at > deadline {
			s.Failf("%s: not within %d.%d lease periods", what, tenths/10, tenths%10)
			return false
		}
		s.RunUntil(at)
	}
	return s.OK()
}

// Master waits until a node serves reads and returns it.
func (s *Stage) Master(tenths int64) *cluster.Node {
	if !s.Until("a master", tenths, func() bool { return s.Serving() != nil }) {
		return nil
	}
	return s.Serving()
}

// Serving returns the node that would serve reads now, or nil.
func (s *Stage) Serving() *cluster.Node {
	if holder := s.Truth.Leases.Holder; holder != core.NoSeat {
		return s.Nodes[holder]
	}
	return nil
}

// Status describes a node now.
func (s *Stage) Status(n *cluster.Node) replica.Status { return n.Replica.Status(n.Clk.At(s.Now)) }

// Others returns all nodes but those given, in seat order.
func (s *Stage) Others(not ...*cluster.Node) []*cluster.Node {
	var all []*cluster.Node
next:
	for _, n := range s.Nodes {
		for _, m := range not {
			if n == m {
				continue next
			}
		}
		all = append(all, n)
	}
	return all
}

// CutOff takes all links of a set away until the cut is ended.
func (s *Stage) CutOff(nodes ...*cluster.Node) *simnet.Cut {
	var in core.SeatSet
	for _, n := range nodes {
		in = in.With(n.Seat)
	}
	c := simnet.Around("cut", in, s.Seats())
	s.StartCut(c)
	return c
}

// Write sends an update with a new key to a node.
func (s *Stage) Write(n *cluster.Node, onResponse func(*cluster.Request)) *cluster.Request {
	s.written++
	key := fmt.Sprintf("w%06d", s.written)
	return s.Update(n, command.Set{Key: key, Value: []byte(key)}, onResponse)
}

// Update sends an update to a node, as a client does; answered hears of its outcome.
func (s *Stage) Update(n *cluster.Node, u command.Update, onResponse func(*cluster.Request)) *cluster.Request {
	r := &cluster.Request{Op: workload.Operation{Update: u}, Encoded: command.Encode(u), OnResponse: onResponse}
	return s.request(n, r)
}

// Tell lets a message reach a node as if a peer had sent it, though no step of any did.
func (s *Stage) Forge(from, to *cluster.Node, msg core.Message) {
	s.Truth.Steps.Failed = true
	to.Enqueue(cluster.Input{Kind: cluster.InMessage, Env: core.Envelope{From: from.Seat, To: to.Seat, Cluster: to.Ledger.Genesis.Cluster,
		FromInc: from.Ledger.Incarnation, ToInc: to.Ledger.Incarnation, Msg: msg}})
}

// Read sends a consistent read to a node.
func (s *Stage) Read(n *cluster.Node, key string, onResponse func(*cluster.Request)) *cluster.Request {
	return s.request(n, &cluster.Request{Op: workload.Operation{Query: command.Get{Key: key}}, OnResponse: onResponse})
}

func (s *Stage) request(n *cluster.Node, r *cluster.Request) *cluster.Request {
	r.Node = n.Id()
	r.Sent = s.Now
	s.Push(cluster.Event{At: s.Now, Kind: cluster.EvRequest, Node: n.Id(), Life: n.Life, Req: r})
	return r
}

// Writer keeps a number of updates under way at the master, and counts.
type Writer struct {
	s             *Stage
	Acked         []string
	Unknown       int
	refused       int
	Full          int // of these, because the disk was
	inFlight      int
	Stopped       bool
	Limit         int   // stop after that many updates; 0: never
	PollsPerLease int64 // how often per lease period it fills up
	last          int64 // when the newest acknowledgement came
	LongestGap    int64 // time between two of them
}

// Writer keeps so many updates under way at the master, up to a limit.
func (s *Stage) Writer(width, limit int) *Writer {
	wr := &Writer{s: s, Limit: limit, PollsPerLease: 100}
	s.Push(cluster.Event{At: s.Now, Kind: cluster.EvScript, Run: func() { wr.tick(width) }})
	return wr
}

// tick fills up what is under way, every hundredth of a lease period.
func (wr *Writer) tick(width int) {
	s := wr.s
	if wr.Stopped || s.Healed {
		return
	}
	n := s.Serving()
	for n != nil && wr.inFlight < width && (wr.Limit == 0 || s.written < wr.Limit) {
		wr.inFlight++
		s.Write(n, wr.onResponse)
	}
	s.Push(cluster.Event{At: s.Now + int64(s.Opts.Lease)/wr.PollsPerLease, Kind: cluster.EvScript, Run: func() { wr.tick(width) }})
}

func (wr *Writer) onResponse(r *cluster.Request) {
	wr.inFlight--
	switch r.Outcome {
	case cluster.Success:
		wr.Acked = append(wr.Acked, r.Op.Update.(command.Set).Key)
		if wr.last > 0 {
			wr.LongestGap = max(wr.LongestGap, wr.s.Now-wr.last)
		}
		wr.last = wr.s.Now
	case cluster.NothingHappened:
		wr.refused++
		if r.Refused == replica.ErrDiskFull.Error() {
			wr.Full++
		}
	case cluster.Unknown:
		wr.Unknown++
	case cluster.Pending:
		panic("sim: an answer without an outcome")
	default:
		panic("sim: unknown outcome")
	}
}

// Lost lists the acknowledged updates that a node's state lacks.
func (wr *Writer) Lost(n *cluster.Node) (keys []string) {
	view := n.Machine.Newest()
	defer view.Release()
	for _, key := range wr.Acked {
		if found, err := view.Exists(key); !found || err != nil {
			keys = append(keys, key)
		}
	}
	return keys
}

// Converge ends all faults and waits until all nodes agree on a new update.
func (s *Stage) Converge() {
	if !s.OK() {
		return
	}
	s.Heal()
	s.RunUntil(cluster.Never)
	s.OK()
}

// Boot starts all nodes and waits for the first master.
func (s *Stage) Boot() *cluster.Node {
	s.StartAll()
	return s.Master(40)
}

// Replaced hands an update to a master that can't get it chosen, and waits until
// another node leads and commits. It returns how long that took.
func (s *Stage) AwaitReplacement(m *cluster.Node) int64 {
	r := s.Write(m, nil)
	start := s.Now
	s.Until("a healthy master", 50, func() bool { n := s.Serving(); return n != nil && n != m })
	took := s.Now - start
	if r.Outcome == cluster.Pending {
		s.Failf("the client of the old master still waits")
	}
	if n := s.Serving(); n != nil {
		w := s.Write(n, nil)
		s.Until("a commit by the new master", 10, func() bool { return w.Outcome == cluster.Success })
	}
	return took
}

// Busy writes that many updates, several keys over again, and waits for them.
func (s *Stage) WriteMany(updates int) {
	wr := s.Writer(4, s.written+updates)
	s.Until(fmt.Sprintf("%d updates", updates), int64(100+updates), func() bool { return len(wr.Acked) >= updates })
	wr.Stopped = true
}

// LeaveBehind crashes a node and goes on until the others' logs begin above its end.
func (s *Stage) LeaveBehind(away *cluster.Node) {
	s.Crash(away)
	s.WriteMany(300)
	s.Until("the others' logs begin above its end", 5000, func() bool {
		for _, n := range s.Others(away) {
			if s.Status(n).Log.First <= s.Truth.Applies.Last[away.Seat]+1 {
				return false
			}
		}
		return true
	})
}

// Crash ends a process until AllowsStaleMessages.
func (s *Stage) Crash(n *cluster.Node) {
	if n.Up {
		n.Deaths++
		n.DieAs("by the script", false)
	}
}

// AllowsStaleMessages starts a node that is down.
func (s *Stage) StartNode(n *cluster.Node) {
	s.Push(cluster.Event{At: s.Now, Kind: cluster.EvStart, Node: n.Id()})
}

// Leaders lists who served, at each change, while time passes.
func (s *Stage) Leaders(tenths int64) (seats []core.Seat) {
	for end := s.Now + s.Lease(tenths); s.OK() && s.Now < end; {
		s.RunUntil(s.Now + s.Lease(1)/20)
		n := s.Serving()
		if n != nil && (len(seats) == 0 || seats[len(seats)-1] != n.Seat) {
			seats = append(seats, n.Seat)
		}
	}
	return seats
}

// Lose takes a node's disk away, whether or not the cluster can stand it.
func (s *Stage) WipeDisk(n *cluster.Node) {
	if n.Up {
		n.DieAs("to lose its disk", false)
	}
	n.ReplaceDisk()
}

// Order gives an order to every node again and again until one obeys.
func (s *Stage) RetryAdmin(what string, o cluster.AdminOp, tenths int64) bool {
	obeyed := false
	for end := s.Now + s.Lease(tenths); s.OK() && !obeyed; {
		if s.Now > end {
			s.Failf("%s: no node obeys within %d.%d lease periods", what, tenths/10, tenths%10)
			return false
		}
		for _, n := range s.Nodes {
			if n.Up {
				s.SendAdmin(n, o, func(r *cluster.Request) { obeyed = obeyed || r.Outcome == cluster.Success })
			}
		}
		s.Wait(2)
	}
	return s.OK()
}
