package replica

import (
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// Replica combines a core.Node with its TLog and state machine. It is owned by a single goroutine.
// Only Reads and Admit may be called from other goroutines.
//
// Both the production server and the simulator drive a Replica with this loop:
//
//	first:                  r.SetWallClock(now, wall)
//	for each pending input: r.Deliver | r.Submit | r.Forward | r.Read | r.ReadAnywhere | r.Finish …
//	then:                   out := r.Flush(now), and handle the fields of out in order
//
// The host must read the clock for each now argument after the corresponding inputs have arrived.
type Replica struct {
	cfg   Config
	node  *core.Node
	disk  disk.Disk
	log   *tlog.Log
	sm    StateMachine
	reads ReadView

	queue      queue        // updates waiting for a free slot in the pipeline
	proposals  proposals    // proposed updates awaiting a response
	leaseReads waitingReads // linearizable reads waiting for a lease and a view
	localReads waitingReads // possibly stale reads waiting for a view

	// These fields hold the requests that any node can serve with the help of the master.
	forwarder  forwarder
	sessions   sessions
	indexReads indexReads
	queries    queries

	applier      applier
	freshness    freshness
	feeder       feeder
	chosenReads  chosenReads
	hold         logHold
	checkpointer checkpointer
	maintenance  logMaintenance
	space        spaceMonitor
	discarder    discarder
	installer    installer
	exporter     exporter
	admin        adminRequests
	leaderTasks  leaderTasks
	succession   succession
	scrub        scrubber
	repair       repair
	backups      backups
	archiving    archiving

	stopping  stopping
	reopening reopening
	incidents incidents
	marker    marker
	// runningJobs is the number of jobs that have been started and not yet passed to Finish.
	runningJobs int
	// verdict is the last result of the digest comparison with peers. It is kept to detect changes.
	verdict core.Verdict
	// resetLabel is the label to add to the name of a diverged store file when it is moved aside.
	// It is empty unless such a move is pending.
	resetLabel string
	// storeGeneration counts how often the store file has been replaced.
	storeGeneration uint64
	// rebuilding is true if no entries can be applied until a snapshot has been installed.
	rebuilding bool
	// readFloor is the highest instance that readers may have seen before the state machine was
	// discarded. Reads are refused until that instance has been applied again, so that they never
	// go back in time.
	readFloor core.Instance
	// memoryFull is true if the state machine cannot apply more entries until a checkpoint frees
	// memory.
	memoryFull bool

	// afterSync holds the messages that must not be sent until the log has been synced further.
	// They are ordered by the log position that they are waiting for.
	afterSync []deferredSend
	synced    core.Position // log position up to which all appends are synced
	durable   core.Position // equal to synced, except that it does not advance while a file is missing
	appended  core.Position // log position of the most recent append
	syncing   bool          // true while a JobSync is running
	// syncMarkerAt is the time at which to write an empty batch to the idle log, or core.Never.
	// That batch proves to recovery that the previous one was synced.
	syncMarkerAt core.Time

	diskHealth diskHealth
	clock      timekeeper

	// output accumulates the result of the next Flush, and spareOutput is the result of the
	// previous one. Flush swaps them to reuse their memory.
	output, spareOutput *Output
	nodeWake            core.Time // time at which the Node needs its next Tick
	recovery            []string
	replay              replay
	counts              counters
	masters             mastersSeen
}

type counters struct{ elections, batches, syncs, updates, chunks, diverged, doubts, resent uint64 }

// Reads returns the ReadView, which is safe for concurrent use.
func (r *Replica) Reads() *ReadView { return &r.reads }

// Deliver processes a message received from a peer. Messages that carry log entries are dropped
// while too much data is waiting to be written to disk.
func (r *Replica) Deliver(now core.Time, env core.Envelope) {
	if r.reopening.resigned {
		return
	}
	if r.congested() && carriesEntries(env.Msg) {
		return // the entries will be resent or fetched later
	}
	r.receiveClock(now, &env)
	r.step(now, core.Deliver{Envelope: env})
}

// congested reports whether the amount of log data waiting to be written exceeds its limit. The
// other nodes can keep choosing values without this node, so a congested node must drop further
// entries to avoid running out of memory.
func (r *Replica) congested() bool { return r.log.Unwritten() > r.cfg.Limits.Log }

func carriesEntries(m core.Message) bool {
	a, ok := m.(*core.Accept)
	return ok && len(a.Values) > 0 || m != nil && m.Kind() == core.KindEntries
}

// Finish processes the result of a job whose Run method has returned.
func (r *Replica) Finish(now core.Time, j *Job) {
	r.diskHealth.noteFinished(j.Kind)
	r.runningJobs--
	if r.Reopening() {
		r.failAllRequests(now) // an apply job must not acknowledge its updates
	}
	j.finish(now)
}

// Flush processes expired timers and the inputs received since the last Flush, and returns the
// actions that the host must perform. The Output is valid until the next call to Flush.
func (r *Replica) Flush(now core.Time) *Output {
	if !r.Reopening() {
		r.advance(now)
	}
	if r.Reopening() { // possibly since the call above
		r.output.Wake = r.tickReopen(now)
	}
	r.sendClock(now)
	r.output.Version, r.output.Since = r.node.Version()
	clear(r.queue.refusing) // accept updates again, because this Output delivers the refusals
	out := r.output
	r.output = r.spareOutput
	r.spareOutput = out
	r.output.reset()
	return out
}

// advance does the work of a Flush on a node that is in service.
func (r *Replica) advance(now core.Time) {
	if now >= r.nodeWake {
		r.step(now, core.Tick{})
	}
	r.tickClock(now)
	r.endOldSessions()
	r.tickForwarder(now)
	r.proposeAlternately(now)
	r.failLateQueue(now)
	r.failLateProposals(now)
	r.proposeFreeze(now)
	r.tick(now)
	r.tickQueries(now)
	r.tickLeaderTasks(now)
	r.tickArchiver(now)
	r.failUnlessAccepting() // must follow every step that can end leadership
	r.tickSessions(now)
	r.tickReadIndex(now)
	r.publishFreshness()
	r.tickReplay(now)
	r.ensureView()
	r.serveReads(now)
	r.failLateReads(now)
	r.startJobs(now)
	r.noteStarted(now)
	r.masters.note(r.node)
	r.check()
	r.output.Wake = min(r.nextWake(), r.forwardingDue(now), r.backupsDue(now), r.archiving.wake)
}

// tick advances the operations that are waiting for a deadline or for running jobs to finish. The
// order of the calls matters because one operation may unblock the next, and no wake-up is
// scheduled for work that a Flush leaves unfinished.
func (r *Replica) tick(now core.Time) {
	r.tickHandOvers(now)
	r.tickStop(now) // must follow tickHandOvers, because it waits for the leadership transfer
	r.tickRepair(now)
	r.tickInstall(now) // must follow tickRepair, which may complete a replacement for the store
	r.tickReset(now)   // must follow tickInstall, because it waits for a running install
	r.tickDiscard(now)
	r.tickBackups(now)
	r.tickAdmin(now) // must follow tickReset and tickDiscard, which may discard the state, and tickBackups
	r.tickSpace(now)
	r.tickSuccession(now)
	r.expireExports(now)
	r.tickChosenReads(now)
	r.tickHold(now)
}

// nextWake returns the time at which Flush must run again if no input arrives.
//
// Each timed action has a function, such as queueDue, that returns its deadline, or core.Never
// while the action is not possible. The action must use the same function as nextWake. Otherwise
// the loop could spin or miss a deadline.
func (r *Replica) nextWake() core.Time {
	wake := min(r.nodeWake, r.queueDue(), r.proposalsDue(), r.readsDue(), r.handOversDue(),
		r.stopDue(), r.chunkTimeoutDue(), r.leaderlessDue(), r.spaceCheckDue())
	syncAt, blocked := r.syncDue()
	failed := r.stopping.failure != nil
	wake = min(wake, r.leaderTasksDue(), r.replayDue(), r.incidentWriteDue(), r.joinDue(), r.repairDue())
	wake = min(wake, r.chosenReadsDue(), r.holdAnnouncementDue(), r.markerRemovalDue())
	switch {
	case r.quiescing(), failed && blocked:
		// No further timer is needed, because a finished job or a heartbeat from the new master
		// will wake the loop.
		return wake
	case failed: // no store jobs are started after a failure
		return min(wake, syncAt)
	default:
		return min(wake, syncAt, r.sliceDue(), r.freezeDue(), r.maintenanceDue(), r.scrubDue())
	}
}

// forwardingDue returns the time at which Flush must run again for the requests that this node
// forwards or schedules. It returns now if the end of this Flush has made more work possible.
func (r *Replica) forwardingDue(now core.Time) core.Time {
	if r.queue.scheduler.Ready() {
		return now
	}
	return max(now, min(r.queue.restWake(), r.forwarderDue(now), r.askDue(), r.queriesDue()))
}

func (o *Output) reset() {
	o.Peers = nil
	o.Reopen = nil
	clear(o.Send)
	clear(o.Jobs)
	clear(o.Responses)
	o.Send = o.Send[:0]
	o.Jobs = o.Jobs[:0]
	o.Responses = o.Responses[:0]
}

// step passes one input to the Node and distributes the resulting effects to the log, the outgoing
// messages and the queues.
func (r *Replica) step(now core.Time, in core.Input) {
	eff := r.node.Step(now, in)
	if len(eff.Append) > 0 || eff.Save {
		r.log.Append(eff.Append, eff.State, eff.Position)
		r.appended = eff.Position
		r.noteStamps(now, eff.Append)
	}
	if eff.PeersChanged {
		r.updatePeers()
	}
	r.output.Send = append(r.output.Send, eff.Send...)
	for _, env := range eff.SendAfterSync {
		r.describeSnapshot(env.Msg)
		r.sendAfterSync(eff.Position, env)
	}
	for _, p := range eff.Proposed {
		r.proposals.assignInstance(p)
	}
	for _, f := range eff.Failed {
		r.failProposal(r.endProposal(f.RequestID), failureError(f.Reason))
	}
	for _, f := range eff.Feed {
		r.feeder.push(f)
	}
	if eff.Salvage.From != 0 {
		r.feeder.salvage = eff.Salvage
	}
	r.applier.commit = eff.Commit
	r.nodeWake = eff.Wake
	r.noteTrace(eff.Trace)
	install := eff.Install
	relay := eff.Relay
	outcomes := eff.Outcomes
	r.checkVerdict()
	r.checkSuperseded(now)
	if r.node.Obsolete() {
		r.publishView(nil, 0)
	}
	r.publish()
	if len(install)+len(relay)+len(outcomes) > 0 {
		r.handleRareEffects(now, slices.Clone(install), slices.Clone(relay), slices.Clone(outcomes))
	}
}

// handleRareEffects handles the Node's snapshot requests, relayed messages and admin request
// outcomes. These may call step recursively, which reuses the memory of the slices, so the caller
// must pass copies.
func (r *Replica) handleRareEffects(now core.Time, install []core.SnapshotSource, relay []core.Envelope, outcomes []core.Outcome) {
	for _, o := range outcomes {
		r.onOutcome(now, o)
	}
	for _, env := range relay {
		r.onRelayed(now, env)
	}
	for _, src := range install {
		r.onInstall(now, src)
	}
}

// onRelayed handles a message that the Node has authenticated but does not process itself.
func (r *Replica) onRelayed(now core.Time, env core.Envelope) {
	switch m := env.Msg.(type) {
	case *core.Forward:
		r.onForward(now, originOf(&env, m.Origin), m)
	case *core.ForwardReply:
		r.onForwardReply(now, env.From, m)
	case *core.ReadIndex:
		r.onReadIndex(originOf(&env, m.Origin), m)
	case *core.ReadIndexReply:
		r.onReadIndexReply(m)
	case *core.Query:
		r.onQuery(now, originOf(&env, m.Origin), m)
	case *core.QueryReply:
		r.onQueryReply(m)
	case *core.SnapshotFetch:
		r.onSnapshotFetch(env)
	case *core.SnapshotChunk:
		r.onSnapshotChunk(now, env)
	case *core.LogHold:
		r.onLogHold(now, m)
	case *core.LogRead:
		r.onLogRead(env, m)
	case *core.LogReadReply:
		r.onLogReadReply(now, env.From, m)
	default:
		assertf("no handler for relayed message %T", m)
	}
}

func (r *Replica) noteTrace(events []core.Event) {
	for _, e := range events {
		if e.Action == core.ActMaster {
			r.counts.elections++
		}
		if r.cfg.Trace != nil {
			r.cfg.Trace(e)
		}
	}
}

// startJobs starts the jobs that are due. It starts none after a fatal error, because the log may
// be unusable.
func (r *Replica) startJobs(now core.Time) {
	if r.output.Fatal != nil || r.Reopening() {
		return
	}
	r.startIncidentWrite(now)
	r.startMarkerRemoval(now)
	r.startSync(now)
	if r.stopping.failure != nil { // the next master may still need entries from this node
		r.startFeeds(now)
		return
	}
	r.startApply()
	r.startSalvage()
	r.startLocalRead()
	r.startFeeds(now)
	r.startSlice(now)
	r.startMaintenance(now)
	r.startExport(now)
	r.startScrub(now)
}

// startJob adds a job to the next Output.
func (r *Replica) startJob(kind JobKind, run func(), finish func(core.Time)) {
	r.runningJobs++
	r.output.Jobs = append(r.output.Jobs, &Job{Kind: kind, run: run, finish: finish})
}

// respond passes a to the host, unless the Replica made the request itself for a backup.
func (r *Replica) respond(a Response) {
	switch tag := a.Tag.(type) {
	case *backupWait:
		tag.onResponse(a)
	case checkpointCallback:
		tag.onResponse(a)
	default:
		r.output.Responses = append(r.output.Responses, a)
	}
}

// quiescing reports whether the Replica is waiting for running jobs to finish so that the store
// file can be replaced by a snapshot, moved aside or deleted.
func (r *Replica) quiescing() bool {
	return r.installer.phase == installQuiescing || r.installer.phase == installFinishing || r.resetLabel != "" || r.discarder.pending != nil
}

// idle reports whether no job is running, other than log reads for peers and free space checks.
func (r *Replica) idle() bool {
	return !r.applier.busy && !r.checkpointer.busy && !r.syncing && !r.exporter.busy && !r.maintenance.busy && !r.installer.busy && !r.scrub.busy
}

// AwaitsJob reports whether the Replica is waiting for a job to finish. If it returns true while
// the host has no outstanding job, the Replica is stuck.
func (r *Replica) AwaitsJob() bool {
	return !r.idle() || r.feeder.runningReads > 0 || r.feeder.salvaging || r.space.busy || r.incidents.busy || r.succession.reading || r.archiving.jobs > 0
}

// AddPeer returns the peer index of a node that has connected. It assigns an index if the name is
// not in the peer table yet, and returns core.NoSeat if the name is invalid.
func (r *Replica) AddPeer(now core.Time, name string) core.Seat {
	r.step(now, core.AddPeer{Name: name})
	return r.node.SeatOf(name)
}

// Peers returns the peer table, indexed by core.Seat.
func (r *Replica) Peers() []core.Peer { return r.node.Peers() }

// Members returns the latest membership that is known to be chosen.
func (r *Replica) Members() core.Membership { return r.node.Membership() }

// updatePeers adds the changed peer table to the next Output and grows the per-peer state to match.
func (r *Replica) updatePeers() {
	r.output.Peers = r.node.Peers()
	r.maintenance.fed = append(r.maintenance.fed, make([]feedProgress, len(r.output.Peers)-len(r.maintenance.fed))...)
	r.feeder.offers = append(r.feeder.offers, make([]offer, len(r.output.Peers)-len(r.feeder.offers))...)
}

// check asserts the invariants that must hold at the end of every Flush. It runs in constant time.
func (r *Replica) check() {
	if r.durable > r.appended {
		assertf("durable position %d is beyond appended position %d", r.durable, r.appended)
	}
	if len(r.afterSync) > 0 && r.afterSync[0].position <= r.durable {
		assertf("a message is still deferred although its log position %d is durable", r.afterSync[0].position)
	}
	if published := r.reads.Applied(); published != r.applier.applied {
		assertf("published instance %d differs from applied instance %d", published, r.applier.applied)
	}
	if q := &r.queue; q.bytes < 0 || len(q.requests) == 0 && q.bytes != 0 {
		assertf("inconsistent queue size: %d updates, %d bytes", len(q.requests), q.bytes)
	}
	if len(r.queue.requests) == 0 && len(r.proposals.byID) == 0 && !r.queue.scheduler.Idle() {
		assertf("the window of updates is in use although no update is in flight")
	}
	if n := r.feeder.runningReads; n < 0 || n > maxFeedReads {
		assertf("number of running log reads for peers is out of range: %d", n)
	}
	r.installer.check(r.repair.store.own != nil)
	r.forwarder.check()
}

func assertf(format string, args ...any) {
	panic("replica: invariant violated: " + fmt.Sprintf(format, args...))
}
