package core

import (
	"errors"
	"time"

	"github.com/openvstorage/arakoon-go/core/remedy"
)

// Archiver takes continuous backups of the cluster. A replica.Replica drives it, and package
// kvstore/archive implements it. The interface is declared here so that neither package has to
// import the other.
//
// An Archiver belongs to one Replica. Except for Interrupt, its methods are called by the goroutine
// that owns that Replica, and they never wait for the destination.
type Archiver interface {
	// Tick starts the work that is due, and returns the time at which it must be called again. It is
	// also called after every job and every change of the view.
	Tick(now Time, host ArchiveHost, view *ArchiveView) (wake Time)
	// Init makes the master create or adopt the marker of the destination, take the archive over from
	// a related cluster, and list the full backups again. It calls done once.
	Init(done func(error))
	// BackUp makes the master take a full backup that contains every entry chosen so far. It calls
	// progress any number of times, and then done once, after the backup has been verified.
	BackUp(progress func(BackupProgress), done func(FullBackup, error))
	// Draining reports whether a former master is still archiving the last entries of its term.
	Draining() bool
	// Status describes the archive as of the last Tick.
	Status(now Time) ArchiveStatus
	// Interrupt makes running and future jobs fail without waiting for the destination. It is safe
	// for concurrent use. A job that is just starting can miss one call.
	Interrupt()
	// Close releases all resources. It must not be called while a job is running.
	Close()
}

// ArchiveRole is the part that a node has in continuous backup.
type ArchiveRole uint8

// These are the values of ArchiveRole.
const (
	// ArchiveAsFollower is the role of a node that only checks the marker.
	ArchiveAsFollower ArchiveRole = iota
	// ArchiveAsMaster is the role of a master that has a valid state and is not shutting down.
	ArchiveAsMaster
	// ArchiveAsWitness is the role of a witness, which never accesses the destination.
	ArchiveAsWitness
	// ArchiveOutOfService is the role of a node that is about to be closed or has left the cluster.
	// Its log may belong to an abandoned branch, so all work ends at once.
	ArchiveOutOfService
)

// ArchiveView is the state of a node on which the decisions of its Archiver depend.
type ArchiveView struct {
	Node   string
	Role   ArchiveRole
	Ballot Ballot
	// LeaseEnd and ConfirmedAt are the results of Node.LeaseEnd and Node.ConfirmedAt.
	LeaseEnd, ConfirmedAt Time
	Genesis               *Genesis // nil until the node has joined a cluster
	// Marker is the ID of the marker that the cluster has recorded, or zero.
	Marker Incarnation
	Branch Branch   // the chosen entries, up to the commit index
	Last   Instance // last accepted instance
	// Clock is the time of the log after instance Applied.
	Applied Instance
	Clock   LogClock
}

// ArchiveWorker identifies one of the workers for jobs that access the destination. Each runs one job
// at a time.
type ArchiveWorker uint8

// These are the values of ArchiveWorker.
const (
	LogWorker  ArchiveWorker = iota // the marker, timelines and log segments
	BulkWorker                      // full backups, verification and retention
)

// ArchiveHost holds the services that a Replica provides to its Archiver. They may be used only
// during Archiver.Tick. A Tick follows every callback.
type ArchiveHost interface {
	// StartJob calls run on the given worker, and then finish on the Replica's goroutine.
	StartJob(worker ArchiveWorker, run func(), finish func(now Time))
	// ReadChosen passes done at least one and about maxBytes of the chosen entries in the given
	// range, beginning with the first. gone is true if err means that no node's log reaches back.
	ReadChosen(now Time, from, through Instance, maxBytes int, done func(entries []Entry, gone bool, err error))
	// HoldLogFrom makes the nodes keep their logs from instance i on, as far as their disks allow.
	// Zero ends the hold.
	HoldLogFrom(now Time, i Instance)
	// ProposeTimestamp proposes an entry that only has a stamp. The proposal may be lost.
	ProposeTimestamp(now Time)
	// ProposeMarker proposes to record the ID of the marker. The proposal may be lost.
	ProposeMarker(now Time, id Incarnation)
	// ReportAhead records that a timeline holds an instance that is not part of the log. It is called only
	// after a quorum has confirmed this master, and may be called again for the same timeline.
	ReportAhead(now Time, timeline int, archived Instance)
	// OpenCheckpoint passes done a checkpoint that includes the applied instance i, and its approximate
	// size. Any goroutine may read and close the checkpoint, and the receiver must close it. Reads fail
	// once the node needs the store file or the disk space, so a slow destination cannot hold up either.
	OpenCheckpoint(now Time, i Instance, done func(checkpoint Export, bytes int64, err error))
	// Rand fills p with random bytes.
	Rand(p []byte)
}

// These errors are returned for the admin requests of continuous backup.
var (
	// ErrNoDestination is returned by a node that has no Archiver.
	ErrNoDestination = errors.New("this node has no backup destination")
	// ErrArchiverDeposed is returned if the node stopped being the master during the request.
	ErrArchiverDeposed = errors.New("this node stopped being the master before the request was complete")
)

// ArchiveState summarizes the state of continuous backup on one node. It appears in JSON output and
// as the label of a metric.
type ArchiveState string

const (
	// ArchiveOff means that the node has no destination.
	ArchiveOff ArchiveState = "off"
	// ArchiveStandby means that the node is not the master and has found no problem.
	ArchiveStandby ArchiveState = "standby"
	// ArchiveStarting means that the master has not found the end of the archive yet.
	ArchiveStarting ArchiveState = "starting"
	// ArchiveRunning means that the master is appending to the archive. Full backups may still fail.
	ArchiveRunning ArchiveState = "running"
	// ArchiveFailing means that the last access to the destination or the log failed and is repeated.
	ArchiveFailing ArchiveState = "failing"
	// ArchiveBlocked means that an operator must act. The cluster's version is too old, the marker is
	// missing or different, or another cluster has taken over the archive.
	ArchiveBlocked ArchiveState = "blocked"
)

// ArchiveStates lists all values of ArchiveState.
var ArchiveStates = []ArchiveState{ArchiveOff, ArchiveStandby, ArchiveStarting, ArchiveRunning, ArchiveFailing, ArchiveBlocked}

// ArchiveStatus describes continuous backup on one node. It shares no mutable memory with the
// Archiver.
type ArchiveStatus struct {
	State ArchiveState
	// Problem describes what is wrong. It is empty if nothing is wrong. In
	// state ArchiveRunning, it refers to a full backup, a verification or the retention.
	Problem string
	// Next is the step that resolves Problem.
	Next remedy.Step
	// WrongMarker is true if this node has found the marker missing or different.
	WrongMarker bool
	// Active is true on the master. The fields from here to Counters are set only if it is true.
	Active bool
	// Archived is the last archived instance. It is zero until the end of the archive is known.
	Archived ArchivePoint
	// Lag is the time for which this master has known the oldest chosen entry that is not archived
	// yet, or 0 if there is none.
	Lag time.Duration
	// Surveyed is true once this master has listed the archive. Until then, Ranges, LastBackup,
	// LastVerified and LastGap are unknown.
	Surveyed bool
	// Ranges lists the restorable ranges, oldest first.
	Ranges []ArchiveRange
	// LastBackup is the newest full backup, and LastVerified is the newest verified one. Each is
	// zero if there is none.
	LastBackup, LastVerified FullBackup
	// LastGap describes the newest break after a range that the archive still contains. It is nil
	// if there is none.
	LastGap *ArchiveGap
	// Progress describes the full backup that is being taken. It is zero if there is none.
	Progress BackupProgress
	Counters ArchiveCounters
}

// ArchivePoint is a position in the log.
type ArchivePoint struct {
	Instance Instance
	Time     WallTime
}

// ArchiveRange is a range of points, including both ends, that can all be restored.
type ArchiveRange struct {
	Timeline int
	From, To ArchivePoint
}

// ArchiveGap is a break in the archive. The points between After and Before cannot be restored.
type ArchiveGap struct {
	// After is the end of the older range, and Before is the beginning of the newer one. While the gap
	// is open, Before is the start of the current timeline.
	After, Before ArchivePoint
	Reason        string
	// Open is true until a full backup has made the latest point restorable again.
	Open bool
}

// FullBackup describes a full backup in the archive.
type FullBackup struct {
	Object string // name in the destination
	ArchivePoint
	Bytes int64 // size of the object
	// VerifiedAt is the time of the log at which the backup was read back, or zero if it was not.
	VerifiedAt WallTime
}

// BackupPhase names a step of a full backup.
type BackupPhase string

// These are the phases of a full backup, in order.
const (
	BackupWaiting   BackupPhase = "waiting" // for the archive or for a checkpoint
	BackupWriting   BackupPhase = "writing"
	BackupVerifying BackupPhase = "verifying"
)

// BackupProgress reports the progress of a full backup.
type BackupProgress struct {
	Phase BackupPhase
	// Bytes is the number of compressed bytes that have been written or verified in this phase.
	Bytes int64
	// Percent estimates how much of this phase is complete.
	Percent int
}

// ArchiveCounters counts the work of an Archiver since startup.
type ArchiveCounters struct {
	Segments, SegmentBytes uint64 // log segments written
	Backups, BackupBytes   uint64 // full backups written
	Verifications          uint64 // full backups verified
	VerificationFailures   uint64 // full backups and log segments that were found damaged or missing
	Gaps                   uint64 // timelines started after an earlier timeline
	Deleted                uint64 // objects deleted
	Errors                 uint64 // failed accesses to the destination or the log
}
