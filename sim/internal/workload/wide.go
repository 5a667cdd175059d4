package workload

import (
	"bytes"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// wideKinds lists the generators of additional single-key operations, which are enabled by
// Options.Wide. The generators in wideRangeKinds also require Options.Ranges.
var wideKinds = []func(*draw) Operation{
	(*draw).large, (*draw).empty, (*draw).multiGetAll, (*draw).assertExists, (*draw).assertAlone, (*draw).failLate, (*draw).undo,
	(*draw).nested, (*draw).setIfAbsent, (*draw).confirmAgain, (*draw).large, (*draw).set, (*draw).get, (*draw).get,
}

var wideRangeKinds = []func(*draw) Operation{
	(*draw).keysBetween, (*draw).entriesBetween, (*draw).reverseBetween, (*draw).firstWithPrefix, (*draw).assertRange, (*draw).moveAll,
	(*draw).deleteThenSet, (*draw).call, (*draw).call, (*draw).callUnknown, (*draw).count,
}

// operationKinds returns the operation generators that the options enable.
func operationKinds(o *config.Options) []func(*draw) Operation {
	kinds := plainKinds
	if o.Ranges {
		kinds = rangeKinds
	}
	if !o.Wide {
		return kinds
	}
	kinds = append(append([]func(*draw) Operation{}, kinds...), wideKinds...)
	if o.Ranges {
		kinds = append(kinds, wideRangeKinds...)
	}
	return kinds
}

func sequenceOf(steps ...command.Update) Operation {
	return Operation{Update: command.Sequence{Updates: steps}}
}

// large writes a value of up to several pages.
func (d *draw) large() Operation {
	size := [...]int{100, 600, 2000, 4096, 9000, 20_000}[d.below(6)]
	return Operation{Update: command.Set{Key: d.key(), Value: append(bytes.Repeat([]byte{'#'}, size), d.value()...)}}
}

// empty writes an empty value, which is different from deleting the key.
func (d *draw) empty() Operation {
	return Operation{Update: command.Set{Key: d.key(), Value: []byte{}}}
}

func (d *draw) multiGetAll() Operation {
	return Operation{Query: command.MultiGet{Keys: []string{d.key(), d.key()}}}
}

func (d *draw) assertExists() Operation { return Operation{Query: command.AssertExists{Key: d.key()}} }

// assertAlone returns an assertion that is submitted as an update instead of a query.
func (d *draw) assertAlone() Operation {
	key := d.key()
	return Operation{Update: command.Assert{Key: key, Value: d.expectedValue(key)}}
}

// failLate returns a sequence that sets a key and then deletes it twice. The second delete fails,
// so the sequence must have no visible effect.
func (d *draw) failLate() Operation {
	key := d.key()
	return sequenceOf(command.Set{Key: key, Value: d.value()}, command.Delete{Key: key}, command.Delete{Key: key})
}

// undo returns a sequence that sets a key and then removes it. The sequence succeeds.
func (d *draw) undo() Operation {
	key := d.key()
	return sequenceOf(command.Set{Key: key, Value: d.value()}, command.AssertExists{Key: key}, command.Replace{Key: key})
}

// nested returns three nested sequences. The innermost contains an assertion that may fail.
func (d *draw) nested() Operation {
	key := d.key()
	inner := command.Sequence{Updates: []command.Update{command.Nop{}, command.Assert{Key: key, Value: d.expectedValue(key)}}}
	middle := command.Sequence{Updates: []command.Update{command.Confirm{Key: d.key(), Value: d.value()}, inner}}
	return sequenceOf(middle, command.Set{Key: key, Value: d.value()}, command.Sequence{})
}

func (d *draw) setIfAbsent() Operation {
	return Operation{Update: command.TestAndSet{Key: d.key(), Expected: command.None, Wanted: command.Some(d.value())}}
}

// confirmAgain returns a Confirm command for the value that the client last saw. The command has no
// effect if the key still has that value.
func (d *draw) confirmAgain() Operation {
	key := d.key()
	if known := d.expectedValue(key); known.Some {
		return Operation{Update: command.Confirm{Key: key, Value: known.Bytes}}
	}
	return Operation{Update: command.Confirm{Key: key, Value: d.value()}}
}

// bound returns a random range bound.
func (d *draw) bound() command.Bound {
	switch d.below(6) {
	case 4: // the ends of the prefix "k", on which most users have a role
		return command.Including([...]string{"k", "l"}[d.below(2)])
	case 5:
		return command.Excluding([...]string{"k", "l"}[d.below(2)])
	case 0:
		return command.Including(d.key())
	case 1:
		return command.Excluding(d.key())
	case 2:
		return command.Open()
	default:
		return command.Bound{}
	}
}

func (d *draw) limit() int32 { return int32(d.below(5)) - 1 }

func (d *draw) keysBetween() Operation {
	return Operation{Query: command.Range{First: d.bound(), Last: d.bound(), Max: d.limit()}}
}

func (d *draw) entriesBetween() Operation {
	return Operation{Query: command.RangeEntries{First: d.bound(), Last: d.bound(), Max: d.limit()}}
}

func (d *draw) reverseBetween() Operation {
	return Operation{Query: command.RevRangeEntries{High: d.bound(), Low: d.bound(), Max: d.limit()}}
}

func (d *draw) firstWithPrefix() Operation {
	key := d.key()
	return Operation{Query: command.PrefixKeys{Prefix: key[:min(len(key), d.below(3))], Max: d.limit()}}
}

// assertRange returns a sequence that asserts the keys under a prefix, writes a key, and repeats
// the assertion. This tests that a range assertion does not see the writes of its own sequence.
func (d *draw) assertRange() Operation {
	key := d.key()
	wanted := command.AssertRange{Prefix: key, Keys: [][]string{nil, {key}}[d.below(2)]}
	return sequenceOf(wanted, command.Set{Key: d.key(), Value: d.value()}, wanted)
}

// moveAll returns a sequence that atomically deletes all keys and writes one key.
func (d *draw) moveAll() Operation {
	return sequenceOf(command.DeletePrefix{Prefix: ""}, command.Set{Key: d.key(), Value: d.value()})
}

// deleteThenSet returns a sequence that sets a key, deletes all workload keys by prefix, and sets
// another key.
func (d *draw) deleteThenSet() Operation {
	key := d.key()
	return sequenceOf(command.Set{Key: key, Value: d.value()}, command.DeletePrefix{Prefix: "k"}, command.Set{Key: d.key(), Value: d.value()})
}

// call returns a call of the user function "move". The call fails if its argument is invalid or the
// source key does not exist.
func (d *draw) call() Operation {
	return Operation{Update: d.move(d.key())}
}

func (d *draw) move(from string) command.Update {
	arg := command.Some([]byte(from + " " + d.key()))
	switch d.below(6) {
	case 1:
		arg = command.None
	case 2:
		arg = command.Some([]byte(from))
	}
	return command.UserFunction{Name: "move", Arg: arg}
}

// callUnknown returns a sequence in which a write is followed by a failing function call, so the
// write must not become visible. The function is either unregistered or returns an error that
// closes the connection. In the first case, the update never enters the log.
func (d *draw) callUnknown() Operation {
	call := command.UserFunction{Name: "nobody registered it", Arg: command.None}
	write := command.Set{Key: d.key(), Value: d.value()}
	if d.below(3) == 1 {
		call.Name = "move"
	}
	return sequenceOf(write, call)
}
