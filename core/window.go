package core

import "math"

// A Window is a checksum of the last values that a node knows to be chosen. It lets nodes compare branches that
// have no barrier between them (see branch.go). The zero value covers no value and conflicts with no branch.
//
// The last value alone is not enough. A new master recovers each instance separately, so a majority that was rolled
// back can choose an abandoned proposal for one instance, and the original value for the next. A node whose log
// ends at the second instance would find no conflict, and would apply the other branch on top of its own.
//
// The branches can differ before that master's barrier only in the values that it has recovered. These were
// undecided on the restored disks, so a Window covers as many values and bytes as a voter can hold undecided.
type Window struct {
	Len uint8 // number of values, of which the newest is at Branch.Commit
	Sum uint32
}

// A Window covers at most MaxWindowLen values, and ends with the first value that brings their total size above
// MaxWindowBytes.
const (
	MaxWindowLen   = 2*DefaultAlpha + maxWaivers // see Genesis.ChangeDelay
	MaxWindowBytes = MaxFlightBytes * 3 / 2      // see Node.maxUndecidedBytes
)

// Extend returns w with one further value, which precedes the others. sum is the result of Value.Sum.
func (w Window) Extend(sum uint32) Window {
	const multiplier = 16777619 // odd, so that a difference in any single value changes the result
	return Window{Len: w.Len + 1, Sum: w.Sum*multiplier + sum}
}

// Conflicts reports whether two windows that end at the same instance prove that different values were chosen.
// Windows of different lengths prove nothing, because a node may lack older values after a snapshot or a collapse.
func (w Window) Conflicts(other Window) bool {
	return w.Len > 0 && w.Len == other.Len && w.Sum != other.Sum
}

// window returns the Window that ends at the given instance. It is shorter than maxLen if a checksum is not in
// memory, or once its values exceed maxBytes.
func (n *Node) window(last Instance, maxLen uint8, maxBytes int) (w Window) {
	for i := last; w.Len < maxLen && maxBytes >= 0 && n.sumAt(i) != 0; i-- {
		kept := n.branch.sums[i%keptSums]
		w = w.Extend(kept.sum)
		maxBytes -= int(kept.bytes)
	}
	return w
}

// windowLike returns this node's own Window for the instances that the Window in env covers. The result is
// shorter if some checksums are no longer in memory.
func (n *Node) windowLike(env *Envelope) Window {
	return n.window(env.Branch.Commit, env.Window.Len, math.MaxInt)
}
