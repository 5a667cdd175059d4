package tlog

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
)

// This file determines what remains usable after damage: the instances that a lost batch cannot have
// contained, the instances that are known to be chosen, and the intact entries after a gap.

// recentLoss holds the state of the log just before a run of lost batches.
type recentLoss struct {
	batch    uint64        // number of the first lost batch
	reach    core.Instance // highest instance that the log may have held
	promised core.Ballot
}

// beginLoss prepares to bound the run of lost batches that starts with the given batch. Batches that
// Open has copied cannot be bounded, because the copy omits damaged entries and merges the writes
// of several processes.
func (r *recovery) beginLoss(number uint64) {
	r.loss = nil
	reach := max(r.reach, r.recorded, r.voidThrough, r.damage.lostThrough())
	if number > r.lastCarried && reach < maxInstance {
		r.loss = &recentLoss{batch: number, reach: reach, promised: r.state.Promised}
	}
}

// narrowLoss uses a later batch of the same segment to lower the highest instance that the newest
// run of lost batches may have contained. One process wrote all of these batches.
//
// The log has no gaps, so each lost batch extended it by at most maxRecords instances. Furthermore,
// an entry in a lost batch was either chosen or accepted in at least the ballot promised before, and
// the process would not have written that instance again in a ballot up to that promise. Such an
// entry beyond the earlier end of the log therefore proves that the lost batches ended below it.
func (r *recovery) narrowLoss(number uint64, table []tableEntry) {
	loss := r.loss
	if loss == nil || len(r.damage.spans) == 0 {
		return
	}
	s := &r.damage.spans[len(r.damage.spans)-1]
	if s.batch != loss.batch {
		return
	}
	s.through = min(s.through, loss.reach+core.Instance(number-loss.batch)*maxRecords)
	for _, e := range table {
		if e.kind == core.RecordAccepted && e.instance > loss.reach && !loss.promised.Less(e.ballot) {
			s.through = min(s.through, max(e.instance-1, 1)) // a notice cannot store a bound of 0
		}
	}
}

// chosen returns the highest instance that the log proves to be chosen. That is normally the highest
// commit index in any header. If that header is lost, the last entry still gives a bound, because a
// node never stores an entry more than core.Genesis.ChangeDelay instances beyond its commit index.
func (r *recovery) chosen() core.Instance {
	chosen := max(r.recorded, r.state.Commit, r.chosenBySetting())
	if g, err := core.DecodeGenesis(r.genesis); err == nil && !r.damage.none() && r.last > g.ChangeDelay() {
		chosen = max(chosen, r.last-g.ChangeDelay())
	}
	return chosen
}

// resumeCommit raises the commit index to the last instance known to be chosen. It requires that no
// entry above the commit index is lost. Damage below the checkpoint would otherwise leave the node
// with more undecided entries than a promise can hold.
//
// An earlier Open may have dropped a corrupt setting record for one of these instances, so the
// setting is recomputed from their entries.
func (r *recovery) resumeCommit() {
	chosen := r.chosen()
	if chosen > max(r.state.Commit, r.chosenBySetting()) {
		r.loseSetting(r.state.Commit)
	}
	r.state.Commit = chosen
}

// preserveChosen writes an empty batch with the commit index that the log had reached before it was
// damaged. The batches that are copied to a new segment have the lowered commit index, so the next
// Open could not otherwise distinguish the chosen entries from the undecided ones.
func (w *writer) preserveChosen(state core.HardState, chosen core.Instance) error {
	if chosen <= state.Commit {
		return nil
	}
	state.Commit = chosen
	_, err := w.writeBatch(nil, state)
	return err
}

// tailOf returns the intact entries that are above r.Chosen and not in r.Entries.
func (l *Log) tailOf(r *core.Restored) (tail []core.Entry, _ error) {
	if len(r.Unknown) == 0 {
		return nil, nil
	}
	for next := max(r.Chosen, r.Commit+core.Instance(len(r.Entries))) + 1; next <= l.last; {
		j := l.NextRead(next, l.last, DefaultCacheBytes)
		j.Run()
		got, err := l.FinishRead(j)
		if err != nil && !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrNotHeld) {
			return nil, fmt.Errorf("reading instance %d, which follows a damaged entry: %w", next, err)
		}
		tail = append(tail, got...)
		next += core.Instance(max(1, len(got)))
	}
	return tail, nil
}
