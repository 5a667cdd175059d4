package mvcctest

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// These constants repeat the storage layout of package mvcc, so that they stay as they are if that
// package changes by mistake.
const (
	countersKey   = "\x01"
	currentPrefix = 0x02
	closedPrefix  = 0x05
	runsPrefix    = 0x06

	runTagOffset = 9 // position of the tag in the key of a history record
	endedTag     = 1
	eventTag     = 2

	eventPut    = 1
	eventCreate = 3
)

// The positions of some of the numbers in the record of the counters.
const (
	historyBytesField = 6
	runFirstField     = 8
	runBytesField     = 9
	oldCounterFields  = 10
)

// RewriteInOldLayout converts a key space to the old layout (see kvstore/mvcc/DESIGN.md), as if all of
// its updates had been written that way. The key space must be complete, and must not have executed a
// Trim or a Purge, which the old layout cannot represent.
func RewriteInOldLayout(space mvcc.Space) {
	var keys []string
	var values [][]byte
	space.Ascend(countersKey, "\xff", func(key string, value []byte) bool {
		keys = append(keys, key)
		values = append(values, bytes.Clone(value))
		return true
	})
	// The history comes after the records that hold its size, so the keys are visited backwards.
	runBytes := map[int64]int64{}
	for i, key := range slices.Backward(keys) {
		old, keep := oldRecord(key, values[i], runBytes)
		if !keep {
			space.Delete(key)
			continue
		}
		if !bytes.Equal(old, values[i]) {
			space.Set(key, old)
		}
		if key[0] == runsPrefix {
			first := int64(binary.BigEndian.Uint64([]byte(key[1:runTagOffset])))
			runBytes[first] += int64(len(key) + len(old))
		}
	}
}

// oldRecord returns the value of a record in the old layout, or false if that layout has no such record.
// runBytes maps the first revision of each history segment to its size.
func oldRecord(key string, value []byte, runBytes map[int64]int64) (old []byte, keep bool) {
	switch {
	case key == countersKey:
		return oldCounters(value, runBytes), true
	case key[0] == closedPrefix:
		first, _ := binary.Varint(value)
		return binary.AppendVarint(binary.AppendVarint(nil, first), runBytes[first]), true
	case key[0] == currentPrefix, key[0] == runsPrefix && key[runTagOffset] == endedTag:
		if value[0] == 0 { // a split record is a plain record after two further bytes
			return value[2:], true
		}
	case key[0] == runsPrefix && key[runTagOffset] == eventTag:
		if value[0] == eventCreate {
			return append([]byte{eventPut}, value[1:]...), true
		}
	case key[0] == runsPrefix: // the index of creations and deletions
		return nil, false
	}
	return value, true
}

func oldCounters(stored []byte, runBytes map[int64]int64) (old []byte) {
	var fields [oldCounterFields]int64
	for i := range fields {
		n, size := binary.Varint(stored)
		fields[i] = n
		stored = stored[size:]
	}
	fields[runBytesField] = runBytes[fields[runFirstField]]
	fields[historyBytesField] = 0
	for _, size := range runBytes { // the order does not matter, because only the sum is used
		fields[historyBytesField] += size
	}
	for _, n := range fields {
		old = binary.AppendVarint(old, n)
	}
	return old
}
