package replica

import (
	"errors"
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// This file connects the Replica to its core.Archiver.
//
// A destination can hang for any length of time. The jobs that access it therefore never touch the
// log, and idle does not wait for them. They read the store only through a Backup, which the Replica
// can withdraw.

// ArchiveInterruptInterval is the interval at which to repeat InterruptArchiver.
const ArchiveInterruptInterval = 20 * time.Millisecond

// archiving holds the Replica's side of continuous backup.
type archiving struct {
	view  core.ArchiveView
	clock core.LogClock // time of the log after applier.applied
	wake  core.Time
	jobs  int // number of running jobs that access the destination
	// stopping is true once a graceful shutdown has finished its leadership transfer. draining is true
	// from then until the Archiver has written its last entries or has given up.
	stopping, draining bool
}

// InitArchive makes the master create a marker in a new or wiped destination, or adopt a marker of
// its own cluster or an ancestor. The Response is delivered once the cluster has recorded that
// marker. Its error is ErrNotMaster on any other node, and core.ErrNoDestination without an Archiver.
func (r *Replica) InitArchive(tag any) {
	if r.admitArchiveRequest(tag) {
		r.cfg.Archiver.Init(func(err error) { r.respond(Response{Tag: tag, Err: err}) })
	}
}

// BackUp makes the master take a full backup into the destination. The backup contains every update
// that was acknowledged before the call. Intermediate responses have a core.BackupProgress as their
// Result. The final Response is delivered after the verification, and its Result is a
// core.FullBackup. The request is refused for the same reasons as InitArchive.
func (r *Replica) BackUp(tag any) {
	if !r.admitArchiveRequest(tag) {
		return
	}
	progress := func(p core.BackupProgress) {
		r.respond(Response{Tag: tag, Result: p, Progress: &Progress{Step: p.Percent, Steps: 100}})
	}
	r.cfg.Archiver.BackUp(progress, func(backup core.FullBackup, err error) {
		if err != nil {
			r.respond(Response{Tag: tag, Err: err})
			return
		}
		r.respond(Response{Tag: tag, Result: backup, Instance: backup.Instance})
	})
}

func (r *Replica) admitArchiveRequest(tag any) bool {
	var err error
	switch {
	case r.Reopening():
		err = ErrReopening
	case !r.Leads() || r.archiveRole() != core.ArchiveAsMaster:
		err = ErrNotMaster
	case r.cfg.Archiver == nil:
		err = core.ErrNoDestination
	default:
		return true
	}
	r.respond(Response{Tag: tag, Err: err})
	return false
}

// InterruptArchiver makes all jobs that access the backup destination fail, now and in the future.
// It is safe for concurrent use.
//
// A host that has stopped calling Flush calls it while it waits for the last jobs. It must repeat
// the call every ArchiveInterruptInterval, because a job that is just starting can miss one.
func (r *Replica) InterruptArchiver() {
	if r.cfg.Archiver != nil {
		r.cfg.Archiver.Interrupt()
	}
}

func (r *Replica) archiveRole() core.ArchiveRole {
	switch {
	case r.stopping.failure != nil || r.node.Obsolete() || r.node.Superseded() != nil:
		return core.ArchiveOutOfService
	case r.node.Witness(r.cfg.Core.Self):
		return core.ArchiveAsWitness
	case r.Leads() && r.readable() && !r.archiving.stopping:
		return core.ArchiveAsMaster
	default:
		return core.ArchiveAsFollower
	}
}

// tickArchiver passes the node's state to the Archiver, which starts the work that is due.
func (r *Replica) tickArchiver(now core.Time) {
	a := &r.archiving
	if r.cfg.Archiver == nil {
		return
	}
	a.view = core.ArchiveView{Node: r.cfg.nodeName(), Role: r.archiveRole(), Ballot: r.node.Ballot(),
		LeaseEnd: r.node.LeaseEnd(), Genesis: r.node.Genesis(), Marker: r.archiveID(), History: r.node.History(),
		Last: r.node.Last(), Applied: r.applier.applied, Clock: a.clock}
	a.wake = r.cfg.Archiver.Tick(now, (*archiveHost)(r), &a.view)
	if a.draining && !r.cfg.Archiver.Draining() && !r.Reopening() {
		a.draining = false
		a.wake = now
		r.finishStop()
	}
}

// drainArchiver reports whether a graceful shutdown must wait for the Archiver. tickArchiver then
// calls finishStop again.
func (r *Replica) drainArchiver() bool {
	a := &r.archiving
	if r.cfg.Archiver == nil || a.stopping {
		return false
	}
	a.stopping = true
	a.draining = true
	return true
}

func (r *Replica) archiveStatus(now core.Time) core.ArchiveStatus {
	if r.cfg.Archiver == nil {
		return core.ArchiveStatus{State: core.ArchiveOff}
	}
	return r.cfg.Archiver.Status(now)
}

// archiveHost implements core.ArchiveHost without adding methods to the API of Replica.
type archiveHost Replica

func (h *archiveHost) StartJob(lane core.ArchiveLane, run func(), finish func(core.Time)) {
	r := (*Replica)(h)
	kind := JobArchive
	if lane == core.BulkLane {
		kind = JobBackup
	}
	r.archiving.jobs++
	r.startJob(kind, run, func(now core.Time) {
		r.archiving.jobs--
		finish(now)
	})
}

func (h *archiveHost) ReadChosen(now core.Time, from, through core.Instance, maxBytes int, done func([]core.Entry, bool, error)) {
	r := (*Replica)(h)
	r.readChosen(now, from, through, maxBytes, func(_ core.Time, entries []core.Entry, err error) {
		done(entries, errors.Is(err, ErrLogsTooShort), err)
	})
}

func (h *archiveHost) HoldLogFrom(now core.Time, i core.Instance) { (*Replica)(h).holdLogFrom(now, i) }

func (h *archiveHost) ProposeTimestamp(now core.Time) { (*Replica)(h).proposeTimestamp(now) }

func (h *archiveHost) ProposeMarker(now core.Time, id core.Incarnation) {
	(*Replica)(h).proposeArchiveID(now, id)
}

func (h *archiveHost) Rand(p []byte) { h.cfg.Rand(p) }

// checkpointCallback is the tag of an OpenBackup request that the Archiver has made.
type checkpointCallback func(core.Export, int64, error)

func (done checkpointCallback) onResponse(a Response) {
	if a.Err != nil {
		done(nil, 0, a.Err)
		return
	}
	checkpoint := a.Result.(*Backup)
	done(checkpoint, checkpoint.Bytes, nil)
}

func (h *archiveHost) OpenCheckpoint(now core.Time, i core.Instance, done func(core.Export, int64, error)) {
	(*Replica)(h).OpenBackup(now, BackupRequest{AtLeast: i}, checkpointCallback(done))
}
