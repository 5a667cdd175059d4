package core

import "errors"

// StateMachine is what a Replica drives: the store of one node, in memtables
// over checkpoints on disk. It stands here, and not beside the Replica, so that
// a store needs to know no more than this package.
//
// Admit may be called by anybody at any time. Apply runs inside one job at a
// time, a Slice and an Import inside one job each, all of them beside the
// others; everything else is called by the owner of the Replica, and where it
// says so, only while Apply, or nothing at all, runs.
type StateMachine interface {
	// Owner returns the incarnation of the log directory that the state belongs to; zero: none.
	Owner() Incarnation
	// Keep lets Bind take the state of another log directory, for a log of this cluster (zero: of
	// none yet), and makes sure that a restart finds its newest checkpoint. It refuses a backup,
	// and a state that is of another cluster or can't tell.
	Keep(cluster Incarnation) error
	// Bind ties the state to the log directory of that incarnation: a new state takes
	// it, and one that belongs to another is refused unless it was kept. Called once, before Apply.
	Bind(incarnation Incarnation) error
	// Grows says whether an update may need space on the disk: a node that is short
	// of it refuses those, and lets deletes pass.
	Grows(update []byte) bool
	// Admit says whether an update may enter the log: it looks at the update and at
	// fixed limits, not at the state. What passed can't stop a node later. Any goroutine.
	Admit(update []byte) error
	// Functions returns the names of the user functions that it can execute. They never change.
	Functions() []string
	// Apply executes instance i, the one after Applied: one result per update of a
	// batch, none for control entries, nor if they aren't wanted: then it spends nothing
	// on them. Each result goes to ReleaseResult. It is total; an error says that the own
	// state can't be read any more, or is a *MissingFunctionError: this node must not go on.
	Apply(i Instance, v Value, wanted bool) ([]any, error)
	// Applied returns the last instance that was applied. Not during Apply.
	Applied() Instance
	// View returns the state after the last Apply, counted once for the caller.
	// Not during Apply, unless by the job that applied.
	View() View
	// Setting returns what the applied waivers come to (SettingAfter), encoded; nil:
	// there was none.
	Setting() []byte
	// Duties returns what a master does for the state by its own clock; always the same.
	LeaderTasks() LeaderTasks

	// Full says that there is no room in memory before the running checkpoint has come
	// further: apply waits, and a master admits nothing more. Not during Apply.
	Full() bool
	// Dirty says that something was applied since the last freeze point. Not during
	// Apply.
	Dirty() bool
	// Immutable returns the instance of the immutable memtable, which waits to be written or is being
	// written; 0: there is none. Not during Apply.
	Immutable() Instance
	// Freeze makes the memtable immutable, for a clean stop or an operator: it is no freeze point,
	// and changes no digest. Not during Apply. False if there is an immutable one already, or both
	// checkpoints are of the present state.
	Freeze() bool
	// Need is an upper bound of what the running and the next checkpoint may add to
	// the disk, in bytes. Not during Apply.
	Need() int64
	// Free returns how many bytes that disk has left, which may be another one than the
	// log's. Any goroutine.
	Free() (uint64, error)
	// NextSlice hands out the next piece of background work: of the checkpoint of the immutable
	// memtable, or of looking after the file. Nil: nothing to do. A checkpoint is begun only if log
	// says that its entries are durable in the log. One slice is out at a time, until FinishSlice
	// takes it back, both also during Apply: what Apply and views read changes its place, not its
	// content. An error other than disk.ErrFull means that the file must not be used any more.
	NextSlice(log bool) Slice
	FinishSlice(s Slice) error
	// Shrink makes the next slices give back free space of the file even if it is little.
	Shrink()
	// Checkpoints returns the instances of the newest durable checkpoint and of the
	// one before, either of which a restart may find.
	Checkpoints() (newest, older Instance)
	// CheckpointBytes returns about how large the newest checkpoint is, without free space.
	CheckpointBytes() int64
	// Installed says that the newest checkpoint came by a snapshot, not from the log.
	Installed() bool
	// Digests returns the digests that are new since the last call. Not during Apply.
	Digests() []Digest

	// Export reads the newest checkpoint for a peer; nil: there is none.
	Export() Export
	// Import begins to install a snapshot; manifest is an Export's.
	Import(manifest []byte) (Import, error)
	// Adopt goes on from the state that a finished Import has put in place. Not
	// while anything runs.
	Adopt(i Import) error
	// Reset throws the state away: it is kept aside on the disk under a name that
	// ends in label, and the state machine is as new. Not while anything runs. After
	// disk.ErrFull nothing has changed.
	Reset(label string) error
	// Close gives up the files. Not while anything runs.
	Close() error
}

// Duties is the part of a state machine that depends on time. Apply never does: the master decides, and says
// so in updates of its own. All methods belong to the owner of the Replica, and may be called during Apply
// unless they say otherwise.
type LeaderTasks interface {
	// Observe takes in what has been applied or adopted since the last call. Not during Apply.
	Observe(now Time)
	// Lead says that this node has just got the read lease, and has observed its barrier. The other methods
	// are called only while it keeps that lease.
	Lead(now Time, b Ballot)
	// Due is when Updates has something to do; Never: not before the next Observe or Answer.
	Due() Time
	// Updates returns a batch of at most MaxLeaderTaskBytes to propose. It may be lost, or chosen under a later master.
	// It is empty after a slice of work that has led to none.
	Updates(now Time) [][]byte
	// Answer answers a host's question. One that is not ready is put again after each Observe.
	Answer(now Time, question any) (answer any, ready bool)
}

// MaxLeaderTaskBytes bounds a batch of a master's own updates.
const MaxLeaderTaskBytes = 96 << 10

// ReleaseResult lets go of what a result of Apply may hold in the state machine. The code that
// has used or drops one calls it, once.
func ReleaseResult(result any) {
	if r, holds := result.(interface{ Release() }); holds {
		r.Release()
	}
}

// View is an immutable state for readers on any goroutine. It is reference-counted: each holder
// releases it once.
type View interface {
	// Retain adds one to the count; false if it was zero, so that the view is gone.
	Retain() bool
	Release()
}

// Slice is a bounded piece of work for any goroutine. A crash may end it after
// any disk operation.
type Slice interface{ Run() }

// Export is a checkpoint that is read in chunks, in the order of the keys.
type Export interface {
	Instance() Instance
	Manifest() []byte
	// Read returns the chunk of about max bytes whose entries come after the key
	// (begin: the first), and its last key; on any goroutine, one at a time.
	Read(after []byte, begin bool, max int) (chunk, last []byte, done bool, err error)
	Close()
}

// ErrSnapshot says that a snapshot is not what its manifest announces.
var ErrSnapshot = errors.New("the snapshot is not what was announced")

// Import is a snapshot that is being installed beside the present state.
type Import interface {
	Instance() Instance
	// After returns the last key taken in; begin: none yet.
	After() (last []byte, begin bool)
	// Add takes in the next chunk; in a job. Foreign bytes that are wrong give an
	// error, and change nothing.
	Add(chunk []byte) error
	// Finish verifies the whole against the manifest and puts it in place, durably;
	// in a job. After it the snapshot is what a restart finds. After ErrSnapshot and
	// disk.ErrFull it is not in place; after any other error nobody can tell, and the
	// node must stop.
	Finish() error
	// Abort throws away what was taken in.
	Abort()
}
