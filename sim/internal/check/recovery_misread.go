package check

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file extends the check exact-recovery with hypothetical read errors. During recovery from a
// damaged disk, one read returns wrong data. That read may be of the damaged region, or a retry of
// it. Recovery must either fail with an error, or return and leave behind the same state as without
// the bad read. It must never silently recover less.

// whatIfMisread corrupts a copy of the node's log and recovers from it with and without one bad
// read. It reports a violation if the recovered states differ.
func whatIfMisread(n *node, id choice.Identity, class config.Fault, at *cluster.Corruption,
	bit func() byte) *oracle.Violation {
	w := n.W
	id.M = 2
	kind := w.Choose(id, choice.DecideCorrupt, choice.Odds{PPM: 500_000, Outcomes: len(cluster.Misreadings) - 1})
	if _, _, ofLog := cluster.SegmentOf(at.Path); kind == 0 || !ofLog || !n.images.verified.Known {
		return nil
	}
	d := n.DurableImage()
	if n.AssessImpact(at).Undetectable || cluster.Corruptors[class].Apply(d, at, bit) != nil {
		return nil
	}
	want, reads, err := recoverWithMisread(n, d.Clone(), 0, 0)
	if err != nil {
		return nil // checkStartAfterDamage has already checked this error
	}
	which := 1 + w.Choose(id, choice.DecideCorruptOffset, choice.Always(cluster.OffsetSteps-1))*reads/cluster.OffsetSteps
	got, _, err := recoverWithMisread(n, d, which, cluster.Misreadings[kind].Shift)
	if err != nil || reflect.DeepEqual(trimExtraEntries(n, got, want), want) {
		return nil
	}
	return oracle.Violated("exact-recovery", "after %v at offset %d of %s, two consecutive starts of n%d recover %s and %s, but if read %d returns %s, they recover %s and %s",
		class, at.Off, at.Path, n.Seat, summarize(&want[0]), summarize(&want[1]), which, cluster.Misreadings[kind].Word, summarize(&got[0]), summarize(&got[1]))
}

// trimExtraEntries removes the entries that got has in addition to those in want, provided that
// they are correct. Extra entries are not an error, because a misdirected read may find a valid
// copy of a damaged entry elsewhere in the log.
func trimExtraEntries(n *node, got, want [2]core.Restored) [2]core.Restored {
	same := func(a, b core.Entry) bool { return a.Instance == b.Instance && a.Ballot == b.Ballot }
	for k := range got {
		g, w := &got[k], &want[k]
		more := len(w.Unknown) > 0 && len(g.Entries) > len(w.Entries) && slices.EqualFunc(g.Entries[:len(w.Entries)], w.Entries, same)
		if more && n.Ledger.CheckDamagedRecovery(g, n.Truth.Log) == nil {
			g.Entries = w.Entries
		}
	}
	return got
}

// summarize describes a recovered log state for error messages.
func summarize(r *core.Restored) string {
	return fmt.Sprintf("(promise %v, commit index %d, %d entries above, damage %v)", r.Promised, r.Commit, len(r.Entries), r.Unknown)
}

// recoverWithMisread opens the log on d twice. It returns both recovered states and the number of
// disk reads in the first recovery. During that recovery, one read returns wrong data. The
// arguments read and shift are passed to d.Misread to select that read and its error.
func recoverWithMisread(n *node, d *simdisk.Mem, read int, shift int64) (given [2]core.Restored, reads int, err error) {
	before := d.Counters().Reads
	d.Misread(read, shift)
	for k := range given {
		log, opened, err := tlog.Open(d, imageOptions(n, n.images.verified.Store))
		if err != nil {
			return given, 0, err
		}
		if k == 0 {
			reads = d.Counters().Reads - before
			d.Misread(0, 1)
		}
		given[k] = opened.Restored
		if err := log.Close(); err != nil {
			return given, 0, err
		}
	}
	return given, reads, nil
}
