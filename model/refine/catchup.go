package refine

import "github.com/openvstorage/arakoon-go/model/proved"

// sendCommitted sends the instances that the node has committed after the given one. The implementation
// reports no event when it sends entries or a snapshot, so each instance is sent as soon as the
// specification allows it. If a node sends anything else, its peer's Take or Install is rejected.
func (r *Run) sendCommitted(n proved.Node, after proved.Inst) {
	for i := max(after, r.spec.Snapshot.At(n)) + 1; i <= r.spec.Commit.At(n); i++ {
		attempt(r, proved.Send{N: n, I: i})
	}
}
