package tlog

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
)

// InstallJob makes the log continue from an installed snapshot by starting a new segment that
// replaces all others. The caller must not use the job after FinishInstall.
type InstallJob struct {
	w              *writer
	snapshot       core.Instance
	state          core.HardState
	chosen         core.Instance  // highest commit index that a corrupt log has recorded, or 0
	oldLog         *ReadJob       // locates entries in the segments being replaced
	last           core.Instance  // last instance to copy, which may be a chosen one whose entry is lost
	copied         core.Instance  // highest instance that the snapshot or the new segment holds so far
	writtenHoles   []hole         // lost batches already recorded in the new segment
	writtenUnknown []core.Unknown // unreadable entries already recorded in the new segment

	hasReserve      bool
	releasedReserve bool

	index     index
	damage    *damage
	damageSum uint64
	err       error
	ran       bool
}

// NextInstall returns a job that makes the log continue from a snapshot at instance s. The state
// machine must already have installed the snapshot durably, and no sync may be in flight.
//
// The job writes a segment that replaces all others. The segment contains the promised ballot, the
// snapshot's cluster setting and this log's entries above s. Entries at or below s become obsolete
// immediately, even if the job fails.
//
// Appends that are not yet durable are written after the job, together with their hard state. That
// state cannot be written earlier, because its commit index may depend on the queued entries and
// its promise may be newer than they are.
func (l *Log) NextInstall(s core.Instance, setting []byte) *InstallJob {
	if l.writerLent || l.failed {
		assertf("NextInstall called while a write job is in flight or after one has failed")
	}
	state := l.w.state
	state.Commit = max(state.Commit, s)
	read := &ReadJob{d: l.d, rare: l.opts.Rare, dir: l.opts.Dir, damage: l.damage, from: max(s+1, l.base)}
	read.extents, read.tail = l.index.snapshot()
	l.raiseBase(s + 1)
	l.lendWriter()
	l.w.setting = laterSetting(l.w.setting, setting)
	l.w.oldest = l.w.id.newest + 1
	l.installing = &InstallJob{w: l.w, snapshot: s, state: state, chosen: l.chosen, oldLog: read,
		last: max(l.last, state.Commit), hasReserve: l.space.hasReserve}
	return l.installing
}

// Run writes and syncs the new segment. It may be called on any goroutine. If the disk is full and
// the reserve file exists, Run deletes that file and retries once.
func (j *InstallJob) Run() {
	j.runWithReserve(j.writeSegment)
}

func (j *InstallJob) runWithReserve(write func() error) {
	j.ran = true
	j.err = write()
	if !isNoSpace(j.err) || !j.hasReserve {
		return
	}
	j.releasedReserve = true
	j.err = j.w.releaseReserve()
	if j.err == nil {
		j.err = write()
	}
}

// writeSegment writes the new segment and makes it part of the log. If the disk is full, the log is
// left unchanged.
func (j *InstallJob) writeSegment() error { return j.replaceSegments(j.carry) }

// replaceSegments writes a segment that replaces all others, and calls fill to write its entries.
func (j *InstallJob) replaceSegments(fill func() error) error {
	w := j.w
	j.copied = j.snapshot
	h := segmentHeader{replaced: w.head.number, firstBatch: w.nextNumber, state: j.stateSoFar(), prevTable: w.table}
	j.index = index{extentBytes: w.opts.stepBytes(extentBytes)}
	j.damage = newDamage()
	j.writtenHoles = nil
	j.writtenUnknown = nil
	j.damageSum = 0
	return w.switchSegment(h, func() error {
		if err := fill(); err != nil {
			return err
		}
		if err := w.preserveChosen(j.state, j.chosen); err != nil {
			return err
		}
		_, err := w.writeBatch(nil, j.state) // write an empty batch to mark the previous one as synced
		return err
	})
}

// stateSoFar returns the hard state for the next header of the new segment.
//
// Its commit index must not exceed the entries that have been copied. Recovery assumes that a lost batch
// held no entry at or below the commit index that precedes it. It would otherwise overlook the loss of
// chosen entries, and the node would fail to apply them at every start instead of fetching them again.
func (j *InstallJob) stateSoFar() core.HardState {
	state := j.state
	state.Commit = min(state.Commit, j.copied)
	return state
}

// carry copies the highest-ballot entry of each instance above the snapshot into the new segment.
// It also records any damage in that range.
func (j *InstallJob) carry() error {
	d := j.oldLog.damage
	if err := j.carryDamage(d); err != nil {
		return err
	}
	files := openFiles{d: j.oldLog.d, dir: j.oldLog.dir}
	defer files.close()
	for from := j.oldLog.from; from <= j.last; from += j.oldLog.maxEntries() {
		r := *j.oldLog
		r.from = from
		r.through = j.last
		r.maxBytes = noByteLimit
		err := unreadableSector(from, r.locate(&files))
		if err == nil {
			err = j.carryHoles(r.damage.holes)
		}
		if err != nil {
			return err
		}
		for _, u := range r.damage.sortedUnknown() { // the lookup may have scanned a segment that Open skipped
			if err := j.carryUnknown(u, j.writeNewLoss); err != nil {
				return err
			}
		}
		if err := j.carryEntries(&r, &files); err != nil {
			return err
		}
	}
	return nil
}

// unreadableSector turns a device error from reading instance i into an *UnavailableError, which
// leaves the log unchanged. Other errors are returned as they are.
func unreadableSector(i core.Instance, err error) error {
	if !errors.Is(err, disk.ErrIO) {
		return err
	}
	return &UnavailableError{i, explainIOError(err)}
}

// carryHoles records in the new segment each lost batch that affects instances above the snapshot,
// unless it is already recorded there.
func (j *InstallJob) carryHoles(all []hole) error {
	for _, h := range all {
		if h.through <= j.snapshot || slices.Contains(j.writtenHoles, h) {
			continue
		}
		j.writtenHoles = append(j.writtenHoles, h)
		if err := j.writeNewLoss(span{above: max(h.lostAbove, j.snapshot), through: h.through}.notice()); err != nil {
			return err
		}
	}
	return nil
}

// noByteLimit disables the size limit of a ReadJob.
const noByteLimit = math.MaxInt

// carryEntries reads the entries selected by r from the old segments and copies them to the new
// segment. In place of an unreadable entry, it writes a record that marks the entry as lost.
func (j *InstallJob) carryEntries(r *ReadJob, files *openFiles) error {
	var recs []core.Record
	bytes := 0
	for k, loc := range r.best {
		if !loc.unreadable && r.damage.checkServable(r.from+core.Instance(k), loc) != nil {
			continue // there is no entry, or its loss is already recorded
		}
		var b []byte
		err := ErrDamaged
		if !loc.unreadable {
			b, err = readBodyAt(files, loc)
		}
		if errors.Is(err, ErrDamaged) {
			if err := j.carryUnknown(core.Unknown{Instance: loc.entry.instance, Ballot: loc.entry.ballot}, j.writeNewLoss); err != nil {
				return err
			}
			continue
		}
		if err != nil {
			return unreadableSector(loc.entry.instance, err)
		}
		if len(recs) > 0 && (int64(bytes+len(b)) > j.w.opts.stepBytes(carryBytes) || len(recs) == maxRecords) {
			if err := j.writeBatch(recs); err != nil {
				return err
			}
			recs = recs[:0]
			bytes = 0
		}
		recs = append(recs, core.Record{Kind: core.RecordAccepted, Instance: loc.entry.instance, Ballot: loc.entry.ballot, Bytes: b})
		bytes += len(b)
	}
	if len(recs) == 0 {
		return nil
	}
	return j.writeBatch(recs)
}

func (j *InstallJob) writeBatch(recs []core.Record) error {
	j.copied = recs[len(recs)-1].Instance
	p, err := j.w.writeBatch(recs, j.stateSoFar())
	if err != nil {
		return err
	}
	j.index.add(p)
	for i := range recs {
		j.damage.addIntact(recs[i].Instance, recs[i].Ballot)
	}
	return nil
}

// carryDamage records in the new segment the damage that was known before the job started, except
// for damage that the snapshot makes irrelevant.
func (j *InstallJob) carryDamage(d *damage) error {
	if f := d.forgotten; f.present {
		if err := j.writeNotice(core.Record{Kind: core.RecordForgotten, Instance: f.lostAbove, Ballot: core.Ballot{Member: f.maxVoidID}}); err != nil {
			return err
		}
	}
	if d.batchLost {
		if err := j.writeNotice(span{above: max(d.lostAbove, j.snapshot), through: d.lostThrough()}.notice()); err != nil {
			return err
		}
	}
	for _, u := range d.sortedUnknown() {
		if err := j.carryUnknown(u, j.writeNotice); err != nil {
			return err
		}
	}
	return nil
}

// carryUnknown passes the notice of an unreadable entry to write, unless the snapshot includes the entry or
// the new segment already records its loss.
func (j *InstallJob) carryUnknown(u core.Unknown, write func(core.Record) error) error {
	if u.Instance <= j.snapshot || slices.Contains(j.writtenUnknown, u) {
		return nil
	}
	j.writtenUnknown = append(j.writtenUnknown, u)
	return write(core.Record{Kind: recordUnknown, Instance: u.Instance, Ballot: u.Ballot})
}

// writeNewLoss writes the notice of a loss that Open has not reported to the node.
//
// The next Open reports the loss like any other. Until then, the log treats it as a hole, as if a read had
// found it. The node still has its undecided entries in memory, and so does not try to learn them again. If the
// loss counted as a lost batch, every rewrite would wait forever for the node to do so.
//
// The loss is also left out of damageSum. Otherwise the record that ends the recovery from an earlier loss
// would erase this loss too, and the node would deny its vote after a restart.
func (j *InstallJob) writeNewLoss(r core.Record) error {
	if _, err := j.w.writeBatch([]core.Record{r}, j.stateSoFar()); err != nil {
		return err
	}
	lost := span{above: r.Instance - 1, through: r.Instance}
	if r.Kind == recordLostBatch {
		lost = spanOfNotice(r.Instance, r.Ballot)
	}
	j.w.summary.include(lost.through) // keeps the notice until the checkpoints include the lost entries
	j.damage.holes = append(j.damage.holes, hole{lost.above, lost.through, address{j.w.head.number, j.w.end}})
	return nil
}

// writeNotice writes the notice of a loss that was known before the job started.
func (j *InstallJob) writeNotice(r core.Record) error {
	if _, err := j.w.writeBatch([]core.Record{r}, j.stateSoFar()); err != nil {
		return err
	}
	if hasDamageNotice(j.w.table) {
		j.damageSum = addDamage(j.damageSum, j.w.nextNumber-1, 0)
	}
	switch addr := (address{j.w.head.number, j.w.end}); r.Kind {
	case core.RecordForgotten:
		j.damage.addForgotten(r.Instance, r.Ballot.Member, addr)
	case recordLostBatch:
		j.damage.addLostBatch(spanOfNotice(r.Instance, r.Ballot), addr)
	default:
		j.damage.addUnknown(r.Instance, r.Ballot, j.w.state.Commit)
	}
	return nil
}

// FinishInstall completes a job that has run. If the disk is full, it returns ErrNoSpace, the
// segments are unchanged, and the install may be retried. If a file was removed, it returns
// ErrMissing, and if a sector is unreadable, ErrDamaged. The log must then be rewritten instead. Any
// other error is permanent, sets Failed, and the caller must stop.
//
// Corrupt entries do not make the install fail. ReadDamage reports them afterwards.
func (l *Log) FinishInstall(j *InstallJob) error {
	if j != l.installing || !j.ran {
		assertf("FinishInstall called with a job that is not in flight or has not run")
	}
	l.installing = nil
	l.reclaimWriter()
	if j.releasedReserve {
		l.space.hasReserve = false
	}
	if isNoSpace(j.err) {
		return fmt.Errorf("%w: %w", ErrNoSpace, j.err)
	}
	if errors.Is(j.err, disk.ErrNotExist) {
		return fmt.Errorf("%w: %w", ErrMissing, j.err)
	}
	if unreadable := new(UnavailableError); errors.As(j.err, &unreadable) {
		return unreadable.Err
	}
	if j.err != nil {
		l.failed = true
		return j.err
	}
	assert(j.damage.batchLost == j.oldLog.damage.batchLost, "only Open and the node's recovery change whether a batch is lost")
	if len(j.damage.holes) > 0 {
		l.readDamage = append(l.readDamage, fmt.Sprintf("entries above the snapshot at instance %d are unreadable", j.snapshot))
	}
	l.supersedeSegments(j)
	return nil
}

// supersedeSegments makes the segment that j has written the only live segment.
func (l *Log) supersedeSegments(j *InstallJob) {
	if replaced := l.w.head.replaced; replaced != l.newest().number {
		// A sync created this segment and then found the disk full. It must be removed like the others.
		l.segments = append(l.segments, segment{number: replaced})
	}
	for i := range l.segments {
		l.segments[i].superseded = true
	}
	l.segments = append(l.segments, segment{number: l.w.head.number, salt: l.w.head.salt, batchesOffset: l.w.batchesOffset,
		end: l.w.end, bytes: max(l.w.end, l.w.allocated), summary: l.w.summary})
	l.index = j.index
	l.damage = j.damage
	l.damageSum = j.damageSum
	l.endsWithMarker = true
	l.updateRange()
}
