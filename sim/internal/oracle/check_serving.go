package oracle

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
)

// Serving implements the part of the one-lease-holder check that prevents stale reads. A node that
// would serve a consistent read must expose every instance that any client has already observed.
// This detects a stale master even if no client happens to read from it.
type Serving struct {
	Acknowledged core.Instance // highest instance that any client response has depended on
	Published    core.Instance // highest instance that any node has made visible to its readers
}

// Responded records that a client response that depends on instance i has been sent.
func (s *Serving) Responded(i core.Instance) { s.Acknowledged = max(s.Acknowledged, i) }

// Check verifies that a node that would serve consistent reads is not stale. published is the
// applied index that is visible to its readers.
func (s *Serving) Check(seat core.Seat, published core.Instance) *Violation {
	if published < s.Acknowledged {
		return Violated("one-lease-holder", "n%d would serve consistent reads of the state after instance %d, but clients have already observed instance %d", seat, published, s.Acknowledged)
	}
	return nil
}

// ReadState holds the applied index that a node exposed to readers at one instant, and whether the
// node held the lease according to its own clock.
type ReadState struct {
	Applied core.Instance
	Leased  bool
}

// CheckRead verifies a consistent read of the state after instance i. The receiver is the node's
// state at the instant when the reader obtained its view. The lease only has to be valid at that
// instant, because the read had already begun and no client could have observed a newer state.
func (o ReadState) CheckRead(seat core.Seat, i core.Instance) *Violation {
	if !o.Leased {
		return Violated("one-lease-holder", "n%d served a consistent read from a view obtained after its lease had expired by its own clock", seat)
	}
	if o.Applied != i {
		return Violated("one-lease-holder", "n%d served a consistent read of the state after instance %d, but instance %d was visible when the read started", seat, i, o.Applied)
	}
	return nil
}

// CheckView verifies that the view v really contains the state after the instance that was reported
// to its reader. It is part of the linearizability check.
func CheckView(seat core.Seat, v *kvstore.View, at core.Instance) *Violation {
	if v.Applied() != at {
		return Violated("linearizable", "n%d served the state after instance %d, but reported it as instance %d", seat, v.Applied(), at)
	}
	return nil
}

// CheckFreshness verifies that a linearizable read on any node is not stale. The read observed the
// state after instance i. visible is the highest instance that any node had published when the read
// arrived.
func CheckFreshness(seat core.Seat, i, visible core.Instance) *Violation {
	if i < visible {
		return Violated("fresh-reads", "n%d served a linearizable read of the state after instance %d, but instance %d was visible before the read arrived", seat, i, visible)
	}
	return nil
}

// CheckReplayed verifies that a restarted node does not serve a read while it is still replaying
// its log. The read observed the state after instance i. recovered is the commit index that the
// process found on its disk.
func CheckReplayed(seat core.Seat, i, recovered core.Instance) *Violation {
	if i < recovered {
		return Violated("fresh-reads", "n%d served a read of the state after instance %d, but it restarted with commit index %d", seat, i, recovered)
	}
	return nil
}
