package cluster

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// Disaster schedules the faults that exceed the loss budget by design: a rollback of a majority
// and the loss of a majority. Acknowledged updates may be lost in a disaster, but branches must
// not mix, and the cluster must converge again. There is one disaster at a time.
type Disaster struct {
	cause choice.Identity // decision that has begun the latest disaster

	w     *World
	phase disasterPhase
	slot  uint32 // time slot of the latest disaster, which identifies its random decisions
	// settledAt is an instance that World.Truth has chosen under a master elected after the
	// disaster, or 0 if there is none yet.
	settledAt core.Instance
	// returning is the set of former voters that a recovered cluster has yet to promote.
	returning core.SeatSet
	// Interruptions is the number of recoveries that a power loss has interrupted.
	Interruptions int
	struck        bool // the run has had a disaster
	// strandedAt is the time since which the operator has seen a stopped node beside a viable cluster, or 0.
	strandedAt int64
	// soleImage is the disk of the only voter of its branch, or nil if the run has not had such a voter.
	soleImage *Image
	reclaim   *Request // latest request of ReclaimArchive, or nil
}

// disasterPhase is the progress of a disaster. It advances in the order of the constants and then
// returns to noDisaster. A disaster whose preconditions no longer hold returns there early.
type disasterPhase uint8

const (
	noDisaster disasterPhase = iota
	// disasterLooms means that disk images are being taken, or that nodes are being left behind.
	disasterLooms
	// disasterStrikes means that the majority is down and its disks are still unchanged.
	disasterStrikes
	// disasterAftermath lasts until all members are in one branch and all voters vote again.
	disasterAftermath
)

// Active reports whether the cluster has yet to recover from a disaster.
func (d *Disaster) Active() bool { return d.phase >= disasterStrikes }

// A DisasterPart is one random detail of a disaster.
type DisasterPart uint8

// These are the random decisions within one disaster. Package replay has a description of each.
const (
	PartFirst DisasterPart = iota
	PartExtra
	PartLag
	PartSkew
	PartDelay
	PartOthers
	PartAway
	PartCopies
	PartSkip
	PartCrash
	PartReplaced
	PartReturn
	PartWait
	PartConvert
	PartFounder
	PartFounderAt
	PartSoleImage
	PartStagger
)

// The ways in which the nodes that a rollback has not touched can be absent afterwards.
const (
	othersReachable = iota
	othersCut
	othersDown
)

// disasterParts describes the choices for each DisasterPart. A part without words is a node, a position of
// a disk operation, a number of steps or, if timed is set, a duration. The words appear in saved schedules and must not change.
var disasterParts = [...]struct {
	ppm   int
	words []string
	timed bool
}{
	PartFirst:  {ppm: 800_000},
	PartExtra:  {ppm: 150_000, words: []string{"the smallest majority", "one node more than a majority"}},
	PartLag:    {ppm: 300_000, timed: true},
	PartSkew:   {ppm: 400_000, timed: true},
	PartDelay:  {ppm: choice.Million, timed: true},
	PartOthers: {ppm: 750_000, words: []string{"reachable", "partitioned from the majority", "down"}},
	PartAway:   {ppm: choice.Million, timed: true},
	PartCopies: {ppm: 400_000, words: []string{"no other disk", "a copy of one other disk", "copies of all other disks"}},
	PartSkip: {ppm: 250_000, words: []string{
		"no log entry", "the last log entry", "the second to last log entry", "the third to last log entry"}},
	PartCrash:    {ppm: 400_000},
	PartReplaced: {ppm: 500_000, words: []string{"later", "immediately"}},
	PartReturn: {ppm: 600_000, words: []string{
		"never gets its old disks back", "returns with its old disks", "keeps running behind a network partition"}},
	PartWait:      {ppm: 500_000, words: []string{"serves alone", "waits for a majority of the former voters"}},
	PartConvert:   {ppm: 300_000, words: []string{"replaces the old one", "is independent of the old one, as after a conversion"}},
	PartFounder:   {ppm: 600_000, words: []string{"is left alone", "is lost for a while", "is told to serve alone"}},
	PartFounderAt: {ppm: 900_000},
	PartSoleImage: {ppm: 800_000, words: []string{"takes new images", "uses the image of the only voter that the cluster once had"}},
	PartStagger:   {ppm: 600_000, timed: true},
}

// maxRecoveryOps is about the number of disk operations of a recovery.
const maxRecoveryOps = 80

// DisasterWords returns the names of the choices for the detail of a disaster that id identifies.
func DisasterWords(_ *config.Options, id choice.Identity) []string { return disasterParts[id.A].words }

// outcomes returns the number of choices for a detail, apart from the default.
func (d *Disaster) outcomes(part DisasterPart) int {
	switch {
	case part == PartFirst:
		return d.w.Opts.Nodes - 1
	case part == PartCrash:
		return maxRecoveryOps
	case part == PartFounderAt:
		return maxFormingSteps
	case disasterParts[part].timed:
		return len(d.w.Durations.Fault) - 1
	default:
		return len(disasterParts[part].words) - 1
	}
}

// choose draws one detail of the current disaster.
func (d *Disaster) choose(part DisasterPart) int {
	id := choice.Identity{A: uint8(part), N: d.slot}
	odds := choice.Odds{PPM: disasterParts[part].ppm, Outcomes: d.outcomes(part)}
	return d.w.Choose(id, choice.DecideDisasterPart, odds)
}

// span draws a detail that is a duration, in nanoseconds.
func (d *Disaster) span(part DisasterPart) int64 {
	if c := d.choose(part); c > 0 {
		return d.w.Durations.Fault[c]
	}
	return 0
}

// after calls run after the given number of nanoseconds, unless the current disaster has ended or
// faults have stopped by then.
func (d *Disaster) after(delay int64, run func()) {
	slot := d.slot
	d.w.Later(delay, func() {
		if d.slot == slot && d.phase != noDisaster {
			run()
		}
	})
}

// draw may begin a disaster in the given time slot.
func (d *Disaster) draw(slot uint32) {
	w := d.w
	d.keepSoleImage()
	for _, class := range []config.Fault{config.FaultRollbackMost, config.FaultLoseMost} {
		odds := choice.Odds{PPM: w.Opts.Rates[class], Outcomes: 1}
		if d.phase != noDisaster || !d.intact() || w.Choose(choice.Identity{N: slot, M: uint32(class)}, choice.DecideDisaster, odds) == 0 {
			continue
		}
		d.slot = slot
		d.cause = w.noEffect(choice.Identity{N: slot, M: uint32(class)}, choice.DecideDisaster,
			"the cluster does not stay intact until the disaster strikes, or faults end before")
		if class == config.FaultRollbackMost {
			d.beginRollback()
		} else {
			d.beginLoss()
		}
	}
}

// keepSoleImage takes an image of the only voter of a cluster that may grow and then be rolled back.
func (d *Disaster) keepSoleImage() {
	w := d.w
	if w.Opts.Rates[config.FaultRollbackMost] == 0 || w.Voters().Len() != 1 || d.hasSoleImage() || d.phase != noDisaster || !d.intact() {
		return
	}
	if n := w.NodesIn(w.Voters())[0]; n.IsRunning() && n.DiskHealthy() {
		image := n.TakeImage()
		d.soleImage = &image
	}
}

func (d *Disaster) hasSoleImage() bool { return d.soleImage != nil && d.soleImage.truth == d.w.Truth }

// intact reports whether a disaster may hit the cluster. It must have no other damage, because the
// checks could not attribute a failure then.
func (d *Disaster) intact() bool {
	w := d.w
	g := w.Truth.Log
	if g.Prefix == 0 || w.Budget.Exceeded || w.Budget.damaged() != 0 {
		return false
	}
	return !slices.ContainsFunc(w.Nodes, func(n *Node) bool {
		return n.Truth != w.Truth || n.WillDiverge || n.Ledger.Genesis != nil && !n.DiskHealthy()
	})
}

// majority returns a random majority of the voters.
func (d *Disaster) majority() (set core.SeatSet) {
	w := d.w
	voters := w.Voters()
	size := voters.Len()/2 + 1 + d.choose(PartExtra)
	first := w.Nodes[d.choose(PartFirst)]
	for k := range w.Nodes {
		if n := w.NodeAfter(first, k); voters.Has(n.Seat) && set.Len() < size {
			set = set.With(n.Seat)
		}
	}
	return set
}

// NodesIn returns the nodes whose seats are in set.
func (w *World) NodesIn(set core.SeatSet) (nodes []*Node) {
	for _, n := range w.Nodes {
		if set.Has(n.Seat) {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// beginRollback takes images of the disks of a majority, and restores them later. It may first cut
// off the other nodes, which are then behind the images instead of ahead of them. A cluster that has grown
// from one voter may instead get the old image of that voter back.
//
// Under the locality rule, a majority of votes does not choose a value, so the oracle would see a
// fork that never takes place.
func (d *Disaster) beginRollback() {
	w := d.w
	if w.Opts.Rule == core.RuleLocality.String() {
		return
	}
	if d.hasSoleImage() && w.Voters().Len() > 1 && d.choose(PartSoleImage) != 0 {
		image := *d.soleImage
		d.soleImage = nil
		d.strikeWith(image.node.Self(), []Image{image})
		return
	}
	d.phase = disasterLooms
	most := d.majority()
	at := d.span(PartLag)
	var cut *simnet.Cut
	if at > 0 {
		cut = simnet.Around("behind", most, w.Seats())
		w.StartCut(cut)
	}
	var images []Image
	skew := d.span(PartSkew) / 4
	for _, n := range w.NodesIn(most) {
		d.after(at, func() {
			if n.DiskHealthy() {
				images = append(images, n.TakeImage())
			}
		})
		at += skew
	}
	d.after(at+d.span(PartDelay), func() {
		if cut != nil {
			w.EndCut(cut)
		}
		if len(images) < most.Len() {
			d.phase = noDisaster
			return
		}
		d.strikeWith(most, images)
	})
}

// strikeWith stops the given majority of the nodes, and then rolls them back to their images.
func (d *Disaster) strikeWith(most core.SeatSet, images []Image) {
	w := d.w
	if !d.mayRestore(images) {
		d.phase = noDisaster
		return
	}
	d.phase = disasterStrikes
	for _, n := range w.NodesIn(most) {
		n.keepDown("its disk is about to be rolled back")
	}
	if !w.blocksEveryMajority(most) {
		for _, n := range w.NodesIn(^most) {
			n.keepDown("no master may outlive the rollback")
		}
	}
	d.restoreWhenIdle(most, images)
}

// mayRestore reports whether restoring the images would roll back a cluster that is otherwise
// intact, and would leave no majority untouched. The cluster may have outgrown the image of its only voter, unless
// it removes that node. The two branches would then never contact each other.
func (d *Disaster) mayRestore(images []Image) bool {
	var most core.SeatSet
	for _, image := range images {
		if image.DiskReplaced() {
			return false
		}
		most = most.With(image.node.Seat)
	}
	isOutgrown := len(images) == 1 && !images[0].node.mayLoseItsVote()
	return d.intact() && (isOutgrown || d.w.blocksEveryMajority(most))
}

// blocksEveryMajority reports whether every majority of the current and of the next voters has a node in set.
func (w *World) blocksEveryMajority(set core.SeatSet) bool {
	g := w.Truth.Log
	return !g.Configuration(g.Prefix).Majority(^set) && !g.Newest().Majority(^set)
}

// keepDown kills the node's process and lets no new one start until the disaster releases the node.
func (n *Node) keepDown(why string) {
	n.absent = true
	if n.Up {
		n.Deaths++
		n.DieAs(why, false)
	}
}

// release starts the nodes in set that a disaster has kept down.
func (w *World) release(set core.SeatSet) {
	for _, n := range w.NodesIn(set) {
		if n.absent {
			n.absent = false
			w.Push(Event{At: w.Now, Kind: EvStart, Node: n.Id()})
		}
	}
}

func (d *Disaster) restoreWhenIdle(most core.SeatSet, images []Image) {
	w := d.w
	switch {
	case !d.mayRestore(images):
		d.phase = noDisaster
		w.release(w.Seats())
		return
	case !w.NoBallotInUse():
		d.after(int64(w.Opts.Lease)/4, func() { d.restoreWhenIdle(most, images) })
		return
	}
	w.TookEffect(d.cause)
	// The delayed return of a machine that an earlier disaster has lost may have started one of the nodes again.
	for _, n := range w.NodesIn(most) {
		n.keepDown("its disk is about to be rolled back")
	}
	w.RollBack(images...)
	w.release(w.Seats())
	away := int64(w.Opts.Lease) + d.span(PartAway)
	switch d.choose(PartOthers) {
	case othersReachable:
	case othersCut:
		w.CutFor(simnet.Around("untouched", most, w.Seats()), away)
	case othersDown:
		for _, n := range w.NodesIn(^most) {
			n.keepDown("it misses the rollback")
		}
		d.after(away, func() { w.release(^most) })
	}
}

// NoBallotInUse reports whether no process is master or candidate, or has a log sync in progress
// that could release a promise or a vote.
func (w *World) NoBallotInUse() bool {
	return !slices.ContainsFunc(w.Nodes, func(n *Node) bool {
		if !n.IsRunning() {
			return false
		}
		s := n.Replica.Status(n.ClockFn())
		return s.Role >= core.RoleCandidate || s.Log.Queued > 0 || len(n.Jobs)+n.PendingResults > 0 || n.PausedUntil > w.Now
	})
}

// RollBack replaces the disks of stopped nodes with older images of them, regardless of the loss
// budget. The rollback takes longer than any message is in flight, so it discards all of them.
//
// NoBallotInUse must be true. A master or a message that outlived the rollback would keep votes and lease
// grants in effect that no disk remembers, and no implementation could prevent stale reads then.
func (w *World) RollBack(images ...Image) {
	t := w.Truth
	w.Counts[config.FaultRollbackMost]++
	for _, image := range images {
		n := image.node
		if n.Up {
			panic("sim: the disk of " + n.Name() + " is rolled back under a running process")
		}
		w.Line(trace.Disk, n.Id(), "disk rolled back to instance %d from instance %d", image.Ledger.Last, n.Ledger.Last)
		image.Ledger.RolledBack = true
		image.Ledger.HeldAtRollback = nil
		n.InstallImage(image)
		n.Ledger.Join(t.Log)
	}
	for _, n := range w.Nodes {
		w.Net.Discard(n.Seat)
		n.Inbox = slices.DeleteFunc(n.Inbox, func(in Input) bool { return in.Kind == InMessage })
	}
	t.Log.RolledBack()
	t.Steps.RolledBack()
	t.forgetBallots(w.ledgers())
	w.Disaster.beginAftermath()
}

// HasStruck reports whether a majority has been rolled back or lost in this run.
func (d *Disaster) HasStruck() bool { return d.struck }

// beginAftermath makes the operator abandon any membership change, and power on the machines whose
// removal may have been lost.
func (d *Disaster) beginAftermath() {
	d.phase = disasterAftermath
	d.settledAt = 0
	d.struck = true
	d.w.Nemesis.PendingChange = nil
	for _, n := range d.w.Nodes {
		n.switchOn()
	}
}

// heal cancels the remaining steps of a disaster and releases all nodes.
func (d *Disaster) heal() {
	d.slot = 0
	switch d.phase {
	case disasterLooms:
		d.phase = noDisaster
	case disasterStrikes:
		d.beginAftermath()
	case noDisaster, disasterAftermath:
	}
	d.w.release(d.w.Seats())
}

// viable reports whether the nodes that fit branch t can elect a master.
func (w *World) viable(t *Truth) bool {
	var able core.SeatSet
	top := core.Instance(0)
	for _, n := range w.Nodes {
		if n.Ledger.Genesis != nil && n.fits(t) {
			top = max(top, n.Position())
			able = able.With(n.Seat)
		}
	}
	c := t.Log.Configuration(top + 1)
	for _, n := range w.Nodes {
		if c.Voter(n.Seat).Incarnation != n.Ledger.Incarnation ||
			n.Ledger.RolledBack && n.Vote() == core.VoteForgotten || n.Replaced() {
			able &^= n.Self()
		}
	}
	return w.Opts.CanElect(c.Seats, ^able)
}

// hasNodes reports whether any node belongs to branch t.
func (w *World) hasNodes(t *Truth) bool {
	return slices.ContainsFunc(w.Nodes, func(n *Node) bool { return n.Truth == t })
}

// Observe chooses the branch to which the cluster must converge, and ends the disaster once it has. The
// newest branch may have lost its majority, because a voter may have copied the older branch meanwhile. If
// the newest branch has lost all of its nodes, the operator can only recover from another branch. The
// operator gives a recovery up if the recovered cluster has yielded before it had any update.
func (d *Disaster) Observe() {
	w := d.w
	if d.phase != disasterAftermath {
		return
	}
	if t := w.Truth.yieldedTo; t != nil && !t.SameCluster(w.Truth) && !w.viable(w.Truth) && !w.Truth.Log.HasOwnUpdates() && w.hasNodes(t) {
		w.Truth.yieldedTo = nil
		w.lead(t)
	}
	for _, t := range slices.Backward(w.Truths) {
		if t.SameCluster(w.Truth) && !w.viable(w.Truth) && (w.viable(t) || !w.hasNodes(w.Truth) && w.hasNodes(t)) {
			w.lead(t)
		}
	}
	t := w.Truth
	if d.settledAt == 0 && t.Leases.Holder != core.NoSeat {
		d.settledAt = t.Log.Prefix
	}
	behind := func(n *Node) bool {
		lacksVote := w.Voters().Has(n.Seat) && (!n.Ledger.Votes() || n.Vote() != core.VoteCounts)
		awaited := d.returning.Has(n.Seat) && !w.Voters().Has(n.Seat)
		return n.Truth != t || n.Position() < d.settledAt || lacksVote || awaited
	}
	if d.settledAt == 0 || t.Log.Changing() || slices.ContainsFunc(w.RequiredNodes(), behind) {
		return
	}
	w.TraceCluster(trace.World, -1, "the cluster has recovered from the disaster")
	d.returning = 0
	w.Coverage.HitIf(len(w.Truths) == 1, MarkRelearned)
	d.phase = noDisaster
}

// emptyStranded lets the operator empty the nodes that have stopped although the cluster keeps a master. Such a node
// has yielded, or a mistaken recovery has fenced it. If a conflict has stopped it, the cluster has removed it, or knows of
// a removal that it has missed. The operator first allows time for a conflict to stop the cluster.
func (d *Disaster) emptyStranded() {
	w := d.w
	stranded := slices.DeleteFunc(w.RequiredNodes(), func(n *Node) bool {
		awaitsSuccessor := !n.Truth.SameCluster(w.Truth) && !w.isAbandoned(n.Truth)
		return !n.reportsStop() || awaitsSuccessor && n.Status().Wait.Reason != replica.WaitConflict
	})
	switch {
	case len(stranded) == 0 || w.Truth.Leases.Holder == core.NoSeat:
		d.strandedAt = 0
	case d.strandedAt == 0:
		d.strandedAt = w.Now
	case w.Now >= d.strandedAt+2*int64(w.Opts.Lease):
		for _, n := range stranded {
			// The operator has already replaced any other cluster.
			if n.Truth.SameCluster(w.Truth) && n.Status().Wait.Reason == replica.WaitConflict {
				removals := len(w.Nodes[w.Truth.Leases.Holder].Status().Members.Retired) > 0
				w.Report(oracle.CheckStranded(n.Seat, removals))
			}
			w.emptyDirectories(n)
		}
	}
}

// overrideWait lets the survivor of a recovered cluster serve alone if too few former voters can join it.
func (d *Disaster) overrideWait() {
	w := d.w
	for _, n := range w.RequiredNodes() {
		if n.Truth != w.Truth || !n.IsRunning() {
			continue
		}
		if reason := n.Status().Wait.Reason; reason != replica.WaitVoters && reason != replica.WaitForming {
			continue
		}
		gone := func(other *Node) bool { return !d.returning.Has(other.Seat) }
		if len(slices.DeleteFunc(w.RequiredNodes(), gone)) < int(n.Ledger.Genesis.Awaited) {
			w.ServeAlone(n)
		}
	}
}

// ServeAlone ends the wait of a recovered node for the former voters.
func (w *World) ServeAlone(n *Node) {
	n.Truth.MustAwaitVoters = false
	n.Truth.MayServeAlone = true
	w.SendAdmin(n, (*replica.Replica).ServeAlone, func(*Request) {})
}

// Assist performs the steps of the liveness phase that follow from a disaster. If no branch has a majority
// of voters left, the operator recovers the cluster. The operator also attends to obsolete nodes.
func (d *Disaster) Assist() {
	w := d.w
	d.Observe()
	if !d.struck {
		return
	}
	// A node that was not a member when the cluster converged may have been added since, with the
	// branch that the disaster had cut off. Such a node stops the cluster.
	unsettled := func(n *Node) bool { return n.Truth.SameCluster(w.Truth) && (n.Truth != w.Truth || n.Replaced()) }
	if !d.Active() && slices.ContainsFunc(w.RequiredNodes(), unsettled) {
		d.phase = disasterAftermath
		d.settledAt = 0
	}
	w.wipeObsolete()
	d.emptyStranded()
	d.overrideWait()
	if d.Active() && !w.viable(w.Truth) {
		w.recoverFromBest()
	}
}
