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
	Name   string
	About  string
	Bug    string
	script func(*sim.Stage) string // returns its figures
	opts   func(*config.Options)
}

// Scenarios lists them all.
func Scenarios() []Scenario {
	return slices.Concat(protocolScenarios(), forgeryScenarios(), roleScenarios(), siteScenarios(), storeScenarios(), diskScenarios(), memberScenarios(), functionScenarios(), watchScenarios())
}

// protocolScenarios are about elections, leases, catch-up and first boot.
func protocolScenarios() []Scenario {
	return []Scenario{
		{Name: "sync-stall", About: "a follower's sync takes 2 s: votes wait, heartbeats don't", Bug: "heartbeat-waits", script: runStall},
		{Name: "one-trip", About: "an update on an undisturbed cluster takes one trip to a peer and back", Bug: "accept-unsent", script: runOneTrip},
		{Name: "pipeline", About: "5 ms between peers: instances overlap", Bug: "stop-and-wait", script: runPipeline},
		{Name: "cut-master", About: "a master cut off from both peers fails its waiting clients within a lease and serves nothing",
			Bug: "no-step-down", script: runCutMaster},
		{Name: "quiet-return", About: "an isolated voter raises nothing and rejoins without an election", Bug: "no-ask-first", script: runQuietReturn},
		{Name: "lift", About: "a voter whose promise is higher than the master's heals, its owner dead", Bug: "no-lift", script: runLift,
			opts: func(o *config.Options) { o.Nodes = 5 }},
		{Name: "one-stands", About: "a master dies ten times: mostly one of the other four stands for its place, not all at once", Bug: "no-back-off",
			script: playOneCandidate, opts: func(o *config.Options) { o.Nodes = 5 }},
		{Name: "overwritten", About: "a master leaves its ballot with an update that reached nobody, whose instance takes another's: its client hears that the outcome is unknown",
			Bug: "answers-other-value,tickets-forgotten", script: runOverwritten},
		{Name: "same-lock", About: "two clients ask two masters for one lock, in the same bytes: one of them hears that it has it", Bug: "answers-other-value", script: runSameLock},
		{Name: "give-up", About: "a master that gets nothing chosen although its leases are granted makes way, then one whose disk is full", Bug: "no-give-up", script: runGiveUp},
		{Name: "stopped-reader", About: "a stopped master goes on inside a run of pipelined reads: none is answered from the old view",
			Bug: "clock-before-view", script: runStoppedReader},
		{Name: "long-absence", About: "a node that missed 100,000 updates catches up by log while the others go on", Bug: "no-catch-up",
			script: runLongAbsence, opts: func(o *config.Options) { o.MaxEntries = 0 }},
		{Name: "wiped-voter", About: "a wiped voter comes back blank and does not vote under its old member id", Bug: "blank-votes", script: runWipedVoter},
		{Name: "first-boot", About: "first boot with one node missing says who, and starts when it comes", Bug: "majority-genesis", script: runFirstBoot},
		{Name: "lost-at-boot", About: "a disk lost between blank and adopting: nobody leads until --bootstrap-without", Bug: "blank-votes",
			script: runLostAtBoot},
		{Name: "uneven-leases", About: "nodes with different lease periods in their files", Bug: "grant-own-period", script: runUneven,
			opts: func(o *config.Options) { o.UnevenLeases = true }},
	}
}

// Play runs a scenario. A trace goes to out, if it isn't nil.
func (sc Scenario) Run(trace func(*cluster.World)) sim.ScenarioResult {
	o := sim.StageOptions(3)
	if sc.opts != nil {
		sc.opts(&o)
	}
	s := sim.NewStage(o)
	if trace != nil {
		trace(s.World)
	}
	metrics := sc.script(s)
	s.OK()
	return sim.ScenarioResult{Name: sc.Name, Bug: sc.Bug, Problem: s.Problem, Metrics: metrics}
}

// runStall: the good follower hears no heartbeats, so the lease rests on the one
// whose disk stalls.
func runStall(s *sim.Stage) string {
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
	slow.SlowDiskUntil = s.Now + s.Lease(20)
	s.Wait(20)
	commits := len(wr.Acked) - before
	elected := s.Stats.Elections - elections
	if elected != 0 || commits == 0 || s.Serving() != m {
		s.Failf("%d elections, %d commits during the stall, serving: %t", elected, commits, s.Serving() == m)
	}
	s.Net.Drop = nil
	s.Converge()
	return fmt.Sprintf("elections=%d commits_during_stall=%d", elected, commits)
}

func runPipeline(s *sim.Stage) string {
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
		s.Failf("never more than %d instance in flight", most)
	}
	s.Converge()
	return fmt.Sprintf("inflight_max=%d", most)
}

// runCutMaster cuts off one master with a read that comes when its lease is over,
// and the next one with a write under way.
func runCutMaster(s *sim.Stage) string {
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
		s.Failf("later than a lease after the cut, %d reads were served and %d were left waiting", served, waiting)
	}
	next := s.Serving()
	if next == nil || next == m {
		s.Failf("no other node leads three leases after the cut")
		return ""
	}
	s.Net.End(c)
	s.Wait(5)
	s.CutOff(next)
	cutAt, answered := s.Now, int64(0)
	r := s.Write(next, func(*cluster.Request) { answered = s.Now - cutAt })
	s.Wait(11)
	if r.Outcome == cluster.Pending || r.Outcome == cluster.Success || answered > s.Lease(10)+s.Lease(10)/50 {
		s.Failf("the waiting client has outcome %d after %s", r.Outcome, cluster.FormatTime(answered))
	}
	s.Converge()
	return fmt.Sprintf("reads_served_after=%d client_failed_after=%s", served, cluster.FormatTime(answered))
}

func runQuietReturn(s *sim.Stage) string {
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
	if s.Problem == "" && (elected != 0 || s.Serving() != m || s.Status(away).Promised != promised) {
		s.Failf("%d elections; the voter's promise went from %v to %v", elected, promised, s.Status(away).Promised)
	}
	wr.Stopped = true
	s.Converge()
	return fmt.Sprintf("elections=%d commits=%d", elected, len(wr.Acked))
}

// runLift: n4 is dead; a Prepare of its, with a high ballot, arrives late at a
// voter whose grant has run out behind a cut.
func runLift(s *sim.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	owner, voter := s.Others(m)[0], s.Others(m)[1]
	c := s.CutOff(voter)
	owner.DieAs("for good", false)
	s.Wait(15)
	b := core.Ballot{Round: 50, Member: m.Ledger.Genesis.Voters[owner.Seat].Member}
	s.Forge(owner, voter, &core.Prepare{B: b, From: s.Status(voter).Commit + 1})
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
	return fmt.Sprintf("lifted_at=%s commits=%d", cluster.FormatTime(took), len(wr.Acked))
}

// playOneCandidate: all hear the last heartbeat at one instant, so only chance keeps them
// from standing at one, too.
func playOneCandidate(s *sim.Stage) string {
	const deaths = 10
	s.Boot()
	stood := s.Live.Campaigns
	for range deaths {
		m := s.Master(60)
		if m == nil {
			return ""
		}
		s.Crash(m)
		s.Wait(30)
		s.StartNode(m)
		s.Wait(30)
	}
	stood = s.Live.Campaigns - stood
	if stood > 2*deaths {
		s.Failf("%d candidacies for %d places", stood, deaths)
	}
	s.Converge()
	return fmt.Sprintf("deaths=%d stood=%d", deaths, stood)
}

// runOverwritten: nothing of the master arrives any more when it proposes two instances
// and hears of a promise above its ballot, for which it leaves it. Its clients wait on.
// The next master puts its barrier into the first instance, and another's update into
// the second; the old one learns that from the third node, and never hears of who led.
func runOverwritten(s *sim.Stage) string {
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
	s.Forge(s.Others(m)[0], m, &core.Nack{B: b, Reason: core.RefusedPromised, Promised: core.Ballot{Round: b.Round + 1, Member: b.Member}, Commit: at - 2})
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
		s.Failf("the client of the old master hears %d, and waited: %t; the other's update is at %d, its own was at %d", r.Outcome, waited, w.Instance, at)
	}
	s.Converge()
	return fmt.Sprintf("instance=%d outcome=%d", at, r.Outcome)
}

// runGiveUp: first heartbeats pass and proposals don't, then the disk is full.
func runGiveUp(s *sim.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	s.Net.Drop = func(from, _ core.Seat, msg core.Message) bool {
		_, is := msg.(*core.Accept)
		return is && from == m.Seat
	}
	cut := s.AwaitReplacement(m)
	s.Net.Drop = nil
	s.Wait(30)
	m = s.Master(10)
	if m == nil {
		return ""
	}
	m.Fill(s.Lease(100))
	full := s.AwaitReplacement(m)
	s.Converge()
	return fmt.Sprintf("new_master_after_cut=%s after_full_disk=%s", cluster.FormatTime(cut), cluster.FormatTime(full))
}

// runStoppedReader: a run of reads is under way at the master when it stops. What
// arrives meanwhile is read when it goes on, after another master has written.
func runStoppedReader(s *sim.Stage) string {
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
		s.Failf("%d reads of the old view", stale)
	}
	s.Converge()
	return fmt.Sprintf("first=%d stale=%d of=%d", first.Outcome, stale, len(late))
}
