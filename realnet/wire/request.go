package wire

import (
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Request is a decoded command. The values in Update, and the expected value of an ASSERT query,
// alias the buffer from which the command was decoded. Keys and all other fields are copies.
type Request struct {
	Op                  Op
	Consistency         Consistency    // set for queries, USER_HOOK, CREATE_BACKUP and COPY_STORE
	Update              command.Update // set for commands that are replicated through the log
	Query               command.Query  // set for commands that read the state machine
	Cluster             string         // cluster ID, for PING
	Name                string         // hook name, for USER_HOOK
	Keep                int32          // log files to retain, for COLLAPSE_TLOGS and COPY_DB_TO_HEAD
	Prefix, ResumeToken string         // arguments of WATCH
	Wait                time.Duration  // argument of CREATE_BACKUP and COPY_STORE
	FollowerOnly        bool           // argument of COPY_STORE
	HeaderLast          bool           // argument of COPY_STORE
}

// DecodeRequest decodes a complete command that a Scanner has validated. Because the Scanner does
// not inspect the payloads of sequences and user changes, DecodeRequest returns a *ProtocolError if
// such a payload is malformed.
func DecodeRequest(frame []byte) (Request, error) {
	c := requestReader{b: frame}
	r := Request{Op: Op(uint32(c.int32()))}
	switch r.Op {
	case OpPing:
		c.string() // skip the client name
		r.Cluster = c.text()
	case OpCollapseTLogs, OpCopyDBToHead:
		r.Keep = c.int32()
	case OpWatch:
		r.Prefix = c.text()
		r.ResumeToken = c.text()
	case OpCreateBackup, OpCopyStore:
		r.Consistency = c.consistency()
		r.Wait = time.Duration(c.int32()) * time.Millisecond
		if r.Op == OpCopyStore {
			r.FollowerOnly = c.bool()
			r.HeaderLast = c.bool()
		}
	case OpUserHook:
		r.Consistency = c.consistency()
		r.Name = c.text()
	case OpExists, OpGet, OpAssert, OpAssertExists, OpMultiGet, OpMultiGetOption, OpPrefixKeys,
		OpRange, OpRangeEntries, OpRevRangeEntries, OpListUsers, OpListLeaseOwners, OpListFeatures, OpMVCCQuery:
		r.Consistency = c.consistency()
		r.Query = c.query(r.Op)
	case OpGetKeyCount:
		r.Query = command.KeyCount{}
	case OpSequence, OpSyncedSequence:
		s, err := decodeSequence(c.string())
		if err != nil {
			return r, err
		}
		r.Update = s
	case OpSet, OpConfirm, OpDelete, OpDeletePrefix, OpTestAndSet, OpReplace, OpUserFunction, OpNop, OpEnableFeature:
		r.Update = c.update(r.Op)
	case OpLoad:
		var err error
		r.Update, err = decodeLoad(c.string())
		return r, err
	case OpChangeUser:
		var err error
		r.Update, err = decodeUserChange(c.string())
		return r, err
	default: // the command has no arguments
	}
	return r, nil
}

// IsUpdate reports whether frame contains a command that is replicated through the log. It
// reads only the opcode, so the rest of the frame may be missing.
func IsUpdate(frame []byte) bool {
	switch c := (requestReader{b: frame}); Op(uint32(c.int32())) {
	case OpSet, OpConfirm, OpDelete, OpDeletePrefix, OpTestAndSet, OpReplace, OpUserFunction, OpNop, OpSequence, OpSyncedSequence, OpChangeUser, OpEnableFeature, OpLoad:
		return true
	default:
		return false
	}
}

// PeekKeys returns the number of keys in a MULTI_GET or MULTI_GET_OPTION command, and a Request that
// lacks only the Query. It returns 0 for any other command. The frame must have been validated by a
// Scanner.
func PeekKeys(frame []byte) (r Request, keys int) {
	c := requestReader{b: frame}
	r.Op = Op(uint32(c.int32()))
	if r.Op != OpMultiGet && r.Op != OpMultiGetOption {
		return Request{}, 0
	}
	r.Consistency = c.consistency()
	return r, int(c.int32())
}

func (c *requestReader) update(op Op) command.Update {
	switch op {
	case OpSet:
		return command.Set{Key: c.text(), Value: c.string()}
	case OpConfirm:
		return command.Confirm{Key: c.text(), Value: c.string()}
	case OpDelete:
		return command.Delete{Key: c.text()}
	case OpDeletePrefix:
		return command.DeletePrefix{Prefix: c.text()}
	case OpTestAndSet:
		return command.TestAndSet{Key: c.text(), Expected: c.option(), Wanted: c.option()}
	case OpReplace:
		return command.Replace{Key: c.text(), Wanted: c.option()}
	case OpUserFunction:
		return command.UserFunction{Name: c.text(), Arg: c.option()}
	case OpEnableFeature:
		return enableFeature(c.string())
	case OpNop:
		return command.Nop{}
	default:
		panic("wire: " + op.String() + " is not an update")
	}
}

func (c *requestReader) query(op Op) command.Query {
	switch op {
	case OpExists:
		return command.Exists{Key: c.text()}
	case OpGet:
		return command.Get{Key: c.text()}
	case OpAssert:
		return command.Assert{Key: c.text(), Value: c.option()}
	case OpAssertExists:
		return command.AssertExists{Key: c.text()}
	case OpMultiGet:
		return command.MultiGet{Keys: c.texts()}
	case OpMultiGetOption:
		return command.MultiGetOption{Keys: c.texts()}
	case OpPrefixKeys:
		return command.PrefixKeys{Prefix: c.text(), Max: c.int32()}
	case OpRange:
		return command.Range{First: c.bound(), Last: c.bound(), Max: c.int32()}
	case OpRangeEntries:
		return command.RangeEntries{First: c.bound(), Last: c.bound(), Max: c.int32()}
	case OpRevRangeEntries:
		return command.RevRangeEntries{High: c.bound(), Low: c.bound(), Max: c.int32()}
	case OpMVCCQuery:
		return command.MVCCQuery{Request: []byte(c.text())}
	case OpListFeatures:
		return command.ListFeatures{}
	case OpListLeaseOwners:
		return command.ListLeaseOwners{}
	case OpListUsers:
		return command.ListUsers{}
	default:
		panic("wire: " + op.String() + " is not a query")
	}
}
