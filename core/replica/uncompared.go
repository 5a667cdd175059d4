package replica

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
)

// This file keeps the state of a node that needs a snapshot from peers with which it cannot compare its branch
// (see core.Node.CannotCompare). The node has usually just been down for many elections. It may also hold the only
// copy of updates that a rolled-back majority has lost, and the snapshot would destroy these without a trace.
//
// The node therefore checkpoints all of its chosen entries, and the snapshot moves that store file aside instead of
// overwriting it. The node keeps its disk ID, its promise and its undecided entries, so it never loses its vote. If it
// also set its log aside, it would lose its vote. Only a majority of the other voters could then promote it again, and
// such a majority may not exist.

// IncidentUncompared means that the node has kept a store that may hold updates which the cluster lacks.
const IncidentUncompared IncidentKind = "uncompared_history"

// uncomparedLabel is part of the name of such a store file.
const uncomparedLabel = "uncompared"

// mustKeepStore reports whether the store file may be neither overwritten nor deleted. A witness has no keys. The
// store of a node that is rebuilding is empty, or is kept because it is damaged.
func (r *Replica) mustKeepStore() bool {
	return r.node.CannotCompare() && !r.rebuilding && !r.node.Witness(r.cfg.Core.Self)
}

// awaitsCheckpoint reports whether the store file must be kept, but needs another checkpoint first because it lacks
// chosen entries. Installing a snapshot now would remove those entries from the log.
func (in *installer) awaitsCheckpoint() bool {
	needed := in.r.node.Commit()
	if in.r.is(entryUnreadable) {
		needed = in.r.applier.applied
	}
	newest, _ := in.r.sm.Checkpoints()
	return in.r.mustKeepStore() && newest < needed && !in.r.is(storeDamaged)
}

// reportKeptStore records the incident for a store file that is about to be moved aside, and reports whether the move
// may begin. It waits until the incident is durable, because a crash could otherwise leave the file unreported. A
// write that fails is repeated later, and does not keep the node from catching up.
//
//archcheck:allow advice because the text is stored in the incident file
func (in *installer) reportKeptStore(now core.Time) bool {
	log := &in.r.incidents
	log.record(now, Incident{Kind: IncidentUncompared, Text: fmt.Sprintf(
		"this node could not compare its history, which ended at instance %d, with that of the other nodes, because it had "+
			"missed too many elections. It has copied their data, and keeps its old store beside the new one as *.%s-N. "+
			"Next: if the other nodes were restored from older disks while this node was away, that file may hold the only "+
			"copy of acknowledged updates, and arakoon restore can create a separate cluster from it. Otherwise the "+
			"cluster has lost nothing, and the file is not needed", in.r.node.Commit(), uncomparedLabel)})
	return !log.dirty && !log.busy() || log.failure != nil
}
