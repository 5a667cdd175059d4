package cluster

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// Node is one simulated machine. It has a disk and a clock, which survive restarts, and runs at
// most one process at a time. The state of the checks on a node is in package check.
type Node struct {
	W              *World
	Seat           core.Seat // index in World.Nodes
	simnet.Process           // whether a process is running, and how many have been started

	// The hardware and the ground truth about it.
	Disk    *simdisk.Mem     // survives restarts until a fault or an operator replaces it
	Tap     *tap             // the latest process's view of Disk, which records its log writes
	Ledger  *oracle.Ledger   // durable contents of the log on Disk
	Truth   *Truth           // the branch to which Disk belongs
	Clk     Clock            // monotonic clock, whose base differs for each process
	ClockFn func() core.Time // reads Clk at the current simulated time
	cache   *tree.Cache      // page cache of the store, which all processes reuse

	// A node does not start while StaysDown, Off, absent or HeldDown is set.
	Excluded  bool // stays faulty while the rest of the cluster must recover
	StaysDown bool // stays down while the rest of the cluster must recover
	Off       bool // removed from the cluster and powered off
	absent    bool // kept down by a disaster
	HeldDown  int  // number of handwritten steps that keep the node down

	processState
	nodeCounters

	// Each of these groups holds the state of one family of faults.
	timingState
	diskFaultState
	divergenceState
	diskChangeState
	machineState
	startupState
	binaryState
	periodState
}

// inputKind is the type of an Input.
type inputKind uint8

const (
	InMessage inputKind = iota
	InUpdate
	InRead
	InFinish
	inAdmin
	inTimer
	inLocal
	inCall
	inReadAnywhere
	inLeaderQuery
)

// Input is an item in a process's inbox, waiting for the next event loop iteration.
type Input struct {
	Kind inputKind
	Env  core.Envelope                     // set for InMessage
	Req  *Request                          // set for a request from a client or an operator
	Job  *RunningJob                       // set for InFinish
	call func(*replica.Replica, core.Time) // set for inCall
}

// NewNode returns a node with an empty disk and no running process.
func NewNode(w *World, seat core.Seat) *Node {
	n := &Node{W: w, Seat: seat, Disk: w.newDisk(), Ledger: oracle.NewLedger(seat)}
	n.MaxVersion = core.Version
	n.LastJob = new(RunningJob)
	n.ClockFn = func() core.Time { return n.Clk.At(w.Now) }
	return n
}

// Id returns the node's index, as used in Event.Node.
func (n *Node) Id() uint8 { return uint8(n.Seat) }

// LogDir is the directory that holds a node's TLog.
const LogDir = "tlog"

// Config returns the replica configuration for the node's current process.
func (n *Node) Config() replica.Config {
	w := n.W
	random := choice.NamedStream(w.Seed, "process/"+config.NodeName(n.Seat))
	random.State += uint64(n.Life) * choice.Golden * 1_000_003
	cfg := replica.Config{
		Core: core.Config{ClusterID: oracle.ClusterID, Self: n.Seat, LeasePeriod: n.Period(),
			Seed: random.Next(), MaxVersion: n.MaxVersion, HeldVersion: n.heldVersion},
		Dir:   LogDir,
		Rand:  random.Fill,
		Trace: n.traced,
		Rare:  n.rareHook(),
	}
	cfg.Core.ProcessID = cfg.Core.Seed
	cfg.RecentReopens = n.recentReopens
	cfg.MaxDataBytes = w.Opts.SizeLimitOf(n.Seat)
	w.Opts.ApplyRoles(&cfg.Core)
	n.applyConfigFile(&cfg.Core)
	w.Opts.ApplyStorage(&cfg)
	if w.Script.Config != nil {
		w.Script.Config(n, &cfg)
	}
	return cfg
}

// rareHook returns a new hook for the node's current process. It takes no rare path once the faults have ended,
// because some paths, such as a step-down, interrupt the service.
func (n *Node) rareHook() rare.Hook {
	w := n.W
	return w.Opts.Rare.Hook(w.Seed, fmt.Sprint(n.Seat, "/", n.Life), func(site rare.Site) bool {
		permitted := !w.Healed || !rare.Sites[site].IsPath() && !slices.Contains(rare.Throttles, site)
		w.Coverage.HitIf(permitted, firstRareMark+Mark(site))
		return permitted
	})
}

// Start starts a new process on the node, unless one is running or the node must stay down. An
// injected crash may interrupt the startup after any disk operation.
func (n *Node) Start() {
	w := n.W
	if n.Up || n.StaysDown || n.Off || n.absent || n.HeldDown > 0 {
		return
	}
	if !n.mayStart() {
		return
	}
	n.Life++
	// Monotonic clock readings are not comparable between processes, so start at an arbitrary
	// value.
	n.Clk = Clock{Base: core.Time(choice.StreamKey(w.Seed, "clock") * uint64(n.Life+7*uint32(n.Seat)) >> 20), Since: w.Now, Ppm: n.Clk.Ppm}
	n.Disk.FailAfter(-1)
	if err := n.completeSetAside(); err != nil {
		n.Stopped(fmt.Errorf("during startup: %w", err))
		return
	}
	ops := n.openCrash()
	if ops > 0 {
		n.failAfter(ops - 1)
	}
	if w.Script.Starts != nil {
		w.Script.Starts(n)
	}
	n.drawVersion()
	n.drawPeriod()
	w.Line(trace.Process, n.Id(), "starts: process %d, protocol version %d", n.Life, n.MaxVersion)
	r, err := n.open()
	n.recentReopens = 0
	if errors.Is(err, disk.ErrCrashed) {
		w.Counts[config.FaultOpenCrash]++
		n.Up = true
		n.die("during startup")
		return
	}
	if n.upgradeIfTooOld(err) {
		return
	}
	if err != nil {
		n.Stopped(fmt.Errorf("during startup: %w", err))
		return
	}
	if ops > 0 {
		w.noEffect(choice.Identity{A: n.Id(), N: n.Life}, choice.DecideOpenCrash, "the start has fewer disk operations")
		n.Disk.FailAfter(-1)
	}
	n.Replica = r
	n.Up = true
	n.LateSyncError = false
	n.MayStop = n.MayStop && (len(n.Disk.Stale()) > 0 || n.Disk.SyncErrorPending())
	n.joinAtStart()
	n.RecheckDivergence()
	n.Storeless = false
	w.Checks.Started(n)
	n.Unopened = false
	w.Coverage.started(n)
	if w.Script.Started != nil {
		w.Script.Started(n)
	}
	n.Enqueue(Input{Kind: inTimer})
	if n.rates == 0 {
		n.rates = 1
		w.Push(Event{At: w.Now, Kind: evRate, Node: n.Id(), N: n.rates})
	}
}

// open recovers the store and the log from the node's disk.
func (n *Node) open() (*replica.Replica, error) {
	n.misread(choice.Identity{A: n.Id(), B: uint8(replica.JobKinds), N: n.Life})
	defer n.endMisread()
	d := n.tap()
	m, err := n.openStore(d)
	if err != nil {
		return nil, err
	}
	n.Machine = m
	n.OpenedCheckpoint, _ = m.Checkpoints()
	n.Ledger.InStore = max(n.Ledger.InStore, n.OpenedCheckpoint)
	n.recordSkippedMeta(d)
	cfg := n.Config()
	n.W.applyDecision(&cfg.Core, n.decision)
	cfg.Archiver = n.newArchiver()
	return replica.Open(cfg, d, m, n.Clk.At(n.W.Now))
}

// openCrash decides whether the process crashes during startup. It returns the position, counting
// from 1, of the disk operation before which the process crashes, or 0 for no crash.
func (n *Node) openCrash() int {
	w := n.W
	if w.Healed {
		return 0
	}
	return w.Choose(choice.Identity{A: n.Id(), N: n.Life}, choice.DecideOpenCrash, choice.Odds{PPM: w.Opts.OpenCrash, Outcomes: 24})
}

// maybeCrashAfterRename may crash the process after it has renamed a file and before the rename is
// durable. Recovery depends heavily on file names, and crashes after a random number of disk
// operations hit this window too rarely.
func (n *Node) maybeCrashAfterRename() {
	w := n.W
	ppm := min(4*n.W.Opts.JobCrash, choice.Million)
	if !n.Up {
		ppm = n.W.Opts.OpenCrash / 4 // the process is still starting
	}
	n.renames++
	if !w.Healed && !n.closingFiles && w.Choose(choice.Identity{A: n.Id(), N: n.renames}, choice.DecideRenameCrash, choice.Odds{PPM: ppm, Outcomes: 1}) != 0 {
		n.Disk.FailAfter(0)
	}
}

// Enqueue adds an input to the inbox and schedules an event loop iteration to process it.
func (n *Node) Enqueue(in Input) {
	n.Inbox = append(n.Inbox, in)
	n.scheduleIteration()
}

// Call runs f in the next event loop iteration of the process. It is meant for clients that are
// implemented outside this package.
func (n *Node) Call(f func(*replica.Replica, core.Time)) { n.Enqueue(Input{Kind: inCall, call: f}) }

// scheduleIteration schedules an event loop iteration, unless one is already scheduled.
func (n *Node) scheduleIteration() {
	if n.IterationScheduled {
		return
	}
	n.IterationScheduled = true
	n.iterations++
	w := n.W
	c := w.Choose(choice.Identity{A: n.Id(), N: n.iterations}, choice.DecideLoopDelay, choice.Odds{PPM: 400_000, Outcomes: len(w.Durations.Turn) - 1})
	w.Push(Event{At: w.Now + w.Durations.Turn[c] + n.IterationDelay(), Kind: evIteration, Node: n.Id(), Life: n.Life})
}

// handle processes an event that is addressed to this node's process.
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
		n.PendingResults--
		n.Enqueue(Input{Kind: InFinish, Job: e.job})
	case evDie:
		n.die("injected fault")
	default:
		panic("sim: unexpected event kind for a node: " + e.Kind.String())
	}
}

// Pause suspends the process until the given simulated time, like SIGSTOP. Its clock keeps running.
func (n *Node) Pause(until int64) {
	if !n.Up || until <= n.PausedUntil {
		return
	}
	n.PausedUntil = until
	n.W.Coverage.paused(n)
	n.W.Line(trace.Process, n.Id(), "is paused until %s", FormatTime(until))
	n.W.Push(Event{At: until, Kind: evResume, Node: n.Id()})
}

// Resume continues a paused process and redelivers the events that were held during the pause.
func (n *Node) Resume() {
	if n.PausedUntil > n.W.Now {
		return // the pause has been extended
	}
	n.ResumedAt = n.W.Now
	n.ResumeClock()
	n.W.Coverage.resumed(n)
	held := n.held
	n.held = nil
	for _, readers := range []bool{true, false} { // requests go first, because reads bypass the event loop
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

// iterate runs one event loop iteration. It passes all queued inputs to the replica, flushes the
// replica, and executes the output.
func (n *Node) iterate() {
	w := n.W
	n.IterationScheduled = false
	n.readWallClock()
	n.maybeReceiveForgeries()
	inputs := n.Inbox
	n.Inbox = n.spareInbox
	n.spareInbox = nil
	n.awaitsFlush = true
	for i := range inputs {
		n.handleInput(&inputs[i])
		w.Checks.AfterEvent() // concurrent reads can observe the state between any two inputs
	}
	n.submitConnUpdates()
	now := n.Clk.At(w.Now)
	out := n.Replica.Flush(now)
	n.awaitsFlush = false
	n.noteUnusual()
	w.Checks.Flushed(n, inputs, out)
	clear(inputs)
	n.spareInbox = inputs[:0]
	if !n.emit(out) {
		return
	}
	n.flushAgain(now, out.Wake)
	n.pauseAfterIteration()
	n.closeWhenIdle()
}

// flushAgain flushes the replica a second time at the same instant, without new input, so that the
// checks can see whether the first flush has left work undone. It does nothing if the first flush
// has requested an immediate wake-up, or if inputs are waiting.
func (n *Node) flushAgain(now, wake core.Time) {
	if wake <= now || len(n.Inbox) > 0 || !n.Up {
		return
	}
	if n.Machine.Damage() != nil && n.Replica.Status(now).Repair.Store.Damage == "" {
		return // a reader has found damage since the flush, which is new input
	}
	if n.W.Replay || choice.Mix(uint64(n.iterations))%secondFlushEvery == 0 {
		again := n.Replica.Flush(now)
		n.W.Checks.FlushedAgain(n, wake, again)
		if !n.emit(again) {
			return
		}
	}
	n.W.Checks.Sleeping(n)
}

// One in secondFlushEvery event loop iterations is flushed twice, or all of them in a replay. Sampling does
// not alter a correct run, in which the second flush does nothing.
const secondFlushEvery = 4

// emit executes the output of a flush, as the production host does. It returns false if the process
// exits.
func (n *Node) emit(out *replica.Output) bool {
	w := n.W
	w.Checks.Emitting(n, out)
	if out.Fatal != nil {
		n.Stopped(out.Fatal)
		return false
	}
	n.observeVersion(out.Version, out.Since)
	for i := range out.Send {
		n.noteBranchOfSent(&out.Send[i])
		w.Coverage.sent(&out.Send[i])
		if m, ok := out.Send[i].Msg.(*core.Accept); ok {
			n.Truth.Log.NoteProposals(m)
		}
		w.Checks.Sent(n, &out.Send[i])
		w.Nemesis.ObserveSend(n, out.Send[i].Msg)
		if w.Director != nil {
			w.Director.Sent(&out.Send[i])
		}
		w.Stats.Messages++
		w.SentKinds[out.Send[i].Msg.Kind()] = true
		if !w.Stranger.intercepts(n, &out.Send[i]) {
			w.Net.Send(&out.Send[i])
		}
	}
	w.Net.Flush(n.Id())
	for _, j := range out.Jobs {
		n.scheduleJob(j)
	}
	for i := range out.Responses {
		out.Responses[i].Err = advice.Explain(out.Responses[i].Err) // as the server does
		n.HandleResponse(&out.Responses[i])
	}
	if out.Reopen != nil && !n.Closing {
		n.reopen(out.Reopen)
		return false
	}
	n.setTimer(out.Wake)
	return true
}

// pauseAfterIteration may pause the process right after it has sent its messages. To the process,
// the responses then appear to be delayed by the length of the pause.
func (n *Node) pauseAfterIteration() {
	w := n.W
	if w.Healed {
		return
	}
	c := w.Choose(choice.Identity{A: n.Id(), N: n.iterations}, choice.DecideLoopPause, choice.Odds{PPM: w.Opts.LoopPause, Outcomes: len(w.Durations.Fault) - 1})
	if c > 0 {
		w.Counts[config.FaultLoopPause]++
		n.Pause(w.Now + w.Durations.Fault[c])
	}
}

// DiskTimeout returns the effective disk timeout of the node's latest process.
func (n *Node) DiskTimeout() time.Duration { return max(n.W.Opts.ConfiguredDiskTimeout(), n.Period()) }

// handleInput passes one input to the replica, with a clock reading taken after the input arrived.
func (n *Node) handleInput(in *Input) {
	now := n.Clk.At(n.W.Now)
	if in.Kind == InMessage {
		n.noteReplacement(&in.Env)
	}
	n.W.Checks.BeforeInput(n, in)
	switch in.Kind {
	case InMessage:
		n.deliver(now, &in.Env)
	case InUpdate:
		n.submit(in.Req)
	case InRead:
		n.Replica.Read(in.Req)
	case inReadAnywhere:
		n.Replica.ReadAnywhere(in.Req)
	case inLeaderQuery:
		n.Replica.QueryLeader(in.Req.LeaderQuery, in.Req)
	case inLocal:
		n.Replica.ReadLocal(in.Req)
	case InFinish:
		n.Replica.Finish(now, in.Job.Job)
	case inAdmin:
		in.Req.Admin(n.Replica, now, in.Req)
	case inCall:
		in.call(n.Replica, now)
	case inTimer:
	default:
		panic("sim: unknown input")
	}
	n.W.Checks.AfterInput(n, in)
}

// MinSleep is the shortest time for which a process sleeps, in nanoseconds.
const MinSleep = 1000

// setTimer schedules the process to wake up at the given local time. A wake-up that is already due
// is delayed by MinSleep, so that time always advances between two event loop iterations.
func (n *Node) setTimer(wake core.Time) {
	if wake == core.Never {
		n.timer++
		n.timerAt = Never
		return
	}
	at := max(n.Clk.When(wake), n.W.Now+MinSleep)
	n.W.Checks.TimerSet(n, at)
	if at == n.timerAt {
		return
	}
	n.timer++
	n.timerAt = at
	n.W.Push(Event{At: at, Kind: evWake, Node: n.Id(), Life: n.Life, N: n.timer})
}

// changeRate draws a new drift for the node's clock and schedules the next change.
func (n *Node) changeRate(piece uint32) {
	w := n.W
	id := choice.Identity{A: n.Id(), N: piece}
	rate := int64(w.Opts.ClockError)
	// Pick a drift, where the first entry (no drift) is the default. With adverse clocks, any
	// nonzero draw is replaced by the worst case: the lease holder's clock runs slow and all others
	// run fast.
	ppm := [...]int64{0, -rate, rate, -rate / 2, rate / 2, rate / 3}[w.Choose(id, choice.DecideClockRate, choice.Always(5))]
	if w.Opts.AdverseClocks && ppm != 0 {
		ppm = rate
		if w.Truth.Leases.Holder == n.Seat {
			ppm = -rate
		}
	}
	if w.Opts.Drift && w.Healed {
		ppm = 0
	}
	if ppm != n.Clk.Ppm && !n.RateHeld {
		w.Counts[config.FaultClockRate]++
		w.Line(trace.Clock, n.Id(), "clock drifts by %d ppm", ppm)
		n.SetRate(ppm)
	}
	if w.Opts.ClockError == 0 {
		w.noEffect(id, choice.DecideClockRate, "the option rate is 0")
		return
	}
	n.rates = piece + 1
	w.Push(Event{At: w.Now + w.Durations.Rate[w.Choose(id, choice.DecideClockRateDuration, w.Durations.Rate.Odds())], Kind: evRate, Node: n.Id(), N: n.rates})
}

// moveTimer triggers an extra flush, so that the process sets its timer again after a change of
// clock rate. An early flush is harmless.
func (n *Node) moveTimer() {
	if n.Up && !n.IterationScheduled {
		n.Enqueue(Input{Kind: inTimer})
	}
}
