package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// machine is a node's state machine: the real store on the node's disk, watched
// by the checks.
type machine struct {
	*kvstore.Store
	n *Node
}

// StorePath is where a node keeps its store.
const StorePath = "store.db"

// openStore opens the store on the node's disk, at its newest checkpoint. The memory for
// its pages is that of the process before: a tree never finds those of another one.
func (n *Node) openStore(d disk.Disk) (*machine, error) {
	if n.cache == nil {
		n.cache = tree.NewCache(int64(n.W.Opts.Pages))
	}
	opts := StoreOptions(&n.W.Opts, d, n.cache)
	opts.MemtablesPerPoint = 1 + uint64(n.Seat)%3 // some nodes have little memory
	if change := n.W.Script.Store; change != nil {
		change(&opts)
	}
	opts.Functions = n.available(opts.Functions)
	s, err := kvstore.Open(opts)
	if err != nil {
		return nil, err
	}
	return &machine{Store: s, n: n}, nil
}

// StoreOptions returns the options of a node's store that reads through a cache.
func StoreOptions(o *config.Options, d disk.Disk, cache *tree.Cache) kvstore.Options {
	return kvstore.Options{Disk: d, Path: StorePath, Cache: cache,
		CheckpointEntries: uint64(o.FreezeEntries), CheckpointBytes: uint64(o.FreezeBytes), VacuumPages: o.Vacuum, SlicePages: o.Slice,
		Functions: config.Functions()}
}

// Apply implements core.StateMachine. It runs inside an apply job, whose process
// may meanwhile have died: then it doesn't count.
func (m *machine) Apply(i core.Instance, v core.Value, wanted bool) ([]any, error) {
	w := m.n.W
	if m.n.Machine == m {
		v = m.n.maybeDiverge(i, v)
	}
	results, err := m.Store.Apply(i, v, wanted)
	if err != nil {
		return nil, err
	}
	w.Stats.Applied++
	w.Checks.Applied(m.n, i, v, m.Chain())
	w.Checks.Counted(m.n, i, m.Dirty())
	return results, nil
}

// Digests implements core.StateMachine.
func (m *machine) Digests() []core.Digest {
	marks := m.Store.Digests()
	for _, mark := range marks {
		m.n.W.Checks.Marked(m.n, mark)
	}
	return marks
}

// Import implements core.StateMachine.
func (m *machine) Import(manifest []byte) (core.Import, error) {
	i, err := m.Store.Import(manifest)
	if err != nil {
		return nil, err
	}
	return watchedImport{i, m.n}, nil
}

// Adopt implements core.StateMachine.
func (m *machine) Adopt(i core.Import) error { return m.Store.Adopt(i.(watchedImport).Import) }

// watchedImport is a snapshot on its way in.
type watchedImport struct {
	core.Import
	n *Node
}

// Finish implements core.Import.
func (i watchedImport) Finish() error {
	i.n.W.Report(CheckImportExclusive(i.n.Seat, i.n.running))
	return i.Import.Finish()
}

// Newest returns the present state; the caller releases it.
func (m *machine) Newest() *kvstore.View { return m.Store.View().(*kvstore.View) }
