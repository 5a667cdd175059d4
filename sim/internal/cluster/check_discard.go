package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file implements the check discard-confirmed, which covers the deletion of a store for lack
// of disk space.

// discardState is the part of Node that the check discard-confirmed uses.
type discardState struct {
	confirmed map[core.Ticket]bool // requests for which the node has sent an IntactReply
	// Storeless is true from the deletion of the store until the node installs a snapshot or
	// restarts.
	Storeless bool
}

// CheckDiscardMessage checks that a master sends a permit only after a majority of the voters,
// excluding the recipient, has confirmed that very request.
func (w *World) CheckDiscardMessage(env *core.Envelope) *oracle.Violation {
	switch m := env.Msg.(type) {
	case *core.IntactReply:
		sender := w.Nodes[env.From]
		if sender.confirmed == nil {
			sender.confirmed = map[core.Ticket]bool{}
		}
		sender.confirmed[m.Ticket] = true
	case *core.DiscardPermit:
		ledger := w.Nodes[env.To].Ledger
		ledger.Discardable = max(ledger.Discardable, m.Commit)
		voters := w.Nodes[env.From].Truth.Ghost.Configuration(max(env.Epoch, 1)).Seats
		if !w.majorityOf(voters, func(n *Node) bool { return n.Seat != env.To && (n.Seat == env.From || n.confirmed[m.Ticket]) }) {
			return oracle.Violated("discard-confirmed", "n%d allowed n%d to delete its store, although no majority of the other voters has confirmed that it is intact", env.From, env.To)
		}
	default: // other messages are not part of a discard
	}
	return nil
}

func (w *World) majorityOf(voters core.SeatSet, counts func(*Node) bool) bool {
	count := 0
	for _, n := range w.Nodes {
		if voters.Has(n.Seat) && counts(n) {
			count++
		}
	}
	return 2*count > voters.Len()
}

// Discard implements core.StateMachine. It checks that a permit covers the store, and that a
// majority of the voters keeps its stores.
func (m *machine) Discard() error {
	n := m.n
	w := n.W
	newest, _ := m.Checkpoints()
	if err := m.Store.Discard(); err != nil {
		return err
	}
	w.Stats.Discards++
	n.Storeless = true
	if newest > n.Ledger.Discardable {
		w.Report(oracle.Violated("discard-confirmed", "n%d deleted its checkpoint of instance %d, but has a permit only through instance %d", n.Seat, newest, n.Ledger.Discardable))
	}
	sameVoters := n.Truth.Ghost.Members().Epoch <= n.Ledger.Discardable
	if sameVoters && !w.majorityOf(w.Voters(), func(o *Node) bool { return !o.Storeless }) {
		w.Report(oracle.Violated("discard-confirmed", "after n%d deleted its store, no majority of the voters has a store", n.Seat))
	}
	return nil
}
