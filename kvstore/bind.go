package kvstore

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
)

// ErrForeign is given for the store of another log directory. Test with errors.Is.
var ErrForeign = errors.New("kvstore: the store belongs to another log directory")

// Owner implements core.StateMachine.
func (s *Store) Owner() core.Incarnation { return s.owner.incarnation }

// Keep implements core.StateMachine. An empty state is accepted for any cluster.
func (s *Store) Keep(cluster core.Incarnation) error {
	o := &s.owner
	own := s.Cluster()
	switch {
	case o.incarnation.IsZero(), own.IsZero() && s.applied > 0:
		return s.foreignError()
	case !own.IsZero() && !cluster.IsZero() && own != cluster:
		return fmt.Errorf("%w: %s is of cluster_incarnation %v, and the log of %v; mount the right disks, or move away the one that doesn't belong here", ErrForeign, s.opts.Path, own, cluster)
	}
	o.mayRebind = true
	return o.file.tree.Settle()
}

// Bind implements core.StateMachine. The file of a kept state names the new log directory
// from its next checkpoint on.
func (s *Store) Bind(incarnation core.Incarnation) error {
	o := &s.owner
	if o.file != nil && o.incarnation != incarnation && !o.mayRebind {
		return s.foreignError()
	}
	o.incarnation = incarnation
	if o.file == nil && s.opts.Disk != nil {
		return s.create()
	}
	return nil
}

// foreignError says what to do about a store that can't be used with this log.
func (s *Store) foreignError() error {
	if s.owner.incarnation.IsZero() {
		return fmt.Errorf("%s is a backup: move it away, start the node without it, and load its entries into the cluster (arakoon load FILE); %w", s.opts.Path, ErrForeign)
	}
	return fmt.Errorf("%w: %s was written beside log directory %v, and doesn't say of which cluster it is; mount its disk, or point tlog_dir at it, or, if it is lost, move the store away and let the node join as a new one (never put an older copy of a log back)", ErrForeign, s.opts.Path, s.owner.incarnation)
}
