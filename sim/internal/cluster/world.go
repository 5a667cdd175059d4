package cluster

import (
	"io"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
)

// World is one simulated cluster together with its environment: nodes, disks, network links,
// clocks, clients and faults. It runs on a single goroutine and is fully determined by its
// options and its choice.Decider.
type World struct {
	Opts config.Options
	Seed uint64
	Now  int64 // simulated time, in nanoseconds since the start of the run
	Rec  choice.Recorder
	Queue
	Net         *simnet.Network
	Nodes       []*Node
	Clients     []*Client
	connCount   uint32 // pipelined connections opened so far
	Nemesis     Nemesis
	Disaster    Disaster
	Stranger    *Stranger // the process outside the cluster that is running, or nil
	WallClocks  WallClocks
	Bulk        *Bulk
	Destination *Destination
	Truth       *Truth   // the branch to which the cluster must converge
	Truths      []*Truth // all branches, oldest first
	Checks      Observer // runs the checks
	History     History
	Exceptions  exception.Uses // violations that the checks have waived
	Live        Liveness       // directs the run once faults have stopped
	Budget      LossBudget
	Coverage    coverage
	Durations   Durations
	Recoveries  []int // see Result
	aim         aim

	faults            *Faults
	Script            script
	Director          Director // nil unless the run has handwritten steps
	StepRequests      int      // upper bound on the requests that the Director has in flight
	StepClockError    int      // largest error that the Director gives to a clock's rate, in parts per million
	extraLeases       int      // lease periods by which the Director has prolonged fault injection
	inReadPause       bool     // a node is paused in the middle of a read
	Counts            config.FaultCounts
	Stats             Stats
	SentKinds         [len(oracle.MessageNames)]bool // whether a node has sent a message, by core.MessageKind
	Healed            bool
	InQuietPeriod     bool          // faults have stopped only temporarily
	KeepRunning       bool          // skip the final shutdown, so that a scenario can inspect the nodes
	permanentCuts     []*simnet.Cut // partitions that isolate the permanently faulty nodes
	exclusionDraws    uint32        // number of random draws made to select permanently faulty nodes
	lostSite          lostSite      // datacentre that stays isolated while the cluster must recover
	siteLossDraws     uint32        // number of random draws made to select a lost datacentre
	Done              bool
	Failure           *Failure  // first failure, or nil
	also              []Failure // later failures of other checks (see ContinueAfterFailure)
	failedAt          uint64    // event count at the first failure
	ContinueOnFailure bool
	Muted             bool   // ignore the violations passed to Report
	Limit             uint64 // maximum number of events, or 0 for no limit
	SkipHistoryCheck  bool   // skip the linearizability check
	// Ignores, if not nil, is called for each violation, and reports whether that violation does not count.
	Ignores      func(check string) bool
	FirstIgnored string // check of the first violation that did not count, or ""
	Replay       bool   // do not sample the invariants of the proof or the second flush

	// divergedManifests identifies the snapshots of diverged stores.
	divergedManifests []string

	// unapplied holds the reason for each decision that had no effect. It is never iterated.
	unapplied    map[choice.Identity]string
	cause        choice.Identity // decision whose slot fault is being injected
	misreadCause choice.Identity // decision that has armed the latest misread

	// branchOfDisk holds the branch to which each disk belonged when its node last sent a message. It is
	// nil while there is only one branch.
	branchOfDisk map[core.Incarnation]*Truth

	Hash     uint64
	out      io.Writer // receives the text trace, may be nil
	Listener Listener  // may be nil
}

// Durations holds the probability distributions from which a World draws delays and durations.
type Durations struct {
	Sync, Stall, Quick, Turn, Fault, Down, Rate, Think choice.Distribution
	Redial, Silence, Replay, StaleResponse, SlowJob    choice.Distribution
}

// Stats holds the counters of a run.
type Stats struct {
	Events, Messages, Syncs, Applied, ProcessStarts, Reads, LeaseReads, Updates, Unknown, Elections uint64
	Snapshots                                                                                       uint64 // snapshots installed
	Discards                                                                                        uint64 // stores deleted for lack of space

	// Searches counts the searches for a linearization, and Undecided those that have exceeded their limit.
	Searches, Undecided uint64
}

// Add adds the counters of another run to s.
func (s *Stats) Add(o Stats) {
	s.Events += o.Events
	s.Messages += o.Messages
	s.Syncs += o.Syncs
	s.Applied += o.Applied
	s.ProcessStarts += o.ProcessStarts
	s.Reads += o.Reads
	s.LeaseReads += o.LeaseReads
	s.Updates += o.Updates
	s.Unknown += o.Unknown
	s.Elections += o.Elections
	s.Snapshots += o.Snapshots
	s.Discards += o.Discards
	s.Searches += o.Searches
	s.Undecided += o.Undecided
}

// maxEvents is the number of events after which a run fails the liveness check, because the cluster
// is assumed to be in a livelock. A higher World.Limit overrides it.
// A run of more than 120 lease periods may have maxEventsPerLease for each of them.
const (
	maxEvents         = 3_000_000
	maxEventsPerLease = maxEvents / 120
)

// CountSearch counts a search for a linearization that has ended with the given verdict.
func (s *Stats) CountSearch(v model.Verdict) {
	s.Searches++
	if v == model.Undecided {
		s.Undecided++
	}
}

// StartAll schedules the start of a process on every node.
func (w *World) StartAll() {
	for _, n := range w.Nodes {
		w.Push(Event{At: w.Now, Kind: EvStart, Node: uint8(n.Seat)})
	}
}

// Trace makes the run write a human-readable trace to out, one line per event.
func (w *World) Trace(out io.Writer) { w.out = out }

// Run processes events until the run ends, performs the end-of-run checks, and returns the result.
func (w *World) Run() Result {
	w.RunUntil(Never)
	if w.Failure == nil || w.ContinueOnFailure {
		if !w.SkipHistoryCheck {
			w.History.addInFlight()
		}
		w.Checks.Ended()
	}
	return w.result()
}

// RunUntil processes events up to simulated time t. It returns earlier if a check fails or the run
// ends. A panic in the simulated code is recovered and recorded as a failure of the no-panic check.
func (w *World) RunUntil(t int64) {
	defer func() {
		if p := recover(); p != nil {
			// Report only a panic that is the first failure. After another failure, the checks
			// themselves may panic on the inconsistent state.
			if w.Failure == nil {
				// The stack trace is only for diagnosis and does not influence any decision.
				_, frames, _ := strings.Cut(string(debug.Stack()), "\npanic(") // omits the frames of this handler
				w.Fail("no-panic", "%v\npanic(%s", p, frames)
			}
			w.Done = true
		}
	}()
	w.loop(t)
}

func (w *World) loop(t int64) {
	var e Event // escapes to the heap, and is therefore shared by all iterations
	for !w.over() {
		at, ok := w.Next()
		if !ok || at > t {
			w.Now = max(w.Now, min(t, Never-1))
			return
		}
		e, _ = w.Pop()
		w.Now = e.At
		w.Stats.Events++
		if w.Stats.Events > max(maxEvents, maxEventsPerLease*uint64(w.faultLeases()), w.Limit) {
			w.FailAndEnd("liveness", "event storm: the run has reached %d events, more than any healthy run needs",
				w.Stats.Events)
			return
		}
		w.hashEvent(&e)
		w.Handle(&e)
		w.Checks.AfterEvent()
		if w.Director != nil {
			w.Director.AfterEvent()
		}
		if w.Listener != nil {
			w.Listener.AfterEvent()
		}
	}
}

// Handle processes one event. An event for a node's process is deferred while that process is
// paused, and is discarded if the node has restarted since the event was scheduled.
func (w *World) Handle(e *Event) {
	switch e.Kind {
	case EvStart:
		w.Nodes[e.Node].Start()
	case EvDeliver:
		w.Net.Arrive(e.Packet)
	case evIteration, evWake, evJob, evResult, EvRequest, evDie:
		w.aim.active = w.Nodes[e.Node]
		w.Nodes[e.Node].handle(e)
		w.aim.active = nil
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
		panic("sim: unexpected event kind " + e.Kind.String())
	}
}

// Choose makes and records one random decision. A result of 0 selects the default, which for a
// fault means that it is not injected.
func (w *World) Choose(id choice.Identity, kindOf choice.DecisionKind, odds choice.Odds) int {
	id.Kind = kindOf
	return w.Rec.Choose(id, odds, w.Now)
}

// Result is the outcome of a run.
type Result struct {
	Seed         uint64
	Options      config.Options
	Failure      *Failure // nil if all checks passed
	Also         []Failure
	FirstIgnored string // first ignored check that was violated, or ""
	Hash         uint64 // hash of all events, in order
	// Disks is a digest of the files on all nodes at the end of the run. It is not part of Hash,
	// because compressed bytes differ between architectures.
	Disks     uint64
	Stats     Stats
	Faults    config.FaultCounts
	Marks     MarkCounts
	Virtual   int64 // simulated duration of the run, in nanoseconds
	Decisions []choice.Decision
	// Unapplied holds the reason for each of the Decisions that had no effect. It may have other keys too.
	Unapplied map[choice.Identity]string
	// Director holds the outcomes of the handwritten steps, or is nil if the run had none.
	Director Director `json:"-"`

	Exceptions exception.Uses // violations that the checks have waived
	// Recoveries holds the time from the end of the faults until each recovery, rounded up to quarters of a lease period.
	Recoveries []int
	// Combinations lists the distinct values of replica.Replica.Unusual with several bits that a node has had.
	Combinations []uint64
}

func (w *World) result() Result {
	var disks uint64
	for _, n := range w.Nodes {
		disks = choice.Mix(disks ^ uint64(n.Disk.Digest()))
		w.Stats.ProcessStarts += uint64(n.Life)
		w.Counts[config.FaultFilled] += uint64(n.Disk.Counters().Full)
	}
	w.Coverage.finish()
	return Result{Seed: w.Seed, Options: w.Opts, Failure: w.Failure, Also: w.also, Hash: w.Hash, Disks: disks,
		Stats: w.Stats, Faults: w.Counts, Marks: w.Coverage.counts, Virtual: w.Now, Decisions: w.Rec.Log,
		Unapplied: w.unapplied, Director: w.Director, Exceptions: w.Exceptions, FirstIgnored: w.FirstIgnored,
		Recoveries: w.Recoveries, Combinations: w.aim.combinations}
}

// Fired reports whether the named check failed during the run.
func (r Result) Fired(check string) bool {
	return r.Failure != nil && (r.Failure.Check == check || slices.ContainsFunc(r.Also, func(f Failure) bool { return f.Check == check }))
}
