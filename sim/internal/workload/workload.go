package workload

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// Workload draws what clients ask for. Values are unique, so that a read says
// which write it saw, but for locks; keys are few and skewed, so that clients collide.
type Workload struct {
	opts   *config.Options
	choose Choose
}

// Choose makes a choice of the run.
type Choose func(id choice.Identity, kind choice.DecisionKind, odds choice.Odds) int

// New returns the workload of a run.
func New(opts *config.Options, choose Choose) Workload { return Workload{opts, choose} }

// Operation is one thing that a client wants: an update or a query.
type Operation struct {
	Update      command.Update
	Query       command.Query
	Consistency Consistency   // of a query
	Stamp       core.Instance // of one that is AtLeast
}

// draw is one client operation being drawn: it numbers its decisions.
type draw struct {
	Workload
	seen   map[string]command.Option // what the client knows of keys
	client uint8
	n      uint32
	keys   uint32
	args   uint32
}

// Draw draws the n-th operation of a client.
func (wl Workload) Draw(client uint8, n uint32, seen map[string]command.Option) Operation {
	d := &draw{Workload: wl, seen: seen, client: client, n: n}
	if wl.opts.Users > 0 {
		return d.withUsers()
	}
	return d.operation()
}

// operation draws one on keys.
func (d *draw) operation() Operation {
	kinds := operationKinds(d.opts)
	id := choice.Identity{A: d.client, N: d.n}
	if d.choose(id, choice.DecideLockOp, choice.Odds{PPM: d.opts.LockOps, Outcomes: 1}) != 0 {
		return d.lock()
	}
	if d.choose(id, choice.DecideMixed, choice.Odds{PPM: d.opts.Mixed, Outcomes: 1}) != 0 {
		return d.mixed()
	}
	return d.weaken(kinds[d.choose(id, choice.DecideClientOp, choice.Always(len(kinds)-1))](d))
}

// KindNames are what the kinds of operations come to, each drawn once as mild as it can be.
func KindNames(o *config.Options) (list []string) {
	defaults := Workload{o, func(choice.Identity, choice.DecisionKind, choice.Odds) int { return 0 }}
	for _, draws := range operationKinds(o) {
		op := draws(&draw{Workload: defaults})
		var asked any = op.Update
		if op.Query != nil {
			asked = op.Query
		}
		list = append(list, strings.TrimPrefix(fmt.Sprintf("%T", asked), "command."))
	}
	return list
}

// plainKinds touch one key, or a few; rangeKinds are what they are plus what ties
// all keys together, which makes histories dearer to judge.
var plainKinds = []func(*draw) Operation{
	(*draw).nop, (*draw).set, (*draw).set, (*draw).set, (*draw).get, (*draw).get, (*draw).get, (*draw).delete,
	(*draw).testAndSet, (*draw).replace, (*draw).confirm, (*draw).exists, (*draw).assert, (*draw).swap, (*draw).set, (*draw).get,
}

var rangeKinds = append(append([]func(*draw) Operation{}, plainKinds...),
	(*draw).sequence, (*draw).failing, (*draw).multiGet, (*draw).rangeEntries, (*draw).reverse, (*draw).prefix,
	(*draw).deletePrefix, (*draw).count)

// key draws a key: the lower of two draws, so that low ones are hot.
func (d *draw) key() string {
	k := d.opts.Keys
	for range 2 {
		d.keys++
		k = min(k, d.choose(choice.Identity{A: d.client, N: d.n, M: d.keys}, choice.DecideClientKey, choice.Always(d.opts.Keys-1)))
	}
	return keyName(d.opts, k)
}

// keyName returns key number k. Long ones begin alike, for about as long as the store
// keeps the beginning of a key in a page. Of odd ones many are the beginning of others,
// and what follows may be any byte.
func keyName(o *config.Options, k int) string {
	switch {
	case o.BinaryKeys && o.LongKeys:
		return strings.Repeat("k", 510) + binarySuffix(k)
	case o.BinaryKeys:
		return "k" + binarySuffix(k)
	case !o.LongKeys:
		return fmt.Sprintf("k%d", k)
	case k < 3:
		return strings.Repeat("k", 511+k)
	default:
		return strings.Repeat("k", 512) + strconv.Itoa(k)
	}
}

// binarySuffix writes k + 1 in as many digits as it takes, of three that are the lowest byte,
// a common one and the highest.
func binarySuffix(k int) (end string) {
	for ; k > 0; k = (k - 1) / 3 {
		end += string([]byte{"\xff\x00k"[(k-1)%3]})
	}
	return end
}

// below draws a number in [0, n).
func (d *draw) below(n int) int {
	d.args++
	return d.choose(choice.Identity{A: d.client, N: d.n, M: d.args}, choice.DecideClientArg, choice.Odds{PPM: choice.Million - choice.Million/n, Outcomes: n - 1})
}

// value makes a value that no other operation writes.
func (d *draw) value() []byte {
	d.args++
	v := fmt.Appendf(nil, "c%d.%d.%d", d.client, d.n, d.args)
	if k := (int(d.client)*5 + int(d.n)*7 + int(d.args)) % (2 * len(valueSizes)); d.opts.EdgeSizes && k < len(valueSizes) {
		v = append(v, bytes.Repeat([]byte("v"), valueSizes[k]-len(v))...)
	}
	return v
}

// valueSizes are where something ends: what a leaf holds of a value, a page, and a slab of memory.
var valueSizes = [...]int{511, 512, 513, 700, 1024, 1270, 2048, 4095, 4096, 4097, 8191, 8192, 8193}

// guess draws what a key might hold: a value that this client wrote before, or none.
func (d *draw) expectedValue(key string) command.Option {
	if known := d.seen[key]; known.Some && d.below(4) != 0 {
		return known
	}
	return command.None
}

// lock takes a lock, or gives it back: what tells two holders apart is only that no
// more than one of them was told that it has it.
func (d *draw) lock() Operation {
	key := d.key()
	if d.below(2) == 0 {
		return Operation{Update: command.TestAndSet{Key: key, Expected: command.None, Wanted: command.Some([]byte("locked"))}}
	}
	return Operation{Update: command.Delete{Key: key}}
}

func (d *draw) nop() Operation { return Operation{Update: command.Nop{}} }
func (d *draw) set() Operation { return Operation{Update: command.Set{Key: d.key(), Value: d.value()}} }
func (d *draw) get() Operation { return Operation{Query: command.Get{Key: d.key()}} }
func (d *draw) delete() Operation {
	return Operation{Update: command.Delete{Key: d.key()}}
}
func (d *draw) exists() Operation { return Operation{Query: command.Exists{Key: d.key()}} }

func (d *draw) testAndSet() Operation {
	key := d.key()
	wanted := command.Some(d.value())
	if d.below(5) == 1 {
		wanted = command.None
	}
	return Operation{Update: command.TestAndSet{Key: key, Expected: d.expectedValue(key), Wanted: wanted}}
}

func (d *draw) replace() Operation {
	wanted := command.Some(d.value())
	if d.below(5) == 1 {
		wanted = command.None
	}
	return Operation{Update: command.Replace{Key: d.key(), Wanted: wanted}}
}

func (d *draw) confirm() Operation {
	return Operation{Update: command.Confirm{Key: d.key(), Value: d.value()}}
}

func (d *draw) assert() Operation {
	key := d.key()
	return Operation{Query: command.Assert{Key: key, Value: d.expectedValue(key)}}
}

// swap is a sequence on one key, with a test that may fail.
func (d *draw) swap() Operation {
	key := d.key()
	return Operation{Update: command.Sequence{Updates: []command.Update{
		command.Assert{Key: key, Value: d.expectedValue(key)},
		command.Set{Key: key, Value: d.value()},
	}}}
}

// sequence writes two keys in one step, nested.
func (d *draw) sequence() Operation {
	return Operation{Update: command.Sequence{Updates: []command.Update{
		command.Set{Key: d.key(), Value: d.value()},
		command.Sequence{Updates: []command.Update{command.Replace{Key: d.key(), Wanted: command.Some(d.value())}}},
	}}}
}

// failing writes and then fails: nothing of it may ever be seen.
func (d *draw) failing() Operation {
	return Operation{Update: command.Sequence{Updates: []command.Update{
		command.Set{Key: d.key(), Value: d.value()},
		command.AssertExists{Key: "never written"},
	}}}
}

func (d *draw) multiGet() Operation {
	return Operation{Query: command.MultiGetOption{Keys: []string{d.key(), d.key(), d.key()}}}
}

func (d *draw) rangeEntries() Operation {
	return Operation{Query: command.RangeEntries{First: command.Including(d.key()), Last: command.Open(), Max: int32(d.below(5)) - 1}}
}

func (d *draw) reverse() Operation {
	return Operation{Query: command.RevRangeEntries{High: command.Excluding(d.key()), Low: command.Open(), Max: int32(d.below(5)) - 1}}
}

func (d *draw) prefix() Operation {
	return Operation{Query: command.PrefixKeys{Prefix: "k", Max: -1}}
}

// deletePrefix removes one key, or all of them.
func (d *draw) deletePrefix() Operation {
	if d.below(3) != 1 {
		return Operation{Update: command.DeletePrefix{Prefix: d.key()}}
	}
	return Operation{Update: command.DeletePrefix{Prefix: "k"}}
}

func (d *draw) count() Operation { return Operation{Query: command.KeyCount{}} }
