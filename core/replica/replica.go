package replica

import (
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// Replica is a Node with its TLog and its state machine: the one effect loop,
// shared by both hosts. It has one owning goroutine; others may only use Reads and Admit.
//
// The host's loop, the same in production and in the simulator:
//
//	for each input taken: r.Deliver | r.Submit | r.Read | r.ReadLocal | r.Consult | r.Finish | r.HandOver …
//	then                  out := r.Flush(now); carry out in order
//
// Each now is a clock sample that was taken after the inputs that it serves.
type Replica struct {
	cfg   Config
	node  *core.Node
	disk  disk.Disk
	log   *tlog.Log
	sm    StateMachine
	reads ReadView

	queue      queue     // updates that wait for a free slot in the master's pipeline
	proposals  proposals // updates that were proposed and are not answered yet
	leaseReads []any     // tags of linearizable reads that wait for a lease and a view
	localReads []any     // tags of dirty reads that wait for a view

	leaseReadsSince core.Time // when the oldest of leaseReads arrived; Never: there is none

	applier      applier
	freshness    freshness
	feeder       feeder
	checkpointer checkpointer
	upkeep       upkeep
	space        spaceMonitor
	installer    installer
	orders       adminOrders
	duties       duties

	chunkRequests []core.Envelope // peers' requests for chunks of snapshots
	exports       []*openExport
	exporting     bool // an export job is running

	stopping   stopping
	verdict    core.Verdict  // the node's verdict on the digests, as last acted on
	resetLabel string        // if not empty, the diverged store is about to be set aside under this label
	rebuilding bool          // a snapshot must come before anything can be applied
	readFloor  core.Instance // readers may have seen this instance before a rebuild, so no older state is readable
	memoryFull bool          // the state machine can apply nothing until its checkpoint frees memory

	afterSync    []deferredSend // ordered by position, all above durable
	durable      core.Position  // the log is synced through this position; at most appended
	appended     core.Position  // position of the newest append
	syncing      bool           // a JobSync is running
	syncMarkerAt core.Time      // when the idle log gets a sync marker; Never: none is planned

	congestedSince core.Time // since when this master has been congested; Never: it isn't

	// output gathers what the next Flush returns. spareOutput is what the last Flush returned; the
	// two swap, so that their memory is reused.
	output, spareOutput *Output
	nodeWake            core.Time // when the node wants its next Tick
	recovery            []string
	replay              replay
	counts              counters
}

type counters struct{ elections, batches, syncs, updates, chunks, diverged, doubts uint64 }

// Reads returns the ReadView, which readers on any goroutine may use.
func (r *Replica) Reads() *ReadView { return &r.reads }

// Deliver takes in a message that arrived from a peer.
func (r *Replica) Deliver(now core.Time, env core.Envelope) {
	if r.congested() && bringsEntries(env.Msg) {
		return // the entries are sent or fetched again later
	}
	r.step(now, core.Deliver{Envelope: env})
}

// congested reports whether too many appended bytes wait for the disk. The other nodes can
// choose values without this one, so it must refuse further entries or run out of memory.
func (r *Replica) congested() bool { return r.log.Unwritten() > r.cfg.Limits.Log }

func bringsEntries(m core.Message) bool {
	a, ok := m.(*core.Accept)
	return ok && len(a.Values) > 0 || m != nil && m.Kind() == core.KindEntries
}

// BootstrapWithout lets first boot go on without the named voters.
func (r *Replica) BootstrapWithout(now core.Time, names []string) {
	r.step(now, core.BootstrapWithout{Names: names})
}

// Finish takes in the result of a job that has run.
func (r *Replica) Finish(now core.Time, j *Job) { j.finish(now) }

// Flush acts on the inputs since the last Flush and on the timers that are due, and returns
// what the host must do. The Output is valid until the next Flush.
func (r *Replica) Flush(now core.Time) *Output {
	if now >= r.nodeWake {
		r.step(now, core.Tick{})
	}
	r.proposeInTurn(now)
	r.failLateQueue(now)
	r.failLateProposals(now)
	r.proposeFreeze(now)
	r.tick(now)
	r.tickDuties(now)
	r.failUnlessAccepting() // after all steps that may end mastership
	r.ensureView()
	r.publishFreshness()
	r.answerReads(now)
	r.failLateReads(now)
	r.startJobs(now)
	r.check()
	r.output.Wake = r.nextWake()
	r.output.Version, r.output.Since = r.node.Version()
	r.queue.refusing = false // refused requests are answered now
	out := r.output
	r.output = r.spareOutput
	r.spareOutput = out
	r.output.reset()
	return out
}

// tick advances the procedures that wait for a time, or for running jobs to end. One may
// unblock the next, so the order matters: no wake-up is scheduled for work that a Flush leaves
// undone.
func (r *Replica) tick(now core.Time) {
	r.tickHandOvers(now)
	r.tickStop(now) // after tickHandOvers: a stop waits for its hand-over to end
	r.tickInstall(now)
	r.tickReset(now) // after tickInstall: a reset waits for an install to end
	r.tickAdmin(now) // after tickReset: a node that waits for a new state writes no checkpoint
	r.tickSpace(now)
	r.expireExports(now)
}

// nextWake is when Flush must run again if no input arrives. Each timed action has one
// function, named ...Due, that returns core.Never while the action is not possible. The action
// and nextWake both use it: with separate conditions the loop could spin or oversleep.
func (r *Replica) nextWake() core.Time {
	wake := min(r.nodeWake, r.queueDue(), r.proposalsDue(), r.readsDue(), r.handOversDue(),
		r.stopDue(), r.chunkTimeoutDue(), r.leaderlessDue(), r.spaceCheckDue())
	syncAt, blocked := r.syncDue()
	failed := r.stopping.failure != nil
	wake = min(wake, r.dutiesDue(), r.questionsDue())
	switch {
	case r.quiescing(), failed && blocked: // a running job, or the successor's heartbeat, wakes the loop
		return wake
	case failed: // startJobs leaves the store alone
		return min(wake, syncAt)
	default:
		return min(wake, syncAt, r.sliceDue(), r.freezeDue(), r.upkeepDue())
	}
}

func (o *Output) reset() {
	o.Peers = nil
	clear(o.Send)
	clear(o.Jobs)
	clear(o.Responses)
	o.Send = o.Send[:0]
	o.Jobs = o.Jobs[:0]
	o.Responses = o.Responses[:0]
}

// step is the effect loop: one input into the node, its effects into the log,
// the outgoing messages and the queues.
func (r *Replica) step(now core.Time, in core.Input) {
	eff := r.node.Step(now, in)
	if len(eff.Append) > 0 || eff.Save {
		r.log.Append(eff.Append, eff.State, eff.Position)
		r.appended = eff.Position
	}
	if eff.PeersChanged {
		r.updatePeers()
	}
	r.output.Send = append(r.output.Send, eff.Send...)
	for _, env := range eff.SendAfterSync {
		r.sendAfterSync(eff.Position, env)
	}
	for _, p := range eff.Proposed {
		r.proposals.assignInstance(p)
	}
	for _, f := range eff.Failed {
		r.failProposal(r.proposals.remove(f.RequestID), failureError(f.Reason))
	}
	for _, f := range eff.Feed {
		r.feeder.push(f)
	}
	r.applier.commit = eff.Commit
	r.nodeWake = eff.Wake
	r.noteTrace(now, eff.Trace)
	install := eff.Install
	relay := eff.Relay
	outcomes := eff.Outcomes
	r.checkVerdict()
	r.publish()
	if len(install)+len(relay)+len(outcomes) > 0 {
		r.handleRareEffects(now, slices.Clone(install), slices.Clone(relay), slices.Clone(outcomes))
	}
}

// handleRareEffects handles the effects that may call step again. It gets copies, because the
// next Step reuses the memory of the effects.
func (r *Replica) handleRareEffects(now core.Time, install []core.SnapshotSource, relay []core.Envelope, outcomes []core.Outcome) {
	for _, o := range outcomes {
		r.onOutcome(now, o)
	}
	for _, env := range relay {
		if _, asks := env.Msg.(*core.SnapshotFetch); asks {
			r.onSnapshotFetch(env)
		} else {
			r.onSnapshotChunk(now, env)
		}
	}
	for _, src := range install {
		r.onInstall(now, src)
	}
}

func (r *Replica) noteTrace(now core.Time, events []core.Event) {
	for _, e := range events {
		if e.Action == core.ActMaster {
			r.counts.elections++
		}
		if r.cfg.Trace != nil {
			r.cfg.Trace(now, e)
		}
	}
}

// startJobs starts the jobs that are due. After a fatal error it starts none: the log may have
// failed.
func (r *Replica) startJobs(now core.Time) {
	if r.output.Fatal != nil {
		return
	}
	r.startSync(now)
	if r.stopping.failure != nil { // a successor may still need entries from this node
		r.startFeeds(now)
		return
	}
	r.startApply()
	r.startFeeds(now)
	r.startSlice(now)
	r.startUpkeep(now)
	r.startExport(now)
}

// startJob hands a job to the host with the next Output.
func (r *Replica) startJob(kind JobKind, run func(), finish func(core.Time)) {
	r.output.Jobs = append(r.output.Jobs, &Job{Kind: kind, run: run, finish: finish})
}

func (r *Replica) answer(a Response) { r.output.Responses = append(r.output.Responses, a) }

// quiescing reports whether the running jobs must drain, because the store is about to be
// replaced by a snapshot or set aside.
func (r *Replica) quiescing() bool {
	return r.installer.phase == installQuiescing || r.installer.phase == installFinishing || r.resetLabel != ""
}

// idle reports whether no running job uses the state machine or changes the log's files.
func (r *Replica) idle() bool {
	return !r.applier.busy && !r.checkpointer.busy && !r.syncing && !r.exporting && !r.upkeep.busy && !r.installer.busy
}

// AwaitsJob reports whether the Replica waits for the end of a job. If the host then has none
// outstanding, the Replica is stuck.
func (r *Replica) AwaitsJob() bool { return !r.idle() || r.feeder.runningReads > 0 || r.space.busy }

// Meet returns the seat of a node that has connected. A name that neither the configuration
// nor the log knows gets a new seat; an invalid name gets core.NoSeat.
func (r *Replica) Meet(now core.Time, name string) core.Seat {
	r.step(now, core.Meet{Name: name})
	return r.node.SeatOf(name)
}

// Peers returns the table of seats.
func (r *Replica) Peers() []core.Peer { return r.node.Peers() }

// updatePeers passes a changed table of seats on to the host.
func (r *Replica) updatePeers() {
	r.output.Peers = r.node.Peers()
	r.upkeep.fed = append(r.upkeep.fed, make([]feedProgress, len(r.output.Peers)-len(r.upkeep.fed))...)
	r.feeder.offers = append(r.feeder.offers, make([]offer, len(r.output.Peers)-len(r.feeder.offers))...)
}

// check asserts the invariants that hold at the end of every Flush, in constant time.
func (r *Replica) check() {
	if r.durable > r.appended {
		assertf("durable through position %d, appended through %d", r.durable, r.appended)
	}
	if len(r.afterSync) > 0 && r.afterSync[0].position <= r.durable {
		assertf("a message waits for position %d, which is durable", r.afterSync[0].position)
	}
	if published := r.reads.Applied(); published != r.applier.applied {
		assertf("instance %d is published, %d is applied", published, r.applier.applied)
	}
	if q := &r.queue; q.bytes < 0 || len(q.requests) == 0 && q.bytes != 0 {
		assertf("%d queued updates have %d bytes", len(q.requests), q.bytes)
	}
	if n := r.feeder.runningReads; n < 0 || n > maxFeedReads {
		assertf("%d reads for peers are running", n)
	}
	r.installer.check()
}

func assertf(format string, args ...any) {
	panic("replica: own state is broken: " + fmt.Sprintf(format, args...))
}
