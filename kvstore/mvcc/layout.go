package mvcc

import (
	"encoding/binary"
	"strings"
)

// The keys of the map, by their first byte. Numbers in keys have eight bytes, the highest first.
// A run is named by its first revision. Keys that begin with a zero are left to the store.
const (
	countersKey    = "\x01" // -> Counters
	currentPrefix  = "\x02" // key -> its version
	leasePrefix    = "\x03" // lease -> Lease
	attachedPrefix = "\x04" // lease, key -> nothing
	closedPrefix   = "\x05" // last revision of a closed run -> its first revision and bytes
	runsPrefix     = "\x06" // run, then one of:
	endedTag       = "\x01" //   escaped key, revision -> the version that ended at that revision
	eventTag       = "\x02" //   revision, place in it -> kind and key of an event
	restoreKey     = "\x07" // -> the ID of the newest restore, and the number of its next part
)

// The kinds of a stored event.
const (
	eventPut    = 1
	eventDelete = 2
)

const numberBytes = 8

func number(n int64) string {
	var b [numberBytes]byte
	binary.BigEndian.PutUint64(b[:], uint64(n))
	return string(b[:])
}

// numberAt reads the number that begins so many numbers before the end of a key; 0 if the key is too short.
func numberAt(key string, fromEnd int) int64 {
	start := len(key) - fromEnd*numberBytes
	if start < 0 {
		return 0
	}
	return int64(binary.BigEndian.Uint64([]byte(key[start : start+numberBytes])))
}

// prefixEnd returns the lowest key above all that begin with a prefix of this layout.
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

func eventKey(run, revision int64, place int) string {
	return eventsPrefix(run) + number(revision) + number(int64(place))
}

func endedKey(run int64, key string, end int64) string {
	return endedPrefix(run) + escape(key) + number(end)
}

// escape keeps the order of keys and makes none the prefix of another, so that the versions of
// a key lie together, whatever follows it.
func escape(key string) string { return strings.ReplaceAll(key, "\x00", "\x00\xff") + "\x00\x00" }

// keyOfEnded returns the key in what endedKey has made.
func keyOfEnded(stored string) string {
	const front, back = len(runsPrefix) + numberBytes + len(endedTag), len("\x00\x00") + numberBytes
	if len(stored) < front+back {
		return ""
	}
	return strings.ReplaceAll(stored[front:len(stored)-back], "\x00\xff", "\x00")
}

// bounds returns where the keys of the span lie in the map, if each is spelled so behind a prefix.
func (s Span) bounds(prefix string, spell func(string) string) (from, to string) {
	from = prefix + spell(s.Key)
	switch s.End {
	case "":
		return from, prefix + spell(s.Key+"\x00")
	case NoEnd:
		return from, prefixEnd(prefix)
	default:
		return from, prefix + spell(max(s.Key, s.End))
	}
}

func verbatim(key string) string { return key }

func encodeVersion(e Entry) []byte {
	c := codec{data: make([]byte, 0, len(e.Value)+24)}
	c.version(&e)
	return c.data
}
