//go:build e2e

package etcd

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

const (
	watchedPrefix = "watched/"
	// finalKey is written last. Its event ends each watch.
	finalKey = watchedPrefix + "final"
)

// TestWatchersReceiveEachRevisionOnceAndInOrder runs 200 watchers while the nodes are killed in
// turn. Every write creates one revision under the watched prefix, so each watcher must receive
// exactly the revisions from 2 to that of the final write.
func TestWatchersReceiveEachRevisionOnceAndInOrder(t *testing.T) {
	c := arakoon.start(t)
	clients := connect(t, c, 20)

	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, stopWatching := context.WithCancel(t.Context())
	defer stopWatching()
	received := make([][]int64, 200)
	for i := range received {
		watching.Go(func() { received[i] = watchRevisions(ctx, clients[i%len(clients)]) })
	}

	kills := writeWhileNodesCrash(t, c, clients[:4])
	final, err := put(t.Context(), clients[0], finalKey)
	require.NoError(t, err)
	giveUp := time.AfterFunc(2*harness.Timeout, stopWatching)
	defer giveUp.Stop()
	watching.Wait()

	var want []int64
	for revision := int64(2); revision <= final.Header.Revision; revision++ {
		want = append(want, revision)
	}
	t.Logf("%d watchers, %d revisions, %d kills", len(received), len(want), kills)
	assert.Greater(t, len(want), 1, "no write succeeded while the nodes were being killed")
	for i, got := range received {
		require.Equal(t, want, got, "revisions received by watcher %d", i)
	}
}

// watchRevisions returns the revisions of the events that it receives, up to that of finalKey.
func watchRevisions(ctx context.Context, client *clientv3.Client) []int64 {
	// A new Watcher has its own stream, which the client opens on the next node.
	watcher := clientv3.NewWatcher(client)
	defer watcher.Close()
	var revisions []int64
	for response := range watcher.Watch(ctx, watchedPrefix, clientv3.WithPrefix(), clientv3.WithRev(2)) {
		for _, event := range response.Events {
			revisions = append(revisions, event.Kv.ModRevision)
			if string(event.Kv.Key) == finalKey {
				return revisions
			}
		}
	}
	return revisions
}

func writeWhileNodesCrash(t *testing.T, c cluster, writers []*clientv3.Client) (kills int) {
	var writing sync.WaitGroup
	defer writing.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	for _, client := range writers {
		writing.Go(func() {
			for n := 0; harness.Sleep(ctx, 10*time.Millisecond) == nil; n++ {
				// The outcome does not matter: a write that took effect has a revision.
				_, _ = put(t.Context(), client, fmt.Sprint(watchedPrefix, n%100))
			}
		})
	}
	first := int(harness.Seed(t) % clusterSize)
	inTurn := func(kill int) int { return (first + kill) % clusterSize }
	kills, err := crashMembers(ctx, c, harness.Duration(20*time.Second, 5*time.Second), 3*time.Second, inTurn)
	require.NoError(t, err)
	return kills
}

func put(ctx context.Context, client *clientv3.Client, key string) (*clientv3.PutResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return client.Put(ctx, key, "value")
}
