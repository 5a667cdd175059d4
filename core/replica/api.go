package replica

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
)

// Result is what the state machine made of one update. Only the state machine
// and the host look inside.
type Result = any

// View is an immutable state of the state machine, for many readers at once. It is reference
// counted; see core.View.
type View = core.View

// StateMachine is what a Replica drives; the contract is in core.
type StateMachine = core.StateMachine

// Errors of answers; test with errors.Is. After a *core.CallRefusedError nothing has happened, either.
var (
	// ErrNotMaster: nothing happened, the update may be sent elsewhere.
	ErrNotMaster = errors.New("not the master")
	// ErrOutcomeUnknown: the update may be chosen yet, or never.
	ErrOutcomeUnknown = errors.New("mastership was lost while the update was under way: its outcome is unknown")
	// ErrBusy: the queue is full, nothing happened.
	ErrBusy = errors.New("too many requests are waiting")
	// ErrDiskFull: the node is short of disk space and takes only what needs none
	// (deletes, administration); nothing happened.
	ErrDiskFull = errors.New("the disk of the master is nearly full: only deletes are accepted until there is room")
	// ErrReadOnly: the configuration lets no client change anything; nothing happened.
	ErrReadOnly = errors.New("this node is read-only")
	// ErrOldVersion: the cluster's version is below Request.NeedsVersion; nothing happened.
	ErrOldVersion = fmt.Errorf("not all nodes speak version %d yet: start the new build on all nodes; arakoon status shows which lack it", core.Version)
	// ErrNoView: this node has no state to read from: it is being rebuilt, or its
	// state differs from the others'.
	ErrNoView = errors.New("this node has no state that may be read")
)

// Answer ends a request: of Submit and Consult (Result or Err), of Read and ReadLocal (View or
// Err), or of administration (Err). The receiver releases the View.
type Response struct {
	Tag    any // as given with the request
	Result Result
	View   View
	// Progress is set in the interim answers of a long request. The final Answer has none.
	Progress *Progress
	// Instance in which the update was applied, or up to which View has applied.
	Instance core.Instance
	Err      error
}

// Progress says that Step of Steps is done.
type Progress struct{ Step, Steps int }

// Output is what the host does after it has drained its inputs, in this order.
type Output struct {
	// Version is the cluster's protocol version, in force from instance Since on. The host
	// exchanges no more messages with a peer that only speaks older versions.
	Version   byte
	Since     core.Instance
	Peers     []core.Peer     // the table of seats, at first and whenever it has changed; else nil
	Send      []core.Envelope // to the peers; consecutive ones to a seat share a frame
	Jobs      []*Job          // to run, each on a goroutine of its kind, then Finish
	Responses []Response
	Wake      core.Time // call Flush again at this time at the latest
	// Fatal asks the host to send nothing more and exit: a sync failed, or the node's state is
	// broken. The host must ignore the rest of this Output.
	Fatal error
}

// JobKind says on which goroutine a Job runs. Jobs of a kind run in order. At most one of a
// kind is outstanding, except for JobRead and for checks of the free space (JobMaintenance).
type JobKind uint8

// The kinds of jobs.
const (
	JobSync        JobKind = iota // append and sync the log
	JobApply                      // apply a run of instances
	JobRead                       // read the log, for a peer or to apply it
	JobCheckpoint                 // a slice of a checkpoint, or of upkeep of the store's file
	JobMaintenance                // compress, remove or prepare a piece of the log
	JobExport                     // read a chunk of a snapshot for a peer
	JobImport                     // import a chunk of a snapshot, or put the snapshot in place
	jobKinds
)

// JobKinds is how many kinds there are.
const JobKinds = int(jobKinds)

var jobNames = [...]string{"sync", "apply", "read", "checkpoint", "upkeep", "export", "import"}

// String returns the name of the kind.
func (k JobKind) String() string { return jobNames[k] }

// Job is work that may take time. Run touches nothing that the Replica's owner
// touches meanwhile; its result comes back through Finish.
type Job struct {
	Kind JobKind
	run  func()
	// finish takes the result in, on the owner's side.
	finish func(now core.Time)
}

// Run does the work. A crash of the node may end it after any disk operation.
func (j *Job) Run() { j.run() }
