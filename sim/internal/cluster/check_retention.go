package cluster

import (
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// Check bounded-resources, the half about the log's length: what a node removes, no peer needs that it
// is feeding; and at rest it keeps no segment that neither a restart, nor a peer, nor the
// retention of its configuration file wants.

// fed is what a process knows to be needed by one peer.
type peerFetch struct {
	From          core.Instance // what it was asked for last
	receivedAt    int64         // when; 0: never
	receivedClock core.Time     // the node's clock then, which stands still while it is suspended
	whilePaused   bool          // the process was stopped then, and takes it in when it goes on
	servedAt      int64         // when it answered that with entries; 0: it has not
	lowest        core.Instance // that it was asked for since it was last left in peace for as long as that counts
}

// Feeds takes in that a node sends chosen entries to a peer: what it sends last holds the log. A
// question that came twice may be answered before a later one.
func (n *Node) RecordEntriesSent(to core.Seat, m *core.Entries) {
	f := &n.Fetches[to]
	switch {
	case len(m.Entries) == 0:
	case m.Entries[0].Instance == f.From:
		f.servedAt = n.W.Now
	default:
		f.servedAt = 0
	}
}

// Asked takes in that a peer asks a node for chosen entries.
func (n *Node) RecordFetch(from core.Seat, m *core.Fetch) {
	f := &n.Fetches[from]
	least := m.From
	if n.mayPinLog(f) {
		least = min(least, f.lowest) // what it asks for now may be answered with nothing
	}
	n.prevFetches[from] = *f
	*f = peerFetch{From: m.From, receivedAt: n.W.Now, receivedClock: n.Clk.At(n.W.Now), whilePaused: n.PausedUntil > n.W.Now, lowest: least}
}

// restampFetches takes in that a process goes on: what peers asked for meanwhile, it learns only now.
func (n *Node) restampFetches() {
	for seat := range n.Fetches {
		if f := &n.Fetches[seat]; f.whilePaused {
			f.receivedClock = n.Clk.At(n.W.Now)
			f.whilePaused = false
		}
	}
}

// RecordSnapshotOffer takes in that a node has a peer take a snapshot: nothing of what that asked for
// is to be kept for it.
func (n *Node) RecordSnapshotOffer(to core.Seat) {
	n.Fetches[to] = n.prevFetches[to]
	n.Fetches[to].From, n.Fetches[to].servedAt = 0, 0 // what still comes answers an earlier question
}

// ResetFetches forgets what peers asked for.
func (n *Node) ResetFetches() {
	n.Fetches = [config.MaxNodes]peerFetch{}
	n.prevFetches = [config.MaxNodes]peerFetch{}
}

// mayPinLog reports whether a peer held the log when the node last had to look at it, or
// later.
func (n *Node) mayPinLog(f *peerFetch) bool {
	return f.receivedAt > 0 && int64(n.Clk.At(n.W.Now).Sub(f.receivedClock)) < n.pinDuration()*n.W.slowestClockPPM()/choice.Million+cleanupDelay
}

// pinDuration returns for how long a peer holds the log, in ns of true time; with clocks
// that err, a little less or more.
func (n *Node) pinDuration() int64 {
	if n.W.Opts.Hold == 0 {
		return int64(time.Minute)
	}
	return int64(n.W.Opts.Lease) * int64(n.W.Opts.Hold) / 10
}

// Removes judges that a node removes a segment of its log, in a job that was given out at
// a true time: what it was asked for since then comes too late.
func (n *Node) CheckSegmentRemoval(segment uint64, given int64) *oracle.Violation {
	if !n.Up || n.Replica == nil || n.Damaged {
		return nil // a start clears up what the last one left
	}
	if n.FullUntil > 0 && given < n.FullUntil+cleanupDelay {
		return nil // peers keep no log for which updates are refused
	}
	hold := n.pinDuration()
	if slices.ContainsFunc(n.Waiting, func(r *Request) bool { return r.collapses }) {
		hold = min(hold, int64(n.Period()/2)) // an operator doesn't wait for a peer that has stopped asking
	}
	hold = hold * choice.Million / n.W.slowestClockPPM()
	for seat := range n.Fetches {
		f := &n.Fetches[seat]
		if f.servedAt > 0 && f.servedAt < given && n.W.Now-f.receivedAt < hold && n.Ledger.HasAt(segment, f.From) && !n.Ledger.HasAbove(segment, f.From) {
			return oracle.Violated("bounded-resources", "n%d removed segment %d of its log, which n%d still needs: it is being sent the instances from %d on", n.Seat, segment, seat, f.From)
		}
	}
	return nil
}

// recordRetentionChange notes that a job may have changed what there is to do: it made a checkpoint,
// put a snapshot in place, or removed something.
func (n *Node) recordRetentionChange(kind replica.JobKind) {
	removed := n.Disk.Counters().Removed
	if kind == replica.JobCheckpoint || kind == replica.JobImport || removed != n.removed {
		n.retentionChangedAt = n.W.Now
		n.removed = removed
	}
}

// exports notes whether a peer's snapshot holds the log: what is behind it can go only
// when that is over.
func (n *Node) recordExports() {
	if n.Up && n.Replica != nil && n.Replica.Status(n.Clk.At(n.W.Now)).Exports > 0 {
		n.retentionChangedAt = n.W.Now
	}
}

// The log is looked at once a second at least: when nothing has changed for a little
// longer, all is done.
const cleanupDelay = int64(1500 * time.Millisecond)

// Retains judges the segments of a node that is at rest.
func (n *Node) CheckRetention() *oracle.Violation {
	if !n.Up || n.Damaged || n.Diverged || n.W.Now-n.retentionChangedAt < cleanupDelay || !n.hasCheckpointed() {
		return nil
	}
	if e := n.Replica.Status(n.Clk.At(n.W.Now)).UpkeepError; e != "" && !strings.Contains(e, disk.ErrFull.Error()) {
		return nil // after a failed sync this process removes nothing more, and says so; a full disk it tries again
	}
	keep := n.CheckpointCover() + 1
	for seat := range n.Fetches {
		if f := &n.Fetches[seat]; n.mayPinLog(f) {
			keep = min(keep, f.lowest)
		}
	}
	segments := n.Segments()
	if len(segments) < 2 || segments[0].Top >= keep {
		return nil
	}
	if n.W.Now-segments[1].began < cleanupDelay { // until then the oldest was the newest as well, which stays
		return nil
	}
	spare := 0 // entries that would still be there, below what is needed
	for _, s := range segments[1:] {
		if s.Top < keep {
			spare += s.entries
		}
	}
	if spare >= n.W.Opts.Retain {
		return oracle.Violated("bounded-resources", "n%d is at rest and keeps segment %d of its log, which ends at instance %d: from %d on it is needed, and %d entries are to stay, of %d behind it",
			n.Seat, segments[0].Number, segments[0].Top, keep, n.W.Opts.Retain, spare)
	}
	return nil
}

// Changes notes since when a node at rest has changes that no freeze point has. A new master may
// bring up one that was chosen long ago.
func (n *Node) RecordDirty() {
	if !n.Up || n.Machine == nil || !n.Machine.Dirty() {
		n.dirtySince = 0
	} else if n.dirtySince == 0 {
		n.dirtySince = n.W.Now
	}
}

// Freezes judges a node at the end of its rest: changes wait for a checkpoint no longer than the
// configuration file says, with one try that came to nothing.
func (n *Node) CheckCheckpointDelay() *oracle.Violation {
	most := 3 * int64(n.W.Opts.Period) * int64(n.W.Opts.Lease) / 10
	if most == 0 || n.dirtySince == 0 || n.W.Now-n.dirtySince < most {
		return nil
	}
	return oracle.Violated("bounded-resources", "n%d is at rest and has changes that no checkpoint will have, though they may wait for %d tenths of a lease period", n.Seat, n.W.Opts.Period)
}

// rewritten reports whether this process has made a checkpoint: the one that it found
// lets nothing go.
func (n *Node) hasCheckpointed() bool {
	newest, _ := n.Machine.Checkpoints()
	return newest != n.openedCheckpoint
}

// segmentInfo is what a segment durably holds.
type segmentInfo struct {
	Number  uint64
	Top     core.Instance
	entries int
	began   int64
}

// Segments returns those that a node has files of, from the oldest on.
func (n *Node) Segments() []segmentInfo {
	names, err := n.Disk.List(LogDir)
	if err != nil {
		return nil
	}
	var all []segmentInfo
	for _, name := range names {
		number, _, ok := SegmentOf(LogDir + "/" + name)
		if !ok || slices.ContainsFunc(all, func(s segmentInfo) bool { return s.Number == number }) {
			continue
		}
		s := segmentInfo{Number: number}
		if held := n.Ledger.Extents[number]; held != nil {
			s.began = held.Began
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
