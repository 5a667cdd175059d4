package tlog

// An open walks over the newest segment twice: first to recover, then to carry it. A record that
// only the second walk can't read would be dropped without a notice, and with it a vote that
// other nodes rely on. So both walks must find the same damage, or the open fails.

// fingerprinter is a visitor that hashes the damage which a walk finds, and passes each call on.
type fingerprinter struct {
	visitor
	sum uint64
}

// fold hashes the class of a batch and the indexes of its damaged records.
func (s *fingerprinter) fold(v batchClass, number uint64, bad []int) {
	const prime = 1099511628211 // of FNV-1a
	s.sum = ((s.sum^uint64(v))*prime ^ number) * prime
	for _, i := range bad {
		s.sum = (s.sum ^ uint64(i+1)) * prime
	}
}

// onBatch implements visitor.
func (s *fingerprinter) onBatch(from *scanner, f region, bad []int, padding bool) error {
	if len(bad) > 0 {
		s.fold(batchDamaged, f.head.number, bad)
	}
	return s.visitor.onBatch(from, f, bad, padding)
}

// onUnreadable implements visitor.
func (s *fingerprinter) onUnreadable(number uint64, table []tableEntry) error {
	s.fold(batchDamaged, number, nil)
	return s.visitor.onUnreadable(number, table)
}

// onLost implements visitor.
func (s *fingerprinter) onLost(number uint64) error {
	s.fold(batchLost, number, nil)
	return s.visitor.onLost(number)
}

// onTorn implements visitor.
func (s *fingerprinter) onTorn(number uint64, off int64) error {
	s.fold(batchTorn, number, nil)
	return s.visitor.onTorn(number, off)
}

// unstableReadError is the error for two walks that found different damage.
func unstableReadError(segment uint64) error {
	return damagedf("%s gives other bytes from one read to the next; start the node again, and replace the drive if that goes on", segmentName(segment))
}
