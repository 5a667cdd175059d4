package replica

import (
	"cmp"
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// spaceCheckInterval is the maximum interval between checks of free disk space. A check also runs
// whenever half a log segment has been written.
const spaceCheckInterval = time.Second

// These constants set the free space margin, in log segments and in bytes. The node starts writing
// checkpoints early when the free space, minus the space that checkpoints need, falls below roughly
// the larger of the two. A margin is required because that need grows as soon as a checkpoint
// starts.
const (
	shortSegments = 4
	shortBytes    = 8 << 20
)

// raisedFor is how long the thresholds for low space stay raised after space was last below them,
// to avoid flapping. The time is limited because a small disk may never reach the raised thresholds.
const raisedFor = 5 * time.Second

// minHistoryDivisor sets the amount of history that is too small to be worth compacting for space,
// as a fraction of a log segment.
const minHistoryDivisor = 64

// spaceMonitor tracks the free space on the log disk and the store disk, which may be the same. It
// distinguishes two levels of shortage:
//
//   - Short: the node writes checkpoints early. If the log disk is affected, the node also ignores
//     the log retention settings. If the store disk is affected, the master compacts history.
//   - Low: the node rejects updates that grow the store. This starts early enough that a checkpoint
//     can still complete and allow the log to be truncated.
type spaceMonitor struct {
	checkAt core.Time
	busy    bool
	// writtenAtCheck is the total number of bytes that had been written to the log when writes last
	// triggered a free space check.
	writtenAtCheck int64
	logFree        uint64 // free bytes on the log's disk at the last check
	storeFree      uint64 // free bytes on the store's disk at the last check
	// needed is the free space on the store's disk below which space is or stays low.
	needed        uint64
	known         bool // true once a check has succeeded
	unevaluated   bool // true until evaluateSpace has processed the last check
	short         bool // true if space is short enough to force early checkpoints
	dropRetention bool // true if log retention is ignored to free space
	low           bool // true if updates that grow the store are rejected
	// full is true after a write has failed because the disk is full. It is cleared when a log
	// write succeeds or no log write is pending.
	full    bool
	retryAt core.Time // time at which to retry log writes while the disk is full

	raisedUntil core.Time // see raisedFor

	historyLimit uint64 // see core.Space
	history      uint64 // size of the history at the last evaluation
	// excessSince is the time since which space has been low and the history has exceeded its limit,
	// or 0.
	excessSince core.Time
	// compacted is true if history was compacted and no checkpoint has been requested since. Only
	// checkpoints free the pages of that history.
	compacted bool
}

// noteDiskFull records that a write failed because the disk was full, and schedules a retry.
func (r *Replica) noteDiskFull(now core.Time) {
	r.handOverForSpace(now)
	r.space.full = true
	r.space.low = true
	r.space.raisedUntil = now.Add(raisedFor)
	r.space.retryAt = now.Add(diskFullRetry)
	r.space.checkAt = now
}

// noteWritten schedules a free space check each time half a segment has been written. bytes is the
// total amount written to the log since startup.
func (s *spaceMonitor) noteWritten(now core.Time, bytes, segment int64) {
	if bytes-s.writtenAtCheck >= segment/2 {
		s.writtenAtCheck = bytes
		s.checkAt = now
	}
}

// spaceCheckDue returns the time of the next free space check, or core.Never while one is running.
func (r *Replica) spaceCheckDue() core.Time {
	if r.space.busy {
		return core.Never
	}
	return r.space.checkAt
}

// tickSpace starts a free space check if one is due. The check runs as a job because it makes
// system calls that may block. The same job checks that no file has been removed.
func (r *Replica) tickSpace(now core.Time) {
	s := &r.space
	if now < r.spaceCheckDue() {
		return
	}
	s.busy = true
	s.checkAt = now.Add(spaceCheckInterval)
	var log, store uint64
	var err, err2 error
	var detached bool
	presence := r.log.NextPresence()
	generation := r.storeGeneration
	run := func() {
		presence.Run()
		detached = r.sm.Detached()
		log, err = r.disk.Free()
		store, err2 = r.sm.Free()
	}
	r.startJob(JobMaintenance, run, func(now core.Time) {
		s.busy = false
		r.noteLogError(now, r.log.FinishPresence(presence))
		if detached && generation == r.storeGeneration && r.installer.phase != installFinishing {
			r.noteDamage(now, &r.repair.store.fileRepair, errStoreLost, true)
		}
		if err == nil && err2 == nil {
			s.logFree = log
			s.storeFree = store
			s.known = true
			s.unevaluated = true
		}
		r.evaluateSpace(now)
		r.reportSpace(now)
	})
}

// handOverForSpace makes a single leadership transfer attempt when the master's disk space becomes
// low, because another node may have more space. It must be called before space.low is set.
func (r *Replica) handOverForSpace(now core.Time) {
	if !r.space.low && r.node.Role() == core.RoleMaster {
		r.tryHandOver(now, &handOver{to: core.NoSeat, onDone: func(core.Time, error) {}})
	}
}

// evaluateSpace determines whether disk space is short or low. Space is low if a write has found
// the disk full, if the log disk has less than one segment free, or if the store disk cannot hold
// the current and the next checkpoint plus one segment. The extra segment allows for a log on the
// same disk.
//
// The state machine cannot be queried during an apply job. In that case evaluateSpace does nothing,
// and noteApplied calls it again afterwards.
func (r *Replica) evaluateSpace(now core.Time) {
	s := &r.space
	if !s.known || r.applier.busy {
		return
	}
	segment := uint64(r.cfg.TLogMaxSize)
	need := uint64(r.sm.Need()) + segment
	wanted := need + max((shortSegments-1)*segment, shortBytes)
	s.short = min(s.logFree, s.storeFree) < wanted
	s.dropRetention = s.logFree < wanted
	s.needed = need + need/4
	s.historyLimit = 0
	if s.storeFree < wanted {
		// History may use half of the space that remains until updates are rejected.
		s.historyLimit = max((s.storeFree-min(s.storeFree, need))/2, segment/minHistoryDivisor, 1)
	}
	history, _ := r.leaderTasks.History()
	s.compacted = s.compacted || history < s.history
	s.history = history
	if s.logFree < segment || s.storeFree < need {
		s.raisedUntil = now.Add(raisedFor)
	}
	if s.low && now < s.raisedUntil {
		segment += segment / 4
		need += need / 4
	}
	if low := s.full || s.logFree < segment || s.storeFree < need; low != s.low {
		r.handOverForSpace(now)
		s.low = low
		r.checkpointer.endCooldown(now)
		if low {
			r.sm.Shrink()
		}
	}
	r.revokeBackupsForSpace()
	if s.unevaluated { // once per space check, not after every apply job
		s.unevaluated = false
		if !r.awaitsCompaction(now) {
			r.checkpointForSpace()
		}
	}
}

// compactionWait limits how long an early checkpoint waits for the master to compact history.
const compactionWait = 5 * time.Second

// awaitsCompaction reports whether an early checkpoint should wait for the compaction of history.
// Deleting keys copies their values into the history. A checkpoint of those copies might not fit on
// the disk, and would then prevent the compaction from being applied.
func (r *Replica) awaitsCompaction(now core.Time) bool {
	s := &r.space
	history, compacts := r.leaderTasks.History()
	if !s.low || !compacts || s.historyLimit == 0 || history <= s.historyLimit {
		s.excessSince = 0
		return false
	}
	s.excessSince = cmp.Or(s.excessSince, now)
	return now < s.excessSince.Add(compactionWait)
}

// checkpointForSpace requests early checkpoints while disk space is short. It does so only if they
// would allow a log segment to be removed or compacted history to be freed, or if the space needed
// for checkpoints has grown beyond the size of a segment. It must not be called while an apply job
// is running.
func (r *Replica) checkpointForSpace() {
	if !r.space.short || len(r.admin.checkpoints) > 0 || r.rebuilding || r.stopping.begun {
		return
	}
	applied := r.applier.applied
	gains := r.log.Collapsible(applied+1, 1) > r.log.Collapsible(r.restartNeedsFrom(), 1)
	if gains || r.space.compacted || r.sm.Need() > r.cfg.TLogMaxSize {
		r.space.compacted = false
		r.admin.checkpoints = append(r.admin.checkpoints, checkpointWait{instance: applied, both: true, forSpace: true})
	}
}

// keptHistory returns the size of the history if it is worth compacting and only an operator can do
// so. Otherwise it returns 0.
func (r *Replica) keptHistory() uint64 {
	bytes, compacts := r.leaderTasks.History()
	if compacts || bytes <= uint64(r.cfg.TLogMaxSize)/minHistoryDivisor {
		return 0
	}
	return bytes
}

// diskFullError returns the error for an update that is rejected because disk space is low.
func (r *Replica) diskFullError() error {
	if r.keptHistory() > 0 {
		return ErrHistoryKept
	}
	return ErrDiskFull
}
