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
	Detach bool // whether to restore keys whose lease has ended, without a lease

	ended map[int64]bool // caches whether a lease has ended, during one call to Revert
}

// Action is what Revert does to a key, or would do without Reverter.Write.
type Action string

// Values of Action.
const (
	Create    Action = "create"
	Overwrite Action = "overwrite"
	Delete    Action = "delete"
	Keep      Action = "keep" // the key has its old value already
	Skip      Action = "skip"
)

// Outcome is the result of Revert for one key.
type Outcome struct {
	Action Action
	Reason string // set only for Skip
}

// Revert returns the outcome for each key.
//
// Revert does not retry an update whose outcome is unknown. A client may have deleted a restored key
// meanwhile, and only the archive distinguishes that key from one that was never restored.
func (r Reverter) Revert(ctx context.Context, keys []*changelist.Reversal) ([]Outcome, error) {
	r.ended = map[int64]bool{0: false} // 0 is no lease
	outcomes := make([]Outcome, len(keys))
	send := func(items []item) error { return r.revertBatch(ctx, items, keys, outcomes) }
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
	return outcomes, b.flush(send)
}

// revertBatch reads and restores the keys whose indexes are the tags of items. If a client changes a key in
// between, the update fails, and sendOrSplit repeats the call.
func (r Reverter) revertBatch(ctx context.Context, items []item, keys []*changelist.Reversal, results []Outcome) error {
	current, err := r.entries(ctx, items)
	if err != nil {
		return err
	}
	var writes []*changelist.Reversal
	for i, it := range items {
		if results[it.tag].Action == Skip {
			continue
		}
		k := *keys[it.tag]
		ended, err := r.hasEnded(ctx, orZero(k.Before).Lease)
		if err != nil {
			return err
		}
		if ended && r.Detach {
			k.Before = &mvcc.Entry{Value: k.Before.Value}
		}
		results[it.tag] = r.decide(&k, current[i], ended)
		if action := results[it.tag].Action; action != Keep && action != Skip {
			writes = append(writes, &k)
		}
	}
	if !r.Write || len(writes) == 0 {
		return nil
	}
	err = r.restore(ctx, writes)
	if len(items) == 1 && errors.Is(err, client.ErrAssertionFailed) {
		results[items[0].tag] = Outcome{Skip, changelist.RecentConflict}
		return nil
	}
	return err
}

// decide returns the outcome for k. The argument current is nil if the key is absent, and the argument ended
// indicates whether the lease that the key had before the mistake has ended.
func (r Reverter) decide(k *changelist.Reversal, current *mvcc.Entry, ended bool) Outcome {
	switch conflict := k.Conflict(current); {
	case k.IsUndone(current):
		return Outcome{Action: Keep}
	case conflict != "":
		return Outcome{Skip, conflict}
	case ended && !r.Detach:
		return Outcome{Skip, "its lease has ended: add --detach to restore it as a key that never expires"}
	case !r.Leases && (orZero(k.Before).Lease != 0 || orZero(k.After).Lease != 0):
		return Outcome{Skip, "has a lease and may be a lock: add --leases to include the key"}
	case k.Before == nil:
		return Outcome{Action: Delete}
	case current == nil:
		return Outcome{Action: Create}
	}
	return Outcome{Action: Overwrite}
}

func (r Reverter) hasEnded(ctx context.Context, lease int64) (bool, error) {
	if _, known := r.ended[lease]; !known {
		_, err := r.Query(ctx, mvcc.GetLease{ID: lease})
		if err != nil && !errors.Is(err, mvcc.ErrLeaseNotFound) {
			return false, err
		}
		r.ended[lease] = err != nil
	}
	return r.ended[lease], nil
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
