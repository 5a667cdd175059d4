package replica

import (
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

// spaceMonitor tracks the free space on the log disk and the store disk, which may be the same. It
// distinguishes two levels of shortage:
//
//   - Short: the node writes checkpoints early. If the log disk is affected, the node also ignores
//     the log retention settings.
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
	known          bool   // true once a check has succeeded
	unevaluated    bool   // true until evaluateSpace has processed the last check
	short          bool   // true if space is short enough to force early checkpoints
	dropRetention  bool   // true if log retention is ignored to free space
	low            bool   // true if updates that grow the store are rejected
	// full is true after a write has failed because the disk is full. It is cleared when a log
	// write succeeds or no log write is pending.
	full    bool
	retryAt core.Time // time at which to retry log writes while the disk is full
}

// noteDiskFull records that a write failed because the disk was full, and schedules a retry.
func (r *Replica) noteDiskFull(now core.Time) {
	r.handOverForSpace(now)
	r.space.full = true
	r.space.low = true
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
// system calls that may block.
func (r *Replica) tickSpace(now core.Time) {
	s := &r.space
	if now < r.spaceCheckDue() {
		return
	}
	s.busy = true
	s.checkAt = now.Add(spaceCheckInterval)
	var log, store uint64
	var err, err2 error
	run := func() {
		log, err = r.disk.Free()
		store, err2 = r.sm.Free()
	}
	r.startJob(JobMaintenance, run, func(now core.Time) {
		s.busy = false
		if err == nil && err2 == nil {
			s.logFree = log
			s.storeFree = store
			s.known = true
			s.unevaluated = true
		}
		r.evaluateSpace(now)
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
	if s.low { // raise the thresholds to avoid flapping
		segment += segment / 4
		need += need / 4
	}
	if low := s.full || s.logFree < segment || s.storeFree < need; low != s.low {
		r.handOverForSpace(now)
		s.low = low
		r.checkpointer.endCooldown(now)
	}
	if s.unevaluated { // once per space check, not after every apply job
		s.unevaluated = false
		r.checkpointForSpace()
	}
}

// checkpointForSpace requests early checkpoints while disk space is short. It does so only if they
// would allow a log segment to be removed, or if the space needed for checkpoints has grown beyond
// the size of a segment. It must not be called while an apply job is running.
func (r *Replica) checkpointForSpace() {
	if !r.space.short || len(r.admin.checkpoints) > 0 || r.rebuilding || r.stopping.begun {
		return
	}
	applied := r.applier.applied
	gains := r.log.Collapsible(applied+1, 1) > r.log.Collapsible(r.restartNeedsFrom(), 1)
	if gains || r.sm.Need() > r.cfg.TLogMaxSize {
		r.admin.checkpoints = append(r.admin.checkpoints, checkpointWait{instance: applied, both: true, forSpace: true})
	}
}
