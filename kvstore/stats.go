package kvstore

import (
	"math"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// Stats describes a store, for people and metrics.
type Stats struct {
	Tree  tree.Stats // zero without a file
	Cache tree.CacheStats

	MutableEntries, ImmutableEntries int    // entries in memory
	MutableBytes, ImmutableBytes     uint64 // keys and values written to the memtables, overwritten ones included
	SinceFreezePoint                 uint64 // entries since the last freeze point
	FailedReads                      uint64 // reads that met a page they couldn't read

	Checkpoints    int           // finished by this process
	PagesWritten   int           // pages that this process's checkpoints wrote
	Checkpoint     core.Instance // instance of the newest checkpoint
	Keys           uint64        // number of plain keys in that checkpoint
	Content        Digest        // content digest of these
	ContentDigests []core.Digest // content digests of the last freeze points, ascending

	MVCC mvcc.Counters // zero while the feature is off
}

// Bytes estimates how many bytes a scan of the whole store reads.
func (s *Stats) Bytes() uint64 {
	return (s.Tree.Pages-s.Tree.FreePages)*pageBytes + s.MutableBytes + s.ImmutableBytes
}

// Stats returns the figures. Owner only, not during Apply.
func (s *Store) Stats() Stats {
	b := s.base.p.Load()
	c := &s.counters
	o := &s.owner
	st := Stats{MutableEntries: s.txn.mutable.entries.Len() + entriesIn(s.revisedMemtable()), MutableBytes: c.memtableBytes, SinceFreezePoint: c.entries,
		FailedReads: s.failedReads.Load(), Checkpoints: o.checkpointsDone, PagesWritten: o.pagesWritten, ContentDigests: o.contentDigests}
	st.MVCC = s.keeper.Counters()
	if b.immutable != nil {
		st.ImmutableEntries = b.immutable.entries.Len()
		st.ImmutableBytes = b.immutable.writtenBytes
		st.ImmutableEntries += entriesIn(b.immutable.revisedMemtable())
	}
	if o.file != nil {
		st.Tree = o.file.tree.Stats()
		st.Checkpoint, st.Keys, st.Content = b.root.Meta().Applied, b.root.Keys(), b.root.Sum()
	}
	if s.opts.Cache != nil {
		st.Cache = s.opts.Cache.Stats()
	}
	return st
}

func entriesIn(m *memtable) int {
	if m == nil {
		return 0
	}
	return m.entries.Len()
}

// Progress says what the running checkpoint does, and how many of how many entries
// it has written; "" if there is none. Owner only, while no slice is out.
func (s *Store) Progress() (what string, done, total uint64) {
	switch r := s.owner.running; {
	case r == nil:
		return "", 0, 0
	case r.immutable == nil:
		st := s.owner.file.tree.Stats()
		return "store upkeep", 0, st.ToFree + st.VacuumPages
	default:
		done, total = r.tree.Progress()
		return "checkpoint", done, total
	}
}

// Bounds of what a checkpoint adds to the file: every entry may cost a page of its
// own, but no page is written twice, so no more than there are; branch pages and
// the free list come on top.
const (
	pageBytes  = 4096
	needBranch = 16      // one branch page or page of a list for so many others, at least
	needFixed  = 1 << 20 // bytes
)

// Need implements core.StateMachine.
func (s *Store) Need() int64 {
	if s.owner.file == nil {
		return 0
	}
	have := s.owner.file.tree.Stats().FileBytes
	need := s.mutableSpace(have)
	if imm := s.base.p.Load().immutable; imm != nil {
		need += checkpointSpace(have, imm.writtenBytes, imm.policy, &imm.memtable, imm.revisedMemtable())
	}
	return need
}

// Free implements core.StateMachine.
func (s *Store) Free() (uint64, error) {
	if s.opts.Disk == nil {
		return math.MaxUint64, nil // it needs none
	}
	return s.opts.Disk.Free()
}

// mutableSpace is checkpointSpace for the mutable memtables.
func (s *Store) mutableSpace(have int64) int64 {
	return checkpointSpace(have, s.counters.memtableBytes, s.Policy(), &s.txn.mutable.memtable, s.revisedMemtable())
}

// checkpointSpace bounds what the checkpoint of a policy and of memtables, to which size bytes were written,
// adds to a file of have bytes. A memtable may be nil.
func checkpointSpace(have int64, size uint64, policy *auth.Policy, memtables ...*memtable) int64 {
	var entries, apart int64
	for _, m := range memtables {
		if m != nil {
			entries, apart = entries+int64(m.maxTouchedPages()), apart+int64(min(m.blobs, m.entries.Len()))
		}
	}
	rewritten := min(entries*pageBytes, have)
	added := 2*int64(size) + entries*entryHeader + apart*pageBytes // of which the last page may be all but empty
	sum := rewritten + added + int64(policy.Size())
	return sum + sum/needBranch + needFixed
}
