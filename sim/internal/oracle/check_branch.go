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

// ConflictsWith reports whether the log, or the store next to it, holds a value that differs from
// the one that g has chosen. commit is the node's commit index, which may not be durable yet.
func (l *Ledger) ConflictsWith(g *ChosenLog, commit core.Instance) bool {
	for i := core.Instance(1); i <= min(g.Prefix, max(commit, l.Last)); i++ {
		if held, ok := l.held(i, commit); ok && held != g.Slots[i].Digest {
			return true
		}
	}
	return false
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

// CheckSetAside implements the true-conflict check for a node that sets its files aside because of
// another branch. conflict is true if the files differ from a branch whose master has served
// since, and reported is true if the node records that acknowledged writes may be lost.
func CheckSetAside(seat core.Seat, conflict, reported bool) *Violation {
	switch {
	case !conflict:
		return Violated("true-conflict", "n%d set its files aside, although they do not conflict with the chosen values of any serving master", seat)
	case !reported:
		return Violated("true-conflict", "n%d abandoned its history without recording that acknowledged writes may be lost", seat)
	default:
		return nil
	}
}
