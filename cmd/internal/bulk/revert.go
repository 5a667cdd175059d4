package bulk

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/openvstorage/arakoon-go/cmd/internal/changelist"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// Reverter returns keys to their state before a mistake, with conditional updates.
type Reverter struct {
	Reader
	Write  bool // false for a dry run
	Leases bool // whether to change keys that have a lease before or after the mistake
}

// Revert returns for each key the reason why the key was skipped, or "" if the key has its old value.
//
// Revert does not retry an update whose outcome is unknown. A client may have deleted a restored key
// meanwhile, and only the archive distinguishes that key from one that was never restored.
func (r Reverter) Revert(ctx context.Context, keys []*changelist.Reversal) (skipped []string, err error) {
	skipped = make([]string, len(keys))
	send := func(items []item) error { return r.revertBatch(ctx, items, keys, skipped) }
	var b batch
	for i, k := range keys {
		// Both values count towards the size of a batch.
		next := item{key: k.Key, value: slices.Concat(optionOf(k.Before).Bytes, optionOf(k.After).Bytes), tag: i}
		if !b.fits(next, r.Etcd) {
			if err := b.flush(send); err != nil {
				return nil, err
			}
		}
		b.add(next)
	}
	return skipped, b.flush(send)
}

// revertBatch reads and restores the keys whose indexes are the tags of items. If a client changes a key in
// between, the update fails, and sendOrSplit repeats the call.
func (r Reverter) revertBatch(ctx context.Context, items []item, keys []*changelist.Reversal, skipped []string) error {
	current, err := r.entries(ctx, items)
	if err != nil {
		return err
	}
	var writes []*changelist.Reversal
	for i, it := range items {
		k := keys[it.tag]
		if skipped[it.tag] != "" || k.IsUndone(current[i]) {
			continue
		}
		obstacle, err := r.leaseObstacle(ctx, k)
		if err != nil {
			return err
		}
		skipped[it.tag] = cmp.Or(k.Conflict(current[i]), obstacle)
		if skipped[it.tag] == "" {
			writes = append(writes, k)
		}
	}
	if !r.Write || len(writes) == 0 {
		return nil
	}
	err = r.restore(ctx, writes)
	if len(items) == 1 && errors.Is(err, client.ErrAssertionFailed) {
		skipped[items[0].tag] = changelist.RecentConflict
		return nil
	}
	return err
}

// leaseObstacle returns the reason why a lease prevents restoring k, or "".
func (r Reverter) leaseObstacle(ctx context.Context, k *changelist.Reversal) (_ string, err error) {
	lease := orZero(k.Before).Lease
	if lease != 0 {
		_, err = r.Query(ctx, mvcc.GetLease{ID: lease})
	}
	switch {
	case errors.Is(err, mvcc.ErrLeaseNotFound):
		return "its lease has ended", nil
	case !r.Leases && (lease != 0 || orZero(k.After).Lease != 0):
		return "has a lease and may be a lock: add --leases to include the key", err
	}
	return "", err
}

// restore restores all keys atomically. It returns client.ErrAssertionFailed unless each key is as the
// mistake left it.
func (r Reverter) restore(ctx context.Context, keys []*changelist.Reversal) error {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	if !r.Etcd {
		steps := client.NewSequence()
		for _, k := range keys {
			steps.Assert(k.Key, optionOf(k.After)).Replace(k.Key, optionOf(k.Before))
		}
		return r.Client.Apply(ctx, steps)
	}
	var txn mvcc.Txn
	for _, k := range keys {
		key := mvcc.Span{Key: k.Key}
		txn.If = append(txn.If, mvcc.Compare{Span: key, Field: mvcc.FieldModRevision, Number: orZero(k.After).ModRevision})
		if k.Before == nil {
			txn.Then = append(txn.Then, mvcc.DeleteRange{Span: key})
		} else {
			txn.Then = append(txn.Then, mvcc.Put{Key: k.Key, Value: k.Before.Value, Lease: k.Before.Lease})
		}
	}
	_, err := r.Client.Admin().UpdateMVCC(ctx, mvcc.Encode(txn))
	return err
}

func orZero(e *mvcc.Entry) *mvcc.Entry { return cmp.Or(e, &mvcc.Entry{}) }

func optionOf(e *mvcc.Entry) client.Option {
	return client.Option{Some: e != nil, Bytes: orZero(e).Value}
}
