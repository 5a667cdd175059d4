package mvcc

import (
	"encoding/binary"
	"strings"
)

// The first byte of a key in the underlying map identifies the type of the record. Integers in keys
// are encoded as eight big-endian bytes. History is stored in segments called runs, each of which
// is identified by its first revision. Keys that start with a zero byte are reserved for the
// caller.
const (
	countersKey    = "\x01" // stores the Counters
	currentPrefix  = "\x02" // maps a key to its current version
	leasePrefix    = "\x03" // maps a lease ID to its Lease
	attachedPrefix = "\x04" // indexes keys by lease ID, with empty values
	// closedPrefix is the key prefix of the records that describe closed history segments. Each
	// record maps a segment's last revision to its first revision and size.
	closedPrefix = "\x05"
	// runsPrefix is the key prefix of all history records. It is followed by the first revision of
	// the history segment, and then by a tag for the record type (endedTag and so on).
	runsPrefix = "\x06"
	// endedTag marks a history record that holds an old version of a key. It is followed by the
	// escaped key and the revision that superseded the version.
	endedTag = "\x01"
	// eventTag marks a history record that holds the type and key of an event. It is followed by
	// the revision and the event's index within that revision.
	eventTag = "\x02"
	// createdTag and deletedTag mark the empty history records that index creations and deletions.
	// They are followed by the escaped key and the revision.
	createdTag = "\x03"
	deletedTag = "\x04"
	// The key "\x07" is reserved. Release 0.2.0 stores the progress of a restore there.

	// ownerPrefix is the key prefix of the records that map a user to the number of leases that it
	// owns. A user without leases has no record.
	ownerPrefix = "\x08"
)

// Types of stored events.
const (
	eventPut    = 1
	eventDelete = 2
	eventCreate = 3 // a put of a key that did not exist
)

const numberBytes = 8

func number(n int64) string {
	var b [numberBytes]byte
	binary.BigEndian.PutUint64(b[:], uint64(n))
	return string(b[:])
}

// numberAt decodes one of the eight-byte integers at the end of key. A fromEnd of 1 selects the
// last integer, 2 the one before it, and so on. It returns 0 if key is too short.
func numberAt(key string, fromEnd int) int64 {
	start := len(key) - fromEnd*numberBytes
	if start < 0 {
		return 0
	}
	return int64(binary.BigEndian.Uint64([]byte(key[start : start+numberBytes])))
}

// prefixEnd returns the smallest key that is greater than every key with the given prefix. The
// prefix must contain a byte other than 0xff.
func prefixEnd(prefix string) string {
	last := len(prefix) - 1
	for prefix[last] == 0xff {
		last--
	}
	return prefix[:last] + string([]byte{prefix[last] + 1})
}

func leaseKey(id int64) string      { return leasePrefix + number(id) }
func attachedTo(id int64) string    { return attachedPrefix + number(id) }
func runPrefix(run int64) string    { return runsPrefix + number(run) }
func endedPrefix(run int64) string  { return runsPrefix + number(run) + endedTag }
func eventsPrefix(run int64) string { return runsPrefix + number(run) + eventTag }

func createdPrefix(run int64) string { return runsPrefix + number(run) + createdTag }
func deletedPrefix(run int64) string { return runsPrefix + number(run) + deletedTag }

func eventKey(run, revision int64, index int) string {
	return runsPrefix + number(run) + eventTag + number(revision) + number(int64(index))
}

func endedKey(run int64, key string, end int64) string {
	return runsPrefix + number(run) + endedTag + escapeZeros(key) + keyEnd + number(end)
}

// escape encodes key such that the sort order is preserved and no encoded key is a prefix of
// another. This keeps all versions of a key adjacent when a revision is appended.
func escape(key string) string { return escapeZeros(key) + keyEnd }

// keyEnd terminates an escaped key.
const keyEnd = "\x00\x00"

func escapeZeros(key string) string { return strings.ReplaceAll(key, "\x00", "\x00\xff") }

// keyOfEnded extracts the user key from the storage key of a superseded version (see endedKey).
func keyOfEnded(stored string) string {
	const front, back = len(runsPrefix) + numberBytes + len(endedTag), len(keyEnd) + numberBytes
	if len(stored) < front+back {
		return ""
	}
	return strings.ReplaceAll(stored[front:len(stored)-back], "\x00\xff", "\x00")
}

// bounds returns the range [from, to) of map keys that corresponds to the span, given that each
// user key is stored as prefix + encodeKey(key).
func (s Span) bounds(prefix string, encodeKey func(string) string) (from, to string) {
	from = prefix + encodeKey(s.Key)
	switch s.End {
	case "":
		return from, prefix + encodeKey(s.Key+"\x00")
	case NoEnd:
		return from, prefixEnd(prefix)
	default:
		return from, prefix + encodeKey(max(s.Key, s.End))
	}
}

func verbatim(key string) string { return key }
