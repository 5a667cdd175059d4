package kvstore

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
)

// ErrForeign is returned, wrapped, when the store file belongs to a different log directory or
// cluster, or is a backup.
var ErrForeign = errors.New("kvstore: the store belongs to another log directory")

// Owner implements core.Binder.
func (s *Store) Owner() core.Incarnation { return s.owner.incarnation }

// Keep implements core.Binder. A store that has applied no instances is accepted for any
// cluster, unless it is a backup.
func (s *Store) Keep(cluster core.Incarnation) error {
	o := &s.owner
	own := s.Cluster()
	switch {
	case o.incarnation.IsZero(), own.IsZero() && s.applied > 0:
		return s.foreignError()
	case !own.IsZero() && !cluster.IsZero() && own != cluster:
		return fmt.Errorf("%w: %s has cluster_incarnation %v, but the log has %v; mount the correct disks, or move the store or log that belongs to the other cluster to a safe place", ErrForeign, s.opts.Path, own, cluster)
	}
	o.mayRebind = true
	return o.file.tree.Sync()
}

// Bind implements core.Binder. It associates the store with a log directory. Moving to a
// different directory requires a successful call to Keep, and is recorded in the store file at the
// next checkpoint.
func (s *Store) Bind(incarnation core.Incarnation) error {
	o := &s.owner
	if o.file != nil && o.incarnation != incarnation && !o.mayRebind {
		return s.foreignError()
	}
	o.incarnation = incarnation
	if o.file == nil && s.opts.Disk != nil && o.unopened == nil {
		return s.create()
	}
	return nil
}

// foreignError returns an ErrForeign with recovery instructions for a store that cannot be used
// with the node's log.
func (s *Store) foreignError() error {
	if s.owner.incarnation.IsZero() {
		return fmt.Errorf("%s is a backup: move it away, and start the node without it. To create a new cluster from the backup, run arakoon restore FILE first; %w", s.opts.Path, ErrForeign)
	}
	return fmt.Errorf("%w: %s was written with log directory %v and does not record its cluster; mount the disk with that log, or point tlog_dir at it. "+
		"If the log is lost and the other nodes have a master, move the store to a safe place and start the node, which then rejoins. If they cannot elect one, run arakoon cluster recover. Never restore an older copy of a log", ErrForeign, s.opts.Path, s.owner.incarnation)
}
