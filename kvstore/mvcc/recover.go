package mvcc

import "strings"

// Leap makes the key space continue at the given revision, which must be above the current one. It
// deletes the history and marks the revision as compacted, so that every watcher and every read of
// an earlier revision fails instead of missing the lost updates. It also skips lease serial
// numbers, so that a new lease cannot get an ID that a client still holds.
func Leap(space Space, revision int64) error {
	s := openForUpdate(space, 0)
	if err := s.err(); err != nil {
		return err
	}
	n := &s.counters
	n.Grants = max(n.Grants+revision-n.Revision, revision)
	n.Revision = revision
	s.dropHistory(space)
	s.writeCounters(space)
	return nil
}

func (s *state) dropHistory(space Space) {
	space.DeletePrefix(closedPrefix)
	space.DeletePrefix(runsPrefix)
	s.counters.forgetHistory()
}

// forgetHistory updates the counters for a key space that has no history before its current revision.
func (n *Counters) forgetHistory() {
	n.Compacted = n.Revision
	n.oldest = n.Revision
	n.runFirst = n.Revision
	n.HistoryBytes = 0
	n.ObsoleteBytes = 0
	n.runBytes = 0
	n.runVersionBytes = 0
}

// Mend makes a key space consistent after arbitrary records were lost from it. It deletes the
// history, and recomputes the counters and indexes from the remaining keys and leases. A key whose
// lease is lost would never expire, so Mend deletes such keys and returns them.
func Mend(space Space) (orphans []string, err error) {
	s := open(space, unbounded, 0)
	n := &s.counters
	n.Keys = 0
	n.Leases = 0
	s.leases = map[int64]*Lease{}
	s.owned = map[string]int64{}
	s.eachLease(func(l Lease) bool {
		l.Keys = 0
		l.Bytes = 0
		s.leases[l.ID] = &l
		n.Leases++
		n.Grants = max(n.Grants, l.Serial)
		s.tick(l.GrantedAt)
		if l.Owner != "" {
			s.owned[l.Owner]++
		}
		return true
	})
	var attachments []string
	s.ascend(currentPrefix, prefixEnd(currentPrefix), func(mapKey string, stored []byte) bool {
		e := s.parse(mapKey[len(currentPrefix):], stored)
		n.Revision = max(n.Revision, e.ModRevision)
		l, leased := s.leases[e.Lease]
		switch {
		case leased:
			l.Keys++
			l.Bytes += e.bytes()
			attachments = append(attachments, attachedTo(l.ID)+e.Key)
		case e.Lease != 0:
			orphans = append(orphans, e.Key)
			return true
		}
		n.Keys++
		return true
	})
	// If the counters are lost, only the history knows of revisions that deleted keys.
	s.ascend(runsPrefix, prefixEnd(runsPrefix), func(mapKey string, _ []byte) bool {
		if strings.HasPrefix(mapKey[len(runsPrefix)+numberBytes:], eventTag) {
			n.Revision = max(n.Revision, numberAt(mapKey, 2))
		}
		return true
	})
	if err := s.err(); err != nil {
		return nil, err
	}
	for _, key := range orphans {
		space.Delete(currentPrefix + key)
	}
	space.DeletePrefix(attachedPrefix)
	for _, key := range attachments {
		space.Set(key, []byte{})
	}
	space.DeletePrefix(ownerPrefix)
	s.writeLeases(space)
	s.dropHistory(space)
	s.writeCounters(space)
	return orphans, nil
}

// Extent describes which records are stored in a range of the underlying map.
type Extent struct {
	// Keys is true if the range can contain current keys, namely those in [From, To). An empty To
	// means no upper bound.
	Keys     bool
	From, To string
	Leases   bool // the range can contain leases
}

// ExtentOf describes the range [from, to) of the underlying map. An empty to means no upper bound.
// All other records in the range are history or can be recomputed by Mend.
func ExtentOf(from, to string) Extent {
	overlaps := func(prefix string) bool { return from < prefixEnd(prefix) && (to == "" || to > prefix) }
	x := Extent{Keys: overlaps(currentPrefix), Leases: overlaps(leasePrefix)}
	if key, inside := strings.CutPrefix(from, currentPrefix); inside {
		x.From = key
	}
	if end, inside := strings.CutPrefix(to, currentPrefix); inside {
		x.To = end
	}
	return x
}
