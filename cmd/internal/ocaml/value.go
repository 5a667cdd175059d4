package ocaml

import (
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/openvstorage/arakoon-go/core/le"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Tag identifies the kind of an update in the log encoding.
type Tag uint32

// The update tags. The comments list the fields that follow each tag in the encoding.
const (
	TagSet          Tag = 1  // fields: key, value
	TagDelete       Tag = 2  // field: key
	TagTestAndSet   Tag = 3  // fields: key, optional expected value, optional new value
	TagMasterSet    Tag = 4  // fields: master name, int64
	TagSequence     Tag = 5  // fields: int32 count, updates
	TagNop          Tag = 6  // no fields
	TagUserFunction Tag = 7  // fields: function name, optional argument
	TagAssert       Tag = 8  // fields: key, optional expected value
	TagAdminSet     Tag = 9  // fields: key, optional value
	TagSetInterval  Tag = 10 // fields: four optional strings
	// TagSetRouting is followed by a routing tree. A leaf is encoded as true and a name. An inner
	// node is encoded as false, a separator and two subtrees.
	TagSetRouting      Tag = 11
	TagSetRoutingDelta Tag = 12 // fields: name, separator, name
	TagSyncedSequence  Tag = 13 // same fields as TagSequence
	TagDeletePrefix    Tag = 14 // field: key prefix
	TagAssertExists    Tag = 15 // field: key
	TagReplace         Tag = 16 // fields: key, optional new value
	TagAssertRange     Tag = 17 // fields: prefix, the int32 1, int32 count, keys in reverse order
)

// Step is a single operation of an update. A sequence is represented as one Step for the sequence
// itself, followed by the steps of its members.
type Step struct {
	Tag      Tag
	Key      []byte         // key, prefix or function name, depending on Tag
	Value    command.Option // value to store, or function argument
	Expected command.Option
	keys     []byte // encoded keys of a TagAssertRange
}

// Keys returns the keys of a range assertion, in the order in which they are compared.
func (s *Step) Keys() (keys []string) {
	for d := decoderOf(s.keys); len(d.Rest) > 0; {
		keys = append(keys, string(d.bytes()))
	}
	slices.Reverse(keys)
	return keys
}

// Update is an encoded update that has been validated. Each Update is executed as a separate
// transaction.
type Update struct{ b []byte }

// Steps returns an iterator over the update itself and the members of all its nested sequences, in
// execution order.
func (u Update) Steps() iter.Seq[Step] {
	return func(yield func(Step) bool) { decoderOf(u.b).update(yield) }
}

// Value is the value proposed for an instance. It is either a batch of updates or a master
// announcement, which contains no updates. The value is kept in encoded form, so that millions of
// tiny updates use little more memory than they do in the file.
type Value struct {
	b      []byte
	starts []int32 // offsets of the updates in b, in execution order
}

// Updates returns an iterator over the updates and their indexes, in execution order.
func (v Value) Updates() iter.Seq2[int, Update] {
	return func(yield func(int, Update) bool) {
		for k, start := range v.starts {
			if !yield(k, Update{v.b[start:]}) {
				return
			}
		}
	}
}

// valueTag marks the start of a value written by version 1.5 or later. In older versions, a value
// was a single update.
const valueTag = 0xff

// decodeValue decodes the body of a log entry, which consists of a value and an optional marker
// that the node wrote when it started or stopped.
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
	slices.Reverse(v.starts) // the log stores updates in reverse order
	v.b = body[:len(body)-len(d.Rest)]
	marked = len(d.Rest) > 0 && d.option().Some
	switch {
	case d.unknown != "":
		return Value{}, false, errors.New(d.unknown)
	case !d.Done():
		return Value{}, false, errors.New("the field sizes do not match the entry length")
	}
	return v, marked, nil
}

// decoder decodes the fields of a value. It avoids recursion, because sequences can be nested
// arbitrarily deeply.
type decoder struct {
	le.Reader
	unknown string // description of the invalid field, or empty if a length was wrong
}

func decoderOf(b []byte) *decoder { return &decoder{Reader: le.Reader{Rest: b}} }

func (d *decoder) failInvalid(what string, number uint32) {
	if !d.Failed {
		d.Failed = true
		d.unknown = fmt.Sprintf("%d is not a valid %s", number, what)
	}
}

// count reads a length or an element count. Every element occupies at least one byte, so count
// fails if the number exceeds the remaining input.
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
		d.failInvalid("boolean", uint32(b))
	}
	return b == 1
}

func (d *decoder) option() command.Option {
	if d.flag() {
		return command.Some(d.bytes())
	}
	return command.None
}

// valueHeader decodes the fields between valueTag and the updates, and returns the number of
// updates.
func (d *decoder) valueHeader() int {
	switch kind := d.U8(); kind {
	case 'c': // client updates
		d.flag() // skip the flag that records whether the log was synced
		return d.count()
	case 'm': // master name and lease start time
		d.bytes()
		d.U64()
	default:
		d.failInvalid("kind of value", uint32(kind))
	}
	return 0
}

// update decodes one update, including nested updates, and calls yield for each step.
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
		s.Key = d.bytes()
		s.Value = command.Some(d.bytes())
	case TagDelete, TagDeletePrefix, TagAssertExists:
		s.Key = d.bytes()
	case TagTestAndSet:
		s.Key = d.bytes()
		s.Expected = d.option()
		s.Value = d.option()
	case TagReplace, TagUserFunction, TagAdminSet:
		s.Key = d.bytes()
		s.Value = d.option()
	case TagAssert:
		s.Key = d.bytes()
		s.Expected = d.option()
	case TagAssertRange:
		s.Key = d.bytes()
		s.keys = d.assertedKeys()
	case TagSequence, TagSyncedSequence:
		members = d.count()
	case TagMasterSet:
		d.bytes()
		d.U64()
	case TagSetInterval:
		for range 4 {
			d.option()
		}
	case TagSetRouting:
		d.skipRouting()
	case TagSetRoutingDelta:
		for range 3 {
			d.bytes()
		}
	case TagNop:
	default:
		d.failInvalid("update tag", uint32(s.Tag))
	}
	return s, members
}

func (d *decoder) assertedKeys() []byte {
	const containsExactly = 1
	if kind := d.U32(); kind != containsExactly {
		d.failInvalid("kind of range assertion", kind)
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
