package check

import (
	"fmt"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// This file implements the part of the liveness check that covers continuous backup.

// archiveCatchUp holds the state of the archive's part of the liveness check.
type archiveCatchUp struct {
	since   int64         // simulated time at which the cluster had recovered, or 0
	through core.Instance // instance that the archive must reach
	awaited bool          // the archive had not caught up at the last probe
	at      int64         // simulated time at which it did, or 0
}

// awaitsArchive is called once the cluster has recovered. It ends the outages of the destination, and
// reports whether the archive has yet to catch up. Those outages are the last fault, so they set the deadline.
func (l *liveness) awaitsArchive() bool {
	w := l.W
	d := w.Destination
	c := &l.archive
	if w.Opts.Archive == 0 || c.since != 0 && !c.awaited {
		return false
	}
	if c.since == 0 {
		d.EndOutages()
		c.since = w.Now
		c.through = w.Truth.Serving.Acknowledged
		l.Deadline = max(w.Now, d.LateUntil) + recoveryTime(w)
	}
	if h := l.checker.archive.Newest(); h != nil {
		w.Disaster.ReclaimArchive(h.Cluster)
	}
	lacks, required := l.archiveLacks()
	if required && lacks == "" && c.at == 0 {
		w.TraceCluster(trace.World, -1, "the archive has caught up")
		c.at = w.Now
	}
	if lacks != "" && w.Now > l.Deadline {
		w.FailAndEnd("liveness", "the archive did not catch up with instance %d: %s", c.through, lacks)
	}
	c.awaited = lacks != "" || w.Now < c.since+adminBound && slices.ContainsFunc(l.required(), (*node).hasAdminRequest)
	return c.awaited
}

// adminBound is the time for which an admin request may wait for the archive. A collapse gives up after
// 15 seconds.
const adminBound = int64(20 * time.Second)

func (n *node) hasAdminRequest() bool { return n.checkAdminAnswered() != nil }

// archiveLacks describes why the archive has not caught up, or returns "". It does not have to if the
// master is permanently faulty.
func (l *liveness) archiveLacks() (lacks string, required bool) {
	w := l.W
	if w.Truth.Leases.Holder == core.NoSeat {
		return "there is no master", true
	}
	master := w.Nodes[w.Truth.Leases.Holder]
	s := master.Replica.Status(master.ClockFn())
	h := l.checker.archive.Newest()
	ranges := s.Archive.Ranges
	switch {
	case h == nil || !h.AgreesWith(w.Truth.Reference):
		lacks = "the current history is not the cluster's"
	case !h.HasVerifiedBackup(l.checker.archive.damagedThrough + 1):
		lacks = "the current history has no verified backup that follows all damage"
	case len(ranges) == 0 || ranges[len(ranges)-1].Timeline != h.Number || ranges[len(ranges)-1].To.Instance < l.archive.through:
		lacks = "the master does not advertise it"
	case slices.ContainsFunc(ranges, func(r core.ArchiveRange) bool { return !l.checker.archive.Holds(r) }):
		lacks = "the master still advertises expired points"
	case s.Archive.State != core.ArchiveRunning || s.Archive.Problem != "" || w.Now <= w.Destination.LateUntil:
		lacks = "the master reports a problem"
	default:
		return "", master.MustRecover()
	}
	if w.Exceptions.Waive(exception.FaultyPeer, !master.MustRecover()) {
		return "", false
	}
	return fmt.Sprintf("%s; n%d reports %+v", lacks, master.Seat, s.Archive), true
}

// archiveNeedsFrom returns the first instance that an idle node may still keep for the archive.
func (l *liveness) archiveNeedsFrom() core.Instance {
	w := l.W
	if w.Opts.Archive == 0 {
		return ^core.Instance(0)
	}
	c := &l.archive
	announced := c.at != 0 && w.Now > c.at+2*cleanupDelay
	if !announced || excludedCount(w) > 0 {
		return 0
	}
	return c.through
}
