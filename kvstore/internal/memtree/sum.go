package memtree

// Sum returns the total weight of the entries with keys in [from, to). All calls on a Map and its
// clones must pass the same weight function, and the weights must add up to less than 2^30 in magnitude.
//
// Nodes remember their totals until they are modified, so a repeated call takes logarithmic time. Sum
// counts as a read: it may run concurrently with other reads.
func (m *Map) Sum(from, to string, weight func(uint64) int) int {
	if m.root == nil || from >= to {
		return 0
	}
	return m.root.sumBetween(&from, &to, weight)
}

// sumBetween implements Sum for the subtree of n. A nil bound is outside of the subtree.
func (n *node) sumBetween(from, to *string, weight func(uint64) int) (sum int) {
	whole := from == nil && to == nil
	if cached := n.cachedSum.Load(); whole && cached != 0 {
		return int(cached >> 1)
	}
	if n.leaf() {
		sum = n.sumValues(from, to, weight)
	} else {
		sum = n.sumChildren(from, to, weight)
	}
	if whole {
		n.cachedSum.Store(int32(sum)<<1 | 1)
	}
	return sum
}

func (n *node) sumValues(from, to *string, weight func(uint64) int) (sum int) {
	first, end := 0, len(n.values)
	if from != nil {
		first, _ = n.keys.search(*from)
	}
	if to != nil {
		end, _ = n.keys.search(*to)
	}
	for _, value := range n.values[first:end] {
		sum += weight(value)
	}
	return sum
}

func (n *node) sumChildren(from, to *string, weight func(uint64) int) (sum int) {
	first, last := 0, len(n.children)-1
	if from != nil {
		first = n.childFor(*from)
	}
	if to != nil {
		last = n.childFor(*to)
	}
	for _, child := range n.children[first:last] {
		sum += child.sumBetween(from, nil, weight)
		from = nil
	}
	return sum + n.children[last].sumBetween(from, to, weight)
}

// forgetSum must be called on every node whose subtree is about to change.
func (n *node) forgetSum() {
	if n.cachedSum.Load() != 0 {
		n.cachedSum.Store(0)
	}
}
