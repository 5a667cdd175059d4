package check

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file implements the check discard-confirmed, which covers the deletion of a store for lack
// of disk space.

// checkDiscardMessage checks that a master sends a permit only after a majority of the voters,
// excluding the recipient, has confirmed that very request.
func (c *Checker) checkDiscardMessage(env *core.Envelope) *oracle.Violation {
	w := c.w
	switch m := env.Msg.(type) {
	case *core.IntactReply:
		sender := c.nodes[env.From]
		if sender.confirmed == nil {
			sender.confirmed = map[core.Ticket]bool{}
		}
		sender.confirmed[m.Ticket] = true
	case *core.DiscardPermit:
		ledger := w.Nodes[env.To].Ledger
		ledger.Discardable = max(ledger.Discardable, m.Commit)
		voters := w.Nodes[env.From].Truth.Log.Configuration(max(env.Epoch, 1)).Seats
		if !c.majorityOf(voters, func(n *node) bool { return n.Seat != env.To && (n.Seat == env.From || n.confirmed[m.Ticket]) }) {
			return oracle.Violated("discard-confirmed", "n%d allowed n%d to delete its store, although no majority of the other voters has confirmed that it is intact", env.From, env.To)
		}
	default: // other messages are not part of a discard
	}
	return nil
}

func (c *Checker) majorityOf(voters core.SeatSet, counts func(*node) bool) bool {
	count := 0
	for _, n := range c.nodes {
		if voters.Has(n.Seat) && counts(n) {
			count++
		}
	}
	return 2*count > voters.Len()
}

// checkDiscard checks the deletion of a store whose newest checkpoint is given. A permit must cover
// the store, and a majority of the voters must keep their stores.
func (n *node) checkDiscard(newest core.Instance) {
	w := n.W
	if newest > n.Ledger.Discardable {
		w.Report(oracle.Violated("discard-confirmed", "n%d deleted its checkpoint of instance %d, but has a permit only through instance %d", n.Seat, newest, n.Ledger.Discardable))
	}
	sameVoters := n.Truth.Log.Members().Epoch <= n.Ledger.Discardable
	if sameVoters && !n.checker.majorityOf(w.Voters(), func(o *node) bool { return !o.Storeless }) {
		w.Report(oracle.Violated("discard-confirmed", "after n%d deleted its store, no majority of the voters has a store", n.Seat))
	}
}
