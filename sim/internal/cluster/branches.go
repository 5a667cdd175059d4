package cluster

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// This file assigns the nodes to branches. A branch is one sequence of chosen values, which traces
// and check IDs call a history. A disaster can start a second branch, and every check then
// runs for each branch separately, with a Truth of its own.
//
// A node that has committed an instance on which two branches differ belongs to one of them until
// its files are replaced. Any other node fits both, and may vote in both, because it has no evidence
// of a conflict. It moves to the other branch when it commits or installs a value of that branch.

// origin describes how a branch began.
type origin struct {
	// Number is the index of the branch in World.Truths.
	Number int
	parent *Truth        // branch from which this one was split, or nil for the first
	shared core.Instance // last instance up to which the two have chosen the same values
	born   int64         // simulated time of the split
	// yieldedTo is the branch to which a node of this one has most recently yielded, or nil.
	yieldedTo *Truth
}

// SharedWith returns the last instance up to which two branches are the same, which is unbounded
// if t is other.
func (t *Truth) SharedWith(other *Truth) core.Instance {
	shared := ^core.Instance(0)
	for t != other {
		if t.Number < other.Number {
			t, other = other, t
		}
		shared = min(shared, t.shared)
		t = t.parent
	}
	return shared
}

// SameCluster reports whether two branches have the same genesis, which is the case unless a
// recovery lies between them.
func (t *Truth) SameCluster(other *Truth) bool {
	return t == other || t.Log.Genesis.Cluster == other.Log.Genesis.Cluster
}

// firstCluster returns the oldest ancestor of the cluster of t, or that cluster itself if it has none.
func (t *Truth) firstCluster() core.Incarnation {
	if g := t.Log.Genesis; len(g.Ancestors) > 0 {
		return g.Ancestors[0].Cluster
	}
	return t.Log.Genesis.Cluster
}

func (w *World) ledgers() []*oracle.Ledger {
	all := make([]*oracle.Ledger, len(w.Nodes))
	for i, n := range w.Nodes {
		all[i] = n.Ledger
	}
	return all
}

// HasNodeOf reports whether any node belongs to the branch t.
func (w *World) HasNodeOf(t *Truth) bool {
	return slices.ContainsFunc(w.Nodes, func(n *Node) bool { return n.Truth == t })
}

// addBranch registers t, which was split from parent after the given instance.
func (w *World) addBranch(t, parent *Truth, shared core.Instance) {
	t.origin = origin{Number: len(w.Truths), parent: parent, shared: shared, born: w.Now}
	t.Submissions = parent.Submissions.Fork()
	t.Orders = parent.Orders
	// A long run can have a hundred branches, and would otherwise keep several copies of the data for each.
	for _, old := range w.Truths {
		if !w.HasNodeOf(old) {
			old.Reference.Release()
			old.LiveData = oracle.NewLiveData(old.Log)
		}
	}
	w.Truths = append(w.Truths, t)
	if w.branchOfDisk == nil {
		w.branchOfDisk = map[core.Incarnation]*Truth{}
	}
	for _, n := range w.Nodes {
		w.branchOfDisk[n.Ledger.Incarnation] = n.Truth
	}
}

// fork starts a new branch, because a majority has overridden a value that was chosen in old. The
// running nodes that have not committed that value move to the new branch. The nodes that are down
// may follow when they start.
func (w *World) fork(old *Truth) {
	shared := old.Log.Override.Instance - 1
	ballot := old.Log.Override.Vote.Ballot
	w.TraceCluster(trace.World, -1, "history %d forks from history %d at instance %d", len(w.Truths), old.Number, shared+1)
	w.Coverage.Hit(MarkForked)
	t := &Truth{Steps: old.Steps, HandOvers: old.HandOvers, Members: old.Members, StepDowns: old.StepDowns,
		Preferred: old.Preferred, Leases: oracle.Leases{Holder: core.NoSeat}, Cache: old.Cache,
		Serving: oracle.Serving{Acknowledged: min(old.Serving.Acknowledged, shared), Published: min(old.Serving.Published, shared)}}
	t.MayServeAlone = old.MayServeAlone
	t.setChosenLog(old.Log.Fork(w.ledgers(), w.votersChanged(t)), &w.Opts)
	t.Sends = old.Sends.Fork(t.Log)
	t.LogTimes = old.LogTimes.Fork()
	t.Commits = old.Commits.Fork(t.Log)
	t.Applies = old.Applies.Fork(t.Log, shared)
	w.addBranch(t, old, shared)
	for _, n := range w.Nodes {
		n.diskChangedAt = min(n.diskChangedAt, shared)
		if n.Truth == old && n.IsRunning() && n.Position() <= shared && !n.Replica.Status(n.ClockFn()).Install.Running {
			n.Truth = t
			n.Ledger.Join(t.Log)
			// An earlier process may have applied instances of the old branch without recording their commit.
			w.Checks.DiskChanged(n)
		} else if n.Truth != old && n.Truth.SameCluster(old) {
			w.Report(t.Log.CountVotes(n.Ledger, ballot, shared+2))
		}
	}
	if w.Truth == old {
		w.lead(t)
	}
}

// lead makes t the branch to which the cluster must converge.
func (w *World) lead(t *Truth) {
	if t == w.Truth {
		return
	}
	w.TraceCluster(trace.World, -1, "the cluster must converge to history %d", t.Number)
	if !t.SameCluster(w.Truth) {
		w.Disaster.returning = 0
	}
	w.Truth = t
	for _, n := range w.Nodes {
		if n.Ledger.Genesis == nil && n.fits(t) {
			n.join(t)
		}
	}
	w.Disaster.beginAftermath()
	w.Live.Restart()
}

// IsRunning reports whether the node has a process that has opened its files.
func (n *Node) IsRunning() bool { return n.Up && n.Replica != nil }

// Status returns the status of the node's process, which must be running.
func (n *Node) Status() replica.Status { return n.Replica.Status(n.ClockFn()) }

// Position returns the last instance that the node knows to be chosen.
func (n *Node) Position() core.Instance {
	if !n.IsRunning() {
		return max(n.Ledger.Hard.Commit, n.Ledger.InStore)
	}
	state := n.Replica.Node()
	return max(state.Commit(), state.Setting().Instance)
}

// fits reports whether the node belongs to branch t or could move to it.
func (n *Node) fits(t *Truth) bool {
	if n.Truth != t && n.Ledger.Genesis == nil {
		cluster := n.dataCluster()
		// A node that has lost only its log may still have a store with values of its own branch.
		differs := !cluster.IsZero() && n.Truth.SameCluster(t) && n.Position() > n.Truth.SharedWith(t)
		return !differs && (cluster.IsZero() || cluster == t.Log.Genesis.Cluster)
	}
	return n.Truth == t || n.Truth.SameCluster(t) && n.Position() <= n.Truth.SharedWith(t)
}

// dataCluster returns the cluster to which the node's files belong, or zero if that is unknown. A node
// without a log finds the cluster in its store when it starts.
func (n *Node) dataCluster() core.Incarnation {
	switch {
	case n.Ledger.Genesis != nil:
		return n.Ledger.Genesis.Cluster
	case n.IsRunning():
		return n.Replica.Status(n.ClockFn()).Protocol.Setting.Members.Cluster
	default:
		return core.Incarnation{}
	}
}

// Unmerged is like oracle.Ledger.Unmerged, but also handles a node that has only a store.
func (n *Node) Unmerged(successor *Truth, chosenOnly bool) core.Instance {
	if n.Ledger.Genesis == nil {
		return oracle.UnmergedInStore(n.Truth.Log, successor.Log, n.Position())
	}
	return n.Ledger.Unmerged(successor.Log, n.Position(), chosenOnly)
}

// join moves a node that fits branch t to that branch.
func (n *Node) join(t *Truth) {
	if n.Truth == t {
		return
	}
	n.W.Line(trace.Disk, n.Id(), "belongs to history %d", t.Number)
	if !n.Truth.SameCluster(t) {
		n.Truth.Steps.Wiped(n.Seat)
		t.Steps.Wiped(n.Seat)
	}
	n.Truth = t
	n.Ledger.Join(t.Log)
	t.Commits.Restarted(n.Seat)
	t.Applies.Recovered(n.Seat, 0)
	if n.IsRunning() {
		t.Applies.Recovered(n.Seat, n.Machine.Applied())
	}
	n.W.Checks.DiskChanged(n)
	n.diskChangedAt = min(n.diskChangedAt, t.Log.Prefix)
}

// BranchOfSender returns the branch to which the disk that has sent the message belongs, or last belonged. It returns nil
// if the run has only one branch, or if that disk was replaced before the second one began.
func (w *World) BranchOfSender(env *core.Envelope) *Truth { return w.branchOfDisk[env.FromInc] }

// OtherBranch returns the branch of the message's sender, if the sender had committed an instance on which
// that branch differs from the branch of n, and both belong to one cluster. Otherwise it returns nil.
func (n *Node) OtherBranch(env *core.Envelope) *Truth {
	t := n.W.BranchOfSender(env)
	if t == nil || !t.SameCluster(n.Truth) || env.Branch.Commit <= t.SharedWith(n.Truth) {
		return nil
	}
	return t
}

// noteBranchOfSent records the branch of a message that the node sends. If the message is a vote, it counts
// in the master's branch, even if the node wrote the entries while it belonged to another one.
func (n *Node) noteBranchOfSent(env *core.Envelope) {
	w := n.W
	if len(w.Truths) == 1 {
		return
	}
	w.branchOfDisk[env.FromInc] = n.Truth
	t := w.Nodes[env.To].Truth
	if m, ok := env.Msg.(*core.Accepted); ok && t.SameCluster(n.Truth) {
		w.Report(t.Log.CountVotes(n.Ledger, m.B, m.Commit+1))
		if t.Log.Override != nil {
			w.fork(t)
		}
	}
}

// deliver passes a message to the replica, and notes whether it can move the node to another branch.
func (n *Node) deliver(now core.Time, env *core.Envelope) {
	t := n.OtherBranch(env)
	if env.Msg.Kind() == core.KindSnapshotChunk {
		// Even a snapshot of shared values belongs to its branch, because only that branch may have committed them.
		n.snapshotBranch = t
	}
	if t != nil && n.Position() <= t.SharedWith(n.Truth) {
		n.messageBranch = t
	}
	n.Replica.Deliver(now, *env)
	n.messageBranch = nil
	n.noteYield(env)
}

// joinIfCommitted moves the node to the branch of the message that it is handling, if the step e commits a
// value beyond the fork. A master commits only its own proposals.
func (n *Node) joinIfCommitted(e *core.Event) {
	t := n.messageBranch
	if t != nil && e.Role != core.RoleMaster && max(e.Commit, n.Position()) > t.SharedWith(n.Truth) {
		n.W.Coverage.Hit(MarkChangedBranch)
		n.join(t)
	}
}

// joinBranchOfSnapshot moves the node to the branch of the snapshot that it is about to install, if it fits.
func (n *Node) joinBranchOfSnapshot() {
	if t := n.snapshotBranch; t != nil && n.fits(t) {
		n.join(t)
	}
}

// joinAtStart moves a node that has just opened its files to World.Truth, if they fit that branch.
// A node that has only a store belongs to the cluster of that store, which may have been replaced.
func (n *Node) joinAtStart() {
	t := n.W.Truth
	if cluster := n.dataCluster(); n.Ledger.Genesis == nil && len(n.W.Truths) > 1 && cluster != t.Log.Genesis.Cluster {
		for _, other := range n.W.Truths {
			if other.Log.Genesis.Cluster == cluster {
				t = other
			}
		}
	}
	if n.Truth != t && n.fits(t) {
		n.join(t)
		n.Unopened = true // the checks of t have not seen the writes to this disk
	}
}

// joinClusterOf moves a node with an empty log to the cluster whose genesis is in b, if there is one.
func (n *Node) joinClusterOf(b *oracle.Batch) {
	k := slices.IndexFunc(b.Records, func(r core.Record) bool { return r.Kind == core.RecordGenesis })
	if k < 0 || n.Ledger.Genesis != nil || len(n.W.Truths) == 1 {
		return
	}
	g, err := core.DecodeGenesis(b.Records[k].Bytes)
	for _, t := range slices.Backward(n.W.Truths) {
		if err == nil && n.Truth.Log.Genesis.Cluster != g.Cluster && t.Log.Genesis.Cluster == g.Cluster {
			n.join(t)
		}
	}
}

// noteSubmitted records in every branch that an update was submitted, because a node that holds it
// may move to another one.
func (w *World) noteSubmitted(encoded []byte) {
	for _, t := range w.Truths {
		t.Submissions.Taken(encoded)
	}
}
