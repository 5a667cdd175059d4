package core

import "time"

// logTracker knows which appends are durable, and what hard state they carried.
type logTracker struct {
	lastPosition    Position   // of the newest append asked for
	durablePosition Position   // durable up to here
	durable         savedState // what a power loss now would leave
	pending         []savedState
}

// savedState is the hard state that append number position carried.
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

// isDurable reports whether the append at p would survive power loss.
func (l *logTracker) isDurable(p Position) bool {
	return p <= l.durablePosition
}
