package core

import "errors"

// This file defines the roles of a StateMachine that replace its store file. A Snapshotter builds the
// new file from the data of a peer, and a Repairer builds it from the node's own data. The Replacer then
// switches to that file.

// Snapshotter sends and receives snapshots. Only the owner may call its methods, and it may do so while
// an apply job is running.
type Snapshotter interface {
	// Export opens the newest checkpoint so that it can be sent to a peer as a snapshot. It returns
	// nil if there is no checkpoint.
	Export() Export
	// Import starts installing a snapshot. manifest is the result of Export.Manifest on the sending
	// node. If keepAs is not empty, Finish keeps the old store file under a new name that contains this label.
	Import(manifest []byte, keepAs string) (Import, error)
	// UnverifiedCopy reports whether the state descends from an Import that was marked as unverified. The
	// mark survives checkpoints, restarts and Repairer.Copy. It is not part of an Export.
	UnverifiedCopy() bool
	// MarkVerified removes that mark. Later checkpoints record the change.
	MarkVerified()
}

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

// Import is a snapshot installation in progress.
type Import interface {
	Incoming
	// After returns the last key that has been imported. begin is true if nothing has been imported
	// yet.
	After() (last []byte, begin bool)
	// Add imports the next chunk. It runs in a background job. If the chunk is malformed, Add
	// returns an error and changes nothing.
	Add(chunk []byte) error
	// SetUnverified specifies whether Finish marks the new store as an unverified copy. The mark must become
	// durable together with the store. Otherwise a crash would let the copy count in the comparison of
	// digests. SetUnverified must not be called during Add or Finish.
	SetUnverified(unverified bool)
	// Progress returns the number of entries that have been imported, and the number in the whole
	// snapshot. It must not be called during Add.
	Progress() (entries, total uint64)
}

// ErrSnapshot indicates that the contents of a snapshot do not match its manifest.
var ErrSnapshot = errors.New("the snapshot does not match its manifest")

// Repairer finds damage in the store file and builds the file again. Only the owner may call its methods.
// It may do so while an apply job is running, except for Halted.
type Repairer interface {
	// Damage returns the first error, wrapping ErrStoreDamaged, with which any reader found the
	// store file corrupt or unreadable. It returns nil if there was none since the last Adopt or Reset.
	Damage() error
	// Halted reports whether damage prevents Apply, and whether it prevents checkpoints. Both last
	// until Adopt.
	Halted() (apply, checkpoints bool)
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
}

// ErrStoreDamaged indicates that part of the store file is corrupt or unreadable.
var ErrStoreDamaged = errors.New("the store is damaged")

// ScrubStep is a bounded part of a scrub.
type ScrubStep interface {
	// Run reads and verifies the data. It runs in a background job.
	Run()
	// Finish returns the position of the next step, which is empty after the last one, and the
	// number of bytes verified. Damage is not returned as an error but recorded for
	// Repairer.Damage.
	Finish() (next []byte, bytes int64, err error)
}

// Replacement is a store file that is being built from the node's own data.
type Replacement interface {
	Incoming
	// Extend does a bounded amount of work in a background job. A replacement from
	// Repairer.Replay applies entries, which must follow Instance, and is complete after every
	// call. A replacement from Repairer.Copy takes no entries.
	Extend(entries []Entry) (complete bool, err error)
}

// Replacer exchanges the whole state. Only the owner may call its methods, and not while any background
// job is running.
type Replacer interface {
	// Adopt switches to the state that a finished Import or Replacement has installed.
	Adopt(i Incoming) error
	// Reset returns the state machine to its initial, empty state. The old state is kept on disk
	// under a name that ends in label. If Reset returns disk.ErrFull, nothing has changed.
	Reset(label string) error
	// Discard is like Reset, but deletes the old state. If it returns ErrInUse, nothing has changed.
	// After any other error, the node must stop.
	Discard() error
}

// ErrInUse indicates that an open view prevents the state machine from freeing its disk space.
var ErrInUse = errors.New("the store file is still being read")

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
