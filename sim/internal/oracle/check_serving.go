package oracle

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
)

// Serving is the half of check one-lease-holder about what is served: who would answer a
// consistent read at this instant of true time has published everything that any
// client was told before. A stale read needs a client that asks at the wrong moment;
// this needs the moment only.
type Serving struct {
	Acknowledged core.Instance // the highest instance that any answer has rested on
}

// Answered takes in that an answer which rests on instance i leaves.
func (s *Serving) Responded(i core.Instance) { s.Acknowledged = max(s.Acknowledged, i) }

// Look judges a node that would serve reads of what it has published.
func (s *Serving) Check(seat core.Seat, published core.Instance) *Violation {
	if published < s.Acknowledged {
		return Violated("one-lease-holder", "n%d would serve consistent reads of the state after instance %d, and clients have been told of instance %d already", seat, published, s.Acknowledged)
	}
	return nil
}

// Offer is what a node showed readers at one instant, and whether it held a lease by
// its own clock.
type ReadState struct {
	Applied core.Instance
	Leased  bool
}

// Stood judges a read of the state after instance i by what the node offered when the
// reader took it. What became of the lease since doesn't matter: the read was under way
// then, and nobody had been told of anything newer.
func (o ReadState) CheckRead(seat core.Seat, i core.Instance) *Violation {
	if !o.Leased {
		return Violated("one-lease-holder", "n%d served a consistent read from a view that it took after its lease had ended by its own clock", seat)
	}
	if o.Applied != i {
		return Violated("one-lease-holder", "n%d served a consistent read of the state after instance %d, and when the read came in it had shown instance %d already", seat, i, o.Applied)
	}
	return nil
}

// Shows judges, for linearizable, that a view is the state after the instance that its reader
// hears of.
func CheckView(seat core.Seat, v *kvstore.View, at core.Instance) *Violation {
	if v.Applied() != at {
		return Violated("linearizable", "n%d served the state after instance %d, and calls it that after instance %d", seat, v.Applied(), at)
	}
	return nil
}
