package recovery

import (
	"errors"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// KeySpace is an etcd key space with its users, but without a cluster or native keys, such as a snapshot of etcd.
type KeySpace interface {
	// Check verifies the whole key space without writing anything. It returns the approximate size of
	// a store that holds the key space, and the users and roles, which may be nil.
	Check(Progress) (bytes int64, policy *auth.Policy, err error)
	// SavedAt returns a time at which the key space had its revision. Check must have succeeded.
	//
	// The time matters only for a key space whose revision is ahead of the clock (see nextRevision), which
	// is the case for some hours after it was moved to etcd with a revision bump. If the time were unknown,
	// each such round trip would add the whole clock value to the revision.
	SavedAt() core.WallTime
	// Save passes the key space to a Saver, in the order of mvcc.Save. Check must have succeeded.
	Save(mvcc.Saver, Progress) error
}

// FromKeySpace returns the backup that consists of a key space.
//
// The restored key space does not continue at its own revision, but jumps ahead as after any restore.
// Clients may have seen later revisions than the saved one, and would otherwise miss the changes that
// reuse those revisions.
func FromKeySpace(keys KeySpace) *Backup {
	info := &archive.Info{Origin: archive.Origin{Genesis: &core.Genesis{}}}
	return &Backup{Info: info, keySpace: keys}
}

// checkKeySpace does nothing for other kinds of backup, which are checked while their store is built.
func (r *Restore) checkKeySpace() (err error) {
	b := r.opts.Backup
	if b.keySpace == nil {
		return nil
	}
	if b.Info.Bytes, b.Info.Policy, err = b.keySpace.Check(r.opts.Progress); err != nil {
		return err
	}
	b.Info.Clock.Time = max(0, b.keySpace.SavedAt())
	_, err = r.firstPolicy(b.Info.Policy)
	return err
}

func (b *Backup) storeKeySpace(opts kvstore.Options, owner core.Incarnation, progress Progress) (*kvstore.Store, error) {
	store, err := kvstore.Open(opts)
	if err != nil {
		return nil, err
	}
	err = store.Bind(owner)
	if err == nil {
		err = store.Populate(b.Info.Clock.Time, b.Info.Policy,
			func(to mvcc.Saver) error { return b.keySpace.Save(to, progress) })
	}
	if err != nil {
		return nil, errors.Join(err, store.Close())
	}
	return store, nil
}
