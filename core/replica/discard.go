package replica

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
)

// This file lets a node that cannot catch up for lack of space start again from a snapshot. With the
// master's permit (see core/space.go), the node deletes its store file and the log segments that
// contain only chosen entries. Its promise, its undecided entries and any files that were set aside
// remain, so it continues to vote.

// spaceUse identifies a kind of write that a node needs in order to keep up with the cluster.
type spaceUse uint8

const (
	forLog spaceUse = iota
	forCheckpoint
	forSnapshot
	spaceUses
)

// snapshotSlack sets the free space that must remain beside a snapshot, as a fraction of its size.
// If less would remain, the node keeps its store, because it would soon be stuck again.
const snapshotSlack = 8

// discarder decides when to discard the store and the chosen entries.
type discarder struct {
	// failingSince holds, for each kind of write, the time since which it has failed for lack of
	// space, or 0 if it is not failing.
	failingSince [spaceUses]core.Time
	// mostFree is the highest free space on the store's disk since the failures began. The current
	// value is lower while a part of a snapshot is on the disk.
	mostFree uint64
	reported core.Space // last input to the Node

	// durableCommit is a commit index whose entries and settings are all durable in the log.
	// nextCommit will be such an index once the log is durable through nextPosition.
	durableCommit, nextCommit core.Instance
	nextPosition              core.Position

	handled core.Ticket         // ticket of the last permit that was evaluated
	pending *core.DiscardPermit // permit to use once the running jobs have finished, or nil
	// through is the last instance that may be removed from the log although no checkpoint covers
	// it. It applies while the node is waiting for a snapshot.
	through core.Instance
	// lacking is the number of bytes that would still be missing after a discard, according to the
	// last permit. It is 0 if the snapshot would fit or no permit has arrived.
	lacking uint64
	count   uint64 // number of stores discarded since startup
}

// noteWrite records the result of a write. Errors other than a full disk are ignored.
func (d *discarder) noteWrite(now core.Time, use spaceUse, err error) {
	switch {
	case err == nil:
		d.failingSince[use] = 0
	case errors.Is(err, disk.ErrFull) && d.failingSince[use] == 0:
		d.failingSince[use] = now
	}
}

func (d *discarder) failing() bool { return d.failingSince != [spaceUses]core.Time{} }

// noteDurableCommit advances discarder.durableCommit after a log sync.
func (r *Replica) noteDurableCommit() {
	d := &r.discarder
	if r.durable < d.nextPosition {
		return
	}
	d.durableCommit = max(d.durableCommit, d.nextCommit)
	d.nextCommit = r.applier.commit
	d.nextPosition = r.appended
}

// stuck reports whether some kind of write has failed for lack of space for a whole disk timeout.
// This delay gives the cheaper remedies a chance: early checkpoints, the removal of old log
// segments, and the compaction of history.
func (r *Replica) stuck(now core.Time) bool {
	for _, since := range r.discarder.failingSince {
		if since != 0 && now >= since.Add(r.node.DiskTimeout()) {
			return true
		}
	}
	return false
}

// reportSpace passes the result of a free space check to the Node.
func (r *Replica) reportSpace(now core.Time) {
	d := &r.discarder
	if !d.failing() {
		d.mostFree = 0
		d.lacking = 0
	}
	d.mostFree = max(d.mostFree, r.space.storeFree)
	in := core.Space{HistoryLimit: r.space.historyLimit, Impaired: d.failing() || r.repairing() || r.stopping.failure != nil, Stuck: r.stuck(now)}
	if in != (core.Space{}) || in != d.reported {
		d.reported = in
		r.step(now, in)
	}
}

// describeSnapshot completes the Node's permit for a peer with the snapshot that this node offers.
func (r *Replica) describeSnapshot(msg core.Message) {
	if permit, ok := msg.(*core.DiscardPermit); ok {
		permit.Snapshot, _ = r.sm.Checkpoints()
		permit.SnapshotBytes = uint64(r.sm.CheckpointBytes())
	}
}

// tickDiscard evaluates a new permit, and deletes the store once all running jobs have finished.
func (r *Replica) tickDiscard(now core.Time) {
	d := &r.discarder
	permit := r.node.DiscardPermit(now)
	if permit == nil || !r.mayDiscard(permit) {
		d.pending = nil
		return
	}
	if permit.Ticket != d.handled {
		d.handled = permit.Ticket
		r.evaluatePermit(now, permit)
	}
	if d.pending == nil {
		return
	}
	if r.installer.phase == installFetching && !r.installer.busy {
		r.abandonInstall(now, "the snapshot does not fit beside the store, which is about to be deleted")
	}
	if r.idle() && r.installer.phase == installIdle {
		d.pending = nil
		r.discardStore(now, permit)
	}
}

// mayDiscard reports whether permit covers everything that deleting the store would destroy. A
// store whose digest is in doubt is never deleted, because it may have to be set aside. Nothing is
// deleted while a file is lost, because its repair depends on the remaining files.
//
// A damaged store may be deleted, because the permit shows that it is not the last copy of any key.
// Its repair would otherwise never finish on a disk that cannot hold two stores.
func (r *Replica) mayDiscard(permit *core.DiscardPermit) bool {
	newest, _ := r.sm.Checkpoints()
	settled := r.verdict == core.VerdictNone && r.resetLabel == "" && r.installer.logBase == 0 && !r.stopping.begun
	settled = settled && !r.repair.store.lost && !r.repair.log.lost
	return settled && newest <= permit.Commit && r.discarder.failing()
}

// removableThrough returns the last instance that permit allows to be removed from the log. The log
// must be able to continue from the master's snapshot.
//
// A restart treats removed instances as chosen. They must therefore be durably known as chosen.
// Otherwise the node could skip a change of voters that only its unwritten records describe.
func (r *Replica) removableThrough(permit *core.DiscardPermit) core.Instance {
	return min(permit.Commit, permit.Snapshot, r.discarder.durableCommit)
}

// evaluatePermit schedules the deletion of the store if the snapshot would fit afterwards.
func (r *Replica) evaluatePermit(now core.Time, permit *core.DiscardPermit) {
	d := &r.discarder
	through := r.removableThrough(permit)
	available := d.mostFree + uint64(r.sm.FileBytes())
	if r.log.Collapsible(through+1, 1) > 0 {
		available += uint64(r.log.BytesOf(1, through))
	}
	needed := permit.SnapshotBytes + permit.SnapshotBytes/snapshotSlack
	d.lacking = needed - min(needed, available)
	if newest, _ := r.sm.Checkpoints(); r.rebuilding && newest == 0 && r.sm.Damage() == nil {
		// There is no store left to delete, but the log has continued to grow.
		d.through = through
		r.maintenance.dueAt = now
	} else if d.lacking == 0 && permit.Snapshot+1 >= r.log.Stats().Base {
		d.pending = permit
	}
}

func (r *Replica) discardStore(now core.Time, permit *core.DiscardPermit) {
	d := &r.discarder
	r.closeExports()
	r.abortImport()
	r.publishView(nil, 0)
	if err := r.sm.Discard(); errors.Is(err, core.ErrInUse) {
		return // the store is unchanged, and the next permit leads to another attempt
	} else if err != nil {
		r.output.Fatal = fmt.Errorf("cannot replace the store with an empty one to free disk space: %w", err)
		return
	}
	d.count++
	r.installer.pause = spacePause{}
	r.storeGeneration++
	d.through = r.removableThrough(permit)
	d.failingSince = [spaceUses]core.Time{}
	if s := &r.repair.store; s.found != nil { // the repair ends when a snapshot is installed
		s.source = fromPeers
	}
	r.rebuild(now)
	r.checkpointer.endCooldown(now) // the next store job closes the deleted file if a reader still had it open
	r.maintenance.dueAt = now
	r.space.checkAt = now
}

// whyStuck explains to an operator why a stuck node has not freed space by itself.
func (r *Replica) whyStuck() string {
	const problem = "this node cannot keep up because its disk is full. "
	const next = ". Next: free space on its disk or enlarge it"
	switch {
	case len(r.node.Voters()) < 3 && r.node.Voter():
		return problem + "It keeps its data, because the cluster has no majority without it" + next
	case r.discarder.lacking > 0:
		return problem + fmt.Sprintf("Even without its store, it lacks %d MiB for a snapshot", r.discarder.lacking>>20+1) + next
	case r.rebuilding && r.sm.Damage() == nil, r.repair.store.lost, r.repair.log.lost, r.verdict != core.VerdictNone,
		r.node.Genesis() == nil:
		return problem + "It has nothing that it may delete" + next
	default:
		return problem + "It will delete its store and start again from a snapshot if a master confirms that a majority without it is intact. " +
			"Next: bring back any voter that is down, or free space on this disk"
	}
}
