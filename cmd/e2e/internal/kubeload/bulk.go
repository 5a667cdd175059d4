package kubeload

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/sync/errgroup"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/rawload"
	"github.com/openvstorage/arakoon-go/cmd/internal/load"
)

const (
	// BatchKeys is the number of keys in one transaction of Fill, and the maximum number in one transaction
	// of DeleteMarked. A transaction has fewer keys if their values could exceed batchBytes.
	BatchKeys  = 100
	batchBytes = 1 << 20
	// BatchClients is the number of such transactions in flight.
	BatchClients = 8

	retryPause = 100 * time.Millisecond
)

// Fill creates keys until there are total of them. It returns the measurements of its transactions.
// A failed transaction is counted there and retried, so that one failure does not waste a long load.
func (d *Data) Fill(ctx context.Context, conns Conns, total int) (load.Window, error) {
	window, err := d.inBatches(ctx, conns, d.created, total, d.create)
	if err != nil {
		return window, err
	}
	for ; d.created < total; d.created++ {
		d.counts[namespaceOf(d.created)]++
	}
	return window, nil
}

// create creates the keys from first up to end, unless an earlier attempt has done so.
func (d *Data) create(ctx context.Context, kv pb.KVClient, first, end int) error {
	var puts []*pb.RequestOp
	for i := first; i < end; i++ {
		puts = append(puts, putOp(d.key(i), d.value(i, 1)))
	}
	response, err := kv.Txn(ctx, ifUnchanged(d.key(first), 0, puts...))
	if err != nil {
		return err
	}
	revision := response.Header.Revision
	if !response.Succeeded {
		if err := d.checkRead(first, response.Responses[0].GetResponseRange(), 0); err != nil {
			return err
		}
		revision = d.state(first).revision()
	}
	for i := first; i < end; i++ {
		d.observe(i, newState(revision, 1))
	}
	return nil
}

// MarkForDeletion selects a random 90 % of the keys, regardless of their names and their age.
// Updates and gets no longer use these keys. Fill must not be called afterwards.
func (d *Data) MarkForDeletion() {
	d.marked = true
	clear(d.counts[:])
	for i := range d.created {
		if survives(i) {
			d.counts[namespaceOf(i)]++
		}
	}
}

// DeleteMarked deletes the keys that MarkForDeletion has selected. It treats failures as Fill does.
func (d *Data) DeleteMarked(ctx context.Context, conns Conns) (load.Window, error) {
	return d.inBatches(ctx, conns, 0, d.created, d.deleteMarked)
}

func (d *Data) deleteMarked(ctx context.Context, kv pb.KVClient, first, end int) error {
	var request pb.TxnRequest
	var size int64
	for i := first; i < end; i++ {
		if d.exists(i) {
			continue
		}
		deletion := &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: &pb.DeleteRangeRequest{Key: d.key(i)}}
		request.Success = append(request.Success, &pb.RequestOp{Request: deletion})
		size += d.entryBytes(i, d.state(i).version())
	}
	response, err := kv.Txn(ctx, &request)
	if err != nil {
		return err
	}
	raise(&d.revision, uint64(response.Header.Revision))
	d.live.Add(-size)
	return nil
}

// DeleteAll deletes all keys with a single request, and verifies that none is left. The Data must
// not be used afterwards.
func (d *Data) DeleteAll(ctx context.Context, kv pb.KVClient) error {
	return d.deleteNamespaces(ctx, kv, Namespaces)
}

// DeleteFirst is like DeleteAll, but deletes only as many of the first namespaces as are needed to
// reach the given number of keys. It returns the number of keys in them.
func (d *Data) DeleteFirst(ctx context.Context, kv pb.KVClient, keys int64) (deleted int64, err error) {
	namespaces := 0
	for ; deleted < keys && namespaces < Namespaces; namespaces++ {
		deleted += d.counts[namespaces]
	}
	return deleted, d.deleteNamespaces(ctx, kv, namespaces)
}

func (d *Data) deleteNamespaces(ctx context.Context, kv pb.KVClient, namespaces int) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	keys := d.countBetween(0, namespaces)
	first := d.namespaceStart(0)
	end := d.namespaceStart(namespaces)
	deletion, err := kv.DeleteRange(ctx, &pb.DeleteRangeRequest{Key: first, RangeEnd: end})
	if err != nil {
		return err
	}
	rest, err := kv.Range(ctx, &pb.RangeRequest{Key: first, RangeEnd: end, Limit: 1})
	if err != nil {
		return err
	}
	if deletion.Deleted != keys || rest.Count != 0 || len(rest.Kvs) != 0 {
		return wrong("the deletion of a prefix with %d keys reported %d keys and left %d", keys, deletion.Deleted, rest.Count)
	}
	return nil
}

// inBatches calls send concurrently for batches of the keys from first up to end. It retries a
// batch for up to requestTimeout, so send must be idempotent.
func (d *Data) inBatches(ctx context.Context, conns Conns, first, end int,
	send func(ctx context.Context, kv pb.KVClient, first, end int) error,
) (load.Window, error) {
	keys := min(BatchKeys, int(batchBytes/(2*d.minValueBytes)))
	recorder := load.NewRecorder()
	sendWithRetries := func(ctx context.Context, client, from int) error {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		start := time.Now()
		for {
			err := send(ctx, conns.of(client), from, min(from+keys, end))
			if err == nil {
				recorder.Ack(client, time.Since(start))
				return nil
			}
			recorder.Fail(client, 1, err)
			if errors.Is(err, load.ErrWrong) || rawload.Wait(ctx, retryPause, nil) != nil {
				return fmt.Errorf("the transaction that starts at key %d of %d failed: %w", from, end, err)
			}
		}
	}
	var batches atomic.Int64
	group, ctx := errgroup.WithContext(ctx)
	for client := range BatchClients {
		group.Go(func() error {
			for {
				from := first + int(batches.Add(1)-1)*keys
				if from >= end {
					return nil
				}
				if err := sendWithRetries(ctx, client, from); err != nil {
					return err
				}
			}
		})
	}
	err := group.Wait()
	return recorder.Take(), err
}
