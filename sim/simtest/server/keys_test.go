package server

import (
	"context"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

const (
	appPrefix  = "app/"
	dataPrefix = appPrefix + "data/"
	dataKeys   = 5
)

func (a *actor) key() string { return fmt.Sprint(dataPrefix, a.IntN(dataKeys)) }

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
		k := &etcdWorker{actor: a, cli: etcd}
		a.repeat(leasePeriod/4, func() { _ = a.call(k.step) })
	}
	compactor := &etcdWorker{actor: w.newActor("compactor")}
	compactor.cli = compactor.etcd(admin)
	compactor.repeat(2*leasePeriod, compactor.compact)
}

func (a *actor) nativeCall(ctx context.Context, c *client.Client) (err error) {
	key := a.key()
	switch a.IntN(14) {
	case 0, 1:
		return pick(a, c.Set, c.Set, c.Confirm)(ctx, key, []byte(a.value()))
	case 2:
		return c.Delete(ctx, key)
	case 3:
		_, err = c.Replace(ctx, key, client.Some([]byte(a.value())))
	case 4:
		_, err = c.DeletePrefix(ctx, pick(a, key, key, dataPrefix))
	case 5:
		return c.Apply(ctx, a.sequence())
	case 6:
		var old []client.Option
		if old, err = c.MultiGetOption(ctx, []string{key}); err == nil {
			_, err = c.TestAndSet(ctx, key, old[0], client.Some([]byte(a.value())))
		}
	default:
		return a.nativeRead(ctx, c)
	}
	return err
}

// sequence returns a transaction with a condition and two changes.
func (a *actor) sequence() *client.Sequence {
	key := a.key()
	start := client.NewSequence
	condition := pick(a, start().AssertExists(key), start().Assert(key, client.None), start().AssertRange(key, key), start())
	value := client.Some([]byte(a.value()))
	change := pick(a, start().Replace(key, value), start().TestAndSet(key, client.None, value), start().Delete(key), start().DeletePrefix(key))
	return condition.Then(change).Set(a.key(), []byte(a.value()))
}

func (a *actor) nativeRead(ctx context.Context, c *client.Client) (err error) {
	var opts []client.ReadOption
	if a.IntN(4) == 0 {
		opts = append(opts, client.Local())
	}
	first := client.Including(dataPrefix)
	last := client.Including(fmt.Sprint(dataPrefix, dataKeys))
	switch a.IntN(10) {
	case 0:
		_, err = c.Exists(ctx, a.key(), opts...)
	case 1:
		_, err = c.MultiGet(ctx, []string{a.key(), a.key()}, opts...)
	case 2:
		_, err = c.RangeEntries(ctx, first, last, pick[int32](a, -1, 2), opts...)
	case 3:
		_, err = c.RevRangeEntries(ctx, last, first, -1, opts...)
	case 4:
		_, err = c.PrefixKeys(ctx, dataPrefix, -1, opts...)
	case 5:
		return c.Assert(ctx, a.key(), client.None, opts...)
	case 6:
		_, err = c.Range(ctx, first, last, -1, opts...)
	default:
		_, err = c.Get(ctx, a.key(), opts...)
	}
	return err
}

// etcdWorker is an actor that uses the etcd key space.
type etcdWorker struct {
	*actor
	cli      *clientv3.Client
	revision int64 // highest revision that it has seen
}

func (k *etcdWorker) step(ctx context.Context) error {
	key := k.key()
	var op clientv3.Op
	switch k.IntN(12) {
	case 0, 1:
		op = clientv3.OpPut(key, k.value(), pick(k.actor, nil, []clientv3.OpOption{clientv3.WithPrevKV()})...)
	case 2:
		op = clientv3.OpDelete(key, clientv3.WithPrevKV())
	case 3:
		op = pick(k.actor, clientv3.OpDelete(key), clientv3.OpDelete(dataPrefix, clientv3.WithPrefix()))
	case 4, 5:
		other := fmt.Sprint(dataPrefix, "other")
		unchanged := clientv3.Compare(clientv3.ModRevision(key), "<", k.revision+1)
		nested := clientv3.OpTxn([]clientv3.Cmp{clientv3.Compare(clientv3.Version(other), ">", 1)}, []clientv3.Op{clientv3.OpDelete(other)}, []clientv3.Op{clientv3.OpPut(other, k.value())})
		op = clientv3.OpTxn([]clientv3.Cmp{unchanged}, []clientv3.Op{clientv3.OpPut(key, k.value()), nested}, []clientv3.Op{clientv3.OpGet(key)})
	default:
		op = k.read()
	}
	response, err := k.cli.Do(ctx, op)
	if err == nil && op.IsGet() {
		k.revision = max(k.revision, response.Get().Header.Revision)
	}
	return err
}

func (k *etcdWorker) read() clientv3.Op {
	switch k.IntN(8) {
	case 0:
		return clientv3.OpGet(dataPrefix, clientv3.WithPrefix(), clientv3.WithLimit(int64(k.IntN(4))))
	case 1:
		return clientv3.OpGet(dataPrefix, clientv3.WithPrefix(), clientv3.WithRev(max(k.revision-int64(k.IntN(5)), 1)))
	case 2:
		return clientv3.OpGet(dataPrefix, clientv3.WithPrefix(), clientv3.WithKeysOnly(), clientv3.WithSort(clientv3.SortByModRevision, clientv3.SortDescend))
	case 3:
		return clientv3.OpGet(k.key(), clientv3.WithSerializable())
	case 4:
		return clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpGet(k.key()), clientv3.OpGet(dataPrefix, clientv3.WithPrefix(), clientv3.WithCountOnly())}, nil)
	default:
		return clientv3.OpGet(k.key())
	}
}

// compact deletes a key, and compacts at or shortly before the revision of the deletion.
func (k *etcdWorker) compact() {
	_ = k.call(func(ctx context.Context) error {
		deleted, err := k.cli.Delete(ctx, k.key())
		if err != nil {
			return err
		}
		time.Sleep(pick(k.actor, 0, k.upTo(leasePeriod/10)))
		_, err = k.cli.Compact(ctx, max(deleted.Header.Revision-pick[int64](k.actor, 0, 0, 1, 10), 1))
		return err
	})
}
