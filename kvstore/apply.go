package kvstore

import (
	"bytes"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/kvstore/changefeed"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Apply implements core.Applier. If wanted is true, it returns one result for each update of a
// batch, and none for a control entry. Each result is a command.Result, an mvcc.Result, or a
// *Pending whose value has not been read yet.
//
// A value that cannot be decoded or is fenced changes no keys, but is still hashed into the apply
// chain. After Apply returns an error, every later call returns the same error until Adopt or Reset
// replaces the state.
func (s *Store) Apply(t core.Transition, wanted bool) ([]any, error) {
	i, v := t.Instance, t.Value
	if i != s.applied+1 {
		panic(fmt.Sprintf("kvstore: instance %d applied after %d", i, s.applied))
	}
	if s.applyErr != nil {
		return nil, s.applyErr
	}
	mutable := &s.txn.mutable
	mutable.base = s.base.acquire()
	mutable.writtenEntries = 0
	mutable.writtenBytes = 0
	var results []any
	bug := catchPanic(i, func() {
		results = s.execute(&t, wanted)
		if s.mvcc != nil {
			s.endMVCCInstance(v)
		}
	})
	mutable.base.release()
	mutable.base = nil
	s.applyErr = s.failure(i, bug)
	if s.applyErr != nil {
		for _, r := range results {
			core.ReleaseResult(r)
		}
		return nil, s.applyErr
	}
	s.applied = i
	s.setLogState(t.After)
	s.changes.EndInstance()
	s.countWrites(v, len(t.Updates))
	if s.isFreezePoint(v) {
		s.onFreezePoint()
	} else if i%core.Instance(rare.Limit(s.opts.Rare, rare.ChainDigests, chainDigestEvery)) == 0 {
		s.recordChainDigest()
	}
	s.freezeIfMemtableFull()
	s.freezeIfSpaceLow()
	s.freezeIfReplayIsLong()
	return results, nil
}

// minMemtableShare determines how far the memtables of a large store grow: to the size of the store file
// divided by this number.
const minMemtableShare = 16

// mediumStoreMemtables is the number of memtables per interval above which each memtable must reach twice the
// share that minMemtableShare gives. More memtables save little memory, so they are used only if their
// checkpoints are cheap.
const mediumStoreMemtables = 3

// memtablesPerPoint returns the current number of memtables between two freeze points.
//
// With keys in random order, a checkpoint rewrites a leaf for almost every key, until its memtable has about as
// many keys as the tree has leaves. The memtables must therefore grow with the store, or a load would slow down.
func (s *Store) memtablesPerPoint() uint64 {
	n := s.opts.SmallStoreMemtables
	if root := s.base.p.Load().root; root != nil {
		affordable := minMemtableShare * s.opts.CheckpointBytes / uint64(root.FileBytes())
		n = min(n, affordable, max(affordable/2, mediumStoreMemtables))
	}
	return max(n, s.opts.MemtablesPerPoint)
}

// memtableLimits returns the number of entries and bytes at which the mutable memtable is full.
func (s *Store) memtableLimits() (entries, bytes uint64) {
	c := &s.counters
	n := s.memtablesPerPoint()
	return memtableLimit(s.opts.CheckpointEntries, c.entries, c.memtableEntries, n), memtableLimit(s.opts.CheckpointBytes, c.bytes, c.memtableBytes, n)
}

// memtableLimit returns the size at which a memtable is full, which is at most 1/n of the interval
// between two freeze points. sincePoint is the amount written since the last freeze point, and size
// is the amount in the memtable.
//
// The writes up to the next freeze point are divided into memtables of equal size, so that the last
// one ends there. Full then ensures that no checkpoint is pending at that point. With a fixed size,
// a node that had missed one freeze point would stay out of step. Under a heavy load, it would miss
// the later ones too, and have no content digest to compare.
func memtableLimit(interval, sincePoint, size, n uint64) uint64 {
	if n == 1 {
		return interval
	}
	// A memtable that began just before the freeze point ignores it, because updates would otherwise
	// have to wait for most of the pending checkpoint.
	remaining := max(interval-min(sincePoint, interval)+size, interval/(2*n), 1)
	memtables := (remaining*n + interval - 1) / interval
	return (remaining + memtables - 1) / memtables
}

// freezeIfMemtableFull starts a local checkpoint between two cluster-wide ones, to keep memtables
// small. It does nothing if there is only one memtable per freeze point, the store has
// no file, or a checkpoint is pending.
func (s *Store) freezeIfMemtableFull() {
	c := &s.counters
	entries, bytes := s.memtableLimits()
	full := c.memtableEntries >= entries || c.memtableBytes >= bytes
	if b := s.base.p.Load(); full && s.memtablesPerPoint() > 1 && b.root != nil && b.immutable == nil {
		s.freeze(false)
	}
}

// execute executes the updates of t and adds the instance to the running hash of applied instances. It
// returns the results if wanted is true.
func (s *Store) execute(t *core.Transition, wanted bool) (results []any) {
	s.txn.calls.missing = nil
	s.work = s.work[:0]
	s.chain.fast = s.usesFastHash()
	s.chain.begin(t.Instance, len(t.Updates))
	if !t.Executes {
		s.chain.hashBytes(t.Value)
		s.chain.end()
		return nil
	}
	s.applyingAt = t.After.Clock.Time
	if wanted {
		results = make([]any, len(t.Updates))
	}
	for n, encoded := range t.Updates {
		if s.observation != nil {
			s.observeUpdate(Cause{Index: n, Shared: len(t.Updates) > 1}, encoded)
		}
		workBefore := s.TotalWork()
		o := s.executeUpdate(encoded)
		s.noteWork(n, s.TotalWork()-workBefore, len(encoded))
		s.chain.hashUpdate(encoded, &o)
		if s.observation != nil && s.observation.Deletion != nil {
			s.observation.reportDeletions(s.observation.cause.Update, o.Code, o.mvccResult)
		}
		if wanted {
			results[n] = s.result(&o)
		}
	}
	s.chain.end()
	return results
}

func (s *Store) executeUpdate(encoded []byte) outcome {
	u, err := command.Decode(encoded)
	if err != nil {
		// The decoder's error text is left out of the result, because results are hashed and
		// compared across nodes, and the text may differ between versions.
		return outcome{Result: command.Failed(command.CodeUnknownFailure, command.UnknownFailureText)}
	}
	if err := checkCredential(s.Policy(), u); err != nil {
		return policyOutcome(err)
	}
	return s.executeAs(command.Caller(u))
}

// countWrites adds a batch of updates to the counters that trigger checkpoints. Control entries are
// not counted.
//
// Updates that write nothing still grow the log, which can be truncated only after a checkpoint. A
// batch therefore counts as at least one entry per update, and as at least its encoded length in
// bytes.
func (s *Store) countWrites(v core.Value, updates int) {
	if updates == 0 {
		return
	}
	entries := uint64(max(updates, s.txn.mutable.writtenEntries))
	bytes := uint64(max(len(v), s.txn.mutable.writtenBytes))
	c := &s.counters
	c.entries += entries
	c.bytes += bytes
	c.memtableEntries += entries
	c.memtableBytes += bytes
}

// chainDigestEvery is the number of instances between two samples of the apply chain, the running
// hash that nodes compare to detect divergence. A sample is also taken at every cluster-wide
// checkpoint.
const chainDigestEvery = 1024

// maxChainDigests is the maximum number of samples of the apply chain hash that are buffered until
// the next call to Digests. The oldest are dropped first.
const maxChainDigests = 64

func (s *Store) recordChainDigest() {
	if len(s.chainDigests) >= maxChainDigests {
		s.chainDigests = append(s.chainDigests[:0], s.chainDigests[1:]...)
	}
	s.chainDigests = append(s.chainDigests, s.chain.value.digest(s.applied))
}

// isFreezePoint reports whether the instance that was just applied is a freeze point, that is, an
// instance at which a checkpoint is due on all nodes.
func (s *Store) isFreezePoint(v core.Value) bool {
	if v.Kind() == core.KindCheckpoint {
		_, err := v.Updates()
		return err == nil
	}
	return s.counters.entries >= s.opts.CheckpointEntries || s.counters.bytes >= s.opts.CheckpointBytes
}

// onFreezePoint is called at each instance where all nodes are due to checkpoint. It resets the
// write counters and freezes the mutable memtable. If the previous checkpoint is still being
// written, it only resets the counters, so that this node stays on the same checkpoint schedule as
// the others.
func (s *Store) onFreezePoint() {
	s.counters.entries = 0
	s.counters.bytes = 0
	s.recordChainDigest()
	if b := s.base.p.Load(); b.root != nil && b.immutable == nil {
		s.freeze(true)
	}
}

// freeze makes the mutable memtable immutable and starts a new one. There must not already be an
// immutable memtable. The compare-and-swap is retried because the event loop may concurrently
// publish a new tree with the same content.
func (s *Store) freeze(point bool) {
	if s.readOnly {
		return
	}
	assert(s.applyErr == nil, "the writes of a failed instance never reach a checkpoint")
	imm := &immutableMemtable{memtable: s.txn.mutable.memtable, applied: s.applied, policy: s.Policy(), loads: s.Loads(),
		writtenBytes: s.counters.memtableBytes,
		meta: meta{atFreezePoint: point, chain: s.chain.value, entries: s.counters.entries, bytes: s.counters.bytes,
			log: s.log, revisionFloor: s.revisionFloor}}
	s.txn.mutable.reset()
	if s.mvcc != nil {
		imm.mvcc = &immutableMemtable{memtable: s.mvcc.mutable.memtable}
		s.mvcc.mutable.reset()
	}
	s.counters.memtableEntries = 0
	s.counters.memtableBytes = 0
	s.counters.entriesAtSpaceCheck = 0
	s.counters.work = 0
	for {
		b := s.base.p.Load()
		assert(b.immutable == nil, "a memtable is frozen only after the previous one has been checkpointed")
		if s.base.p.CompareAndSwap(b, &base{immutable: imm, root: b.root, file: b.file}) {
			return
		}
	}
}

// spaceCheckEvery is the number of entries written between two checks of the free disk space.
const spaceCheckEvery = 1024

// freezeIfSpaceLow starts a checkpoint early when the disk is nearly full. Even a delete needs up
// to one page of space, so without an early checkpoint the deletes that are meant to free the disk
// could never be written.
//
// Space is low if the disk cannot hold two worst-case checkpoints of the mutable memtable. Two are
// needed because freed pages can be reused only two checkpoints later. If a checkpoint is already
// pending, freezeIfSpaceLow only sets spaceLow, which makes updates wait.
func (s *Store) freezeIfSpaceLow() {
	b := s.base.p.Load()
	c := &s.counters
	if b.root == nil || c.memtableEntries < c.entriesAtSpaceCheck+uint64(rare.Limit(s.opts.Rare, rare.SpaceChecks, spaceCheckEvery)) {
		return
	}
	c.entriesAtSpaceCheck = c.memtableEntries
	free, err := s.opts.Disk.Free()
	s.spaceLow = err == nil && 2*uint64(s.mutableSpace(b.root.FileBytes())) > free
	if s.spaceLow && b.immutable == nil {
		s.freeze(false)
	}
}

// Applied implements core.Applier.
func (s *Store) Applied() core.Instance { return s.applied }

// Chain returns the running hash of all applied instances and their results. It must not be called
// during Apply.
func (s *Store) Chain() Chain { return s.chain.value }

// ChangeFeed returns the changes made by the most recent instances. It may include instances that the
// node has not yet published to readers. It is safe to call from any goroutine.
func (s *Store) ChangeFeed() *changefeed.Feed { return s.changes.ChangeFeed() }

// LogState implements core.Applier.
func (s *Store) LogState() core.LogState { return s.log }

// setLogState replaces s.log, and decodes its setting if that has changed.
func (s *Store) setLogState(log core.LogState) {
	if !bytes.Equal(log.Setting, s.log.Setting) {
		s.setting, _ = core.DecodeSetting(log.Setting) // an undecodable setting counts as the zero value
	}
	s.log = log
}

// View implements core.Applier. The concrete type of the result is *View.
func (s *Store) View() core.View {
	assert(s.txn.mutable.base == nil, "a view is created only between two instances")
	v := &View{memtable: s.txn.mutable.publish(), base: s.base.acquire(), applied: s.applied, chain: s.chain.value, policy: s.Policy(), fingerprints: &s.fingerprints, failedReads: &s.failedReads,
		rare: s.opts.Rare}
	if s.mvcc != nil {
		v.mvcc = s.mvcc.mutable.publish()
	}
	v.refs.Store(1)
	return v
}
