package oracle

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// This file implements the promises-only-grow check. The durable promise of a log directory must
// never decrease, and its durable lease period must cover every grant that a master may still rely
// on. An entry below the durable promise may only be stored if it is already chosen, as in catch-up.
//
// The logged commit index may decrease, because recovery rewrites existing batches with their
// original commit indexes. The exact-recovery check verifies the recovered commit index.

// checkMonotonic verifies that the hard state of a new batch does not lower the promise, and does
// not lower the lease period too early.
func (l *Ledger) checkMonotonic(next *core.HardState) *Violation {
	switch last := &l.Hard; {
	case next.Promised.Less(last.Promised):
		return Violated("promises-only-grow", "n%d's durable promise decreased from %v to %v", l.seat, last.Promised, next.Promised)
	case l.forgetsGrant(next.LongestLease):
		return Violated("promises-only-grow", "n%d's durable lease period decreased to %v, but it granted a lease of %v in ballot %v and no higher ballot has been elected", l.seat,
			next.LongestLease, l.granted.period, l.granted.ballot)
	default:
		return nil
	}
}

// grant is a lease grant that a node has sent.
type grant struct {
	ballot core.Ballot
	period time.Duration
}

// noteGrant records that the node has sent a lease grant. Only the highest ballot is kept, because
// its election has ended the leases of all lower ballots.
func (l *Ledger) noteGrant(b core.Ballot, period time.Duration) {
	if l.granted.ballot.Less(b) {
		l.granted = grant{b, period}
	}
}

// forgetsGrant reports whether a restart with the given stored lease period could end a grant that
// a master still relies on. A master can rely on its grants until a higher ballot is elected. The
// one-lease-holder and spec-step checks verify that no election happens earlier.
func (l *Ledger) forgetsGrant(stored time.Duration) bool {
	return stored < l.granted.period && !l.granted.ballot.Less(l.log.elected)
}

// NoteElected records that a master was elected in ballot b.
func (g *ChosenLog) NoteElected(b core.Ballot) {
	if g.elected.Less(b) {
		g.elected = b
	}
}

// checkAbovePromise verifies that a node has not accepted an entry below its promise, unless the
// entry is known to be chosen. promised is the durable promise before the entry's batch was
// written.
func (l *Ledger) checkAbovePromise(promised core.Ballot, i core.Instance, b core.Ballot) *Violation {
	if b.Less(promised) {
		return Violated("promises-only-grow", "n%d accepted instance %d in ballot %v below its durable promise %v", l.seat, i, b, promised)
	}
	return nil
}
