package simtest

import (
	"fmt"
	"hash"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
)

// observer implements cluster.Observer. The simulator's own checks are about Arakoon, and take most of
// its time; this keeps only the books that faults need, and notes what a test wants to know.
type observer struct {
	c         *Cluster
	elections int
	effects   hash.Hash64 // of the user functions of the instance that is being applied
	outcomes  []uint64    // of each instance from 1 on, on the first node that applied it
}

// Applied notes what is chosen, and wants the same outcome on every node.
func (o *observer) Applied(n *cluster.Node, i core.Instance, v core.Value, chain [32]byte) {
	o.effects.Write(chain[:])
	outcome := o.effects.Sum64()
	o.effects.Reset()
	if int(i) > len(o.outcomes) {
		o.outcomes = append(o.outcomes, outcome)
		o.c.chosen(v)
	} else if outcome != o.outcomes[i-1] {
		o.c.giveUp(fmt.Sprintf("simtest: n%d has executed %s with another outcome than the first node that did.\n"+
			"Next: a user function must depend on nothing but its argument and the store: no clock, no order of a map, no variable outside.", n.Seat, describeValue(v)))
	}
}

// Traced notes elections, and what the record of a node's disk must know.
func (o *observer) Traced(n *cluster.Node, e *core.Event) {
	switch e.Action {
	case core.ActMaster:
		o.elections++
		n.IsMaster = true
		o.c.tell("n%d is elected master", n.Seat)
	case core.ActStepDown:
		if n.IsMaster {
			n.IsMaster = false
			n.MasterUntil = n.W.Now
			o.c.tell("n%d is no longer master", n.Seat)
		}
	case core.ActSync:
		n.Ledger.SyncReported = true
	case core.ActInstall:
		n.Ledger.InStore = max(n.Ledger.InStore, e.Instance)
		o.c.tell("n%d has caught up by a snapshot", n.Seat)
	default:
	}
}

// Synced brings the record of a node's disk up to date, by which the world knows what may be lost.
func (o *observer) Synced(n *cluster.Node) { _ = n.Scan() }

// Restarted is Synced for what a start has written.
func (o *observer) Restarted(n *cluster.Node) { o.Synced(n) }

// Started tells of a node that is back.
func (o *observer) Started(n *cluster.Node) {
	if n.Life > 1 {
		o.c.tell("n%d starts again", n.Seat)
	}
}

func (*observer) InsideJob(*cluster.Node)                                 {}
func (*observer) Changed(*cluster.Node, *cluster.RunningJob)              {}
func (*observer) Checkpointed(*cluster.Node)                              {}
func (*observer) Sliced(*cluster.Node)                                    {}
func (*observer) Sent(*core.Envelope)                                     {}
func (*observer) Counted(*cluster.Node, core.Instance, bool)              {}
func (*observer) Marked(*cluster.Node, core.Digest)                       {}
func (*observer) Answered(*cluster.Node, core.Instance)                   {}
func (*observer) Acknowledged(*cluster.Node, core.Instance)               {}
func (*observer) LeaseRead(*cluster.Node, core.Instance)                  {}
func (*observer) Served(*cluster.Node, *kvstore.View, core.Instance)      {}
func (*observer) ServedLocal(*cluster.Node, *kvstore.View, core.Instance) {}
func (*observer) Overdue()                                                {}
func (*observer) AfterEvent()                                             {}
func (*observer) Ended()                                                  {}
