package kvstore

import (
	"cmp"
	"errors"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/lessor"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// This file contains the operations that package recovery performs on the stores of stopped nodes.

// OpenReadOnly opens one checkpoint of a store file that may be damaged (see tree.OpenReadOnly).
// The store can apply instances, but it keeps their effects in memory and never writes to the file.
func OpenReadOnly(opts Options, older bool) (*Store, error) {
	opts.setDefaults()
	t, err := tree.OpenReadOnly(opts.Disk, opts.Path, older, opts.Cache)
	if err != nil {
		return nil, err
	}
	s := newStore(opts)
	s.readOnly = true
	if err := s.load(t); err != nil {
		return nil, errors.Join(err, t.Close())
	}
	return s, nil
}

// Loss is a key range that none of the merged stores can read.
type Loss struct {
	tree.Hole
	// MVCC is true if the range is part of the map underneath the MVCC store (see mvcc.ExtentOf).
	MVCC bool
}

// Losses reads the stores as Merge does and returns the ranges that Merge would omit.
func Losses(stores []*Store) ([]Loss, error) {
	m := merger{add: func(string, []byte) error { return nil }}
	err := m.both(stores, func() error { return nil })
	return m.losses, err
}

// Merge writes a store file at path that takes each key range from the first store that can read
// it. It returns the ranges that are omitted because no store can. The stores must come from
// OpenReadOnly and must have applied the same instances. The file is bound to the log owner.
func Merge(stores []*Store, d disk.Disk, path string, owner core.Incarnation) ([]Loss, error) {
	b, err := tree.Build(d, path)
	if err != nil {
		return nil, err
	}
	b.Pack()
	m := merger{add: b.Add}
	err = m.both(stores, b.BeginSecondTree)
	if err == nil {
		first, second := b.Totals()
		s := stores[0]
		if root := s.base.p.Load().root; len(m.losses) == 0 && root.Meta().Applied == s.applied {
			first = root.Totals()
			second = root.Second().Totals()
		}
		state := meta{incarnation: owner, chain: s.chain.value, log: s.log, revisionFloor: s.revisionFloor}
		err = b.FinishBoth(tree.Meta{Applied: s.applied, State: state.encode(), Extra: encodeExtra(s.Policy(), s.Loads()), TwoTrees: s.mvcc != nil}, first, second)
	}
	if err != nil {
		return nil, errors.Join(err, b.Abort())
	}
	return m.losses, nil
}

// merger reads the entries of several stores that have the same content.
type merger struct {
	add    func(key string, value []byte) error
	inMVCC bool
	losses []Loss
}

// layers is one of the two maps of a read-only store.
type layers struct {
	memtable *memtable
	root     *tree.Root
}

// both reads the native key space, calls between, and reads the MVCC store.
func (m *merger) both(stores []*Store, between func() error) error {
	var native, second []layers
	for _, s := range stores {
		root := s.base.p.Load().root
		native = append(native, layers{&s.txn.mutable.memtable, root})
		if s.mvcc != nil {
			second = append(second, layers{s.mvccMemtable(), root.Second()})
		}
	}
	if err := m.read(native, tree.Range{}); err != nil || len(second) == 0 {
		return err
	}
	if err := between(); err != nil {
		return err
	}
	m.inMVCC = true
	return m.read(second, tree.Range{})
}

// read emits the entries of copies[0] in the range, and fills its holes from the other copies.
func (m *merger) read(copies []layers, within tree.Range) error {
	own := copies[0]
	iter := own.memtable.entries.Iterator()
	more := iter.Seek(within.Lo)
	// advance consumes the memtable's entries below end, and passes them on if keep is true.
	advance := func(end tree.Bound, keep bool) error {
		for ; more && (!end.Some || iter.Key() < end.Key); more = iter.Next() {
			if e := entry(iter.Value()); keep && !e.deleted() {
				if err := m.addEntry(copies, iter.Key(), e); err != nil {
					return err
				}
			}
		}
		return nil
	}
	hidden := func(key string) bool { return more && iter.Key() == key || own.memtable.covers(key) }
	err := own.root.Salvage(within, func(key string, value []byte) error {
		if err := advance(tree.Below(key), true); err != nil || hidden(key) {
			return err
		}
		return m.add(key, value)
	}, func(h tree.Hole) error {
		err := advance(tree.Below(h.Lo), true)
		switch {
		case err != nil || h.Single() && hidden(h.Lo):
			return err
		case len(copies) > 1:
			return cmp.Or(advance(h.Hi, false), m.read(copies[1:], h.Range))
		}
		m.losses = append(m.losses, Loss{h, m.inMVCC})
		return nil
	})
	if err != nil {
		return err
	}
	return advance(within.Hi, true)
}

// addEntry emits an entry of the memtable of copies[0]. If it is a link to a value that cannot be
// read, the key is treated like a hole.
func (m *merger) addEntry(copies []layers, key string, e entry) error {
	own := copies[0]
	stored, err := own.memtable.valueOf(e, &base{root: own.root})
	var value []byte
	if err == nil {
		value, err = stored.Read()
	}
	if err == nil {
		return m.add(key, value)
	}
	only := tree.Range{Lo: key, Hi: tree.Below(key + "\x00")}
	if len(copies) > 1 {
		return m.read(copies[1:], only)
	}
	m.losses = append(m.losses, Loss{tree.Hole{Range: only, Keys: 1}, m.inMVCC})
	return nil
}

// editMVCC lets edit modify the MVCC store outside of any instance. It does nothing if the MVCC
// store is disabled.
func (s *Store) editMVCC(edit func(mvcc.Space) error) error {
	if s.mvcc == nil {
		return nil
	}
	native := &s.txn.mutable
	native.base = s.base.acquire()
	err := edit(s.mvcc.use(native.base))
	s.endMVCCInstance(nil)
	native.base.release()
	native.base = nil
	return cmp.Or(native.err, err)
}

// MendMVCC makes the MVCC store consistent after Merge has omitted parts of it. It returns the keys
// that it deleted because their leases are lost.
func (s *Store) MendMVCC() (orphans []string, err error) {
	err = s.editMVCC(func(space mvcc.Space) (err error) {
		orphans, err = mvcc.Mend(space)
		return err
	})
	return orphans, err
}

// RebindOptions describes how a store continues in a new cluster.
type RebindOptions struct {
	Owner    core.Incarnation // incarnation of the new log
	Setting  []byte           // encoded core.Setting of the new cluster
	Revision int64            // see mvcc.Leap and Store.RevisionFloor
	// Now is the present time, or zero if it is unknown. A log time that is later is lowered to Now,
	// so that the new cluster does not inherit the error of a wrong clock.
	Now core.WallTime
	// Policy, if not nil, replaces the users and their roles.
	Policy *auth.Policy
}

// RevisionFloor returns the revision at which the MVCC store starts when it is enabled, or 0 if it is
// already enabled or starts at the first revision. A recovery sets the floor, because the MVCC store
// may have been enabled and used in the part of the log that was lost.
func (s *Store) RevisionFloor() int64 { return s.revisionFloor }

// HighestRound returns the highest round that the state records. The masters of a new cluster must use
// higher ones. Otherwise the store would skip forwarded updates, and would never let a lease expire.
func (s *Store) HighestRound() (uint64, error) {
	v := s.View().(*View)
	defer v.Release()
	r := v.MVCC()
	if r == nil {
		return s.log.Fence.Round, nil
	}
	// A backup in a store file has no fence, but it has this key.
	ballot, _ := r.Get(ballotKey)
	return max(s.log.Fence.Round, lessor.RoundOf(string(ballot))), r.Err()
}

// Rebind durably binds the store to the log of a new cluster. The store must come from Open and
// must not be in use by a node.
func (s *Store) Rebind(r RebindOptions) error {
	if err := s.FinishCheckpoint(); err != nil {
		return err
	}
	if err := s.editMVCC(func(space mvcc.Space) error { return mvcc.Leap(space, r.Revision) }); err != nil {
		return err
	}
	if s.mvcc == nil {
		s.revisionFloor = r.Revision
	}
	if r.Now != 0 {
		s.log.Clock.Time = min(s.log.Clock.Time, r.Now)
	}
	if r.Policy != nil {
		s.policy.Store(r.Policy)
	}
	log := s.log
	log.Setting = r.Setting
	s.setLogState(log)
	s.owner.incarnation = r.Owner
	s.owner.contentDigests = nil
	s.counters.entries = 0
	s.counters.bytes = 0
	// Open may fall back to the older of the two checkpoints, so both must describe the new cluster.
	for range 2 {
		s.freeze(false)
		if err := s.FinishCheckpoint(); err != nil {
			return err
		}
	}
	return s.owner.file.tree.Sync()
}

// FinishCheckpoint writes the pending checkpoint, if there is one, on the calling goroutine. The
// store must not be in use by a node.
func (s *Store) FinishCheckpoint() error {
	for s.Immutable() != 0 {
		slice := s.NextSlice(true)
		if slice == nil {
			return s.owner.checkpointErr
		}
		slice.Run()
		if err := s.FinishSlice(slice); err != nil {
			return err
		}
	}
	return nil
}
