//go:build e2e

package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"

	"github.com/openvstorage/arakoon-go/cmd/internal/load"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// etcdStore is a load.Store that uses etcd's client. Its reads are linearizable, which is the default.
type etcdStore struct {
	*clientv3.Client
	config clientv3.Config
}

// dialEtcd connects in plaintext and without a user.
func dialEtcd(endpoints ...string) (load.Store, error) {
	return dialWith(clientv3.Config{}, endpoints...)
}

func dialWith(config clientv3.Config, endpoints ...string) (load.Store, error) {
	config.Endpoints = endpoints
	config.Logger = zap.NewNop()
	c, err := clientv3.New(config)
	return etcdStore{c, config}, err
}

// dialFollower connects to one endpoint other than that of the leader.
func dialFollower(endpoints []string, leader int) (load.Store, error) {
	return dialEtcd(endpoints[(leader+1)%len(endpoints)])
}

func (s etcdStore) Set(ctx context.Context, key string, value []byte) error {
	_, err := s.Put(ctx, key, string(value))
	return err
}

func (s etcdStore) SetAll(ctx context.Context, entries []client.Entry) error {
	var puts []clientv3.Op
	for _, e := range entries {
		puts = append(puts, clientv3.OpPut(e.Key, string(e.Value)))
	}
	_, err := s.Txn(ctx).Then(puts...).Commit()
	return err
}

func (s etcdStore) Get(ctx context.Context, key string) ([]byte, error) {
	response, err := s.Client.Get(ctx, key)
	if err != nil {
		return nil, err
	}
	if len(response.Kvs) == 0 {
		return nil, client.ErrNotFound
	}
	return response.Kvs[0].Value, nil
}

func (s etcdStore) Between(ctx context.Context, first, last string) ([]client.Entry, error) {
	response, err := s.Client.Get(ctx, first, clientv3.WithRange(last+"\x00"))
	if err != nil {
		return nil, err
	}
	var entries []client.Entry
	for _, kv := range response.Kvs {
		entries = append(entries, client.Entry{Key: string(kv.Key), Value: kv.Value})
	}
	return entries, nil
}

// readBackStore is a load.Store whose Set also reads the key and checks that it has the new value.
type readBackStore struct{ load.Store }

func (s readBackStore) Set(ctx context.Context, key string, value []byte) error {
	if err := s.Store.Set(ctx, key, value); err != nil {
		return err
	}
	read, err := s.Get(ctx, key)
	if err == nil && !bytes.Equal(read, value) {
		return fmt.Errorf("%w: a read of key %q returned %q after a put of %q", load.ErrWrong, key, read, value)
	}
	return err
}

// watchedLoad is a load of puts with watchers on all keys. It counts the events that the watchers
// receive instead of the puts. The latencies are those of the puts.
type watchedLoad struct {
	*load.Run
	events       atomic.Int64
	taken        int64 // the value of events at the last call of Take
	watchers     errgroup.Group
	stopWatchers context.CancelFunc
}

// startWatchedLoad starts the watchers and the writers of a row. The stores must be etcdStores.
func startWatchedLoad(ctx context.Context, data *load.Data, r row, stores []load.Store) (workload, error) {
	getCtx, cancel := context.WithTimeout(ctx, stallTimeout)
	defer cancel()
	current, err := stores[0].(etcdStore).Client.Get(getCtx, "any key")
	if err != nil {
		return nil, err
	}
	w := &watchedLoad{}
	ctx, w.stopWatchers = context.WithCancel(ctx)
	for i := range r.watchers {
		store := stores[i%len(stores)].(etcdStore)
		watcher := store.Watcher
		if !r.multiplexed {
			// Each Watcher has its own gRPC stream, as the watchers of separate programs do. The
			// stream ends with its last watch.
			watcher = clientv3.NewWatcher(store.Client)
		}
		first := current.Header.Revision + 1
		responses := watcher.Watch(ctx, "", clientv3.WithPrefix(), clientv3.WithRev(first))
		w.watchers.Go(func() error {
			err := w.receive(data, first, responses)
			if errors.Is(err, load.ErrWrong) || ctx.Err() == nil {
				return err
			}
			return nil
		})
	}
	if r.rate > 0 {
		stores = []load.Store{pacedStore{stores[0], time.Tick(time.Duration(float64(time.Second) / r.rate))}}
	}
	w.Run = data.Start(ctx, r.load(), stores...)
	return w, nil
}

// pacedStore is a load.Store whose Set first waits for a tick.
type pacedStore struct {
	load.Store
	ticks <-chan time.Time
}

func (s pacedStore) Set(ctx context.Context, key string, value []byte) error {
	<-s.ticks
	return s.Store.Set(ctx, key, value)
}

// receive counts and checks events until the watch ends, and returns the reason. Each put creates
// one revision, so the events must have consecutive revisions, starting at next.
func (w *watchedLoad) receive(data *load.Data, next int64, responses clientv3.WatchChan) error {
	for response := range responses {
		if err := response.Err(); err != nil {
			return err
		}
		for _, event := range response.Events {
			if event.Kv.ModRevision != next {
				return fmt.Errorf("%w: a watcher received revision %d instead of %d", load.ErrWrong, event.Kv.ModRevision, next)
			}
			if err := data.CheckValue(string(event.Kv.Key), event.Kv.Value); err != nil {
				return err
			}
			next++
		}
		w.events.Add(int64(len(response.Events)))
	}
	return errors.New("a watch ended unexpectedly")
}

func (w *watchedLoad) Total() int64 { return w.events.Load() }

func (w *watchedLoad) Take() load.Window {
	window := w.Run.Take()
	total := w.Total()
	window.Acked = total - w.taken
	w.taken = total
	return window
}

func (w *watchedLoad) Stop() error {
	err := w.Run.Stop()
	w.stopWatchers()
	return errors.Join(err, w.watchers.Wait())
}

func TestWatchersRejectWrongEvents(t *testing.T) {
	for message, kv := range map[string]*mvccpb.KeyValue{
		"revision 8 instead of 7": {ModRevision: 8},
		"revision 6 instead of 7": {ModRevision: 6},
		"never written":           {ModRevision: 7, Key: []byte("unknown")},
	} {
		responses := make(chan clientv3.WatchResponse, 1)
		responses <- clientv3.WatchResponse{Events: []*clientv3.Event{{Kv: kv}}}
		close(responses)
		err := new(watchedLoad).receive(load.NewData("", 1, valueBytes), 7, responses)
		require.ErrorIs(t, err, load.ErrWrong)
		require.ErrorContains(t, err, message)
	}
}
