//go:build e2e && linux

package soak

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

var errIncompleteWatch = errors.New("the watch is incomplete")

// watchLifetimes has one entry for each watcher of a protocol. It is the time after which the watcher
// resumes on a new connection. The last watcher moves only if its node fails.
var watchLifetimes = []time.Duration{2 * time.Second, 3 * time.Second, 24 * time.Hour}

// watcher follows workloadPrefix. It checks the changes without relying on any node:
//
//   - Each counter must pass through all of its values, in order.
//   - In the etcd key space, every revision must arrive once, and so must every version of a key.
//   - In the end, the watcher's copy must equal the store.
//
// A native watch may begin again with the full contents if its node has lost the recent changes in
// a restart. The counters may then skip values, but they must not decrease.
type watcher struct {
	name     string
	protocol *protocol
	events   atomic.Int64
	resets   atomic.Int64 // not counting the initial contents

	mu       sync.Mutex
	counters map[string]int64
	// copy holds the entries of both kinds of watch, and the resume token of a native watch.
	copy     client.Copy
	revision int64 // the last revision that has arrived
	versions map[string]int64
}

func newWatcher(name string, p *protocol) *watcher {
	return &watcher{name: name, protocol: p, counters: map[string]int64{}, versions: map[string]int64{}}
}

// startWatchers starts the watchers of a protocol. The function watch resumes a watch on the given
// node, and returns nil if the watch may be resumed again.
func (w *workload) startWatchers(p *protocol, watch func(ctx context.Context, watcher *watcher, node int) error) {
	for i, lifetime := range watchLifetimes {
		watcher := newWatcher(fmt.Sprint(p.name, " watcher ", i), p)
		w.watchers = append(w.watchers, watcher)
		w.spawn(&w.watching, watcher.name, func(ctx context.Context) error {
			for node := i; harness.Sleep(ctx, harness.PollPause) == nil; node++ {
				ctx, cancel := context.WithTimeout(ctx, lifetime)
				err := watch(ctx, watcher, node)
				cancel()
				if err != nil {
					return err
				}
			}
			return nil
		})
	}
}

// watchNative watches until ctx ends. The client moves to another node by itself.
func (w *watcher) watchNative(ctx context.Context, e *endpoints) error {
	c, err := client.New(e.native)
	if err != nil {
		return err
	}
	defer c.Close()
	for batch, err := range c.Watch(ctx, workloadPrefix, w.copy.ResumeToken) {
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		if err := w.receiveNative(batch); err != nil {
			return err
		}
	}
	return errors.New("the watch ended without an error")
}

func (w *watcher) receiveNative(batch client.Batch) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	previous := w.copy.ResumeToken.Instance
	hasChanges := len(batch.Changes) > 0 && !batch.Content
	if batch.ResumeToken.Instance < previous || batch.ResumeToken.Instance == previous && hasChanges {
		return fmt.Errorf("%w: instance %d arrived after instance %d", errIncompleteWatch, batch.ResumeToken.Instance, previous)
	}
	if batch.Reset && w.copy.Entries != nil {
		w.resets.Add(1)
	}
	w.copy.Apply(batch)
	for _, change := range batch.Changes {
		if err := w.checkCounter(change.Key, change.Value, batch.Content); err != nil {
			return err
		}
	}
	if hasChanges {
		w.events.Add(int64(len(batch.Changes)))
	}
	return nil
}

// checkCounter checks the new value of a key, if that key is a counter.
func (w *watcher) checkCounter(key string, value []byte, maySkip bool) error {
	if !strings.HasPrefix(key, counterPrefix) {
		return nil
	}
	previous := w.counters[key]
	next, err := strconv.ParseInt(string(value), 10, 64)
	if err != nil || next < previous || next != previous+1 && !maySkip {
		return fmt.Errorf("%w: %s went from %d to %q", errIncompleteWatch, key, previous, value)
	}
	w.counters[key] = next
	return nil
}

// watchEtcd watches until ctx ends or the connection fails. The key space was empty at revision first.
func (w *watcher) watchEtcd(ctx context.Context, store *etcdStore, first int64) error {
	w.revision = max(w.revision, first)
	create := &pb.WatchCreateRequest{Key: []byte(workloadPrefix), RangeEnd: prefixEnd(workloadPrefix), StartRevision: w.revision + 1}
	receive, err := store.watch(ctx, &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}})
	if err != nil {
		return nil
	}
	for {
		response, err := receive()
		if err != nil {
			return nil
		}
		if response.Canceled {
			return fmt.Errorf("%w: it was cancelled after revision %d: %v", errIncompleteWatch, w.revision, response)
		}
		if err := w.receiveEtcd(response.Events); err != nil {
			return err
		}
	}
}

// receiveEtcd checks the events of one response. The workload is the only writer of the etcd key
// space, so every revision has an event.
func (w *watcher) receiveEtcd(events []*mvccpb.Event) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.copy.Entries == nil {
		w.copy.Entries = map[string][]byte{}
	}
	for i, event := range events {
		kv := event.Kv
		key := string(kv.Key)
		// The events of one revision are in the same response.
		continues := i > 0 && kv.ModRevision == w.revision
		if kv.ModRevision != w.revision+1 && !continues {
			return fmt.Errorf("%w: revision %d arrived after revision %d", errIncompleteWatch, kv.ModRevision, w.revision)
		}
		w.revision = kv.ModRevision
		switch previous := w.versions[key]; {
		case event.Type == mvccpb.Event_DELETE && previous > 0:
			delete(w.versions, key)
			delete(w.copy.Entries, key)
		case event.Type == mvccpb.Event_PUT && kv.Version == previous+1:
			w.versions[key] = kv.Version
			w.copy.Entries[key] = kv.Value
		default:
			return fmt.Errorf("%w: the event %v followed version %d of its key", errIncompleteWatch, event, previous)
		}
		if err := w.checkCounter(key, kv.Value, false); err != nil {
			return err
		}
		w.events.Add(1)
	}
	return nil
}

// compare returns an error if the watcher's copy differs from the entries of the store.
func (w *watcher) compare(stored map[string]string) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	entries := map[string]string{}
	for key, value := range w.copy.Entries {
		entries[key] = string(value)
	}
	if d := harness.Differences(stored, entries); d != "" {
		return fmt.Errorf("%w: %s", errIncompleteWatch, d)
	}
	return nil
}

// resets returns the number of times that native watches have begun again with the full contents.
func (w *workload) resets() (total int64) {
	for _, watcher := range w.watchers {
		total += watcher.resets.Load()
	}
	return total
}
