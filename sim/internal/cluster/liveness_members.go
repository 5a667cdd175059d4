package cluster

import (
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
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
func (l *Liveness) unsettled() (lacks []string) {
	w := l.W
	g := l.W.Truth.Ghost
	if g.Changing() {
		return []string{fmt.Sprintf("the voters that take over at instance %d have not chosen any value", g.Newest().From)}
	}
	if g.Genesis == nil || slices.ContainsFunc(w.Nodes, func(n *Node) bool { return n.Excluded && n.IsMaster }) {
		return nil
	}
	for _, n := range l.present() {
		if lack := n.unsettled(); lack != "" {
			lacks = append(lacks, n.Name()+" "+lack)
		}
	}
	if o := w.Nemesis.PendingChange; o != nil && (o.Op == core.MemberOpRemove || w.Named(o.Node.Name).present()) {
		lacks = append(lacks, fmt.Sprintf("the request to %s has not completed: %s", o, o.Reason))
	}
	return lacks
}

func (n *Node) unsettled() string {
	g := n.W.Truth.Ghost
	m := g.Members()
	switch {
	case !g.Newest().Seats.Has(n.Seat):
		if m.Joining == n.Name() {
			return "has not received the requested vote"
		}
	case n.vote() == core.VoteRetired && n.W.Nemesis.PendingChange != nil:
		// The operator promotes this node only after the pending change has completed.
	case !n.Ledger.Votes() || n.vote() != core.VoteCounts:
		return fmt.Sprintf("has not regained its vote (%v)", n.vote())
	case g.Address(n.Name()) != n.W.Opts.Address(n.Seat, n.Moves):
		return "has a different address than the one recorded in the log"
	}
	return ""
}

// assist performs the recovery steps that require an operator. It promotes a node that is back on a
// disk that had lost its vote. If a non-voter knows none of the current voters, assist restarts it
// with an updated configuration file.
func (l *Liveness) assist() {
	w := l.W
	voting := core.SeatSet(0)
	for _, n := range l.present() {
		if n.Truth == w.Truth && n.Ledger.Votes() {
			voting = voting.With(n.Seat)
		}
	}
	for _, n := range w.Nodes {
		if w.Nemesis.PendingChange == nil && n.present() && n.Retired() {
			w.ChangeMembers(n.NewMemberChange(core.MemberOpPromote, nil))
		}
		known := w.Opts.Voters() | n.listed
		if n.Ledger.Genesis != nil { // a node without a log probes only the voters in its file
			known |= n.Voters()
		}
		if voting != 0 && !n.Excluded && !n.Ledger.Votes() && known&voting == 0 {
			w.Restart(n)
		}
	}
}

// Retired reports whether the node is configured as a voter but reports that its disk may vote only
// after an operator promotes it.
func (n *Node) Retired() bool {
	return n.W.Truth.Ghost.Newest().Seats.Has(n.Seat) && n.vote() == core.VoteRetired
}

// followChanges restarts the recovery deadline and the idle observation after each change of
// membership or protocol version. Changes are made one at a time, and each may have to wait for a
// timeout on a replaced disk and for an election.
func (l *Liveness) followChanges() {
	w := l.W
	if at := w.Truth.Ghost.LastChange(); at != l.changedAt && l.changes < maxChanges {
		l.changedAt = at
		l.changes++
		l.quiescence = Quiescence{}
		l.extended = false
		l.Deadline = max(l.Deadline, w.Now+w.recoveryTime()+catchUpTime(&w.Opts, int64(w.Truth.Ghost.Delta)))
	}
}

// abandoned reports whether the node was removed from the cluster and cannot find out. This is the
// case if none of the voters that it knows is still an available voter, because no other member has
// a reason to contact it.
func (n *Node) abandoned() bool {
	w := n.W
	g := n.W.Truth.Ghost
	if n.Truth != w.Truth || g.Newest().Seats.Has(n.Seat) || !n.Ledger.VotesAt(w.Truth.Commits.Of(n.Seat)+1) || g.Members().Joining == n.Name() {
		return false
	}
	return !slices.ContainsFunc(w.Nodes, func(o *Node) bool {
		return (n.Voters() & g.Newest().Seats).Has(o.Seat) && o.present()
	})
}

// wasRemoved reports whether the node was removed from the cluster and the operator is not adding it
// again. Such a node receives no data, so it cannot catch up.
func (n *Node) wasRemoved() bool {
	o := n.W.Nemesis.PendingChange
	returns := o != nil && o.Op != core.MemberOpRemove && o.Node.Name == n.Name()
	return n.W.Truth.Ghost.Removed(n.Seat) && !returns
}
