package replica

import (
	"errors"
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// chunkWait is the first timeout for a chunk (a fifth of a lease period, if that is shorter),
// and minChunkTries the number of requests before another peer is tried. The timeout doubles
// with each request: the chunk may be one large value on a slow link, where every needless
// request queues another copy. Once all peers have timed out, each gets one more request, and
// so twice the time.
const (
	chunkWait     = time.Second
	minChunkTries = 4
)

// installer fetches a snapshot chunk by chunk while the state machine keeps running. After the
// last chunk it lets the running jobs drain and switches over. The order on disk is: temporary
// file, verify, sync, rename, directory sync, a new segment of the log; only then may old
// segments be removed.
//
//	idle -> fetching -> (last chunk) -> quiescing -> finishing -> idle
//
// Imported chunks stay when a source is lost. The next source continues behind them if it has
// a snapshot of the same instance.
type installer struct {
	phase          installPhase
	source         core.Seat     // the peer that is asked for chunks
	instance       core.Instance // of the snapshot; 0: the source's newest
	askedForNewest bool          // if the source answers Gone now, it has no other snapshot
	incoming       core.Import   // the chunks imported so far; never nil from installQuiescing on
	busy           bool          // an import job is running
	awaitingChunk  bool          // a request is unanswered; only in installFetching, and never while busy
	retryAt        core.Time     // when that request times out; Never unless awaitingChunk
	tries          int           // how many requests for the next chunk have timed out
	silentSources  int           // how many sources timed out since the last snapshot was installed
	sourceSince    core.Time     // when the present source was first asked
	wastedWait     time.Duration // time since sourceSince spent on requests that timed out
	firstRequestAt core.Time     // when the next chunk was first requested
	lastRequestAt  core.Time     // when it was last requested
	expectedWait   time.Duration // twice the time that the previous chunk took; 0: none came yet
	chunks         uint64
	completed      uint64        // snapshots installed
	logBase        core.Instance // the log has yet to begin a segment above this instance; 0: nothing to do
	setting        []byte        // the cluster's encoded setting as of logBase
	lastError      string        // why the last attempt was abandoned
}

type installPhase uint8

const (
	installIdle installPhase = iota
	installFetching
	installQuiescing // all chunks are imported; the running jobs drain
	installFinishing // the file is put in place
)

func (in *installer) check() {
	if in.awaitingChunk && (in.phase != installFetching || in.busy) {
		assertf("a chunk is awaited in phase %d, import job running: %t", in.phase, in.busy)
	}
	if in.phase >= installQuiescing && in.incoming == nil {
		assertf("install phase %d without a snapshot", in.phase)
	}
}

// onInstall begins to fetch a snapshot from the source that the node has picked.
func (r *Replica) onInstall(now core.Time, src core.SnapshotSource) {
	in := &r.installer
	if in.phase != installIdle || in.busy || r.stopping.begun {
		return
	}
	if in.incoming != nil && src.Instance != 0 && in.incoming.Instance() != src.Instance {
		r.abortImport()
	}
	in.phase = installFetching
	in.source = src.From
	in.instance = src.Instance
	in.tries = 0
	in.askedForNewest = src.Instance == 0
	in.sourceSince = now
	in.wastedWait = 0
	r.step(now, core.Installing{On: true})
	r.requestChunk(now)
}

// requestChunk asks the source for the chunk that follows those imported so far.
func (r *Replica) requestChunk(now core.Time) {
	in := &r.installer
	m := &core.SnapshotFetch{Instance: in.instance, Begin: true}
	if in.incoming != nil {
		m.Instance = in.incoming.Instance()
		m.After, m.Begin = in.incoming.After()
	}
	in.lastRequestAt = now
	if in.tries == 0 {
		in.firstRequestAt = now
	}
	first := r.firstChunkWait()
	wait := max(first<<in.tries, min(in.expectedWait, first<<(r.chunkTries()-1)))
	in.awaitingChunk, in.retryAt = true, min(now.Add(wait), r.sourceDeadline())
	r.output.Send = append(r.output.Send, r.node.Address(in.source, m))
}

func (r *Replica) firstChunkWait() time.Duration { return min(chunkWait, r.cfg.Core.LeasePeriod/5) }

// chunkTries is the maximum number of requests to one source for one chunk.
func (r *Replica) chunkTries() int {
	return minChunkTries + min(r.silentRounds(), 1)
}

// silentRounds is how often all possible sources have timed out since the last snapshot was
// installed. Timeouts grow only after a whole round: until then dead peers explain the silence
// as well as slow links do.
func (r *Replica) silentRounds() int {
	peers := 0 // learners are asked for nothing
	for _, seat := range r.node.Voters() {
		if seat != r.cfg.Core.Self {
			peers++
		}
	}
	return r.installer.silentSources / max(peers, 1)
}

// chunkTimeoutDue is when the unanswered request for a chunk times out.
func (r *Replica) chunkTimeoutDue() core.Time {
	if !r.installer.awaitingChunk {
		return core.Never
	}
	return r.installer.retryAt
}

// sourceDeadline is when the source is abandoned if the awaited chunk has not arrived.
func (r *Replica) sourceDeadline() core.Time {
	return r.installer.firstRequestAt.Add(r.firstChunkWait() * (1<<r.chunkTries() - 1))
}

// leaderlessDue is when a silent source is abandoned because the cluster has no master. A node
// doesn't campaign while it installs a snapshot. Without this limit, all electable nodes could
// wait for a source whose small messages arrive and whose chunks don't.
func (r *Replica) leaderlessDue() core.Time {
	in := &r.installer
	if in.phase != installFetching || !in.awaitingChunk {
		return core.Never
	}
	return max(r.node.CampaignsAt(), in.firstRequestAt.Add(r.cfg.Core.LeasePeriod/2))
}

// sourceTooLossy reports whether at least half of the time with this source went into
// timeouts. Such a link delivers every chunk in the end, but another peer's may be sound. The
// tolerated time doubles with each round, since all links may be that bad.
func (r *Replica) sourceTooLossy(now core.Time) bool {
	in := &r.installer
	tolerated := r.firstChunkWait() * (1<<min(minChunkTries+r.silentRounds(), 20) - 1)
	return in.wastedWait >= tolerated && 2*in.wastedWait >= now.Sub(in.sourceSince)
}

// onSnapshotChunk starts to import the awaited chunk, and ignores any other.
func (r *Replica) onSnapshotChunk(now core.Time, env core.Envelope) {
	in := &r.installer
	m := env.Msg.(*core.SnapshotChunk)
	if in.phase != installFetching || in.busy || !in.awaitingChunk || env.From != in.source {
		return
	}
	if m.Gone {
		r.abortImport()
		if in.askedForNewest { // its snapshot may have a damaged page: try another peer
			r.abandonInstall(now, "the peer has no snapshot that it can read")
			return
		}
		in.instance = 0
		in.askedForNewest = true
		r.requestChunk(now)
		return
	}
	if in.incoming == nil && !r.beginImport(now, m) {
		return
	}
	after, begin := in.incoming.After()
	if m.Instance != in.incoming.Instance() || m.Begin != begin || m.After != keySum(after) {
		return // an answer to an earlier request
	}
	in.awaitingChunk = false
	in.busy = true
	in.tries = 0
	in.retryAt = core.Never
	in.expectedWait = 2 * now.Sub(in.firstRequestAt)
	var err error
	r.startJob(JobImport, func() { err = in.incoming.Add(m.Bytes) }, func(now core.Time) { r.finishChunk(now, m.Done, err) })
}

// beginImport opens an import for the first chunk of a snapshot. If the snapshot is of no use,
// it abandons the attempt and returns false.
func (r *Replica) beginImport(now core.Time, m *core.SnapshotChunk) bool {
	in := &r.installer
	if m.Instance <= r.applier.applied && !r.rebuilding || !m.Begin {
		r.abandonInstall(now, "the peer's snapshot is not newer")
		return false
	}
	if m.Instance+1 < r.log.Stats().Base { // the store that was set aside had a newer checkpoint than the peer has
		r.abandonInstall(now, "the peer's snapshot ends before the log begins")
		return false
	}
	imp, err := r.sm.Import(m.Manifest)
	if err != nil {
		r.abandonInstall(now, err.Error())
		return false
	}
	in.incoming = imp
	in.instance = m.Instance
	return true
}

func (r *Replica) finishChunk(now core.Time, last bool, err error) {
	in := &r.installer
	in.busy = false
	switch {
	case err != nil:
		r.abortImport()
		r.abandonInstall(now, err.Error())
	case last:
		in.chunks++
		in.phase = installQuiescing
	default:
		in.chunks++
		r.requestChunk(now)
	}
}

// abandonInstall ends the attempt with the present source. Imported chunks stay for the next
// attempt.
func (r *Replica) abandonInstall(now core.Time, why string) {
	in := &r.installer
	in.phase = installIdle
	in.awaitingChunk = false
	in.retryAt = core.Never
	in.lastError = why
	r.step(now, core.Installing{On: false})
}

// abortImport discards the chunks imported so far.
func (r *Replica) abortImport() {
	if r.installer.incoming != nil {
		r.installer.incoming.Abort()
		r.installer.incoming = nil
	}
}

// tickInstall discards an obsolete import, handles timeouts, and installs a complete snapshot
// once the running jobs have ended.
func (r *Replica) tickInstall(now core.Time) {
	in := &r.installer
	switch {
	case in.phase == installIdle && in.incoming != nil && in.incoming.Instance() <= r.applier.applied && !r.rebuilding:
		r.abortImport() // catch-up by log has overtaken the snapshot
	case now >= r.leaderlessDue():
		r.abandonInstall(now, "nobody leads, and the peer is silent")
	case now >= r.chunkTimeoutDue():
		r.onChunkTimeout(now)
	case in.phase == installQuiescing && r.idle():
		r.startInstall(now)
	}
}

// onChunkTimeout requests the chunk again, or abandons its source.
func (r *Replica) onChunkTimeout(now core.Time) {
	in := &r.installer
	in.tries++
	in.wastedWait += now.Sub(in.lastRequestAt)
	if now >= r.sourceDeadline() || r.sourceTooLossy(now) {
		in.silentSources++
		r.abandonInstall(now, fmt.Sprintf("no answer from %s", r.node.NameOf(in.source)))
		return
	}
	r.requestChunk(now)
}

// startInstall starts the job that puts the complete snapshot in place, where a restart finds
// it.
func (r *Replica) startInstall(now core.Time) {
	in := &r.installer
	if in.incoming.Instance() <= r.applier.applied && !r.rebuilding {
		r.abortImport()
		r.abandonInstall(now, "the log was faster")
		return
	}
	in.phase = installFinishing
	in.busy = true
	var err error
	r.startJob(JobImport, func() { err = in.incoming.Finish() }, func(now core.Time) { r.finishInstall(now, err) })
}

// finishInstall switches to the snapshot: first the state machine, then the node. The log
// follows in startLogInstall.
func (r *Replica) finishInstall(now core.Time, err error) {
	in := &r.installer
	in.busy = false
	switch {
	case errors.Is(err, core.ErrSnapshot), errors.Is(err, disk.ErrFull):
		r.abortImport()
		r.abandonInstall(now, err.Error())
		return
	case err != nil:
		// The rename may have happened, and then the open store is an unlinked file.
		r.output.Fatal = fmt.Errorf("the snapshot could not be put in place, so this node stops: %w", err)
		return
	}
	r.publishView(nil, 0) // a view on the old state would keep its file
	if err := r.sm.Adopt(in.incoming); err != nil {
		r.output.Fatal = fmt.Errorf("the installed snapshot can't be opened: %w", err)
		return
	}
	through := in.incoming.Instance()
	in.incoming = nil
	in.phase = installIdle
	in.retryAt = core.Never
	in.lastError = ""
	in.completed++
	in.silentSources = 0
	// the snapshot has replaced any diverged store
	r.rebuilding = false
	r.resetLabel = ""
	clear(r.upkeep.fed) // earlier feeds no longer pin the log
	r.applier.applied = through
	r.failCovered(through)
	r.checkpointer.immutable = 0
	r.checkpointer.written = true
	r.checkpointer.mayHaveWork = true
	r.checkpointer.newest, _ = r.sm.Checkpoints()
	r.step(now, core.Installed{Through: through, Setting: r.sm.Setting()})
	in.logBase, in.setting = through, r.sm.Setting()
	r.noteApplied(now) // the old state may have been full, or dirty
}

// startLogInstall begins the segment above the snapshot. Nothing else syncs the
// log meanwhile.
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
	if err != nil {
		r.output.Fatal = fmt.Errorf("the log could not begin above the snapshot, so this node stops: %w", err)
		return
	}
	r.space.full = false
	r.installer.logBase = 0
	r.upkeep.scheduleSoon(now)
	r.syncMarkerAt = now.Add(syncMarkerAfter)
}
