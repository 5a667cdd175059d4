package kvstore

import (
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// A damaged store file may hold the last copy of some keys, so it stays in place until its
// replacement is complete, and is then kept under another name:
//
//  1. The replacement is built in a temporary file, synced, and renamed to NAME.new.
//  2. NAME is renamed to NAME.damaged-N.
//  3. NAME.new is renamed to NAME.
//
// The caller of Import can request that an intact file is kept in the same way, and chooses the label for its
// name.
//
// After a crash, Open performs the last step if NAME is missing, and otherwise discards NAME.new.
const (
	// NewSuffix is appended to the name of a store file to form the name of its complete replacement.
	NewSuffix = ".new"

	replaySuffix = ".replay"
	damagedLabel = "damaged"
)

// CurrentPath returns the path of the file that Open would use as the store file at p. It differs
// from p only if a process ended in the middle of replacing that file.
func CurrentPath(d disk.Disk, p string) (string, error) {
	names, err := d.List(path.Dir(p))
	if err != nil && !errors.Is(err, disk.ErrNotExist) {
		return "", err
	}
	if name := path.Base(p); slices.Contains(names, name+NewSuffix) && !slices.Contains(names, name) {
		return p + NewSuffix, nil
	}
	return p, nil
}

// CompleteReplacement durably gives the file at CurrentPath the name p.
func CompleteReplacement(d disk.Disk, p string) error {
	current, err := CurrentPath(d, p)
	if err != nil || current == p {
		return err
	}
	return rename(d, current, p)
}

// recoverReplacement completes or discards the replacement of the store file at p that an earlier
// process had begun.
func recoverReplacement(d disk.Disk, p string) error {
	names, err := d.List(path.Dir(p))
	if errors.Is(err, disk.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	exists := func(suffix string) bool { return slices.Contains(names, path.Base(p)+suffix) }
	if err := CompleteReplacement(d, p); err != nil {
		return err
	}
	for _, suffix := range []string{partSuffix, NewSuffix, NewSuffix + partSuffix, replaySuffix, replaySuffix + partSuffix} {
		if !exists(suffix) {
			continue
		}
		if err := d.Remove(p + suffix); err != nil && !errors.Is(err, disk.ErrNotExist) {
			return err
		}
	}
	return nil
}

func rename(d disk.Disk, from, to string) error {
	if err := d.Rename(from, to); err != nil {
		return err
	}
	return d.SyncDir(path.Dir(to))
}

// target is the store file that a new file will replace.
type target struct {
	disk   disk.Disk
	path   string
	keepAs string // label under which the file at path must be kept, or empty
	owner  *owner // state of the Store that uses the file at path
}

// newTarget describes the replacement of the store file. It creates the store's directory if that
// was removed. A damaged file is kept even if keepAs is empty.
func (s *Store) newTarget(keepAs string) (target, error) {
	// Two replacements could otherwise write to the same temporary file.
	assert(!s.owner.replacing, "at most one replacement of the store file is built at a time")
	if keepAs == "" && (s.Damage() != nil || s.Detached()) {
		keepAs = damagedLabel
	}
	t := target{disk: s.opts.Disk, path: s.opts.Path, keepAs: keepAs, owner: &s.owner}
	if keepAs == "" {
		return t, nil
	}
	return t, t.disk.MkdirAll(path.Dir(t.path))
}

// abandon allows another replacement to begin. It does nothing for the zero target.
func (t target) abandon() {
	if t.owner != nil {
		t.owner.replacing = false
	}
}

// builtAt returns the path that the new file gets once it is complete.
func (t target) builtAt() string {
	if t.keepAs != "" {
		return t.path + NewSuffix
	}
	return t.path
}

// swap moves the old file aside and the complete new file into its place. An error does not wrap
// its cause, because it must not be mistaken for a failure that has changed nothing.
func (t target) swap() error {
	if t.keepAs == "" {
		return nil
	}
	names, err := t.disk.List(path.Dir(t.path))
	if slices.Contains(names, path.Base(t.path)) {
		aside := ""
		for n := 1; aside == "" || slices.Contains(names, path.Base(aside)); n++ {
			aside = fmt.Sprintf("%s.%s-%d", t.path, t.keepAs, n)
		}
		err = rename(t.disk, t.path, aside)
	}
	if err == nil {
		err = rename(t.disk, t.builtAt(), t.path)
	}
	if err != nil {
		return fmt.Errorf("kvstore: cannot replace %s: %v", t.path, err.Error())
	}
	return nil
}

// ownCopy is a core.Replacement that imports the store's own newest checkpoint.
type ownCopy struct {
	*snapshotImport
	source     core.Export // nil once it is closed
	chunkBytes int
}

// Copy implements core.Repairer.
func (s *Store) Copy() (core.Replacement, error) {
	source := s.Export()
	if source == nil {
		return nil, damageError{errors.New("kvstore: the store has no readable checkpoint")}
	}
	in, err := s.Import(source.Manifest(), "")
	if err != nil {
		source.Close()
		return nil, err
	}
	c := &ownCopy{snapshotImport: in.(*snapshotImport), source: source,
		chunkBytes: rare.Limit(s.opts.Rare, rare.RepairChunk, copyChunk)}
	c.local = !s.Installed()
	c.unverified = s.UnverifiedCopy()
	return c, nil
}

// Extend implements core.Replacement.
func (c *ownCopy) Extend([]core.Entry) (complete bool, err error) {
	after, begin := c.After()
	chunk, _, done, err := c.source.Read(after, begin, c.chunkBytes)
	if err != nil {
		return false, damageError{err}
	}
	if done {
		c.closeSource()
	}
	return done, c.Add(chunk)
}

func (c *ownCopy) closeSource() {
	if c.source != nil {
		c.source.Close()
		c.source = nil
	}
}

// Abort implements core.Incoming.
func (c *ownCopy) Abort() {
	c.closeSource()
	c.snapshotImport.Abort()
}

// logReplay is a core.Replacement that applies the log to a second, private Store.
type logReplay struct {
	opts     Options // options of the private Store
	owner    core.Incarnation
	target   target
	store    *Store // nil until the first call to Extend
	finished bool
}

// Replay implements core.Repairer.
func (s *Store) Replay() (core.Replacement, error) {
	if s.opts.Disk == nil {
		return nil, errMemory
	}
	to, err := s.newTarget("")
	s.owner.replacing = err == nil
	r := &logReplay{opts: s.opts, owner: s.owner.incarnation, target: to}
	r.opts.Path += replaySuffix
	r.opts.ChangeFeedBytes = tree.PageSize // the private Store has no watchers
	return r, err
}

// Instance implements core.Incoming.
func (r *logReplay) Instance() core.Instance {
	if r.store == nil {
		return 0
	}
	return r.store.applied
}

// Extend implements core.Replacement. The caller must ensure that the entries are durable in the
// log before it calls Finish.
func (r *logReplay) Extend(entries []core.Entry) (complete bool, err error) {
	if r.store == nil {
		r.store = newStore(r.opts)
		err = r.store.Bind(r.owner)
	}
	for k := 0; k < len(entries) && err == nil; k++ {
		if _, err = core.ApplyValue(r.store, entries[k].Instance, entries[k].Value, false); err == nil {
			err = r.store.FinishCheckpoint()
		}
	}
	r.store.lessor.Observe(0) // consume the changes of leases, which would otherwise accumulate
	return err == nil, err
}

// Finish implements core.Incoming. It writes the final state to both checkpoints, so that a restart
// never needs more log than it would after a snapshot.
func (r *logReplay) Finish() error {
	for r.store.Freeze() {
		if err := r.store.FinishCheckpoint(); err != nil {
			return fmt.Errorf("%w: %w", core.ErrSnapshot, err)
		}
	}
	// Freeze also returns false after a failed Extend, whose file must not be installed.
	assert(r.store.owner.file.tree.OlderApplied() == r.store.applied, "both checkpoints of a finished replay hold its final state")
	if err := r.store.Close(); err != nil {
		return fmt.Errorf("%w: %w", core.ErrSnapshot, err)
	}
	if err := r.opts.Disk.Rename(r.opts.Path, r.target.builtAt()); err != nil {
		return err
	}
	r.finished = true
	if err := r.opts.Disk.SyncDir(path.Dir(r.opts.Path)); err != nil {
		return fmt.Errorf("kvstore: cannot replace %s: %v", r.target.path, err.Error())
	}
	return r.target.swap()
}

func (r *logReplay) isFinished() bool { return r.finished }

// Abort implements core.Incoming. If the file cannot be removed, the next Open removes it.
func (r *logReplay) Abort() {
	if !r.finished {
		r.target.abandon()
	}
	if r.store != nil && !r.finished {
		_ = r.store.Close()
		_ = r.opts.Disk.Remove(r.opts.Path)
	}
}
