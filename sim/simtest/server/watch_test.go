package server

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/model/revisions"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/history"
)

// endKey is written after all other keys. Every watcher must eventually receive it.
const endKey = dataPrefix + "end"

// watcher is an actor that watches dataPrefix.
type watcher struct {
	*actor
	sawEnd atomic.Bool
}

func (w *world) startWatches() {
	for i := range 2 {
		k := &nativeWatcher{watcher: w.newWatcher(fmt.Sprint("native watcher ", i))}
		k.client = k.native(app)
		w.checks = append(w.checks, k.check)
		w.watchers.Go(k.run)
	}
	var model *revisions.Model
	w.checks = append(w.checks, func(log *history.Log) { model = modelOf(log) })
	for i := range 3 {
		k := &etcdWatcher{watcher: w.newWatcher(fmt.Sprint("etcd watcher ", i)), next: 1}
		k.cli = k.etcd(app)
		w.checks = append(w.checks, func(log *history.Log) { k.check(model, log) })
		w.watchers.Go(k.run)
	}
}

func (w *world) newWatcher(name string) *watcher {
	k := &watcher{actor: w.newActor(name)}
	w.watches = append(w.watches, k)
	return k
}

// awaitWatchers writes endKey in both key spaces, and waits until all watchers have it.
func (w *world) awaitWatchers() {
	a := w.newActor("last writer")
	require.NoError(w.t, a.native(app).Set(w.t.Context(), endKey, []byte("end")))
	_, err := a.etcd(app).Put(w.t.Context(), endKey, "end")
	require.NoError(w.t, err)
	w.eventually("a watcher has not received the last update", func() string {
		for _, k := range w.watches {
			if !k.sawEnd.Load() {
				return k.name
			}
		}
		return ""
	})
}

// session returns the context of one watch. Once the workload has ended, the watch has no time limit, so
// that a new watch cannot conceal that it was stuck.
func (k *watcher) session() (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(k.w.watching)
	timer := time.AfterFunc(k.upTo(pick(k.actor, leasePeriod, 5*leasePeriod, 2*faultTime)), func() {
		if !k.w.calm.Load() {
			cancel()
		}
	})
	return ctx, func() {
		timer.Stop()
		cancel()
	}
}

type nativeWatcher struct {
	*watcher
	client  *client.Client
	batches []client.Batch
}

// run watches with pauses, and resumes each watch where the previous one has ended.
func (k *nativeWatcher) run() {
	var from client.ResumeToken
	var copied client.Copy
	for sleep(k.w.watching, k.upTo(pick(k.actor, time.Millisecond, 2*leasePeriod))) {
		ctx, cancel := k.session()
		for b, err := range k.client.Watch(ctx, dataPrefix, from) {
			if err != nil {
				if ctx.Err() == nil {
					k.w.t.Logf("%s: %v", k.name, err)
				}
				break
			}
			k.batches = append(k.batches, b)
			from = b.Place
			copied.Apply(b)
			k.sawEnd.Store(copied.Entries[endKey] != nil)
		}
		cancel()
	}
}

// check requires that each batch leads to the contents at its instance, and that the watch has skipped
// no instance that changed the contents.
func (k *nativeWatcher) check(log *history.Log) {
	var copied client.Copy
	for _, b := range k.batches {
		before := core.Instance(copied.Place.Instance)
		at := core.Instance(b.Place.Instance)
		if !b.Reset && !b.Content {
			if at < before || at == before && len(b.Changes) > 0 {
				k.w.t.Errorf("watch order: %s received instance %d after instance %d", k.name, at, before)
				return
			}
			for i := before + 1; i < min(at, log.Last()); i++ {
				if !sameContents(copied.Entries, log, i) {
					k.w.t.Errorf("watch completeness: %s went from instance %d to %d without the changes of instance %d", k.name, before, at, i)
					return
				}
			}
		}
		copied.Apply(b)
		if !b.Place.Partial && (at > log.Last() || !sameContents(copied.Entries, log, at)) {
			k.w.t.Errorf("watch contents: after the batch for instance %d, %s has other entries than the store", at, k.name)
			return
		}
	}
}

func sameContents(entries map[string][]byte, log *history.Log, i core.Instance) bool {
	stored := map[string][]byte{}
	first, last := command.PrefixBounds(dataPrefix)
	_ = log.View(i).Ascend(first, last, -1, func(key string, value []byte) { stored[key] = value })
	return maps.EqualFunc(entries, stored, func(a, b []byte) bool { return string(a) == string(b) })
}

type etcdWatcher struct {
	*watcher
	cli     *clientv3.Client
	next    int64 // revision at which the next watch starts
	watches []*etcdWatch
}

// etcdWatch records one watch, which etcd's client resumes by itself if its connection breaks.
type etcdWatch struct {
	revisions.WatchChecker
	batches []etcdBatch
}

type etcdBatch struct {
	mvcc.Batch
	at int64 // time of arrival
}

// run watches with pauses. Each watch starts where the previous one has ended, a little earlier or
// later, or at the compacted revision.
func (k *etcdWatcher) run() {
	for sleep(k.w.watching, k.upTo(pick(k.actor, time.Millisecond, time.Millisecond, 2*leasePeriod))) {
		ctx, cancel := k.session()
		if k.IntN(2) == 0 {
			ctx = clientv3.WithRequireLeader(ctx)
		}
		k.watch(ctx)
		cancel()
		if !k.w.calm.Load() {
			k.next = max(k.next+pick[int64](k.actor, 0, 0, 0, -5, -20, 2), 1)
		}
	}
}

func (k *etcdWatcher) watch(ctx context.Context) {
	span := mvcc.Span{Key: dataPrefix, End: clientv3.GetPrefixRangeEnd(dataPrefix)}
	record := &etcdWatch{WatchChecker: revisions.WatchChecker{Watcher: mvcc.Watcher{Span: span, Cursor: k.next - 1}}}
	k.watches = append(k.watches, record)
	opts := []clientv3.OpOption{clientv3.WithPrefix(), clientv3.WithRev(k.next)}
	switch k.IntN(6) {
	case 0:
		record.Watcher.Previous = true
		opts = append(opts, clientv3.WithPrevKV(), clientv3.WithFragment())
	case 1:
		record.Watcher.NoDelete = true
		opts = append(opts, clientv3.WithFilterDelete())
	case 2, 3:
		opts = append(opts, clientv3.WithProgressNotify())
	}
	responses := k.cli.Watch(ctx, dataPrefix, opts...)
	pause := func() time.Duration { return k.upTo(pick(k.actor, 2*time.Millisecond, 2*leasePeriod)) }
	askForProgress := time.NewTimer(pause())
	defer askForProgress.Stop()
	for {
		select {
		case r, open := <-responses:
			if !open || !k.receive(record, r) {
				return
			}
		case <-askForProgress.C:
			_ = k.cli.RequestProgress(ctx) // a failure also ends the watch
			askForProgress.Reset(pause())
		}
	}
}

// receive records a response, and reports whether the watch continues.
func (k *etcdWatcher) receive(record *etcdWatch, r clientv3.WatchResponse) bool {
	switch err := r.Err(); {
	case errors.Is(err, rpctypes.ErrCompacted):
		record.batches = append(record.batches, etcdBatch{Batch: mvcc.Batch{Compacted: r.CompactRevision}})
		k.next = r.CompactRevision
		return false
	case err != nil:
		return false
	}
	b := mvcc.Batch{Revision: r.Header.Revision, Progress: r.Header.Revision}
	for _, e := range r.Events {
		b.Events = append(b.Events, mvcc.Event{Deleted: e.Type == mvccpb.DELETE, Entry: entryOf(e.Kv), Previous: entryOf(e.PrevKv)})
		b.Progress = e.Kv.ModRevision
		if string(e.Kv.Key) == endKey {
			k.sawEnd.Store(true)
		}
	}
	record.batches = append(record.batches, etcdBatch{b, k.w.host.Now()})
	k.next = b.Progress + 1
	return true
}

func entryOf(kv *mvccpb.KeyValue) mvcc.Entry {
	return mvcc.Entry{Key: string(kv.GetKey()), Value: kv.GetValue(), CreateRevision: kv.GetCreateRevision(), ModRevision: kv.GetModRevision(),
		Version: kv.GetVersion(), Lease: kv.GetLease()}
}

func (k *etcdWatcher) check(model *revisions.Model, log *history.Log) {
	for _, record := range k.watches {
		start := record.Watcher.Cursor + 1
		for _, b := range record.batches {
			if record.Watcher.Previous {
				b.restorePrevious(model, log)
			}
			if err := record.CheckBatch(model, b.Batch); err != nil {
				k.w.t.Errorf("watch: %s, which started at revision %d, %.600s", k.name, start, err)
				return
			}
		}
	}
}

// restorePrevious fills in the previous entries that may be missing, as in etcd, because their revision
// had been compacted when the batch arrived.
func (b *etcdBatch) restorePrevious(model *revisions.Model, log *history.Log) {
	if len(b.Events) == 0 {
		return
	}
	counters, _ := mvcc.ReadCounters(log.View(log.AppliedAt(b.at)).MVCC())
	for i, e := range b.Events {
		if e.Previous.Version != 0 || e.Entry.ModRevision > counters.Compacted {
			continue
		}
		for _, want := range model.Events(e.Entry.ModRevision) {
			if want.Entry.Key == e.Entry.Key {
				b.Events[i].Previous = want.Previous
			}
		}
	}
}

// modelOf executes the log on the model of the etcd key space, which shares no code with the watches of
// the store.
func modelOf(log *history.Log) *revisions.Model {
	model := revisions.New()
	for _, s := range log.Steps() {
		request := s.Etcd
		if request == nil || s.Refused {
			continue
		}
		if grant, isGrant := request.(mvcc.Grant); isGrant {
			grant.ID = s.EtcdResult.Leases[0].ID
			request = grant
		}
		model.Apply(request)
	}
	return model
}
