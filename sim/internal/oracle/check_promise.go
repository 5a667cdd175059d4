package oracle

import "github.com/openvstorage/arakoon-go/core"

// This file implements the promises-only-grow check. The durable promise and the longest lease
// period of a log directory must never decrease. An entry below the durable promise may only be
// stored if it is already chosen, as in catch-up.
//
// The logged commit index may decrease, because recovery rewrites existing batches with their
// original commit indexes. The exact-recovery check verifies the recovered commit index.

// checkMonotonic verifies that the hard state of a new batch does not lower the promise or the
// longest lease period.
func (l *Ledger) checkMonotonic(next *core.HardState) *Violation {
	switch last := &l.Hard; {
	case next.Promised.Less(last.Promised):
		return Violated("promises-only-grow", "n%d's durable promise decreased from %v to %v", l.seat, last.Promised, next.Promised)
	case next.LongestLease < last.LongestLease:
		return Violated("promises-only-grow", "n%d's durable longest lease decreased from %v to %v", l.seat, last.LongestLease, next.LongestLease)
	default:
		return nil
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
