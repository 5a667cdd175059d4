package cluster

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// RunningJob is a background job that a process has issued and that has not completed yet.
type RunningJob struct {
	Job      *replica.Job
	N        uint32 // sequence number among the node's jobs of this kind
	IssuedAt int64  // simulated time at which the job was issued
	// crash is the position, counting from 1, of the disk operation before which the node crashes
	// during this job. It is 0 if no crash is injected.
	crash int
	// These fields concern jobs that access the backup destination.
	Leased       bool // the node held the master lease when it issued the job
	hangs        bool // the job does not complete until an outage ends or the job is interrupted
	interrupted  bool // the job may start only requestsLeft more requests
	requestsLeft int
	// Overlapped records the kinds of the jobs that were running at any time during this job.
	Overlapped [replica.JobKinds]bool
}

func (j *RunningJob) String() string { return fmt.Sprintf("job %s #%d completed", j.Job.Kind, j.N) }

// Writes reports whether jobs of kind k write to the disk and sync it.
func Writes(k replica.JobKind) bool {
	switch k {
	case replica.JobSync, replica.JobCheckpoint, replica.JobMaintenance, replica.JobImport:
		return true
	case replica.JobApply, replica.JobRead, replica.JobExport, replica.JobScrub, replica.JobArchive, replica.JobBackup: // the scrub saves only its position
		return false
	default:
		panic("sim: unexpected job kind " + k.String())
	}
}

// scheduleJob schedules the completion of j after a random delay. All of the job's disk operations
// are executed at that instant, unless an injected crash interrupts them.
func (n *Node) scheduleJob(j *replica.Job) {
	w := n.W
	n.JobN[j.Kind]++
	r := &RunningJob{Job: j, N: n.JobN[j.Kind], IssuedAt: w.Now}
	id := choice.Identity{A: n.Id(), B: uint8(j.Kind), N: r.N}
	table := w.Durations.Quick
	if Writes(j.Kind) {
		table = w.Durations.Sync
	}
	d := table[w.Choose(id, choice.DecideJobTime, table.Odds())]
	if !Writes(j.Kind) {
		d += n.slowdown(id)
	}
	if j.Kind == replica.JobApply && !w.Healed {
		d += n.ApplyDelay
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
	w.Checks.JobIssued(n)
	if j.Kind.UsesDestination() {
		d += n.destinationDelay(id)
		r.Leased = n.Replica.Reads().Leased(n.ClockFn)
	}
	w.Push(Event{At: w.Now + d, Kind: evJob, Node: n.Id(), Life: n.Life, N: r.N, job: r})
}

// crashOdds returns the probability of a crash inside a job of kind k, and the range of disk
// operations after which it can occur. Log syncs are frequent and short, so all other kinds get a
// higher probability and a wider range.
func (n *Node) crashOdds(k replica.JobKind) choice.Odds {
	ppm := n.W.Opts.JobCrash
	switch k {
	case replica.JobSync:
		return choice.Odds{PPM: ppm, Outcomes: 6}
	case replica.JobImport:
		// The range is small so that every step of installing the snapshot is hit often.
		return choice.Odds{PPM: min(20*ppm, choice.Million), Outcomes: 8}
	default:
		return choice.Odds{PPM: min(4*ppm, choice.Million), Outcomes: 24}
	}
}

// slowdown returns the extra delay injected into a job that does not write to the disk.
func (n *Node) slowdown(id choice.Identity) int64 {
	w := n.W
	if w.Healed {
		return 0
	}
	c := w.Choose(id, choice.DecideSlowJob, choice.Odds{PPM: n.stallPPM(id, w.Opts.SlowJob), Outcomes: len(w.Durations.SlowJob)})
	if c == 0 {
		return 0
	}
	w.Counts[config.FaultSlowJob]++
	return w.Durations.SlowJob[c-1]
}

// stall returns the extra delay injected into a job that syncs the disk.
func (n *Node) stall(id choice.Identity) int64 {
	w := n.W
	c := w.Choose(id, choice.DecideStall, choice.Odds{PPM: n.stallPPM(id, w.Opts.Stall), Outcomes: len(w.Durations.Stall) - 1})
	if c > 0 {
		w.Counts[config.FaultStall]++
		w.Line(trace.Disk, n.Id(), "sync #%d stalls for %s", id.N, FormatTime(w.Durations.Stall[c]))
		return w.Durations.Stall[c]
	}
	return max(0, n.SlowDiskUntil-w.Now)
}

// completeJob executes a job and delivers its result to the process, unless the node crashes during
// the job.
func (n *Node) completeJob(r *RunningJob) {
	if r.Job.Kind.UsesDestination() && !n.destinationResponds(r) {
		return
	}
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
		n.Jobs = n.Jobs[:0] // the other jobs perform no further disk operations
		n.W.Coverage.crashingJob = r.Job.Kind
		n.die(fmt.Sprintf("during %s #%d", r.Job.Kind, r.N))
		return
	}
	if r.Job.Kind == replica.JobSync {
		n.W.Stats.Syncs++
		n.W.Coverage.synced(n)
	}
	if r.Job.Kind == replica.JobCheckpoint {
		n.W.Coverage.sliced(n)
	}
	n.W.Checks.JobCompleted(n, r)
	n.deliverResult(r)
}

// lateResultPPM is the probability, in parts per million, that the result of a completed job
// reaches the event loop with a delay.
const lateResultPPM = 50_000

// deliverResult passes the result of a job to the event loop, either immediately or after a random
// delay. The result of a log sync is never delayed, because the checks evaluate it immediately.
func (n *Node) deliverResult(r *RunningJob) {
	w := n.W
	late := 0
	if r.Job.Kind != replica.JobSync && !w.Healed {
		late = w.Choose(choice.Identity{A: n.Id(), B: uint8(r.Job.Kind), N: r.N}, choice.DecideResultDelay, choice.Odds{PPM: lateResultPPM, Outcomes: len(w.Durations.Sync)})
	}
	var delay int64
	if late > 0 {
		delay = w.Durations.Sync[late-1]
	}
	if r.Job.Kind == replica.JobApply && !w.Healed {
		delay += int64(n.Machine.busy) // known only now that the job has run
		n.Machine.busy = 0
	}
	if delay == 0 {
		n.Enqueue(Input{Kind: InFinish, Job: r})
		return
	}
	n.PendingResults++
	w.Push(Event{At: w.Now + delay, Kind: evResult, Node: n.Id(), Life: n.Life, N: r.N, job: r})
}

func crashIn(k replica.JobKind) config.Fault {
	switch k {
	case replica.JobCheckpoint:
		return config.FaultCheckpoint
	case replica.JobMaintenance:
		return config.FaultMaintenanceCrash
	case replica.JobImport:
		return config.FaultInstall
	case replica.JobSync, replica.JobApply, replica.JobRead, replica.JobExport, replica.JobScrub, replica.JobArchive, replica.JobBackup:
		return config.FaultJobCrash
	default:
		panic("sim: unexpected job kind " + k.String())
	}
}

// die kills the process, randomly by a crash or a power loss, and schedules its restart. Running
// jobs may perform a few more disk operations first.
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

// DieAs kills the process without scheduling a restart. how is the reason shown in the trace. If
// power is set, the machine also loses power, and unsynced disk operations may be lost or torn.
func (n *Node) DieAs(how string, power bool) {
	w := n.W
	id := choice.Identity{A: n.Id(), N: n.Deaths}
	n.runJobsPartially(id)
	if power && (n.LateSyncError || n.LostWriteUndetectable()) {
		w.noEffect(id, choice.DecideCrashPower, overBudget)
		power = false
	}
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

// Stopped handles a process that has exited with the fatal error err. If the checks accept
// the reason, the process is restarted after a delay, as a supervisor would do. Otherwise the run
// fails.
func (n *Node) Stopped(err error) {
	w := n.W
	// A crash that was injected into a job has already disabled the disk, and the event loop ran
	// into the resulting error.
	if n.Disk.Crashed() {
		n.die("in the event loop")
		return
	}
	w.TraceExit(trace.FatalError, n.Id(), "exits with an error: %v", err)
	if !w.Checks.FatalError(n, err, n.stoppedForMissingFunction(err)) {
		return
	}
	w.Coverage.exitedOnError(n)
	n.Deaths++
	n.End()
	n.Disk.Crash()
	w.Push(Event{At: w.Now + int64(w.Opts.Lease)/4, Kind: EvStart, Node: n.Id()})
}

// End discards all in-memory state of the process and resets its client connections.
func (n *Node) End() {
	n.Up = false
	n.IterationScheduled = false
	n.Closing = false
	n.replaced = false
	n.PausedUntil = 0
	n.ResumeClock()
	n.W.Checks.Exiting(n)
	n.Replica = nil
	n.Machine = nil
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
	n.ConnUpdates = nil
	n.PendingResults = 0
	n.timerAt = Never
	n.dropRequests()
}

// CrashOps lists how many more disk operations running jobs may perform before a crash. Most values
// are too small for a complete sync, so that a power loss usually finds unsynced writes.
var CrashOps = [...]int{0, 1, 1, 1, 1, 2, 3, 5, 8, 13}

// execute runs a job, possibly with an injected misread, and records it in n.LastJob.
func (n *Node) execute(r *RunningJob) {
	n.LastJob = r
	n.misread(choice.Identity{A: n.Id(), B: uint8(r.Job.Kind), N: r.N})
	r.Job.Run()
	n.endMisread()
}

// runJobsPartially lets the running jobs perform a few more disk operations before a crash.
func (n *Node) runJobsPartially(id choice.Identity) {
	if len(n.Jobs) == 0 {
		return
	}
	ops := CrashOps[n.W.Choose(id, choice.DecideCrashOps, choice.Always(len(CrashOps)-1))]
	n.failAfter(ops)
	for _, r := range n.Jobs {
		r.cutShort(ops)
		if r.Job.Kind != replica.JobApply {
			n.execute(r)
		}
	}
}
