package check

import (
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file implements the part of the bounded-resources check that covers log retention. A node
// must not remove a segment from which a peer is catching up. An idle node must remove every
// segment that is not needed for a restart, by a peer, or by the configured retention.

// retentionState is the state of the checks on a node's log retention and checkpoint delay.
type retentionState struct {
	fetches     [config.MaxNodes]peerFetch // latest catch-up request of each peer
	prevFetches [config.MaxNodes]peerFetch // previous catch-up request of each peer
	changedAt   int64                      // when the set of removable segments last changed
	removed     int                        // number of removed files at that time
	dirtySince  int64                      // when uncheckpointed changes were first seen, or 0
	// rewrittenBelow is the segment with which the latest rewrite of a corrupt log began, or 0.
	rewrittenBelow uint64
}

// peerFetch records the latest catch-up request that a process received from one peer.
type peerFetch struct {
	From          core.Instance // first instance requested
	receivedAt    int64         // simulated time of arrival, or 0 if there was no request
	receivedClock core.Time     // arrival on the local clock, which stops during a suspend
	whilePaused   bool          // the request arrived while the process was paused
	servedAt      int64         // time at which entries were sent in response, or 0
	// lowest is the lowest instance that the peer has requested while its requests have prevented
	// log truncation.
	lowest core.Instance
}

// recordEntriesSent records that the node sent chosen entries to a peer. Only the most recent
// response pins the log. That response may belong to a duplicate of an older request, in which case
// the latest request does not count as served.
func (n *node) recordEntriesSent(to core.Seat, m *core.Entries) {
	f := &n.retention.fetches[to]
	switch {
	case len(m.Entries) == 0:
	case m.Entries[0].Instance == f.From:
		f.servedAt = n.W.Now
	default:
		f.servedAt = 0
	}
}

// recordFetch records that a peer has requested chosen entries from the node.
func (n *node) recordFetch(from core.Seat, m *core.Fetch) {
	f := &n.retention.fetches[from]
	least := m.From
	if n.mayPinLog(f) {
		least = min(least, f.lowest) // the earlier request may still prevent truncation
	}
	n.retention.prevFetches[from] = *f
	*f = peerFetch{From: m.From, receivedAt: n.W.Now, receivedClock: n.Clk.At(n.W.Now), whilePaused: n.PausedUntil > n.W.Now, lowest: least}
}

// redateFetches is called when a paused process resumes. It sets the local arrival time of the
// requests that arrived during the pause to now, because the process sees them only now.
func (n *node) redateFetches() {
	for seat := range n.retention.fetches {
		if f := &n.retention.fetches[seat]; f.whilePaused {
			f.receivedClock = n.Clk.At(n.W.Now)
			f.whilePaused = false
		}
	}
}

// recordSnapshotOffer records that the node responded to a peer's request with a snapshot offer, so
// the requested entries need not be retained.
func (n *node) recordSnapshotOffer(to core.Seat) {
	inLog := n.Replica != nil && n.retention.fetches[to].From >= max(n.Replica.Status(n.Clk.At(n.W.Now)).Log.Base, 1)
	n.W.Coverage.HitIf(inLog, cluster.MarkSnapshotFaster)
	n.retention.fetches[to] = n.retention.prevFetches[to]
	n.retention.fetches[to].From = 0
	n.retention.fetches[to].servedAt = 0 // entries sent from now on belong to an earlier request
}

// resetFetches discards the recorded catch-up requests of all peers.
func (n *node) resetFetches() {
	n.retention.fetches = [config.MaxNodes]peerFetch{}
	n.retention.prevFetches = [config.MaxNodes]peerFetch{}
}

// mayPinLog reports whether the catch-up request f is recent enough to explain why the node has not
// truncated its log. It allows for the delay between an expired request and the node's next
// cleanup.
func (n *node) mayPinLog(f *peerFetch) bool {
	return f.receivedAt > 0 && int64(n.Clk.At(n.W.Now).Sub(f.receivedClock)) < n.pinDuration()*slowestClockPPM(n.W)/choice.Million+cleanupDelay
}

// pinDuration returns how long a peer's catch-up request prevents log truncation, in nanoseconds.
// Clock drift can make the actual time slightly shorter or longer.
func (n *node) pinDuration() int64 {
	if n.W.Opts.Hold == 0 {
		return int64(time.Minute)
	}
	return int64(n.W.Opts.Lease) * int64(n.W.Opts.Hold) / 10
}

// checkSegmentRemoval checks that no peer is catching up from a log segment that the node is
// removing. given is the simulated time at which the removal job was issued. Requests served after
// that time are ignored.
func (n *node) checkSegmentRemoval(segment uint64, given int64) *oracle.Violation {
	if !n.Up || n.Replica == nil {
		return nil // recovery may remove the leftovers of the previous process
	}
	urgent := n.Damaged || segment < n.retention.rewrittenBelow || n.FullUntil > 0 && given < n.FullUntil+cleanupDelay
	hold := n.pinDuration()
	if slices.ContainsFunc(n.Waiting, func(r *cluster.Request) bool { return r.Collapses }) {
		// When an operator requests a collapse, the node waits only briefly for a peer that has
		// stopped fetching.
		hold = min(hold, int64(n.DiskTimeout()/2))
	}
	hold = hold * choice.Million / slowestClockPPM(n.W)
	for seat := range n.retention.fetches {
		f := &n.retention.fetches[seat]
		if f.servedAt > 0 && f.servedAt < given && n.W.Now-f.receivedAt < hold && n.Ledger.HasAt(segment, f.From) && !n.Ledger.HasAbove(segment, f.From) {
			v := oracle.Violated("bounded-resources",
				"n%d removed log segment %d while n%d is still fetching entries from instance %d", n.Seat, segment, seat, f.From)
			return n.W.Unless(v, exception.EarlyRemoval, urgent)
		}
	}
	return nil
}

// recordRetentionChange records the current time if a completed job may have changed which segments
// are removable. That is the case after a checkpoint, a snapshot import or the removal of a file.
func (n *node) recordRetentionChange(kind replica.JobKind) {
	removed := n.Disk.Counters().Removed
	if kind == replica.JobCheckpoint || kind == replica.JobImport || removed != n.retention.removed {
		n.retention.changedAt = n.W.Now
		n.retention.removed = removed
	}
}

// recordExports postpones the retention check while a peer is reading a snapshot, because the
// export pins the log entries that follow the snapshot.
func (n *node) recordExports() {
	if n.Up && n.Replica != nil && n.Replica.Status(n.Clk.At(n.W.Now)).Exports > 0 {
		n.retention.changedAt = n.W.Now
	}
}

// cleanupDelay is the time within which a node must remove unneeded log segments. A node checks its
// log at least once per second, so a slightly longer delay suffices.
const cleanupDelay = int64(1500 * time.Millisecond)

// checkRetention checks that an idle node has removed the log segments that it no longer needs.
func (n *node) checkRetention() *oracle.Violation {
	if !n.Up || n.W.Now-n.retention.changedAt < cleanupDelay || !n.hasCheckpointed() {
		return nil
	}
	// After a failed sync, a process stops removing segments and reports the error. This does not apply to a
	// full disk, because the process then retries.
	e := n.Replica.Status(n.Clk.At(n.W.Now)).MaintenanceError
	faulty := n.Damaged || n.Diverged || e != "" && !strings.Contains(e, disk.ErrFull.Error())
	keep := min(n.CheckpointCover()+1, n.checker.liveness.archiveNeedsFrom())
	for seat := range n.retention.fetches {
		if f := &n.retention.fetches[seat]; n.mayPinLog(f) {
			keep = min(keep, f.lowest)
		}
	}
	segments := slices.DeleteFunc(n.segments(), func(s segmentInfo) bool {
		return n.W.Exceptions.Waive(exception.KeptFiles, n.isUnrecognizedLeftover(s))
	})
	if len(segments) < 2 || segments[0].Top >= keep {
		return nil
	}
	// The newest segment is never removed. If the second segment was only just created, the node
	// has had no time to remove the first.
	if n.W.Now-segments[1].began < cleanupDelay {
		return nil
	}
	spare := 0 // number of unneeded entries in all segments but the oldest
	for _, s := range segments[1:] {
		if s.Top < keep {
			spare += s.entries
		}
	}
	faulty = faulty || n.Ledger.VoidedIn == segments[len(segments)-1].Number
	if spare >= n.W.Opts.Retain && !n.W.Exceptions.Waive(exception.KeptFiles, faulty) {
		return oracle.Violated("bounded-resources", "n%d is idle but retains log segment %d, which ends at instance %d: the log is needed from instance %d, the retention is %d entries, and later segments hold %d unneeded entries",
			n.Seat, segments[0].Number, segments[0].Top, keep, n.W.Opts.Retain, spare)
	}
	return nil
}

// isUnrecognizedLeftover reports whether a crash has interrupted the removal of a segment whose magic number is
// corrupt. Recovery leaves such a file in place, because it may belong to another program.
func (n *node) isUnrecognizedLeftover(s segmentInfo) bool {
	path := cluster.SegmentPath(s.Number)
	magic, err := n.Disk.DurableBytes(path, 0, len(segmentMagic))
	if err == nil && string(magic) == segmentMagic {
		return false
	}
	mentionsFile := func(line string) bool { return strings.HasPrefix(line, "left "+path+" in place") }
	return slices.ContainsFunc(n.Replica.Recovery(), mentionsFile)
}

const segmentMagic = "ARKTLOG\n"

// recordDirty records when an idle node was first seen with changes for which no checkpoint is
// scheduled. This can happen after the workload has stopped, because a new master may commit a
// value that was chosen long ago.
func (n *node) recordDirty() {
	if !n.Up || n.Machine == nil || !n.Machine.Dirty() {
		n.retention.dirtySince = 0
	} else if n.retention.dirtySince == 0 {
		n.retention.dirtySince = n.W.Now
	}
}

// checkCheckpointDelay checks that an idle node checkpoints its changes in time. The limit is three
// times the configured checkpoint period, which leaves time for one failed attempt.
func (n *node) checkCheckpointDelay() *oracle.Violation {
	most := 3 * int64(n.W.Opts.Period) * int64(n.W.Opts.Lease) / 10
	if most == 0 || n.retention.dirtySince == 0 || n.W.Now-n.retention.dirtySince < most {
		return nil
	}
	return oracle.Violated("bounded-resources", "n%d is idle but has changes that were not checkpointed, although the checkpoint period is %d tenths of a lease period", n.Seat, n.W.Opts.Period)
}

// hasCheckpointed reports whether the current process has written a checkpoint. The checkpoint
// found at startup does not allow any segment to be removed.
func (n *node) hasCheckpointed() bool {
	newest, _ := n.Machine.Checkpoints()
	return newest != n.OpenedCheckpoint
}

// segmentInfo summarizes the durable contents of a log segment.
type segmentInfo struct {
	Number  uint64
	Top     core.Instance
	entries int
	began   int64
}

// segments returns the log segments on the node's disk, oldest first.
func (n *node) segments() []segmentInfo {
	names, err := n.Disk.List(cluster.LogDir)
	if err != nil {
		return nil
	}
	var all []segmentInfo
	for _, name := range names {
		number, _, ok := cluster.SegmentOf(cluster.LogDir + "/" + name)
		if !ok || slices.ContainsFunc(all, func(s segmentInfo) bool { return s.Number == number }) {
			continue
		}
		s := segmentInfo{Number: number}
		if held := n.Ledger.Extents[number]; held != nil {
			s.began = held.Began
			s.Top = held.LastUnreadable
			for k := range held.List {
				s.Top = max(s.Top, held.List[k].MaxInstance())
				s.entries += len(held.List[k].Entries)
			}
		}
		all = append(all, s)
	}
	slices.SortFunc(all, func(a, b segmentInfo) int { return int(a.Number) - int(b.Number) })
	return all
}
