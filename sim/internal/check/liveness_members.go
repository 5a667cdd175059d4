package check

import (
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
)

// This file implements the part of the liveness check that covers membership. Every voter must
// regain its vote whatever happened to its disk, every membership request must complete, and the
// log must record the current address of every voter.

// maxChanges is the number of membership entries that a cluster may need in order to recover: one
// vote and one address per node. More entries indicate a livelock, such as two disks repeatedly
// taking a vote from each other.
const maxChanges = 2 * config.MaxNodes

// unsettled lists the membership conditions that the cluster does not meet yet. Most conditions are
// skipped if the master is permanently faulty, because it may be unable to reach the affected node.
func (l *liveness) unsettled() (lacks []string) {
	w := l.W
	g := l.W.Truth.Log
	if g.Changing() {
		return []string{fmt.Sprintf("the voters that take over at instance %d have not chosen any value", g.Newest().From)}
	}
	if g.Genesis == nil {
		return nil
	}
	for _, n := range l.required() {
		if lack := n.unsettled(); lack != "" {
			lacks = append(lacks, n.Name()+" "+lack)
		}
	}
	if o := w.Nemesis.PendingChange; o != nil && (o.Op == core.MemberOpRemove || w.Named(o.Node.Name).MustRecover()) {
		lacks = append(lacks, fmt.Sprintf("the request to %s has not completed: %s", o, o.Reason))
	}
	faultyMaster := slices.ContainsFunc(w.Nodes, func(n *cluster.Node) bool { return n.Excluded && n.IsMaster })
	if lacks != nil && w.Exceptions.Waive(exception.FaultyPeer, faultyMaster) {
		return nil
	}
	return lacks
}

// lacksAdmissionByFaultyMaster reports whether the place of a node, which may be nil, is still a reservation after the
// deadline, and the master has a permanent fault that affects its links with that node. Only the master admits a node
// at a reservation, and no peer sends it data before that.
func (l *liveness) lacksAdmissionByFaultyMaster(seat core.Seat, place *core.Member) bool {
	w := l.W
	if place == nil || place.Name != "" || w.Now <= l.Deadline {
		return false
	}
	return slices.ContainsFunc(w.Nodes, func(n *cluster.Node) bool {
		return n.Excluded && n.IsMaster && (w.Net.Impaired(n.Seat, seat) || w.Net.Impaired(seat, n.Seat))
	})
}

func (n *node) unsettled() string {
	g := n.W.Truth.Log
	m := g.Members()
	switch {
	case !g.Newest().Seats.Has(n.Seat):
		return unsettledLearner(n.Place(), m.Joining)
	case n.Vote() == core.VoteRetired && n.W.Nemesis.PendingChange != nil:
		// The operator promotes this node only after the pending change has completed.
	case !n.Ledger.Votes() || n.Vote() != core.VoteCounts:
		return fmt.Sprintf("has not regained its vote (%v)", n.Vote())
	case g.Address(n.Name()) != n.W.Opts.Address(n.Seat, n.Moves):
		return "has a different address than the one recorded in the log"
	}
	return ""
}

// unsettledLearner implements the function unsettled for a node without a vote. The argument place is nil
// unless the node has been added.
func unsettledLearner(place *core.Member, joining string) string {
	switch {
	case place == nil:
		return ""
	case place.Name == "":
		return "has not been admitted at its reserved address"
	case place.Name == joining || place.WantsVote:
		return "has not received the requested vote"
	default:
		return ""
	}
}

// followChanges restarts the observation of an idle cluster after each change of membership or protocol version.
func (l *liveness) followChanges() {
	w := l.W
	if at := w.Truth.Log.LastChange(); at != l.changedAt && l.changes < maxChanges {
		l.changedAt = at
		l.changes++
		l.quiescence = quiescence{}
	}
}
