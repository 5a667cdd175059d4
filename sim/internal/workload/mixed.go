package workload

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// mixed returns a sequence of random updates. One in three sequences ends with a failing assertion.
// Random sequences cover combinations that the hand-written operations miss.
func (d *draw) mixed() Operation {
	kinds := plainSteps
	if d.opts.Ranges {
		kinds = len(anyStep)
	}
	var all []command.Update
	for range 1 + d.below(5) {
		all = append(all, anyStep[d.below(kinds)](d, d.key()))
	}
	if d.below(3) == 1 {
		all = append(all, command.AssertExists{Key: "never written"})
	}
	return sequenceOf(all...)
}

// UpdateOf returns the n-th update of a client that uses only the given key. The update is unique, and its cost does
// not depend on the other keys.
func (wl Workload) UpdateOf(key string, client uint8, n uint32) command.Update {
	d := &draw{Workload: wl, client: client, n: n}
	value := fmt.Appendf(nil, "%d.%d", client, n)
	set := command.Set{Key: key, Value: value}
	return [...]command.Update{set, command.Confirm(set), command.Replace{Key: key, Wanted: command.Some(value)},
		command.Sequence{Updates: []command.Update{anyStep[d.below(plainSteps)](d, key), set}}}[d.below(4)]
}

// anyStep lists the updates that a random sequence can contain. The first plainSteps entries affect
// only a single key, which makes linearizability checking cheaper.
var anyStep = [...]func(d *draw, key string) command.Update{
	func(d *draw, key string) command.Update { return command.Set{Key: key, Value: d.value()} },
	func(d *draw, key string) command.Update { return command.Delete{Key: key} },
	func(d *draw, key string) command.Update { return command.Replace{Key: key} },
	func(d *draw, key string) command.Update { return command.Confirm{Key: key, Value: d.value()} },
	func(d *draw, key string) command.Update { return command.Set{Key: key, Value: []byte{}} },
	func(d *draw, key string) command.Update { return command.Assert{Key: key, Value: d.expectedValue(key)} },
	func(d *draw, key string) command.Update {
		return command.TestAndSet{Key: key, Expected: d.expectedValue(key), Wanted: command.Some(d.value())}
	},
	func(_ *draw, key string) command.Update { return command.DeletePrefix{Prefix: key} },
	func(_ *draw, key string) command.Update { return command.DeletePrefix{Prefix: key[:1]} },
	func(_ *draw, key string) command.Update { return command.AssertRange{Prefix: key, Keys: []string{key}} },
	func(d *draw, key string) command.Update { return d.move(key) },
}

const plainSteps = 7
