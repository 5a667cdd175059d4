package cluster

import (
	"fmt"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/sim/internal/archives"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// This file connects the nodes' archivers to the destination and to the checks archive-restores,
// archive-retains and archive-continues. It also holds the archive's part of the liveness check.

// archiveState is the part of Node that concerns continuous backup.
type archiveState struct {
	archiver            core.Archiver // of the latest process, or nil
	destinationRequests uint32        // requests to the destination so far
	// logReads holds this process's latest requests for entries to archive, by peer.
	logReads [config.MaxNodes]logRead
	// InstalledThrough is the highest instance that a snapshot has replaced on this machine.
	InstalledThrough core.Instance
}

type logRead struct {
	from       core.Instance
	unanswered int
	behind     bool // the peer has responded before it had learned that entry
}

// archiveCheckState is the part of Destination that the checks use.
type archiveCheckState struct {
	dice    *choice.Stream // selects the points to restore
	changed bool           // true if an object has been created or deleted since the last restore
	// writers lists the histories of the cluster whose masters have written to each archived history.
	writers []archiveWriter
}

type archiveWriter struct {
	history int
	truth   *Truth
}

func newDestination(w *World) *Destination {
	d := &Destination{w: w}
	d.Objects = archive.Memory{}
	d.Retention = archiveOptions(&w.Opts).Retention
	d.Now = func() core.WallTime { return core.WallTimeOf(w.TrueTime().Add(2 * maxWallSkew)) }
	d.dice = choice.NamedStream(w.Seed, "restores")
	d.References = func() (all []*oracle.Reference) {
		for _, t := range w.Truths {
			all = append(all, t.Reference)
		}
		return all
	}
	return d
}

// archiveOptions returns the options of the nodes' archivers, except for the destination. All periods
// scale with the lease period.
func archiveOptions(o *config.Options) archive.Options {
	tenths := func(n int) time.Duration { return o.Lease * time.Duration(n) / 10 }
	return archive.Options{Destination: "the simulated destination", Interval: tenths(o.Archive), Retention: tenths(o.ArchiveRetention),
		SegmentPeriod: o.Lease / 2, CheckPeriod: 3 * o.Lease, IdlePeriod: 3 * o.Lease, Timeout: 2 * o.Lease,
		SegmentBytes: o.ArchiveBytes, ChunkBytes: o.ArchiveBytes}
}

// newArchiver returns the archiver for a new process, or nil if the run has no destination.
func (n *Node) newArchiver() core.Archiver {
	n.archiver = nil
	n.logReads = [config.MaxNodes]logRead{}
	if n.W.Opts.Archive > 0 {
		deleted := map[string]bool{}
		opts := archiveOptions(&n.W.Opts)
		opts.Bucket = &bucket{n: n, kind: replica.JobArchive, deleted: deleted}
		opts.BulkBucket = &bucket{n: n, kind: replica.JobBackup, deleted: deleted}
		n.archiver = archive.NewArchiver(opts)
	}
	return n.archiver
}

func (d *Destination) create(n *Node, writer *Truth, name string, data []byte) error {
	if _, exists := d.Objects[name]; exists {
		return fmt.Errorf("%s: %w", name, archive.ErrExists)
	}
	w := d.w
	w.Line(trace.Disk, n.Id(), "creates %s in the destination", name)
	kind, history, _ := archives.ParseObjectName(name)
	if entry := (archiveWriter{history, writer}); !slices.Contains(d.writers, entry) {
		d.writers = append(d.writers, entry)
	}
	w.Report(d.Create(name, data))
	w.Coverage.hitIf(kind == "verified", MarkBackupVerified)
	w.Coverage.hitIf(kind == "histories" && history > 1, MarkNewArchiveHistory)
	d.changed = true
	if kind == "full" {
		d.checkCatalog()
	}
	return nil
}

func (d *Destination) delete(n *Node, name string) {
	w := d.w
	w.Line(trace.Disk, n.Id(), "deletes %s from the destination", name)
	w.Report(d.Delete(name))
	w.Coverage.Hit(MarkArchiveExpired)
	d.changed = true
	d.checkCatalog() // a crash may follow any deletion
}

func (d *Destination) checkCatalog() *archive.Catalog {
	if d.w.Failure != nil {
		return nil
	}
	c, found := d.CheckCatalog()
	d.w.Report(found)
	return c
}

// restoreEvery is the average number of fault slots between two restores.
const restoreEvery = 8

// slot runs the periodic checks, and may start outages and request a full backup.
func (d *Destination) slot(slot uint32) {
	w := d.w
	if w.Opts.Archive == 0 {
		return
	}
	if d.changed && d.dice.Below(restoreEvery) == 0 {
		d.restoreOne()
	}
	if !w.Healed {
		d.drawOutages(slot)
		d.drawBackup(slot)
	}
}

// restoreOne restores a random point that the catalog advertises.
func (d *Destination) restoreOne() {
	d.changed = false
	c := d.checkCatalog()
	if c == nil || len(c.Ranges()) == 0 {
		return
	}
	r := choice.Pick(d.dice, c.Ranges()...)
	d.restore(c, r, choice.Pick(d.dice, r.From.Instance, r.To.Instance, d.within(r), d.within(r)), d.dice.Below(2) == 0)
}

// restoreAll restores the first point of every advertised range, a random one, and the latest point.
func (d *Destination) restoreAll() {
	c := d.checkCatalog()
	if c == nil || len(c.Ranges()) == 0 {
		return
	}
	ranges := c.Ranges()
	for _, r := range ranges {
		d.restore(c, r, r.From.Instance, false)
		d.restore(c, r, d.within(r), true)
	}
	last := ranges[len(ranges)-1]
	d.w.Report(d.CheckRestore(c, archive.Target{}, last.History, last.To.Instance))
}

func (d *Destination) within(r archive.Range) core.Instance {
	return r.From.Instance + core.Instance(d.dice.Below(int(r.To.Instance-r.From.Instance)+1))
}

// foundEvery is the average number of restores of which one founds a cluster.
const foundEvery = 3

func (d *Destination) restore(c *archive.Catalog, r archive.Range, i core.Instance, byTime bool) {
	target, want := d.TargetAt(r, i, byTime)
	if d.dice.Below(foundEvery) == 0 {
		d.w.Report(d.CheckFounding(c, target, r.History, want, d.dice.Fill))
	} else {
		d.w.Report(d.CheckRestore(c, target, r.History, want))
	}
	d.w.Coverage.Hit(MarkRestored)
}

// drawBackup may ask the master for a full backup. If the request succeeds, the archive must hold a
// verified backup with every update that was acknowledged before it.
func (d *Destination) drawBackup(slot uint32) {
	w := d.w
	c := w.Choose(choice.Identity{N: slot}, choice.DecideBackupRequest, choice.Odds{PPM: w.Opts.Rates[config.FaultBackupRequest], Outcomes: 1})
	if c == 0 || w.Truth.Leases.Holder == core.NoSeat {
		return
	}
	w.Counts[config.FaultBackupRequest]++
	truth := w.Truth
	acknowledged := truth.Serving.Acknowledged
	backUp := func(r *replica.Replica, _ core.Time, tag any) { r.BackUp(tag) }
	w.SendAdmin(w.Nodes[truth.Leases.Holder], backUp, func(r *Request) {
		if r.Outcome == Success && truth == w.Truth && !d.HasVerifiedBackup(acknowledged) {
			w.Fail("archive-restores", "n%d reported a full backup, but no verified backup includes instance %d", r.Node, acknowledged)
		}
	})
}

// checkArchiveStatus checks the ranges that the node advertises, if the inputs may have changed them.
func (n *Node) checkArchiveStatus(now core.Time, inputs []Input) {
	changes := func(in Input) bool { return in.Kind == inFinish && in.job.Job.Kind.UsesDestination() }
	if n.archiver != nil && n.W.Failure == nil && slices.ContainsFunc(inputs, changes) {
		n.W.Report(n.W.Destination.CheckStatus(n.Seat, n.archiver.Status(now).Ranges))
	}
}

// noteLogRead records a message with which the node asks for entries to archive, or responds.
func (n *Node) noteLogRead(env *core.Envelope) {
	switch m := env.Msg.(type) {
	case *core.LogRead:
		read := &n.logReads[env.To]
		if read.from != m.From {
			*read = logRead{from: m.From}
		}
		read.unanswered++
	case *core.LogReadReply:
		read := &n.W.Nodes[env.To].logReads[n.Seat]
		read.behind = read.behind || env.History.Commit < read.from
		n.W.Coverage.hitIf(len(m.Entries) > 0, MarkArchivedFromPeer)
	default:
	}
}

// checkNewHistory checks a master that is about to write the named object, if that starts a history.
// There is nothing to check if the previous history cannot be continued at all.
func (n *Node) checkNewHistory(name string) *oracle.Violation {
	d := n.W.Destination
	kind, number, _ := archives.ParseObjectName(name)
	previous := d.Newest()
	if kind != "histories" || previous == nil || previous.Number != number-1 || len(previous.Restorable()) == 0 {
		return nil
	}
	if slices.ContainsFunc(d.writers, func(a archiveWriter) bool { return a.history == previous.Number && a.truth != n.Truth }) {
		return nil
	}
	var keepers []archives.LogKeeper
	for _, peer := range n.W.nodesIn(n.Truth.Ghost.Configuration(n.position() + 1).Seats) {
		read := n.logReads[peer.Seat]
		lostData := peer.Damaged || peer.DiskChanges > 0 || peer.fills > 0 || peer.InstalledThrough >= previous.End
		behind := peer.Truth != n.Truth || peer.position() <= previous.End || read.behind
		keepers = append(keepers, archives.LogKeeper{Seat: peer.Seat, MayLack: lostData || behind, Unanswered: read.unanswered})
	}
	return archives.CheckGap(n.Seat, previous, keepers)
}

// archiveCatchUp holds the state of the archive's part of the liveness check.
type archiveCatchUp struct {
	since    int64         // simulated time at which the cluster had recovered
	deadline int64         // 0 until the cluster has recovered
	through  core.Instance // instance that the archive must reach
	awaited  bool          // the archive had not caught up at the last probe
	at       int64         // simulated time at which it did, or 0
}

// archiveBound is the number of lease periods in which the archive must catch up, in addition to the
// time for reading the entries and for giving up on a node that is down.
const archiveBound = 20

// awaitsArchive is called once the cluster has recovered. It ends the outages of the destination, and
// reports whether the archive has yet to catch up.
func (l *Liveness) awaitsArchive() bool {
	w := l.W
	d := w.Destination
	c := &l.archive
	if w.Opts.Archive == 0 || c.deadline != 0 && !c.awaited {
		return false
	}
	if c.deadline == 0 {
		for len(d.outages) > 0 {
			d.endOutage(d.outages[0])
		}
		c.since = w.Now
		c.through = w.Truth.Serving.Acknowledged
		c.deadline = max(w.Now, d.lateUntil) + archiveBound*w.longestDiskTimeout() + int64(c.through)*int64(w.Opts.Lease)/20
	}
	lacks, required := l.archiveLacks()
	if required && lacks == "" && c.at == 0 {
		w.traceCluster(trace.World, -1, "the archive has caught up")
		c.at = w.Now
	}
	if lacks != "" && w.Now > c.deadline {
		w.failAndEnd("liveness", "the archive did not catch up with instance %d: %s", c.through, lacks)
	}
	c.awaited = lacks != "" || w.Now < c.since+adminBound && slices.ContainsFunc(l.present(), (*Node).hasAdminRequest)
	return c.awaited
}

// adminBound is the time for which an admin request may wait for the archive. A collapse gives up after
// 15 seconds.
const adminBound = int64(20 * time.Second)

func (n *Node) hasAdminRequest() bool { return n.CheckAdminAnswered() != nil }

// archiveLacks describes why the archive has not caught up, or returns "". It does not have to if the
// master is permanently faulty.
func (l *Liveness) archiveLacks() (lacks string, required bool) {
	w := l.W
	d := w.Destination
	if w.Truth.Leases.Holder == core.NoSeat {
		return "there is no master", true
	}
	master := w.Nodes[w.Truth.Leases.Holder]
	s := master.Replica.Status(master.ClockFn())
	if !master.present() {
		return "", false
	}
	h := d.Newest()
	ranges := s.Archive.Ranges
	switch {
	case h == nil || !h.AgreesWith(w.Truth.Reference):
		lacks = "the current history is not the cluster's"
	case !h.HasVerifiedBackup(0):
		lacks = "the current history has no verified backup"
	case len(ranges) == 0 || ranges[len(ranges)-1].History != h.Number || ranges[len(ranges)-1].To.Instance < l.archive.through:
		lacks = "the master does not advertise it"
	case slices.ContainsFunc(ranges, func(r core.ArchiveRange) bool { return !d.Holds(r) }):
		lacks = "the master still advertises expired points"
	case s.Archive.State != core.ArchiveRunning || s.Archive.Problem != "" || w.Now <= d.lateUntil:
		lacks = "the master reports a problem"
	default:
		return "", true
	}
	return fmt.Sprintf("%s; n%d reports %+v", lacks, master.Seat, s.Archive), true
}

// archiveNeedsFrom returns the first instance that an idle node may still keep for the archive.
func (l *Liveness) archiveNeedsFrom() core.Instance {
	w := l.W
	if w.Opts.Archive == 0 {
		return ^core.Instance(0)
	}
	c := &l.archive
	announced := c.at != 0 && w.Now > c.at+2*cleanupDelay
	if !announced || w.excludedCount() > 0 {
		return 0
	}
	return c.through
}

// archiveMessages returns the number of messages that continuous backup may add within took nanoseconds
// on an idle cluster that has chosen the given number of entries. The master announces its hold once per
// second, and each of its timestamps takes two rounds of messages.
func (w *World) archiveMessages(took int64, entries core.Instance) uint64 {
	if w.Opts.Archive == 0 {
		return 0
	}
	return (2 + uint64(took/int64(time.Second)) + 4*uint64(entries)) * uint64(len(w.Nodes)-1)
}

// hangAtShutdown may make the destination hang during the final shutdown, which must not wait for it.
func (d *Destination) hangAtShutdown() {
	if d.w.Opts.Archive > 0 && d.w.Opts.Rates[config.FaultDestinationHang] > 0 {
		d.beginOutage(config.FaultDestinationHang, d.w.Seats())
	}
}
