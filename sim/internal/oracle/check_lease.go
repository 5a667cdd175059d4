package oracle

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// Leases is check one-lease-holder: at no instant of true time would two nodes both answer
// consistent reads from their own state. A lease begins at an event and only runs
// out between events, so looking after every event misses nothing.
type Leases struct {
	Holder core.Seat // who would serve; NoSeat if nobody
}

// Look takes the seats that would serve at one true instant.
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
