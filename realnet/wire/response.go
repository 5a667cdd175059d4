package wire

import (
	"encoding/binary"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// The encoders of answers append one whole answer to b.

// AppendError appends a failure. CodeNoMagic travels without its message.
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

// AppendOK appends the code of success; the result follows it.
func AppendOK(b []byte) []byte { return AppendInt32(b, int32(command.CodeOK)) }

// AppendResult appends the answer to the update op.
func AppendResult(b []byte, op Op, r command.Result) []byte {
	return StreamResult(b, op, r, noFlush)
}

// StreamResult appends as AppendResult does, and calls flush as StreamQueryResult does.
func StreamResult(b []byte, op Op, r command.Result, flush func([]byte) []byte) []byte {
	if r.Code != command.CodeOK {
		return AppendError(b, r.Code, r.Message)
	}
	b = AppendOK(b)
	switch op {
	case OpTestAndSet, OpReplace, OpUserFunction:
		return streamOption(b, r.Option, flush)
	case OpDeletePrefix:
		return AppendInt32(b, int32(r.Count))
	default:
		return b
	}
}

// AppendQueryResult appends the answer to the query op.
func AppendQueryResult(b []byte, op Op, a command.QueryResult) []byte {
	return StreamQueryResult(b, op, a, noFlush)
}

// noFlush is the flush function that keeps the whole answer in the buffer.
func noFlush(b []byte) []byte { return b }

// flushBytes is how many bytes of an answer StreamQueryResult gathers.
const flushBytes = 64 << 10

// StreamQueryResult appends as AppendQueryResult does, but calls flush whenever b has
// grown large; flush returns the slice to go on with, or nil to give up. So an
// answer of any size needs little memory.
func StreamQueryResult(b []byte, op Op, a command.QueryResult, flush func([]byte) []byte) []byte {
	if a.Code != command.CodeOK {
		return AppendError(b, a.Code, a.Message)
	}
	b = AppendOK(b)
	switch op {
	case OpExists:
		return AppendBool(b, a.Found)
	case OpGet, OpListUsers:
		return streamString(b, a.Value, flush)
	case OpGetKeyCount:
		return AppendInt64(b, a.Count)
	case OpMultiGet:
		return streamReversed(b, a.Values, streamString[[]byte], flush)
	case OpRange, OpPrefixKeys, OpListFeatures:
		return streamReversed(b, a.Keys, streamString[string], flush)
	case OpRangeEntries, OpRevRangeEntries:
		return streamReversed(b, a.Entries, streamEntry, flush)
	case OpMultiGetOption: // the only list that is not reversed
		b = AppendInt32(b, int32(len(a.Options)))
		for _, o := range a.Options {
			b = streamOption(b, o, flush)
			if b == nil {
				return nil
			}
		}
		return b
	default: // the assertions
		return b
	}
}

// streamString appends a string piece by piece, so that a large one isn't copied whole.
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

// streamReversed appends a list back to front.
func streamReversed[T any](b []byte, list []T, element func([]byte, T, func([]byte) []byte) []byte, flush func([]byte) []byte) []byte {
	b = AppendInt32(b, int32(len(list)))
	for i := len(list) - 1; i >= 0 && b != nil; i-- {
		b = element(b, list[i], flush)
	}
	return b
}

// AppendStamp appends the answer to GET_TXID: always "at least", with a stamp.
func AppendStamp(b []byte, stamp int64) []byte {
	return AppendInt64(append(AppendOK(b), byte(AtLeast)), stamp)
}

// AppendVersion appends the answer to VERSION.
func AppendVersion(b []byte, version [3]int32, info string) []byte {
	b = AppendOK(b)
	for _, v := range version {
		b = AppendInt32(b, v)
	}
	return AppendString(b, info)
}

// AppendCollapseCount appends the first frame of the answer to COLLAPSE_TLOGS: how
// many follow.
func AppendCollapseCount(b []byte, count int) []byte { return AppendInt32(AppendOK(b), int32(count)) }

// AppendCollapseStep appends one of the frames that follow, with a time in
// microseconds. A failure ends the answer: AppendError instead.
func AppendCollapseStep(b []byte, micros int64) []byte { return AppendInt64(AppendOK(b), micros) }

// AppendBackupSize appends the head of the answer to GET_DB: the bytes follow it.
func AppendBackupSize(b []byte, size int64) []byte { return AppendInt64(AppendOK(b), size) }
