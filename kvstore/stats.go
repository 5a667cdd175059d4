package kvstore

import (
	"math"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// Stats holds statistics about a store, for status output and metrics.
type Stats struct {
	Tree  tree.Stats // statistics of the store file, or zero if there is none
	Cache tree.CacheStats

	MutableEntries, ImmutableEntries int // number of entries in each memtable
	// MutableBytes and ImmutableBytes are the bytes of keys and values written to each memtable,
	// including values that have since been overwritten.
	MutableBytes, ImmutableBytes uint64
	// FailedReads is the number of reads that failed on a corrupt or unreadable page.
	FailedReads uint64

	Checkpoints    int           // checkpoints completed by this process, excluding maintenance checkpoints
	PagesWritten   int           // pages written by the checkpoints of this process
	Keys           uint64        // number of native keys in the newest checkpoint
	Content        Digest        // content digest of the native keys in the newest checkpoint
	ContentDigests []core.Digest // content digests of recent checkpoints, oldest first

	// TwoTrees is true if the latest checkpoint contains the MVCC store.
	TwoTrees bool

	MVCC mvcc.Counters // counters of the MVCC store, or zero if it is disabled
}

// Bytes estimates how many bytes a scan of the whole store reads.
func (s *Stats) Bytes() uint64 {
	return (s.Tree.Pages-s.Tree.FreePages)*pageBytes + s.MutableBytes + s.ImmutableBytes
}

// Stats returns the store's statistics. It must be called from the event loop, and not during
// Apply.
func (s *Store) Stats() Stats {
	b := s.base.p.Load()
	c := &s.counters
	o := &s.owner
	st := Stats{MutableEntries: s.txn.mutable.entries.Len() + entriesIn(s.mvccMemtable()),
		MutableBytes: c.memtableBytes,
		FailedReads:  s.failedReads.Load(), Checkpoints: o.checkpointsDone, PagesWritten: o.pagesWritten, ContentDigests: o.contentDigests}
	st.MVCC = s.lessor.Counters()
	if b.immutable != nil {
		st.ImmutableEntries = b.immutable.entries.Len()
		st.ImmutableBytes = b.immutable.writtenBytes
		st.ImmutableEntries += entriesIn(b.immutable.mvccMemtable())
	}
	if o.file != nil {
		st.Tree = o.file.tree.Stats()
		st.TwoTrees = b.root.Meta().TwoTrees
		st.Keys = b.root.Keys()
		st.Content = b.root.Sum()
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

// Progress returns the name of the running checkpoint task, the amount of work done, and the total
// amount. The name is empty if no checkpoint is running. Progress must be called from the event
// loop, and not between NextSlice and FinishSlice.
func (s *Store) Progress() (task string, done, total uint64) {
	switch r := s.owner.running; {
	case r == nil:
		return "", 0, 0
	case r.immutable == nil:
		st := s.owner.file.tree.Stats()
		// This name is reported in the JSON status of a node, so it must not change.
		return "store upkeep", 0, st.ToFree + st.VacuumPages
	default:
		done, total = r.tree.Progress()
		return "checkpoint", done, total
	}
}

// These constants are used to bound how much a checkpoint grows the file. In the worst case every
// entry rewrites a separate page, but no page is written twice, so the rewritten pages cannot
// exceed the file size. Branch pages and the free list are added to that.
const (
	pageBytes  = 4096
	needBranch = 16      // one extra branch or free list page is assumed per this many pages
	needFixed  = 1 << 20 // fixed allowance in bytes
)

// Need implements core.Memtables.
func (s *Store) Need() int64 {
	if s.owner.file == nil {
		return 0
	}
	fileBytes := s.owner.file.tree.Stats().FileBytes
	need := s.mutableSpace(fileBytes)
	if imm := s.base.p.Load().immutable; imm != nil {
		need += checkpointSpace(fileBytes, imm.writtenBytes, imm.policy, &imm.memtable, imm.mvccMemtable())
	}
	return need
}

// Free implements core.DiskProbe.
func (s *Store) Free() (uint64, error) {
	if s.opts.Disk == nil {
		return math.MaxUint64, nil // an in-memory store never runs out of disk space
	}
	return s.opts.Disk.Free()
}

// mutableSpace returns an upper bound on the disk space needed to checkpoint the mutable memtables.
func (s *Store) mutableSpace(fileBytes int64) int64 {
	return checkpointSpace(fileBytes, s.counters.memtableBytes, s.Policy(), &s.txn.mutable.memtable, s.mvccMemtable())
}

// checkpointSpace returns an upper bound on how much a checkpoint of the memtables and the access
// policy grows the store file, in bytes. fileBytes is the current size of the file, and size is the
// number of bytes written to the memtables. Nil memtables are ignored.
func checkpointSpace(fileBytes int64, size uint64, policy *auth.Policy, memtables ...*memtable) int64 {
	var entries, blobs int64
	for _, m := range memtables {
		if m != nil {
			entries += int64(m.maxTouchedPages())
			blobs += int64(min(m.blobs, m.entries.Len()))
		}
	}
	rewritten := min(entries*pageBytes, fileBytes)
	// Each blob needs an allowance of one page, because its last page may be almost empty. A
	// packed value uses that allowance and the doubled size for the values that it causes to be
	// relocated.
	added := 2*int64(size) + entries*entryHeader + blobs*pageBytes
	sum := rewritten + added + int64(policy.Size())
	return sum + sum/needBranch + needFixed
}
