//go:build e2e && linux

package soak

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/consistency"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// cachingStore returns stale values, because it reads each key only once.
type cachingStore struct {
	consistency.Store
	cache map[string][]command.Option
}

func (c cachingStore) MultiGetOption(ctx context.Context, keys []string, _ ...client.ReadOption) (values []command.Option, err error) {
	id := fmt.Sprint(keys)
	if c.cache[id] == nil {
		c.cache[id], err = c.Store.MultiGetOption(ctx, keys)
	}
	return c.cache[id], err
}

// The controls share a cluster that has all features and no faults.
func TestControlChecksOfTheClusterCanFail(t *testing.T) {
	s := startSoak(t, harness.Binary(t))
	s.enableFeatures(time.Hour)
	earlier := s.waitArchived()
	s.waitProgress()
	s.load.finish(s.Operator)

	for _, p := range s.load.protocols {
		t.Log("stale reads of a client of the protocol", p.name)
		conn, err := p.dial(s.load.endpoints.Load(), 0)
		require.NoError(t, err)
		defer conn.Close()
		stale := consistency.NewWorkload(workloadPrefix+p.name+"/", 1)
		store := cachingStore{conn, map[string][]command.Option{}}
		rng := rand.New(rand.NewPCG(1, 1))
		for range 500 {
			_, err := stale.Operate(store, 0, rng, operationTimeout)
			require.NoError(t, err)
		}
		require.ErrorIs(t, stale.Counters.Check(), consistency.ErrStaleRead)
		_, err = stale.Current().Check(s.Dir())
		require.ErrorIs(t, err, consistency.ErrNotLinearizable)
	}

	t.Log("a restore of an earlier instance")
	require.ErrorIs(t, readState(s.Operator).compare(s.restore("--to-instance", fmt.Sprint(earlier))), errStatesDiffer)

	t.Log("connections that are never closed")
	err := s.measureGrowth(0, func() {
		for range 10 {
			conn, err := s.load.endpoints.Load().dialGRPC(0)
			require.NoError(t, err)
			t.Cleanup(func() { _ = conn.Close() })
			_, err = conn.MultiGetOption(t.Context(), []string{counterPrefix})
			require.NoError(t, err)
		}
	})
	require.ErrorIs(t, err, errGrowth)
	for _, r := range resources {
		require.Regexp(t, s.Names()[0]+` went from \S+ to \S+ `+r.name, err.Error())
	}
}

func TestControlWatchersDetectDroppedAndRepeatedEvents(t *testing.T) {
	const counter = counterPrefix + "0"
	put := func(revision int64, key string, version int64) *mvccpb.Event {
		return &mvccpb.Event{Kv: &mvccpb.KeyValue{Key: []byte(key), Value: fmt.Append(nil, version), ModRevision: revision, Version: version}}
	}
	events := []*mvccpb.Event{put(1, counter, 1), put(2, "a", 1), put(2, "b", 1), put(3, counter, 2), put(4, "b", 2), put(5, counter, 3)}
	t.Run("etcd", func(t *testing.T) {
		requireEachEventMatters(t, events, map[string]string{counter: "3", "a": "1", "b": "2"}, (*watcher).receiveEtcd)
	})

	set := func(instance uint64, key, value string) client.Batch {
		return client.Batch{Place: client.ResumeToken{Instance: instance}, Changes: []client.Change{{Kind: client.ChangeSet, Key: key, Value: []byte(value)}}}
	}
	batches := []client.Batch{set(1, counter, "1"), set(2, "a", "1"), set(3, counter, "2"), set(4, counter, "3")}
	t.Run("native", func(t *testing.T) {
		requireEachEventMatters(t, batches, map[string]string{counter: "3", "a": "1"}, func(w *watcher, batches []client.Batch) error {
			for _, batch := range batches {
				if err := w.receiveNative(batch); err != nil {
					return err
				}
			}
			return nil
		})
	})
}

// requireEachEventMatters requires that a watcher accepts the events, but not if any one of them is
// dropped or repeated.
func requireEachEventMatters[E any](t *testing.T, events []E, stored map[string]string, receive func(*watcher, []E) error) {
	check := func(events []E) error {
		w := newWatcher("control", nil)
		if err := receive(w, events); err != nil {
			return err
		}
		return w.compare(stored)
	}
	require.NoError(t, check(events))
	for i, event := range events {
		require.ErrorIs(t, check(slices.Delete(slices.Clone(events), i, i+1)), errIncompleteWatch, "event %d was dropped", i)
		require.ErrorIs(t, check(slices.Insert(slices.Clone(events), i, event)), errIncompleteWatch, "event %d was repeated", i)
	}
}
