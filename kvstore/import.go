package kvstore

import (
	"errors"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// snapshotImport implements core.Import. It builds a temporary file from the entries of a peer's
// checkpoint, and then renames that file over the store file.
type snapshotImport struct {
	manifest manifest
	builder  *tree.Builder
	chunks   chunkReader
	entries  uint64 // number of entries added
	finished bool   // true once the rename is durable
	// target is the destination of a file that replaces the store file. It is zero for a Copy.
	target target
	// local is true for a copy of the node's own checkpoint that was built from the log.
	local bool
	// unverified is true if the new file is marked as an unverified copy.
	unverified bool
}

// errMemory is returned for an in-memory store by the methods that replace the store file.
var errMemory = errors.New("kvstore: an in-memory store has no file to replace")

// Import implements core.Snapshotter.
func (s *Store) Import(manifest []byte, keepAs string) (core.Import, error) {
	if s.opts.Disk == nil {
		return nil, errMemory
	}
	m, err := decodeManifest(manifest)
	if err != nil {
		return nil, err
	}
	m.meta.incarnation = s.owner.incarnation
	to, err := s.newTarget(keepAs)
	if err != nil {
		return nil, err
	}
	b, err := tree.Build(s.opts.Disk, to.builtAt())
	if err != nil {
		return nil, err
	}
	b.Pack()
	s.owner.replacing = true
	return &snapshotImport{manifest: m, builder: b, target: to}, nil
}

// UnverifiedCopy implements core.Snapshotter.
func (s *Store) UnverifiedCopy() bool { return s.owner.unverifiedCopy }

// MarkVerified implements core.Snapshotter.
func (s *Store) MarkVerified() { s.owner.unverifiedCopy = false }

// SetUnverified implements core.Import.
func (i *snapshotImport) SetUnverified(unverified bool) { i.unverified = unverified }

// Instance implements core.Import.
func (i *snapshotImport) Instance() core.Instance { return i.manifest.applied }

// After implements core.Import.
func (i *snapshotImport) After() (last []byte, begin bool) {
	return []byte(i.chunks.lastKey), !i.chunks.begun
}

// Add implements core.Import. It validates the whole chunk first, so a malformed chunk adds
// nothing.
func (i *snapshotImport) Add(chunk []byte) error {
	return i.chunks.each(chunk, i.manifest.second != nil, i.addEntry)
}

// Progress implements core.Import.
func (i *snapshotImport) Progress() (entries, total uint64) {
	total = i.manifest.keys
	if i.manifest.second != nil {
		total += i.manifest.second.Keys
	}
	return i.entries, total
}

func (i *snapshotImport) addEntry(second bool, key string, value []byte) error {
	i.entries++
	if second {
		if err := i.builder.BeginSecondTree(); err != nil {
			return err
		}
	}
	return i.builder.Add(key, value)
}

// Finish implements core.Import.
func (i *snapshotImport) Finish() error {
	m := tree.Meta{Applied: i.manifest.applied, Installed: !i.local, UnverifiedCopy: i.unverified,
		State: i.manifest.meta.encode(), Extra: i.manifest.policy}
	var second tree.Totals
	m.TwoTrees = i.manifest.second != nil
	if m.TwoTrees {
		second = *i.manifest.second
	}
	if err := i.builder.FinishBoth(m, tree.Totals{Keys: i.manifest.keys, Sum: i.manifest.sum}, second); err != nil {
		return err
	}
	i.finished = true
	return i.target.swap()
}

// Abort implements core.Import. If the partial file cannot be removed, the next Open removes it.
func (i *snapshotImport) Abort() {
	if !i.finished {
		i.target.abandon()
		_ = i.builder.Abort()
	}
}

func (i *snapshotImport) isFinished() bool { return i.finished }

// Adopt implements core.Replacer. Existing views continue to read the old file.
func (s *Store) Adopt(i core.Incoming) error {
	assert(i.(interface{ isFinished() bool }).isFinished(), "only a finished replacement is adopted")
	assert(s.owner.replacing, "a replacement is adopted at most once")
	s.owner.replacing = false
	t, err := tree.Open(s.opts.Disk, s.opts.Path, s.opts.tree())
	if err != nil {
		return err
	}
	s.retire()
	if err := s.load(t); err != nil {
		return err
	}
	// Close the old file now if no reader uses it. Waiting for the next checkpoint step would waste
	// disk space, because the old file may be as large as the new one.
	_ = s.closeRetired()
	return nil
}
