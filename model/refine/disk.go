package refine

import (
	"cmp"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model/proved"
)

// write is a log entry or a hard state that becomes durable when the log is synced up to position.
type write struct {
	position core.Position
	ballot   proved.Ballot // ballot of the entry, or the promise
	instance proved.Inst   // instance of the entry, or 0 for a hard state
	epoch    proved.Inst
	period   proved.Time
}

// enqueue records a write. If the step has appended nothing to the log, the write never becomes durable.
func (s *seat) enqueue(w write) {
	if w.position > s.synced {
		s.pending = append(s.pending, w)
	}
}

// writeEntry records that the event has written its entry. It returns rejected, the result of the action.
func (r *Run) writeEntry(s *seat, e *core.Event, rejected *violation) *violation {
	s.enqueue(write{position: e.Position, ballot: ballot(e.Ballot), instance: proved.Inst(e.Instance)})
	return rejected
}

// writeHardState is like writeEntry for the node's promise, epoch and lease period.
func (r *Run) writeHardState(s *seat, e *core.Event, rejected *violation) *violation {
	s.enqueue(write{position: e.Position, ballot: r.spec.Promised.At(s.node), epoch: r.spec.Epoch.At(s.node), period: s.period})
	return rejected
}

// sync makes the writes up to the position durable, and sends the grants that were waiting for them.
func (r *Run) sync(s *seat, position core.Position) *violation {
	s.synced = max(s.synced, position)
	done := 0
	for ; done < len(s.pending) && s.pending[done].position <= position; done++ {
		var violated *violation
		if w := s.pending[done]; w.instance != 0 {
			violated = take(r, proved.SyncEntry{N: s.node, B: w.ballot, I: w.instance})
		} else {
			violated = take(r, proved.SyncHardState{N: s.node, B: w.ballot, E: w.epoch, T: s.shortestPeriod(done)})
		}
		if violated != nil {
			return violated
		}
	}
	s.pending = slices.Delete(s.pending, 0, done)
	r.sendGrants(s)
	return nil
}

// shortestPeriod returns the shortest lease period that a restart may recover if the pending write with
// the given index is durable.
func (s *seat) shortestPeriod(index int) proved.Time {
	shortest := s.period
	for _, w := range s.pending[index:] {
		if w.instance == 0 {
			shortest = min(shortest, w.period)
		}
	}
	return shortest
}

// Shift lowers all log positions of the seat by the given amount, as core.Node.Forget does.
func (r *Run) Shift(at core.Seat, by core.Position) {
	s := &r.seats[at]
	s.synced -= by
	for k := range s.pending {
		s.pending[k].position -= by
	}
}

// Disk describes the disk from which a process has started.
type Disk struct {
	// ID is the identity of the disk.
	ID core.Incarnation
	// Checkpoint is the last instance in the checkpoint from which the process has started.
	Checkpoint core.Instance
	// Collapsed is the last instance that the log no longer holds.
	Collapsed core.Instance
	// Damaged is set if the disk may have lost data that it had synced.
	Damaged bool
	// RolledBack is set if the disk is an older copy.
	RolledBack bool
	// Foreign is set if the files may come from another cluster. They then count as a replaced disk.
	Foreign bool
}

// Restart checks the state that a process has recovered. found is the result of core.Node.Restarted.
//
// If a damaged disk has lost state, or a replaced disk has another state than its member, it is treated as
// a new node. The run then stays within the fault model unless that node votes in place of the old one.
func (r *Run) Restart(at core.Seat, disk Disk, now core.Time, found []core.Event) string {
	s := &r.seats[at]
	if found[0].LostThrough != 0 || s.replaced && found[0].Commit > 0 {
		r.unknownEntries = true
	}
	replaced := s.replaced || disk.Foreign
	previous := s.node
	if replaced {
		s.lostCommit = 0
	}
	s.disk = disk.ID
	if violated := r.identifyDisk(at, found[0].Role); violated != nil {
		return r.explain(at, "started on an empty disk", violated)
	}
	step := r.prepareRestart(s, now, found, disk)
	committed := r.spec.Commit.At(previous) // takeRestart may lower it even if it then rejects the step
	chosen := proved.Inst(found[0].Chosen)
	complete := step
	if chosen > step.K && !replaced {
		if violated := r.recordCommit(s, chosen); violated != nil {
			return r.explain(at, describeRestart(found), violated)
		}
		complete = r.withUnreadEntries(step, chosen)
		s.lostCommit = max(s.lostCommit, committed)
	}
	violated := r.takeRestart(complete)
	switch {
	case violated == nil && s.node != previous:
		s.spare = previous
	case violated != nil && (replaced || disk.Damaged):
		if violated = r.checkAsNewNode(complete, replaced, s.lostCommit); violated != nil {
			break
		}
		if r.waive(LossyRestart, !replaced) {
			// The previous process may have synced its promise without reporting that. The node can
			// repeat the promise without an event.
			attempt(r, proved.SyncHardState{N: previous, B: step.B, E: step.E, T: step.T})
			s.lostCommit = max(s.lostCommit, committed)
			r.unknownEntries = true
		}
		votes := r.spec.DiskBallot.At(s.node).Clone()
		s.node = previous
		r.replaceNode(s)
		if !replaced { // the disk must still account for its votes at the next restart
			r.spec.DiskBallot.Set(s.node, votes)
		}
		s.mayForget = s.mayForget || !replaced || disk.RolledBack
		step = r.prepareRestart(s, now, found, Disk{Checkpoint: found[0].Commit})
		step.Apply(&r.spec)
	}
	if violated != nil {
		return r.explain(at, describeRestart(found), violated)
	}
	r.assumeRecorded(s.node, chosen, replaced)
	*s = seat{node: s.node, disk: s.disk, spare: s.spare, mayForget: s.mayForget, lostCommit: s.lostCommit, offset: s.offset,
		period: step.T, highestCommit: max(s.highestCommit, step.K, chosen), pending: s.pending[:0], unsent: s.unsent[:0]}
	proved.SyncHardState{N: s.node, B: r.syncedPromise(at, step), E: step.E, T: step.T}.Apply(&r.spec)
	r.repeatVotes(s.node)
	return r.compareState(at, &found[0])
}

// identifyDisk selects the node for a disk that has replaced another. A former voter's disk continues as the node of
// that voter. If the process has started without a cluster, its disk is empty, and must have a new identity.
func (r *Run) identifyDisk(at core.Seat, role core.Role) *violation {
	s := &r.seats[at]
	if !s.replaced {
		return nil
	}
	s.node = cmp.Or(r.lastVoterWith(at, s.disk).node, s.node)
	if role != core.RoleBlank {
		return nil
	}
	return take(r, proved.Wipe{N: s.node})
}

// syncedPromise returns the promise that a restart has shown to be on disk, or 0. A learner may have derived its
// promise from an entry that it has copied, and no longer does so once that entry is committed.
func (r *Run) syncedPromise(at core.Seat, step proved.Restart) proved.Ballot {
	if r.currentVoter(at).id == 0 && hasEntryOfPromise(step) {
		return 0
	}
	return step.B
}

// hasEntryOfPromise reports whether a restarted node holds an uncommitted entry of its promised ballot.
func hasEntryOfPromise(step proved.Restart) bool {
	for _, b := range step.Ballots.All() {
		if b == step.B {
			return true
		}
	}
	return false
}

// checkAsNewNode returns the first guard of the step that is false even without the data that the disk may have lost.
// A damaged disk may lose its checkpoint and its epoch, but it keeps its promise and knows which votes it has lost.
//
// A replaced disk has a past of its own, so it may have more or less state than the node. It must still start its
// quarantine. After a disaster, its entries may come from another branch.
func (r *Run) checkAsNewNode(step proved.Restart, replaced bool, lostCommit proved.Inst) *violation {
	trial := r.Clone()
	s := &trial.spec
	s.DiskEpoch.Set(step.N, 0)
	s.Snapshot.Set(step.N, 0)
	s.Commit.Set(step.N, max(s.Commit.At(step.N), lostCommit))
	if step.E <= lostCommit+1 { // the node has been in every epoch that the lost commit index reaches
		s.Epoch.Set(step.N, max(s.Epoch.At(step.N), step.E))
	}
	for i, b := range step.Ballots.All() {
		if b == step.B && i < step.E {
			// The node has lost the commit index of an entry that it copied in an earlier epoch. Unless it could
			// have followed the ballot at that time, this step has no effect and the restart is rejected below.
			trial.followInEpochOf(i, proved.Follow{N: step.N, B: b})
		}
	}
	if replaced {
		s.DiskPromise.Set(step.N, 0)
		s.DiskPeriod.Set(step.N, 0)
		s.DiskBallot.Set(step.N, proved.Map[proved.Ballot]{})
		s.Promised.Set(step.N, step.B)
		s.Epoch.Set(step.N, step.E)
		s.Commit.Set(step.N, step.K)
	}
	if replaced && r.inherited > 0 {
		step.E = s.LastEpoch
		s.Epoch.Set(step.N, step.E)
		step.Values = proved.Map[proved.Value]{}
	}
	return trial.takeRestart(step)
}

// takeRestart takes the step. A starting node raises its promise to the ballots of its entries, which can be
// higher if it copied them as a learner. That is a separate action of the specification.
func (r *Run) takeRestart(step proved.Restart) *violation {
	recovered := step.B
	if hasEntryOfPromise(step) {
		step.B = min(recovered, r.spec.Promised.At(step.N))
	}
	if violated := take(r, step); violated != nil || step.B == recovered {
		return violated
	}
	return take(r, proved.Follow{N: step.N, B: recovered})
}

// prepareRestart returns the Restart action for the recovered state. It first takes the steps that the
// previous process may have completed on disk without reporting them: the installation of the
// checkpoint, the deletion of old entries, and the switch to the epoch that follows from the checkpoint.
func (r *Run) prepareRestart(s *seat, now core.Time, found []core.Event, disk Disk) proved.Restart {
	e := &found[0]
	n := s.node
	s.offset = r.spec.Clock.At(n) - proved.Time(now)
	step := proved.Restart{N: n, B: ballot(e.Promised), E: proved.Inst(e.Instance), T: proved.Time(e.Period), K: proved.Inst(e.Commit)}
	step.End = r.grantEnd(s, e)
	for k := range found[1:] {
		held := &found[1+k]
		step.Ballots.Set(proved.Inst(held.Instance), ballot(held.Ballot))
		step.Values.Set(proved.Inst(held.Instance), proved.Value(held.ValueHash))
	}
	r.markLostBatch(&step, e)
	// If one of these steps is not enabled, Restart is not enabled either.
	attempt(r, proved.StepDown{N: n})
	if k := proved.Inst(disk.Checkpoint); k > r.spec.Commit.At(n) {
		attempt(r, proved.Install{N: n, K: k})
	}
	if k := proved.Inst(disk.Collapsed); k > r.spec.Snapshot.At(n) {
		attempt(r, proved.Collapse{N: n, K: k})
	}
	if step.E > r.spec.Epoch.At(n) {
		attempt(r, proved.Switch{N: n, E: step.E})
	}
	return step
}

// repeatVotes lets a restarted voter vote for its entries of the ballot that it has promised. It
// acknowledges them without an event if the master sends them again.
func (r *Run) repeatVotes(n proved.Node) {
	b := r.spec.Promised.At(n)
	commit := r.spec.Commit.At(n)
	var repeated []proved.Inst
	for i, accepted := range r.spec.Accepted.At(n).All() {
		if i > commit && accepted == b {
			repeated = append(repeated, i)
		}
	}
	for _, i := range repeated {
		if attempt(r, proved.Accept{N: n, B: b, I: i, V: r.spec.Value.At(n).At(i)}) {
			attempt(r, proved.SyncEntry{N: n, B: b, I: i})
		}
	}
}
