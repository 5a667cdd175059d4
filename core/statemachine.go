package core

import "errors"

// StateMachine is the replicated state that a replica.Replica drives. It consists of memtables
// layered over checkpoints on disk. The interface is declared here so that an implementation needs
// to import only this package.
//
// Admit and Free may be called from any goroutine. Apply runs in a background job, one call at a
// time, and may run concurrently with the jobs that run a Slice, an Export or an Import. The apply
// job also calls Full and View between calls to Apply. All other calls are made by the goroutine
// that owns the Replica, subject to the restrictions documented on each method.
type StateMachine interface {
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
	// the state is bound to a different directory, unless Keep was called first. Bind is called
	// once, before the first Apply.
	Bind(incarnation Incarnation) error
	// Grows reports whether an update may need additional disk space. A node that is low on space
	// rejects such updates but still accepts deletes.
	Grows(update []byte) bool
	// Admit returns an error if an update must not enter the log. It checks the update against
	// fixed limits and the local user functions, and does not read the state. An admitted update
	// must never cause a node to stop when it is applied, unless that node lacks a user function
	// that the update calls. Admit is safe for concurrent use.
	Admit(update []byte) error
	// Functions returns the names of the user functions that the state machine can execute. The
	// result never changes.
	Functions() []string
	// Apply executes the value v of instance i, which must be Applied()+1. If wanted is true and v
	// is a batch, it returns one result per update. Otherwise it does not compute results. The
	// caller must pass each result to ReleaseResult. A batch for which Value.Fenced reports true is
	// not executed and has no results.
	//
	// Apply must handle every possible value. An error means that the local state is unreadable,
	// unless it is a *MissingFunctionError or a *BugError. After ErrStoreDamaged, the state must be
	// replaced. After any other error, the node must stop.
	Apply(i Instance, v Value, wanted bool) ([]any, error)
	// ReadAhead loads the data that Apply will need for a prefix of entries, which are the next ones to
	// be applied, and returns the length of that prefix. The length is at least 1, and entries must not
	// be empty. ReadAhead has no effect on results. Only the caller of Apply may call it.
	ReadAhead(entries []Entry) int
	// Work returns the work of the updates in the last applied instance, in batch order. It omits
	// the work that is explained by an update's size. The values may differ between nodes, and the
	// slice is valid until the next Apply. Only the caller of Apply may call Work.
	Work() []UpdateWork
	// Applied returns the last applied instance. It must not be called during Apply.
	Applied() Instance
	// View returns a view of the state as of the last Apply. The caller must release the view.
	// While an apply job is running, only that job may call View.
	View() View
	// Setting returns the encoded Setting that results from the applied control entries (see
	// SettingAfter), or nil if none has changed the setting.
	Setting() []byte
	// Fence returns the fence after the last applied instance (see FenceAfter). It must not be
	// called during Apply.
	Fence() Ballot
	// Clock returns the time of the log after the last applied instance (see LogClock.After). It
	// must not be called during Apply.
	Clock() LogClock
	// LeaderTasks returns the time-driven tasks that the master runs for this state machine. It
	// always returns the same object.
	LeaderTasks() LeaderTasks

	// Full reports whether the memtable must not grow until the running checkpoint has made more
	// progress. While it is full, applying pauses and a master admits no new updates. Full must not
	// be called during Apply.
	Full() bool
	// Dirty reports whether anything has been applied since the last freeze point. A local checkpoint
	// does not reset it. It must not be called during Apply.
	Dirty() bool
	// Immutable returns the last instance in the immutable memtable, which is waiting to be
	// checkpointed or is being checkpointed. It returns 0 if there is no such memtable. It must not
	// be called during Apply.
	Immutable() Instance
	// Freeze makes the current memtable immutable so that it is checkpointed, for a clean shutdown
	// or at an operator's request. Unlike a checkpoint that the log triggers, this is local to the
	// node and does not affect any digest.
	//
	// Freeze returns false if there is already an immutable memtable, or if the two most recent
	// checkpoints already reflect the current state. It must not be called during Apply.
	Freeze() bool
	// Need returns an upper bound, in bytes, on the additional disk space that the running
	// checkpoint and the next one may use. It must not be called during Apply.
	Need() int64
	// Free returns the free space, in bytes, on the state machine's disk, which may differ from the
	// log's disk. It is safe for concurrent use.
	Free() (uint64, error)
	// NextSlice returns the next unit of background work, which either checkpoints the immutable
	// memtable or maintains the store file. It returns nil if there is no work. A checkpoint of the
	// immutable memtable is started only if log is true, which indicates that the memtable's
	// entries are durable in the log.
	//
	// At most one Slice is outstanding at a time. After running it, the caller passes it to
	// FinishSlice. Both methods may be called during Apply, because they move data without changing
	// the contents that Apply and views observe. If FinishSlice returns an error other than
	// disk.ErrFull, the store file must not be used again.
	NextSlice(log bool) Slice
	FinishSlice(s Slice) error
	// Shrink makes subsequent background work return unused space in the store file to the file
	// system, even if the amount is small.
	Shrink()
	// Checkpoints returns the instances of the two most recent durable checkpoints. A restart may
	// recover from either of them.
	Checkpoints() (newest, older Instance)
	// CheckpointBytes returns the approximate size of the newest checkpoint, excluding free space
	// in the file.
	CheckpointBytes() int64
	// FileBytes returns the disk space that the state occupies, including free space in its file.
	FileBytes() int64
	// Installed reports whether the newest checkpoint was installed from a snapshot rather than
	// built from the log.
	Installed() bool
	// Digests returns the digests that have been computed since the previous call. It must not be
	// called during Apply.
	Digests() []Digest

	// Export opens the newest checkpoint so that it can be sent to a peer as a snapshot. It returns
	// nil if there is no checkpoint.
	Export() Export
	// Import starts installing a snapshot. manifest is the result of Export.Manifest on the sending
	// node.
	Import(manifest []byte) (Import, error)
	// Adopt switches to the state that a finished Import or Replacement has installed. It must not
	// be called while any background job is running.
	Adopt(i Incoming) error
	// Reset returns the state machine to its initial, empty state. The old state is kept on disk
	// under a name that ends in label. If Reset returns disk.ErrFull, nothing has changed. It must
	// not be called while any background job is running.
	Reset(label string) error
	// Discard is like Reset, but deletes the old state. If it returns ErrInUse, nothing has changed.
	// After any other error, the node must stop.
	Discard() error

	// Damage returns the first error, wrapping ErrStoreDamaged, with which any reader found the
	// store file corrupt or unreadable. It returns nil if there was none since the last Adopt or
	// Reset, and may be called during Apply.
	Damage() error
	// Halted reports whether damage prevents Apply, and whether it prevents checkpoints. Both last
	// until Adopt. Halted must not be called during Apply.
	Halted() (apply, checkpoints bool)
	// Detached reports whether the store file was removed or replaced while it was open. It is safe
	// for concurrent use, and is also true between Import.Finish and Adopt.
	Detached() bool
	// Scrub returns a step that verifies about limit bytes of the newest checkpoint on the disk,
	// bypassing all caches. from is empty or a position that an earlier step returned, possibly in
	// another process. Scrub returns nil if there is no store file. Neither Import.Finish nor Reset
	// may be called until the step is finished.
	Scrub(from []byte, limit int64) ScrubStep
	// Copy starts a replacement of the store file with a copy of its newest checkpoint, which is
	// read through the caches and the open file. It must not be called during an Import.
	Copy() (Replacement, error)
	// Replay starts a replacement of the store file that is built from all chosen entries, beginning
	// with the first instance. It must not be called during an Import.
	Replay() (Replacement, error)

	// Close closes the state machine's files. It must not be called while any background job is
	// running.
	Close() error
}

// LeaderTasks is the time-dependent part of a state machine, such as the expiry of client leases.
// Apply must be deterministic and cannot read a clock, so the master makes time-based decisions and
// proposes them as ordinary updates.
//
// All methods are called by the goroutine that owns the Replica. Unless documented otherwise, they
// may be called during Apply.
type LeaderTasks interface {
	// Observe processes the changes that have been applied or installed from a snapshot since the
	// previous call. It must not be called during Apply.
	Observe(now Time)
	// History returns the size in bytes of the history of old versions as of the last Observe, and
	// whether this node compacts it automatically when it is the master.
	History() (bytes uint64, compacts bool)
	// HoldsUpdates reports whether the master must propose no client updates, because an update from
	// Updates has to be applied before them.
	HoldsUpdates() bool
	// Lead is called when this node has acquired or regained the master lease in ballot b, after
	// Observe has processed the first entry of that ballot. The methods below are called only while
	// the node holds that lease.
	Lead(now Time, b Ballot)
	// Due returns the time at which Updates should next be called. It returns Never if there is no
	// work before the next call to Observe or Query.
	Due() Time
	// Updates returns a batch of updates for the master to propose, at most MaxLeaderTaskBytes in
	// size. The batch may be lost, or may be chosen under a later master. Each call does a bounded
	// amount of work, so the batch may be empty.
	Updates(now Time) [][]byte
	// Query handles a query from any node, and must tolerate malformed input. The query and the
	// result are at most MaxQueryBytes long. If ready is false, the query is retried after each call
	// to Observe. A query may be repeated and its result may be discarded, so it must be idempotent.
	Query(now Time, query []byte) (result []byte, ready bool)
	// LimitHistory makes Updates compact the history of old versions to about the given number of
	// bytes, unless the operator has turned compaction off. Zero removes the limit.
	LimitHistory(bytes uint64)
}

// ErrInUse indicates that an open view prevents the state machine from freeing its disk space.
var ErrInUse = errors.New("the store file is still being read")

// MaxLeaderTaskBytes is the maximum size of a batch returned by LeaderTasks.Updates.
const MaxLeaderTaskBytes = 96 << 10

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
}

// Slice is a bounded unit of background work that may run on any goroutine. It must tolerate a
// crash after any of its disk operations.
type Slice interface{ Run() }

// Export reads a checkpoint in chunks, in key order, so that it can be sent to a peer as a
// snapshot.
type Export interface {
	Instance() Instance
	Manifest() []byte
	// Read returns a chunk of approximately max bytes and the last key in that chunk. The chunk
	// starts at the first key if begin is set, and otherwise at the key that follows after. Read
	// may be called from any goroutine, but not concurrently.
	Read(after []byte, begin bool, max int) (chunk, last []byte, done bool, err error)
	Close()
}

// RevocableExport wraps the Export of a StateMachine, which its owner may close at any time.
type RevocableExport interface {
	Export
	// Use calls read with the wrapped Export, which stays open until read returns. It fails if that
	// Export has been closed. It must not be called concurrently with itself or with Read.
	Use(read func(Export) error) error
}

// ErrSnapshot indicates that the contents of a snapshot do not match its manifest.
var ErrSnapshot = errors.New("the snapshot does not match its manifest")

// ErrStoreDamaged indicates that part of the store file is corrupt or unreadable.
var ErrStoreDamaged = errors.New("the store is damaged")

// ScrubStep is a bounded part of a scrub.
type ScrubStep interface {
	// Run reads and verifies the data. It runs in a background job.
	Run()
	// Finish returns the position of the next step, which is empty after the last one, and the
	// number of bytes verified. Damage is not returned as an error but recorded for
	// StateMachine.Damage.
	Finish() (next []byte, bytes int64, err error)
}

// Replacement is a store file that is being built from the node's own data.
type Replacement interface {
	Incoming
	// Extend does a bounded amount of work in a background job. A replacement from
	// StateMachine.Replay applies entries, which must follow Instance, and is complete after every
	// call. A replacement from StateMachine.Copy takes no entries.
	Extend(entries []Entry) (complete bool, err error)
}

// Import is a snapshot installation in progress.
type Import interface {
	Incoming
	// After returns the last key that has been imported. begin is true if nothing has been imported
	// yet.
	After() (last []byte, begin bool)
	// Add imports the next chunk. It runs in a background job. If the chunk is malformed, Add
	// returns an error and changes nothing.
	Add(chunk []byte) error
	// Progress returns the number of entries that have been imported, and the number in the whole
	// snapshot. It must not be called during Add.
	Progress() (entries, total uint64)
}

// Incoming is a store file that is being built. The current state remains usable until the new file
// is finished. If the current file is damaged, it is then kept under another name.
type Incoming interface {
	// Instance returns the last instance that the file includes.
	Instance() Instance
	// Finish verifies the imported data against the manifest and durably installs it, so that a
	// restart recovers from the snapshot. It runs in a background job.
	//
	// If Finish returns ErrSnapshot or disk.ErrFull, the snapshot was not installed. After any
	// other error the state on disk is unknown, and the node must stop.
	Finish() error
	// Abort discards the imported data.
	Abort()
}
