package tlog

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
)

// SyncJob writes and syncs one batch. The Log reuses the job, so the caller must not use it after
// FinishSync.
type SyncJob struct {
	w         *writer
	recs      []core.Record
	state     core.HardState
	completes core.Position // position of the last append that this batch completes, or 0
	prefix    queuePrefix
	isMarker  bool

	hasReserve      bool // true if the job may delete the reserve file to free space
	releasedReserve bool

	placement placement
	detached  bool // true if the segment was found to be removed after the sync
	err       error
	ran       bool
}

// Run writes and syncs the batch. It may be called on any goroutine. It rolls to a new segment if
// the active one is full. If the disk is full and the reserve file exists, Run deletes that file
// and retries once.
func (j *SyncJob) Run() {
	j.ran = true
	defer func() { j.detached = j.err == nil && j.w.file.Detached() }()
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

// releaseReserve deletes the reserve file to free space on a full disk.
func (w *writer) releaseReserve() error {
	err := w.d.Remove(join(w.opts.Dir, reserveName))
	if errors.Is(err, disk.ErrNotExist) {
		return nil
	}
	return err
}

// NextSync returns a job that writes and syncs the next batch of appended records. A batch is
// limited to 128 records and by Options.BatchBytes, and the other records stay queued. NextSync
// returns nil if the queue is empty, a sync or install job is in flight, or the log has failed.
func (l *Log) NextSync() *SyncJob {
	if l.writerLent || l.failed || l.queue.empty() {
		return nil
	}
	recs, state, completes, prefix := l.queue.peek(l.job.recs[:0], l.w.state.Commit, l.opts.BatchBytes)
	l.batchSizes.add(recs, &l.opts)
	l.prepareSync(SyncJob{recs: recs, state: state, completes: completes, prefix: prefix})
	return &l.job
}

// NextSyncMarker returns a job that writes a sync marker, an empty batch that proves to recovery
// that the previous batch was synced. Call it after the log has been idle for a second. It returns
// nil if the log already ends with a sync marker, an append is queued, a sync or install job is in
// flight, or the log has failed.
func (l *Log) NextSyncMarker() *SyncJob {
	if l.writerLent || l.failed || l.endsWithMarker || !l.queue.empty() {
		return nil
	}
	state := l.w.state
	state.Commit = max(state.Commit, l.state.Commit)
	l.batchSizes = batchSizes{} // the load has ended
	l.prepareSync(SyncJob{recs: l.job.recs[:0], state: state, isMarker: true})
	return &l.job
}

// NoteCommit raises the commit index that the next sync marker records. All chosen entries and
// settings up to commit must have been appended. The last update before an idle period is then
// known as chosen after a restart, although no later append has recorded that.
func (l *Log) NoteCommit(commit core.Instance) { l.state.Commit = max(l.state.Commit, commit) }

func (l *Log) prepareSync(j SyncJob) {
	l.lendWriter()
	j.w = l.w
	j.hasReserve = l.space.hasReserve
	l.job = j
}

// lendWriter reserves the writer for a job and gives it the state needed to start a new segment.
func (l *Log) lendWriter() {
	l.writerLent = true
	l.w.base = l.base
	l.w.oldest = l.oldest()
	l.w.hasAhead = l.space.hasAhead
	l.w.largeBatches = l.batchSizes.large
}

// FinishSync completes a job that has run and returns the position up to which all appends are
// durable.
//
// If the disk is full, it returns ErrNoSpace and the records stay queued in order. The caller may
// call NextSync again at any time, normally after a short delay such as 250 ms.
//
// If another process has removed the segment or the directory, it returns ErrMissing. The caller
// must then treat no further append as durable until it has rewritten the log (see NextRewrite).
//
// Any other error is permanent and the caller must stop. A failed sync is never retried, because it
// is unknown which writes reached the disk.
func (l *Log) FinishSync(j *SyncJob) (durable core.Position, err error) {
	if !l.writerLent || j != &l.job || !j.ran {
		assertf("FinishSync called with a job that is not in flight or has not run")
	}
	l.reclaimWriter()
	if j.releasedReserve {
		l.space.hasReserve = false
	}
	// Drop the job's references to the record bodies. The queue still holds any that must be
	// retried.
	clear(j.recs)
	if isNoSpace(j.err) {
		return l.durable, fmt.Errorf("%w: %w", ErrNoSpace, j.err)
	}
	if errors.Is(j.err, disk.ErrNotExist) {
		return l.durable, fmt.Errorf("%w: %w", ErrMissing, j.err)
	}
	if j.err != nil {
		l.failed = true
		return l.durable, j.err
	}
	if j.completes != 0 {
		assert(j.completes > l.durable, "the durable position only grows")
		l.durable = j.completes
	}
	l.applyNotices(j)
	l.queue.drop(j.prefix)
	assert(l.queue.empty() == (l.durable == l.queue.last), "an append leaves the queue exactly when it is reported as durable")
	assert(!l.queue.empty() || l.w.state.Promised == l.state.Promised, "the last batch holds the latest promise once all appends are durable")
	l.endsWithMarker = j.isMarker
	l.batches++
	l.written += j.placement.end - j.placement.off
	l.addBatch(j.placement)
	l.cache.trim(l.opts.CacheBytes, l.durable)
	if j.detached {
		return l.durable, removedFile(segmentName(j.placement.segment))
	}
	return l.durable, nil
}

// applyNotices updates the known damage from the batch that j has synced, which may record lost
// promises (RecordForgotten) or a repair (RecordHealed).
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
		default: // other record kinds do not affect the known damage
		}
	}
}

// reclaimWriter returns ownership of the writer from a finished job to the Log.
func (l *Log) reclaimWriter() {
	l.writerLent = false
	l.headerHasForgotten = l.w.head.forgotten.present
	l.headerOldest = l.w.head.oldest
	if l.w.usedAhead {
		l.space.hasAhead = false
		l.w.usedAhead = false
	}
}
