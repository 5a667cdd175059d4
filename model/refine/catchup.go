package refine

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model/proved"
)

// sendCommitted sends the instances that the node has committed after the given one. The implementation
// reports no event when it sends entries or a snapshot, so each instance is sent as soon as the
// specification allows it. If a node sends anything else, its peer's Take or Install is rejected.
func (r *Run) sendCommitted(n proved.Node, after proved.Inst) {
	for i := max(after, r.spec.Snapshot.At(n)) + 1; i <= r.spec.Commit.At(n); i++ {
		attempt(r, proved.Send{N: n, I: i})
	}
}

// noteStart allows Salvage from now on if a process starts from a damaged disk, or from a replaced disk
// that is not empty. found is as for [Run.Restart].
func (r *Run) noteStart(s *seat, disk Disk, found []core.Event) {
	isLost := func(e core.Event) bool { return e.ValueHash == 0 }
	if disk.Damaged || s.replaced && found[0].Commit > 0 || slices.ContainsFunc(found[1:], isLost) {
		r.maySalvage = true
	}
}

// takeChosen takes the action Take. After a repair or a rollback, the logs can contain chosen entries
// that no node has committed with the same ballot. Such an entry must satisfy the guard of Salvage.
func (r *Run) takeChosen(step proved.Take) *violation {
	if r.maySalvage && r.spec.SentEntry.At(step.B).At(step.I) != step.V {
		if violated := r.salvage(proved.Salvage{B: step.B, I: step.I, V: step.V}); violated != nil {
			return violated
		}
	}
	return take(r, step)
}
