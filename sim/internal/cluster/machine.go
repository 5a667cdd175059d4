package cluster

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// machine is a node's state machine. It wraps the production store and reports its operations to
// the checks.
type machine struct {
	*kvstore.Store
	n *Node
	// OwnData is true if the last store file that was adopted was built from the node's own data.
	OwnData bool
	// inherited is true if that file was the snapshot of a diverged store.
	inherited bool
	heavyState
}

// StorePath is the path of the store file on a node's disk.
const StorePath = "store.db"

// openStore opens the store on the node's disk at its newest checkpoint. The page cache is reused
// across restarts, which is safe because a tree never sees the cached pages of another tree.
func (n *Node) openStore(d disk.Disk) (*machine, error) {
	if n.cache == nil {
		n.cache = tree.NewCache(int64(n.W.Opts.Pages))
	}
	opts := StoreOptions(&n.W.Opts, d, n.cache)
	opts.MemtablesPerPoint = 1 + uint64(n.Seat)%3         // vary the memory limit between nodes
	opts.SkipsBeforeCaching = [...]int{1, 1, 4}[n.Seat%3] // few runs have enough deleted keys for the default
	if limit := n.W.Opts.ValueLimit; limit > 0 && n.Seat%2 == 0 {
		opts.Limits = command.Limits{ValueBytes: limit, UpdateBytes: command.MaxUpdateBytes}
	}
	if change := n.W.Script.Store; change != nil {
		change(&opts)
	}
	opts.Functions = n.available(opts.Functions)
	opts.OpenDamaged = true
	opts.Rare = n.rareHook()
	s, err := kvstore.Open(opts)
	if err != nil {
		return nil, err
	}
	return &machine{Store: s, n: n}, nil
}

// StoreOptions returns the options for opening a node's store on disk d with the given page cache.
func StoreOptions(o *config.Options, d disk.Disk, cache *tree.Cache) kvstore.Options {
	store := kvstore.Options{Disk: d, Path: StorePath, Cache: cache,
		CheckpointEntries: uint64(o.FreezeEntries), CheckpointBytes: uint64(o.FreezeBytes),
		VacuumPages: o.Vacuum, SlicePages: o.Slice, Functions: config.Functions(), Rare: o.Rare.Replicated()}
	store.Revisions.Age = o.CompactionAge()
	store.Revisions.Bytes = int64(o.HistoryBytes)
	return store
}

// Apply implements core.StateMachine. It runs inside an apply job. Divergence is injected only if
// the process that issued the job is still running.
func (m *machine) Apply(t core.Transition, wanted bool) ([]any, error) {
	w := m.n.W
	i, v := t.Instance, t.Value
	if m.n.Machine == m {
		v = m.n.maybeDiverge(i, v)
	}
	results, err := core.ApplyValue(m.Store, i, v, wanted)
	if err != nil {
		return nil, err
	}
	w.Stats.Applied++
	m.noteHeavy(i)
	w.Checks.Applied(m.n, i, v, m.Chain(), m.Dirty())
	return results, nil
}

// Digests implements core.StateMachine.
func (m *machine) Digests() []core.Digest {
	marks := m.Store.Digests()
	for _, mark := range marks {
		m.n.W.Checks.Digested(m.n, mark)
	}
	return marks
}

// Export implements core.StateMachine.
func (m *machine) Export() core.Export {
	e := m.Store.Export()
	if e != nil {
		m.n.noteExport(e)
	}
	return e
}

// Import implements core.StateMachine.
func (m *machine) Import(manifest []byte, keepAs string) (core.Import, error) {
	i, err := m.Store.Import(manifest, keepAs)
	if err != nil {
		return nil, err
	}
	return &watchedImport{Import: i, n: m.n, diverged: slices.Contains(m.n.W.divergedManifests, string(manifest))}, nil
}

// Adopt implements core.StateMachine.
func (m *machine) Adopt(i core.Incoming) error {
	snapshot, fromPeer := i.(*watchedImport)
	m.OwnData = !fromPeer
	m.inherited = fromPeer && snapshot.diverged
	if fromPeer {
		i = snapshot.Import
	}
	return m.Store.Adopt(i)
}

// Reset implements core.StateMachine.
func (m *machine) Reset(label string) error {
	m.n.noteOutvoted()
	return m.Store.Reset(label)
}

// Discard implements core.StateMachine.
func (m *machine) Discard() error {
	newest, _ := m.Checkpoints()
	if err := m.Store.Discard(); err != nil {
		return err
	}
	m.n.W.Stats.Discards++
	m.n.Storeless = true
	// The log may have lost an entry that only the checkpoint has covered.
	if m.n.Ledger.EverDamaged {
		m.n.SetDamaged(true)
		m.n.Exempt(ExemptLostRecords)
	}
	m.n.W.Checks.StoreDiscarded(m.n, newest)
	return nil
}

// watchedImport wraps a snapshot import in order to report its last step to the checks.
type watchedImport struct {
	core.Import
	n        *Node
	diverged bool // the snapshot is that of a diverged store
}

// Finish implements core.Import.
func (i *watchedImport) Finish() error {
	i.n.joinBranchOfSnapshot()
	i.n.W.Checks.FinishingImport(i.n)
	if i.diverged {
		i.n.InheritDivergence()
	}
	return i.Import.Finish()
}

// Newest returns a view of the current state. The caller must release the view.
func (m *machine) Newest() *kvstore.View { return m.Store.View().(*kvstore.View) }
