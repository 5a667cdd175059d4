package fault

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
)

// transfersPerPeriod is the number of leadership transfers that a burst requests per lease period.
const transfersPerPeriod = 4

// transferRepeatedly asks each master to transfer its leadership, for span nanoseconds.
func transferRepeatedly(w *cluster.World, _ *cluster.Node, span int64) {
	cause := w.Unapplied("there is no master, or no other voter that could take over")
	for at := int64(0); at < span; at += int64(w.Opts.Lease) / transfersPerPeriod {
		w.Later(at, func() {
			if master := w.Truth.Leases.Holder; master != core.NoSeat {
				if w.Nodes[master].Up && w.Voters().Len() > 1 {
					w.TookEffect(cause)
				}
				w.SendAdmin(w.Nodes[master], cluster.HandOver(""), nil).Resigns = true
			}
		})
	}
}
