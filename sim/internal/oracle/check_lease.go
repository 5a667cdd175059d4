package oracle

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// Leases implements the one-lease-holder check: at any instant of simulated time, at most one node
// may serve consistent reads from its local state. A lease can only start at a simulator event, so
// checking after every event is sufficient.
type Leases struct {
	Holder core.Seat // node that can serve consistent reads, or NoSeat
}

// Check verifies that serving, the set of nodes that would serve consistent reads now, has at most
// one member. It also updates Holder.
func (l *Leases) Check(serving core.SeatSet) *Violation {
	l.Holder = core.NoSeat
	for s := range core.Seat(config.MaxNodes) {
		if !serving.Has(s) {
			continue
		}
		if l.Holder != core.NoSeat {
			return Violated("one-lease-holder", "n%d and n%d would both serve consistent reads now", l.Holder, s)
		}
		l.Holder = s
	}
	return nil
}
