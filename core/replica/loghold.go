package replica

import (
	"errors"
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// This file keeps the entries that are not archived yet in the log of every node, so that archiving
// can resume after an outage of the destination, whichever node is the master by then.

const (
	// holdAnnouncementInterval is the interval at which the master repeats its LogHold.
	holdAnnouncementInterval = time.Second
	// announcedHoldLasts is how long a node that does not archive honours a LogHold.
	announcedHoldLasts = time.Minute
	// collapseArchiveWait is how long a collapse waits for entries to be archived.
	collapseArchiveWait = 15 * time.Second
)

// ErrNotArchived is wrapped by the error of a collapse that had to keep log files whose entries are
// not archived yet.
var ErrNotArchived = errors.New("the log has entries that are not archived yet")

// logHold is the part of the log that is kept for the archive.
type logHold struct {
	from core.Instance // first instance that is not known to be archived, or 0 if there is no hold
	// until is the time at which the hold ends. It is core.Never on a node that archives.
	until core.Time
	// ballot is the ballot in which this node's own archiver has set the hold. A master announces
	// the hold only in that ballot, because a position from an earlier one may be outdated.
	ballot     core.Ballot
	announceAt core.Time
}

// archiveID returns the ID of the cluster's archive, or zero if none has been recorded.
func (r *Replica) archiveID() core.Incarnation { return r.node.Setting().Archive }

// proposeArchiveID asks the cluster to record the ID of its archive. The request may be dropped, so
// the caller must repeat it until archiveID returns id.
func (r *Replica) proposeArchiveID(now core.Time, id core.Incarnation) {
	r.step(now, core.UseArchive{ID: id})
}

// holdWholeLog is called when a node that is configured to archive is opened. The node keeps its
// whole log until a master has announced how much of it is archived, and its holds never expire.
func (r *Replica) holdWholeLog() { r.hold = logHold{from: 1, until: core.Never} }

// holdLogFrom makes this node and, while it is the master, its peers keep the entries from instance
// i onward, within the limits of archiveNeedsFrom. It replaces the previous hold.
func (r *Replica) holdLogFrom(now core.Time, i core.Instance) {
	r.hold.from = i
	r.hold.until = core.Never
	if r.Leads() && r.hold.ballot != r.node.Ballot() {
		r.hold.ballot = r.node.Ballot()
		r.hold.announceAt = now
	}
}

// holdAnnouncementDue returns the time of the master's next LogHold, or core.Never.
func (r *Replica) holdAnnouncementDue() core.Time {
	if !r.Leads() || r.hold.ballot != r.node.Ballot() {
		return core.Never
	}
	return r.hold.announceAt
}

func (r *Replica) tickHold(now core.Time) {
	if now < r.holdAnnouncementDue() {
		return
	}
	r.hold.announceAt = now.Add(holdAnnouncementInterval)
	r.output.Send = append(r.output.Send, r.node.AddressLogKeepers(&core.LogHold{From: r.hold.from})...)
}

// onLogHold adopts the hold of a master. A delayed announcement is harmless: the entries before its
// position were archived when it was sent, and the next announcement replaces it.
func (r *Replica) onLogHold(now core.Time, m *core.LogHold) {
	if r.Leads() {
		return
	}
	r.hold.from = m.From
	r.hold.until = max(r.hold.until, now.Add(announcedHoldLasts))
}

// archiveNeedsFrom returns the first instance that the log keeps for the archive, or 0 if it keeps
// none. The hold yields as soon as space on the log's disk is short, which is before the node starts
// to reject updates, so that a failing destination never affects clients.
func (r *Replica) archiveNeedsFrom(now core.Time) core.Instance {
	if now >= r.hold.until || r.space.dropRetention || r.space.low || r.excessLogBytes() > 0 {
		return 0
	}
	return r.hold.from
}

// collapseBlockedByArchive returns an error if the hold is the only reason to keep a file that the
// collapse would remove. Entries that were applied after the request do not count.
func (r *Replica) collapseBlockedByArchive(now core.Time, c *collapse) error {
	from := r.archiveNeedsFrom(now)
	if from == 0 {
		return nil
	}
	others := min(r.nodesNeedFrom(now), c.through+1)
	kept := r.log.Collapsible(others, c.leave) - r.log.Collapsible(min(others, from), c.leave)
	if kept == 0 {
		return nil
	}
	return fmt.Errorf("%w: %d more log files are kept, because this node does not know instance %d to be in the backup destination. "+
		"Next: run arakoon status to see why archiving is behind, and collapse again when it has caught up", ErrNotArchived, kept, from)
}
