package core

// This file defines the roles of a StateMachine that move applied updates to the disk.

// Memtables describes and freezes the state that is not in a checkpoint yet. Only the owner may call
// its methods, and not while an apply job is running.
type Memtables interface {
	// Dirty reports whether anything has been applied since the last freeze point. A local checkpoint
	// does not reset it.
	Dirty() bool
	// Freeze makes the current memtable immutable so that it is checkpointed, for a clean shutdown
	// or at an operator's request. Unlike a checkpoint that the log triggers, this is local to the
	// node and does not affect any digest.
	//
	// Freeze returns false if there is already an immutable memtable, or if the two most recent
	// checkpoints already reflect the current state and this process has written a checkpoint. The
	// checkpoints of an earlier process do not allow the log to be shortened, so the repair of an idle
	// node's log could otherwise never finish.
	Freeze() bool
	// Need returns an upper bound, in bytes, on the additional disk space that the running
	// checkpoint and the next one may use.
	Need() int64
	// Digests returns the digests that have been computed since the previous call.
	Digests() []Digest
}

// Checkpointer writes checkpoints to the store file and describes them. Only the owner may call its
// methods. It may do so while an apply job is running, because they move data without changing the
// contents that Apply and views observe.
type Checkpointer interface {
	// Immutable returns the last instance in the immutable memtable, which is waiting to be
	// checkpointed or is being checkpointed. It returns 0 if there is no such memtable.
	Immutable() Instance
	// NextSlice returns the next unit of background work, which either checkpoints the immutable
	// memtable or maintains the store file. It returns nil if there is no work. A checkpoint of the
	// immutable memtable is started only if log is true, which indicates that the memtable's
	// entries are durable in the log.
	NextSlice(log bool) Slice
	// FinishSlice completes a Slice that has run. At most one Slice is outstanding at a time. After an
	// error other than disk.ErrFull, the store file must not be used again.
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
}

// Slice is a bounded unit of background work that may run on any goroutine. It must tolerate a
// crash after any of its disk operations.
type Slice interface{ Run() }

// DiskProbe examines the state machine's disk, which may differ from the log's disk. Its methods are
// safe for concurrent use.
type DiskProbe interface {
	// Free returns the free space in bytes.
	Free() (uint64, error)
	// Detached reports whether the store file was removed or replaced while it was open. It is also
	// true between Incoming.Finish and Replacer.Adopt.
	Detached() bool
}
