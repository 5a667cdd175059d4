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
type fed struct {
	Asked core.Instance // what it was asked for last
	heard int64         // when; 0: never
	read  core.Time     // the node's clock then, which stands still while it is suspended
	late  bool          // the process was stopped then, and takes it in when it goes on
	gave  int64         // when it answered that with entries; 0: it has not
	least core.Instance // that it was asked for since it was last left in peace for as long as that counts
}

// Feeds takes in that a node sends chosen entries to a peer: what it sends last holds the log. A
// question that came twice may be answered before a later one.
func (n *Node) Feeds(to core.Seat, m *core.Entries) {
	f := &n.Fed[to]
	switch {
	case len(m.Entries) == 0:
	case m.Entries[0].Instance == f.Asked:
		f.gave = n.W.Now
	default:
		f.gave = 0
	}
}

// Asked takes in that a peer asks a node for chosen entries.
func (n *Node) Asked(from core.Seat, m *core.Fetch) {
	f := &n.Fed[from]
	least := m.From
	if n.mayHold(f) {
		least = min(least, f.least) // what it asks for now may be answered with nothing
	}
	n.wasFed[from] = *f
	*f = fed{Asked: m.From, heard: n.W.Now, read: n.Clk.At(n.W.Now), late: n.Paused > n.W.Now, least: least}
}

// hearsLate takes in that a process goes on: what peers asked for meanwhile, it learns only now.
func (n *Node) hearsLate() {
	for seat := range n.Fed {
		if f := &n.Fed[seat]; f.late {
			f.read = n.Clk.At(n.W.Now)
			f.late = false
		}
	}
}

// OffersSnapshot takes in that a node has a peer take a snapshot: nothing of what that asked for
// is to be kept for it.
func (n *Node) OffersSnapshot(to core.Seat) {
	n.Fed[to] = n.wasFed[to]
	n.Fed[to].Asked, n.Fed[to].gave = 0, 0 // what still comes answers an earlier question
}

// FeedsNobody forgets what peers asked for.
func (n *Node) FeedsNobody() {
	n.Fed = [config.MaxNodes]fed{}
	n.wasFed = [config.MaxNodes]fed{}
}

// mayHold reports whether a peer held the log when the node last had to look at it, or
// later.
func (n *Node) mayHold(f *fed) bool {
	return f.heard > 0 && int64(n.Clk.At(n.W.Now).Sub(f.read)) < n.feedHold()*n.W.slowest()/choice.Million+tidiedAfter
}

// feedHold returns for how long a peer holds the log, in ns of true time; with clocks
// that err, a little less or more.
func (n *Node) feedHold() int64 {
	if n.W.Opts.Hold == 0 {
		return int64(time.Minute)
	}
	return int64(n.W.Opts.Lease) * int64(n.W.Opts.Hold) / 10
}

// Removes judges that a node removes a segment of its log, in a job that was given out at
// a true time: what it was asked for since then comes too late.
func (n *Node) Removes(segment uint64, given int64) *oracle.Violation {
	if !n.Up || n.Replica == nil || n.Hurt {
		return nil // a start clears up what the last one left
	}
	if n.NoRoom > 0 && given < n.NoRoom+tidiedAfter {
		return nil // peers keep no log for which updates are refused
	}
	hold := n.feedHold()
	if slices.ContainsFunc(n.Waiting, func(r *Request) bool { return r.collapses }) {
		hold = min(hold, int64(n.Period()/2)) // an operator doesn't wait for a peer that has stopped asking
	}
	hold = hold * choice.Million / n.W.slowest()
	for seat := range n.Fed {
		f := &n.Fed[seat]
		if f.gave > 0 && f.gave < given && n.W.Now-f.heard < hold && n.Ledger.HasAt(segment, f.Asked) && !n.Ledger.HasAbove(segment, f.Asked) {
			return oracle.Violated("bounded-resources", "n%d removed segment %d of its log, which n%d still needs: it is being sent the instances from %d on", n.Seat, segment, seat, f.Asked)
		}
	}
	return nil
}

// looksAfter notes that a job may have changed what there is to do: it made a checkpoint,
// put a snapshot in place, or removed something.
func (n *Node) looksAfter(kind replica.JobKind) {
	removed := n.Disk.Counters().Removed
	if kind == replica.JobCheckpoint || kind == replica.JobImport || removed != n.removed {
		n.worked = n.W.Now
		n.removed = removed
	}
}

// exports notes whether a peer's snapshot holds the log: what is behind it can go only
// when that is over.
func (n *Node) exports() {
	if n.Up && n.Replica != nil && n.Replica.Status(n.Clk.At(n.W.Now)).Exports > 0 {
		n.worked = n.W.Now
	}
}

// The log is looked at once a second at least: when nothing has changed for a little
// longer, all is done.
const tidiedAfter = int64(1500 * time.Millisecond)

// Retains judges the segments of a node that is at rest.
func (n *Node) Retains() *oracle.Violation {
	if !n.Up || n.Hurt || n.Astray || n.W.Now-n.worked < tidiedAfter || !n.rewritten() {
		return nil
	}
	if e := n.Replica.Status(n.Clk.At(n.W.Now)).UpkeepError; e != "" && !strings.Contains(e, disk.ErrFull.Error()) {
		return nil // after a failed sync this process removes nothing more, and says so; a full disk it tries again
	}
	keep := n.Cover() + 1
	for seat := range n.Fed {
		if f := &n.Fed[seat]; n.mayHold(f) {
			keep = min(keep, f.least)
		}
	}
	segments := n.Segments()
	if len(segments) < 2 || segments[0].Top >= keep {
		return nil
	}
	if n.W.Now-segments[1].began < tidiedAfter { // until then the oldest was the newest as well, which stays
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
func (n *Node) Changes() {
	if !n.Up || n.Machine == nil || !n.Machine.Dirty() {
		n.unfrozen = 0
	} else if n.unfrozen == 0 {
		n.unfrozen = n.W.Now
	}
}

// Freezes judges a node at the end of its rest: changes wait for a checkpoint no longer than the
// configuration file says, with one try that came to nothing.
func (n *Node) Freezes() *oracle.Violation {
	most := 3 * int64(n.W.Opts.Period) * int64(n.W.Opts.Lease) / 10
	if most == 0 || n.unfrozen == 0 || n.W.Now-n.unfrozen < most {
		return nil
	}
	return oracle.Violated("bounded-resources", "n%d is at rest and has changes that no checkpoint will have, though they may wait for %d tenths of a lease period", n.Seat, n.W.Opts.Period)
}

// rewritten reports whether this process has made a checkpoint: the one that it found
// lets nothing go.
func (n *Node) rewritten() bool {
	newest, _ := n.Machine.Checkpoints()
	return newest != n.found
}

// segmentSize is what a segment durably holds.
type segmentSize struct {
	Number  uint64
	Top     core.Instance
	entries int
	began   int64
}

// Segments returns those that a node has files of, from the oldest on.
func (n *Node) Segments() []segmentSize {
	names, err := n.Disk.List(LogDir)
	if err != nil {
		return nil
	}
	var all []segmentSize
	for _, name := range names {
		number, _, ok := SegmentOf(LogDir + "/" + name)
		if !ok || slices.ContainsFunc(all, func(s segmentSize) bool { return s.Number == number }) {
			continue
		}
		s := segmentSize{Number: number}
		if held := n.Ledger.Places[number]; held != nil {
			s.began = held.Began
			for k := range held.List {
				s.Top = max(s.Top, held.List[k].Top())
				s.entries += len(held.List[k].Entries)
			}
		}
		all = append(all, s)
	}
	slices.SortFunc(all, func(a, b segmentSize) int { return int(a.Number) - int(b.Number) })
	return all
}
