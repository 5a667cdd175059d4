package wholeserver

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/model/revisions"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/wire"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/history"
)

// The prefixes of the keys in both key spaces.
const (
	appPrefix  = "app/"
	bulkPrefix = appPrefix + "bulk/" // keys that never change
	dataPrefix = appPrefix + "data/"
	dataKeys   = 6
)

func dataKey(i int) string { return fmt.Sprint(dataPrefix, i) }

func (a *actor) key() string { return dataKey(a.IntN(dataKeys)) }

func prefixSpan(prefix string) mvcc.Span {
	return mvcc.Span{Key: prefix, End: clientv3.GetPrefixRangeEnd(prefix)}
}

// dataSpan returns a span of the keys under dataPrefix, which may be empty.
func (a *actor) dataSpan() mvcc.Span {
	one := mvcc.Span{Key: a.key()}
	return pick(a, one, one, one, prefixSpan(dataPrefix), mvcc.Span{Key: one.Key, End: dataKey(a.IntN(dataKeys + 1))})
}

// span is like dataSpan, but sometimes returns all keys of the user app.
func (a *actor) span() mvcc.Span {
	if a.chance(16) {
		return prefixSpan(appPrefix)
	}
	return a.dataSpan()
}

// addBulk writes enough data in some seeds that a response exceeds the windows of a connection. The node then has
// to wait for its client in the middle of a scan.
func (w *world) addBulk() {
	a := w.newActor("loader")
	defer a.close()
	if a.chance(2) {
		return
	}
	sequence := client.NewSequence()
	var puts []clientv3.Op
	for i := range 20 {
		key := fmt.Sprint(bulkPrefix, i)
		value := strings.Repeat(string(padding), 4<<10)
		sequence.Set(key, []byte(value))
		puts = append(puts, clientv3.OpPut(key, value))
	}
	require.NoError(w.t, a.native(app).Apply(w.t.Context(), sequence))
	_, err := a.etcd(app).Txn(w.t.Context()).Then(puts...).Commit()
	require.NoError(w.t, err)
}

// startKeyWorkload starts the readers and writers. Some share a client, so that one connection has
// several calls in flight. Package history checks their results.
func (w *world) startKeyWorkload() {
	var native *client.Client
	var etcd *clientv3.Client
	for i := range 3 {
		a := w.newActor(fmt.Sprint("native", i))
		if i != 1 {
			native = a.native(app, func(cfg *client.Config) { cfg.Connections = 1 })
		}
		own := native
		a.repeat(leasePeriod/4, func() { _ = a.call(func(ctx context.Context) error { return a.nativeCall(ctx, own) }) })
	}
	for i := range 4 {
		a := w.newActor(fmt.Sprint("etcd", i))
		if i != 1 {
			etcd = a.etcd(app)
		}
		k := newEtcdWorker(a, etcd)
		a.repeat(leasePeriod/4, func() { _ = a.call(k.step) })
	}
	a := w.newActor("scanner")
	scanner := newEtcdWorker(a, a.etcd(app))
	a.repeat(leasePeriod, func() { _ = scanner.call(scanner.scan) })
	a = w.newActor("compactor")
	compactor := newEtcdWorker(a, a.etcd(admin))
	a.repeat(2*leasePeriod, func() { _ = compactor.call(compactor.compact) })
}

func (a *actor) nativeCall(ctx context.Context, c *client.Client) (err error) {
	key := a.key()
	switch a.IntN(16) {
	case 0, 1:
		return pick(a, c.Set, c.Set, c.Confirm)(ctx, key, []byte(a.value()))
	case 2:
		return c.Delete(ctx, key)
	case 3:
		_, err = c.Replace(ctx, key, a.option())
	case 4:
		_, err = c.DeletePrefix(ctx, pick(a, key, key, dataPrefix))
	case 5:
		return c.Apply(ctx, a.sequence())
	case 6:
		var old []client.Option
		if old, err = c.MultiGetOption(ctx, []string{key, a.key()}); err == nil {
			_, err = c.TestAndSet(ctx, key, old[0], a.option())
		}
	case 7:
		return a.readAtLeast(ctx, c)
	case 8:
		return pick(a, a.putEtcdKey, a.getEtcdKeys)(ctx, c)
	default:
		return a.nativeRead(ctx, c)
	}
	return err
}

// option usually returns a new value.
func (a *actor) option() client.Option {
	if a.chance(6) {
		return pick(a, client.None, client.Some(nil))
	}
	return client.Some([]byte(a.value()))
}

// sequence returns a transaction with a condition and two changes.
func (a *actor) sequence() *client.Sequence {
	key := a.key()
	start := client.NewSequence
	condition := pick(a, start().AssertExists(key), start().Assert(key, client.None), start().AssertRange(key, key),
		start())
	value := a.option()
	change := pick(a, start().Replace(key, value), start().TestAndSet(key, client.None, value), start().Delete(key),
		start().DeletePrefix(key))
	return condition.Then(change).Set(a.key(), []byte(a.value()))
}

func (a *actor) nativeRead(ctx context.Context, c *client.Client) (err error) {
	var opts []client.ReadOption
	if a.chance(4) {
		opts = append(opts, client.Local())
	}
	first := pick(a, client.Including, client.Excluding)(pick(a, dataPrefix, a.key()))
	last := pick(a, client.Including, client.Excluding)(pick(a, dataKey(dataKeys), a.key()))
	limit := pick[int32](a, client.NoLimit, client.NoLimit, 1, 2, 3)
	switch a.IntN(12) {
	case 0:
		_, err = c.Exists(ctx, a.key(), opts...)
	case 1:
		_, err = c.MultiGet(ctx, []string{a.key(), a.key()}, opts...)
	case 2:
		_, err = c.RangeEntries(ctx, first, last, limit, opts...)
	case 3:
		_, err = c.RevRangeEntries(ctx, last, first, limit, opts...)
	case 4:
		_, err = c.PrefixKeys(ctx, pick(a, dataPrefix, appPrefix), limit, opts...)
	case 5:
		return c.Assert(ctx, a.key(), client.None, opts...)
	case 6:
		return c.AssertExists(ctx, a.key(), opts...)
	case 7:
		_, err = c.Range(ctx, first, last, limit, opts...)
	case 8:
		return a.scanBulk(ctx, c)
	default:
		_, err = c.Get(ctx, a.key(), opts...)
	}
	return err
}

// scanBulk reads the keys under bulkPrefix, which takes more than one page.
func (a *actor) scanBulk(ctx context.Context, c *client.Client) error {
	begin := a.w.host.Now()
	span := client.Prefix(bulkPrefix)
	span.Reverse = a.chance(4)
	var keys []string
	for key, err := range c.ScanKeys(ctx, span) {
		if err != nil {
			return err
		}
		keys = append(keys, key)
	}
	a.observe(begin, linearizable, fmt.Sprint("a scan of the keys ", keys), func(s state) bool {
		return len(s.nativeEntries(bulkPrefix)) == len(keys)
	})
	return nil
}

// readAtLeast reads a key on any node that has reached the master's log index, or a slightly higher one.
func (a *actor) readAtLeast(ctx context.Context, c *client.Client) error {
	index, err := c.GetTxID(ctx, "")
	if a.w.served(wire.OpGetTxID, err) != nil {
		return err
	}
	index += pick[client.LogIndex](a, 0, 0, 1)
	begin := a.w.host.Now()
	key := a.key()
	got, err := c.MultiGetOption(ctx, []string{key}, client.AtLeast(index))
	if err == nil {
		a.observe(begin, local, fmt.Sprintf("a read of %q at instance %d or later", key, index), func(s state) bool {
			value, exists := s.nativeEntries(key)[key]
			return client.LogIndex(s.Applied()) >= index && exists == got[0].Some && bytes.Equal(value, got[0].Bytes)
		})
	}
	return err
}

// putEtcdKey writes to the etcd key space through the native port, as "arakoon set --etcd" does.
func (a *actor) putEtcdKey(ctx context.Context, c *client.Client) error {
	begin := a.w.host.Now()
	put := mvcc.Put{Key: a.key(), Value: []byte(a.value())}
	request := mvcc.Encode(mvcc.Txn{Then: []mvcc.Request{put}})
	encoded, err := c.Admin().UpdateMVCC(ctx, request)
	if err != nil && !errors.Is(err, client.ErrOutcomeUnknown) {
		a.w.addCheck(func(v *verifier) { v.checkNeverWritten(put.Value, fmt.Sprint("a put of ", a.name), err) })
	}
	if a.w.served(wire.OpLoad, err) == nil {
		result, err := mvcc.DecodeResult(encoded)
		a.observe(begin, linearizable, fmt.Sprintf("a put of the etcd key %q at revision %d", put.Key, result.Revision),
			func(s state) bool {
				return err == nil && s.executed(func(step *history.Step) bool {
					return step.Etcd != nil && step.User == app && step.EtcdResult.Revision == result.Revision &&
						bytes.Equal(mvcc.Encode(step.Etcd), request)
				})
			})
	}
	return err
}

// getEtcdKeys reads the etcd key space through the native port.
func (a *actor) getEtcdKeys(ctx context.Context, c *client.Client) error {
	begin := a.w.host.Now()
	query := mvcc.Range{Span: a.dataSpan()}
	encoded, err := c.Admin().QueryMVCC(ctx, mvcc.Encode(query))
	if a.w.served(wire.OpMVCCQuery, err) == nil {
		result, err := mvcc.DecodeResult(encoded)
		a.observe(begin, linearizable,
			fmt.Sprintf("a read of the etcd keys %v at revision %d", query.Span, result.Revision), func(s state) bool {
				return err == nil && revisions.Agree(s.query(query), result)
			})
	}
	return err
}

// functions holds the user functions of the nodes.
var functions = command.Functions{
	// swap exchanges its argument with the value of a key. It fails after its write if the key was missing.
	"swap": func(tx command.Tx, arg command.Option) (command.Option, error) {
		old := tx.Get(dataKey(0))
		tx.Set(dataKey(0), arg.Bytes)
		if !old.Some {
			return old, errors.New("the key does not exist")
		}
		return old, nil
	},
}

// etcdWorker is an actor that uses the etcd key space.
type etcdWorker struct {
	*actor
	kv pb.KVClient
}

func newEtcdWorker(a *actor, cli *clientv3.Client) *etcdWorker {
	return &etcdWorker{actor: a, kv: clientv3.RetryKVClient(cli)}
}

func (k *etcdWorker) step(ctx context.Context) error { return pick(k.actor, k.update, k.read)(ctx) }

func (k *etcdWorker) update(ctx context.Context) (err error) {
	switch k.IntN(6) {
	case 0, 1, 2:
		_, err = k.kv.Put(ctx, k.put(k.key()))
	case 3:
		_, err = k.kv.DeleteRange(ctx, k.delete(k.dataSpan()))
	default:
		_, err = k.kv.Txn(ctx, k.txn(k.Perm(dataKeys), true))
	}
	return err
}

func (k *etcdWorker) read(ctx context.Context) (err error) {
	if k.chance(5) {
		_, err = k.kv.Txn(ctx, k.txn(nil, true))
	} else {
		_, err = k.kv.Range(ctx, k.rangeOf(k.span()))
	}
	return err
}

// scan reads a range as a stream, with a pause in which the keys change.
func (k *etcdWorker) scan(ctx context.Context) error {
	if k.chance(4) {
		// A value that exceeds the flow control window makes the server wait for the client between two pages.
		large := &pb.PutRequest{Key: []byte(dataKey(0)), Value: []byte(k.paddedValue(largestValue))}
		if _, err := k.kv.Put(ctx, large); err != nil {
			return err
		}
	}
	stream, err := k.kv.RangeStream(ctx, k.rangeOf(prefixSpan(pick(k.actor, appPrefix, appPrefix, dataPrefix))))
	if err != nil {
		return err
	}
	sleep(ctx, k.upTo(pick(k.actor, time.Millisecond, leasePeriod)))
	_, putErr := k.kv.Put(ctx, &pb.PutRequest{Key: []byte(k.key()), Value: []byte(k.value())})
	return cmp.Or(drain(stream, func() {}), putErr)
}

// recentRevision returns a revision that may be compacted, or may not have been reached.
func (k *etcdWorker) recentRevision() int64 {
	return max(k.w.revision.Load()-pick[int64](k.actor, 0, 0, 1, 3, 10, 30, -1, -3), 1)
}

// rarely returns v in one of eight calls, and otherwise the zero value.
func rarely[T any](a *actor, v T) (zero T) {
	if a.chance(8) {
		return v
	}
	return zero
}

func (k *etcdWorker) rangeOf(span mvcc.Span) *pb.RangeRequest {
	a := k.actor
	r := &pb.RangeRequest{Key: []byte(span.Key), RangeEnd: []byte(span.End), Serializable: k.chance(5),
		Revision: rarely(a, k.recentRevision()), KeysOnly: rarely(a, true), CountOnly: rarely(a, k.chance(2))}
	if span.End == "" {
		return r
	}
	r.Limit = pick[int64](a, 0, 0, 0, 1, 2, 3, 22)
	if k.chance(4) {
		r.SortOrder = pb.RangeRequest_SortOrder(k.IntN(len(pb.RangeRequest_SortOrder_name)))
		r.SortTarget = pb.RangeRequest_SortTarget(k.IntN(len(pb.RangeRequest_SortTarget_name)))
	}
	if k.chance(4) {
		*pick(a, &r.MinModRevision, &r.MaxModRevision, &r.MinCreateRevision, &r.MaxCreateRevision) = k.recentRevision()
	}
	return r
}

func (k *etcdWorker) put(key string) *pb.PutRequest {
	r := &pb.PutRequest{Key: []byte(key), Value: []byte(k.value()), PrevKv: k.chance(2)}
	switch k.IntN(12) {
	case 0:
		r.Lease = k.w.lease.Load()
	case 1:
		r.IgnoreLease = true
	case 2:
		r.Value = nil
		r.IgnoreValue = k.chance(2)
	}
	return r
}

func (k *etcdWorker) delete(span mvcc.Span) *pb.DeleteRangeRequest {
	return &pb.DeleteRangeRequest{Key: []byte(span.Key), RangeEnd: []byte(span.End), PrevKv: k.chance(2)}
}

// txn returns a transaction that may write the data keys with the given numbers, and only reads if there are none.
func (k *etcdWorker) txn(keys []int, mayNest bool) *pb.TxnRequest {
	r := &pb.TxnRequest{}
	for range k.IntN(3) {
		r.Compare = append(r.Compare, k.compare())
	}
	for _, branch := range []*[]*pb.RequestOp{&r.Success, &r.Failure} {
		for i := range k.IntN(4) {
			*branch = append(*branch, k.operation(keys[i*len(keys)/3:(i+1)*len(keys)/3], mayNest))
		}
	}
	return r
}

func (k *etcdWorker) operation(keys []int, mayNest bool) *pb.RequestOp {
	switch choice := k.IntN(6); {
	case choice == 0 && mayNest:
		return &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: k.txn(keys, false)}}
	case choice <= 1 || len(keys) == 0:
		return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: k.rangeOf(k.dataSpan())}}
	case choice == 2:
		// A deletion of another key often conflicts with a put.
		span := mvcc.Span{Key: pick(k.actor, dataKey(keys[0]), dataKey(keys[0]), k.key())}
		return &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: k.delete(span)}}
	default:
		return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: k.put(dataKey(keys[0]))}}
	}
}

func (k *etcdWorker) compare() *pb.Compare {
	span := k.dataSpan()
	c := &pb.Compare{Key: []byte(span.Key), RangeEnd: []byte(span.End),
		Result: pb.Compare_CompareResult(k.IntN(len(pb.Compare_CompareResult_name))),
		Target: pb.Compare_CompareTarget(k.IntN(len(pb.Compare_CompareTarget_name)))}
	switch c.Target {
	case pb.Compare_VERSION:
		c.TargetUnion = &pb.Compare_Version{Version: k.Int64N(3)}
	case pb.Compare_CREATE:
		c.TargetUnion = &pb.Compare_CreateRevision{CreateRevision: pick(k.actor, 0, k.recentRevision())}
	case pb.Compare_MOD:
		c.TargetUnion = &pb.Compare_ModRevision{ModRevision: k.recentRevision()}
	case pb.Compare_VALUE:
		c.TargetUnion = &pb.Compare_Value{Value: []byte(k.name)}
	case pb.Compare_LEASE:
		c.TargetUnion = &pb.Compare_Lease{Lease: pick(k.actor, 0, k.w.lease.Load())}
	}
	return c
}

// compact deletes a key, and compacts at or near the revision of the deletion.
func (k *etcdWorker) compact(ctx context.Context) error {
	deleted, err := k.kv.DeleteRange(ctx, &pb.DeleteRangeRequest{Key: []byte(k.key())})
	if err != nil {
		return err
	}
	time.Sleep(pick(k.actor, 0, k.upTo(leasePeriod/10)))
	revision := max(deleted.Header.Revision-pick[int64](k.actor, 0, 0, 0, 1, 10, -3), 1)
	_, err = k.kv.Compact(ctx, &pb.CompactionRequest{Revision: revision, Physical: k.chance(2)})
	return err
}
