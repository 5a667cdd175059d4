package command

import (
	"encoding/binary"
	"fmt"
)

// MaxLoadSourceBytes is the maximum length of RecordLoad.Source.
const MaxLoadSourceBytes = 100

// RecordLoad records the progress of a bulk load, so that operators can see a load that was
// interrupted. It changes no keys and cannot be a step of a sequence. The caller needs the write
// role on some prefix. Only the user that created a record, or an admin on all keys, may change or
// remove it.
type RecordLoad struct {
	ID            uint64 // derived from the input, so that a repeated load has the same ID
	Source        string // name of the input, in printable ASCII
	Done, Entries uint64 // number of entries that have been loaded, and their total number
	Finished      bool   // removes the record, if there is one
}

// MVCCQuery executes a read-only request of the MVCC store. Package mvcc encodes both the request
// and the result, which is in QueryResult.Value.
type MVCCQuery struct{ Request []byte }

func (RecordLoad) isUpdate() {}
func (MVCCQuery) isQuery()   {}

func appendRecordLoad(dst []byte, u RecordLoad) []byte {
	dst = append(dst, kindRecordLoad)
	for _, n := range []uint64{u.ID, u.Done, u.Entries} {
		dst = binary.LittleEndian.AppendUint64(dst, n)
	}
	return append(appendString(dst, u.Source), flagByte(u.Finished))
}

func (d *decoder) recordLoad() Update {
	return RecordLoad{ID: d.u64(), Done: d.u64(), Entries: d.u64(), Source: d.string(), Finished: d.flag()}
}

func (d *decoder) u64() uint64 {
	low := d.u32()
	high := d.u32()
	return uint64(high)<<32 | uint64(low)
}

func describeRecordLoad(u RecordLoad) string {
	state := fmt.Sprintf("%d/%d", u.Done, u.Entries)
	if u.Finished {
		state = "finished"
	}
	return fmt.Sprintf("%s;%016x;%s", describeKey("RecordLoad", u.Source), u.ID, state)
}
