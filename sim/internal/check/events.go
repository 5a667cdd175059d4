package check

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

// This file implements cluster.Observer, whose comments specify when each method is called. A method
// updates the state of the checks and calls those that apply to its event. Their order matters, because
// the first violation becomes the result of the run.

// SlotBegins implements cluster.Observer.
func (c *Checker) SlotBegins() {
	c.checkPeriodically()
	c.checkThroughput()
	c.archive.maybeRestore()
}

// checkPeriodically runs in each fault slot and at each probe of the liveness check.
func (c *Checker) checkPeriodically() {
	for _, n := range c.nodes {
		n.checkPeriodically()
	}
}

// checkPeriodically also runs after each job of an unusual node, whose state rarely lasts until the next slot.
func (n *node) checkPeriodically() {
	n.W.Report(n.checkOverdue())
	if n.IsRunning() {
		s := n.Status()
		n.W.Report(n.checkBounds(&s))
		n.W.Report(checkAppliedIndex(n.Seat, s.Applied, s.Commit))
		n.W.Report(n.checkIncidentsDurable(&s))
	}
	n.noteRepair()
	n.W.Report(n.checkStop())
}

// AfterEvent implements cluster.Observer.
func (c *Checker) AfterEvent() {
	for _, t := range c.w.Truths {
		c.checkLeases(t)
	}
	c.checkMemberships()
	c.observeOverload()
	c.w.Coverage.ObserveLeaseHolder(c.w.Truth.Leases.Holder)
}

// Ended implements cluster.Observer.
func (c *Checker) Ended() {
	w := c.w
	if !w.SkipHistoryCheck {
		checkLinearizable(w)
	}
	for _, t := range w.Truths {
		w.Report(t.Submissions.Check(t.Log.Order()))
		w.Report(t.Orders.Check(t.Log.Order()))
	}
	c.archive.restoreAll()
}

// Started implements cluster.ProcessObserver.
func (c *Checker) Started(of *cluster.Node) {
	n := c.node(of)
	c.noteAddress(of)
	n.checkOwnDisk()
	commit := n.checkRestart()
	n.reads.recoveredCommit = commit
	n.noteRestart()
	n.noteInterruptedInstall()
	n.checkRecovered("its disk")
	n.recordDurable()
	c.w.Report(n.Truth.Commits.Observed(n.Seat, commit))
	if n.Life%whatIfStartEvery == 0 {
		c.w.Report(whatIf(n))
	}
}

// ClockResumed implements cluster.ProcessObserver. The suspension does not count for the process.
func (c *Checker) ClockResumed(n *cluster.Node) {
	c.node(n).responses.masterUntil += c.w.Now - n.ClockStoppedAt
	if n.Voters().Len() == 1 && n.Voters().Has(n.Seat) {
		c.logTime.blind = true
	}
}

// Reopening implements cluster.ProcessObserver.
func (c *Checker) Reopening(of *cluster.Node, request *replica.Reopen) {
	n := c.node(of)
	n.checkNoJobsAtReopen()
	if !n.Disk.Crashed() { // otherwise the process dies before it can act on the request
		c.w.Report(n.checkSetAside(request))
	}
}

// Closed implements cluster.ProcessObserver.
func (c *Checker) Closed(n *cluster.Node, err error) { c.node(n).checkClosed(err) }

// FatalError implements cluster.ProcessObserver.
func (c *Checker) FatalError(n *cluster.Node, err error, lackedFunction bool) (valid bool) {
	v := c.node(n).checkFatalError(err, lackedFunction)
	c.w.Report(v)
	return v == nil
}

// ExitsAsRemoved implements cluster.ProcessObserver.
func (c *Checker) ExitsAsRemoved(n *cluster.Node) { c.w.Report(c.node(n).checkRemovalIsTrue()) }

// StrangerStepped implements cluster.ProcessObserver.
func (c *Checker) StrangerStepped(s *cluster.StrangerState) {
	w := c.w
	w.Report(checkStranger(s, w.Truth.Log.Genesis.Cluster, w.Now, int64(w.Opts.Lease)))
}

// Exiting implements cluster.ProcessObserver.
func (c *Checker) Exiting(of *cluster.Node) {
	n := c.node(of)
	n.dropUnsyncedReminder()
	n.logMustRestart = false
	n.maintenance = maintenanceState{}
	n.reads = readState{}
	n.branch = branchState{}
	n.service = serviceState{}
	n.start = startState{}
	n.size = sizeState{}
	n.retention.fetchedAt = 0
	n.retention.dirtySince = 0
	clear(n.archiving.logReads[:])
}

// Received implements cluster.LoopObserver.
func (c *Checker) Received(n *cluster.Node, env *core.Envelope) {
	c.node(n).noteEstimate(env)
	c.noteReport(env)
	if _, ok := env.Msg.(*core.Forward); ok {
		c.node(n).bounds.forwardedAt = c.w.Now
	}
}

// Forged implements cluster.LoopObserver.
func (c *Checker) Forged(n *cluster.Node, env *core.Envelope, before *replica.Status) {
	after := n.Replica.Status(n.ClockFn())
	c.w.Report(checkIgnored(env, before, &after))
}

// BeforeInput implements cluster.LoopObserver.
func (c *Checker) BeforeInput(of *cluster.Node, in *cluster.Input) {
	n := c.node(of)
	switch in.Kind {
	case cluster.InMessage:
		if m, ok := in.Env.Msg.(*core.Fetch); ok {
			n.recordFetch(m)
		}
		n.noteBranchOf(&in.Env)
		n.noteService()
		if m, ok := in.Env.Msg.(*core.Identity); ok {
			c.w.Report(n.checkReminder(n.ClockFn(), &in.Env, m))
		}
	case cluster.InUpdate:
		if in.Req.AnyNode {
			n.bounds.forwardedAt = c.w.Now
		}
	case cluster.InFinish:
		n.jobFinished = true
		if k := in.Job.Job.Kind; n.IsMaster && (k == replica.JobApply || k == replica.JobCheckpoint) {
			n.storeResultAt = c.w.Now
		}
	default: // no check depends on other inputs
	}
}

// AfterInput implements cluster.LoopObserver.
func (c *Checker) AfterInput(n *cluster.Node, in *cluster.Input) {
	if in.Kind == cluster.InMessage {
		c.node(n).checkStoppedByProof()
		c.w.Report(c.node(n).checkStoppedBy(&in.Env))
	}
}

// Traced implements cluster.LoopObserver.
func (c *Checker) Traced(of *cluster.Node, e *core.Event) {
	n := c.node(of)
	if e.Action.IsRead() || e.Action.IsRepair() {
		n.checkStep(e)
		return
	}
	n.checkAction(e)
	n.restartReads.Traced(e)
	switch e.Action {
	case core.ActStart:
		c.liveness.noteCampaign(n)
	case core.ActPropose:
		if c.w.Opts.WallClocks {
			n.Truth.LogTimes.Proposed(e.Instance, e.ValueHash, n.timestampBounds())
		}
	case core.ActMaster:
		n.Truth.Members.BecameMaster(n.Seat, e.Commit)
		n.noteForwardsToSelf()
	case core.ActStepDown:
		if n.IsMaster {
			n.responses.masterUntil = c.w.Now
		}
	case core.ActSetting, core.ActSwitch:
		n.checkSetting("from its log")
	default: // no further check depends on other actions
	}
}

// Flushed implements cluster.LoopObserver.
func (c *Checker) Flushed(of *cluster.Node, inputs []cluster.Input, out *replica.Output) {
	n := c.node(of)
	n.noteQueueAdvances()
	n.checkFirstState()
	n.checkArchiveStatus(n.ClockFn(), inputs)
	n.noteSize(inputs, out)
}

// Emitting implements cluster.LoopObserver.
func (c *Checker) Emitting(n *cluster.Node, out *replica.Output) {
	if out.Fatal != nil {
		c.w.Report(checkNoWritesAfterFatal(n.Seat, out.Jobs))
	}
}

// Sent implements cluster.LoopObserver.
func (c *Checker) Sent(of *cluster.Node, env *core.Envelope) {
	n := c.node(of)
	n.checkMessage(env)
	n.noteLogRead(env)
	if int(env.To) < len(c.nodes) {
		c.liveness.quiescence.sent[n.Seat][env.To]++
	}
}

// JobIssued implements cluster.LoopObserver.
func (c *Checker) JobIssued(n *cluster.Node) { c.w.Report(checkJobConcurrency(n.Seat, n.Jobs)) }

// TimerSet implements cluster.LoopObserver.
func (c *Checker) TimerSet(of *cluster.Node, at int64) {
	n := c.node(of)
	n.bounds.recordTimer(c.w.Now, at)
	c.w.Report(checkSpins(n.Seat, n.bounds.spins))
}

// FlushedAgain implements cluster.LoopObserver.
func (c *Checker) FlushedAgain(n *cluster.Node, wake core.Time, again *replica.Output) {
	c.w.Report(checkNoWorkLeft(n.Seat, n.ClockFn(), wake, again))
}

// Sleeping implements cluster.LoopObserver.
func (c *Checker) Sleeping(of *cluster.Node) {
	n := c.node(of)
	c.w.Report(n.checkRejectsPromptly(n.ClockFn()))
	if n.jobFinished && n.Unusual() {
		n.checkPeriodically()
	}
	n.jobFinished = false
}

// JobCompleted implements cluster.StorageObserver.
func (c *Checker) JobCompleted(of *cluster.Node, r *cluster.RunningJob) {
	n := c.node(of)
	kind := r.Job.Kind
	if kind == replica.JobSync {
		n.recordDurable()
	}
	if kind == replica.JobCheckpoint {
		c.w.Report(n.checkStoreMaintenance())
	}
	n.recordRetentionChange(kind)
	c.w.Report(n.checkLogMaintenance(kind))
	if needsGapCheck(n, kind, r.N) && c.w.Failure == nil {
		c.w.Report(checkNoGap(n))
	}
}

// SyncingDir implements cluster.StorageObserver.
func (c *Checker) SyncingDir(of *cluster.Node) {
	n := c.node(of)
	if midJobCheckDue(n) {
		c.w.Report(checkMidJob(n))
	}
}

// Applied implements cluster.StorageObserver.
func (c *Checker) Applied(n *cluster.Node, i core.Instance, v core.Value, chain [32]byte, dirty bool) {
	c.node(n).checkApplied(i, v, chain, dirty)
	c.node(n).restartReads.Applied(i)
}

// Digested implements cluster.StorageObserver.
func (c *Checker) Digested(n *cluster.Node, d core.Digest) {
	if !c.w.Exceptions.Waive(exception.DivergedState, n.Diverged) {
		c.w.Report(n.Truth.Digests.Check(n.Seat, d))
	}
}

// StoreTruncated implements cluster.StorageObserver.
func (c *Checker) StoreTruncated(n *cluster.Node) { c.node(n).images.storeTruncated = true }

// StoreDiscarded implements cluster.StorageObserver.
func (c *Checker) StoreDiscarded(n *cluster.Node, newest core.Instance) {
	c.node(n).checkDiscard(newest)
}

// FinishingImport implements cluster.StorageObserver.
func (c *Checker) FinishingImport(n *cluster.Node) {
	c.w.Report(checkImportExclusive(n.Seat, n.LastJob))
}

// Installed implements cluster.StorageObserver.
func (c *Checker) Installed(of *cluster.Node, i core.Instance) {
	n := c.node(of)
	n.responses.installedAt = c.w.Now
	if n.Machine.OwnData {
		n.checkRecovered("its own data")
		return
	}
	n.archiving.installedThrough = max(n.archiving.installedThrough, i)
	n.logMustRestart = i > 0 // an empty snapshot leaves the log unchanged
	c.w.Report(checkLogReleased(n.Seat, n.Replica.Status(n.ClockFn())))
	n.checkRecovered("its snapshot")
}

// DiskChanged implements cluster.StorageObserver.
func (c *Checker) DiskChanged(of *cluster.Node) {
	n := c.node(of)
	n.images.verified = verifiedStore{}
	n.restartReads = oracle.RestartReads{}
}

// DiskCorrupted implements cluster.StorageObserver. It makes the next sync check recovery, because a
// restart may soon overwrite the corrupt data.
func (c *Checker) DiskCorrupted(n *cluster.Node) { c.node(n).images.nextRecoveryCheck = 0 }

// LeaseRead implements cluster.RequestObserver.
func (c *Checker) LeaseRead(n *cluster.Node, offered oracle.ReadState, i core.Instance) {
	c.w.Report(offered.CheckRead(n.Seat, i))
}

// ReadApproved implements cluster.RequestObserver.
func (c *Checker) ReadApproved(n *cluster.Node, i core.Instance) { c.node(n).checkResponse(i) }

// Served implements cluster.RequestObserver.
func (c *Checker) Served(of *cluster.Node, r *cluster.Request, v *kvstore.View, i core.Instance) {
	n := c.node(of)
	switch {
	case r.Op.Consistency != workload.Consistent:
		n.checkLocalRead(v, i)
	case r.AnyNode:
		n.checkReadAnywhere(v, i)
		n.checkFresh(r, i)
	default:
		n.checkConsistentRead(v, i)
	}
}

// Validated implements cluster.RequestObserver.
func (c *Checker) Validated(n *cluster.Node, r *cluster.Request, err error) {
	c.node(n).checkValidation(r.Op.Update, err)
}

// Acknowledged implements cluster.RequestObserver.
func (c *Checker) Acknowledged(of *cluster.Node, r *cluster.Request) {
	n := c.node(of)
	n.checkAcknowledged(r)
	n.checkVersion(r)
	if r.Load != nil {
		n.checkServed(r)
	}
}

// BackupRead implements cluster.RequestObserver.
func (c *Checker) BackupRead(n *cluster.Node, file []byte, visible core.Instance, err error) {
	c.w.Report(c.node(n).checkBackupFile(file, visible, err))
}

// RequestFailed implements cluster.RequestObserver.
func (c *Checker) RequestFailed(n *cluster.Node, r *cluster.Request, err error) {
	if r.AnyNode {
		c.node(n).checkForwardError(r, err)
		c.node(n).checkOverloadError(r, err)
	}
}

// UsingDestination implements cluster.DestinationObserver.
func (c *Checker) UsingDestination(n *cluster.Node, k replica.JobKind) {
	c.node(n).checkDestinationJob(k)
}

// WritingObject implements cluster.DestinationObserver.
func (c *Checker) WritingObject(n *cluster.Node, name string, deleted bool) {
	c.w.Report(checkNotReplaced(n.Seat, name, deleted))
}

// CommittingObject implements cluster.DestinationObserver.
func (c *Checker) CommittingObject(n *cluster.Node, name string) {
	c.w.Report(c.node(n).checkNewTimeline(name))
}

// DeletingObject implements cluster.DestinationObserver.
func (c *Checker) DeletingObject(n *cluster.Node, name string) {
	c.w.Report(checkDeleter(n.Seat, name, n.LastJob.Leased))
}

// ObjectCreated implements cluster.DestinationObserver.
func (c *Checker) ObjectCreated(writer *cluster.Truth, name string, data []byte) {
	c.archive.created(writer, name, data)
}

// ObjectDeleted implements cluster.DestinationObserver.
func (c *Checker) ObjectDeleted(name string) { c.archive.deleted(name) }

// ObjectDamaged implements cluster.DestinationObserver.
func (c *Checker) ObjectDamaged(name string, data []byte) {
	c.archive.Damage(name, data, c.w.Truth.Log.Prefix)
	c.archive.changed = true
}

// BackedUp implements cluster.DestinationObserver.
func (c *Checker) BackedUp(n *cluster.Node, acknowledged core.Instance) {
	c.archive.checkBackup(n.Seat, acknowledged)
}
