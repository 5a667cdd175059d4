package cluster

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/rules"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// RunningJob is a Job that a process has given out and that has not ended yet.
type RunningJob struct {
	Job      *replica.Job
	N        uint32 // the n-th of its kind at this node
	issuedAt int64  // when
	crash    int    // 1 + the operations it gets before its node dies; 0: it lives
	// beside are the kinds of those that were out at any time while this one was.
	Overlapped [replica.JobKinds]bool
}

func (j *RunningJob) String() string { return fmt.Sprintf("job %s #%d has run", j.Job.Kind, j.N) }

// Writes says which kinds of jobs write to the disk, and sync.
func Writes(k replica.JobKind) bool {
	switch k {
	case replica.JobSync, replica.JobCheckpoint, replica.JobMaintenance, replica.JobImport:
		return true
	case replica.JobApply, replica.JobRead, replica.JobExport:
		return false
	default:
		panic("sim: job of kind " + k.String())
	}
}

// run schedules the end of a Job. Its operations happen then, all at once, or,
// where the node dies first, as many as the decider grants.
func (n *Node) scheduleJob(j *replica.Job) {
	w := n.W
	n.JobN[j.Kind]++
	r := &RunningJob{Job: j, N: n.JobN[j.Kind], issuedAt: w.Now}
	id := choice.Identity{A: n.Id(), B: uint8(j.Kind), N: r.N}
	table := w.Durations.Quick
	if Writes(j.Kind) {
		table = w.Durations.Sync
	}
	d := table[w.Choose(id, choice.DecideJobTime, table.Odds())]
	if !Writes(j.Kind) {
		d += n.slowdown(id)
	}
	if Writes(j.Kind) && !w.Healed {
		d += n.stall(id)
		r.crash = w.Choose(id, choice.DecideJobCrash, n.crashOdds(j.Kind))
	}
	for _, other := range n.Jobs {
		r.Overlapped[other.Job.Kind] = true
		other.Overlapped[j.Kind] = true
	}
	n.Jobs = append(n.Jobs, r)
	w.Report(CheckJobConcurrency(n.Seat, n.Jobs))
	w.Push(Event{At: w.Now + d, Kind: evJob, Node: n.Id(), Life: n.Life, N: r.N, job: r})
}

// crashOdds is the law by which a node dies inside a job: after up to so many
// operations. Jobs beside the log's syncs are rarer, and longer.
func (n *Node) crashOdds(k replica.JobKind) choice.Odds {
	ppm := n.W.Opts.JobCrash
	switch k {
	case replica.JobSync:
		return choice.Odds{PPM: ppm, Outcomes: 6}
	case replica.JobImport:
		return choice.Odds{PPM: min(20*ppm, choice.Million), Outcomes: 8} // few: the one that puts it in place must be met at each
	default:
		return choice.Odds{PPM: min(4*ppm, choice.Million), Outcomes: 24}
	}
}

// crawl returns how much longer a job takes that only applies or reads.
func (n *Node) slowdown(id choice.Identity) int64 {
	w := n.W
	if w.Healed {
		return 0
	}
	c := w.Choose(id, choice.DecideSlowJob, choice.Odds{PPM: w.Opts.SlowJob, Outcomes: len(w.Durations.Crawl)})
	if c == 0 {
		return 0
	}
	w.Counts[config.FaultSlowJob]++
	return w.Durations.Crawl[c-1]
}

// stall returns how much longer a sync takes.
func (n *Node) stall(id choice.Identity) int64 {
	w := n.W
	c := w.Choose(id, choice.DecideStall, choice.Odds{PPM: w.Opts.Stall, Outcomes: len(w.Durations.Stall) - 1})
	if c > 0 {
		w.Counts[config.FaultStall]++
		w.Line(trace.Disk, n.Id(), "sync #%d stalls for %s", id.N, FormatTime(w.Durations.Stall[c]))
		return w.Durations.Stall[c]
	}
	return max(0, n.SlowDiskUntil-w.Now)
}

// ran ends a Job and brings its result home, unless its node dies inside.
func (n *Node) completeJob(r *RunningJob) {
	if r.crash > 0 {
		n.failAfter(r.crash - 1)
	}
	for i := range n.Jobs {
		if n.Jobs[i] == r {
			n.Jobs = append(n.Jobs[:i], n.Jobs[i+1:]...)
			break
		}
	}
	n.execute(r)
	if r.crash > 0 || n.Disk.Crashed() {
		n.W.Counts[crashIn(r.Job.Kind)]++
		n.Jobs = n.Jobs[:0] // no other job gets another operation
		n.W.Coverage.crashingJob = r.Job.Kind
		n.die(fmt.Sprintf("inside %s #%d", r.Job.Kind, r.N))
		return
	}
	if r.Job.Kind == replica.JobSync {
		n.W.Stats.Syncs++
		n.W.Coverage.synced(n)
		n.W.Checks.Synced(n)
	}
	if r.Job.Kind == replica.JobCheckpoint {
		n.W.Coverage.sliced(n)
		n.W.Checks.Sliced(n)
	}
	n.recordRetentionChange(r.Job.Kind)
	n.W.Report(n.CheckLogMaintenance(r.Job.Kind))
	n.W.Checks.Changed(n, r)
	if r.Job.Kind == replica.JobCheckpoint {
		n.W.Checks.Checkpointed(n)
	}
	n.deliverResult(r)
}

// lateResultPPM is how often the process goes on a while before it hears that a job has run.
const lateResultPPM = 50_000 // ppm

// home brings a job's result to the owner: at once, or behind some of its turns. That of
// a sync is judged at once.
func (n *Node) deliverResult(r *RunningJob) {
	w := n.W
	late := 0
	if r.Job.Kind != replica.JobSync && !w.Healed {
		late = w.Choose(choice.Identity{A: n.Id(), B: uint8(r.Job.Kind), N: r.N}, choice.DecideResultDelay, choice.Odds{PPM: lateResultPPM, Outcomes: len(w.Durations.Sync)})
	}
	if late == 0 {
		n.Enqueue(Input{Kind: inFinish, job: r})
		return
	}
	n.pendingResults++
	w.Push(Event{At: w.Now + w.Durations.Sync[late-1], Kind: evResult, Node: n.Id(), Life: n.Life, N: r.N, job: r})
}

func crashIn(k replica.JobKind) config.Fault {
	switch k {
	case replica.JobCheckpoint:
		return config.FaultCheckpoint
	case replica.JobMaintenance:
		return config.FaultMaintenanceCrash
	case replica.JobImport:
		return config.FaultInstall
	case replica.JobSync, replica.JobApply, replica.JobRead, replica.JobExport:
		return config.FaultJobCrash
	default:
		panic("sim: job of kind " + k.String())
	}
}

// die ends the process, as a crash or as a power loss. Jobs under way get some
// operations done first.
func (n *Node) die(how string) {
	w := n.W
	if w.Script.Died != nil {
		w.Script.Died(n)
		return
	}
	n.Deaths++
	id := choice.Identity{A: n.Id(), N: n.Deaths}
	power := w.Choose(id, choice.DecideCrashPower, choice.Odds{PPM: w.Opts.Power, Outcomes: 1}) != 0
	n.DieAs(how, power)
	d := w.Durations.Down[w.Choose(id, choice.DecideDown, w.Durations.Down.Odds())]
	if w.Healed {
		d = 0
	}
	w.Push(Event{At: w.Now + d, Kind: EvStart, Node: n.Id()})
}

// DieAs ends the process; with power, what its disk has pending is up to the decider.
func (n *Node) DieAs(how string, power bool) {
	w := n.W
	id := choice.Identity{A: n.Id(), N: n.Deaths}
	n.runJobsPartially(id)
	power = power && !n.LateSyncError && !n.LostWriteUndetectable()
	w.Coverage.crashed(n, power)
	n.End()
	if power {
		w.Counts[config.FaultPower]++
		w.TraceExit(trace.PowerLoss, n.Id(), "loses power: %s", how)
		n.losePower(id)
	} else {
		w.Counts[config.FaultCrash]++
		w.TraceExit(trace.Crash, n.Id(), "crashes: %s", how)
		n.Disk.Crash()
		n.failWriteback(id)
	}
}

// Stopped handles that a process has stopped by itself, which only a disk that
// failed it may bring about; one without room, only if it could not even start. It is started again after a while, as a supervisor
// would.
func (n *Node) Stopped(err error) {
	w := n.W
	if n.Disk.Crashed() { // it was to end in a job, and went on by itself before that
		n.die("in its loop")
		return
	}
	w.TraceExit(trace.FatalError, n.Id(), "stops by itself: %v", err)
	if v := n.CheckFatalError(err); v != nil {
		w.Report(v)
		return
	}
	w.Coverage.exitedOnError(n)
	n.Deaths++
	n.End()
	n.Disk.Crash()
	w.Push(Event{At: w.Now + int64(w.Opts.Lease)/4, Kind: EvStart, Node: n.Id()})
}

// End forgets everything that was in the memory of the process.
func (n *Node) End() {
	n.Up = false
	n.IterationScheduled = false
	n.closing = false
	n.PausedUntil = 0
	n.ResumeClock()
	n.dropUnsyncedReminder()
	n.Replica = nil
	n.Machine = nil
	n.LastLocal = 0
	n.IsMaster = false
	n.Inbox = nil
	n.Jobs = nil
	n.storeFault = storeFault{}
	for _, p := range n.conns {
		p.reset()
	}
	for i := range n.held {
		if r := n.held[i].Req; r != nil && r.Conn != nil {
			r.Conn.reset()
		} else if r != nil {
			n.Waiting = append(n.Waiting, r)
		}
	}
	n.held = nil
	n.conns = nil
	n.connUpdates = nil
	n.Installed = false
	n.transfer = rules.Transfer{}
	n.Chunk = rules.PendingChunk{}
	n.Source = rules.Source{}
	n.StoreMaintenance = rules.StoreMaintenance{}
	n.pendingResults = 0
	n.ResetFetches()
	n.timerAt = Never
	n.dropRequests()
}

// CrashOps is how many operations running jobs may still do: mostly less than a
// whole sync, so that power losses find something pending.
var CrashOps = [...]int{0, 1, 1, 1, 1, 2, 3, 5, 8, 13}

// execute does what a job is about, in which checks may ask which one it is.
func (n *Node) execute(r *RunningJob) {
	n.running = r
	n.misread(choice.Identity{A: n.Id(), B: uint8(r.Job.Kind), N: r.N})
	r.Job.Run()
	n.endMisread()
}

// runJobsPartially gives the jobs under way a few more disk operations.
func (n *Node) runJobsPartially(id choice.Identity) {
	if len(n.Jobs) == 0 {
		return
	}
	n.failAfter(CrashOps[n.W.Choose(id, choice.DecideCrashOps, choice.Always(len(CrashOps)-1))])
	for _, r := range n.Jobs {
		if r.Job.Kind != replica.JobApply {
			n.execute(r)
		}
	}
}

// dropUnsyncedReminder takes in that a process ends. What it was told is gone with it if the log had
// something left to write, which may have been that.
func (n *Node) dropUnsyncedReminder() {
	if n.Ledger.HeldAtRollback != nil && n.Replica != nil && n.Replica.Status(n.Clk.At(n.W.Now)).Log.Queued > 0 {
		n.Ledger.HeldAtRollback = nil
	}
}
