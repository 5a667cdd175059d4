package tlog

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
)

// recovery is a visitor that rebuilds the state of a log from its segments, oldest first.
type recovery struct {
	state       core.HardState
	genesis     []byte
	genesisLost bool // true if the record that bootstrapped the cluster is unreadable
	adopted     core.SeatSet
	damage      *damage
	setting     []byte
	settingLost bool // true if an unreadable record may contain a newer cluster setting
	// settingThrough is the last instance for which the recovered cluster setting is known to be up
	// to date. It is valid only if settingLost is true.
	settingThrough core.Instance
	voidThrough    core.Instance // highest obsolete instance, according to the newest segment header
	// index receives the locations of the batches. It is nil while Open visits the newest segment,
	// because that segment is about to be replaced. A read-only pass indexes every segment.
	index          *index
	segments       []segment // segments visited so far
	base           core.Instance
	first, last    core.Instance // range of accepted instances at or above base
	reach          core.Instance // highest instance ever accepted, including damaged entries
	recorded       core.Instance // highest commit index in any intact header
	lastCarried    uint64        // number of the last batch that Open copied into the current segment
	loss           *recentLoss   // newest run of lost batches in the current segment, if its span is still open
	lastEnd        address       // end of the last batch with an intact header
	name           string
	report         []string
	firstDamage    string // first entry of report that describes corruption
	damageSum      uint64 // hash of the damage found so far (see addDamage)
	olderDamageSum uint64 // hash of the damage found before the newest segment
}

func (r *recovery) reportf(format string, args ...any) {
	r.report = append(r.report, r.name+": "+fmt.Sprintf(format, args...))
}

// reportDamagef reports corruption, as opposed to the remains of a write that a crash interrupted.
func (r *recovery) reportDamagef(format string, args ...any) {
	r.reportf("damaged: "+format, args...)
	if r.firstDamage == "" {
		r.firstDamage = r.name + ": " + fmt.Sprintf(format, args...)
	}
}

// beginSegment adds a segment to the recovered list and applies the state in its header, as it
// would for an intact batch.
func (r *recovery) beginSegment(s *chainSegment) {
	h := s.head
	r.name = segmentName(h.number)
	r.segments = append(r.segments, segment{number: h.number, salt: h.salt, batchesOffset: h.batchesOffset, end: s.size,
		bytes: s.src.bytes, tlx: s.src.tlx})
	for _, d := range h.damage {
		r.reportDamagef("%s", d)
	}
	r.lastEnd = address{h.number, h.batchesOffset}
	r.olderDamageSum = r.damageSum
	r.lastCarried = h.lastCarried
	r.loss = nil
	r.applyState(h.state)
	r.adopted |= h.adopted
	if len(h.genesis) > 0 {
		r.genesis = h.genesis
	}
	r.applySetting(h.setting)
	r.voidThrough = max(h.base, 1) - 1
	r.damage.forgotten.merge(h.forgotten)
}

// skipSegment accounts for the current segment without reading its batches. This is possible
// because successor, the header of the next segment, contains a summary of its entries and a copy
// of its other state.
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

// restoreSummary replaces the instance range computed for the segment just read with the one stored
// in the next segment's header. The computed range can be too small, because damage hides entries.
// If it were written to a new header, the next Open could skip the segment and miss the damage.
func (r *recovery) restoreSummary(all summary) {
	r.segments[len(r.segments)-1].summary = all
	r.reach = max(r.reach, all.max)
}

// extendRange records that the log contains entries for the instances in [from, through].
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

// applyState applies the hard state from an intact header. The promised ballot never decreases.
// The lease period can, so the last header determines it.
func (r *recovery) applyState(s core.HardState) {
	if r.state.Promised.Less(s.Promised) {
		r.state.Promised = s.Promised
	}
	r.state.LongestLease = s.LongestLease
	r.state.Commit = s.Commit
	r.recorded = max(r.recorded, s.Commit)
}

// onBatch implements visitor.
func (r *recovery) onBatch(s *scanner, f region, bad []int, padding bool) error {
	if len(bad) > 0 || hasDamageNotice(f.head.table) {
		r.damageSum = addDamage(r.damageSum, f.head.number, len(bad))
	}
	r.narrowLoss(f.head.number, f.head.table)
	prevCommit := r.state.Commit
	r.applyState(f.head.state)
	if len(bad) > 0 {
		r.state.Commit = prevCommit
		r.reportDamagef("batch %d at offset %d has %d corrupt records out of %d", f.head.number, f.off, len(bad), len(f.head.table))
	} else if padding {
		r.reportDamagef("the padding of batch %d at offset %d is corrupt, but its records are intact", f.head.number, f.off)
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

// applyRecord applies an intact record other than an accepted entry.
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

// applyDamage updates the recovered state for a record that is unreadable, or that describes
// earlier data loss or its repair.
func (r *recovery) applyDamage(e tableEntry, commit core.Instance) {
	switch e.kind {
	case core.RecordAccepted, recordUnknown:
		r.segments[len(r.segments)-1].include(e.instance)
		r.reach = max(r.reach, e.instance)
		r.damage.addUnknown(e.instance, e.ballot, commit)
	case recordLostBatch:
		r.damage.addLostBatch(spanOfNotice(e.instance, e.ballot), r.lastEnd)
	case recordLegacyLost:
		r.damage.addLostBatch(span{above: e.instance, through: maxInstance}, r.lastEnd)
		r.damage.addForgotten(e.instance, 0, r.lastEnd)
	case core.RecordForgotten:
		r.damage.addForgotten(e.instance, e.ballot.Member, r.lastEnd)
	case core.RecordHealed:
		if e.ballot.Round == r.damageSum {
			r.damage.heal(e.instance)
		}
	case core.RecordGenesis:
		r.genesisLost = true
	case core.RecordAdopted:
		// Losing this record is safe. It lists the voters that have adopted the cluster's initial
		// configuration, and they announce that again.
	case core.RecordSetting:
		r.loseSetting(commit)
	}
}

// onUnreadable implements visitor.
func (r *recovery) onUnreadable(number uint64, table []tableEntry) error {
	r.damageSum = addDamage(r.damageSum, number, len(table))
	r.reportDamagef("batch %d is unreadable, but the next header identifies its %d records", number, len(table))
	r.narrowLoss(number, table)
	for _, e := range table {
		r.applyDamage(e, r.state.Commit)
	}
	return nil
}

// onLost implements visitor.
func (r *recovery) onLost(number uint64) error {
	r.damageSum = addDamage(r.damageSum, number, wholeBatch)
	r.reportDamagef("batch %d is unreadable and its contents are unknown, so any entry above instance %d may be lost", number, r.state.Commit)
	r.beginLoss(number)
	r.damage.addLostBatch(span{above: r.state.Commit, through: maxInstance, batch: number}, r.lastEnd)
	r.loseSetting(r.state.Commit)
	return nil
}

// onTorn implements visitor.
func (r *recovery) onTorn(number uint64, off int64) error {
	r.reportf("discarded batch %d at offset %d: torn, never acknowledged", number, off)
	return nil
}

// reconcile compares the log with the state machine's checkpoint. If the checkpoint is a snapshot
// above the commit index, the entries up to the checkpoint are discarded, because they may not be
// the chosen values.
//
// It reports whether the checkpoint is ahead of the log, meaning that it includes instances that
// the log never contained and that did not come from a snapshot. In that case nothing is changed,
// so that the next Open reaches the same result. A checkpoint is never considered ahead of a log
// with a lost batch, because that batch may have contained any instance.
func (r *recovery) reconcile(checkpoint core.Instance, installed bool) (ahead bool) {
	reach := max(r.reach, r.base-1)
	switch {
	case checkpoint > reach && !installed && !r.damage.batchLost:
		r.reportf("the checkpoint is at instance %d but the log ends at instance %d, so the checkpoint was not made from this log", checkpoint, reach)
		return true
	case !installed || checkpoint <= max(r.damage.safeCommit(r.state.Commit), r.base-1):
		return false
	}
	r.reportf("a snapshot replaced the entries up to instance %d", checkpoint)
	r.base = checkpoint + 1
	if r.last < r.base {
		r.first = 0
		r.last = 0
	} else {
		r.first = max(r.first, r.base)
	}
	return false
}

// finish returns the recovered state for the node, without the entries. Instances up to checkpoint
// are treated as chosen and applied, regardless of the contents of the log.
func (r *recovery) finish(checkpoint core.Instance) (core.Restored, error) {
	reach := max(r.reach, r.last, r.recorded)
	r.state.Commit = max(r.damage.safeCommit(r.state.Commit), r.base-1, checkpoint)
	restored := core.Restored{HardState: r.state, Adopted: r.adopted, Setting: r.setting,
		Unknown: r.damage.unknownAbove(max(r.base-1, checkpoint)), Reach: reach, Forgotten: r.damage.forgotten.present, ForgottenID: r.damage.forgotten.maxVoidID}
	if len(restored.Unknown) == 0 {
		r.resumeCommit()
		restored.Commit = r.state.Commit
	} else {
		restored.Chosen = r.chosen()
		restored.LostThrough = r.damage.lostThrough()
	}
	if len(r.genesis) == 0 {
		if r.genesisLost || r.damage.batchLost {
			return restored, damagedf("%s: the cluster's genesis record is lost", r.name)
		}
		return restored, nil
	}
	g, err := core.DecodeGenesis(r.genesis)
	if err != nil {
		return restored, damagedf("%s: cannot decode the genesis record: %v", r.name, err)
	}
	restored.Genesis = g
	return restored, nil
}

// applySetting applies an intact cluster setting record, which supersedes any such record that was
// lost earlier in the log.
func (r *recovery) applySetting(b []byte) {
	r.setting = laterSetting(r.setting, b)
	r.settingLost = false
}

// loseSetting records that a setting record may have been lost after the batch with the given
// commit index.
func (r *recovery) loseSetting(commit core.Instance) {
	if !r.settingLost {
		r.settingLost = true
		r.settingThrough = max(commit, r.voidThrough)
	}
}

// chosenBySetting returns a lower bound on the commit index, derived from the recovered cluster
// setting. The setting is written only after the chosen entries that it reflects. The result is 0
// if the membership has never changed.
//
// The recovered commit index can be lower if an append was split across batches or there is damage
// below the checkpoint. A node that started with the lower index would ask the new voters about
// instances that the old voters decided.
func (r *recovery) chosenBySetting() core.Instance {
	s, err := core.DecodeSetting(r.setting)
	if err != nil || s.Members.Instance == 0 {
		return 0
	}
	return min(s.Instance, r.last)
}
