package replica

import (
	"errors"
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// Result is the state machine's result for one update or one call to QueryLeader. It is opaque to
// the Replica.
//
// After using the result of an update, the host must release it with core.ReleaseResult. The
// Replica itself releases any results that it does not deliver.
type Result = any

// View is an immutable, reference-counted snapshot of the state machine that supports concurrent
// readers. See core.View.
type View = core.View

// StateMachine is the replicated state machine that a Replica drives. See core.StateMachine for the
// contract.
type StateMachine = core.StateMachine

// These errors are returned in Response.Err and should be tested with errors.Is. The response to an
// update may instead contain Request.Err or a *core.CallRefusedError, both of which mean that the
// update was not executed. Admin requests have their own errors, such as *Pending and *Refused.
//
// The errors only state facts. A host passes them to advice.Explain before it shows them to a user.
var (
	// ErrNotMaster is returned if this node is not the master. The request was not executed and can
	// be sent to another node.
	ErrNotMaster = errors.New("not the master")
	// ErrNoMaster is returned if a request that any node can serve has timed out while no master
	// was known. The request was not executed.
	ErrNoMaster = errors.New("no master was elected in time")
	// ErrRemoved is returned if the master refuses this node's requests, because the node was
	// removed from the cluster or its disk was replaced. The request was not executed.
	ErrRemoved = errors.New("this node is no longer a member of the cluster: use another node")
	// ErrCancelled is returned for an update that Cancel has prevented from being executed.
	ErrCancelled = errors.New("the update was cancelled before it was executed")
	// ErrRejected is returned if this node considered a forwarded update valid but the master did
	// not. The update was not executed.
	ErrRejected = errors.New("the master rejected the update")
	// ErrOutcomeUnknown is returned if an update was proposed but this node cannot report its
	// result. The update may or may not take effect.
	ErrOutcomeUnknown = errors.New("leadership was lost while the update was in flight: its outcome is unknown")
	// ErrBusy is returned if a queue is full or a request has waited too long. The request was not
	// executed and can be retried.
	ErrBusy = errors.New("too many requests are waiting")
	// ErrDiskFull is returned if disk space is low and the update would grow the store. The update
	// was not executed. Deletes and administrative updates are still accepted.
	//
	// The command-line client matches this text in server responses, so it must not change.
	ErrDiskFull = errors.New("the disk of the master is nearly full: only deletes are accepted until there is room")
	// ErrHistoryKept is the form of ErrDiskFull for a master that would compact history if the
	// operator had not turned compaction off.
	ErrHistoryKept = fmt.Errorf("%w. The history of the etcd key space takes up space, and automatic compaction is off",
		ErrDiskFull)
	// ErrSizeLimit is returned by Validate if the live data exceeds Config.MaxDataBytes and the update may add to it.
	//
	// The clients match this text in server responses, so it must not change.
	ErrSizeLimit = errors.New("the data exceeds its size limit: only updates that add no data are accepted")
	// ErrReadOnly is returned if Config.ReadOnly is set. The request was not executed.
	ErrReadOnly = errors.New("this node is read-only")
	// ErrOldVersion is returned if the cluster's protocol version is lower than
	// Request.NeedsVersion. The update was not executed.
	ErrOldVersion = fmt.Errorf("the cluster does not use protocol version %d yet", core.Version)
	// ErrBehind is returned for an update or a linearizable read if this node trails the master by so much
	// that the request would probably time out. The request was not executed, and can be sent to another node.
	ErrBehind = errors.New("this node is too far behind the master")
	// ErrNoView is returned if this node cannot serve reads, for example because its state machine
	// is being rebuilt or has diverged from those of its peers.
	ErrNoView = errors.New("this node cannot serve reads because it has no valid state")
)

// Response reports the outcome of a request. Unless Err is set, responses to Submit, Forward and
// QueryLeader contain a Result. Responses to Read, ReadAnywhere and ReadLocal contain a View, which
// the receiver must release. Responses to admin requests report only Err and Progress.
type Response struct {
	Tag    any // the tag passed with the request
	Result Result
	View   View
	// Progress is set in the intermediate responses to a long-running request. It is nil in the
	// final response.
	Progress *Progress
	// Instance is the instance in which the update was applied. For a read, it is the last
	// applied instance that the view includes.
	Instance core.Instance
	// Working estimates how long this node took to apply the update. It is 0 for an update whose work is explained
	// by its size (see core.UpdateWork).
	Working time.Duration
	Err     error
}

// Progress reports that a long-running request has completed Step out of Steps steps.
type Progress struct{ Step, Steps int }

// Output lists the actions that the host must perform after a Flush. The host must check Fatal
// first, and then handle the other fields in the order in which they are declared.
type Output struct {
	// Version is the cluster's protocol version, and Since is the instance at which it took effect.
	// The host must stop exchanging messages with peers that support only older versions.
	Version byte
	Since   core.Instance
	// Peers is the peer table, indexed by core.Seat. It is set in the first Output and whenever the
	// table changes, and is nil otherwise.
	Peers []core.Peer
	// Send holds the messages to send to peers. Consecutive messages to the same peer may share a
	// frame.
	Send []core.Envelope
	// Jobs holds the jobs to start. The host runs each job on the worker for its kind and then
	// passes it to Finish.
	Jobs      []*Job
	Responses []Response
	// Wake is the latest time at which the host must call Flush again.
	Wake core.Time
	// Fatal is set after an unrecoverable error, such as a failed fsync or corrupt state. The host
	// must not send the messages or responses in this Output, and must exit.
	Fatal error
	// Reopen, if not nil, asks the host to close the Replica and open it again, after it has handled
	// the other fields. No job is running.
	Reopen *Reopen
}

// JobKind selects the worker goroutine on which a Job runs. Jobs of the same kind run in order. At
// most one job of each kind is outstanding, except for JobRead, and for free space checks, writes of
// the incident file and the removal of the NewClusterMarker, which use JobMaintenance.
type JobKind uint8

// These are the kinds of jobs that a Replica can start.
const (
	JobSync        JobKind = iota // writes and syncs the log
	JobApply                      // applies consecutive chosen instances
	JobRead                       // reads log entries to apply or to send to a peer
	JobCheckpoint                 // writes part of a checkpoint or compacts the store file
	JobMaintenance                // maintains the log's files or checks free disk space
	JobExport                     // reads a snapshot chunk for a peer
	JobImport                     // builds or installs a new store file, such as a snapshot
	JobScrub                      // verifies part of the log or the store, or measures the data
	JobArchive                    // checks the backup destination or writes a log segment to it
	JobBackup                     // writes, verifies or deletes part of a backup in the destination
	jobKinds
)

// JobKinds is the number of job kinds.
const JobKinds = int(jobKinds)

var jobNames = [...]string{"sync", "apply", "read", "checkpoint", "upkeep", "export", "import", "scrub", "archive", "backup"}

// String returns the name of the job kind as it appears in metrics and logs.
func (k JobKind) String() string { return jobNames[k] }

// UsesDestination reports whether jobs of this kind access the backup destination. Their duration is
// no sign of a slow disk.
func (k JobKind) UsesDestination() bool { return k == JobArchive || k == JobBackup }

// Job is a unit of slow work, such as disk I/O. Run may be called concurrently with the methods of
// the Replica. After Run returns, the host must pass the Job to Replica.Finish.
type Job struct {
	Kind JobKind
	run  func()
	// finish processes the job's result on the goroutine that owns the Replica.
	finish func(now core.Time)
	owner  *activityBase // activity that counts the job as running
	side   bool          // see startSideJob
}

// Run executes the job. A crash may interrupt it after any disk operation.
func (j *Job) Run() { j.run() }
