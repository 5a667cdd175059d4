package cluster

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
)

// A refused request can take effect later only if the reason for the refusal ends while the membership stays the same.
// Random faults almost never arrange that, so the fault in this file does.

// RefusalWords names the variants of the fault refusal.
var RefusalWords = []string{"", "under the same master", "and the master steps down"}

const refusalThenElection = 2

// afterRefusal is the number of lease periods after a refusal in which the operator requests no change. Any change
// would void the delayed copies of the refused request.
const afterRefusal = 3

// provokeRefusal isolates n, and requests a change that needs n. The partition ends with the refusal.
func (n *Node) provokeRefusal(variant int, _ int64) bool {
	w := n.W
	lease := int64(w.Opts.Lease)
	o := n.changeThatNeedsNode()
	if o == nil || n.IsMaster || w.Nemesis.PendingChange != nil || !w.Budget.MayChangeMembers(o) {
		return false
	}
	cut := simnet.Around("refusal", n.Self(), w.Seats())
	w.CutFor(cut, 4*lease)
	o.onRefusal = func() {
		w.EndCut(cut)
		w.Nemesis.noChangeUntil = w.Now + afterRefusal*lease
		if master := w.Truth.Leases.Holder; variant == refusalThenElection && master != core.NoSeat && !w.Healed {
			w.DropMaster(w.Nodes[master])
		}
	}
	delay := int64(0)
	if o.Op == core.MemberOpPromote {
		delay = lease // the master trusts the last report of a learner for this long
	}
	members := w.Truth.Log.Members().Instance
	w.Nemesis.noChangeUntil = w.Now + delay
	w.Later(delay, func() {
		if w.Nemesis.PendingChange == nil && w.Truth.Log.Members().Instance == members && w.Budget.MayChangeMembers(o) {
			w.ChangeMembers(o)
		}
	})
	return true
}

// changeThatNeedsNode returns the promotion of n if it is a learner, and the removal of another voter if it is a voter.
// It returns nil if there is no such change.
func (n *Node) changeThatNeedsNode() *MemberChange {
	w := n.W
	place := n.Place()
	voters := w.Voters()
	switch {
	case place == nil || place.Name == "" || place.WantsVote || n.StandIn != nil:
		return nil
	case !voters.Has(n.Seat):
		return n.NewMemberCall(core.MemberOpPromote)
	case voters.Len() != 3 || w.Opts.Voters().Len() > 3:
		return nil
	}
	others := w.Except(n)
	other := others[slices.IndexFunc(others, func(o *Node) bool { return voters.Has(o.Seat) })]
	if other.Place() == nil {
		return nil // its removal is already chosen
	}
	return other.NewMemberCall(core.MemberOpRemove)
}
