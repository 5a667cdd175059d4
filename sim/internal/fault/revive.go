package fault

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
)

// revivePolls is the number of times per lease period that Revive checks for a new master.
const revivePolls = 32

// Revive makes entries of an old ballot get chosen after the barrier of a newer ballot. It cuts the
// links from the master, which keeps proposing entries that no other node receives. Shortly after
// another node has become master, the first master returns and its successor is isolated for span
// nanoseconds. The third master then recovers those entries of the first that the second has not
// replaced.
func Revive(w *cluster.World, first *cluster.Node, span int64) {
	lease := int64(w.Opts.Lease)
	cut := simnet.Between("revive", first.Self(), w.Seats()&^first.Self())
	w.StartCut(cut)
	giveUp := w.Now + 4*lease
	var poll func()
	poll = func() {
		second := w.Truth.Leases.Holder
		switch {
		case w.Now > giveUp:
			w.EndCut(cut)
		case second == core.NoSeat || second == first.Seat:
			w.Later(lease/revivePolls, poll)
		default:
			// The delay lets the origins of forwarded updates send them to the second master.
			w.Later(span/64, func() {
				w.EndCut(cut)
				Isolate(w, w.Nodes[second], span)
			})
		}
	}
	poll()
}
