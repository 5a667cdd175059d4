package tlog

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
)

// SyncJob makes one batch durable. It is the Log's again after FinishSync.
type SyncJob struct {
	w         *writer
	recs      []core.Record
	state     core.HardState
	completes core.Position // the newest append that this batch completes; 0: none
	prefix    queuePrefix
	isMarker  bool

	hasReserve      bool // the job may release the reserve
	releasedReserve bool

	placement placement
	err       error
	ran       bool
}

// Run writes and syncs, on any goroutine. It rolls to a new segment first when
// the newest one is full, and releases the reserve when the disk is.
func (j *SyncJob) Run() {
	j.ran = true
	j.placement, j.err = j.w.writeAndSync(j.recs, j.state)
	if !isNoSpace(j.err) || !j.hasReserve {
		return
	}
	j.releasedReserve = true
	j.err = j.w.releaseReserve()
	if j.err == nil {
		j.placement, j.err = j.w.writeAndSync(j.recs, j.state)
	}
}

// releaseReserve removes the reserve file, to free space on a full disk.
func (w *writer) releaseReserve() error {
	err := w.d.Remove(join(w.opts.Dir, reserveName))
	if errors.Is(err, disk.ErrNotExist) {
		return nil
	}
	return err
}

// NextSync makes a batch of what was appended (of at most 128 records; the rest
// waits for the next) and hands out the job that makes it durable. It returns
// nil when nothing waits, when a job is in flight, or after a failure.
func (l *Log) NextSync() *SyncJob {
	if l.writerLent || l.failed || l.queue.empty() {
		return nil
	}
	recs, state, completes, prefix := l.queue.peek(l.job.recs[:0], l.w.state.Commit, l.opts.BatchBytes)
	l.prepareSync(SyncJob{recs: recs, state: state, completes: completes, prefix: prefix})
	return &l.job
}

// NextSyncMarker returns the job that writes a sync marker: an empty batch that proves to a later
// start that the batch before it was synced. It returns nil if the newest batch is a sync
// marker, if an append is queued or a job in flight, or after a failure. The caller asks when
// nothing was appended for a second.
func (l *Log) NextSyncMarker() *SyncJob {
	if l.writerLent || l.failed || l.endsWithMarker || !l.queue.empty() {
		return nil
	}
	l.prepareSync(SyncJob{recs: l.job.recs[:0], state: l.w.state, isMarker: true})
	return &l.job
}

func (l *Log) prepareSync(j SyncJob) {
	l.lendWriter()
	j.w = l.w
	j.hasReserve = l.space.hasReserve
	l.job = j
}

// lendWriter gives the writer to a job, with what it needs to begin a new segment.
func (l *Log) lendWriter() {
	l.writerLent = true
	l.w.base, l.w.oldest, l.w.hasAhead = l.base, l.oldest(), l.space.hasAhead
}

// FinishSync takes the job back, and returns the position through which all
// appends are durable. ErrNoSpace: the disk is full, and nothing has happened;
// what was appended waits, in order, and NextSync gives it again: the caller asks
// after a while (250 ms), or at once if its own state needs it. After any other
// error it stops for good: nothing is known about what the failed sync covered,
// and it isn't tried again.
func (l *Log) FinishSync(j *SyncJob) (durable core.Position, err error) {
	if !l.writerLent || j != &l.job || !j.ran {
		assertf("a sync job came back that isn't out, or didn't run")
	}
	l.reclaimWriter()
	if j.releasedReserve {
		l.space.hasReserve = false
	}
	clear(j.recs) // lets go of the bytes: those that are needed are in the queue
	if isNoSpace(j.err) {
		l.space.writeFailed()
		return l.durable, fmt.Errorf("%w: %w", ErrNoSpace, j.err)
	}
	if j.err != nil {
		l.failed = true
		return l.durable, j.err
	}
	l.space.writeSucceeded(j.releasedReserve, l.opts.Reserve)
	if j.completes != 0 {
		l.durable = j.completes
	}
	l.applyNotices(j)
	l.queue.drop(j.prefix)
	l.endsWithMarker = j.isMarker
	l.batches++
	l.written += j.placement.end - j.placement.off
	l.addBatch(j.placement)
	l.cache.trim(l.opts.CacheBytes, l.durable)
	return l.durable, nil
}

// applyNotices updates the damage by the node's own notices in a durable batch: RecordForgotten
// and RecordHealed.
func (l *Log) applyNotices(j *SyncJob) {
	for i := range l.queue.recs[:j.prefix.records] {
		switch r := &l.queue.recs[i]; r.Kind {
		case core.RecordForgotten:
			l.damage = l.damage.clone()
			l.damage.addForgotten(r.Instance, r.Ballot.Member, address{j.placement.segment, j.placement.end})
		case core.RecordHealed:
			l.damage = l.damage.clone()
			l.damage.heal(r.Instance)
			l.startDamage = nil
		default: // no notice of a node
		}
	}
}

// reclaimWriter takes the writer back from a job.
func (l *Log) reclaimWriter() {
	l.writerLent = false
	l.headerHasForgotten = l.w.head.forgotten.present
	if l.w.usedAhead {
		l.space.hasAhead = false
		l.w.usedAhead = false
	}
}
