package model

import (
	"hash/fnv"
	"io"
	"slices"

	"github.com/anishathalye/porcupine"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// checkPartition searches for a linearization of one partition and stores the verdict in r.
//
// Updates with an unknown outcome make the search slow, because each may take effect at any point
// and the search has to try their subsets. However, a history that is linearizable without some of
// these updates is also linearizable with them, since they can be placed at the end. After the log
// order, the search therefore tries the history without any such updates, then with those whose
// effects may have been observed, and only then with all of them.
func (c Checker) checkPartition(part []Op, r *Report) {
	if c.linearizableInLogOrder(part) {
		r.Verdict = Linearizable
		return
	}
	for i, ops := range [][]Op{known(part), plausible(part), part} {
		if i > 0 && len(ops) == len(r.tried) {
			continue // skip this attempt, which would repeat the previous one
		}
		r.tried = ops
		r.Verdict = c.search(operations(ops))
		if r.Verdict == Linearizable {
			return
		}
	}
}

// bounded returns a Porcupine model for one search, and a function that reports whether the step
// limit has been exceeded. Once it has, the model rejects every operation, so the search ends
// quickly.
func (c Checker) bounded() (m porcupine.Model, spent func() bool) {
	m = c.porcupine()
	steps := 0
	step := m.Step
	spent = func() bool { return c.Steps > 0 && steps > c.Steps }
	m.Step = func(s, input, output any) (bool, any) {
		steps++
		if spent() {
			return false, s
		}
		return step(s, input, output)
	}
	return m, spent
}

// search runs Porcupine on ops, subject to the step limit.
func (c Checker) search(ops []porcupine.Operation) Verdict {
	m, spent := c.bounded()
	switch found := porcupine.CheckOperations(m, ops); {
	case found:
		return Linearizable
	case spent():
		return Undecided
	default:
		return Violation
	}
}

// known returns the operations whose outcome is known.
func known(part []Op) []Op {
	return slices.DeleteFunc(slices.Clone(part), func(op Op) bool { return op.Unknown })
}

// plausible returns the operations that are likely to be needed to explain a history. These include
// all operations with a known outcome. An update with an unknown outcome is included if a client
// observed a value that it writes, or if it may have effects other than writing values.
func plausible(part []Op) []Op {
	seen := map[string]bool{}
	for _, op := range part {
		observe(seen, op)
	}
	return slices.DeleteFunc(slices.Clone(part), func(op Op) bool {
		values, blind := written(op.Update)
		return op.Unknown && blind && !slices.ContainsFunc(values, func(v string) bool { return seen[v] })
	})
}

// observe adds the values that op returned to the set seen.
func observe(seen map[string]bool, op Op) {
	if op.Result.Option.Some {
		seen[string(op.Result.Option.Bytes)] = true
	}
	seen[string(op.Response.Value)] = true
	for _, v := range op.Response.Values {
		seen[string(v)] = true
	}
	for _, o := range op.Response.Options {
		seen[string(o.Bytes)] = true
	}
	for _, e := range op.Response.Entries {
		seen[string(e.Value)] = true
	}
}

// written returns the values that an update may write. The result blind is true if writing these
// values is the only possible effect of the update.
func written(u command.Update) (values []string, blind bool) {
	switch u := u.(type) {
	case command.Set:
		return []string{string(u.Value)}, true
	case command.Confirm:
		return []string{string(u.Value)}, true
	case command.TestAndSet:
		return []string{string(u.Wanted.Bytes)}, u.Wanted.Some
	case command.Replace:
		return []string{string(u.Wanted.Bytes)}, u.Wanted.Some
	case command.UpdateAs:
		return written(u.Update)
	case command.Sequence:
		blind = true
		for _, step := range u.Updates {
			v, b := written(step)
			values = append(values, v...)
			blind = blind && b
		}
		return values, blind
	default:
		return nil, false
	}
}

// operations converts ops to Porcupine operations. An update with an unknown outcome is given a
// return time after all other operations.
func operations(ops []Op) []porcupine.Operation {
	var last int64
	for _, op := range ops {
		last = max(last, op.Call, op.Return)
	}
	out := make([]porcupine.Operation, len(ops))
	for i, op := range ops {
		end := op.Return
		if op.Unknown {
			end = last + 1
		}
		out[i] = porcupine.Operation{ClientId: op.Client, Input: op, Call: op.Call, Return: end}
	}
	return out
}

// node is the state type passed to Porcupine: a store and its precomputed hash.
type node struct {
	store store
	hash  uint64
}

func newNode(s store) *node {
	h := fnv.New64a()
	for _, table := range s.tables() {
		for _, p := range table {
			io.WriteString(h, p.key)
			h.Write([]byte{0})
			io.WriteString(h, p.value)
			h.Write([]byte{0})
		}
	}
	return &node{s, h.Sum64()}
}

func (c Checker) porcupine() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return newNode(store{}) },
		Step: func(s, input, _ any) (bool, any) { return c.step(s.(*node), input.(Op)) },
		Equal: func(a, b any) bool {
			return a.(*node).store.equal(b.(*node).store)
		},
		Hash:              func(s any) uint64 { return s.(*node).hash },
		DescribeOperation: func(input, _ any) string { return input.(Op).text() },
		DescribeState:     func(s any) string { return describe(s.(*node).store.content) },
	}
}

// step reports whether op can produce its recorded outcome in state s, and returns the resulting
// state.
func (c Checker) step(s *node, op Op) (bool, any) {
	if op.Query != nil {
		return QueryResultAgrees(op.Response, s.store.query(op.Query)), s
	}
	next, result := s.store.apply(c.Functions, op.Update)
	if !op.Unknown && !ResultAgrees(op.Update, op.Result, result) {
		return false, s
	}
	if next.equal(s.store) {
		return true, s
	}
	return true, newNode(next)
}

func describe(s state) string {
	text := "{"
	for i, p := range s {
		if i > 0 {
			text += ", "
		}
		text += command.Quote(p.key) + ": " + command.Quote(p.value)
	}
	return text + "}"
}
