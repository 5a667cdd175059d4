package check

import (
	"slices"

	"github.com/openvstorage/arakoon-go/model"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file implements the checks linearizable and checkers-agree.
//
// Two independent checkers verify the history, sharing only the model of the store. The log-order
// checker replays the chosen values in one pass, using the instance numbers in the responses. The
// search checker looks for any valid order and ignores instance numbers. The checkers-agree check
// fails if their verdicts differ.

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

// checkLinearizable checks the operations of all clients.
func checkLinearizable(w *cluster.World) {
	search := len(w.History.Ops) <= searchable || w.Seed%searchShare == 0 || w.Opts.Observable
	c := model.Checker{Steps: MaxSearchSteps, Functions: config.Functions()}
	for _, t := range w.Truths {
		ops := w.History.OpsOf(t)
		if w.Exceptions.Waive(exception.LeaseReads, w.Opts.MayReadStale() && c.CheckLogOrder(ops, t.Log.Order()) != nil) {
			ops = withStaleReads(ops)
		}
		w.Report(checkHistory(c, ops, t.Log.Order(), search, &w.Stats))
	}
}

// withStaleReads returns a copy of ops in which every read may return an earlier state.
func withStaleReads(ops []model.Op) []model.Op {
	ops = slices.Clone(ops)
	for k := range ops {
		ops[k].Weak = true
	}
	return ops
}

// checkHistory checks that ops is linearizable. It always checks the operations against the order
// of the log. If search is true, it also searches for a valid order independently of the log.
func checkHistory(c model.Checker, ops []model.Op, chosen model.ChosenLog, search bool,
	stats *cluster.Stats) *oracle.Violation {
	if !search {
		return linearizabilityViolation(c.CheckLogOrder(ops, chosen))
	}
	report, followed := c.CheckWithLog(ops, chosen)
	stats.CountSearch(report.Verdict)
	if report.Verdict == model.Undecided {
		return linearizabilityViolation(followed)
	}
	return checkVerdictsAgree(followed, report.Err())
}

// checkVerdictsAgree combines the results of the two linearizability checkers. followed comes from
// replaying the log, and searched from the search for any valid order. Each is nil for a valid
// history. The result is a checkers-agree violation if only one checker rejects the history, and a
// linearizable violation if both do.
func checkVerdictsAgree(followed, searched error) *oracle.Violation {
	switch {
	case (followed == nil) == (searched == nil):
		return linearizabilityViolation(followed)
	case followed == nil:
		return oracle.Violated("checkers-agree", "the log-order checker accepts a history for which the search finds no linearization: %v",
			searched)
	default:
		return oracle.Violated("checkers-agree", "the search finds a linearization of a history that the log-order checker rejects: %v",
			followed)
	}
}

func linearizabilityViolation(err error) *oracle.Violation {
	if err == nil {
		return nil
	}
	return oracle.Violated("linearizable", "%v", err)
}
