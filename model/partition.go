package model

import (
	"slices"
)

// partition splits a history into partitions that have no key in common. A history is linearizable
// if and only if each of its partitions is. Both the partitions and the operations within them keep
// the order of the history.
func partition(ops []Op) [][]Op {
	prints := make([]Footprint, len(ops))
	var keys []string
	for i, op := range ops {
		prints[i] = footprint(op)
		if (prints[i].All || prints[i].Users) && op.Update != nil {
			return [][]Op{ops} // the update may write any key or change permissions
		}
		keys = append(keys, prints[i].Keys...)
	}
	slices.Sort(keys)
	g := newGroups(slices.Compact(keys))
	for i, f := range prints {
		g.join(i, f)
	}
	return g.split(ops)
}

func footprint(op Op) Footprint {
	if op.Query != nil {
		return QueryKeys(op.Query)
	}
	return UpdateKeys(op.Update)
}

// groups is a union-find structure that merges the keys accessed by the same operation. A range
// covers only the keys that some operation names explicitly, because no other key can exist in the
// store.
type groups struct {
	keys   []string // all keys that the operations name, in ascending order
	parent []int    // parent index of each key, where a root is its own parent
	ofOp   []int    // index of one key of each operation, or -1 if it has no keys
}

func newGroups(keys []string) *groups {
	g := &groups{keys: keys, parent: make([]int, len(keys))}
	for i := range g.parent {
		g.parent[i] = i
	}
	return g
}

// join merges all keys in footprint f into one group. It must be called once for each operation, in
// order.
func (g *groups) join(op int, f Footprint) {
	first := -1
	add := func(key int) {
		if first < 0 {
			first = key
		}
		g.union(first, key)
	}
	for _, key := range f.Keys {
		i, _ := slices.BinarySearch(g.keys, key)
		add(i)
	}
	for i, key := range g.keys {
		if f.All || slices.ContainsFunc(f.Ranges, func(r Interval) bool { return r.Covers(key) }) {
			add(i)
		}
	}
	g.ofOp = append(g.ofOp, first)
}

func (g *groups) root(i int) int {
	for g.parent[i] != i {
		g.parent[i] = g.parent[g.parent[i]]
		i = g.parent[i]
	}
	return i
}

func (g *groups) union(i, j int) { g.parent[g.root(j)] = g.root(i) }

// split returns the operations of each group. An operation without keys forms its own partition.
func (g *groups) split(ops []Op) [][]Op {
	var parts [][]Op
	index := map[int]int{} // maps a group's root to its index in parts
	for i, op := range ops {
		part := len(parts)
		if g.ofOp[i] >= 0 {
			root := g.root(g.ofOp[i])
			if known, seen := index[root]; seen {
				part = known
			}
			index[root] = part
		}
		if part == len(parts) {
			parts = append(parts, nil)
		}
		parts[part] = append(parts[part], op)
	}
	return parts
}
