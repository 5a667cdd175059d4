package tlog

// Open reads the newest segment twice, first to recover its state and then to copy it. Both passes
// must find the same damage, or Open fails. Otherwise a record that is unreadable only in the
// second pass could be dropped silently, losing a vote that other nodes rely on.

// fingerprinter wraps a visitor and computes a hash of the damage that is reported to it.
type fingerprinter struct {
	visitor
	sum uint64
}

// fold adds the class and number of a batch and the indexes of its corrupt records to the hash.
func (s *fingerprinter) fold(v batchClass, number uint64, bad []int) {
	const prime = 1099511628211 // the 64-bit FNV prime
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

// unstableReadError returns the error for a segment in which two passes found different damage.
func unstableReadError(segment uint64) error {
	return damagedf("two reads of %s returned different data, so the drive may be failing", segmentName(segment))
}
