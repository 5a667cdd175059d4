package oracle

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/watch"
)

// checkBatches checks a watcher of all keys. Instances 1 and 2 set a and b, instance 3 is refused,
// and instance 4 deletes a and sets it again.
func checkBatches(batches ...watch.Batch) *Violation {
	refused := core.EncodeBatch([][]byte{command.Encode(command.Delete{Key: "c"})})
	again := core.EncodeBatch([][]byte{command.Encode(command.Delete{Key: "a"}), command.Encode(command.Set{Key: "a", Value: []byte("a")})})
	told := NewWatchChecker(NewEffects(ChosenValues(Set("a"), Set("b"), refused, again)), "")
	for _, b := range batches {
		if v := told.Batch(b); v != nil {
			return v
		}
	}
	return nil
}

// sets is a batch that sets keys to their names.
func sets(i uint64, keys ...string) watch.Batch {
	b := watch.Batch{ResumeToken: watch.ResumeToken{Instance: i}}
	for _, key := range keys {
		b.Changes = append(b.Changes, watch.Change{Kind: watch.Set, Key: key, Value: []byte(key)})
	}
	return b
}

func resetBatch(i uint64, keys ...string) watch.Batch {
	b := sets(i, keys...)
	b.Reset, b.Content = true, true
	return b
}

// Cases of told-once.
var watchCases = []Case{
	{Flaw: "an instance is left out", Run: func(flawed bool) *Violation {
		return checkBatches(resetBatch(1, "a"), Pick(flawed, sets(2), sets(2, "b")))
	}},
	{Flaw: "an instance is delivered twice", Run: func(flawed bool) *Violation {
		return checkBatches(resetBatch(1, "a"), sets(2, "b"), Pick(flawed, sets(2, "b"), sets(2)))
	}},
	{Flaw: "a rejected update is delivered", Run: func(flawed bool) *Violation {
		return checkBatches(resetBatch(2, "a", "b"), Pick(flawed, sets(3, "a"), sets(3)))
	}},
	{Flaw: "a change is left out that a later one of its instance undoes", Run: func(flawed bool) *Violation {
		both := sets(4, "a", "a")
		both.Changes[0].Kind = watch.Delete
		return checkBatches(resetBatch(3, "a", "b"), Pick(flawed, sets(4, "a"), both))
	}},
	{Flaw: "the content lacks a key, and is not marked as partial", Run: func(flawed bool) *Violation {
		first := resetBatch(2, "a")
		first.ResumeToken.Partial = !flawed
		return checkBatches(first)
	}},
	{Flaw: "a reset goes back to an earlier instance", Run: func(flawed bool) *Violation {
		return checkBatches(resetBatch(2, "a", "b"), Pick(flawed, resetBatch(1, "a"), resetBatch(2, "a", "b")))
	}},
	{Flaw: "a resume token is not chosen", Run: func(flawed bool) *Violation {
		return checkBatches(resetBatch(Pick[uint64](flawed, 5, 4), "a", "b"))
	}},
}
