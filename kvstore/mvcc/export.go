package mvcc

// BatchReader is a Reader that can read the values of scattered keys in parallel.
type BatchReader interface {
	Reader
	// GetAll returns the value of each key, or nil for a key that does not exist. The keys may be in any
	// order. The values are valid until the next call of GetAll.
	GetAll(keys []string) [][]byte
}

// EachHead is like EachWithPrefix for all keys, but passes the length of each value instead of the value.
// It loads no large values if r is a HeadReader.
func EachHead(r Reader, visit func(e Entry, valueLen int) bool) error {
	s := open(r, unbounded, 0)
	s.refuse(refuseIf(s.counters.Restoring, ErrRestoring))
	s.ascendHeads(currentPrefix, prefixEnd(currentPrefix), func(mapKey string, record Record) bool {
		v := s.parseRecord(mapKey[len(currentPrefix):], record)
		v.Value = nil
		return s.refusal == 0 && visit(v.Entry, v.valueLen)
	})
	return s.err()
}

// LoadCurrent returns the current versions of the keys. It returns ErrUnreadable if a read fails, and
// ErrInconsistent if a key does not exist. The values are valid until the next call.
func LoadCurrent(r BatchReader, keys []string) ([]Entry, error) {
	mapKeys := make([]string, len(keys))
	for i, key := range keys {
		mapKeys[i] = CurrentKey(key)
	}
	records := r.GetAll(mapKeys)
	if r.Err() != nil {
		return nil, Result{Refusal: ErrUnreadable}.Err()
	}
	var s state
	entries := make([]Entry, len(keys))
	for i, key := range keys {
		entries[i] = s.parse(key, records[i])
	}
	return entries, Result{Refusal: s.refusal}.Err()
}
