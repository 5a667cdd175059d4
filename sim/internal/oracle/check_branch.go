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
