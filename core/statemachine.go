package core

// StateMachine is the replicated state that a replica.Replica drives. It consists of memtables
// layered over checkpoints on disk. The interface is declared here so that an implementation needs
// to import only this package. It contains no part of the protocol, and only stores a LogState.
//
// The owner of a StateMachine is the goroutine that owns the Replica. The owner runs slow work in
// background jobs. At most one apply job runs at a time, and it may run concurrently with the jobs that
// run a Slice, an Export or an Import. Each role states who may call its methods, and when.
type StateMachine interface {
	Binder
	UpdateChecker
	Applier
	Memtables
	Checkpointer
	DiskProbe
	Snapshotter
	Repairer
	Replacer

	// LeaderTasks returns the time-driven tasks that the master runs for this state machine. It
	// always returns the same object.
	LeaderTasks() LeaderTasks
	// TotalWork returns a running total of the work that Apply has done (see UpdateWork). It grows while
	// an update is being applied, by at least the size of the data that is written. It is safe for concurrent use.
	TotalWork() int64
	// Close closes the state machine's files. It must not be called while any background job is
	// running.
	Close() error
}

// Binder ties the state to one log directory. The owner calls its methods before the first Apply.
type Binder interface {
	// Owner returns the incarnation of the log directory to which the state is bound, or zero if it
	// is not bound.
	Owner() Incarnation
	// Keep allows a subsequent Bind to reuse state that belongs to a different log directory. It
	// also ensures that a restart recovers the newest checkpoint. cluster identifies the cluster of
	// the new log, and is zero if that log has not joined one.
	//
	// Keep returns an error if the state is a backup or belongs to a different cluster. It also
	// returns an error for non-empty state whose cluster is unknown.
	Keep(cluster Incarnation) error
	// Bind binds the state to the log directory with the given incarnation. It returns an error if
	// the state is bound to a different directory, unless Keep was called first. Bind is called once.
	Bind(incarnation Incarnation) error
}

// UpdateChecker examines updates before they enter the log. Its methods do not read the state, and
// are safe for concurrent use.
type UpdateChecker interface {
	// Validate returns an error if an update must not enter the log. It checks the update against
	// fixed limits and the local user functions. A valid update must never cause a node to stop
	// when it is applied, unless that node lacks a user function that the update calls.
	Validate(update []byte) error
	// Grows reports whether an update may need additional disk space. A node that is low on space
	// rejects such updates but still accepts deletes.
	Grows(update []byte) bool
	// Functions returns the names of the user functions that the state machine can execute. The
	// result never changes.
	Functions() []string
}

// Applier executes the chosen values in log order. While an apply job is running, only that job may
// call these methods. At other times, only the owner may.
type Applier interface {
	// Apply executes t.Updates and stores t.After. t must be the result of LogState().Next for
	// instance Applied()+1 (see ApplyValue). If wanted is true and t.Executes is set, Apply returns
	// one result per update. Otherwise it does not compute results. The caller must pass each result
	// to ReleaseResult.
	//
	// Apply must handle every possible update. An error means that the local state is unreadable,
	// unless it is a *MissingFunctionError or a *BugError. After ErrStoreDamaged, the state must be
	// replaced. After any other error, the node must stop.
	Apply(t Transition, wanted bool) ([]any, error)
	// ReadAhead loads the data that Apply will need for a prefix of entries, which are the next ones to
	// be applied, and returns the length of that prefix. The length is at least 1, and entries must not
	// be empty. ReadAhead has no effect on results.
	ReadAhead(entries []Entry) int
	// Applied returns the last applied instance.
	Applied() Instance
	// LogState returns the LogState after the last applied instance.
	LogState() LogState
	// View returns a view of the state after the last applied instance. The caller must release it.
	View() View
	// Work returns the work of the updates in the last applied instance, in batch order. It omits
	// the work that is explained by an update's size. The values may differ between nodes, and the
	// slice is valid until the next Apply.
	Work() []UpdateWork
	// Full reports whether the memtable must not grow until the running checkpoint has made more
	// progress. While it is full, applying pauses and a master admits no new updates.
	Full() bool
}

// ReleaseResult releases any state machine resources that a result of Apply holds. It must be
// called exactly once for each result, after the result has been used or discarded.
func ReleaseResult(result any) {
	if r, holds := result.(interface{ Release() }); holds {
		r.Release()
	}
}

// View is an immutable, reference-counted view of the state. It is safe for concurrent use. Each
// holder must call Release exactly once.
type View interface {
	// Retain increments the reference count. It returns false if the count had already dropped to
	// zero, in which case the view must not be used.
	Retain() bool
	Release()
	// MeasureData returns the size in bytes of up to the given number of keys and their values, without any history.
	// It starts at the position from, which is nil for the first call and may come from an older view. next is nil
	// if no keys remain.
	MeasureData(from []byte, keys int) (bytes int64, next []byte, err error)
	// AddsData reports whether an update may increase the size that MeasureData adds up. It may read from the disk.
	AddsData(update []byte) bool
}
