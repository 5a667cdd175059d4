package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/recovery"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// This file simulates the loss of a majority, and an operator who runs "arakoon cluster recover".

// The fates of the disks of a lost majority.
const (
	oldDisksLost = iota
	// oldDisksReturn means that the machines start again after the recovery.
	oldDisksReturn
	// oldDisksKeepRunning means that the majority was only cut off, and goes on accepting updates.
	oldDisksKeepRunning
)

// beginLoss takes a majority away, and recovers the cluster from one of the other nodes. It may
// first cut off those nodes, so that they lack acknowledged updates.
func (d *Disaster) beginLoss() {
	w := d.w
	most := d.majority()
	candidates := w.NodesIn(w.Opts.Eligible(w.Voters()))
	survivor := candidates[0]
	if k := slices.IndexFunc(candidates, func(n *Node) bool { return !most.Has(n.Seat) }); k >= 0 {
		survivor = candidates[k]
	}
	most &^= survivor.Self()
	d.phase = disasterLooms
	cut := simnet.Around("lost", most, w.Seats())
	lag := d.span(PartLag)
	if lag > 0 {
		w.StartCut(cut)
	}
	d.after(lag, func() {
		w.EndCut(cut)
		// A node that the old cluster has removed cannot make its members obsolete.
		if survivor.mayLoseItsVote() || survivor.Ledger.Last == 0 || !d.intact() {
			d.phase = noDisaster
			return
		}
		d.phase = disasterStrikes
		d.lose(most, survivor)
	})
}

// mayLoseItsVote reports whether the node is not a voter, or a pending change of voters would remove it.
func (n *Node) mayLoseItsVote() bool {
	return slices.ContainsFunc(n.W.Budget.configurations(), func(c *oracle.Configuration) bool { return !c.Seats.Has(n.Seat) })
}

// lose takes the nodes in most away and schedules the recovery.
func (d *Disaster) lose(most core.SeatSet, survivor *Node) {
	w := d.w
	w.Counts[config.FaultLoseMost]++
	w.TookEffect(d.cause)
	fate := d.choose(PartReturn)
	replaced := d.choose(PartReplaced) != 0
	delay := d.span(PartDelay) / 2
	away := delay + d.span(PartAway)
	var images []Image
	for _, n := range w.NodesIn(most) {
		if n.IsRunning() && n.DiskHealthy() {
			images = append(images, n.TakeImage())
		}
		if fate != oldDisksKeepRunning {
			n.keepDown("its machine is lost")
		}
		if fate == oldDisksLost || fate == oldDisksReturn && replaced {
			n.ReplaceDisk()
		}
	}
	switch {
	case fate == oldDisksKeepRunning:
		w.CutFor(simnet.Around("lost", most, w.Seats()), away)
	case replaced:
		d.releaseInTurn(most)
	default:
		w.Later(away, func() { d.releaseInTurn(most) })
	}
	if fate == oldDisksReturn && replaced && len(images) > 0 {
		w.Later(away, func() { w.returnWhenSpare(images[0]) })
	}
	d.after(delay, func() { d.recoverWhenRunning(survivor, images) })
}

// releaseInTurn starts the lost machines, possibly one after the other, so that the cluster forms without some of them.
func (d *Disaster) releaseInTurn(most core.SeatSet) {
	w := d.w
	stagger := d.span(PartStagger)
	for k, n := range w.NodesIn(most) {
		if delay := int64(k) * stagger; delay == 0 {
			w.release(n.Self())
		} else {
			d.after(delay, func() { w.release(n.Self()) })
		}
	}
}

// returnWhenSpare puts the disk of a replaced cluster back into its machine, once the recovered
// cluster can do without that machine's new disk.
func (w *World) returnWhenSpare(old Image) {
	n := old.node
	if old.truth.firstCluster() != w.Truth.firstCluster() {
		return // the node would refuse to start, because its configuration file names a clone
	}
	if w.Disaster.phase != noDisaster || !w.Disaster.intact() || old.truth.SameCluster(w.Truth) || !w.Budget.MayLoseDisk(n) {
		w.Later(int64(w.Opts.Lease)/2, func() { w.returnWhenSpare(old) })
		return
	}
	n.keepDown("its old disk returns")
	n.Restore(old)
	w.release(n.Self())
	w.Disaster.beginAftermath()
}

// Restore puts an image in place of the disk of a stopped node, which then belongs to the branch
// of that image again.
func (n *Node) Restore(image Image) {
	n.ReplaceDisk()
	n.join(image.truth)
	n.InstallImage(image)
}

// recoverWhenRunning runs the recovery with random options. It waits for the survivor to run,
// because the ledger of a crashed process may lack writes that have reached the disk.
func (d *Disaster) recoverWhenRunning(survivor *Node, lost []Image) {
	w := d.w
	if !survivor.IsRunning() || !survivor.DiskHealthy() {
		d.after(int64(w.Opts.Lease)/4, func() { d.recoverWhenRunning(survivor, lost) })
		return
	}
	copies := lost
	for _, n := range w.Except(survivor) {
		if n.IsRunning() && n.DiskHealthy() && !slices.ContainsFunc(lost, func(i Image) bool { return i.node == n }) {
			copies = append([]Image{n.TakeImage()}, copies...)
		}
	}
	switch d.choose(PartCopies) {
	case 0:
		copies = nil
	case 1:
		copies = copies[:min(1, len(copies))]
	}
	w.Recover(survivor, Recovery{From: copies, SkipFromEnd: d.choose(PartSkip), CrashAt: d.choose(PartCrash),
		Alone: d.choose(PartWait) == 0, Clone: d.mayConvert() && d.choose(PartConvert) != 0})
	if w.Truth.Log.Forming() {
		d.disturbFounder(survivor)
	}
}

// Recovery holds the options of World.Recover.
type Recovery struct {
	From []Image // copies of the disks of other nodes
	// SkipFromEnd is the position of an instance to void, counting back from 1 for the last. It has
	// no effect if it is 0, or if that instance holds no updates or is covered by a checkpoint.
	SkipFromEnd int
	// CrashAt is the position, counting from 1, of the disk operation before which a power loss
	// interrupts the first attempt. It is 0 for no interruption.
	CrashAt int
	Alone   bool // the survivor does not wait for the former voters
	// Clone makes the new cluster independent of the old one, and empties all other nodes. That is the state after
	// a conversion from etcd, or after a restore on one node.
	Clone bool
}

// Recover stops a running node, recovers a new cluster from its files, and starts it again. The new
// cluster becomes World.Truth. Recover does nothing if the files hold no instance.
func (w *World) Recover(n *Node, r Recovery) {
	old := n.Truth
	own := n.TakeImage()
	sources := append([]Image{own}, r.From...)
	var ledgers []*oracle.Ledger
	sources = slices.DeleteFunc(sources, func(i Image) bool { return i.truth != old })
	for _, source := range sources {
		ledgers = append(ledgers, source.Ledger)
	}
	values := old.Log.Salvage(ledgers)
	if len(values) == 0 {
		return
	}
	opts := n.recoveryOptions(sources)
	opts.Alone = r.Alone
	opts.Clone = r.Clone
	if r.Clone {
		opts.Voters = w.configuredVoters()
	}
	plan, err := recovery.Examine(opts)
	if errors.Is(err, recovery.ErrConflict) && old.Log.HasStaleVotes() && len(sources) > 1 {
		r.From = nil // two logs hold different values in a ballot that was used twice
		w.Recover(n, r)
		return
	}
	if err == nil {
		if i := len(values) + 1 - r.SkipFromEnd; r.SkipFromEnd > 0 && i > int(plan.Base) && values[i-1].IsBatch() {
			opts.Skip = []recovery.Span{{From: core.Instance(i), Through: core.Instance(i)}}
			values[i-1] = core.Value{core.KindNoop}
		}
		plan.Close()
	}
	n.keepDown("an operator recovers the cluster")
	w.TraceCluster(trace.Fault, int(n.Seat), "operator recovers n%d from %d disks through instance %d, skipping %v",
		n.Seat, len(sources), len(values), opts.Skip)
	n.SetDisk(own.disk, oracle.NewLedger(n.Seat))
	if r.Clone {
		for _, other := range w.Except(n) {
			w.emptyDirectories(other)
		}
	}
	if err == nil {
		err = n.runRecovery(opts, r.CrashAt)
	}
	if err == nil {
		err = n.beginCluster(values)
	}
	if err != nil {
		w.FailAndEnd("recovery-keeps", "the recovery of n%d from intact files failed: %v", n.Seat, err)
		return
	}
	w.Truth.MustAwaitVoters = !r.Alone
	w.Truth.MayServeAlone = r.Alone
	w.Coverage.Hit(MarkRecovered)
	w.release(n.Self())
}

func filesOn(d disk.Disk) replica.Files {
	return replica.Files{Log: d, LogDir: LogDir, Stores: []replica.File{{Disk: d, Path: StorePath}}}
}

func (n *Node) recoveryOptions(sources []Image) recovery.Options {
	opts := recovery.Options{ClusterID: oracle.ClusterID, Store: StoreOptions(&n.W.Opts, nil, tree.NewCache(0)),
		Survivor: n.NewMemberChange(core.MemberOpAdd, nil).Node, HeldVersion: n.heldVersion}
	for _, source := range sources {
		opts.Sources = append(opts.Sources, recovery.Source{Label: source.node.Name(), Files: filesOn(source.disk)})
	}
	return opts
}

// runRecovery runs package recovery on the node's disk. After an interruption, the operator starts
// the node's host, and repeats the command unless that has completed the recovery.
func (n *Node) runRecovery(opts recovery.Options, crashAt int) error {
	w := n.W
	n.Deaths++
	random := choice.NamedStream(w.Seed, fmt.Sprint("recovery/", n.Name(), "/", n.Deaths))
	before, _ := readFirstHeader(n.Disk, n.NewestSegment())
	n.Disk.FailAfter(crashAt - 1)
	plan, err := recovery.Examine(opts)
	if err == nil {
		_, err = plan.Execute(w.TrueTime().Add(w.WallClocks.CommonError), random.Fill)
		plan.Close()
	}
	if !n.Disk.Crashed() {
		n.Disk.FailAfter(-1)
		return err
	}
	w.Line(trace.Disk, n.Id(), "loses power during the recovery")
	w.Coverage.Hit(MarkRecoveryCut)
	w.Disaster.Interruptions++
	n.losePower(choice.Identity{A: n.Id(), N: n.Deaths})
	n.Disk.FailAfter(-1)
	if _, err := recovery.Resume(filesOn(n.Disk), random.Fill); err != nil {
		return err
	}
	if after, err := readFirstHeader(n.Disk, n.NewestSegment()); err != nil || after.Incarnation != before.Incarnation {
		return err
	}
	return n.runRecovery(opts, 0)
}

// readFirstHeader parses the durable header of a log segment.
func readFirstHeader(d *simdisk.Mem, segment uint64) (*oracle.Batch, error) {
	size, _ := d.DurableSize(SegmentPath(segment))
	b, err := d.DurableBytes(SegmentPath(segment), 0, int(size))
	if err != nil {
		return nil, err
	}
	header, err := oracle.ParseWrite(b)
	if header == nil || !header.Header {
		return nil, errors.Join(err, fmt.Errorf("log segment %d has no durable header", segment))
	}
	header.Segment = segment
	header.Size = size
	return header, nil
}

// beginCluster starts the branch of the cluster that was recovered on the node's disk, and checks
// that its durable state results from the given values.
func (n *Node) beginCluster(values []core.Value) error {
	w := n.W
	old := n.Truth
	header, err := readFirstHeader(n.Disk, n.NewestSegment())
	if err != nil {
		return err
	}
	store, err := kvstore.Open(StoreOptions(&w.Opts, n.DurableImage(), old.Cache))
	if err != nil {
		return err
	}
	view := store.View().(*kvstore.View)
	defer view.Release()
	point, err := readRecoveryPoint(header, view)
	if err != nil {
		return err
	}
	point.Time = store.LogState().Clock.Time
	point.Revision = max(point.Revision, store.RevisionFloor())
	if v := old.Log.CheckRecoveryPoint(point, len(values), header.Hard.Promised); v != nil {
		return errors.New(v.Text)
	}
	t := newTruth(&w.Opts, w.ledgers(), old.Log.Recovered(values, point))
	t.Log.Changed = w.votersChanged(t)
	t.Steps.StartAfter(point.Genesis.Start)
	t.Locality.StartAfter(point.Genesis.Start)
	w.addBranch(t, old, t.Log.SharedWith(old.Log))
	w.lead(t)
	for _, name := range point.Genesis.Returning {
		w.Disaster.returning |= w.seatsOf(name)
	}
	n.Ledger.InStore = point.Genesis.Start
	w.Report(n.Ledger.Add(header, t.Log))
	if v := t.Reference.Matches("the recovered store", view); v != nil {
		return errors.New(v.Text)
	}
	return nil
}

func readRecoveryPoint(header *oracle.Batch, view *kvstore.View) (r oracle.RecoveryPoint, err error) {
	if len(header.Records) != 2 {
		return r, errors.New("the new log lacks a genesis or a setting")
	}
	if r.Genesis, err = core.DecodeGenesis(header.Records[0].Bytes); err != nil {
		return r, err
	}
	if r.Setting, err = core.DecodeSetting(header.Records[1].Bytes); err != nil || view.MVCC() == nil {
		return r, err
	}
	counters, err := mvcc.ReadCounters(view.MVCC())
	r.Revision = counters.Revision
	return r, err
}

// recoverFromBest recovers the cluster from the running node that has the most entries, in whichever branch. It
// avoids a node that another node knows to be removed, because the others would ignore a recovery from that
// node. Among the remaining nodes, it prefers one that has not yielded.
func (w *World) recoverFromBest() {
	candidates := slices.DeleteFunc(w.survivors(), func(n *Node) bool { return !n.Truth.SameCluster(w.Truth) })
	if w.allMembersEmptied() {
		candidates = slices.DeleteFunc(w.survivors(), func(n *Node) bool { return n.recoverable() == 0 })
	}
	if len(candidates) == 0 {
		// A process that has survived a disk fault counts as unhealthy until it is restarted.
		for _, n := range w.Nodes {
			if n.Truth.SameCluster(w.Truth) && n.IsRunning() && n.MayStop {
				w.Restart(n)
			}
		}
	}
	if believed := slices.DeleteFunc(slices.Clone(candidates), (*Node).knownAsRemoved); len(believed) > 0 {
		candidates = believed
	}
	if kept := slices.DeleteFunc(slices.Clone(candidates), (*Node).hasYielded); len(kept) > 0 {
		candidates = kept
	}
	if len(candidates) > 0 {
		w.Recover(slices.MaxFunc(candidates, func(a, b *Node) int { return cmp.Compare(a.recoverable(), b.recoverable()) }),
			Recovery{})
	}
}

// recoverable ranks the node as the source of a recovery. It is the node's Position, or 1 if the node has accepted entries
// without learning that any was chosen. It is 0 only for an empty node.
func (n *Node) recoverable() core.Instance { return max(n.Position(), min(n.Ledger.Last, 1)) }

// allMembersEmptied reports whether no node of the wanted cluster has any of its data. A mistaken recovery causes that if
// it fences all old members before it yields. The operator then recovers again from the node that has yielded.
func (w *World) allMembersEmptied() bool {
	mayHaveData := func(n *Node) bool { return n.Truth.SameCluster(w.Truth) && (!n.IsRunning() || n.recoverable() > 0) }
	return w.Truth.Log.Prefix > 0 && !slices.ContainsFunc(w.Nodes, mayHaveData)
}

// survivors returns the nodes on which an operator can run a recovery.
func (w *World) survivors() []*Node {
	return slices.DeleteFunc(w.NodesIn(w.Opts.Eligible(w.Seats())), func(n *Node) bool { return !n.IsRunning() || !n.DiskHealthy() })
}

// knownAsRemoved reports whether a running node holds a membership from which n was removed.
func (n *Node) knownAsRemoved() bool {
	return slices.ContainsFunc(n.W.Nodes, func(other *Node) bool {
		return other.IsRunning() && other.Replica.Status(other.ClockFn()).Members.WasRemoved(config.NodeName(n.Seat))
	})
}

// noteReplacement records that the node has stopped, or that the message that it is about to handle must stop it.
func (n *Node) noteReplacement(env *core.Envelope) {
	if n.replaced || !n.W.Disaster.struck {
		return
	}
	s := n.Status()
	n.replaced = s.Ancestry.Obsolete || n.mustStopFor(env, &s)
	n.W.Coverage.HitIf(n.replaced && len(n.W.SuccessorsOf(n.Truth)) > 0, MarkObsolete)
	n.W.Coverage.HitIf(s.Ancestry.Notice.ReportsConflict(), MarkStopped)
}

// noteYield records that the message that the node has just handled has made it yield.
func (n *Node) noteYield(env *core.Envelope) {
	if !n.replaced && n.W.Disaster.struck && n.Replica.Node().Obsolete() && n.Status().Ancestry.Yielded {
		n.replaced = true
		n.Truth.yieldedTo = n.W.BranchOfSender(env)
		n.W.Coverage.Hit(MarkYielded)
	}
}

// mustStopFor reports whether a message informs the node that its cluster has ended. A node need not believe a
// sender that it knows to be removed, or a report of a conflict from a sender that may have missed a removal.
// A node that has a master need not believe a successor before that has acknowledged an update.
func (n *Node) mustStopFor(env *core.Envelope, s *replica.Status) bool {
	own := n.dataCluster()
	// The process enters its cluster only when it learns that the genesis is durable.
	entered := !own.IsZero() && (s.Cluster == own || s.Protocol.Setting.Members.Cluster == own)
	if !entered || !n.MustBelieve(env, s) {
		return false
	}
	switch m := env.Msg.(type) {
	case *core.Obsolete:
		informed := env.Branch.Commit >= s.Members.Instance || len(s.Members.Retired) == 0
		return env.Cluster == own && (!m.ReportsConflict() || s.Voter && informed)
	case *core.Identity:
		if m.Genesis == nil || m.Genesis.Ancestor(own) == nil {
			return false
		}
		return s.Master == "" || n.W.BranchOfSender(env).Log.AcknowledgedIn(m.Genesis.Start, env.Branch.Commit)
	default:
		return false
	}
}

// MustBelieve reports whether a message is addressed to the node's disk, and comes from a sender that the node
// considers neither removed nor replaced. s is the status of the node.
func (n *Node) MustBelieve(env *core.Envelope, s *replica.Status) bool {
	return env.ToInc == n.Ledger.Incarnation && !s.Members.WasRemoved(config.NodeName(env.From)) &&
		!slices.Contains(s.Members.Retired, env.FromInc) && !claimsFormerMember(env, &s.Members)
}

// claimsFormerMember reports whether a message predates the membership, and comes from the disk of a member that this
// no longer lists. Another member may have its name by now.
func claimsFormerMember(env *core.Envelope, members *core.Membership) bool {
	m := members.Find(config.NodeName(env.From))
	return env.HeldID != 0 && env.Branch.Commit < members.Instance && (m == nil || m.ListedID() != env.HeldID)
}

// Replaced reports whether the node's process has stopped or must have stopped, because its cluster was replaced
// or has two branches, or whether its log records this.
func (n *Node) Replaced() bool { return n.replaced || n.Ledger.Obsolete }

// isObsolete reports whether the node is running and obsolete, and has recorded that if it has a log.
func (n *Node) isObsolete() bool {
	return n.IsRunning() && (n.Ledger.Obsolete || n.Ledger.Genesis == nil && n.replaced)
}

// needsWipe reports whether the node belongs to a replaced cluster and is not required to join the
// successor by itself. That is the case if it holds updates that the recovery did not keep, if its
// log no longer shows whether it does, if its branch had forked from the recovered one, or if a conflict
// has stopped it.
func (n *Node) needsWipe() bool {
	successor := n.W.Truth.Log
	if !n.isObsolete() || n.Truth.SameCluster(n.W.Truth) {
		return false
	}
	kept := successor.Genesis.Ancestor(n.dataCluster())
	if n.Ledger.Conflict || kept == nil {
		return true
	}
	beforeTail := kept.Through - core.Instance(len(kept.Tail))
	if kept.Certain < min(beforeTail, max(n.Position(), n.Ledger.Last)) {
		return true // a genesis omits the hashes of an old ancestor's undecided values
	}
	inLog := n.InLog()
	// A segment file may still hold entries that precede the start of the log, but they cannot be read.
	first := n.Replica.Status(n.ClockFn()).Log.Base
	for i := kept.NextDoubtful(0); i <= n.Position(); i = kept.NextDoubtful(i) {
		if i < first || int(i) >= len(inLog) || !inLog[i] {
			return true
		}
	}
	next := n.W.Truth
	for next.parent != nil && !next.parent.SameCluster(n.Truth) {
		next = next.parent
	}
	forked := n.Truth.Log.SharedWith(next.Log) < min(n.Position(), next.Log.Genesis.Start)
	return forked || n.Unmerged(next, false) != 0
}

// SuccessorsOf returns the branches that were recovered directly from the cluster of t.
func (w *World) SuccessorsOf(t *Truth) (all []*Truth) {
	for _, other := range w.Truths[1:] {
		if !other.SameCluster(t) && other.parent.SameCluster(t) {
			all = append(all, other)
		}
	}
	return all
}

// HasRivalClusters reports whether an operator has recovered one cluster twice.
func (w *World) HasRivalClusters() bool {
	return slices.ContainsFunc(w.Truths, func(t *Truth) bool { return len(w.SuccessorsOf(t)) > 1 })
}

// isAbandoned reports whether t belongs to a recovered cluster that the operator has given up, because it is neither
// the cluster of World.Truth nor one of its ancestors.
func (w *World) isAbandoned(t *Truth) bool {
	return !t.SameCluster(w.Truth) && w.Truth.Log.Genesis.Ancestor(t.Log.Genesis.Cluster) == nil
}

// ReclaimArchive lets the operator run "arakoon backup init" if the newest timeline belongs to a recovered cluster that
// has been given up, and the master reports that. writer is the cluster that has started that timeline.
func (d *Disaster) ReclaimArchive(writer core.Incarnation) {
	w := d.w
	wrote := func(t *Truth) bool { return t != w.Truth && t.Log.Genesis.Cluster == writer && w.isAbandoned(t) }
	pending := d.reclaim != nil && d.reclaim.Outcome == Pending
	if pending || w.Truth.Leases.Holder == core.NoSeat || !slices.ContainsFunc(w.Truths, wrote) {
		return
	}
	if master := w.Nodes[w.Truth.Leases.Holder]; master.Status().Archive.State == core.ArchiveBlocked {
		w.Line(trace.Fault, master.Id(), "is told to take the archive over again")
		d.reclaim = w.SendAdmin(master, func(r *replica.Replica, _ core.Time, tag any) { r.InitArchive(tag) }, nil)
	}
}

// reportsUnmerged reports whether the node needs a wipe and gives that as its reason for waiting. It does not
// rely on the node's incident, which an operator may have acknowledged.
func (n *Node) reportsUnmerged() bool {
	return n.needsWipe() && n.Replica.Status(n.ClockFn()).Wait.Reason == replica.WaitObsoleteUnmerged
}

// reportsStop reports whether the node is obsolete, and is not about to join a recovered cluster.
func (n *Node) reportsStop() bool {
	return n.IsRunning() && n.Status().Ancestry.Obsolete && n.Status().Wait.Reason != replica.WaitObsoleteComparing
}

// hasYielded reports whether the node is running and has given way to another branch.
func (n *Node) hasYielded() bool { return n.IsRunning() && n.Status().Ancestry.Yielded }

// distrustsSuccessor reports whether a member of a replaced cluster knows every member that could invite it
// to the recovered cluster as removed. It may then not even become obsolete.
func (n *Node) distrustsSuccessor() bool {
	if !n.IsRunning() {
		return false
	}
	members := n.Replica.Status(n.ClockFn()).Members
	return !slices.ContainsFunc(n.W.RequiredNodes(), func(other *Node) bool {
		return other.Truth == n.W.Truth && other.Ledger.Genesis != nil && !members.WasRemoved(config.NodeName(other.Seat))
	})
}

// wipeObsolete lets the operator move away the files of obsolete nodes that must not set their files aside
// themselves. The operator waits until such a node has reported that it keeps its files. A node of an abandoned
// cluster gets the chance to yield, unless the cluster that the operator wants has no master to yield to.
func (w *World) wipeObsolete() {
	if w.allMembersEmptied() {
		return
	}
	for _, n := range w.Nodes {
		if n.Truth.SameCluster(w.Truth) {
			continue
		}
		unwanted := n.IsRunning() && w.isAbandoned(n.Truth) && w.Truth.Leases.Holder == core.NoSeat
		if n.reportsUnmerged() || n.hasYielded() || unwanted || n.distrustsSuccessor() {
			w.emptyDirectories(n)
		}
	}
}

func (w *World) emptyDirectories(n *Node) {
	n.keepDown("an operator moves its files away")
	n.ReplaceDisk()
	w.release(n.Self())
	w.Live.Restart()
}
