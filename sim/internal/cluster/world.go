package cluster

import (
	"io"
	"runtime/debug"
	"slices"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
)

// World is one simulated cluster with everything around it: nodes, disks, links,
// clocks, clients, faults, and the checks that watch them. It is one process and
// fully determined by its options and its Decider.
type World struct {
	Opts config.Options
	Seed uint64
	Now  int64 // true time, ns since the run began
	Rec  choice.Recorder
	Queue
	Net       *simnet.Network
	Nodes     []*Node
	Clients   []*Client
	connCount uint32 // connections so far
	Nemesis   Nemesis
	Bulk      *Bulk
	Truth     Truth
	Checks    Observer
	History   History
	Live      Liveness
	Budget    LossBudget
	Coverage  coverage
	Durations Durations

	faults            *Faults
	Script            script
	inReadPause       bool // a node is stopped within a read
	Counts            config.FaultCounts
	Stats             Stats
	Healed            bool
	inQuietPeriod     bool          // only for a while
	KeepRunning       bool          // the nodes run on at the end, for a script to look at
	permanentCuts     []*simnet.Cut // of those that are left out
	exclusionDraws    uint32        // nodes that may have been left out so far
	siteLossDraws     uint32        // how often a datacentre might have been lost for good
	Done              bool
	Failure           *Failure  // the first
	also              []Failure // what other checks found later; see ContinueAfterFailure
	failedAt          uint64    // events by the first
	ContinueOnFailure bool
	Muted             bool   // judge by the outcome alone: what checks find on the way is ignored
	Limit             uint64 // events after which it is over; 0: none
	SkipHistoryCheck  bool   // nobody asks whether the history is linearizable

	Hash     uint64
	out      io.Writer // readable trace, nil for none
	Listener Listener  // nil for none
}

// Laws are the tables that this world draws times from.
type Durations struct {
	Sync, Stall, Quick, Turn, Fault, Down, Rate, Think choice.Distribution
	Redial, Silence, Replay, Haunt, Crawl              choice.Distribution
}

// Stats are counts of what happened in a run.
type Stats struct {
	Events, Messages, Syncs, Applied, Lives, Reads, LeaseReads, Updates, Unknown, Elections uint64
	Snapshots                                                                               uint64 // installed
	Overlaps                                                                                uint64 // events after which two would serve, or one an old state: only with Options.Drift
}

// Add adds another run's counts.
func (s *Stats) Add(o Stats) {
	s.Events += o.Events
	s.Messages += o.Messages
	s.Syncs += o.Syncs
	s.Applied += o.Applied
	s.Lives += o.Lives
	s.Reads += o.Reads
	s.LeaseReads += o.LeaseReads
	s.Updates += o.Updates
	s.Unknown += o.Unknown
	s.Elections += o.Elections
	s.Snapshots += o.Snapshots
	s.Overlaps += o.Overlaps
}

// maxEvents bounds a run without a higher Limit: what needs more is a storm (liveness).
const maxEvents = 3_000_000

// StartAll starts a process on every node.
func (w *World) StartAll() {
	for _, n := range w.Nodes {
		w.Push(Event{At: w.Now, Kind: EvStart, Node: uint8(n.Seat)})
	}
}

// Trace lets the run print one readable line per event.
func (w *World) Trace(out io.Writer) { w.out = out }

// Run lets events happen until the run is over, and judges it.
func (w *World) Run() Result {
	w.RunUntil(Never)
	if w.Failure == nil || w.ContinueOnFailure {
		if !w.SkipHistoryCheck {
			w.History.check()
		}
		w.Report(w.Truth.submissions.Check(w.Truth.Ghost.Order()))
		w.Report(w.Truth.orders.Check(w.Truth.Ghost.Order()))
		w.Checks.Ended()
	}
	return w.result()
}

// RunUntil lets events happen up to true time t; a failed check or the end of
// the run stops it earlier. A bug that panics is a failure of the run like any
// other: the simulated process has ended.
func (w *World) RunUntil(t int64) {
	defer func() {
		if p := recover(); p != nil {
			if w.Failure == nil { // later ones may be the checks' own, which have seen what can't be
				w.Fail("no-panic", "%v\n%s", p, debug.Stack()) // the stack is for people: no decision rests on it
			}
			w.Done = true
		}
	}()
	w.loop(t)
}

func (w *World) loop(t int64) {
	for !w.over() {
		at, ok := w.Next()
		if !ok || at > t {
			w.Now = max(w.Now, min(t, Never-1))
			return
		}
		e, _ := w.Pop()
		w.Now = e.At
		w.Stats.Events++
		if w.Stats.Events > max(maxEvents, w.Limit) {
			w.failAndEnd("liveness", "the cluster makes a storm: %d events by now, more than any run needs", w.Stats.Events)
			return
		}
		w.hashEvent(&e)
		w.Handle(&e)
		w.Checks.AfterEvent()
		if w.Listener != nil {
			w.Listener.AfterEvent()
		}
	}
}

// Handle lets one event happen. What belongs to a node waits while the node is
// paused and is void in another process.
func (w *World) Handle(e *Event) {
	switch e.Kind {
	case EvStart:
		w.Nodes[e.Node].Start()
	case EvDeliver:
		w.Net.Arrive(e.Packet)
	case evIteration, evWake, evJob, evResult, EvRequest, evDie:
		w.Nodes[e.Node].handle(e)
	case evFaultSlot:
		w.Nemesis.slot(e.N)
	case evFault:
		w.Nemesis.InjectSlotFault(config.Fault(e.Node), e.N)
	case evEndCut:
		w.EndCut(e.cut)
	case evRate:
		w.Nodes[e.Node].changeRate(e.N)
	case evClient:
		w.Clients[e.Node].issue()
	case EvResponse:
		e.Req.Client.handleResponse(e.Req)
	case evClientTimeout:
		e.Req.Client.timedOut(e.Req)
	case evResume:
		w.Nodes[e.Node].Resume()
	case EvHeal:
		w.healPermanently()
	case evProbe:
		w.Live.Probe()
	case EvScript:
		e.Run()
	default:
		panic("sim: event of kind " + e.Kind.String())
	}
}

// Choose makes one random choice; 0 is the default.
func (w *World) Choose(id choice.Identity, kindOf choice.DecisionKind, odds choice.Odds) int {
	id.Kind = kindOf
	return w.Rec.Choose(id, odds, w.Now)
}

// Result is the outcome of a run.
type Result struct {
	Seed      uint64
	Options   config.Options
	Failure   *Failure // nil: nothing found
	Also      []Failure
	Hash      uint64 // over all events in order
	Stats     Stats
	Faults    config.FaultCounts
	Marks     MarkCounts
	Virtual   int64 // ns of true time that passed
	Decisions []choice.Decision
}

func (w *World) result() Result {
	for _, n := range w.Nodes {
		w.Stats.Lives += uint64(n.Life)
		w.Counts[config.FaultFilled] += uint64(n.Disk.Counters().Full)
	}
	w.Coverage.finish()
	return Result{Seed: w.Seed, Options: w.Opts, Failure: w.Failure, Also: w.also, Hash: w.Hash, Stats: w.Stats, Faults: w.Counts, Marks: w.Coverage.counts,
		Virtual: w.Now, Decisions: w.Rec.Log}
}

// Fired reports whether a check found something.
func (r Result) Fired(check string) bool {
	return r.Failure != nil && (r.Failure.Check == check || slices.ContainsFunc(r.Also, func(f Failure) bool { return f.Check == check }))
}
