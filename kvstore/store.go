package kvstore

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/changefeed"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/lessor"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// Freeze points come after so many keys written, or so many bytes of keys and
// values, by default.
const (
	DefaultCheckpointEntries = 1 << 20
	DefaultCheckpointBytes   = 128 << 20
)

// DefaultHistoryBytes is how many bytes of the newest changes are kept for watchers, by default.
const DefaultHistoryBytes = 32 << 20

// Options are fixed for the life of a Store. CheckpointEntries and CheckpointBytes must be the
// same on all nodes of a cluster: with other freeze points digests are not compared. So must be
// what a function of one name does.
type Options struct {
	Disk  disk.Disk   // nil: a store in memory only, without checkpoints
	Path  string      // of the store file on Disk
	Cache *tree.Cache // of pages; nil: a small one of its own

	CheckpointEntries uint64 // 0: DefaultCheckpointEntries
	CheckpointBytes   uint64 // 0: DefaultCheckpointBytes
	// MemtablesPerPoint divides the writes between two freeze points among that many memtables, each
	// with its own checkpoint. It saves memory and changes no digest; 0: 1.
	MemtablesPerPoint uint64
	// VacuumPages is the threshold for shrinking the file: more than this many pages, and more than
	// a quarter of the file, must be free; 0: tree.DefaultVacuumPages.
	VacuumPages int
	// SlicePages is how many pages a slice of a checkpoint writes, about; 0: 256.
	SlicePages int
	// HistoryBytes bounds the changes that are kept for watchers; 0: DefaultHistoryBytes.
	HistoryBytes int
	// Revisions says how much history of the revised key space this node keeps as master.
	Revisions lessor.Retention

	Limits    command.Limits // zero: command.DefaultLimits
	Functions command.Functions
}

// RegisterFunction adds a user function. A name that is taken panics.
func (o *Options) RegisterFunction(name string, fn command.Function) {
	if o.Functions == nil {
		o.Functions = command.Functions{}
	}
	o.Functions.Register(name, fn)
}

func (o *Options) setDefaults() {
	if o.Limits == (command.Limits{}) {
		o.Limits = command.DefaultLimits()
	}
	o.CheckpointEntries = cmp.Or(o.CheckpointEntries, DefaultCheckpointEntries)
	o.CheckpointBytes = cmp.Or(o.CheckpointBytes, DefaultCheckpointBytes)
	o.HistoryBytes = cmp.Or(o.HistoryBytes, DefaultHistoryBytes)
	o.MemtablesPerPoint = max(o.MemtablesPerPoint, 1)
}

// tree returns the options of the store's file.
func (o *Options) tree() tree.Options {
	return tree.Options{Cache: o.Cache, VacuumPages: o.VacuumPages, SlicePages: o.SlicePages}
}

// Store is the state machine of one node. It implements core.StateMachine, which says which
// methods belong to the apply job, which to the owner (the node's loop), and which may overlap.
type Store struct {
	opts          Options
	base          atomicBase // what the apply job and the owner share
	changes       *changefeed.Recorder
	keeper        *lessor.Lessor
	functionNames []string

	// These fields belong to the apply job.
	applied      core.Instance
	chain        chainHasher
	txn          txn
	revised      *revisedSpace // nil while the feature is off
	counters     counters
	setting      atomic.Pointer[[]byte]
	policy       atomic.Pointer[auth.Policy]
	chainDigests []core.Digest // not yet collected by the owner
	applyErr     error         // once set, every Apply fails with it
	spaceLow     bool          // the disk lacks space for two checkpoints of the mutable memtable

	owner       owner
	failedReads atomic.Uint64
}

// counters say how much was written, by a rule that is the same on every node.
type counters struct {
	entries, bytes                 uint64 // since the last freeze point
	memtableEntries, memtableBytes uint64 // since the last freeze
	entriesAtSpaceCheck            uint64 // memtableEntries at the last check of free disk space
}

// owner is the state that only the store's owner touches, never the apply job.
type owner struct {
	file              *file   // nil: in memory only, or not yet made
	retired           []*file // replaced files that views may still read
	incarnation       core.Incarnation
	mayRebind         bool          // Keep succeeded, so Bind may change the incarnation
	contentDigests    []core.Digest // content digests of the last freeze points
	unreportedDigests []core.Digest // those of contentDigests that are not yet collected
	running           *checkpoint
	sliceRunning      bool  // true between NextSlice and FinishSlice
	checkpointErr     error // once set, no checkpoint or export begins
	pagesWritten      int   // pages that checkpoints wrote
	checkpointsDone   int   // finished checkpoints, without those of upkeep
}

// New returns an empty store in memory, before the first instance. It ignores opts.Disk.
func New(opts Options) *Store {
	opts.setDefaults()
	opts.Disk = nil
	return newStore(opts)
}

func newStore(opts Options) *Store {
	s := &Store{opts: opts, chain: newChainHasher(), changes: changefeed.NewRecorder(opts.HistoryBytes), keeper: lessor.New(opts.Revisions)}
	s.txn.calls.functions, s.functionNames = opts.Functions, opts.Functions.Names()
	s.txn.mutable = newMutableMemtable(s.changes)
	s.base.p.Store(&base{})
	return s
}

// Open opens the store on a disk, at its newest checkpoint; the log has what came
// after it. If there is none, Bind makes it. A damaged, foreign or newer file is
// refused (tree.ErrDamaged, tree.ErrForeign, tree.ErrNewer).
func Open(opts Options) (*Store, error) {
	opts.setDefaults()
	s := newStore(opts)
	if err := opts.Disk.Remove(opts.Path + partSuffix); err != nil && !errors.Is(err, disk.ErrNotExist) {
		return nil, err
	}
	t, err := tree.Open(opts.Disk, opts.Path, opts.tree())
	if errors.Is(err, disk.ErrNotExist) {
		return s, nil
	}
	if err != nil {
		return nil, s.withRepairAdvice(err)
	}
	if err := s.load(t); err != nil {
		return nil, errors.Join(err, t.Close())
	}
	return s, nil
}

// partSuffix is the end of the name of a snapshot that is being installed.
const partSuffix = ".part"

// load sets the store's state to the newest checkpoint of a tree.
func (s *Store) load(t *tree.Tree) error {
	m, err := decodeMeta(t.Meta().State)
	if err != nil {
		return err
	}
	policy, err := auth.Decode(t.Meta().Extra)
	if err != nil {
		return err
	}
	s.policy.Store(policy)
	o := &s.owner
	o.file = &file{tree: t}
	o.incarnation = m.incarnation
	o.contentDigests = m.contentDigests
	s.applied = t.Meta().Applied
	s.chain.value = m.chain
	s.applyErr = nil
	s.counters = counters{entries: m.entries, bytes: m.bytes}
	s.setting.Store(nil)
	if m.setting != nil {
		s.setting.Store(&m.setting)
	}
	s.txn.mutable = newMutableMemtable(s.changes)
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
	return s.loadRevised(s.base.p.Load())
}

// create makes the file of an empty state.
func (s *Store) create() error {
	m := meta{incarnation: s.owner.incarnation}
	t, err := tree.Create(s.opts.Disk, s.opts.Path, tree.Meta{State: m.encode()}, s.opts.tree())
	if err != nil {
		return err
	}
	return s.load(t)
}

// retire lets go of the open file, for another one to take its place: it is
// closed when no view needs it.
func (s *Store) retire() {
	o := &s.owner
	if o.sliceRunning {
		panic("kvstore: the file changes while a slice is out")
	}
	if o.running != nil {
		o.file.tree.Abandon(o.running.tree)
		o.running = nil
	}
	s.base.p.Load().root.Release()
	o.retired = append(o.retired, o.file)
	o.file = nil
}

// closeRetired closes the files that nobody reads any more.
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

// Reset implements core.StateMachine. The file is renamed, and views on it stay.
func (s *Store) Reset(label string) error {
	if s.opts.Disk == nil {
		s.txn.mutable = newMutableMemtable(s.changes)
		s.applied = 0
		s.chain.value = Chain{}
		s.counters = counters{}
		s.applyErr = nil
		s.chainDigests = nil
		s.setting.Store(nil)
		s.policy.Store(nil)
		s.changes.Restart(0)
		return s.loadRevised(&base{})
	}
	if free, err := s.opts.Disk.Free(); err == nil && free < emptyBytes {
		return fmt.Errorf("%w: no room for a new store beside %s", disk.ErrFull, s.opts.Path)
	}
	s.retire()
	if err := s.opts.Disk.Rename(s.opts.Path, s.opts.Path+"."+label); err != nil {
		return err
	}
	if err := s.opts.Disk.SyncDir(path.Dir(s.opts.Path)); err != nil {
		return err
	}
	return s.create()
}

// Close implements core.StateMachine. Views can't be read after it.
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

// withRepairAdvice adds advice for the operator to the error of a damaged or unreadable store
// file. The file may be moved away, since the log or a peer has all that it holds.
func (s *Store) withRepairAdvice(err error) error {
	if !errors.Is(err, tree.ErrDamaged) && !errors.Is(err, disk.ErrIO) {
		return err
	}
	return fmt.Errorf("%w; move %s away and start again: the node makes the store anew from its log or from a peer "+
		"(a cluster of one whose log begins later wants a backup)", err, s.opts.Path)
}
