package cluster

import (
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// Check liveness, the part about members: each voter votes again whatever became of its disk, what
// an operator ordered comes to an end, and the log knows where each voter is.

// maxChanges is how many entries about members a cluster may need to recover: a vote and an address
// for each node. More are a storm, as when two disks take a seat from each other.
const maxChanges = 2 * config.MaxNodes

// unsettled says what is still to be done about members. A master that is broken for good may never
// hear the node that it is about, and a cluster of the version before can't change them.
func (l *Liveness) unsettled() (lacks []string) {
	w := l.W
	g := l.W.Truth.Ghost
	if g.Changing() {
		return []string{fmt.Sprintf("the voters from instance %d on have chosen nothing", g.Newest().From)}
	}
	if !g.MayChange() || slices.ContainsFunc(w.Nodes, func(n *Node) bool { return n.Excluded && n.IsMaster }) {
		return nil
	}
	for _, n := range l.present() {
		if lack := n.unsettled(); lack != "" {
			lacks = append(lacks, n.Name()+" "+lack)
		}
	}
	if o := w.Nemesis.PendingChange; o != nil && (o.Op == core.MemberOpRemove || w.Named(o.Node.Name).present()) {
		lacks = append(lacks, fmt.Sprintf("the order to %s has not ended: %s", o, o.Reason))
	}
	return lacks
}

func (n *Node) unsettled() string {
	g := n.W.Truth.Ghost
	m := g.Members()
	switch {
	case !g.Newest().Seats.Has(n.Seat):
		if m.Joining == n.Name() {
			return "has not got the vote that was ordered"
		}
	case n.vote() == core.VoteRetired && n.W.Nemesis.PendingChange != nil: // the operator does one thing at a time
	case !n.Ledger.Votes() || n.vote() != core.VoteCounts:
		return fmt.Sprintf("has not got its vote back (%v)", n.vote())
	case g.Address(n.Name()) != n.W.Opts.Address(n.Seat, n.Moves):
		return "has another address than the log says"
	}
	return ""
}

// assist has the operator do what no node can: let a disk vote that was replaced and is back, and give a
// new file to a node without a vote that knows nobody to ask.
func (l *Liveness) assist() {
	w := l.W
	voting := core.SeatSet(0)
	for _, n := range l.present() {
		if n.Ledger.Votes() {
			voting = voting.With(n.Seat)
		}
	}
	for _, n := range w.Nodes {
		if w.Nemesis.PendingChange == nil && n.present() && n.Retired() {
			w.ChangeMembers(n.NewMemberChange(core.MemberOpPromote, nil))
		}
		if voting != 0 && !n.Excluded && !n.Ledger.Votes() && (w.Opts.Voters()|n.listed|n.Voters())&voting == 0 {
			w.Restart(n)
		}
	}
}

// Retired reports whether the node has a voter's seat, and says that its disk votes only by command.
func (n *Node) Retired() bool {
	return n.W.Truth.Ghost.Newest().Seats.Has(n.Seat) && n.vote() == core.VoteRetired
}

// followChanges lets the bound, and the rest, begin anew with each entry about members or the version:
// changes come one at a time, each with a wait for the old disk and an election.
func (l *Liveness) followChanges() {
	w := l.W
	if at := w.Truth.Ghost.LastChange(); at != l.changedAt && l.changes < maxChanges {
		l.changedAt = at
		l.changes++
		l.quiescence = Quiescence{}
		l.extended = false
		l.Deadline = max(l.Deadline, w.Now+livenessBound*w.longestPeriod()+catchUpTime(&w.Opts, int64(w.Truth.Ghost.Delta)))
	}
}

// abandoned reports whether the node has missed that it was removed, and no voter that it knows is one
// any more. Nobody has a reason to call it.
func (n *Node) abandoned() bool {
	w := n.W
	g := n.W.Truth.Ghost
	if g.Newest().Seats.Has(n.Seat) || !n.Ledger.VotesAt(w.Truth.Commits.Of(n.Seat)+1) || g.Members().Joining == n.Name() {
		return false
	}
	return !slices.ContainsFunc(w.Nodes, func(o *Node) bool {
		return (n.Voters() & g.Newest().Seats).Has(o.Seat) && o.present()
	})
}
