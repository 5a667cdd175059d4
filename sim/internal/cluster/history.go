package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/model"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

// History records the operations of all clients for the linearizability check. An update with an
// unknown outcome may take effect at any later time, or never. A read without a response places no
// constraint on the history.
type History struct {
	W   *World
	Ops []model.Op
	// servedBy holds the branch of the node that responded to each operation.
	servedBy []*Truth
}

// add appends a finished operation to the history.
func (h *History) add(r *Request) {
	op := model.Op{Client: int(r.Client.Id), Call: r.Sent, Return: h.W.Now, Update: r.Op.Update, Query: r.Op.Query,
		Result: r.result, Response: r.Reply, Unknown: r.Outcome != Success, Refused: r.Outcome == NothingHappened,
		Instance: r.Instance, AnyNode: r.AnyNode, Weak: r.Op.Consistency != workload.Consistent}
	if r.Outcome == Unknown {
		h.W.Stats.Unknown++
	}
	h.Ops = append(h.Ops, op)
	h.servedBy = append(h.servedBy, r.Truth)
}

// addInFlight adds the requests that are still in flight at the end of the run.
func (h *History) addInFlight() {
	for _, c := range h.W.Clients {
		for _, r := range c.inFlight() {
			if r.Outcome != NothingHappened {
				r.Outcome = Unknown
			}
			h.add(r)
		}
	}
}

// OpsOf returns the operations that branch t must explain. An update that another branch has
// acknowledged counts as one with an unknown outcome if t has executed it too, because a new master
// may find it in a log and propose it again.
func (h *History) OpsOf(t *Truth) []model.Op {
	if len(h.W.Truths) == 1 {
		return h.Ops
	}
	executed := map[string]bool{} // only used for lookups
	for i := core.Instance(1); i <= t.Log.Prefix; i++ {
		for _, encoded := range t.Log.Executed(i) {
			executed[string(encoded)] = true
		}
	}
	var ops []model.Op
	for k, op := range h.Ops {
		switch {
		case !op.Unknown && t.inherits(h.servedBy[k], &op):
			ops = append(ops, op)
		case op.Update != nil && (!op.Refused || h.servedBy[k] != t) && executed[string(command.Encode(op.Update))]:
			op.Unknown = true
			op.Refused = false
			ops = append(ops, op)
		}
	}
	return ops
}

// inherits reports whether an operation that branch server has completed is part of t. That is the
// case if t is that branch, or was split from it after the operation and kept its instance.
func (t *Truth) inherits(server *Truth, op *model.Op) bool {
	for ; t != server; t = t.parent {
		if t.parent == nil || op.Instance > t.shared || op.Return > t.born {
			return false
		}
	}
	return true
}
