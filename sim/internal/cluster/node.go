package cluster

import (
	"errors"
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/rules"
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// Node is one simulated machine: a disk and a clock that outlive processes, and
// at most one process; its number is its life.
type Node struct {
	W    *World
	Seat core.Seat
	simnet.Process
	timingState
	diskFaultState
	divergenceState
	diskChangeState
	imageCheckState
	processCheckState
	functions
	Disk               *simdisk.Mem
	Clk                Clock
	Ledger             *oracle.Ledger
	Tap                *tap
	Deaths             uint32
	rates              uint32 // pieces of the clock so far
	Excluded           bool   // out of reach in the liveness phase
	StaysDown          bool   // and down
	Off                bool   // no member any more, and switched off
	closing            bool   // a clean stop has come to its end: close when no job is out
	injectedCrashes    uint32 // of its processes inside an operation
	iterations         uint32
	upgraded           bool // it gets no older build any more
	Replica            *replica.Replica
	Machine            *machine
	cache              *tree.Cache
	Inbox              []Input
	Deferred           []Input // what it is to take in once it has looked at its clock
	spareInbox         []Input // by the newest turn: memory for the next inbox
	IterationScheduled bool    // a turn is scheduled
	timer              uint32  // generation of the timer
	timerAt            int64
	Jobs               []*RunningJob
	renames            uint32 // of files
	JobN               [replica.JobKinds]uint32
	Reads              uint32
	Waiting            []*Request    // requests that the process owes an answer
	IsMaster           bool          // it is a master
	MasterUntil        int64         // when it last ceased to be one
	running            *RunningJob   // the job that runs, or ran last
	openedCheckpoint   core.Instance // of the newest checkpoint at its start
	skippedMeta        []byte        // the meta page of one that its start passed over: its pages are free
	Installed          bool          // a snapshot, since the log's last sync
	pendingResults     int           // results of jobs that are on their way
	conns              []*Conn       // that have reached this process
	connUpdates        []*Request    // updates that came on them, for the next turn
	ClockFn            func() core.Time
}

// inputKind says what waits in an inbox.
type inputKind uint8

const (
	InMessage inputKind = iota
	inUpdate
	InRead
	inFinish
	inAdmin
	inTimer
	inLocal
	inCall
)

// Input is what waits for the next turn of a process.
type Input struct {
	Kind inputKind
	Env  core.Envelope
	Req  *Request
	job  *RunningJob
	call func(*replica.Replica, core.Time)
}

// NewNode makes a machine that has never run.
func NewNode(w *World, seat core.Seat) *Node {
	n := &Node{W: w, Seat: seat, Disk: w.newDisk(), Process: simnet.Process{MaxVersion: core.Version}, Ledger: oracle.NewLedger(seat), imageCheckState: imageCheckState{NextRecoveryCheck: RecoveryEvery}, running: new(RunningJob)}
	n.ClockFn = func() core.Time { return n.Clk.At(w.Now) }
	return n
}

// Id is the number by which events name the node.
func (n *Node) Id() uint8 { return uint8(n.Seat) }

// LogDir is where a node keeps its TLog.
const LogDir = "tlog"

// Config is what the node's process is told.
func (n *Node) Config() replica.Config {
	w := n.W
	dice := choice.NamedStream(w.Seed, "process/"+config.NodeName(n.Seat))
	dice.State += uint64(n.Life) * choice.Golden * 1_000_003
	cfg := replica.Config{
		Core: core.Config{ClusterID: oracle.ClusterID, Self: n.Seat, LeasePeriod: n.Period(),
			Alpha: core.DefaultAlpha, Seed: dice.Next(), MaxVersion: n.MaxVersion},
		Dir:   LogDir,
		Rand:  dice.Fill,
		Trace: n.traced,
	}
	cfg.Core.ProcessID = cfg.Core.Seed
	w.Opts.ApplyRoles(&cfg.Core)
	n.applyConfigFile(&cfg.Core)
	w.Opts.ApplyStorage(&cfg)
	if w.Script.Config != nil {
		w.Script.Config(n, &cfg)
	}
	return cfg
}

// Start begins a new process. It may die inside, after any disk operation.
func (n *Node) Start() {
	w := n.W
	if n.Up || n.StaysDown || n.Off {
		return
	}
	n.Life++
	n.LogMaintenanceJobs = 0
	n.dirtySince = 0
	// A clock means nothing to another process: let it start anywhere.
	n.Clk = Clock{Base: core.Time(choice.StreamKey(w.Seed, "clock") * uint64(n.Life+7*uint32(n.Seat)) >> 20), Since: w.Now, Ppm: n.Clk.Ppm}
	n.Disk.FailAfter(-1)
	ops := n.openCrash()
	if ops > 0 {
		n.failAfter(ops - 1)
	}
	if w.Script.Starts != nil {
		w.Script.Starts(n)
	}
	n.drawVersion()
	n.updateConfigFile()
	w.Line(trace.Process, n.Id(), "start, life %d, speaks %d", n.Life, n.MaxVersion)
	r, err := n.open()
	if errors.Is(err, disk.ErrCrashed) {
		w.Counts[config.FaultOpenCrash]++
		n.Up = true
		n.die("inside its start")
		return
	}
	if n.upgradeIfTooOld(err) {
		return
	}
	if err != nil {
		n.Stopped(fmt.Errorf("at its start: %w", err))
		return
	}
	if ops > 0 {
		n.Disk.FailAfter(-1)
	}
	if w.Nemesis.Swapped().Has(n.Seat) {
		w.Fail("answer-in-time", "n%d started on another node's disk, and should refuse it", n.Seat)
	}
	n.Replica = r
	n.Up = true
	n.LateSyncError = false
	n.MayStop = n.MayStop && (len(n.Disk.Stale()) > 0 || n.Disk.SyncErrorPending())
	w.Checks.Restarted(n)
	n.Unopened = false
	w.Coverage.started(n)
	w.Checks.Started(n)
	if w.Script.Started != nil {
		w.Script.Started(n)
	}
	n.Enqueue(Input{Kind: inTimer})
	if n.rates == 0 {
		n.rates = 1
		w.Push(Event{At: w.Now, Kind: evRate, Node: n.Id(), N: n.rates})
	}
}

// open recovers store and log.
func (n *Node) open() (*replica.Replica, error) {
	n.misread(choice.Identity{A: n.Id(), B: uint8(replica.JobKinds), N: n.Life})
	defer n.endMisread()
	d := n.tap()
	m, err := n.openStore(d)
	if err != nil {
		return nil, err
	}
	n.Machine = m
	n.openedCheckpoint, _ = m.Checkpoints()
	n.Ledger.InStore = max(n.Ledger.InStore, n.openedCheckpoint)
	n.recordSkippedMeta(d)
	return replica.Open(n.Config(), d, m, n.Clk.At(n.W.Now))
}

// openCrash decides whether this start dies inside: 1 + after how many operations.
func (n *Node) openCrash() int {
	w := n.W
	if w.Healed {
		return 0
	}
	return w.Choose(choice.Identity{A: n.Id(), N: n.Life}, choice.DecideOpenCrash, choice.Odds{PPM: w.Opts.OpenCrash, Outcomes: 24})
}

// maybeCrashAfterRename decides whether the process ends with a file in its new place, whose name
// isn't durable yet. So much rests on names that one in a few dozen ends, drawn by the
// number of operations alone, met this moment too rarely.
func (n *Node) maybeCrashAfterRename() {
	w := n.W
	ppm := min(4*n.W.Opts.JobCrash, choice.Million)
	if !n.Up {
		ppm = n.W.Opts.OpenCrash / 4 // it starts
	}
	n.renames++
	if !w.Healed && w.Choose(choice.Identity{A: n.Id(), N: n.renames}, choice.DecideRenameCrash, choice.Odds{PPM: ppm, Outcomes: 1}) != 0 {
		n.Disk.FailAfter(0)
	}
}

// Enqueue puts an input into the inbox and makes sure that a turn takes it.
func (n *Node) Enqueue(in Input) {
	n.Inbox = append(n.Inbox, in)
	n.scheduleIteration()
}

// Call has the next turn of the process run f, for clients that are not the world's own.
func (n *Node) Call(f func(*replica.Replica, core.Time)) { n.Enqueue(Input{Kind: inCall, call: f}) }

// scheduleIteration makes sure that there is a turn.
func (n *Node) scheduleIteration() {
	if n.IterationScheduled {
		return
	}
	n.IterationScheduled = true
	n.iterations++
	w := n.W
	c := w.Choose(choice.Identity{A: n.Id(), N: n.iterations}, choice.DecideLoopDelay, choice.Odds{PPM: 400_000, Outcomes: len(w.Durations.Turn) - 1})
	w.Push(Event{At: w.Now + w.Durations.Turn[c] + n.iterationDelay(), Kind: evIteration, Node: n.Id(), Life: n.Life})
}

// handle lets an event of this node's process happen.
func (n *Node) handle(e *Event) {
	w := n.W
	if e.Kind == EvRequest {
		n.request(e)
		return
	}
	if !n.Up || e.Life != n.Life {
		return
	}
	if n.PausedUntil > w.Now && e.Kind != evDie {
		n.held = append(n.held, *e)
		return
	}
	switch e.Kind {
	case evIteration:
		n.iterate()
	case evWake:
		if e.N == n.timer && !n.IterationScheduled {
			n.Enqueue(Input{Kind: inTimer})
		}
	case evJob:
		n.completeJob(e.job)
	case evResult:
		n.pendingResults--
		n.Enqueue(Input{Kind: inFinish, job: e.job})
	case evDie:
		n.die("a fault")
	default:
		panic("sim: not an event of a node: " + e.Kind.String())
	}
}

// Pause stops the process: nothing of it runs until then, and its clock goes on.
func (n *Node) Pause(until int64) {
	if !n.Up || until <= n.PausedUntil {
		return
	}
	n.PausedUntil = until
	n.W.Coverage.paused(n)
	n.W.Line(trace.Process, n.Id(), "stops until %s", FormatTime(until))
	n.W.Push(Event{At: until, Kind: evResume, Node: n.Id()})
}

// Resume lets everything that happened meanwhile reach the process, in order.
func (n *Node) Resume() {
	if n.PausedUntil > n.W.Now {
		return // another pause has begun
	}
	n.ResumedAt = n.W.Now
	n.ResumeClock()
	n.restampFetches()
	n.W.Coverage.resumed(n)
	held := n.held
	n.held = nil
	for _, readers := range []bool{true, false} { // readers don't wait for the owner's turn
		for _, e := range held {
			if (e.Kind == EvRequest) == readers {
				e.At = n.W.Now
				n.W.Push(e)
			}
		}
	}
	if n.Up && n.Replica != nil {
		n.timersFirst()
	}
}

// turn is the host's loop body: take what is there, flush, carry out in order.
func (n *Node) iterate() {
	w := n.W
	n.IterationScheduled = false
	inputs := n.Inbox
	n.Inbox = n.spareInbox
	n.spareInbox = nil
	for i := range inputs {
		n.handleInput(&inputs[i])
		w.Checks.AfterEvent() // readers may look at any time
	}
	n.submitConnUpdates()
	now := n.Clk.At(w.Now)
	out := n.Replica.Flush(now)
	w.Report(oracle.CheckRepeats(out.Send, len(inputs)))
	clear(inputs)
	n.spareInbox = inputs[:0]
	if !n.emit(now, out) {
		return
	}
	n.checkNoWorkLeft(now, out)
	n.pauseAfterIteration()
	n.closeWhenIdle()
}

// emit does what a flush says, as a host does; false if the process ends.
func (n *Node) emit(now core.Time, out *replica.Output) bool {
	w := n.W
	if out.Fatal != nil {
		w.Report(rules.CheckNoWritesAfterFatal(n.Seat, out.Jobs))
		n.Stopped(out.Fatal)
		return false
	}
	w.Report(n.CheckSnapshotRequests(now, out))
	n.observeVersion(out.Version, out.Since)
	for i := range out.Send {
		w.Checks.Sent(&out.Send[i])
		w.Nemesis.ObserveSend(n, out.Send[i].Msg)
		w.Stats.Messages++
		w.Net.Send(&out.Send[i])
	}
	w.Net.Flush(n.Id())
	for _, j := range out.Jobs {
		n.scheduleJob(j)
	}
	for i := range out.Responses {
		n.HandleResponse(&out.Responses[i])
	}
	n.setTimer(out.Wake)
	return true
}

// pauseAfterIteration stops the process with its messages just out and the answers still
// to come: to it they will seem to take that long.
func (n *Node) pauseAfterIteration() {
	w := n.W
	c := w.Choose(choice.Identity{A: n.Id(), N: n.iterations}, choice.DecideLoopPause, choice.Odds{PPM: w.Opts.LoopPause, Outcomes: len(w.Durations.Fault) - 1})
	if c > 0 && !w.Healed {
		w.Counts[config.FaultLoopPause]++
		n.Pause(w.Now + w.Durations.Fault[c])
	}
}

// Period returns the lease period in the node's configuration file.
func (n *Node) Period() time.Duration { return n.W.Opts.PeriodOf(n.Seat) }

// take hands one input over, with a clock sample that was taken after it.
func (n *Node) handleInput(in *Input) {
	now := n.Clk.At(n.W.Now)
	switch in.Kind {
	case InMessage:
		n.deliver(now, in.Env)
	case inUpdate:
		n.submit(in.Req)
	case InRead:
		n.Replica.Read(in.Req)
	case inLocal:
		n.Replica.ReadLocal(in.Req)
	case inFinish:
		if k := in.job.Job.Kind; n.IsMaster && (k == replica.JobApply || k == replica.JobCheckpoint) {
			n.storeResultAt = n.W.Now
		}
		n.Replica.Finish(now, in.job.Job)
		if in.job.Job.Kind == replica.JobRead && !n.Damaged && !n.Diverged { // it may have found that the log lacks something
			n.W.Report(rules.CheckSnapshotNeeded(n.Seat, n.Replica.Status(now)))
		}
	case inAdmin:
		in.Req.Admin(n.Replica, now, in.Req)
	case inCall:
		in.call(n.Replica, now)
	case inTimer:
	default:
		panic("sim: unknown input")
	}
}

// setTimer schedules the next flush. A wake that is due already comes a
// microsecond later: time passes between two turns of any process.
func (n *Node) setTimer(wake core.Time) {
	if wake == core.Never {
		n.timer++
		n.timerAt = Never
		return
	}
	at := max(n.Clk.When(wake), n.W.Now+1000)
	n.spins++
	if at > n.W.Now+1000 {
		n.spins = 0
	}
	n.W.Report(rules.CheckSpins(n.Seat, n.spins))
	if at == n.timerAt {
		return
	}
	n.timer++
	n.timerAt = at
	n.W.Push(Event{At: at, Kind: evWake, Node: n.Id(), Life: n.Life, N: n.timer})
}

// changeRate begins the next piece of the clock.
func (n *Node) changeRate(piece uint32) {
	w := n.W
	id := choice.Identity{A: n.Id(), N: piece}
	rate := int64(w.Opts.ClockError)
	// The order is from the smallest to the largest; an adversary ignores the draw.
	ppm := [...]int64{0, -rate, rate, -rate / 2, rate / 2, rate / 3}[w.Choose(id, choice.DecideClockRate, choice.Always(5))]
	if w.Opts.AdverseClocks && ppm != 0 {
		ppm = rate
		if w.Truth.Leases.Holder == n.Seat {
			ppm = -rate
		}
	}
	if w.Opts.Drift && w.Healed {
		return
	}
	if ppm != n.Clk.Ppm {
		w.Counts[config.FaultClockRate]++
		w.Line(trace.Clock, n.Id(), "clock errs by %d ppm", ppm)
		n.SetRate(ppm)
	}
	if w.Opts.ClockError == 0 {
		return
	}
	n.rates = piece + 1
	w.Push(Event{At: w.Now + w.Durations.Rate[w.Choose(id, choice.DecideClockRateDuration, w.Durations.Rate.Odds())], Kind: evRate, Node: n.Id(), N: n.rates})
}

// moveTimer lets the process look again: its clock now reaches the wake at another
// true time, and a flush too early does no harm.
func (n *Node) moveTimer() {
	if n.Up && !n.IterationScheduled {
		n.Enqueue(Input{Kind: inTimer})
	}
}
