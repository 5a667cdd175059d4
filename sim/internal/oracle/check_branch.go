package oracle

import "github.com/openvstorage/arakoon-go/core"

// CheckOneBranch implements the one-history check for a node that commits or applies a value at
// instance i. own is the branch of the node's earlier entries, and other is any other branch.
// isValue reports whether its argument is that value.
func CheckOneBranch(seat core.Seat, own, other *ChosenLog, i core.Instance, isValue func(core.Value) bool) *Violation {
	if i > other.Prefix || !isValue(other.Value(i)) || i <= own.Prefix && isValue(own.Value(i)) {
		return nil
	}
	return Violated("one-history", "n%d took the value of instance %d from a history that differs from that of its earlier entries", seat, i)
}

// CheckKeptApart implements the part of the one-history check that applies to a step of a node while it
// handles a message of a peer, if both have committed an instance on which their branches differ. The node
// must not vote for that peer.
func CheckKeptApart(env *core.Envelope, step core.Action) *Violation {
	switch step {
	case core.ActPromise, core.ActFollow, core.ActAccept, core.ActGrant:
		return Violated("one-history", "n%d took the step %v for %s from n%d, whose history conflicts with its own",
			env.To, step, Describe(env.Msg), env.From)
	default:
		return nil
	}
}

// Summary is a branch together with the part of it that a node or a message describes.
type Summary struct {
	Log *ChosenLog
	core.Branch
}

// ProvesConflict reports whether a node can conclude from the two summaries that their branches differ.
// That is the case if their last values are at one instance and have different checksums, or if a barrier
// distinguishes the branches at an instance that both lineages cover.
func (s Summary) ProvesConflict(other Summary) bool {
	if s.Commit == other.Commit && s.Sum != 0 && other.Sum != 0 && s.Sum != other.Sum {
		return true
	}
	for i := max(s.oldestBarrier(), other.oldestBarrier()); i <= min(s.Commit, other.Commit); i++ {
		differ := s.Log.Slots[i].Digest != other.Log.Slots[i].Digest
		if differ && (s.Log.Value(i).Kind() == core.KindBarrier || other.Log.Value(i).Kind() == core.KindBarrier) {
			return true
		}
	}
	return false
}

func (s Summary) oldestBarrier() core.Instance {
	if s.Lineage.Len() == 0 {
		return 1
	}
	i, _ := s.Lineage.At(0)
	return i
}

// held returns the digest of the value that a node with the given commit index has at instance i.
func (l *Ledger) held(i, commit core.Instance) (digest uint64, ok bool) {
	entries := l.At(i)
	switch {
	case i <= commit:
		return l.log.Chosen(i)
	case len(entries) == 0:
		return 0, false
	default:
		return entries[len(entries)-1].Digest, true
	}
}

// CheckStopped implements the part of the one-history check that applies to a voter that has just handled a
// message of a member, which proves that their branches differ.
func CheckStopped(env *core.Envelope, stopped bool) *Violation {
	if !stopped {
		return Violated("one-history", "n%d kept running after %s from n%d had proved that their histories conflict",
			env.To, Describe(env.Msg), env.From)
	}
	return nil
}

// CheckStranded implements the part of the one-history check that applies to a member that a conflict has stopped,
// while the cluster that it can reach keeps its master. removals is true if that cluster has ever removed a node or
// replaced a disk.
func CheckStranded(seat core.Seat, removals bool) *Violation {
	if !removals {
		return Violated("one-history", "a conflict has stopped n%d, but its cluster keeps serving", seat)
	}
	return nil
}

// CheckStop implements the true-conflict check for a node whose log records that it has stopped. recovered is true if
// an operator has recovered its cluster, and rivals is true if an operator has recovered one cluster twice.
//
// A conflict is justified only by two recoveries of one cluster, or by the rollback of a majority. The same applies
// to a node that yields, unless its own cluster stems from a recovery. Any other stop requires that the cluster was
// recovered.
func (l *Ledger) CheckStop(recovered, rivals bool) *Violation {
	switch {
	case l.Conflict || l.Yielded && len(l.log.recoveries) == 0:
		if !l.log.HasStaleVotes() && !rivals {
			return Violated("true-conflict", "n%d stopped because of a conflict, but no majority was rolled back", l.seat)
		}
	case l.Obsolete && !l.Yielded && !recovered:
		return Violated("true-conflict", "n%d stopped because its cluster was replaced, but nobody has recovered it", l.seat)
	}
	return nil
}

// CheckSetAside implements the true-conflict check for a node that sets its files aside. replaced is true if the
// node has learned that an operator has recovered its cluster.
func CheckSetAside(seat core.Seat, replaced bool) *Violation {
	if !replaced {
		return Violated("true-conflict", "n%d set its files aside, although no operator has chosen another history", seat)
	}
	return nil
}

// CheckFounded implements the part of the one-history check that applies to the first election of the recovered
// cluster g. joined is the number of its former voters, apart from the survivor, that have stored g.
func CheckFounded(g *core.Genesis, joined int) *Violation {
	if 2*(joined+1) <= len(g.Returning)+1 {
		return Violated("one-history", "%s campaigns in a recovered cluster that only %d of the former voters %v have joined",
			g.Voters[0].Name, joined, g.Returning)
	}
	return nil
}
