package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/model"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

// History records the operations of all clients for the linearizability check. An update with an
// unknown outcome may take effect at any later time, or never. A read without a response places no
// constraint on the history.
//
// Two independent checkers verify the history, sharing only the model of the store. The log-order
// checker replays the chosen values in one pass, using the instance numbers in the responses. The
// search checker looks for any valid order and ignores instance numbers. The checkers-agree check
// fails if their verdicts differ.
type History struct {
	W   *World
	Ops []model.Op
	// servedBy holds the history of the node that responded to each operation.
	servedBy []*Truth
}

// MaxSearchSteps limits the search for a linearization of one partition of a history. If the search
// exceeds this limit, the history is checked only against the order of the log.
const MaxSearchSteps = 2_000_000

// The search for a linearization is expensive, so it is sampled. searchable is the number of
// operations up to which a history is always searched. Longer histories are searched in one of
// every searchShare runs.
const (
	searchable  = 2000
	searchShare = 16
)

// add appends a finished operation to the history.
func (h *History) add(r *Request) {
	op := model.Op{Client: int(r.Client.Id), Call: r.Sent, Return: h.W.Now, Update: r.Op.Update, Query: r.Op.Query,
		Result: r.result, Response: r.Reply, Unknown: r.Outcome != Success, Refused: r.Outcome == NothingHappened,
		Instance: r.Instance, AnyNode: r.AnyNode, Weak: r.Op.Consistency != workload.Consistent || h.W.Opts.Drift}
	if r.Outcome == Unknown {
		h.W.Stats.Unknown++
	}
	h.Ops = append(h.Ops, op)
	h.servedBy = append(h.servedBy, r.Truth)
}

// check adds the requests that are still in flight to the history and then checks it for
// linearizability.
func (h *History) check() {
	w := h.W
	for _, c := range w.Clients {
		for _, r := range c.inFlight() {
			if r.Outcome != NothingHappened {
				r.Outcome = Unknown
			}
			h.add(r)
		}
	}
	search := len(h.Ops) <= searchable || w.Seed%searchShare == 0
	for _, t := range w.Truths {
		w.Report(CheckHistory(model.Checker{Steps: MaxSearchSteps, Functions: config.Functions()}, h.opsOf(t), t.Ghost.Order(), search))
	}
}

// opsOf returns the operations that history t must explain. An update that another history has
// acknowledged counts as one with an unknown outcome if t has executed it too, because a new master
// may find it in a log and propose it again.
func (h *History) opsOf(t *Truth) []model.Op {
	if len(h.W.Truths) == 1 {
		return h.Ops
	}
	executed := map[string]bool{} // only used for lookups
	for i := core.Instance(1); i <= t.Ghost.Prefix; i++ {
		for _, encoded := range t.Ghost.Executed(i) {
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

// inherits reports whether an operation that history server has completed is part of t. That is the
// case if t is that history, or was split from it after the operation and kept its instance.
func (t *Truth) inherits(server *Truth, op *model.Op) bool {
	for ; t != server; t = t.parent {
		if t.parent == nil || op.Instance > t.shared || op.Return > t.born {
			return false
		}
	}
	return true
}

// CheckHistory checks that ops is linearizable. It always checks the operations against the order
// of the log. If search is true, it also searches for a valid order independently of the log.
func CheckHistory(c model.Checker, ops []model.Op, chosen model.ChosenLog, search bool) *oracle.Violation {
	if !search {
		return linearizabilityViolation(c.CheckLogOrder(ops, chosen))
	}
	report, followed := c.CheckWithLog(ops, chosen)
	if report.Verdict == model.Undecided {
		return linearizabilityViolation(followed)
	}
	return CheckVerdictsAgree(followed, report.Err())
}

// CheckVerdictsAgree combines the results of the two linearizability checkers. followed comes from
// replaying the log, and searched from the search for any valid order. Each is nil for a valid
// history. The result is a checkers-agree violation if only one checker rejects the history, and a
// linearizable violation if both do.
func CheckVerdictsAgree(followed, searched error) *oracle.Violation {
	switch {
	case (followed == nil) == (searched == nil):
		return linearizabilityViolation(followed)
	case followed == nil:
		return oracle.Violated("checkers-agree", "the log-order checker accepts a history for which the search finds no linearization: %v", searched)
	default:
		return oracle.Violated("checkers-agree", "the search finds a linearization of a history that the log-order checker rejects: %v", followed)
	}
}

func linearizabilityViolation(err error) *oracle.Violation {
	if err == nil {
		return nil
	}
	return oracle.Violated("linearizable", "%v", err)
}
