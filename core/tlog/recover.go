package tlog

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
)

// recovery is a visitor that rebuilds the state of a log from its segments, oldest first.
type recovery struct {
	state          core.HardState
	genesis        []byte
	genesisLost    bool // a genesis record is unreadable
	adopted        core.SeatSet
	damage         *damage
	setting        []byte
	settingLost    bool          // a record with a later setting may be unreadable
	settingThrough core.Instance // if settingLost: setting reflects the entries through this instance
	voidThrough    core.Instance // the base in the newest header, less one
	index          *index        // nil while the newest segment is visited: it is replaced
	segments       []segment     // visited so far
	base           core.Instance
	first, last    core.Instance // of the entries that aren't void
	reach          core.Instance // highest instance ever accepted, damaged or not
	lastEnd        address       // behind the last batch with an intact header
	name           string
	report         []string
	damageSum      uint64 // of the damage so far; see addDamage
	olderDamageSum uint64 // of the damage before the newest segment
}

func (r *recovery) reportf(format string, args ...any) {
	r.report = append(r.report, r.name+": "+fmt.Sprintf(format, args...))
}

// beginSegment applies a segment's header, which counts as an intact batch.
func (r *recovery) beginSegment(s *chainSegment) {
	h := s.head
	r.name = segmentName(h.number)
	r.segments = append(r.segments, segment{number: h.number, salt: h.salt, batchesOffset: h.batchesOffset, end: s.size,
		bytes: s.src.bytes, tlx: s.src.tlx})
	for _, d := range h.damage {
		r.reportf("damaged: %s", d)
	}
	r.lastEnd = address{h.number, h.batchesOffset}
	r.olderDamageSum = r.damageSum
	r.applyState(h.state)
	r.adopted |= h.adopted
	if len(h.genesis) > 0 {
		r.genesis = h.genesis
	}
	r.applySetting(h.setting)
	r.voidThrough = max(h.base, 1) - 1
	r.damage.forgotten.merge(h.forgotten)
}

// skipSegment stands in for reading a segment. The header of its successor has its summary, and
// repeats the rest of its state.
func (r *recovery) skipSegment(successor *segmentHeader) {
	current := &r.segments[len(r.segments)-1]
	current.summary = successor.prevSummary
	if current.max == 0 {
		return
	}
	r.extendRange(current.min, current.max)
	r.index.addUnscanned(extent{segment: current.number, salt: current.salt, off: current.batchesOffset, end: current.end,
		min: current.min, max: current.max, successor: successor})
}

// restoreSummary gives the segment just read the summary that its successor's header has. Damage
// can hide entries from the walk, and the next header is written from this summary. With too low
// a summary the next start would skip the segment and miss the damage.
func (r *recovery) restoreSummary(all summary) {
	r.segments[len(r.segments)-1].summary = all
	r.reach = max(r.reach, all.max)
}

// extendRange records that the log holds entries of the instances from..through.
func (r *recovery) extendRange(from, through core.Instance) {
	r.reach = max(r.reach, through)
	if through < r.base {
		return
	}
	r.last = max(r.last, through)
	from = max(from, r.base)
	if r.first == 0 || from < r.first {
		r.first = from
	}
}

// applyState applies the state of an intact header. A promise never goes back.
func (r *recovery) applyState(s core.HardState) {
	if r.state.Promised.Less(s.Promised) {
		r.state.Promised = s.Promised
	}
	r.state.LongestLease = max(r.state.LongestLease, s.LongestLease)
	r.state.Commit = s.Commit
}

// onBatch implements visitor.
func (r *recovery) onBatch(s *scanner, f region, bad []int, padding bool) error {
	if len(bad) > 0 || hasDamageNotice(f.head.table) {
		r.damageSum = addDamage(r.damageSum, f.head.number)
	}
	prevCommit := r.state.Commit
	r.applyState(f.head.state)
	if len(bad) > 0 {
		r.state.Commit = prevCommit
		r.reportf("damaged: batch %d at offset %d lost %d of its %d records", f.head.number, f.off, len(bad), len(f.head.table))
	} else if padding {
		r.reportf("damaged: the padding of batch %d at offset %d; its records are intact", f.head.number, f.off)
	}
	p := placement{segment: s.segment, salt: s.salt, number: f.head.number, off: f.off, end: f.end}
	r.lastEnd = address{s.segment, f.end}
	for i, e := range f.head.table {
		r.segments[len(r.segments)-1].addRecord(&e)
		if len(bad) > 0 && bad[0] == i {
			bad = bad[1:]
			r.applyDamage(e, prevCommit)
			continue
		}
		if e.kind == core.RecordAccepted {
			p.include(e.instance)
			r.applyEntry(e)
			continue
		}
		if err := r.applyRecord(s, f, i); err != nil {
			return err
		}
	}
	if r.index != nil {
		r.index.add(p)
	}
	return nil
}

func (r *recovery) applyEntry(e tableEntry) {
	r.damage.addIntact(e.instance, e.ballot)
	r.extendRange(e.instance, e.instance)
}

// applyRecord applies an intact record that is not an entry.
func (r *recovery) applyRecord(s *scanner, f region, i int) error {
	e := f.head.table[i]
	if isNotice(e.kind) {
		r.applyDamage(e, f.head.state.Commit)
		return nil
	}
	b, err := s.body(f, i)
	if err != nil {
		return err
	}
	switch e.kind {
	case core.RecordGenesis:
		r.genesis = b
	case core.RecordSetting:
		r.applySetting(b)
	default:
		r.adopted |= core.SeatSet(endian.Uint64(b))
	}
	return nil
}

// applyDamage applies an unreadable record, or a notice that an earlier start or the node wrote.
func (r *recovery) applyDamage(e tableEntry, commit core.Instance) {
	switch e.kind {
	case core.RecordAccepted, recordUnknown:
		r.segments[len(r.segments)-1].include(e.instance)
		r.reach = max(r.reach, e.instance)
		r.damage.addUnknown(e.instance, e.ballot, commit)
	case recordLostBatch:
		r.damage.addLostBatch(e.instance, r.lastEnd)
	case recordLegacyLost:
		r.damage.addLostBatch(e.instance, r.lastEnd)
		r.damage.addForgotten(e.instance, 0, r.lastEnd)
	case core.RecordForgotten:
		r.damage.addForgotten(e.instance, e.ballot.Member, r.lastEnd)
	case core.RecordHealed:
		if e.ballot.Round == r.damageSum {
			r.damage.heal(e.instance)
		}
	case core.RecordGenesis:
		r.genesisLost = true
	case core.RecordAdopted: // a smaller set is safe: the voters say it again
	case core.RecordSetting:
		r.loseSetting(commit)
	}
}

// onUnreadable implements visitor.
func (r *recovery) onUnreadable(number uint64, table []tableEntry) error {
	r.damageSum = addDamage(r.damageSum, number)
	r.reportf("damaged: batch %d can't be read; its %d records are known from the next header", number, len(table))
	for _, e := range table {
		r.applyDamage(e, r.state.Commit)
	}
	return nil
}

// onLost implements visitor.
func (r *recovery) onLost(number uint64) error {
	r.damageSum = addDamage(r.damageSum, number)
	r.reportf("damaged: batch %d can't be read, nor what it held: anything above instance %d may be gone", number, r.state.Commit)
	r.damage.addLostBatch(r.state.Commit, r.lastEnd)
	r.loseSetting(r.state.Commit)
	return nil
}

// onTorn implements visitor.
func (r *recovery) onTorn(number uint64, off int64) error {
	r.reportf("cut batch %d at offset %d: torn, never acknowledged", number, off)
	return nil
}

// reconcile compares the log with the state machine's checkpoint. If the checkpoint is a
// snapshot above the commit index, the entries through it become void: they may not be the
// chosen ones.
//
// It reports whether the checkpoint is ahead: it has instances that the log never held and no
// snapshot brought. Then nothing is changed, so that the next start finds the same. No
// checkpoint is ahead of a log with a lost batch, which may have held anything.
func (r *recovery) reconcile(checkpoint core.Instance, installed bool) (ahead bool) {
	reach := max(r.reach, r.base-1)
	switch {
	case checkpoint > reach && !installed && !r.damage.batchLost:
		r.reportf("the checkpoint is of instance %d, but the log never went beyond %d: it is not the log of that checkpoint", checkpoint, reach)
		return true
	case !installed || checkpoint <= max(r.damage.safeCommit(r.state.Commit), r.base-1):
		return false
	}
	r.reportf("a snapshot of instance %d took the place of what is below", checkpoint)
	r.base = checkpoint + 1
	if r.last < r.base {
		r.first = 0
		r.last = 0
	} else {
		r.first = max(r.first, r.base)
	}
	return false
}

// finish returns what the node gets, without the entries. What is at or below the
// checkpoint is chosen and applied, whatever the log still says about it.
func (r *recovery) finish(checkpoint core.Instance) (core.Restored, error) {
	reach := max(r.reach, r.last, r.state.Commit)
	r.state.Commit = max(r.damage.safeCommit(r.state.Commit), r.base-1, checkpoint)
	restored := core.Restored{HardState: r.state, Adopted: r.adopted, Setting: r.setting,
		Unknown: r.damage.unknownAbove(max(r.base-1, checkpoint)), Reach: reach, Forgotten: r.damage.forgotten.present, ForgottenID: r.damage.forgotten.maxVoidID}
	if len(restored.Unknown) == 0 {
		r.state.Commit = max(r.state.Commit, r.chosenBySetting())
		restored.Commit = r.state.Commit
	}
	if len(r.genesis) == 0 {
		if r.genesisLost || r.damage.batchLost {
			return restored, damagedf("%s: the genesis of the cluster is gone; "+joinAnew, r.name)
		}
		return restored, nil
	}
	g, err := core.DecodeGenesis(r.genesis)
	if err != nil {
		return restored, damagedf("%s: the genesis in the log: %v; "+joinAnew, r.name, err)
	}
	restored.Genesis = g
	return restored, nil
}

// applySetting applies an intact setting, which makes up for any lost before it.
func (r *recovery) applySetting(b []byte) {
	r.setting = laterSetting(r.setting, b)
	r.settingLost = false
}

// loseSetting records that a setting may be lost behind a batch with this commit index.
func (r *recovery) loseSetting(commit core.Instance) {
	if !r.settingLost {
		r.settingLost = true
		r.settingThrough = max(commit, r.voidThrough)
	}
}

// chosenBySetting returns through which instance a setting with members shows the entries to be
// chosen; they were written before it. The commit index may be lower: an append was split, or
// there is damage below the checkpoint. A node that started so would ask the new voters about
// instances that the old ones decided.
func (r *recovery) chosenBySetting() core.Instance {
	s, err := core.DecodeSetting(r.setting)
	if err != nil || s.Members.Instance == 0 {
		return 0
	}
	return min(s.Instance, r.last)
}
