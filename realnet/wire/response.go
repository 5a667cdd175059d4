package wire

import (
	"encoding/binary"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// The exported functions in this file append a response, or one part of a response, to b and return
// the extended buffer.

// AppendError appends an error response. CodeDenied is encoded as CodeBadInput with a tagged
// message, and CodeNoMagic is encoded without a message.
func AppendError(b []byte, code command.Code, message string) []byte {
	if code == command.CodeDenied {
		code = command.CodeBadInput
		message = deniedTag + message
	}
	b = binary.LittleEndian.AppendUint32(b, uint32(code))
	if code == command.CodeNoMagic {
		return b
	}
	return AppendString(b, message)
}

// AppendOK appends the success code. The caller appends the result, if the command has one.
func AppendOK(b []byte) []byte { return AppendInt32(b, int32(command.CodeOK)) }

// AppendResult appends the response to an update with opcode op.
func AppendResult(b []byte, op Op, r command.Result) []byte {
	return StreamResult(b, op, r, noFlush)
}

// StreamResult is like AppendResult, but passes a large response to flush in chunks, as described
// for StreamQueryResult.
func StreamResult(b []byte, op Op, r command.Result, flush func([]byte) []byte) []byte {
	if r.Code != command.CodeOK {
		return AppendError(b, r.Code, r.Message)
	}
	b = AppendOK(b)
	switch op {
	case OpTestAndSet, OpReplace, OpUserFunction, OpLoad:
		return streamOption(b, r.Option, flush)
	case OpDeletePrefix:
		return AppendInt32(b, int32(r.Count))
	default:
		return b
	}
}

// AppendQueryResult appends the response to a query with opcode op.
func AppendQueryResult(b []byte, op Op, a command.QueryResult) []byte {
	return StreamQueryResult(b, op, a, noFlush)
}

// noFlush is a flush function that leaves the entire response in the buffer.
func noFlush(b []byte) []byte { return b }

// flushBytes is the buffer size at which a streamed response is flushed.
const flushBytes = 64 << 10

// StreamQueryResult is like AppendQueryResult, but calls flush whenever the buffer reaches 64 KiB,
// so that a response of any size can be encoded in bounded memory. flush returns the buffer to
// continue with, or nil to abort, in which case StreamQueryResult returns nil.
func StreamQueryResult(b []byte, op Op, a command.QueryResult, flush func([]byte) []byte) []byte {
	if a.Code != command.CodeOK {
		return AppendError(b, a.Code, a.Message)
	}
	b = AppendOK(b)
	switch op {
	case OpExists:
		return AppendBool(b, a.Found)
	case OpGet, OpListUsers, OpListLeaseOwners, OpMVCCQuery:
		return streamString(b, a.Value, flush)
	case OpGetKeyCount:
		return AppendInt64(b, a.Count)
	case OpMultiGet:
		return streamReversed(b, a.Values, streamString[[]byte], flush)
	case OpRange, OpPrefixKeys, OpListFeatures:
		return streamReversed(b, a.Keys, streamString[string], flush)
	case OpRangeEntries, OpRevRangeEntries:
		return streamReversed(b, a.Entries, streamEntry, flush)
	case OpMultiGetOption: // the only list that is not sent in reverse
		b = AppendInt32(b, int32(len(a.Options)))
		for _, o := range a.Options {
			b = streamOption(b, o, flush)
			if b == nil {
				return nil
			}
		}
		return b
	default: // assertions have no result
		return b
	}
}

// streamString appends s in chunks and flushes between them, so that a large string is never copied
// in full. It returns nil if flush aborts.
func streamString[T string | []byte](b []byte, s T, flush func([]byte) []byte) []byte {
	b = AppendInt32(b, int32(len(s)))
	for {
		n := min(len(s), flushBytes)
		b = append(b, s[:n]...)
		s = s[n:]
		if len(b) >= flushBytes {
			b = flush(b)
			if b == nil {
				return nil
			}
		}
		if len(s) == 0 {
			return b
		}
	}
}

func streamOption(b []byte, o command.Option, flush func([]byte) []byte) []byte {
	if !o.Some {
		return AppendOption(b, o)
	}
	return streamString(AppendBool(b, true), o.Bytes, flush)
}

func streamEntry(b []byte, e command.Entry, flush func([]byte) []byte) []byte {
	b = streamString(b, e.Key, flush)
	if b == nil {
		return nil
	}
	return streamString(b, e.Value, flush)
}

// streamReversed appends list in reverse order, using element to encode each item.
func streamReversed[T any](b []byte, list []T, element func([]byte, T, func([]byte) []byte) []byte, flush func([]byte) []byte) []byte {
	b = AppendInt32(b, int32(len(list)))
	for i := len(list) - 1; i >= 0 && b != nil; i-- {
		b = element(b, list[i], flush)
	}
	return b
}

// AppendLogIndex appends the response to GET_TXID, which is encoded as an AtLeast consistency with the
// given index.
func AppendLogIndex(b []byte, index int64) []byte {
	return AppendInt64(append(AppendOK(b), byte(AtLeast)), index)
}

// AppendVersion appends the response to VERSION.
func AppendVersion(b []byte, version [3]int32, info string) []byte {
	b = AppendOK(b)
	for _, v := range version {
		b = AppendInt32(b, v)
	}
	return AppendString(b, info)
}

// AppendCollapseCount appends the first frame of the response to COLLAPSE_TLOGS, which contains the
// number of progress frames that follow.
func AppendCollapseCount(b []byte, count int) []byte { return AppendInt32(AppendOK(b), int32(count)) }

// AppendCollapseStep appends a progress frame of the response to COLLAPSE_TLOGS, containing the
// elapsed time in microseconds. To end the response with an error, use AppendError instead.
func AppendCollapseStep(b []byte, micros int64) []byte { return AppendInt64(AppendOK(b), micros) }

// AppendBackupSize appends the header of the response to GET_DB. The caller must send
// size bytes of data after it.
func AppendBackupSize(b []byte, size int64) []byte { return AppendInt64(AppendOK(b), size) }
