package ocaml

import (
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/openvstorage/arakoon-go/core/le"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Tag is the kind of an update, as the log has it.
type Tag uint32

// The tags, each with what follows it.
const (
	TagSet             Tag = 1  // key, value
	TagDelete          Tag = 2  // key
	TagTestAndSet      Tag = 3  // key, option expected, option wanted
	TagMasterSet       Tag = 4  // name, int64
	TagSequence        Tag = 5  // int32 count, updates
	TagNop             Tag = 6  // nothing
	TagUserFunction    Tag = 7  // name, option argument
	TagAssert          Tag = 8  // key, option expected
	TagAdminSet        Tag = 9  // key, option value
	TagSetInterval     Tag = 10 // four options
	TagSetRouting      Tag = 11 // a tree: true and a name, or false, a separator and two trees
	TagSetRoutingDelta Tag = 12 // name, separator, name
	TagSyncedSequence  Tag = 13 // as a sequence
	TagDeletePrefix    Tag = 14 // prefix
	TagAssertExists    Tag = 15 // key
	TagReplace         Tag = 16 // key, option wanted
	TagAssertRange     Tag = 17 // prefix, int32 1, int32 count, keys from the last to the first
)

// Step is an update without its members, which follow it as steps of their own.
type Step struct {
	Tag      Tag
	Key      []byte         // or the prefix, or the name of the function
	Value    command.Option // what is to be stored, or the function's argument
	Expected command.Option
	keys     []byte // of TagAssertRange, encoded
}

// Keys returns the keys of a range assertion, in the order in which they are compared.
func (s *Step) Keys() (keys []string) {
	for d := decoderOf(s.keys); len(d.Rest) > 0; {
		keys = append(keys, string(d.bytes()))
	}
	slices.Reverse(keys)
	return keys
}

// Update is a well-formed update, encoded. Each is a transaction of its own.
type Update struct{ b []byte }

// Steps gives the update itself, then all members of its sequences in the order of their execution.
func (u Update) Steps() iter.Seq[Step] {
	return func(yield func(Step) bool) { decoderOf(u.b).update(yield) }
}

// Value is what was proposed for an instance: updates, or the name of a master, which has none.
// It stays encoded, so that millions of tiny updates take little more room than in the file.
type Value struct {
	b      []byte
	starts []int32 // of the updates in b, in the order of their execution
}

// Updates gives the updates in the order of their execution.
func (v Value) Updates() iter.Seq2[int, Update] {
	return func(yield func(int, Update) bool) {
		for k, start := range v.starts {
			if !yield(k, Update{v.b[start:]}) {
				return
			}
		}
	}
}

// valueTag begins a value since version 1.5. Before that a value was one update.
const valueTag = 0xff

// decodeValue reads the body of an entry: a value, and perhaps a marker of a start or stop.
func decodeValue(body []byte) (v Value, marked bool, err error) {
	d := decoderOf(body)
	updates := 1
	if peek := *d; peek.U32() == valueTag {
		d.U32()
		updates = d.valueHeader()
	}
	for ; updates > 0 && !d.Failed; updates-- {
		v.starts = append(v.starts, int32(len(body)-len(d.Rest)))
		d.update(func(Step) bool { return true })
	}
	slices.Reverse(v.starts) // the log has the last one first
	v.b = body[:len(body)-len(d.Rest)]
	marked = len(d.Rest) > 0 && d.option().Some
	switch {
	case d.unknown != "":
		return Value{}, false, errors.New(d.unknown)
	case !d.Done():
		return Value{}, false, errors.New("its fields don't fit its length")
	}
	return v, marked, nil
}

// decoder reads the fields of a value. Nothing in it is recursive: sequences nest without a limit.
type decoder struct {
	le.Reader
	unknown string // what made it fail, unless that was a length
}

func decoderOf(b []byte) *decoder { return &decoder{Reader: le.Reader{Rest: b}} }

func (d *decoder) refuse(what string, number uint32) {
	if !d.Failed {
		d.Failed, d.unknown = true, fmt.Sprintf("%d is no %s", number, what)
	}
}

// count reads a length, or a number of things that take a byte at least.
func (d *decoder) count() int {
	n := d.U32()
	if uint64(n) > uint64(len(d.Rest)) {
		d.Failed = true
		return 0
	}
	return int(n)
}

func (d *decoder) bytes() []byte { return d.Take(d.count()) }

func (d *decoder) flag() bool {
	b := d.U8()
	if b > 1 {
		d.refuse("boolean", uint32(b))
	}
	return b == 1
}

func (d *decoder) option() command.Option {
	if d.flag() {
		return command.Some(d.bytes())
	}
	return command.None
}

// valueHeader reads what stands between valueTag and the updates, and returns their number.
func (d *decoder) valueHeader() int {
	switch kind := d.U8(); kind {
	case 'c': // of clients
		d.flag() // whether the log was synced
		return d.count()
	case 'm': // a master and the start of its lease
		d.bytes()
		d.U64()
	default:
		d.refuse("kind of value", uint32(kind))
	}
	return 0
}

// update reads one update with all its members.
func (d *decoder) update(yield func(Step) bool) {
	for left := int64(1); left > 0; left-- {
		s, members := d.step()
		if d.Failed || !yield(s) {
			return
		}
		left += int64(members)
	}
}

func (d *decoder) step() (s Step, members int) {
	s.Tag = Tag(d.U32())
	switch s.Tag {
	case TagSet:
		s.Key, s.Value = d.bytes(), command.Some(d.bytes())
	case TagDelete, TagDeletePrefix, TagAssertExists:
		s.Key = d.bytes()
	case TagTestAndSet:
		s.Key, s.Expected, s.Value = d.bytes(), d.option(), d.option()
	case TagReplace, TagUserFunction, TagAdminSet:
		s.Key, s.Value = d.bytes(), d.option()
	case TagAssert:
		s.Key, s.Expected = d.bytes(), d.option()
	case TagAssertRange:
		s.Key, s.keys = d.bytes(), d.assertedKeys()
	case TagSequence, TagSyncedSequence:
		members = d.count()
	case TagMasterSet:
		_, _ = d.bytes(), d.U64()
	case TagSetInterval:
		_, _, _, _ = d.option(), d.option(), d.option(), d.option()
	case TagSetRouting:
		d.skipRouting()
	case TagSetRoutingDelta:
		_, _, _ = d.bytes(), d.bytes(), d.bytes()
	case TagNop:
	default:
		d.refuse("tag of an update", uint32(s.Tag))
	}
	return s, members
}

func (d *decoder) assertedKeys() []byte {
	const containsExactly = 1
	if kind := d.U32(); kind != containsExactly {
		d.refuse("kind of range assertion", kind)
	}
	n := d.count()
	keys := d.Rest
	for range n {
		d.bytes()
	}
	return keys[:len(keys)-len(d.Rest)]
}

func (d *decoder) skipRouting() {
	for trees := 1; trees > 0 && !d.Failed; trees-- {
		if leaf := d.flag(); !leaf {
			trees += 2
		}
		d.bytes()
	}
}
