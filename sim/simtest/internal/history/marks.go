package history

import (
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/model/revisions"
)

// A Mark points out a property of a call that programs often fail to expect. The cluster has behaved
// correctly in all of these cases.
type Mark struct {
	Kind string // one of the constants below
	Text string
	// Cause is the earlier call that Text refers to, or nil.
	Cause *Call
}

// The kinds of marks.
const (
	StaleRead      = "STALE READ"
	UnknownOutcome = "UNKNOWN OUTCOME"
	RanTwice       = "RAN TWICE"
	MaybeRanTwice  = "RAN TWICE IF A RETRY"
	ExpiredLease   = "EXPIRED LEASE"
	MissedEvents   = "MISSED EVENTS"
)

func (c *Call) addMark(kind string, cause *Call, format string, args ...any) {
	c.Marks = append(c.Marks, Mark{Kind: kind, Text: fmt.Sprintf(format, args...), Cause: cause})
}

// clientState holds the state that mark keeps about the earlier calls of one client.
type clientState struct {
	// unknown holds the updates that took effect although their outcome is unknown, and that the
	// client has not followed with another update from the same place in the program.
	unknown []*Call
	grant   *Call // latest grant of an etcd lease, or nil
}

func (a *analysis) mark() {
	expiries := map[int64]*Step{} // the maps are only used for lookups
	for _, s := range a.log.Steps() {
		if _, isExpiry := s.Etcd.(mvcc.Expire); isExpiry {
			for _, lease := range s.EtcdResult.Leases {
				expiries[lease.ID] = s
			}
		}
	}
	clients := map[int]*clientState{}
	for _, c := range a.calls {
		if clients[c.Client] == nil {
			clients[c.Client] = &clientState{}
		}
		state := clients[c.Client]
		switch {
		case c.IsUpdate():
			markUnknown(c)
			state.markRepetition(c)
			state.markExpiry(c, expiries)
		case c.Local && c.Outcome == Answered:
			a.markStale(c)
		}
	}
}

func (c *Call) changedKeys() bool { return c.Step != nil && c.Step.Changed }

func markUnknown(c *Call) {
	switch {
	case c.Outcome != Unknown:
	case c.Step == nil:
		c.addMark(UnknownOutcome, nil, "The client could not know that the update was not executed.")
	case !c.Step.Changed:
		c.addMark(UnknownOutcome, nil, "The update was executed at %s and changed no keys.", FormatTime(c.Step.At))
	default:
		c.addMark(UnknownOutcome, nil, "The update took effect at %s, but the client never received the result.",
			FormatTime(c.Step.At))
	}
}

// markRepetition marks an update that follows one with an unknown outcome from the same place in the
// program and on the same keys, if both took effect.
func (s *clientState) markRepetition(c *Call) {
	i := slices.IndexFunc(s.unknown, func(u *Call) bool { return slices.Equal(u.Stack, c.Stack) && u.writtenKeys().Overlaps(c.writtenKeys()) })
	if !c.changedKeys() {
		return
	}
	if i >= 0 {
		first := s.unknown[i]
		s.unknown = slices.Delete(s.unknown, i, i+1)
		if identity(first.Update, first.Etcd) == identity(c.Update, c.Etcd) {
			c.addMark(RanTwice, first, "It repeats call %d, and both took effect.", first.Number)
		} else {
			c.addMark(MaybeRanTwice, first, "It follows call %d from the same line and on the same keys, and both took effect.", first.Number)
		}
	}
	if c.Outcome == Unknown {
		s.unknown = append(s.unknown, c)
	}
}

// markExpiry marks an update that took effect after the latest lease of its client had expired. A
// client that held a lock through that lease has then written without the lock.
func (s *clientState) markExpiry(c *Call, expiries map[int64]*Step) {
	if _, isGrant := c.Etcd.(mvcc.Grant); isGrant && c.Outcome == Answered {
		s.grant = c
	}
	if s.grant == nil || !c.changedKeys() {
		return
	}
	id := s.grant.EtcdResult.Leases[0].ID
	if expiry := expiries[id]; expiry != nil && expiry.EtcdResult.Revision < c.Step.EtcdResult.Revision {
		c.addMark(ExpiredLease, s.grant, "The update took effect at %s, but the client's lease %x had expired at %s, with any lock that it held.",
			FormatTime(c.Step.At), id, FormatTime(expiry.At))
	}
}

// markStale marks a local read whose data was outdated during the whole call.
func (a *analysis) markStale(c *Call) {
	first := a.log.AppliedAt(c.Begin)
	for i := first; i <= a.log.AppliedAt(c.End); i++ {
		if a.sameData(i, c) {
			return
		}
	}
	held := first
	for held > 0 && !a.sameData(held, c) {
		held--
	}
	missed := 0
	for _, s := range a.log.stepsAfter(held) {
		if s.Instance <= first && s.Changed && keysOf(s.Update, s.Etcd).Overlaps(c.Keys()) {
			missed++
		}
	}
	updates := count(max(missed, 1), "update")
	c.addMark(StaleRead, nil, "Node %s was %s behind. The current result was %s.", c.Node, updates, a.reread(first, c).Returned())
}

// sameData is like explains, but ignores the revision of the etcd key space as a whole.
func (a *analysis) sameData(i core.Instance, c *Call) bool {
	want := a.reread(i, c)
	return c.Response.Equal(want.Response) && revisions.Agree(withoutRevision(c.EtcdResult), withoutRevision(want.EtcdResult))
}

func withoutRevision(r mvcc.Result) mvcc.Result {
	r.Revision = 0
	r.Results = cloneEach(r.Results, withoutRevision)
	return r
}
