package wire

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Tags of the updates in a sequence. The payload of both SEQUENCE and SYNCED_SEQUENCE is a string
// that contains a single update with tag 5. A question mark denotes an optional string.
//
//	update := tag i32, then
//	  1 Set           key, value           8 Assert        key, value?
//	  2 Delete        key                  9 AdminSet      key, value?
//	  3 TestAndSet    key, expected?,     13 SyncedSequence count, updates
//	                  wanted?             14 DeletePrefix  prefix
//	  5 Sequence      count, updates      15 AssertExists  key
//	  6 Nop                               16 Replace       key, wanted?
//	  7 UserFunction  name, argument?     17 AssertRange   prefix, 1 i32, keys
//
// The keys of AssertRange are sent in descending order. In the OCaml Arakoon, AdminSet writes to a
// separate key space that clients cannot read, so this implementation accepts it as a no-op. Tag 4
// (MasterSet) is rejected because it would let a client set the name of the master, and tags 10 to
// 12 are rejected because Arakoon's nursery (sharding) is not supported. As in the OCaml Arakoon,
// trailing bytes after the update are ignored.
const (
	tagSet            = 1
	tagDelete         = 2
	tagTestAndSet     = 3
	tagSequence       = 5
	tagNop            = 6
	tagUserFunction   = 7
	tagAssert         = 8
	tagAdminSet       = 9
	tagSyncedSequence = 13
	tagDeletePrefix   = 14
	tagAssertExists   = 15
	tagReplace        = 16
	tagAssertRange    = 17

	containsExactly = 1 // the only kind of range assertion
)

// decodeSequence decodes the payload of a SEQUENCE command. On failure it returns a *ProtocolError
// that contains the error response for the client.
func decodeSequence(payload []byte) (command.Sequence, error) {
	d := stepReader{payloadReader: payloadReader{b: payload}, stepsLeft: command.MaxSteps}
	tag := d.int32()
	d.b = payload
	u := d.step(command.MaxDepth)
	switch {
	case d.refusedSteps > 0:
		e := command.TooManySteps(d.refusedSteps)
		return command.Sequence{}, &ProtocolError{Reason: e.Message, Response: AppendError(nil, e.Code, e.Message)}
	case d.problem != "":
		return command.Sequence{}, &ProtocolError{
			Reason:   "malformed sequence: " + d.problem,
			Response: AppendError(nil, command.CodeUnknownFailure, command.UnknownFailureText),
		}
	case tag != tagSequence:
		return command.Sequence{}, &ProtocolError{
			Reason:   fmt.Sprintf("SEQUENCE payload has tag %d instead of the sequence tag", tag),
			Response: AppendError(nil, command.CodeUnknownFailure, MsgNotASequence),
		}
	}
	return u.(command.Sequence), nil
}

// stepReader decodes the payload of a sequence.
type stepReader struct {
	payloadReader
	stepsLeft    int // number of further steps that the limit allows
	refusedSteps int // total number of steps if the limit was exceeded, otherwise 0
}

func (d *stepReader) option() command.Option {
	b := d.take(1)
	switch {
	case b == nil || b[0] == 0:
		return command.None
	case b[0] == 1:
		return command.Some(d.bytes())
	default:
		d.fail("invalid option byte %02x", b[0])
		return command.None
	}
}

// count reads the length of a list and charges it against the step limit. Every element takes at
// least 4 bytes, so a length that cannot fit in the remaining input is an error.
func (d *stepReader) count() int {
	n := d.int32()
	if n < 0 || n > len(d.b)/4 {
		d.fail("invalid element count %d with %d bytes remaining", n, len(d.b))
		return 0
	}
	if n > d.stepsLeft {
		d.refusedSteps = command.MaxSteps - d.stepsLeft + n
		d.fail("too many steps: %d", d.refusedSteps)
		return 0
	}
	d.stepsLeft -= n
	return n
}

func (d *stepReader) step(depth int) command.Update {
	switch tag := d.int32(); tag {
	case tagSet:
		return command.Set{Key: d.text(), Value: d.bytes()}
	case tagDelete:
		return command.Delete{Key: d.text()}
	case tagTestAndSet:
		return command.TestAndSet{Key: d.text(), Expected: d.option(), Wanted: d.option()}
	case tagSequence, tagSyncedSequence:
		return d.sequence(depth)
	case tagNop:
		return command.Nop{}
	case tagUserFunction:
		return command.UserFunction{Name: d.text(), Arg: d.option()}
	case tagAssert:
		return command.Assert{Key: d.text(), Value: d.option()}
	case tagAdminSet:
		d.bytes()
		d.option()
		return command.Nop{}
	case tagDeletePrefix:
		return command.DeletePrefix{Prefix: d.text()}
	case tagAssertExists:
		return command.AssertExists{Key: d.text()}
	case tagReplace:
		return command.Replace{Key: d.text(), Wanted: d.option()}
	case tagAssertRange:
		return d.assertRange()
	default:
		d.fail("unsupported update tag %d", tag)
		return command.Nop{}
	}
}

func (d *stepReader) sequence(depth int) command.Update {
	if depth == 0 {
		d.fail("sequences nested deeper than %d", command.MaxDepth)
		return command.Sequence{}
	}
	n := d.count()
	s := command.Sequence{Updates: make([]command.Update, 0, n)}
	for i := 0; i < n && d.problem == ""; i++ {
		s.Updates = append(s.Updates, d.step(depth-1))
	}
	return s
}

func (d *stepReader) assertRange() command.Update {
	a := command.AssertRange{Prefix: d.text()}
	if kind := d.int32(); kind != containsExactly {
		d.fail("unknown range assertion kind %d", kind)
	}
	n := d.count()
	a.Keys = make([]string, 0, n)
	for i := 0; i < n && d.problem == ""; i++ {
		a.Keys = append(a.Keys, d.text())
	}
	slices.Reverse(a.Keys)
	return a
}

// appendPayload appends the encoding of s as a length-prefixed string.
func appendPayload(b []byte, s command.Sequence) []byte {
	at := len(b)
	b = appendStep(AppendInt32(b, 0), s)
	binary.LittleEndian.PutUint32(b[at:], uint32(len(b)-at-4))
	return b
}

func appendStep(b []byte, u command.Update) []byte {
	switch u := u.(type) {
	case command.Set:
		return AppendString(AppendString(AppendInt32(b, tagSet), u.Key), u.Value)
	case command.Confirm:
		// Confirm has no tag of its own. Inside a sequence, Set has the same effect.
		return AppendString(AppendString(AppendInt32(b, tagSet), u.Key), u.Value)
	case command.Delete:
		return AppendString(AppendInt32(b, tagDelete), u.Key)
	case command.TestAndSet:
		b = AppendString(AppendInt32(b, tagTestAndSet), u.Key)
		return AppendOption(AppendOption(b, u.Expected), u.Wanted)
	case command.Sequence:
		b = AppendInt32(AppendInt32(b, tagSequence), int32(len(u.Updates)))
		for _, s := range u.Updates {
			b = appendStep(b, s)
		}
		return b
	case command.Nop:
		return AppendInt32(b, tagNop)
	case command.UserFunction:
		return AppendOption(AppendString(AppendInt32(b, tagUserFunction), u.Name), u.Arg)
	case command.Assert:
		return AppendOption(AppendString(AppendInt32(b, tagAssert), u.Key), u.Value)
	case command.DeletePrefix:
		return AppendString(AppendInt32(b, tagDeletePrefix), u.Prefix)
	case command.AssertExists:
		return AppendString(AppendInt32(b, tagAssertExists), u.Key)
	case command.Replace:
		return AppendOption(AppendString(AppendInt32(b, tagReplace), u.Key), u.Wanted)
	case command.AssertRange:
		b = AppendString(AppendInt32(b, tagAssertRange), u.Prefix)
		b = AppendInt32(AppendInt32(b, containsExactly), int32(len(u.Keys)))
		for i := len(u.Keys) - 1; i >= 0; i-- {
			b = AppendString(b, u.Keys[i])
		}
		return b
	default:
		panic(fmt.Sprintf("wire: unknown update %T", u))
	}
}
