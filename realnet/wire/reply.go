package wire

import (
	"bufio"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// MaxReply is the size in bytes of the largest response that ReadReply accepts.
const MaxReply = 1 << 30

// ErrReply indicates that the server sent data that is not a valid response to the command.
var ErrReply = errors.New("wire: malformed response")

// Reply is a decoded response. The command determines which fields are set:
//
//	PING, GET, CURRENT_STATE, STATISTICS                Bytes
//	USER_HOOK, LIST_USERS, LIST_LEASE_OWNERS            Bytes
//	WHO_MASTER, TEST_AND_SET, REPLACE, USER_FUNCTION    Option
//	LOAD                                                Option
//	EXISTS, EXPECT_PROGRESS_POSSIBLE                    Found
//	GET_KEY_COUNT, DELETE_PREFIX, GET_TXID              Count
//	COLLAPSE_TLOGS, GET_DB                              Count (frames or bytes that follow)
//	CREATE_BACKUP, COPY_STORE                           Count (bytes that follow), Total, Last
//	RANGE, PREFIX_KEYS, LIST_FEATURES                   Keys
//	RANGE_ENTRIES, REV_RANGE_ENTRIES                    Entries
//	MULTI_GET                                           Values
//	MULTI_GET_OPTION                                    Options
//	VERSION                                             Version, Bytes
//	WATCH                                               Count (lease period in ms), Bytes
//
// Lists are in the same order as in command.QueryResult, which may differ from the order on the
// wire.
type Reply struct {
	Err     *command.Error // nil if the command succeeded
	Bytes   []byte
	Option  command.Option
	Found   bool
	Count   int64
	Total   int64
	Last    bool
	Keys    []string
	Values  [][]byte
	Options []command.Option
	Entries []command.Entry
	Version [3]int32
}

// ReadReply reads the response to a command with opcode op. It allocates memory as data arrives, so
// a bogus length field cannot cause a large allocation.
//
// An error response from the server is returned in Reply.Err. The returned error either wraps
// ErrReply or comes from r. It is io.EOF only if no part of the response was read.
func ReadReply(r *bufio.Reader, op Op) (Reply, error) {
	var a Reply
	if _, err := r.Peek(1); err != nil {
		return a, err
	}
	d := replyReader{r: r, budget: MaxReply}
	if code := command.Code(d.int32()); code != command.CodeOK {
		a.Err = &command.Error{Code: code}
		if code != command.CodeNoMagic {
			a.Err.Message = d.text()
		}
		if message, denied := strings.CutPrefix(a.Err.Message, deniedTag); denied && code == command.CodeBadInput {
			a.Err.Code = command.CodeDenied
			a.Err.Message = message
		}
		return a, d.err
	}
	if d.err == nil {
		d.result(&a, op)
	}
	return a, d.err
}

func (d *replyReader) result(a *Reply, op Op) {
	switch op {
	case OpSet, OpDelete, OpSequence, OpSyncedSequence, OpConfirm, OpAssert, OpAssertExists,
		OpNop, OpFlushStore, OpDropMaster, OpOptDB, OpDefragDB, OpCopyDBToHead, OpChangeUser, OpEnableFeature:
	case OpPing, OpGet, OpCurrentState, OpStatistics, OpUserHook, OpListUsers, OpListLeaseOwners, OpMVCCQuery:
		a.Bytes = d.string()
	case OpWhoMaster, OpTestAndSet, OpReplace, OpUserFunction, OpLoad:
		a.Option = d.option()
	case OpExists, OpExpectProgressPossible:
		a.Found = d.bool()
	case OpGetKeyCount, OpGetDB:
		a.Count = d.int64()
	case OpDeletePrefix, OpCollapseTLogs:
		a.Count = int64(d.int32())
	case OpGetTxID:
		if d.byte() != byte(AtLeast) {
			d.fail("GET_TXID response has no stamp")
		}
		a.Count = d.int64()
	case OpRange, OpPrefixKeys, OpListFeatures:
		a.Keys = list(d, d.text)
		slices.Reverse(a.Keys)
	case OpMultiGet:
		a.Values = list(d, d.string)
		slices.Reverse(a.Values)
	case OpMultiGetOption:
		a.Options = list(d, d.option)
	case OpRangeEntries, OpRevRangeEntries:
		a.Entries = list(d, d.entry)
		slices.Reverse(a.Entries)
	case OpCreateBackup, OpCopyStore:
		a.Last = d.bool()
		a.Total = d.int64()
		a.Count = int64(d.int32())
		if a.Count < 0 {
			d.fail("backup frame has a negative length")
		}
	case OpWatch:
		a.Count = int64(d.int32())
		a.Bytes = d.string()
	case OpVersion:
		a.Version = [3]int32{d.int32(), d.int32(), d.int32()}
		a.Bytes = d.string()
	default:
		d.fail("no response format is defined for " + op.String())
	}
}

// ReadCollapseStep reads one of the progress frames that follow the initial response to
// COLLAPSE_TLOGS. It returns the elapsed time in microseconds, or the server's error, after which
// no more frames follow.
func ReadCollapseStep(r *bufio.Reader) (micros int64, failure *command.Error, err error) {
	d := replyReader{r: r, budget: MaxReply}
	if code := command.Code(d.int32()); code != command.CodeOK {
		return 0, &command.Error{Code: code, Message: d.text()}, d.err
	}
	return d.int64(), nil, d.err
}

// list reads a count followed by that many elements, and returns them in wire order.
func list[T any](d *replyReader, element func() T) []T {
	n := int(d.int32())
	if n < 0 || n > d.budget {
		d.fail(fmt.Sprintf("invalid list length %d", n))
		return nil
	}
	l := make([]T, 0, min(n, 1024))
	for range n {
		e := element()
		if d.err != nil {
			return nil
		}
		l = append(l, e)
	}
	return l
}
