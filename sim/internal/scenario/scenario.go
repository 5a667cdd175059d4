package scenario

import (
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// A Scenario is one situation that a cluster must master, told step by step, and
// the planted bug without whose absence it would not.
type Scenario struct {
	Name  string
	About string
	Bug   string
	play  func(*sim.Stage) string // returns its figures
	opts  func(*config.Options)
}

// Scenarios lists them all.
func Scenarios() []Scenario {
	return slices.Concat(protocolScenarios(), strangerScenarios(), roleScenarios(), siteScenarios(), storeScenarios(), diskScenarios(), memberScenarios(), functionScenarios(), watchScenarios())
}

// protocolScenarios are about elections, leases, catch-up and first boot.
func protocolScenarios() []Scenario {
	return []Scenario{
		{Name: "sync-stall", About: "a follower's sync takes 2 s: votes wait, heartbeats don't", Bug: "heartbeat-waits", play: playStall},
		{Name: "one-trip", About: "an update on an undisturbed cluster takes one trip to a peer and back", Bug: "accept-unsent", play: playOneTrip},
		{Name: "pipeline", About: "5 ms between peers: instances overlap", Bug: "stop-and-wait", play: playPipeline},
		{Name: "cut-master", About: "a master cut off from both peers fails its waiting clients within a lease and serves nothing",
			Bug: "no-step-down", play: playCutMaster},
		{Name: "quiet-return", About: "an isolated voter raises nothing and rejoins without an election", Bug: "no-ask-first", play: playQuietReturn},
		{Name: "lift", About: "a voter whose promise is higher than the master's heals, its owner dead", Bug: "no-lift", play: playLift,
			opts: func(o *config.Options) { o.Nodes = 5 }},
		{Name: "one-stands", About: "a master dies ten times: mostly one of the other four stands for its place, not all at once", Bug: "no-back-off",
			play: playOneStands, opts: func(o *config.Options) { o.Nodes = 5 }},
		{Name: "overwritten", About: "a master leaves its ballot with an update that reached nobody, whose instance takes another's: its client hears that the outcome is unknown",
			Bug: "answers-other-value,tickets-forgotten", play: playOverwritten},
		{Name: "same-lock", About: "two clients ask two masters for one lock, in the same bytes: one of them hears that it has it", Bug: "answers-other-value", play: playSameLock},
		{Name: "give-up", About: "a master that gets nothing chosen although its leases are granted makes way, then one whose disk is full", Bug: "no-give-up", play: playGiveUp},
		{Name: "stopped-reader", About: "a stopped master goes on inside a run of pipelined reads: none is answered from the old view",
			Bug: "clock-before-view", play: playStoppedReader},
		{Name: "long-absence", About: "a node that missed 100,000 updates catches up by log while the others go on", Bug: "no-catch-up",
			play: playLongAbsence, opts: func(o *config.Options) { o.MaxEntries = 0 }},
		{Name: "wiped-voter", About: "a wiped voter comes back blank and does not vote under its old member id", Bug: "blank-votes", play: playWipedVoter},
		{Name: "first-boot", About: "first boot with one node missing says who, and starts when it comes", Bug: "majority-genesis", play: playFirstBoot},
		{Name: "lost-at-boot", About: "a disk lost between blank and adopting: nobody leads until --bootstrap-without", Bug: "blank-votes",
			play: playLostAtBoot},
		{Name: "uneven-leases", About: "nodes with different lease periods in their files", Bug: "grant-own-period", play: playUneven,
			opts: func(o *config.Options) { o.Uneven = true }},
	}
}

// Play runs a scenario. A trace goes to out, if it isn't nil.
func (sc Scenario) Play(trace func(*cluster.World)) sim.Played {
	o := sim.StageOptions(3)
	if sc.opts != nil {
		sc.opts(&o)
	}
	s := sim.NewStage(o)
	if trace != nil {
		trace(s.World)
	}
	figures := sc.play(s)
	s.OK()
	return sim.Played{Name: sc.Name, Bug: sc.Bug, Trouble: s.Trouble, Figures: figures}
}

// playStall: the good follower hears no heartbeats, so the lease rests on the one
// whose disk stalls.
func playStall(s *sim.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	wr := s.Writer(1, 0)
	s.Wait(5)
	slow, good := s.Others(m)[0], s.Others(m)[1]
	s.Net.Drop = func(from, to core.Seat, msg core.Message) bool {
		_, ask := msg.(*core.Heartbeat)
		_, answer := msg.(*core.HeartbeatReply)
		return (ask || answer) && (from == good.Seat || to == good.Seat)
	}
	before := len(wr.Acked)
	elections := s.Stats.Elections
	slow.Slow = s.Now + s.Lease(20)
	s.Wait(20)
	commits := len(wr.Acked) - before
	elected := s.Stats.Elections - elections
	if elected != 0 || commits == 0 || s.Serving() != m {
		s.Wrong("%d elections, %d commits during the stall, serving: %t", elected, commits, s.Serving() == m)
	}
	s.Net.Drop = nil
	s.Converge()
	return fmt.Sprintf("elections=%d commits_during_stall=%d", elected, commits)
}

func playPipeline(s *sim.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	for i := range s.Net.Extra {
		for j := range s.Net.Extra[i] {
			s.Net.Extra[i][j] = 5_000_000
		}
	}
	most, acked := 0, 0
	for ms := range int64(100) {
		s.Push(cluster.Event{At: s.Now + ms*1_000_000, Kind: cluster.EvScript, Run: func() {
			s.Write(m, func(r *cluster.Request) { acked++ })
		}})
	}
	s.Until("100 updates", 50, func() bool {
		most = max(most, s.Status(m).InFlight)
		return acked == 100
	})
	if most < 2 {
		s.Wrong("never more than %d instance in flight", most)
	}
	s.Converge()
	return fmt.Sprintf("inflight_max=%d", most)
}

// playCutMaster cuts off one master with a read that comes when its lease is over,
// and the next one with a write under way.
func playCutMaster(s *sim.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	s.Wait(5)
	c := s.CutOff(m)
	s.Wait(10)
	served, waiting := 0, 0
	for range 20 {
		late := s.Read(m, "w000001", nil)
		s.Wait(1)
		switch late.Outcome {
		case cluster.Success:
			served++
		case cluster.Pending:
			waiting++
		case cluster.NothingHappened, cluster.Unknown:
		default:
			panic("sim: unknown outcome")
		}
	}
	if served+waiting > 0 {
		s.Wrong("later than a lease after the cut, %d reads were served and %d were left waiting", served, waiting)
	}
	next := s.Serving()
	if next == nil || next == m {
		s.Wrong("no other node leads three leases after the cut")
		return ""
	}
	s.Net.End(c)
	s.Wait(5)
	s.CutOff(next)
	cutAt, answered := s.Now, int64(0)
	r := s.Write(next, func(*cluster.Request) { answered = s.Now - cutAt })
	s.Wait(11)
	if r.Outcome == cluster.Pending || r.Outcome == cluster.Success || answered > s.Lease(10)+s.Lease(10)/50 {
		s.Wrong("the waiting client has outcome %d after %s", r.Outcome, cluster.Stamp(answered))
	}
	s.Converge()
	return fmt.Sprintf("reads_served_after=%d client_failed_after=%s", served, cluster.Stamp(answered))
}

func playQuietReturn(s *sim.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	wr := s.Writer(1, 0)
	away := s.Others(m)[0]
	promised := s.Status(away).Promised
	c := s.CutOff(away)
	s.Wait(40)
	elections := s.Stats.Elections
	s.Net.End(c)
	s.Wait(30)
	elected := s.Stats.Elections - elections
	if s.Trouble == "" && (elected != 0 || s.Serving() != m || s.Status(away).Promised != promised) {
		s.Wrong("%d elections; the voter's promise went from %v to %v", elected, promised, s.Status(away).Promised)
	}
	wr.Stopped = true
	s.Converge()
	return fmt.Sprintf("elections=%d commits=%d", elected, len(wr.Acked))
}

// playLift: n4 is dead; a Prepare of its, with a high ballot, arrives late at a
// voter whose grant has run out behind a cut.
func playLift(s *sim.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	owner, voter := s.Others(m)[0], s.Others(m)[1]
	c := s.CutOff(voter)
	owner.DieAs("for good", false)
	s.Wait(15)
	b := core.Ballot{Round: 50, Member: m.Ledger.Genesis.Voters[owner.Seat].Member}
	s.Tell(owner, voter, &core.Prepare{B: b, From: s.Status(voter).Commit + 1})
	s.Until("the late promise", 10, func() bool { return s.Status(voter).Promised == b })
	s.Net.End(c)
	wr := s.Writer(1, 0)
	s.Until("a master above the dead owner's ballot, followed by all", 60, func() bool {
		n := s.Serving()
		if n == nil || !b.Less(s.Status(n).Ballot) {
			return false
		}
		for _, other := range s.Others(owner) {
			if s.Status(other).Promised != s.Status(n).Ballot {
				return false
			}
		}
		return true
	})
	took := s.Now
	s.Wait(5)
	wr.Stopped = true
	return fmt.Sprintf("lifted_at=%s commits=%d", cluster.Stamp(took), len(wr.Acked))
}

// playOneStands: all hear the last heartbeat at one instant, so only chance keeps them
// from standing at one, too.
func playOneStands(s *sim.Stage) string {
	const deaths = 10
	s.Boot()
	stood := s.Live.Stood
	for range deaths {
		m := s.Master(60)
		if m == nil {
			return ""
		}
		s.Crash(m)
		s.Wait(30)
		s.ComeBack(m)
		s.Wait(30)
	}
	stood = s.Live.Stood - stood
	if stood > 2*deaths {
		s.Wrong("%d candidacies for %d places", stood, deaths)
	}
	s.Converge()
	return fmt.Sprintf("deaths=%d stood=%d", deaths, stood)
}

// playOverwritten: nothing of the master arrives any more when it proposes two instances
// and hears of a promise above its ballot, for which it leaves it. Its clients wait on.
// The next master puts its barrier into the first instance, and another's update into
// the second; the old one learns that from the third node, and never hears of who led.
func playOverwritten(s *sim.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	s.Wait(5)
	unheard := true
	s.Net.Drop = func(from, to core.Seat, msg core.Message) bool {
		switch msg.(type) {
		case *core.PreVote, *core.Prepare, *core.Accept, *core.Heartbeat:
			return to == m.Seat || unheard && from == m.Seat
		default:
			return unheard && from == m.Seat
		}
	}
	b, at := s.Status(m).Ballot, s.Status(m).Commit+2
	s.Write(m, nil)
	s.Until("the first proposal", 1, func() bool { return s.Status(m).InFlight == 1 })
	r := s.Write(m, nil)
	s.Until("the second one", 1, func() bool { return s.Status(m).InFlight == 2 })
	s.Tell(s.Others(m)[0], m, &core.Nack{B: b, Reason: core.RefusedPromised, Promised: core.Ballot{Round: b.Round + 1, Member: b.Member}, Commit: at - 2})
	s.Until("another master", 20, func() bool { n := s.Serving(); return n != nil && n != m })
	if !s.OK() {
		return ""
	}
	w := s.Write(s.Serving(), nil)
	s.Until("its update", 2, func() bool { return w.Outcome == cluster.Success })
	waited := r.Outcome == cluster.Pending
	unheard = false
	s.Until("an answer", 10, func() bool { return r.Outcome != cluster.Pending })
	s.Net.Drop = nil
	if r.Outcome != cluster.Unknown || !waited || w.Instance != at {
		s.Wrong("the client of the old master hears %d, and waited: %t; the other's update is at %d, its own was at %d", r.Outcome, waited, w.Instance, at)
	}
	s.Converge()
	return fmt.Sprintf("instance=%d outcome=%d", at, r.Outcome)
}

// playGiveUp: first heartbeats pass and proposals don't, then the disk is full.
func playGiveUp(s *sim.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	s.Net.Drop = func(from, _ core.Seat, msg core.Message) bool {
		_, is := msg.(*core.Accept)
		return is && from == m.Seat
	}
	cut := s.Replaced(m)
	s.Net.Drop = nil
	s.Wait(30)
	m = s.Master(10)
	if m == nil {
		return ""
	}
	m.Fill(s.Lease(100))
	full := s.Replaced(m)
	s.Converge()
	return fmt.Sprintf("new_master_after_cut=%s after_full_disk=%s", cluster.Stamp(cut), cluster.Stamp(full))
}

// playStoppedReader: a run of reads is under way at the master when it stops. What
// arrives meanwhile is read when it goes on, after another master has written.
func playStoppedReader(s *sim.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	s.Wait(5)
	first := s.Read(m, "w000001", nil)
	s.RunUntil(s.Now)
	m.Pause(s.Now + s.Lease(40))
	if !s.Until("another master", 35, func() bool { n := s.Serving(); return n != nil && n != m }) {
		return ""
	}
	w := s.Write(s.Serving(), nil)
	s.Until("the new master's write", 5, func() bool { return w.Outcome == cluster.Success })
	var late []*cluster.Request
	for range 10 {
		late = append(late, s.Read(m, "w000001", nil))
	}
	s.Wait(40)
	stale := 0
	for _, r := range late {
		if r.Outcome == cluster.Success && string(r.Reply.Value) != "w000001" {
			stale++
		}
	}
	if stale > 0 {
		s.Wrong("%d reads of the old view", stale)
	}
	s.Converge()
	return fmt.Sprintf("first=%d stale=%d of=%d", first.Outcome, stale, len(late))
}
