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

// Workload generates client operations. Written values are unique, except for locks and empty
// values, so the result of a read identifies the write that it observed. Keys are drawn from a
// small, skewed set to provoke conflicts between clients.
type Workload struct {
	opts   *config.Options
	choose Choose
}

// Choose is the function through which a Workload makes its random choices.
type Choose func(id choice.Identity, kind choice.DecisionKind, odds choice.Odds) int

// New returns a Workload that uses the given options and source of choices.
func New(opts *config.Options, choose Choose) Workload { return Workload{opts, choose} }

// Operation is a client request. Either Update or Query is set.
type Operation struct {
	Update      command.Update
	Query       command.Query
	Consistency Consistency   // only used for queries
	MinInstance core.Instance // minimum applied index of an AtLeast query
}

// draw holds the state for generating one operation. Its counters give each decision a distinct
// identity.
type draw struct {
	Workload
	seen   map[string]command.Option // last value that the client saw for each key
	client uint8
	n      uint32
	keys   uint32
	args   uint32
}

// Draw returns the n-th operation of a client. seen holds the last value that the client saw for
// each key.
func (wl Workload) Draw(client uint8, n uint32, seen map[string]command.Option) Operation {
	d := &draw{Workload: wl, seen: seen, client: client, n: n}
	if wl.opts.Users > 0 {
		return d.withUsers()
	}
	return d.operation()
}

// operation returns a random operation on keys, as opposed to users.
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

// KindNames returns the command name of each enabled operation generator, in the order in which
// decisions index them.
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

// plainKinds lists the operations on a single key. rangeKinds adds operations on multiple keys and
// ranges, which make linearizability checking more expensive.
var plainKinds = []func(*draw) Operation{
	(*draw).nop, (*draw).set, (*draw).set, (*draw).set, (*draw).get, (*draw).get, (*draw).get, (*draw).delete,
	(*draw).testAndSet, (*draw).replace, (*draw).confirm, (*draw).exists, (*draw).assert, (*draw).swap, (*draw).set, (*draw).get,
}

var rangeKinds = append(append([]func(*draw) Operation{}, plainKinds...),
	(*draw).sequence, (*draw).failing, (*draw).multiGet, (*draw).rangeEntries, (*draw).reverse, (*draw).prefix,
	(*draw).deletePrefix, (*draw).count)

// key returns a random key. It uses the lower of two random indexes, so the first keys are the most
// frequent.
func (d *draw) key() string {
	k := d.opts.Keys
	for range 2 {
		d.keys++
		k = min(k, d.choose(choice.Identity{A: d.client, N: d.n, M: d.keys}, choice.DecideClientKey, choice.Always(d.opts.Keys-1)))
	}
	return keyName(d.opts, k)
}

// keyName returns the key with index k. With Options.LongKeys, keys are about as long as the limit
// up to which the store keeps a key inside a page. With Options.BinaryKeys, keys contain the bytes
// 0x00 and 0xff and are often prefixes of each other.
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

// binarySuffix encodes k in bijective base 3, using the bytes 0xff, 0x00 and 'k' as digits.
func binarySuffix(k int) (end string) {
	for ; k > 0; k = (k - 1) / 3 {
		end += string([]byte{"\xff\x00k"[(k-1)%3]})
	}
	return end
}

// below returns a random number in [0, n).
func (d *draw) below(n int) int {
	d.args++
	return d.choose(choice.Identity{A: d.client, N: d.n, M: d.args}, choice.DecideClientArg, choice.Odds{PPM: choice.Million - choice.Million/n, Outcomes: n - 1})
}

// value returns a value that is unique to this operation.
func (d *draw) value() []byte {
	d.args++
	v := fmt.Appendf(nil, "c%d.%d.%d", d.client, d.n, d.args)
	if k := (int(d.client)*5 + int(d.n)*7 + int(d.args)) % (2 * len(valueSizes)); d.opts.EdgeSizes && k < len(valueSizes) {
		v = append(v, bytes.Repeat([]byte("v"), valueSizes[k]-len(v))...)
	}
	return v
}

// valueSizes lists value lengths around the store's size limits: the inline value limit of a leaf,
// the page size, and the memtable slab size.
var valueSizes = [...]int{511, 512, 513, 700, 1024, 1270, 2048, 4095, 4096, 4097, 8191, 8192, 8193}

// expectedValue returns a value for a conditional operation to compare with. It is usually the last
// value that the client saw for key, and otherwise None.
func (d *draw) expectedValue(key string) command.Option {
	if known := d.seen[key]; known.Some && d.below(4) != 0 {
		return known
	}
	return command.None
}

// lock returns an operation that acquires or releases a lock. All clients send identical requests,
// and at most one of them may be told that it has acquired the lock.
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

// swap returns a compare-and-swap, expressed as a sequence of an assertion and a write.
func (d *draw) swap() Operation {
	key := d.key()
	return Operation{Update: command.Sequence{Updates: []command.Update{
		command.Assert{Key: key, Value: d.expectedValue(key)},
		command.Set{Key: key, Value: d.value()},
	}}}
}

// sequence returns a nested sequence that atomically writes two keys.
func (d *draw) sequence() Operation {
	return Operation{Update: command.Sequence{Updates: []command.Update{
		command.Set{Key: d.key(), Value: d.value()},
		command.Sequence{Updates: []command.Update{command.Replace{Key: d.key(), Wanted: command.Some(d.value())}}},
	}}}
}

// failing returns a sequence that writes a key and then fails. The write must never become visible.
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

// deletePrefix returns an operation that deletes keys by prefix. The prefix is either one key or
// the common prefix of all workload keys.
func (d *draw) deletePrefix() Operation {
	if d.below(3) != 1 {
		return Operation{Update: command.DeletePrefix{Prefix: d.key()}}
	}
	return Operation{Update: command.DeletePrefix{Prefix: "k"}}
}

func (d *draw) count() Operation { return Operation{Query: command.KeyCount{}} }
