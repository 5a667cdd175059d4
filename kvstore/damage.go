package kvstore

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// damageError marks an error as core.ErrStoreDamaged without changing its text.
type damageError struct{ error }

// Unwrap returns the cause and core.ErrStoreDamaged.
func (e damageError) Unwrap() []error { return []error{e.error, core.ErrStoreDamaged} }

// noteDamage records err and marks it as core.ErrStoreDamaged if it reports a corrupt or unreadable
// page. Other errors are returned unchanged. noteDamage is safe for concurrent use.
func (f *file) noteDamage(err error) error {
	if !tree.IsUnreadable(err) {
		return err
	}
	f.damage.CompareAndSwap(nil, new(err))
	return damageError{err}
}

// openDamaged returns the result of Open for a store file that could not be loaded. A file with an
// unknown format counts as damaged, because that is how a file without its meta pages appears.
func openDamaged(opts Options, err error) (*Store, error) {
	unknown := errors.Is(err, tree.ErrForeign) && !errors.Is(err, tree.ErrOCaml)
	if !opts.OpenDamaged || !tree.IsUnreadable(err) && !unknown {
		return nil, err
	}
	s := newStore(opts)
	s.owner.unopened = damageError{err}
	s.owner.checkpointErr = s.owner.unopened
	s.applyErr = s.owner.unopened
	if f, err := opts.Disk.Open(opts.Path); err == nil {
		s.owner.unopenedBytes, _ = f.Size() // an unknown size counts as 0
		_ = f.Close()                       // the file was not written
	}
	return s, nil
}

// Damage implements core.Repairer.
func (s *Store) Damage() error {
	f := s.owner.file
	if f == nil {
		return s.owner.unopened
	}
	if err := f.damage.Load(); err != nil {
		return damageError{*err}
	}
	if err := f.tree.Damage(); err != nil {
		return damageError{fmt.Errorf("%s: %w", s.opts.Path, err)}
	}
	return nil
}

// Halted implements core.Repairer.
func (s *Store) Halted() (apply, checkpoints bool) {
	return s.applyErr != nil, s.owner.checkpointErr != nil
}

// Detached implements core.DiskProbe.
func (s *Store) Detached() bool {
	f := s.base.p.Load().file
	return f != nil && f.tree.Detached()
}

// scrubStep implements core.ScrubStep.
type scrubStep struct {
	store *Store // Run uses only its options
	file  *file
	step  *tree.Scrub
}

// Scrub implements core.Repairer.
func (s *Store) Scrub(from []byte, limit int64) core.ScrubStep {
	f := s.owner.file
	if f == nil {
		return nil
	}
	return &scrubStep{store: s, file: f, step: f.tree.BeginScrub(from, limit)}
}

// Run implements core.ScrubStep.
func (s *scrubStep) Run() { s.step.Run(s.store.opts.Disk, s.store.opts.Path) }

// Finish implements core.ScrubStep.
func (s *scrubStep) Finish() (next []byte, bytes int64, err error) {
	// Run opens the file by its path, and would mistake the pages of another file for damage.
	assert(s.file == s.store.owner.file, "the store file is not replaced during a step of the scrub")
	next, bytes, err = s.file.tree.FinishScrub(s.step)
	if tree.IsUnreadable(err) {
		_ = s.file.noteDamage(fmt.Errorf("%s: %w", s.store.opts.Path, err)) // reported by Damage
		return nil, bytes, nil
	}
	return next, bytes, err
}
