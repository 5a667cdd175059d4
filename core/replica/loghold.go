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
	activityBase
	from core.Instance // first instance that is not known to be archived, or 0 if there is no hold
	// until is the time at which the hold ends. It is core.Never on a node that archives.
	until core.Time
	// ballot is the ballot in which this node's own archiver has set the hold. A master announces
	// the hold only in that ballot, because a position from an earlier one may be outdated.
	ballot     core.Ballot
	announceAt core.Time
}

func (h *logHold) init(core.Time) {
	if h.r.cfg.Archiver != nil {
		h.keepWholeLog()
	}
}

// keepWholeLog makes a node that is configured to archive keep its whole log until a master has
// announced how much of it is archived. The holds of such a node never expire.
func (h *logHold) keepWholeLog() {
	h.from = 1
	h.until = core.Never
}

func (h *logHold) describe(now core.Time, s *Status) { s.LogHeldFrom = h.neededFrom(now) }

// keepFrom makes this node and, while it is the master, its peers keep the entries from instance
// i onward, within the limits of neededFrom. It replaces the previous hold.
func (h *logHold) keepFrom(now core.Time, i core.Instance) {
	h.from = i
	h.until = core.Never
	if h.r.Leads() && h.ballot != h.r.node.Ballot() {
		h.ballot = h.r.node.Ballot()
		h.announceAt = now
	}
}

// due returns the time of the master's next LogHold, or core.Never.
func (h *logHold) due(core.Time) core.Time {
	if !h.r.Leads() || h.ballot != h.r.node.Ballot() {
		return core.Never
	}
	return h.announceAt
}

func (h *logHold) tick(now core.Time) {
	if now < h.due(now) {
		return
	}
	assert(h.until == core.Never, "only a node that archives announces a hold")
	h.announceAt = now.Add(holdAnnouncementInterval)
	h.r.output.Send = append(h.r.output.Send, h.r.node.AddressLogKeepers(&core.LogHold{From: h.from})...)
}

// onLogHold adopts the hold of a master. A delayed announcement is harmless: the entries before its
// position were archived when it was sent, and the next announcement replaces it.
func (h *logHold) onLogHold(now core.Time, m *core.LogHold) {
	if h.r.Leads() {
		return
	}
	h.from = m.From
	h.until = max(h.until, now.Add(announcedHoldLasts))
}

// neededFrom returns the first instance that the log keeps for the archive, or 0 if it keeps
// none. The hold yields as soon as space on the log's disk is short, which is before the node starts
// to reject updates, so that a failing destination never affects clients.
func (h *logHold) neededFrom(now core.Time) core.Instance {
	if now >= h.until || h.r.space.dropRetention || h.r.space.low || h.r.maintenance.excessLogBytes() > 0 {
		return 0
	}
	return h.from
}

// blocksCollapse returns an error if the hold is the only reason to keep a file that the
// collapse would remove. Entries that were applied after the request do not count.
func (h *logHold) blocksCollapse(now core.Time, c *collapse) error {
	from := h.neededFrom(now)
	if from == 0 {
		return nil
	}
	others := min(h.r.maintenance.nodesNeedFrom(now), c.through+1)
	kept := h.r.log.Collapsible(others, c.leave) - h.r.log.Collapsible(min(others, from), c.leave)
	if kept == 0 {
		return nil
	}
	return fmt.Errorf("%w: %d more log files are kept, because this node does not know instance %d to be in the "+
		"backup destination",
		ErrNotArchived, kept, from)
}
