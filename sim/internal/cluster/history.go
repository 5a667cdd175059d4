package cluster

import (
	"github.com/openvstorage/arakoon-go/model"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

// History is what clients saw, and check linearizable: it must be linearizable. An update
// whose outcome the client doesn't know may take effect at any later time, or
// never; a read without an answer says nothing.
//
// Two judges look at it that have nothing in common but the model of the store. One
// follows the instances that answers name through the chosen values, in one pass. The
// other searches for any order, and knows nothing of instances. They must agree:
// check checkers-agree.
type History struct {
	W   *World
	Ops []model.Op
}

// MaxSearchSteps bounds the search for an order of one part of a history. Where it takes
// more, the first judge's word stands.
const MaxSearchSteps = 2_000_000

// searchable is how many operations a history may have that is always searched;
// of longer ones, one seed in searchShare is.
const (
	searchable  = 2000
	searchShare = 16
)

// add takes in an operation that has ended.
func (h *History) add(r *Request) {
	op := model.Op{Client: int(r.Client.Id), Call: r.Sent, Return: h.W.Now, Update: r.Op.Update, Query: r.Op.Query,
		Result: r.result, Answer: r.Reply, Unknown: r.Outcome != Success, Refused: r.Outcome == NothingHappened,
		Instance: r.Instance, Weak: r.Op.Consistency != workload.Consistent || h.W.Opts.Drift}
	if r.Outcome == Unknown {
		h.W.Stats.Unknown++
	}
	h.Ops = append(h.Ops, op)
}

// judge closes what is still open and lets both judges look.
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
	w.Report(CheckHistory(model.Checker{Steps: MaxSearchSteps, Functions: config.Functions()}, h.Ops, w.Truth.Ghost.Order(), search))
}

// CheckHistory asks the two judges, the second one only if search is set.
func CheckHistory(c model.Checker, ops []model.Op, chosen model.Chosen, search bool) *oracle.Violation {
	if !search {
		return linearizabilityViolation(c.Follow(ops, chosen))
	}
	report, followed := c.Judge(ops, chosen)
	if report.Verdict == model.Undecided {
		return linearizabilityViolation(followed)
	}
	return CheckVerdictsAgree(followed, report.Err())
}

// Agree holds the two verdicts against each other; nil is a good one.
func CheckVerdictsAgree(followed, searched error) *oracle.Violation {
	switch {
	case (followed == nil) == (searched == nil):
		return linearizabilityViolation(followed)
	case followed == nil:
		return oracle.Violated("checkers-agree", "the instances explain a history in which the search finds no order: %v", searched)
	default:
		return oracle.Violated("checkers-agree", "there is an order for a history that contradicts its instances: %v", followed)
	}
}

func linearizabilityViolation(err error) *oracle.Violation {
	if err == nil {
		return nil
	}
	return oracle.Violated("linearizable", "%v", err)
}
