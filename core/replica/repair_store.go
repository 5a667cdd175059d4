package replica

import (
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// storeRepair builds a replacement for a damaged or lost store file, from the first of these sources
// that works:
//
//	fromCopy   The newest checkpoint, read through the caches and the open file.
//	fromLog    The log, if it still begins with the first instance.
//	fromPeers  A snapshot from each of the other members in turn.
//
// The damaged store stays in use until the installer switches to the complete replacement. The
// replacement is usually older than the applied state, so the log must continue from it.
type storeRepair struct {
	fileRepair
	source repairSource // source of the running attempt or of the next one
	// checkpointed is true once checkpoints have been requested for the copy.
	checkpointed bool
	// readOnly is true if no checkpoint can be written, because it would need a damaged page.
	readOnly bool
	own      core.Replacement // replacement that is being built from the node's own data, or nil
	// complete is true once own needs no more work. It is installed when the log is synced up to
	// position.
	complete bool
	position core.Position
	asked    core.SeatSet // peers that were asked for a snapshot in the current round
	refused  core.SeatSet // peers whose last response was that they have no usable snapshot
}

type repairSource uint8

const (
	fromCopy repairSource = iota
	fromLog
	fromPeers
)

// errStoreLost is the damage of a store whose file was removed.
var errStoreLost = errors.New("the store file was removed or replaced while the node was running")

// noteStoreHalted begins the repair of a store whose damage has stopped a checkpoint, an apply job
// or its opening.
func (r *Replica) noteStoreHalted(now core.Time, err error, apply bool) {
	r.noteDamage(now, &r.repair.store.fileRepair, err, false)
	r.repair.store.readOnly = true
	r.repair.handOverAt = now
	if apply {
		r.halt(now)
	}
}

// halt stops applying entries and serving reads until the store has been replaced. Unlike rebuild,
// it leaves the store as it is. The node continues to vote.
func (r *Replica) halt(now core.Time) {
	if r.rebuilding {
		return
	}
	r.rebuilding = true
	r.readFloor = max(r.readFloor, r.applier.applied)
	r.publishView(nil, 0)
	withdraw := func(now core.Time, _ error) {
		if r.rebuilding {
			r.step(now, core.Rebuild{})
		}
	}
	if r.Leads() {
		r.tryHandOver(now, &handOver{to: core.NoSeat, temporary: true, deadline: now.Add(r.handOverTimeout()), onDone: withdraw})
		return
	}
	withdraw(now, nil)
}

// needsSnapshot reports whether a repair depends on a peer.
func (r *Replica) needsSnapshot() bool {
	return r.repair.store.found != nil && r.repair.store.source == fromPeers || r.repair.log.needed != 0
}

// prefersOwnData reports whether the store is being repaired without a peer.
func (r *Replica) prefersOwnData() bool { return r.repair.store.found != nil && !r.needsSnapshot() }

// snapshotFloor returns the lowest instance that a snapshot must include for the log to continue
// from it.
func (r *Replica) snapshotFloor() core.Instance {
	return max(r.log.Stats().Base-1, r.repair.log.needed)
}

// snapshotSources returns the other members of the cluster.
func (r *Replica) snapshotSources() (seats []core.Seat) {
	for k, p := range r.node.Peers() {
		if seat := core.Seat(k); p.Member && seat != r.cfg.Core.Self {
			seats = append(seats, seat)
		}
	}
	return seats
}

// storeRepairDue returns the time at which the next attempt to repair the store begins, or
// core.Never.
func (r *Replica) storeRepairDue() core.Time {
	s := &r.repair.store
	switch {
	case s.found == nil || r.installer.phase != installIdle || r.installer.busy || r.quiescing() || r.awaitsRepairCheckpoint():
		return core.Never
	case r.stopping.begun && !s.lost:
		return core.Never
	case r.needsSnapshot() && (r.rebuilding || r.stopping.begun): // a halted Node selects the peers itself
		return core.Never
	case r.prefersOwnData() && r.repair.log.lost && (r.repair.log.failure == "" || !s.readOnly):
		return core.Never // the replacement needs the log
	default:
		return s.retryAt
	}
}

// tickStoreRepair begins an attempt, or continues building a replacement from the node's own data.
func (r *Replica) tickStoreRepair(now core.Time) {
	s := &r.repair.store
	for now >= r.storeRepairDue() {
		r.beginStoreRepair(now)
	}
	switch in := &r.installer; {
	case s.own == nil || in.phase != installBuilding || in.busy:
	case !s.complete:
		r.extendReplacement()
	case r.mayStore(s.position):
		r.awaitQuiescence(now)
	}
}

func (r *Replica) beginStoreRepair(now core.Time) {
	s := &r.repair.store
	switch {
	case r.needsSnapshot():
		r.askNextPeer(now)
	case r.repair.log.lost, s.source == fromLog && r.log.Stats().Base > 1:
		s.source = fromPeers
	case s.source == fromLog:
		r.beginReplacement(now, r.sm.Replay)
	case !s.checkpointed: // the copy then depends on as little of the log as possible
		s.checkpointed = true
		r.checkpointForRepair()
	default:
		r.beginReplacement(now, r.sm.Copy)
	}
}

// askNextPeer begins to fetch a snapshot from the next member, and pauses after the last one. The
// master is asked last, because it has the most work.
func (r *Replica) askNextPeer(now core.Time) {
	s := &r.repair.store
	sources := r.snapshotSources()
	if k := slices.Index(sources, r.node.Master()); k >= 0 {
		sources = append(slices.Delete(sources, k, k+1), r.node.Master())
	}
	for _, seat := range sources {
		if !s.asked.Has(seat) {
			s.asked = s.asked.With(seat)
			r.beginFetching(now, core.SnapshotSource{From: seat}, false)
			return
		}
	}
	s.asked = 0
	s.retryAt = now.Add(r.cfg.Core.LeasePeriod)
}

func (r *Replica) beginReplacement(now core.Time, begin func() (core.Replacement, error)) {
	s := &r.repair.store
	r.abortImport()
	own, err := begin()
	if err != nil {
		r.replacementFailed(now, err)
		return
	}
	s.own = own
	s.complete = false
	r.installer.phase = installBuilding
	r.installer.instance = own.Instance()
}

// extendReplacement starts the next job that builds the replacement. A replay continues until it
// has reached the state that the node has at that time.
func (r *Replica) extendReplacement() {
	s := &r.repair.store
	own := s.own
	through := r.applier.applied
	if r.rebuilding {
		through = r.applier.commit
	}
	var read *tlog.ReadJob
	var entries []core.Entry
	if from := own.Instance() + 1; s.source == fromLog && from <= through {
		maxBytes := r.log.StepBytes(applyBytes)
		if entries = r.log.Cached(from, through, maxBytes); len(entries) == 0 {
			read = r.log.NextRead(from, through, maxBytes)
		}
	}
	r.installer.busy = true
	if read == nil {
		r.startExtend(entries, through)
		return
	}
	r.startJob(JobImport, read.Run, func(now core.Time) {
		entries, err := r.log.FinishRead(read)
		switch {
		case err == nil && !r.Reopening():
			r.startExtend(entries, through)
		case err == nil, errors.Is(err, tlog.ErrMoved):
			r.installer.busy = false
		default:
			r.installer.busy = false
			r.noteLogError(now, err)
			r.replacementFailed(now, err)
		}
	})
}

func (r *Replica) startExtend(entries []core.Entry, through core.Instance) {
	s := &r.repair.store
	own := s.own
	var complete bool
	var err error
	r.startJob(JobImport, func() { complete, err = own.Extend(entries) }, func(now core.Time) {
		r.installer.busy = false
		if err != nil {
			r.replacementFailed(now, err)
			return
		}
		s.complete = complete && (s.source == fromCopy || own.Instance() >= through)
		s.position = r.appended
	})
}

// replacementFailed ends an attempt to repair the store from the node's own data. The same source is
// tried again later, unless it has proved to be unusable.
func (r *Replica) replacementFailed(now core.Time, err error) {
	s := &r.repair.store
	r.abortImport()
	r.abandonInstall(now, withoutAdvice(err))
	r.discarder.noteWrite(now, forSnapshot, err)
	s.failure = withoutAdvice(err)
	if !rulesOutSource(err) {
		s.checkpointed = false
		s.retryAt = now.Add(r.cfg.Core.LeasePeriod)
		return
	}
	s.source++
}

// rulesOutSource reports whether err is caused by the data from which a replacement was built.
func rulesOutSource(err error) bool {
	is := func(target error) bool { return errors.Is(err, target) }
	unreadable := slices.ContainsFunc([]error{core.ErrStoreDamaged, core.ErrSnapshot, tlog.ErrDamaged, tlog.ErrCollapsed, tlog.ErrNotHeld}, is)
	inapplicable := errors.As(err, new(*core.MissingFunctionError)) || errors.As(err, new(*core.BugError))
	return (unreadable || inapplicable) && !is(disk.ErrFull)
}

// errLogMovedOn ends the installation of a store file from which the log cannot continue.
var errLogMovedOn = errors.New("the new store ends before the start of the local log")

// storeReplaced ends the repairs that the new store file completes.
func (r *Replica) storeReplaced(now core.Time) {
	s := &r.repair.store
	r.storeGeneration++
	s.refused = 0
	if s.found != nil {
		*s = storeRepair{fileRepair: s.repaired()}
	}
	l := &r.repair.log
	l.blocksApply = false
	l.needed = 0
	l.reopenAt = 0
	r.noteSynced(now, r.synced)
}

// refuseDamagedStore returns an error if the store could not be opened and the node has no log. Such
// a node must not start empty, because it could found a new cluster in place of the old one.
func refuseDamagedStore(sm StateMachine, hasLog bool) error {
	if halted, _ := sm.Halted(); !halted || hasLog {
		return nil
	}
	return fmt.Errorf("the store cannot be opened and the node has no log to repair it from: %w", sm.Damage())
}
