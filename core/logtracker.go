package core

import "time"

// logTracker tracks which log appends are durable, and the hard state that each of them carried.
type logTracker struct {
	lastPosition    Position   // position of the most recently requested append
	durablePosition Position   // position of the last append that has been synced
	durable         savedState // hard state that would survive a power loss
	pending         []savedState
}

// savedState is the hard state that was written by the append at the given position.
type savedState struct {
	position      Position
	promised      Ballot
	longestPeriod time.Duration
}

func (l *logTracker) restore(r Restored) {
	l.durable = savedState{promised: r.Promised, longestPeriod: r.LongestLease}
}

func (l *logTracker) appended(promised Ballot, longestPeriod time.Duration) {
	l.lastPosition++
	last := l.durable
	if k := len(l.pending); k > 0 {
		last = l.pending[k-1]
	}
	assert(!promised.Less(last.promised), "the promise in the log never decreases")
	if last.promised != promised || last.longestPeriod != longestPeriod {
		l.pending = append(l.pending, savedState{l.lastPosition, promised, longestPeriod})
	}
}

func (l *logTracker) durableThrough(p Position) {
	if p <= l.durablePosition {
		return
	}
	l.durablePosition = p
	k := 0
	for k < len(l.pending) && l.pending[k].position <= p {
		l.durable = l.pending[k]
		k++
	}
	l.pending = append(l.pending[:0], l.pending[k:]...)
}

// isDurable reports whether the append at position p has been synced to disk.
func (l *logTracker) isDurable(p Position) bool {
	return p <= l.durablePosition
}
