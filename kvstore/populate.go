package kvstore

import (
	"bytes"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// The sizes at which Populate applies a part and writes a checkpoint. Each key and lease counts as its
// bytes plus populateOverhead, which estimates the memory that it occupies in a memtable.
const (
	populatePartBytes       = 1 << 20
	populatePartItems       = 1024 // keys and leases
	populateCheckpointBytes = 16 << 20
	populateOverhead        = 256
)

// Populate enables the MVCC store and fills it with a key space. The function save must pass that key space to
// its callback, in the order of mvcc.Save. The result counts as the state after instance 1, reached at the given
// time, which may be zero. Its revision is slightly above that of the key space, and has no history. policy may
// be nil.
//
// The store must be new and bound, and must be opened again before a node uses it. Keys and leases pass
// the checks of mvcc.Restore, so save need not be trusted. After an error, the caller must discard the
// store.
func (s *Store) Populate(at core.WallTime, policy *auth.Policy, save func(mvcc.Saver) error) error {
	assert(s.applied == 0, "only a new store is populated")
	s.applied = 1
	s.log.Clock.Time = at
	s.mvcc = newMVCCSpace(s)
	p := &populator{store: s}
	if err := save(p); err != nil {
		return err
	}
	s.policy.Store(policy)
	p.part.Last = true
	return p.applyPart()
}

// populator implements mvcc.Saver for Populate.
type populator struct {
	store         *Store
	part          mvcc.Part
	partBytes     int
	memtableBytes int
}

// Revision implements mvcc.Saver.
func (p *populator) Revision(revision int64) error {
	p.part.Revision = revision + 1
	return p.applyPart()
}

// Lease implements mvcc.Saver.
func (p *populator) Lease(l mvcc.Lease) error {
	p.part.Leases = append(p.part.Leases, l)
	return p.added(0)
}

// Entry implements mvcc.Saver.
func (p *populator) Entry(e mvcc.Entry) error {
	e.Value = bytes.Clone(e.Value)
	p.part.Entries = append(p.part.Entries, e)
	return p.added(len(e.Key) + len(e.Value))
}

func (p *populator) added(size int) error {
	p.partBytes += size + populateOverhead
	if p.partBytes < populatePartBytes && len(p.part.Leases)+len(p.part.Entries) < populatePartItems {
		return nil
	}
	return p.applyPart()
}

func (p *populator) applyPart() error {
	err := p.store.editMVCC(func(space mvcc.Space) error { return mvcc.Restore(space, p.part) })
	if err != nil {
		return fmt.Errorf("the key space cannot be stored: %w", err)
	}
	p.part.Leases = nil
	p.part.Entries = nil
	p.memtableBytes += p.partBytes
	p.partBytes = 0
	if p.memtableBytes < populateCheckpointBytes && !p.part.Last {
		return nil
	}
	p.memtableBytes = 0
	// The lessor would keep every lease in memory. Open loads them again.
	if err := p.store.lessor.Load(nil); err != nil {
		return err
	}
	p.store.freeze(false)
	return p.store.FinishCheckpoint()
}
