package replica

import (
	"errors"
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// installer fetches a snapshot in chunks while the state machine keeps running. After the last
// chunk, it waits for running jobs to finish and switches to the snapshot:
//
//	idle -> fetching -> (last chunk) -> quiescing -> finishing -> idle
//
// A store file that a repair builds from the node's own data takes the same path, with the phase
// building instead of fetching.
//
// On disk, it writes a temporary file, verifies, syncs and renames the file, syncs the directory,
// and starts a new log segment. Old segments may be removed only after all of these steps.
//
// Imported chunks are kept when a source stops responding. download.go describes how the chunks are
// requested and how a transfer resumes.
type installer struct {
	phase    installPhase
	source   core.Seat     // peer from which chunks are requested
	instance core.Instance // snapshot instance to request, or 0 for the newest
	// askedForNewest is true if the peer was asked for its newest snapshot rather than a specific
	// one. If that request is refused, the peer has no usable snapshot.
	askedForNewest bool
	// announced is true if the Node has been notified of the install, so that it neither leads nor fetches
	// entries. A repair notifies it only when the new file is complete.
	announced bool
	// incoming holds the snapshot chunks imported so far. It is nil if the file is built from the
	// node's own data.
	incoming core.Import
	history  core.History // history of the node that sent the latest chunk
	busy     bool         // true while an import job is running
	// awaitingChunk is true while a chunk request is outstanding. This is possible only in the
	// fetching phase and never while an import job is running.
	awaitingChunk  bool
	retryAt        core.Time     // time at which the chunk request times out, or core.Never
	tries          int           // number of timed-out requests for the next chunk
	silentSources  int           // number of peers that timed out since the last install
	sourceSince    core.Time     // time of the first request to the current source
	wastedWait     time.Duration // time lost to timeouts with the current source
	firstRequestAt core.Time     // time of the first request for the next chunk
	lastRequestAt  core.Time     // time of the most recent chunk request
	// expectedWait is the time to allow for the next chunk. It is twice the latency of the previous
	// chunk, or 0 if none has arrived.
	expectedWait time.Duration
	window       chunkWindow
	progress     transferProgress
	referral     referralState
	pause        spacePause
	declined     uint64 // number of offers that were declined
	chunks       uint64
	// entries and totalEntries are the results of incoming.Progress after the last import job.
	entries, totalEntries uint64
	completed             uint64 // number of snapshots installed
	// logBase is the last instance of a snapshot that is installed in the state machine but not yet
	// recorded in the log, or 0 if there is none.
	logBase   core.Instance
	setting   []byte // cluster members and settings in the snapshot, encoded
	lastError string // reason why the last attempt was abandoned
	// failures is the number of consecutive attempts to fetch a snapshot that have failed. It is reset
	// once the node needs no snapshot.
	failures int
}

type installPhase uint8

const (
	installIdle installPhase = iota
	installFetching
	installBuilding
	installQuiescing // all chunks are imported, waiting for running jobs
	installFinishing // verifying the file and renaming it into place
)

// check asserts the installer's invariants. own is true if a repair is building the new store file.
func (in *installer) check(own bool) {
	if in.awaitingChunk && (in.phase != installFetching || in.busy) {
		assertf("unexpected outstanding chunk request in install phase %d (import job running: %t)", in.phase, in.busy)
	}
	if in.phase >= installBuilding && in.incoming == nil && !own {
		assertf("no snapshot is being imported in install phase %d", in.phase)
	}
}

// newStore returns the file that is being built to replace the store file.
func (r *Replica) newStore() core.Incoming {
	if own := r.repair.store.own; own != nil {
		return own
	}
	return r.installer.incoming
}

// obsolete reports whether the node has no use for a snapshot of instance i.
func (r *Replica) obsolete(i core.Instance) bool {
	return i <= r.applier.applied && !r.rebuilding && r.repair.store.found == nil
}

// onInstall starts fetching a snapshot from the source selected by the Node, unless an install is
// already in progress or the node is shutting down.
func (r *Replica) onInstall(now core.Time, src core.SnapshotSource) {
	in := &r.installer
	switch {
	case in.phase != installIdle, in.busy, r.stopping.begun, r.rebuilding && r.prefersOwnData():
	case r.awaitsLogFromHolder(now, src.From), in.pause.applies(now, r.space.storeFree):
		in.declined++
	default:
		r.beginFetching(now, src, true)
	}
}

// beginFetching requests the first chunk from src, or from a better source. announce specifies
// whether the Node is notified now.
func (r *Replica) beginFetching(now core.Time, src core.SnapshotSource, announce bool) {
	in := &r.installer
	selected := src.From
	src = r.chooseSource(now, src)
	if src.From != selected {
		r.step(now, core.Redirected{To: src.From})
	}
	in.phase = installFetching
	in.source = src.From
	in.instance = src.Instance
	in.tries = 0
	if in.instance == 0 && r.needsSnapshot() {
		in.instance = max(r.snapshotFloor(), 1)
	}
	in.askedForNewest = in.instance == 0
	in.sourceSince = now
	in.wastedWait = 0
	in.progress.installed = false
	r.announceInstall(now, announce)
	r.requestChunk(now)
}

func (r *Replica) announceInstall(now core.Time, on bool) {
	if r.installer.announced != on {
		r.installer.announced = on
		r.step(now, core.Installing{On: on})
	}
}

// awaitQuiescence begins to wait for the running jobs once the new store file is complete.
func (r *Replica) awaitQuiescence(now core.Time) {
	r.installer.phase = installQuiescing
	r.installer.window.clear()
	r.announceInstall(now, true)
}

// beginImport starts an import when the first chunk of a snapshot arrives. If the snapshot cannot
// be used, it abandons the attempt and returns false.
func (r *Replica) beginImport(now core.Time, m *core.SnapshotChunk) bool {
	in := &r.installer
	if r.obsolete(m.Instance) || !m.Begin {
		r.abandonInstall(now, "the peer's snapshot is not newer than the local state")
		return false
	}
	// The log cannot continue from a snapshot that ends before the log begins. This can happen if
	// the discarded local store had a newer checkpoint than the peer has.
	if m.Instance < r.snapshotFloor() {
		r.abandonInstall(now, "the peer's snapshot ends before the start of the local log")
		return false
	}
	imp, err := r.sm.Import(m.Manifest)
	if err != nil {
		r.noteImportResult(now, err)
		r.abandonInstall(now, err.Error())
		return false
	}
	in.incoming = imp
	in.instance = m.Instance
	in.progress = transferProgress{advancedAt: now}
	in.entries, in.totalEntries = imp.Progress()
	in.pause.triedWith = max(in.pause.triedWith, r.space.storeFree)
	return true
}

func (r *Replica) finishChunk(now core.Time, last bool, err error) {
	in := &r.installer
	in.busy = false
	if err != nil {
		r.noteImportResult(now, err)
		r.abortImport()
		r.abandonInstall(now, err.Error())
		return
	}
	in.chunks++
	in.entries, in.totalEntries = in.incoming.Progress()
	r.noteTransferProgress(now, in.lastRequestAt)
	if last {
		r.awaitQuiescence(now)
		return
	}
	r.sendChunkRequest(now, true)
	r.takeChunk(now)
}

// abandonInstall stops fetching from the current source. Chunks that were already imported are kept
// for the next attempt.
func (r *Replica) abandonInstall(now core.Time, why string) {
	in := &r.installer
	in.phase = installIdle
	in.awaitingChunk = false
	in.retryAt = core.Never
	r.noteFailedAttempt(why)
	in.window.clear()
	in.referral = min(in.referral, referralUsed)
	r.announceInstall(now, false)
}

func (r *Replica) noteFailedAttempt(why string) {
	r.installer.lastError = why
	if !r.prefersOwnData() { // the status of the repair covers such attempts
		r.installer.failures++
	}
}

// abortImport discards the file that is being built to replace the store file.
func (r *Replica) abortImport() {
	if s := &r.repair.store; s.own != nil {
		s.own.Abort()
		s.own = nil
	}
	if r.installer.incoming != nil {
		r.installer.incoming.Abort()
		r.installer.incoming = nil
		r.installer.window.skip()
	}
}

// tickInstall discards an obsolete import, handles timeouts, and installs a complete snapshot once
// all running jobs have finished.
func (r *Replica) tickInstall(now core.Time) {
	in := &r.installer
	r.trackCatchUp(now)
	if in.failures > 0 && in.phase == installIdle && !r.node.CatchingUp() && !r.rebuilding && !r.needsSnapshot() {
		in.failures = 0
	}
	switch {
	case in.phase == installIdle && in.incoming != nil && r.obsolete(in.incoming.Instance()):
		r.abortImport() // the node has already caught up past the snapshot
	case now >= r.leaderlessDue():
		r.abandonInstall(now, "the cluster has no master and the peer is not responding")
	case now >= r.chunkTimeoutDue():
		r.onChunkTimeout(now)
	case in.phase == installQuiescing && r.idle():
		r.startInstall(now)
	}
}

// startInstall starts the job that verifies the complete snapshot and durably replaces the store
// file with it. If the node has meanwhile caught up from the log, it discards the snapshot instead.
func (r *Replica) startInstall(now core.Time) {
	in := &r.installer
	store := r.newStore()
	if store.Instance()+1 < r.log.Stats().Base {
		r.installFailed(now, errLogMovedOn)
		return
	}
	if in.incoming == nil && r.verdict != core.VerdictNone {
		r.installFailed(now, errors.New("the node's own state is in doubt"))
		return
	}
	if r.obsolete(store.Instance()) {
		r.abortImport()
		r.abandonInstall(now, "the node caught up from the log before the snapshot was complete")
		return
	}
	if _, conflict := r.node.History().Conflict(in.history); conflict && in.incoming != nil {
		r.abortImport()
		r.abandonInstall(now, "the node committed entries of a different history while it fetched the snapshot")
		return
	}
	in.phase = installFinishing
	in.busy = true
	var err error
	r.startJob(JobImport, func() { err = store.Finish() }, func(now core.Time) { r.finishInstall(now, err) })
}

func (r *Replica) installFailed(now core.Time, err error) {
	if r.repair.store.own != nil {
		r.replacementFailed(now, err)
		return
	}
	r.abortImport()
	r.abandonInstall(now, err.Error())
}

// finishInstall switches the state machine and then the Node to the installed snapshot. The log is
// updated later by startLogInstall.
func (r *Replica) finishInstall(now core.Time, err error) {
	in := &r.installer
	in.busy = false
	r.noteImportResult(now, err)
	switch {
	case errors.Is(err, core.ErrSnapshot), errors.Is(err, disk.ErrFull):
		r.installFailed(now, err)
		return
	case err != nil:
		// The node cannot continue, because the rename may have succeeded, in which case the open
		// store file has been unlinked.
		r.output.Fatal = fmt.Errorf("stopping because the snapshot could not be installed: %w", err)
		return
	}
	r.publishView(nil, 0) // an open view would keep the old store file alive
	through := r.newStore().Instance()
	if err := r.sm.Adopt(r.newStore()); err != nil {
		r.output.Fatal = fmt.Errorf("cannot open the installed snapshot: %w", err)
		return
	}
	fromPeer := in.incoming != nil
	in.incoming = nil
	in.announced = false
	r.repair.store.own = nil
	in.phase = installIdle
	in.retryAt = core.Never
	in.lastError = ""
	in.failures = 0
	in.silentSources = 0
	in.pause = spacePause{}
	// The snapshot has replaced any diverged state.
	r.rebuilding = false
	r.resetLabel = ""
	clear(r.maintenance.fed) // stop retaining the log for lagging peers
	rewound := through < r.applier.applied
	if rewound { // reads must not go back in time
		r.readFloor = max(r.readFloor, r.applier.applied)
	}
	r.applier.applied = through
	r.failCovered(through)
	r.failSent()
	r.discarder.noteWrite(now, forCheckpoint, nil)
	r.discarder.through = 0
	r.checkpointer.nextSliceAt = min(r.checkpointer.nextSliceAt, max(now, r.checkpointer.cooldownUntil))
	r.checkpointer.immutable = 0
	r.checkpointer.written = true
	r.checkpointer.mayHaveWork = true
	r.checkpointer.newest, _ = r.sm.Checkpoints()
	r.storeReplaced(now)
	if rewound {
		r.step(now, core.Rebuild{})
	}
	r.step(now, core.Installed{Through: through, Setting: r.sm.Setting(), Fence: r.sm.Fence()})
	if fromPeer { // the log already continues from a store that was built from the node's own data
		in.completed++
		r.noteTransferProgress(now, in.progress.advancedAt)
		in.progress.installed = true
		in.referral = referralNone
		in.logBase = through
		in.setting = r.sm.Setting()
	}
	r.noteApplied(now) // reload the state machine's status, which the snapshot changed
}

// startLogInstall starts the job that creates the first log segment after an installed snapshot. No
// other log sync runs until the job finishes.
func (r *Replica) startLogInstall() {
	r.syncing = true
	j := r.log.NextInstall(r.installer.logBase, r.installer.setting)
	r.startJob(JobSync, j.Run, func(now core.Time) { r.finishLogInstall(now, j) })
}

func (r *Replica) finishLogInstall(now core.Time, j *tlog.InstallJob) {
	r.syncing = false
	err := r.log.FinishInstall(j)
	if errors.Is(err, tlog.ErrNoSpace) {
		r.noteDiskFull(now)
		return
	}
	if err != nil && !r.log.Failed() {
		// The old segments are missing or unreadable, and nothing can be appended until they are replaced.
		r.noteDamage(now, &r.repair.log.fileRepair, err, true)
		r.noteSynced(now, r.synced)
		return
	}
	if err != nil {
		r.output.Fatal = fmt.Errorf("stopping because a new log segment could not be started after the snapshot: %w", err)
		return
	}
	r.space.full = false
	r.installer.logBase = 0
	r.maintenance.scheduleSoon(now)
	r.syncMarkerAt = now.Add(syncMarkerAfter)
}
