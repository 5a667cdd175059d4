package kvstore

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/changefeed"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/lessor"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// By default, a checkpoint is triggered after this many keys, or this many bytes of keys and
// values, have been written.
const (
	DefaultCheckpointEntries = 1 << 20
	DefaultCheckpointBytes   = 128 << 20
)

// DefaultChangeFeedBytes is the default size of the buffer of recent changes that is kept for
// watchers.
const DefaultChangeFeedBytes = 32 << 20

// Options configures a Store. The options cannot change after the Store is created.
//
// CheckpointEntries and CheckpointBytes must be the same on all nodes of a cluster. Otherwise the
// nodes checkpoint at different instances, and their content digests cannot be compared. A user
// function with a given name must also behave identically on all nodes.
type Options struct {
	// Disk holds the store file. If it is nil, the store is in-memory and writes no checkpoints.
	Disk disk.Disk
	// Path is the path of the store file on Disk.
	Path string
	// Cache is the page cache. If it is nil, the store uses a small private cache.
	Cache *tree.Cache

	// CheckpointEntries is the number of written keys that triggers a checkpoint. Zero selects
	// DefaultCheckpointEntries.
	CheckpointEntries uint64
	// CheckpointBytes is the number of written bytes that triggers a checkpoint. Zero selects
	// DefaultCheckpointBytes.
	CheckpointBytes uint64
	// MemtablesPerPoint is the number of memtables that the writes between two cluster-wide
	// checkpoints are split across. Each memtable is written in its own local checkpoint. A higher
	// value saves memory and does not affect digests. Zero means 1.
	MemtablesPerPoint uint64
	// SmallStoreMemtables replaces MemtablesPerPoint while the store is small. It can be higher, because the
	// checkpoints of a small store have few leaves to rewrite. As the store file grows, the number falls to
	// MemtablesPerPoint. Zero has no effect.
	SmallStoreMemtables uint64
	// VacuumPages is the threshold for shrinking the file. Normally, the file shrinks when more
	// than this many pages, and more than a quarter of the file, are free (see
	// tree.Options.VacuumPages). Zero selects tree.DefaultVacuumPages.
	VacuumPages int
	// SlicePages is the approximate number of pages that a checkpoint writes in one step
	// (core.Slice). Zero means 256.
	SlicePages int
	// SkipsBeforeCaching is the number of deleted entries that a scan in an update skips one by one before
	// it uses the cache of empty ranges. It does not affect results. Zero means 64.
	SkipsBeforeCaching int
	// ChangeFeedBytes limits the size of the recent changes that are kept for watchers. Zero selects
	// DefaultChangeFeedBytes.
	ChangeFeedBytes int
	// Revisions specifies how much MVCC history is retained while this node is master.
	Revisions lessor.Retention
	// EnableRevisions makes this node enable the MVCC store when it is master.
	EnableRevisions bool
	// InitialAdmin, if not empty, is the user that this node adds before any client's update when it
	// is the master of a cluster without users.
	InitialAdmin string

	// OpenDamaged makes Open accept a damaged store file, so that the caller can replace it. The file
	// is left in place, and the Store is halted (see Store.Halted). If no checkpoint can be loaded,
	// the Store is also empty.
	OpenDamaged bool

	// Limits restricts the size of updates. The zero value selects command.DefaultLimits.
	Limits    command.Limits
	Functions command.Functions
	// Rare is off except in simulations.
	Rare rare.Hook
}

func (o *Options) setDefaults() {
	if o.Limits == (command.Limits{}) {
		o.Limits = command.DefaultLimits()
	}
	o.CheckpointEntries = cmp.Or(o.CheckpointEntries, DefaultCheckpointEntries)
	o.CheckpointBytes = cmp.Or(o.CheckpointBytes, DefaultCheckpointBytes)
	o.ChangeFeedBytes = cmp.Or(o.ChangeFeedBytes, DefaultChangeFeedBytes)
	o.MemtablesPerPoint = max(o.MemtablesPerPoint, 1)
}

// tree returns the options for opening the store file.
func (o *Options) tree() tree.Options {
	return tree.Options{Cache: o.Cache, VacuumPages: o.VacuumPages, SlicePages: o.SlicePages, WithoutFreeList: o.OpenDamaged,
		Rare: o.Rare}
}

// Store is the replicated state machine of one node. It is used by the node's event loop and by the
// job that applies chosen values. See core.StateMachine for which of them may call each method, and
// for which methods may run concurrently.
type Store struct {
	opts          Options
	base          atomicBase // newest checkpoint and immutable memtable, shared by Apply and the event loop
	changes       *changefeed.Recorder
	lessor        *lessor.Lessor
	functionNames []string
	fingerprints  fingerprintCache
	readOnly      bool // see OpenReadOnly

	// While a job that applies chosen values is running, only that job may access the following
	// fields. The exceptions are the atomic fields, which any goroutine may read.
	applied       core.Instance
	log           core.LogState
	setting       core.Setting // log.Setting, decoded
	revisionFloor int64        // see RevisionFloor
	chain         chainHasher
	applyingAt    core.WallTime // time of the instance that is being applied
	txn           txn
	mvcc          *mvccSpace   // nil until the MVCC store is enabled
	observation   *observation // nil unless Observe was called
	counters      counters
	work          []core.UpdateWork // see Work
	totalWork     workCounter
	policy        atomic.Pointer[auth.Policy]
	loads         atomic.Pointer[[]Load]
	chainDigests  []core.Digest // samples of the apply chain hash that Digests has not returned yet
	applyErr      error         // sticky error returned by every later Apply
	cacheMisses   uint64        // misses of the page cache at the last call to ReadAhead
	// spaceLow is true if, at the last check, the disk lacked the space for two checkpoints of the
	// mutable memtable.
	spaceLow bool

	owner       owner
	failedReads atomic.Uint64
}

// counters tracks the volume of writes. Every node counts in the same way, so that all nodes
// checkpoint at the same instances.
type counters struct {
	// entries and bytes count the writes since the last freeze point (cluster-wide checkpoint).
	entries, bytes uint64
	// memtableEntries and memtableBytes count the writes to the current mutable memtable.
	memtableEntries, memtableBytes uint64
	// entriesAtSpaceCheck is the number of entries that had been written to the mutable memtable
	// when free disk space was last checked.
	entriesAtSpaceCheck uint64
	// work is the total of Store.Work since the memtable was last frozen.
	work int64
}

// owner holds the state that only the node's event loop accesses. Apply never touches it.
type owner struct {
	file        *file   // nil if the store is in-memory or the file is not yet created
	retired     []*file // replaced files that views may still read
	incarnation core.Incarnation
	// mayRebind is set when Keep succeeds. It allows Bind to associate the store with a different
	// log directory.
	mayRebind bool
	// replacing is true from a successful Import, Copy or Replay until its result is adopted or aborted.
	replacing bool
	// unverifiedCopy is the value of tree.Meta.UnverifiedCopy for the next checkpoint.
	unverifiedCopy bool
	// unopened is the damage that prevented Open from loading the store file. The file stays in place
	// until it is replaced.
	unopened          error
	unopenedBytes     int64         // size of that file
	contentDigests    []core.Digest // content digests of the most recent cluster-wide checkpoints
	unreportedDigests []core.Digest // content digests not yet returned by Digests
	running           *checkpoint
	sliceRunning      bool  // true between NextSlice and FinishSlice
	checkpointErr     error // sticky error that prevents further checkpoints and exports
	pagesWritten      int   // total pages written by checkpoints
	checkpointsDone   int   // completed checkpoints, excluding maintenance checkpoints
}

// New returns an empty in-memory store that has applied no instances. It ignores opts.Disk.
func New(opts Options) *Store {
	opts.setDefaults()
	opts.Disk = nil
	return newStore(opts)
}

func newStore(opts Options) *Store {
	s := &Store{opts: opts, chain: newChainHasher(), changes: changefeed.NewRecorder(opts.ChangeFeedBytes)}
	s.lessor = lessor.New(opts.Revisions, opts.Rare, func() uint64 { return s.fingerprints.of(s.Policy()) })
	s.lessor.AddInitialAdmin(opts.InitialAdmin)
	if opts.EnableRevisions {
		s.lessor.EnableAs(func() string { return s.Policy().Admin() })
	}
	s.txn.calls.functions = opts.Functions
	s.functionNames = opts.Functions.Names()
	s.txn.mutable = newMutableMemtable(s.changes, &s.opts, &s.totalWork)
	s.base.p.Store(&base{})
	return s
}

// Open opens the store file and loads its newest checkpoint. Later instances must be replayed from
// the log. If the file does not exist, it is created by Bind.
//
// Open returns tree.ErrDamaged if the file is corrupt, tree.ErrForeign if it is not a store file,
// and tree.ErrNewer if it was written in a newer format.
func Open(opts Options) (*Store, error) {
	opts.setDefaults()
	s := newStore(opts)
	if err := recoverReplacement(opts.Disk, opts.Path); err != nil {
		return nil, err
	}
	t, err := tree.Open(opts.Disk, opts.Path, opts.tree())
	if errors.Is(err, disk.ErrNotExist) {
		return s, nil
	}
	if err != nil {
		return openDamaged(opts, err)
	}
	if err := s.load(t); err != nil {
		return openDamaged(opts, fmt.Errorf("%s: %w", opts.Path, errors.Join(err, t.Close())))
	}
	return s, nil
}

// partSuffix is appended to the file name of a snapshot while it is being installed.
const partSuffix = ".part"

// load initializes the store from the newest checkpoint in t.
func (s *Store) load(t *tree.Tree) error {
	m, err := decodeMeta(t.Meta().State)
	if err != nil {
		return err
	}
	policy, loads, err := decodeExtra(t.Meta().Extra)
	if err != nil {
		return err
	}
	s.policy.Store(policy)
	s.loads.Store(&loads)
	o := &s.owner
	assert(o.file == nil && o.running == nil, "a store file is loaded only after the previous one was retired")
	o.file = &file{tree: t}
	o.incarnation = m.incarnation
	o.unopened = nil
	o.unopenedBytes = 0
	o.checkpointErr = t.Failed()
	o.file.noteDamage(t.Failed())
	o.contentDigests = m.contentDigests
	o.unverifiedCopy = t.Meta().UnverifiedCopy
	s.applied = t.Meta().Applied
	s.setLogState(m.log)
	s.revisionFloor = m.revisionFloor
	s.chain.value = m.chain
	s.applyErr = nil
	s.counters = counters{entries: m.entries, bytes: m.bytes}
	s.txn.mutable = newMutableMemtable(s.changes, &s.opts, &s.totalWork)
	s.changes.Restart(s.applied)
	root := t.Root()
	if m.atFreezePoint {
		o.contentDigests = withDigest(o.contentDigests, contentDigest(root))
	}
	o.unreportedDigests = append([]core.Digest(nil), o.contentDigests...)
	s.chainDigests = nil
	if m.atFreezePoint {
		s.chainDigests = append(s.chainDigests, s.chain.value.digest(s.applied))
	}
	s.base.p.Store(&base{root: root, file: o.file})
	return s.loadMVCC(s.base.p.Load())
}

// create creates and loads an empty store file.
func (s *Store) create() error {
	// A replacement that was begun earlier could bring back the state that Reset or Discard has removed.
	assert(!s.owner.replacing, "a replacement is aborted before the store is emptied")
	m := meta{incarnation: s.owner.incarnation}
	t, err := tree.Create(s.opts.Disk, s.opts.Path, tree.Meta{State: m.encode()}, s.opts.tree())
	if err != nil {
		return err
	}
	return s.load(t)
}

// retire detaches the current store file so that another file can replace it. The old file is
// closed later, once no view references it.
func (s *Store) retire() {
	o := &s.owner
	assert(!o.sliceRunning, "the store file is not replaced while a slice is running")
	if o.file == nil {
		return
	}
	if o.running != nil {
		o.file.tree.Abandon(o.running.tree)
		o.running = nil
	}
	assert(s.base.p.Load().file == o.file, "the base refers to the current store file")
	s.base.p.Load().root.Release()
	o.retired = append(o.retired, o.file)
	o.file = nil
}

// closeRetired closes the replaced store files that are no longer referenced by any view.
func (s *Store) closeRetired() error {
	o := &s.owner
	var failed error
	kept := o.retired[:0]
	for _, f := range o.retired {
		if f.views.Load() > 0 {
			kept = append(kept, f)
			continue
		}
		failed = errors.Join(failed, f.tree.Close())
	}
	clear(o.retired[len(kept):])
	o.retired = kept
	return failed
}

// emptyBytes is an upper bound on the size of an empty store file.
const emptyBytes = 16 * tree.PageSize

// Reset implements core.Replacer. It renames the store file and creates an empty one. Existing
// views continue to read the old file.
func (s *Store) Reset(label string) error {
	if s.opts.Disk == nil {
		return errMemory
	}
	if free, err := s.opts.Disk.Free(); err == nil && free < emptyBytes {
		return fmt.Errorf("%w: not enough free space to create a new store file next to %s", disk.ErrFull, s.opts.Path)
	}
	s.retire()
	if err := s.opts.Disk.Rename(s.opts.Path, s.opts.Path+"."+label); err != nil && !errors.Is(err, disk.ErrNotExist) {
		return err
	}
	if err := s.opts.Disk.SyncDir(path.Dir(s.opts.Path)); err != nil {
		return err
	}
	return s.create()
}

// Discard implements core.Replacer. It deletes the store file and creates an empty one. Existing
// views continue to read the old file, whose space is freed once they are released.
func (s *Store) Discard() error {
	if s.opts.Disk == nil {
		return errMemory
	}
	if free, err := s.opts.Disk.Free(); err == nil && free < emptyBytes && s.owner.file != nil && s.owner.file.views.Load() > 0 {
		return core.ErrInUse // there would be no space for the empty file
	}
	s.retire()
	_ = s.closeRetired() // the contents of these files no longer matter
	if err := s.opts.Disk.Remove(s.opts.Path); err != nil {
		return err
	}
	if err := s.opts.Disk.SyncDir(path.Dir(s.opts.Path)); err != nil {
		return err
	}
	return s.create()
}

// Close implements core.StateMachine. Views must not be read after Close.
func (s *Store) Close() error {
	o := &s.owner
	if o.file == nil {
		return nil
	}
	s.retire()
	s.base.p.Store(&base{})
	var failed error
	for _, f := range o.retired {
		failed = errors.Join(failed, f.tree.Close())
	}
	o.retired = nil
	return failed
}
