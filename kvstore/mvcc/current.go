package mvcc

import "strings"

// CurrentKey returns the key of the underlying map that holds the current version of key. It
// preserves prefixes and order, so it can also be applied to a prefix.
//
// Together with ParseCurrent, it lets a Space implementation follow the changes to keys by inspecting
// its own writes. Unlike the events, these writes do not depend on compaction.
func CurrentKey(key string) string { return currentPrefix + key }

// ParseCurrent decodes an entry of the underlying map whose key was returned by CurrentKey. If stored
// is nil, only the key of the result is set. The value of the result aliases stored. The error is
// ErrInconsistent if the record is malformed.
func ParseCurrent(mapKey string, stored []byte) (Entry, error) {
	key := strings.TrimPrefix(mapKey, currentPrefix)
	if stored == nil {
		return Entry{Key: key}, nil
	}
	var s state
	e := s.parse(key, stored)
	return e, Result{Refusal: s.refusal}.Err()
}

// EachWithPrefix calls visit for the current version of each key with the given prefix, in ascending
// order, until visit returns false. The entry's value is valid only during the call, and visit must
// not use r. EachWithPrefix returns ErrUnreadable if a read fails, and ErrRestoring if the key space
// is incomplete.
func EachWithPrefix(r Reader, prefix string, visit func(Entry) bool) error {
	s := open(r, unbounded, 0)
	s.refuse(refuseIf(s.counters.Restoring, ErrRestoring))
	from := CurrentKey(prefix)
	s.ascend(from, prefixEnd(from), func(mapKey string, stored []byte) bool {
		e := s.parse(mapKey[len(currentPrefix):], stored)
		return s.refusal == 0 && visit(e)
	})
	return s.err()
}

// EachLatestDeletion calls visit for each key that the current revision has deleted, until visit
// returns false. visit must not use r. EachLatestDeletion returns ErrUnreadable if a read fails.
func EachLatestDeletion(r Reader, visit func(key string) bool) error {
	s := open(r, unbounded, 0)
	revision := s.counters.Revision
	events := eventsPrefix(s.runsFrom(revision)[0].first) + number(revision)
	s.ascend(events, prefixEnd(events), func(_ string, stored []byte) bool {
		e := s.parseEvent(revision, stored)
		return s.refusal == 0 && (!e.deleted || visit(e.key))
	})
	return s.err()
}
