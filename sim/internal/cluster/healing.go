package cluster

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// This file holds the cluster's side of the liveness phase, which begins when World.Heal stops all
// faults: which nodes must recover, and what the operator does to help them.

// Liveness is the liveness check. Unlike an Observer, it directs the run: it decides when the
// operator acts, and when the cluster has recovered so that the run can continue or end.
type Liveness interface {
	// Begin is called when all faults have stopped.
	Begin()
	// Probe is called a quarter of a lease period after each call to World.ScheduleProbe.
	Probe()
	// Restart is called when the cluster must recover again, because an operator or a disaster has
	// changed it.
	Restart()
	// SiteWaived is called when the nodes have been restarted after the waiver of a lost datacentre.
	SiteWaived()
	// ExpectsIdle reports whether the cluster is being checked for quiescence, so that the operator
	// must not send requests.
	ExpectsIdle() bool
}

// ScheduleProbe schedules a call to Liveness.Probe in a quarter of a lease period.
func (w *World) ScheduleProbe() {
	w.Push(Event{At: w.Now + int64(w.Opts.Lease)/4, Kind: evProbe})
}

// RequiredNodes returns the nodes that must recover.
func (w *World) RequiredNodes() []*Node {
	var all []*Node
	for _, n := range w.Nodes {
		if n.MustRecover() {
			all = append(all, n)
		}
	}
	return all
}

// MustRecover reports whether the node must converge with the cluster once faults have stopped.
func (n *Node) MustRecover() bool {
	return !n.Excluded && !n.Off && (n.Exemption.recoversByItself() || n.Scrubs()) && !n.Abandoned() && !n.wasRemoved()
}

// Scrubs reports whether the node has a running process that scrubs its disk. Such a node must
// recover from any corruption. Only a process that starts on a corrupt disk may refuse it.
func (n *Node) Scrubs() bool { return n.Up && n.Replica != nil && n.W.Opts.Scrub > 0 }

// Abandoned reports whether the node was removed from the cluster and cannot find out. This is the
// case if none of the voters that it knows is still an available voter, because no other member has
// a reason to contact it.
func (n *Node) Abandoned() bool {
	w := n.W
	g := n.W.Truth.Log
	if n.Truth != w.Truth || g.Newest().Seats.Has(n.Seat) || !n.Ledger.VotesAt(w.Truth.Commits.Of(n.Seat)+1) ||
		g.Members().Joining == n.Name() {
		return false
	}
	return !slices.ContainsFunc(w.Nodes, func(o *Node) bool {
		return (n.Voters() & g.Newest().Seats).Has(o.Seat) && o.MustRecover()
	})
}

// wasRemoved reports whether the node was removed from the cluster and the operator is not adding it
// again. Such a node receives no data, so it cannot catch up.
func (n *Node) wasRemoved() bool {
	if n.W.Opts.EtcdFlags && n.W.Truth.Log.Genesis != nil {
		return n.Place() == nil // a node that was never added receives no data either
	}
	o := n.W.Nemesis.PendingChange
	returns := o != nil && o.Op != core.MemberOpRemove && o.Node.Name == n.Name()
	return n.W.Truth.Log.Removed(n.Seat) && !returns && n.Place() == nil
}

// Leads reports whether the node is running and reports that it is master.
func (n *Node) Leads() bool {
	return n.Up && n.Replica != nil && n.Replica.Node().Role() == core.RoleMaster
}

// Assist performs the recovery steps that require an operator, except for those after a disaster.
func (w *World) Assist() {
	w.waiveLostSite()
	w.assistMembers()
	if w.Opts.MemberCalls {
		w.pollHosts()
		w.assistMachines()
	}
}

// assistMembers promotes a node that is back on a disk that had lost its vote. It also restarts a
// non-voter that knows none of the current voters, with an updated configuration file.
func (w *World) assistMembers() {
	voting := core.SeatSet(0)
	for _, n := range w.RequiredNodes() {
		if n.Truth == w.Truth && n.Ledger.Votes() {
			voting = voting.With(n.Seat)
		}
	}
	for _, n := range w.Nodes {
		// A request to add the node would wait forever if the node has its removed disk again.
		o := w.Nemesis.PendingChange
		adds := o != nil && (o.Op == core.MemberOpAdd || o.Op == core.MemberOpReplace) && o.Node.Name == n.Name()
		if adds && n.isRefusedAsRemoved() {
			w.Nemesis.PendingChange = nil
		}
		if w.Nemesis.PendingChange == nil && n.MustRecover() && n.Retired() {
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
// after an operator promotes it, or whether it is a member whose disk has been removed before.
func (n *Node) Retired() bool {
	if n.StandIn != nil {
		return false
	}
	return n.isRefusedAsRemoved() || n.W.Truth.Log.Newest().Seats.Has(n.Seat) && n.Vote() == core.VoteRetired
}

func (n *Node) isRefusedAsRemoved() bool {
	return n.IsRunning() && n.hasEarlierDisk() && n.Replica.Status(n.ClockFn()).WasRemoved
}

// StopAll requests a permanent shutdown of every node that was required to recover.
func (w *World) StopAll() {
	w.TraceCluster(trace.World, -1, "shutting down all nodes")
	w.Destination.hangAtShutdown()
	for _, n := range w.RequiredNodes() {
		n.StaysDown = true
		if n.Up && n.Replica != nil {
			w.SendAdmin(n, stop, nil).Stops = true
		}
	}
}
