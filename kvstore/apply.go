package kvstore

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/changefeed"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Apply implements core.StateMachine: one result per update of a batch, none for control
// entries. A result is a command.Result, a *Pending whose value is still to be read, or a
// mvcc.Result. A value that can't be decoded changes nothing. After an error the store is of no more use.
func (s *Store) Apply(i core.Instance, v core.Value, wanted bool) ([]any, error) {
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
	results, updates := s.execute(i, v, wanted)
	if s.revised != nil {
		s.endRevisedInstance(v)
	}
	mutable.base.release()
	mutable.base = nil
	s.applyErr = s.failure(i)
	if s.applyErr != nil {
		for _, r := range results {
			core.ReleaseResult(r)
		}
		return nil, s.applyErr
	}
	s.applied = i
	s.changes.EndInstance()
	s.countWrites(v, updates)
	if s.isFreezePoint(v) {
		s.onFreezePoint()
	} else if i%chainDigestEvery == 0 {
		s.recordChainDigest()
	}
	s.freezeIfMemtableFull()
	s.freezeIfSpaceLow()
	return results, nil
}

// failure says why instance i was not executed as on the other nodes; nil if it was.
func (s *Store) failure(i core.Instance) error {
	if err := s.txn.mutable.err; err != nil {
		s.failedReads.Add(1)
		return s.withRepairAdvice(fmt.Errorf("kvstore: %s: instance %d can't be applied: %w", s.opts.Path, i, err))
	}
	if missing := s.txn.calls.missing; missing != nil {
		missing.Instance = i
		return missing
	}
	return nil
}

// freezeIfMemtableFull freezes between two freeze points if the mutable memtable has reached its
// share of them (Options.MemtablesPerPoint), as it does on a node with little memory.
func (s *Store) freezeIfMemtableFull() {
	c := &s.counters
	n := s.opts.MemtablesPerPoint
	full := c.memtableEntries*n >= s.opts.CheckpointEntries || c.memtableBytes*n >= s.opts.CheckpointBytes
	if b := s.base.p.Load(); n > 1 && full && b.root != nil && b.immutable == nil {
		s.freeze(false)
	}
}

// execute carries out a value and adds it to the apply chain. It returns the results, if
// they are wanted, and the number of updates.
func (s *Store) execute(i core.Instance, v core.Value, wanted bool) (results []any, count int) {
	s.txn.calls.beginInstance(v)
	updates, err := v.Updates()
	if !v.IsBatch() || err != nil {
		s.chain.begin(i, 0)
		s.chain.hashBytes(v)
		s.chain.end()
		if v.Sets() && err == nil {
			setting := core.SettingAfter(s.Setting(), i, v)
			s.setting.Store(&setting)
		}
		return nil, 0
	}
	whole := chainsValues(v)
	s.txn.maxFailureText = command.MaxTextBytes
	if whole {
		s.txn.maxFailureText = maxChainedText
	}
	s.chain.begin(i, len(updates))
	if wanted {
		results = make([]any, len(updates))
	}
	for n, encoded := range updates {
		s.txn.longFailureText = ""
		o := s.executeUpdate(encoded)
		var value []byte
		if whole && o.some {
			value = s.txn.mutable.read(&o.value)
		}
		s.chain.hashUpdate(encoded, &o, s.txn.chainedText(&o), value, whole)
		if wanted {
			results[n] = s.result(&o)
		}
	}
	s.chain.end()
	return results, len(updates)
}

func (s *Store) executeUpdate(encoded []byte) outcome {
	u, err := command.Decode(encoded)
	if err != nil {
		// Its text may differ between versions of the decoder, so it is not part of
		// the result.
		return outcome{Result: command.Failed(command.CodeUnknownFailure, command.UnknownFailureText)}
	}
	return s.executeAs(command.Caller(u))
}

// countWrites adds an instance to the counters. Each update counts as at least one entry, and
// the instance as at least its own length: the log grows even if the store doesn't, and only a
// checkpoint lets it be truncated.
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

// chainDigestEvery is how many instances lie between two digests of the apply chain,
// if no freeze point comes first.
const chainDigestEvery = 1024

// maxChainDigests bounds the chain digests that the owner hasn't collected; the newest are kept.
const maxChainDigests = 64

func (s *Store) recordChainDigest() {
	if len(s.chainDigests) >= maxChainDigests {
		s.chainDigests = append(s.chainDigests[:0], s.chainDigests[1:]...)
	}
	s.chainDigests = append(s.chainDigests, s.chain.value.digest(s.applied))
}

// isFreezePoint reports whether the instance just applied is a freeze point.
func (s *Store) isFreezePoint(v core.Value) bool {
	if v.Kind() == core.KindCheckpoint {
		_, err := v.Updates()
		return err == nil
	}
	return s.counters.entries >= s.opts.CheckpointEntries || s.counters.bytes >= s.opts.CheckpointBytes
}

// onFreezePoint restarts the counters and freezes the mutable memtable. A node that is still
// writing the immutable memtable skips the freeze, but restarts the counters too, so that its
// next freeze point is that of all other nodes.
func (s *Store) onFreezePoint() {
	s.counters.entries = 0
	s.counters.bytes = 0
	s.recordChainDigest()
	if b := s.base.p.Load(); b.root != nil && b.immutable == nil {
		s.freeze(true)
	}
}

// freeze turns the mutable memtable into the immutable one; there must be none yet. The swap is
// retried because the owner may publish another tree with the same content meanwhile.
func (s *Store) freeze(point bool) {
	imm := &immutableMemtable{memtable: s.txn.mutable.memtable, applied: s.applied, policy: s.Policy(), writtenEntries: s.counters.memtableEntries, writtenBytes: s.counters.memtableBytes,
		meta: meta{atFreezePoint: point, chain: s.chain.value, entries: s.counters.entries, bytes: s.counters.bytes, setting: s.Setting()}}
	s.txn.mutable.reset()
	if s.revised != nil {
		imm.revised = &immutableMemtable{memtable: s.revised.mutable.memtable}
		s.revised.mutable.reset()
	}
	s.counters.memtableEntries = 0
	s.counters.memtableBytes = 0
	s.counters.entriesAtSpaceCheck = 0
	for {
		b := s.base.p.Load()
		if s.base.p.CompareAndSwap(b, &base{immutable: imm, root: b.root, file: b.file}) {
			return
		}
	}
}

// spaceCheckEvery is how many entries are written between two checks of the free disk space.
const spaceCheckEvery = 1024

// freezeIfSpaceLow freezes early, while the disk still has space for this checkpoint and one
// more: freed pages can be reused only two checkpoints later. A delete needs space too, a page
// at worst, so without this the deletes that should relieve a full disk could never be written.
func (s *Store) freezeIfSpaceLow() {
	b := s.base.p.Load()
	c := &s.counters
	if b.root == nil || c.memtableEntries < c.entriesAtSpaceCheck+spaceCheckEvery {
		return
	}
	c.entriesAtSpaceCheck = c.memtableEntries
	free, err := s.opts.Disk.Free()
	s.spaceLow = err == nil && 2*uint64(s.mutableSpace(b.root.FileBytes())) > free
	if s.spaceLow && b.immutable == nil {
		s.freeze(false)
	}
}

// Applied implements core.StateMachine.
func (s *Store) Applied() core.Instance { return s.applied }

// Chain returns the apply chain after the last Apply. It must not be called during Apply.
func (s *Store) Chain() Chain { return s.chain.value }

// History returns what the newest instances have changed. Any goroutine may ask. It may be ahead of what the
// node has published.
func (s *Store) History() *changefeed.History { return s.changes.History() }

// Setting implements core.StateMachine.
func (s *Store) Setting() []byte {
	if p := s.setting.Load(); p != nil {
		return *p
	}
	return nil
}

// View implements core.StateMachine; it is a *View.
func (s *Store) View() core.View {
	v := &View{memtable: s.txn.mutable.publish(), base: s.base.acquire(), applied: s.applied, chain: s.chain.value, policy: s.Policy(), failedReads: &s.failedReads}
	if s.revised != nil {
		v.revised = s.revised.mutable.publish()
	}
	v.refs.Store(1)
	return v
}
