package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// Observer receives the events of a World and checks invariants. It must not change the course of
// the run. Package check implements it.
type Observer interface {
	ProcessObserver
	LoopObserver
	StorageObserver
	RequestObserver
	DestinationObserver

	// SlotBegins is called at the start of each fault slot, twice per lease period.
	SlotBegins()
	// AfterEvent is called after each event and each input, to check invariants across all nodes.
	AfterEvent()
	// Ended is called at the end of a run that has not failed, or that continues after a failure.
	Ended()
}

// ProcessObserver receives the starts, pauses and exits of processes.
type ProcessObserver interface {
	// Started is called when a process has recovered its state from disk, before its first event loop
	// iteration.
	Started(n *Node)
	// ClockResumed is called when a clock that has stood still since n.ClockStoppedAt runs again.
	ClockResumed(n *Node)
	// Reopening is called when a replica asks to be closed and opened again.
	Reopening(n *Node, request *replica.Reopen)
	// Closed is called with the result of closing a replica.
	Closed(n *Node, err error)
	// FatalError is called when a process exits with err, and reports whether it had a valid reason.
	// lackedFunction is true if err names a user function that the node's binary lacks.
	FatalError(n *Node, err error, lackedFunction bool) (valid bool)
	// ExitsAsRemoved is called when a process is about to exit because it reports that it was removed.
	ExitsAsRemoved(n *Node)
	// StrangerStepped is called after each event loop iteration of a stranger.
	StrangerStepped(s *StrangerState)
	// Exiting is called when a process ends for any reason, before its replica is discarded.
	Exiting(n *Node)
}

// LoopObserver receives the steps of a process's event loop, in the order of its methods.
type LoopObserver interface {
	// Received is called when a message reaches the inbox of n.
	Received(n *Node, env *core.Envelope)
	// Forged is called after n has handled a message from a hostile former member, with its status before.
	Forged(n *Node, env *core.Envelope, before *replica.Status)
	// BeforeInput and AfterInput are called around each input that the replica handles.
	BeforeInput(n *Node, in *Input)
	AfterInput(n *Node, in *Input)
	// Traced is called for each action of the TLA+ specification, before the World records its effect.
	Traced(n *Node, e *core.Event)
	// Flushed is called with the inputs of an iteration and the output of its flush.
	Flushed(n *Node, inputs []Input, out *replica.Output)
	// Emitting is called before the output of any flush is executed.
	Emitting(n *Node, out *replica.Output)
	// Sent is called for each message in that output.
	Sent(n *Node, env *core.Envelope)
	// JobIssued is called after each job in that output has been added to n.Jobs.
	JobIssued(n *Node)
	// TimerSet is called with the simulated time at which the process wants to wake up.
	TimerSet(n *Node, at int64)
	// FlushedAgain is called with the output of a second flush at the same instant. wake is the
	// wake-up time that the first flush has requested.
	FlushedAgain(n *Node, wake core.Time, again *replica.Output)
	// Sleeping is called when the process has no input left and waits for its timer.
	Sleeping(n *Node)
}

// StorageObserver receives the changes to a node's disk and store. During a job, n.LastJob is that job.
type StorageObserver interface {
	// JobCompleted is called after a background job has run without a crash.
	JobCompleted(n *Node, r *RunningJob)
	// SyncingDir is called just before a node syncs a directory.
	SyncingDir(n *Node)
	// Applied is called after a store has applied instance i. dirty is true if the store has changes
	// for which no checkpoint is scheduled yet.
	Applied(n *Node, i core.Instance, v core.Value, chain [32]byte, dirty bool)
	// Digested is called for each digest that a store reports.
	Digested(n *Node, d core.Digest)
	// StoreTruncated is called just before a node truncates its store file.
	StoreTruncated(n *Node)
	// StoreDiscarded is called after a node has deleted its store, with the newest checkpoint in it.
	StoreDiscarded(n *Node, newest core.Instance)
	// FinishingImport is called just before the last step of a snapshot import.
	FinishingImport(n *Node)
	// Installed is called after a node has replaced its store with the state after instance i.
	Installed(n *Node, i core.Instance)
	// DiskChanged is called when a node gets another disk, or its disk moves to another Truth.
	DiskChanged(n *Node)
	// DiskCorrupted is called after corruption has been injected into a disk.
	DiskCorrupted(n *Node)
}

// RequestObserver receives the responses of a node to its clients.
type RequestObserver interface {
	// LeaseRead is called when a read of the state at instance i is served under the lease. offered is
	// the state that the node was offering to readers when the read took its view.
	LeaseRead(n *Node, offered oracle.ReadState, i core.Instance)
	// ReadApproved is called when the replica approves a queued consistent read at instance i.
	ReadApproved(n *Node, i core.Instance)
	// Served is called when a read of any kind uses v as the state at instance i.
	Served(n *Node, r *Request, v *kvstore.View, i core.Instance)
	// Validated is called with the result of Replica.Validate, before the update is passed to the replica.
	Validated(n *Node, r *Request, err error)
	// Acknowledged is called when a node acknowledges an update that was applied at r.Instance.
	Acknowledged(n *Node, r *Request)
	// BackupRead is called with a backup file that an operator has read from n, or with the error that
	// ended the read. visible is the highest instance that a node had published before the request.
	BackupRead(n *Node, file []byte, visible core.Instance, err error)
	// RequestFailed is called when the replica responds with an error.
	RequestFailed(n *Node, r *Request, err error)
}

// DestinationObserver receives the requests to the backup destination and their effects. An effect may
// follow long after its request.
type DestinationObserver interface {
	// UsingDestination is called for each request through the bucket that belongs to jobs of kind k.
	UsingDestination(n *Node, k replica.JobKind)
	// WritingObject is called when a node starts an object. deleted is true if the same process has
	// deleted an object of that name.
	WritingObject(n *Node, name string, deleted bool)
	// CommittingObject is called when a node asks the destination to complete an object.
	CommittingObject(n *Node, name string)
	// DeletingObject is called when a node is about to request a deletion.
	DeletingObject(n *Node, name string)
	// ObjectCreated is called when an object appears. writer is the Truth of the node that committed it.
	ObjectCreated(writer *Truth, name string, data []byte)
	// ObjectDeleted is called when a deletion takes effect, even if the object did not exist.
	ObjectDeleted(name string)
	// ObjectDamaged is called when a fault has changed an object to data, or has deleted it if data is nil.
	ObjectDamaged(name string, data []byte)
	// BackedUp is called when n reports a full backup that was requested after the given instance had
	// been acknowledged.
	BackedUp(n *Node, acknowledged core.Instance)
}

// script holds the hooks through which a scripted scenario customizes a World. They are nil in
// randomized runs.
type script struct {
	// Config modifies the configuration of a process before it starts.
	Config func(*Node, *replica.Config)
	// Starts is called before a process opens its store and log. Started is called after both are
	// open.
	Starts, Started func(*Node)
	// Died replaces the default handling of a crash during a disk operation.
	Died func(*Node)
	// Store modifies the options of a store before it is opened.
	Store func(*kvstore.Options)
	// Answered receives the responses to requests that were submitted through Node.Call.
	Answered func(*Node, replica.Response)
}
