package history

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/model/revisions"
)

// A Violation describes a call that no correct cluster could have answered as it did.
type Violation struct {
	Call *Call
	Text string
}

// Analyze sorts the calls by their start, numbers them, relates them to the log and marks them. It
// returns the earliest violation of linearizability, or nil if there is none.
//
// The log is the only order that is tried, so the check needs no search. Each answered update must be
// in the log with the same result, first applied between the start and the end of its call. No update
// may be in the log more often than clients sent it. Each read must match the state after some
// instance that was applied before the read ended. Unless the read is local, that instance must not
// precede the instance of any call that had returned when the read began. The same
// rule applies to the observations, which come from NewObservation and are not numbered.
func Analyze(calls []*Call, log *Log, observations ...*Call) *Violation {
	Sort(calls)
	a := &analysis{calls: calls, log: log}
	a.placeUpdates()
	a.placeReads(observations)
	a.mark()
	return a.violation
}

// Sort sorts the calls by their start and numbers them. The order does not depend on the Go scheduler.
func Sort(calls []*Call) {
	slices.SortStableFunc(calls, func(a, b *Call) int {
		return cmp.Or(cmp.Compare(a.Begin, b.Begin), cmp.Compare(a.Client, b.Client), cmp.Compare(a.Sequence, b.Sequence))
	})
	for i, c := range calls {
		c.Number = i + 1
	}
}

type analysis struct {
	calls     []*Call
	log       *Log
	violation *Violation
}

func (a *analysis) violated(c *Call, format string, args ...any) {
	if a.violation == nil || c.End < a.violation.Call.End {
		a.violation = &Violation{Call: c, Text: c.title() + ", " + fmt.Sprintf(format, args...)}
	}
}

// answeredByEnd returns the answered calls in the order in which they returned.
func answeredByEnd(calls []*Call) []*Call {
	answered := slices.DeleteFunc(slices.Clone(calls), func(c *Call) bool { return c.Outcome != Answered })
	slices.SortStableFunc(answered, func(a, b *Call) int { return cmp.Compare(a.End, b.End) })
	return answered
}

// placeUpdates assigns the steps of the log to the calls. If several calls have the same request, the
// answered call that returned first takes the earliest step that fits, which never keeps another call
// from finding one. The remaining steps go to the calls with an unknown outcome.
func (a *analysis) placeUpdates() {
	free := map[string][]*Step{} // the maps are only used for lookups
	for _, s := range a.log.Steps() {
		if s.fromClient() {
			id := identity(s.Update, s.Etcd)
			free[id] = append(free[id], s)
		}
	}
	taken := map[*Step]bool{}
	for _, c := range answeredByEnd(a.calls) {
		if c.IsUpdate() {
			a.placeAnswered(c, free[identity(c.Update, c.Etcd)], taken)
		}
	}
	senders := map[string][]*Call{}
	for _, c := range a.calls {
		if c.IsUpdate() {
			id := identity(c.Update, c.Etcd)
			senders[id] = append(senders[id], c)
		}
	}
	for _, s := range a.log.Steps() {
		if s.fromClient() && !taken[s] {
			a.placeUnanswered(s, senders[identity(s.Update, s.Etcd)])
		}
	}
}

func (a *analysis) placeAnswered(c *Call, candidates []*Step, taken map[*Step]bool) {
	var other *Step
	for _, s := range candidates {
		if taken[s] || s.At < c.Begin || s.At > c.End {
			continue
		}
		if c.agrees(s) && (s.User == c.User || a.log.View(s.Instance-1).Policy().Open()) {
			taken[s] = true
			c.Step = s
			c.instance = s.Instance
			return
		}
		other = s
	}
	if other == nil {
		a.violated(c, "returned %s, but the cluster did not execute it during the call", c.Returned())
		return
	}
	taken[other] = true
	a.violated(c, "returned %s, but instance %d executed it for the user %q with the result %s", c.Returned(), other.Instance, other.User, other.returned())
}

// placeUnanswered assigns s to the latest call with an unknown outcome that can have caused it. A step
// that no call matches comes from a service of the etcd port or from a client that is not recorded.
func (a *analysis) placeUnanswered(s *Step, senders []*Call) {
	var latest *Call
	for _, c := range slices.Backward(senders) {
		if c.Begin > s.At {
			continue
		}
		if c.Outcome == Unknown && c.Step == nil {
			c.Step = s
			return
		}
		latest = cmp.Or(latest, c)
	}
	switch {
	case latest == nil:
	case latest.Outcome == Refused:
		a.violated(latest, "was refused with the error %q, but instance %d executed it", latest.Err, s.Instance)
	default:
		a.violated(latest, "was executed once more in instance %d, although the client sent it only once", s.Instance)
	}
}

// agrees reports whether the result of an update is that of step s.
func (c *Call) agrees(s *Step) bool {
	switch c.Etcd.(type) {
	case nil:
		return c.Result.Equal(s.Result)
	case mvcc.Grant:
		got, want := c.EtcdResult.Leases[0], s.EtcdResult.Leases[0]
		return got.ID == want.ID && got.TTL == want.TTL
	case mvcc.Revoke, mvcc.Compact:
		return c.EtcdResult.Revision == s.EtcdResult.Revision
	default:
		return revisions.Agree(c.EtcdResult, s.EtcdResult)
	}
}

// placeReads assigns each answered read the earliest instance that explains it, which constrains the
// later reads least.
func (a *analysis) placeReads(observations []*Call) {
	calls := slices.Concat(a.calls, observations)
	slices.SortStableFunc(calls, func(a, b *Call) int { return cmp.Compare(a.Begin, b.Begin) })
	returned := answeredByEnd(calls)
	newest := &Call{} // of the calls that have returned, the one with the highest instance
	for _, c := range calls {
		for ; len(returned) > 0 && returned[0].End < c.Begin; returned = returned[1:] {
			if !returned[0].Local && returned[0].instance > newest.instance {
				newest = returned[0]
			}
		}
		if c.Outcome == Answered && !c.IsUpdate() {
			a.placeRead(c, newest)
		}
	}
}

func (a *analysis) placeRead(c, newest *Call) {
	last := a.log.AppliedAt(c.End)
	for i := newest.instance; i <= last; i++ {
		if a.explains(i, c) {
			c.instance = i
			return
		}
	}
	for i := newest.instance; i > 0; i-- {
		if !a.explains(i-1, c) {
			continue
		}
		c.instance = i - 1
		if !c.Local {
			a.violated(c, "returned %s, which is the state after instance %d. "+
				"That is stale, because %s, had already returned from instance %d",
				c.Returned(), c.instance, newest.title(), newest.instance)
		}
		return
	}
	if c.Observation != nil {
		a.violated(c, "matches no state up to instance %d", last)
		return
	}
	a.violated(c, "returned %s, which the store never held for this client. At the end of the call, it held %s", c.Returned(), a.reread(last, c).Returned())
}

// explains reports whether the state after instance i gives the result of the read c.
func (a *analysis) explains(i core.Instance, c *Call) bool {
	if c.Observation != nil {
		return c.Observation.HoldsAfter(i)
	}
	want := a.reread(i, c)
	return want.Outcome == Answered && c.Response.Equal(want.Response) && revisions.Agree(c.EtcdResult, want.EtcdResult)
}

// reread returns a copy of the read c with the result that it has after instance i.
func (a *analysis) reread(i core.Instance, c *Call) *Call {
	view := a.log.View(i)
	again := &Call{Query: c.Query, Etcd: c.Etcd, End: c.End, Outcome: Answered}
	switch {
	case c.Query != nil && c.User != "":
		again.Response = view.Query(command.QueryAs{User: c.User, Query: c.Query})
	case c.Query != nil:
		again.Response = view.Query(c.Query)
	case view.MVCC() == nil:
		again.EtcdResult.Revision = 1
	default:
		again.EtcdResult = mvcc.Query(view.MVCC(), c.Etcd, math.MaxInt)
		again.Err = cmp.Or(view.CheckMVCC(c.User, c.Etcd), again.EtcdResult.Err())
	}
	if again.Err != nil {
		again.Outcome = Refused
	}
	return again
}
