package workload

import "github.com/openvstorage/arakoon-go/kvstore/command"

// mixed is a sequence of any steps, in any order; one in three comes to nothing at its end.
// The operations of the other kinds have a point, and so leave out what nobody thought of.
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

// anyStep is what a sequence may consist of. Only the first plainSteps of them leave keys
// alone that aren't named, which makes histories cheaper to judge.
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
