package replica

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// spaceEvery is the longest interval between two checks of the free space. It is also checked
// whenever half a segment has been written.
const spaceEvery = time.Second

// Space is short when less than about this much is free beyond what checkpoints may write. The
// margin is needed because that amount grows as soon as a checkpoint begins.
const (
	shortSegments = 4
	shortBytes    = 8 << 20
)

// spaceMonitor watches the free space of the log's disk and the store's, which may be the
// same. When space gets short, the node checkpoints early and removes log regardless of
// retention. If it gets low all the same, the node refuses updates that grow the store, early
// enough that a checkpoint can still finish and free the log.
type spaceMonitor struct {
	checkAt        core.Time
	busy           bool
	writtenAtCheck int64     // bytes that the log had written when its growth last caused a check
	logFree        uint64    // free bytes on the log's disk at the last check
	storeFree      uint64    // likewise on the store's disk
	known          bool      // a check has succeeded
	unevaluated    bool      // evaluateSpace has not seen the last check yet
	short          bool      // checkpoints are written early
	dropRetention  bool      // the log's retention doesn't count
	low            bool      // updates that grow the store are refused
	full           bool      // a write failed for lack of space
	retryAt        core.Time // while full, the log is not written before this time
}

// noteDiskFull records that a write failed for lack of space, and schedules the retry.
func (r *Replica) noteDiskFull(now core.Time) {
	r.handOverForSpace(now)
	r.space.full = true
	r.space.low = true
	r.space.retryAt = now.Add(diskFullRetry)
	r.space.checkAt = now
}

// noteWritten schedules a check after each half segment. bytes is the total that the log has
// written since the start.
func (s *spaceMonitor) noteWritten(now core.Time, bytes, segment int64) {
	if bytes-s.writtenAtCheck >= segment/2 {
		s.writtenAtCheck = bytes
		s.checkAt = now
	}
}

// spaceCheckDue is when tickSpace has something to do.
func (r *Replica) spaceCheckDue() core.Time {
	if r.space.busy {
		return core.Never
	}
	return r.space.checkAt
}

// tickSpace checks the free space. That is a system call, so it runs as a job.
func (r *Replica) tickSpace(now core.Time) {
	s := &r.space
	if now < r.spaceCheckDue() {
		return
	}
	s.busy = true
	s.checkAt = now.Add(spaceEvery)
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

// handOverForSpace makes one attempt to hand over when a master's space becomes low: another
// node may have more. Call it before setting space.low.
func (r *Replica) handOverForSpace(now core.Time) {
	if !r.space.low && r.node.Role() == core.RoleMaster {
		r.tryHandOver(now, &handOver{to: core.NoSeat, onDone: func(core.Time, error) {}})
	}
}

// evaluateSpace decides whether space is short or low. It is low if the log has less than a
// segment free, or the store less than the running and the next checkpoint may write plus a
// segment, since the log may share its disk. The state machine can't be asked during an apply
// job, so noteApplied calls this again afterwards.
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
	if s.low { // hysteresis
		segment += segment / 4
		need += need / 4
	}
	if low := s.full || s.logFree < segment || s.storeFree < need; low != s.low {
		r.handOverForSpace(now)
		s.low = low
		r.checkpointer.endRest(now)
	}
	if s.unevaluated { // not after every apply
		s.unevaluated = false
		r.checkpointForSpace()
	}
}

// checkpointForSpace requests early checkpoints while space is short, if they free a segment
// of the log, or if the next checkpoint may already need more than a segment. No apply job may
// be running.
func (r *Replica) checkpointForSpace() {
	if !r.space.short || len(r.orders.checkpoints) > 0 || r.rebuilding || r.stopping.begun {
		return
	}
	applied := r.applier.applied
	gains := r.log.Collapsible(applied+1, 1) > r.log.Collapsible(r.restartNeedsFrom(), 1)
	if gains || r.sm.Need() > r.cfg.TLogMaxSize {
		r.orders.checkpoints = append(r.orders.checkpoints, checkpointWait{instance: applied, both: true, forSpace: true})
	}
}
