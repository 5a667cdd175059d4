package check

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file connects the checks archive-restores, archive-retains and archive-continues to the nodes.
// archive_objects.go and archive_restore.go check the objects themselves.

// archiverState is the state of the check archive-continues for one node.
type archiverState struct {
	// logReads holds the current process's latest requests for entries to archive, by peer.
	logReads [config.MaxNodes]logRead
	// installedThrough is the highest instance that a snapshot has replaced on this machine.
	installedThrough core.Instance
}

type logRead struct {
	from       core.Instance
	unanswered int
	behind     bool // the peer has responded before it had learned that entry
}

// archiveChecker checks the backup destination as a whole.
type archiveChecker struct {
	archiveRecord
	w       *cluster.World
	random  *choice.Stream // selects the points to restore
	changed bool           // true if an object has been created or deleted since the last restore
	// writers lists the branches of the cluster whose masters have written to each archived timeline.
	writers []archiveWriter
}

type archiveWriter struct {
	timeline int
	truth    *cluster.Truth
}

func newArchiveChecker(w *cluster.World) *archiveChecker {
	a := &archiveChecker{w: w, random: choice.NamedStream(w.Seed, "restores")}
	a.Objects = archive.Memory{}
	a.Exceptions = w.Exceptions
	a.Retention = cluster.ArchiveOptions(&w.Opts).Retention
	a.Now = func() core.WallTime { return core.WallTimeOf(w.TrueTime().Add(2 * cluster.MaxWallSkew)) }
	a.References = func() (all []*oracle.Reference) {
		for _, t := range w.Truths {
			all = append(all, t.Reference)
		}
		return all
	}
	return a
}

func (a *archiveChecker) created(writer *cluster.Truth, name string, data []byte) {
	w := a.w
	kind, timeline, _ := parseObjectName(name)
	if entry := (archiveWriter{timeline, writer}); !slices.Contains(a.writers, entry) {
		a.writers = append(a.writers, entry)
	}
	w.Report(a.Create(name, data))
	w.Coverage.HitIf(kind == "verified", cluster.MarkBackupVerified)
	w.Coverage.HitIf(kind == "histories" && timeline > 1, cluster.MarkNewArchiveTimeline)
	a.changed = true
	if kind == "full" {
		a.checkCatalog()
	}
}

func (a *archiveChecker) deleted(name string) {
	a.w.Report(a.Delete(name))
	a.changed = true
	a.checkCatalog() // a crash may follow any deletion
}

func (a *archiveChecker) checkCatalog() *archive.Catalog {
	if a.w.Failure != nil {
		return nil
	}
	c, found := a.CheckCatalog()
	a.w.Report(found)
	return c
}

// restoreEvery is the average number of fault slots between two restores.
const restoreEvery = 8

// maybeRestore occasionally restores a point, if the archive has changed since the last restore.
func (a *archiveChecker) maybeRestore() {
	if a.changed && a.random.Below(restoreEvery) == 0 {
		a.restoreOne()
	}
}

// restoreOne restores a random point that the catalog advertises.
func (a *archiveChecker) restoreOne() {
	a.changed = false
	c := a.checkCatalog()
	if c == nil || len(c.Ranges()) == 0 {
		return
	}
	r := choice.Pick(a.random, c.Ranges()...)
	a.restore(c, r, choice.Pick(a.random, r.From.Instance, r.To.Instance, a.within(r), a.within(r)), a.random.Below(2) == 0)
}

// restoreAll restores the first point of every advertised range, a random one, and the latest point.
func (a *archiveChecker) restoreAll() {
	c := a.checkCatalog()
	if c == nil || len(c.Ranges()) == 0 {
		return
	}
	ranges := c.Ranges()
	for _, r := range ranges {
		a.restore(c, r, r.From.Instance, false)
		a.restore(c, r, a.within(r), true)
	}
	last := ranges[len(ranges)-1]
	a.w.Report(a.CheckRestore(c, archive.Target{}, last.Timeline, last.To.Instance))
}

func (a *archiveChecker) within(r archive.Range) core.Instance {
	return r.From.Instance + core.Instance(a.random.Below(int(r.To.Instance-r.From.Instance)+1))
}

// foundEvery is the average number of restores of which one founds a cluster.
const foundEvery = 3

func (a *archiveChecker) restore(c *archive.Catalog, r archive.Range, i core.Instance, byTime bool) {
	target, want := a.TargetAt(r, i, byTime)
	if a.random.Below(foundEvery) == 0 {
		a.w.Report(a.CheckFounding(c, target, r.Timeline, want, a.random.Fill))
	} else {
		a.w.Report(a.CheckRestore(c, target, r.Timeline, want))
	}
	a.w.Coverage.Hit(cluster.MarkRestored)
}

// checkBackup checks a full backup that a node has reported complete. The archive must hold a
// verified backup with every update that was acknowledged before the request.
func (a *archiveChecker) checkBackup(seat core.Seat, acknowledged core.Instance) {
	if !a.HasVerifiedBackup(acknowledged) && (acknowledged > a.damagedThrough || !a.excusesDamage()) {
		a.w.Fail("archive-restores", "n%d reported a full backup, but no verified backup includes instance %d",
			seat, acknowledged)
	}
}

// checkArchiveStatus checks the ranges that the node advertises, if the inputs may have changed them.
func (n *node) checkArchiveStatus(now core.Time, inputs []cluster.Input) {
	changes := func(in cluster.Input) bool { return in.Kind == cluster.InFinish && in.Job.Job.Kind.UsesDestination() }
	if n.Archiver != nil && n.W.Failure == nil && slices.ContainsFunc(inputs, changes) {
		n.W.Report(n.checker.archive.CheckStatus(n.Seat, n.Archiver.Status(now).Ranges))
	}
}

// noteLogRead records a message with which the node asks for entries to archive, or responds.
func (n *node) noteLogRead(env *core.Envelope) {
	switch m := env.Msg.(type) {
	case *core.LogRead:
		read := &n.archiving.logReads[env.To]
		if read.from != m.From {
			*read = logRead{from: m.From}
		}
		read.unanswered++
	case *core.LogReadReply:
		read := &n.checker.nodes[env.To].archiving.logReads[n.Seat]
		read.behind = read.behind || env.Branch.Commit < read.from
		n.W.Coverage.HitIf(len(m.Entries) > 0, cluster.MarkArchivedFromPeer)
	default:
	}
}

// noteInterruptedInstall records a snapshot that the previous process installed just before it crashed, and so
// never reported.
func (n *node) noteInterruptedInstall() {
	if i, _ := n.Machine.Checkpoints(); n.Machine.Installed() && !n.Ledger.HeldChosen(i, n.Truth.Log) {
		n.archiving.installedThrough = max(n.archiving.installedThrough, i)
	}
}

// checkNewTimeline checks a master that is about to write the named object, if that starts a timeline.
// There is nothing to check if the previous timeline cannot be continued at all.
func (n *node) checkNewTimeline(name string) *oracle.Violation {
	a := n.checker.archive
	kind, number, _ := parseObjectName(name)
	previous := a.Newest()
	if kind != "histories" || previous == nil || previous.Number != number-1 || len(previous.Restorable()) == 0 {
		return nil
	}
	foreign := func(w archiveWriter) bool { return w.timeline == previous.Number && w.truth != n.Truth }
	if slices.ContainsFunc(a.writers, foreign) {
		return nil
	}
	var keepers []logKeeper
	for _, peer := range n.W.NodesIn(n.Truth.Log.Configuration(n.Position() + 1).Seats) {
		read := n.archiving.logReads[peer.Seat]
		installed := n.checker.node(peer).archiving.installedThrough >= previous.End
		behind := peer.Truth != n.Truth || peer.Position() <= previous.End || read.behind
		keepers = append(keepers, logKeeper{Seat: peer.Seat, MayLack: installed || behind, Unanswered: read.unanswered,
			LostData: n.W.Opts.Rare.Has(rare.HoldBytes) || peer.Corrupted || peer.DiskChanges > 0 || peer.Fills > 0})
	}
	return n.W.Unless(checkArchiveGap(n.Seat, previous, keepers, n.W.Exceptions), exception.DamagedArchive,
		a.damagedThrough > 0)
}
