package fault

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
)

// transfersPerPeriod is the number of leadership transfers that a burst requests per lease period.
const transfersPerPeriod = 4

// transferRepeatedly asks each master to transfer its leadership, for span nanoseconds.
func transferRepeatedly(w *cluster.World, _ *cluster.Node, span int64) {
	for at := int64(0); at < span; at += int64(w.Opts.Lease) / transfersPerPeriod {
		w.Later(at, func() {
			if master := w.Truth.Leases.Holder; master != core.NoSeat {
				w.SendAdmin(w.Nodes[master], cluster.HandOver(""), nil)
			}
		})
	}
}
