package tlog

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
)

// A rewrite repairs a log whose files were damaged or removed while it was open. The process still
// knows its identity and hard state, and a checkpoint makes the older entries unnecessary. The
// rewrite stores the remaining state in one segment that replaces all others, as after a snapshot.
// The log keeps its incarnation, so the node keeps its vote.
//
// That is safe only if no accepted entry is left out, because the node would otherwise deny a vote
// that it has sent. A rewrite therefore stores every entry above the checkpoint or changes nothing.

// UnavailableError is returned for a rewrite that found no intact copy of an entry.
type UnavailableError struct {
	Instance core.Instance
	Err      error
}

// Error names the instance and the reason why its entry could not be read.
func (e *UnavailableError) Error() string {
	return fmt.Sprintf("no intact copy of instance %d is left: %v", e.Instance, e.Err)
}

// RewriteJob writes the log again. The caller must not use the job after FinishRewrite.
type RewriteJob struct {
	install InstallJob
	setting []byte
	held    []core.Entry  // entries in memory, in ascending order
	queued  []core.Record // records that were not durable yet
	prefix  queuePrefix
	through core.Position // position of the last append that the job makes durable
	unlock  disk.Unlocker // lock on a directory that had to be created again, or nil
	refusal error         // reason why the job wrote nothing
}

// NextRewrite returns a job that replaces all files of the log. Both checkpoints of the state
// machine must include instance s, and setting is the cluster setting that the state machine holds.
// undecided holds the accepted entries above the commit index. No sync, install or maintenance job
// may be in flight.
//
// The job takes the entries above s from memory if possible, and otherwise from the old segments.
// It includes the appends that are still queued, because the entries that they replace may no
// longer be readable.
func (l *Log) NextRewrite(s core.Instance, setting []byte, undecided []core.Entry) *RewriteJob {
	if l.writerLent || l.failed || l.maintenance.job != nil {
		assertf("NextRewrite called while a job is in flight or after a write has failed")
	}
	s = max(s, l.base-1)
	state := l.state
	state.Commit = max(state.Commit, s)
	read := &ReadJob{d: l.d, rare: l.opts.Rare, dir: l.opts.Dir, damage: l.damageAfterQueue(), from: s + 1, through: l.last}
	read.extents, read.tail = l.index.snapshot()
	l.overlayQueued(read, l.queue.recs)
	l.lendWriter()
	l.w.base = s + 1
	l.w.oldest = l.w.id.newest + 1
	return &RewriteJob{
		install: InstallJob{w: l.w, snapshot: s, state: state, chosen: l.chosen, oldLog: read,
			last: max(l.last, state.Commit), hasReserve: l.space.hasReserve},
		setting: setting,
		held:    l.heldAbove(s, undecided),
		queued:  slices.Clone(l.queue.recs),
		prefix:  queuePrefix{records: len(l.queue.recs), appends: len(l.queue.appends)},
		through: l.queue.last,
	}
}

// damageAfterQueue returns the known damage as it will be once the queued records are written.
func (l *Log) damageAfterQueue() *damage {
	d := l.damage.clone()
	for i := range l.queue.recs {
		switch r := &l.queue.recs[i]; r.Kind {
		case core.RecordForgotten:
			d.addForgotten(r.Instance, r.Ballot.Member, address{})
		case core.RecordHealed:
			d.heal(r.Instance)
		default: // other record kinds do not affect the known damage
		}
	}
	return d
}

// heldAbove returns the entries above s that are cached or in undecided, in ascending order.
func (l *Log) heldAbove(s core.Instance, undecided []core.Entry) (held []core.Entry) {
	for _, slot := range l.cache.slots[l.cache.head:] {
		if slot.Instance > s {
			held = append(held, slot.Entry)
		}
	}
	for _, e := range undecided {
		if _, cached := l.cache.get(e.Instance); !cached && e.Instance > s {
			held = append(held, e)
		}
	}
	slices.SortFunc(held, func(a, b core.Entry) int { return cmp.Compare(a.Instance, b.Instance) })
	return held
}

// Run writes and syncs the new segment and the ID file. It may be called on any goroutine.
func (j *RewriteJob) Run() {
	j.install.ran = true
	j.refusal = cmp.Or(j.checkKnownDamage(), j.claimDirectory())
	if j.refusal == nil {
		j.install.runWithReserve(j.write)
	}
}

// checkKnownDamage returns an error if the node has yet to learn entries that were lost before the
// log was opened. The rewrite would erase the record of that loss.
func (j *RewriteJob) checkKnownDamage() error {
	d := j.install.oldLog.damage
	if d.batchLost {
		return fmt.Errorf("%w: the entries of a lost batch have not been learned again yet", ErrDamaged)
	}
	for _, u := range d.sortedUnknown() {
		k, held := slices.BinarySearchFunc(j.held, u.Instance, func(e core.Entry, i core.Instance) int { return cmp.Compare(e.Instance, i) })
		if u.Instance > j.install.snapshot && (!held || j.held[k].Ballot.Less(u.Ballot)) {
			return &UnavailableError{u.Instance, ErrDamaged}
		}
	}
	return nil
}

// claimDirectory creates and locks the directory if it was removed. It returns ErrForeign if another
// log has taken this log's place.
func (j *RewriteJob) claimDirectory() error {
	w := j.install.w
	if err := w.d.MkdirAll(w.opts.Dir); err != nil {
		return err
	}
	if id, _, err := readID(w.d, w.opts.Dir); errors.Is(err, ErrNewer) || err == nil && id.incarnation != w.id.incarnation {
		return foreignf("%s now belongs to another log", join(w.opts.Dir, idName))
	}
	unlock, err := w.d.Lock(w.opts.Dir)
	if errors.Is(err, disk.ErrLocked) {
		return nil // this process still holds the lock
	}
	j.unlock = unlock
	return err
}

func (j *RewriteJob) write() error {
	w := j.install.w
	before := *w
	w.rememberForHeader(j.queued)
	w.setting = laterSetting(w.setting, j.setting)
	for i := range j.queued {
		w.id.requireVersion(&j.queued[i])
	}
	// The active segment is read through the writer's handle, which also works if it was removed.
	files := openFiles{d: w.d, dir: w.opts.Dir}
	defer files.close()
	active := &pager{f: borrowedFile{w.file}, size: w.end, w: &files.window}
	files.list = append(files.list, &openFile{w.head.number, active})
	err := j.install.replaceSegments(func() error { return j.fill(&files) })
	if err != nil && w.file == before.file { // the queued records must not appear in a later header
		before.usedAhead = w.usedAhead
		*w = before
	}
	return err
}

// borrowedFile is a file that its user must not close.
type borrowedFile struct{ disk.File }

// Close implements segmentReader.
func (borrowedFile) Close() error { return nil }

func (j *RewriteJob) fill(files *openFiles) error {
	in := &j.install
	if err := in.carryDamage(&damage{forgotten: in.oldLog.damage.forgotten}); err != nil {
		return err
	}
	held := j.held
	for next := in.snapshot + 1; next <= in.last; {
		entries, err := j.entriesFrom(next, held, files)
		if err != nil {
			return err
		}
		recs := make([]core.Record, len(entries))
		for k, e := range entries {
			recs[k] = core.Record{Kind: core.RecordAccepted, Instance: e.Instance, Ballot: e.Ballot, Bytes: e.Value}
		}
		for batch := range slices.Chunk(recs, maxRecords) {
			if err := in.writeBatch(batch); err != nil {
				return err
			}
		}
		next += core.Instance(len(entries))
		for len(held) > 0 && held[0].Instance < next {
			held = held[1:]
		}
	}
	return nil
}

// entriesFrom returns at least one entry, starting at next. held holds the entries in memory from
// next onward.
func (j *RewriteJob) entriesFrom(next core.Instance, held []core.Entry, files *openFiles) ([]core.Entry, error) {
	limit := int(j.install.w.opts.stepBytes(carryBytes))
	n := 0
	for bytes := 0; n < len(held) && held[n].Instance == next+core.Instance(n) && (n == 0 || bytes < limit); n++ {
		bytes += len(held[n].Value)
	}
	if n > 0 {
		return held[:n], nil
	}
	read := *j.install.oldLog
	read.from = next
	read.maxBytes = limit
	if len(held) > 0 {
		read.through = held[0].Instance - 1
	}
	if err := read.read(files); len(read.entries) == 0 {
		return nil, &UnavailableError{next, err}
	}
	return read.entries, nil
}

// FinishRewrite completes a job that has run, and returns the position up to which all appends are
// durable. If it returns an error and Failed is false, the log is unchanged and the rewrite may be
// tried again. The error is an *UnavailableError if a later checkpoint would help. It wraps ErrDamaged if
// the node must first learn the entries of a lost batch again, and ErrNoSpace if the disk is full.
func (l *Log) FinishRewrite(j *RewriteJob) (durable core.Position, err error) {
	in := &j.install
	if !l.writerLent || !in.ran {
		assertf("FinishRewrite called with a job that is not in flight or has not run")
	}
	l.reclaimWriter()
	l.space.hasReserve = l.space.hasReserve && !in.releasedReserve
	if j.unlock != nil {
		_ = l.unlock.Unlock() // the old directory no longer holds the log
		l.unlock = j.unlock
	}
	switch {
	case j.refusal != nil:
		return l.durable, j.refusal
	case isNoSpace(in.err):
		return l.durable, fmt.Errorf("%w: %w", ErrNoSpace, in.err)
	case in.err != nil:
		l.failed = !errors.Is(in.err, disk.ErrNotExist) && !errors.As(in.err, new(*UnavailableError))
		return l.durable, in.err
	}
	assert(!in.oldLog.damage.batchLost, "a rewrite never erases the record of votes that may be lost")
	l.queue.drop(j.prefix)
	l.durable = j.through
	l.raiseBase(in.snapshot + 1)
	l.supersedeSegments(in)
	l.startDamage = nil
	l.readDamage = nil
	// The files of unfinished maintenance and the reserve may have been removed too.
	l.maintenance = maintenance{serial: l.maintenance.serial, removeTemps: true}
	l.space.hasReserve = false
	l.cache.trim(l.opts.CacheBytes, l.durable)
	return l.durable, nil
}

// Failed reports whether a write has failed permanently, so that the caller must stop.
func (l *Log) Failed() bool { return l.failed }
