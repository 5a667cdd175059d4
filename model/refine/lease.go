package refine

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model/proved"
)

// setClock advances the node's clock. It does not use the actions Tick and Jump, which describe the host
// and not the implementation.
func (r *Run) setClock(s *seat, now core.Time) {
	r.spec.Clock.Set(s.node, proved.Time(now)+s.offset)
	if r.timeless {
		r.spec.GrantEnd.Set(s.node, 0)
	}
}

// grantEnd returns the time on the node's clock until which it honours a grant after the event.
func (r *Run) grantEnd(s *seat, e *core.Event) proved.Time {
	clock := r.spec.Clock.At(s.node)
	switch {
	case r.timeless:
		return clock + 2*proved.Time(e.Period)
	case e.GrantEnd == 0:
		return clock
	default:
		return max(clock, proved.Time(e.GrantEnd)+s.offset)
	}
}

func (r *Run) executeLease(s *seat, e *core.Event) *violation {
	n := s.node
	b := ballot(e.Ballot)
	clock := r.spec.Clock.At(n)
	grantEnded := r.spec.GrantEnd.At(n) > clock && r.grantEnd(s, e) == clock
	switch {
	case e.Action == core.ActLeaseReq:
		end := clock + proved.Time(e.Period)
		if r.timeless {
			end = proved.Time(e.Round) // keeps the requests apart
		}
		r.periods.Set(b, proved.Time(e.Period))
		r.requests.Edit(b).Set(int64(e.Round), end)
		if violated := take(r, proved.LeaseRequest{N: n, T: end}); violated != nil {
			return violated
		}
		return r.grant(s, e)
	case e.Action == core.ActGrant:
		return r.grant(s, e)
	case e.Action == core.ActHold:
		end := r.request(e)
		granted := r.configurationOf(n).filter(func(a proved.Node) bool { return r.spec.SentGrant.At(a).At(b) >= end })
		if !r.timeless {
			end = proved.Time(e.LeaseEnd) + s.offset
		}
		return takeWithQuorum(r, n, granted, func(q proved.NodeSet) proved.LeaseHold {
			return proved.LeaseHold{N: n, T: end, Q: q}
		})
	case e.Action == core.ActRelease && (grantEnded || !r.spec.Released.At(b)):
		return take(r, proved.Release{N: n, B: b})
	case e.Action == core.ActDrop && grantEnded:
		return take(r, proved.Drop{N: n})
	default:
		return nil
	}
}

// request identifies the lease request of the event's round. For an unknown round, it returns a request
// that the master has not sent.
func (r *Run) request(e *core.Event) proved.Time {
	b := ballot(e.Ballot)
	if end := r.requests.At(b).At(int64(e.Round)); end != 0 {
		return end
	}
	return r.spec.Requested.At(b) + 1
}

func (r *Run) grant(s *seat, e *core.Event) *violation {
	b := ballot(e.Ballot)
	if violated := take(r, proved.LeaseGrant{N: s.node, B: b, T: r.request(e), End: r.grantEnd(s, e)}); violated != nil {
		return violated
	}
	if period := r.periods.At(b); period != s.period {
		s.period = period
		r.writeHardState(s, e, nil)
	}
	if !slices.Contains(s.unsent, b) {
		s.unsent = append(s.unsent, b)
	}
	r.sendGrants(s)
	return nil
}

// sendGrants sends each grant as soon as the specification allows it. If the node sends a grant earlier,
// the master's LeaseHold is rejected.
func (r *Run) sendGrants(s *seat) {
	s.unsent = slices.DeleteFunc(s.unsent, func(b proved.Ballot) bool {
		return attempt(r, proved.SendGrant{N: s.node, B: b, T: r.spec.UnsentGrant.At(s.node).At(b)})
	})
}

// Read checks that the seat may serve a linearizable read locally, at the time now on its clock.
func (r *Run) Read(at core.Seat, now core.Time) string {
	s := &r.seats[at]
	r.setClock(s, now)
	// The host calls Read for every holder of a lease. With drifting clocks, such a read would be stale, and would
	// exempt the run from T_ConfirmedReads. Only its guards are checked then.
	step := proved.Read{N: s.node}
	violated := check(r, step)
	if !r.spec.Drifted {
		violated = take(r, step)
	}
	if violated != nil {
		return r.explain(at, "would serve consistent reads", violated)
	}
	return ""
}

func (r *Run) executeRead(n proved.Node, e *core.Event) *violation {
	p := proved.Process(e.Process >> 1) // not negative
	own := proved.Process(e.OwnProcess >> 1)
	request := proved.Request(e.Round)
	i := proved.Inst(e.Instance)
	switch e.Action {
	case core.ActAwaitIndex:
		return take(r, proved.BeginRead{P: p, R: request})
	case core.ActAskIndex:
		return take(r, proved.AskReadIndex{P: p, R: request})
	case core.ActAnswerIndex:
		return take(r, proved.AnswerReadIndex{N: n, P: p, R: request, I: i})
	case core.ActAwaitVoters:
		return take(r, proved.AwaitVoters{M: own, S: proved.Request(e.OwnRound), P: p, R: request})
	case core.ActConfirm:
		return take(r, proved.Confirm{N: n, B: ballot(e.Ballot), P: p, R: request})
	case core.ActAnswerConfirmed:
		b := r.spec.Promised.At(n)
		awaited := r.spec.Awaited.At(own).At(p).At(request)
		confirming := r.configurationOf(n).filter(func(a proved.Node) bool {
			confirmed := r.spec.Confirmed.At(a).At(b)
			return a == n || confirmed.At(p) >= request || awaited != 0 && confirmed.At(own) >= awaited
		})
		return takeWithQuorum(r, n, confirming, func(q proved.NodeSet) proved.AnswerConfirmed {
			return proved.AnswerConfirmed{N: n, M: own, P: p, R: request, I: i, Q: q}
		})
	default:
		answered := request
		for answered < r.spec.Asked.At(p) && !r.spec.ReadIndex.At(p).At(answered).At(i) {
			answered++
		}
		return take(r, proved.FinishRead{N: n, P: p, R: request, S: answered, I: i})
	}
}
