package simtest

import (
	"fmt"
	"hash"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
)

// observer implements cluster.Observer. It replaces the simulator's built-in checks, which verify
// Arakoon itself and account for most of the simulator's run time. It keeps only the bookkeeping
// that fault injection needs, and records the events that appear in failure reports.
type observer struct {
	c         *Cluster
	elections int
	// effects is a hash of the writes and results of the user functions in the log entry being
	// applied.
	effects hash.Hash64
	// outcomes[i-1] is a hash of the effects that log instance i had on the first node that applied
	// it.
	outcomes []uint64
}

// Applied records each newly chosen value, and fails the seed if applying a value has different
// effects on different nodes.
func (o *observer) Applied(n *cluster.Node, i core.Instance, v core.Value, chain [32]byte) {
	o.effects.Write(chain[:])
	outcome := o.effects.Sum64()
	o.effects.Reset()
	if int(i) > len(o.outcomes) {
		o.outcomes = append(o.outcomes, outcome)
		o.c.chosen(v)
	} else if outcome != o.outcomes[i-1] {
		o.c.abandonFromWorld(fmt.Sprintf("simtest: executing %[2]s produced a different result on n%[1]d than on the first node that executed it.\n"+
			"Next: make the user function deterministic. It may depend only on its argument and the store, not on the clock, map iteration order or outside variables.", n.Seat, describeValue(v)))
	}
}

// Traced logs elections and snapshot installations, and updates the simulator's record of the
// node's durable state.
func (o *observer) Traced(n *cluster.Node, e *core.Event) {
	switch e.Action {
	case core.ActMaster:
		o.elections++
		n.IsMaster = true
		o.c.logEvent("n%d: elected master", n.Seat)
	case core.ActStepDown:
		if n.IsMaster {
			n.IsMaster = false
			n.MasterUntil = n.W.Now
			o.c.logEvent("n%d: stepped down as master", n.Seat)
		}
	case core.ActSync:
		n.Ledger.SyncReported = true
	case core.ActInstall:
		n.Ledger.InStore = max(n.Ledger.InStore, e.Instance)
		o.c.logEvent("n%d: caught up from a snapshot", n.Seat)
	default:
	}
}

// Synced updates the simulator's record of the node's durable state. The simulator uses that record
// to decide whether a disk may be lost safely.
func (o *observer) Synced(n *cluster.Node) { _ = n.Scan() }

// Restarted is like Synced, but covers the data that the node wrote during startup.
func (o *observer) Restarted(n *cluster.Node) { o.Synced(n) }

// Started logs the restart of a node.
func (o *observer) Started(n *cluster.Node) {
	if n.Life > 1 {
		o.c.logEvent("n%d: restarted", n.Seat)
	}
}

func (*observer) InsideJob(*cluster.Node)                                    {}
func (*observer) Changed(*cluster.Node, *cluster.RunningJob)                 {}
func (*observer) Checkpointed(*cluster.Node)                                 {}
func (*observer) Sliced(*cluster.Node)                                       {}
func (*observer) Sent(*core.Envelope)                                        {}
func (*observer) Counted(*cluster.Node, core.Instance, bool)                 {}
func (*observer) Marked(*cluster.Node, core.Digest)                          {}
func (*observer) Answered(*cluster.Node, core.Instance)                      {}
func (*observer) Acknowledged(*cluster.Node, core.Instance)                  {}
func (*observer) LeaseRead(*cluster.Node, core.Instance)                     {}
func (*observer) Served(*cluster.Node, *kvstore.View, core.Instance)         {}
func (*observer) ServedAnywhere(*cluster.Node, *kvstore.View, core.Instance) {}
func (*observer) ServedLocal(*cluster.Node, *kvstore.View, core.Instance)    {}
func (*observer) Overdue()                                                   {}
func (*observer) FindDamage(*cluster.Node) string                            { return "" }
func (*observer) AfterEvent()                                                {}
func (*observer) Ended()                                                     {}
