package scenario

import (
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/replay"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// Result is the outcome of a scenario. Its JSON keys are part of the output of "arakoon-sim
// scenarios".
type Result struct {
	Name    string
	Bug     string // name of an injected bug that the scenario must detect
	Problem string `json:"Failure"` // first failure, or "" if the scenario passed
	Metrics string // space-separated name=value pairs
}

// A Scenario is a scripted test of one situation that a cluster must handle. About is a one-line
// description. Bug names the injected bugs, separated by commas, with which the scenario must fail.
type Scenario struct {
	Name   string
	About  string
	Bug    string
	script func(*stage.Stage) string // returns the scenario's metrics
	opts   func(*config.Options)
	file   *replay.Recording // replaces script and opts, if not nil
}

// Scenarios returns all scenarios.
func Scenarios() []Scenario {
	return slices.Concat(fileScenarios(), protocolScenarios(), clockScenarios(), forgeryScenarios(), roleScenarios(), siteScenarios(), storeScenarios(), spaceScenarios(), diskScenarios(), repairScenarios(), memberScenarios(), functionScenarios(), watchScenarios(), forwardScenarios(), disasterScenarios(), foundingScenarios(), yieldScenarios())
}

// protocolScenarios returns the scenarios for elections, leases, catch-up and first boot.
func protocolScenarios() []Scenario {
	return []Scenario{
		{Name: "one-trip", About: "an update on a healthy cluster takes one round trip to a peer", Bug: "accept-unsent", script: runOneTrip},
		{Name: "pipeline", About: "with 5 ms of latency between peers, several instances are in flight at once", Bug: "stop-and-wait", script: runPipeline},
		{Name: "cut-master", About: "a master cut off from both peers fails its waiting clients within a lease period and stops serving reads",
			Bug: "no-step-down", script: runCutMaster},
		{Name: "quiet-return", About: "an isolated voter does not raise its promise and rejoins without an election", Bug: "no-ask-first", script: runQuietReturn},
		{Name: "lift", About: "a voter that promised a dead node a higher ballot than the master's rejoins the cluster", Bug: "no-lift", script: runLift,
			opts: func(o *config.Options) { o.Nodes = 5 }},
		{Name: "one-stands", About: "the master crashes ten times: usually only one of the other four nodes campaigns", Bug: "no-back-off",
			script: runOneCandidate, opts: func(o *config.Options) { o.Nodes = 5 }},
		{Name: "overwritten", About: "a master steps down with an unreplicated update, which is then overwritten: its client gets an unknown outcome",
			Bug: "answers-other-value,tickets-forgotten", script: runOverwritten},
		{Name: "same-lock", About: "two clients send identical lock requests to two successive masters: only one request succeeds", Bug: "answers-other-value", script: runSameLock},
		{Name: "give-up", About: "a master steps down if it holds the lease but cannot commit, or if its disk is full", Bug: "no-give-up", script: runGiveUp},
		{Name: "long-absence", About: "a node that missed 100,000 updates catches up from the log while the others keep committing", Bug: "no-catch-up",
			script: runLongAbsence, opts: func(o *config.Options) { o.MaxEntries = 0 }},
		{Name: "wiped-voter", About: "a wiped voter returns with an empty disk and does not vote under its old member id", Bug: "blank-votes", script: runWipedVoter},
		{Name: "first-boot", About: "at first boot, the nodes report which node is missing and start when it arrives", Bug: "majority-genesis", script: runFirstBoot},
		{Name: "lost-at-boot", About: "a disk is lost during bootstrap: no master is elected until --bootstrap-without is used", Bug: "blank-votes",
			script: runLostAtBoot},
		{Name: "move-lease", About: "a cluster moves node by node to a long lease period and back: a restart then delays a failover only by the short period",
			Bug: "period-lowered-early", script: runMoveLease, opts: func(o *config.Options) { o.Rates[config.FaultLeasePeriod] = 1 }},
	}
}

// Run executes the scenario on a new stage. If trace is not nil, it is called with the world before
// the scenario starts, so that the caller can enable tracing.
func (sc Scenario) Run(trace func(*cluster.World)) Result {
	if sc.file != nil {
		return sc.runFile(trace)
	}
	o := stage.Options(3)
	if sc.opts != nil {
		sc.opts(&o)
	}
	s := sim.NewStage(o)
	if trace != nil {
		trace(s.World)
	}
	metrics := sc.script(s)
	s.OK()
	return Result{Name: sc.Name, Bug: sc.Bug, Problem: s.Problem, Metrics: metrics}
}

func runPipeline(s *stage.Stage) string {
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
		s.Failf("at most %d instance was in flight, want at least 2", most)
	}
	s.Converge()
	return fmt.Sprintf("inflight_max=%d", most)
}

// runCutMaster partitions two masters in turn. The first must refuse reads once its lease has
// expired. The second must fail a write that is in flight within one lease period.
func runCutMaster(s *stage.Stage) string {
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
		s.Failf("more than a lease period after the partition, %d reads were served and %d were left waiting", served, waiting)
	}
	next := s.Serving()
	if next == nil || next == m {
		s.Failf("there is no new master three lease periods after the partition")
		return ""
	}
	s.Net.End(c)
	s.Wait(5)
	s.CutOff(next)
	cutAt := s.Now
	var answered int64
	r := s.Write(next, func(*cluster.Request) { answered = s.Now - cutAt })
	s.Wait(11)
	if r.Outcome == cluster.Pending || r.Outcome == cluster.Success || answered > s.Lease(10)+s.Lease(10)/50 {
		s.Failf("the waiting client had outcome %d after %s", r.Outcome, cluster.FormatTime(answered))
	}
	s.Converge()
	return fmt.Sprintf("reads_served_after=%d client_failed_after=%s", served, cluster.FormatTime(answered))
}

func runQuietReturn(s *stage.Stage) string {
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
		s.Failf("%d elections took place, and the voter's promise went from %v to %v", elected, promised, s.Status(away).Promised)
	}
	wr.Stopped = true
	s.Converge()
	return fmt.Sprintf("elections=%d commits=%d", elected, len(wr.Acked))
}

// runLift delivers a delayed Prepare with a high ballot from a dead node to a partitioned voter
// whose lease grant has expired. After the partition heals, a master must move to a ballot above
// that promise, and all live nodes must follow it.
func runLift(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	owner, voter := s.Others(m)[0], s.Others(m)[1]
	c := s.CutOff(voter)
	owner.DieAs("permanently", false)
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

// runOneCandidate crashes the master repeatedly and counts the campaigns. All followers receive the
// last heartbeat at the same instant, so only the randomized election timeout keeps them from
// campaigning simultaneously.
func runOneCandidate(s *stage.Stage) string {
	const deaths = 10
	s.Boot()
	stood := sim.ChecksOf(s.World).Campaigns()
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
	stood = sim.ChecksOf(s.World).Campaigns() - stood
	if stood > 2*deaths {
		s.Failf("%d campaigns after %d master crashes", stood, deaths)
	}
	s.Converge()
	return fmt.Sprintf("deaths=%d campaigns=%d", deaths, stood)
}

// runOverwritten verifies that a client gets an unknown outcome when its update is overwritten.
//
// The master proposes two instances that reach no peer, and then abandons its ballot because it
// learns of a higher promise. Its clients keep waiting. The next master fills the first instance
// with its barrier and the second with another client's update. The old master learns these entries
// through catch-up, without receiving a proposal or heartbeat from the new master.
func runOverwritten(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	s.Wait(5)
	unheard := true
	s.Net.Drop = func(from, to core.Seat, msg core.Message) bool {
		switch msg.(type) {
		case *core.PreVote, *core.Prepare, *core.Accept, *core.Heartbeat, *core.Renew:
			return to == m.Seat || unheard && from == m.Seat
		default:
			return unheard && from == m.Seat
		}
	}
	b := s.Status(m).Ballot
	at := s.Status(m).Commit + 2
	s.Write(m, nil)
	s.Until("the first proposal", 1, func() bool { return s.Status(m).InFlight == 1 })
	r := s.Write(m, nil)
	s.Until("the second proposal", 1, func() bool { return s.Status(m).InFlight == 2 })
	s.Forge(s.Others(m)[0], m, &core.Nack{B: b, Reason: core.RefusedPromised, Promised: core.Ballot{Round: b.Round + 1, Member: b.Member}, Commit: at - 2})
	s.Until("another master", 20, func() bool { n := s.Serving(); return n != nil && n != m })
	if !s.OK() {
		return ""
	}
	w := s.Write(s.Serving(), nil)
	s.Until("the new master's update", 2, func() bool { return w.Outcome == cluster.Success })
	waited := r.Outcome == cluster.Pending
	unheard = false
	s.Until("a response to the old master's client", 10, func() bool { return r.Outcome != cluster.Pending })
	s.Net.Drop = nil
	if r.Outcome != cluster.Unknown || !waited || w.Instance != at {
		s.Failf("the old master's client got outcome %d (waited: %t), the other update is at instance %d, and the client's own was proposed at instance %d", r.Outcome, waited, w.Instance, at)
	}
	s.Converge()
	return fmt.Sprintf("instance=%d outcome=%d", at, r.Outcome)
}

// runGiveUp verifies that a master steps down when it cannot commit. First its proposals are
// dropped while its heartbeats are delivered. Then the disk of the next master fills up.
func runGiveUp(s *stage.Stage) string {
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
