//go:build e2e

package etcd

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// tooManyStreams exceeds the number of streams that a node of startSmallNode allows on one connection.
const tooManyStreams = 3000

func startSmallNode(t *testing.T) arakoonCluster {
	return startArakoon(t, localcluster.Options{Nodes: 1, Env: []string{"GOMEMLIMIT=512MiB"}})
}

// requireRefusalInLog waits until the only node has warned that it refuses long-lived streams.
func (c arakoonCluster) requireRefusalInLog(t *testing.T) {
	t.Helper()
	warning := regexp.MustCompile(`"level":"warning".*refused a watch`)
	waitFor(t, func() error {
		log, err := os.ReadFile(c.nodes.LogPath(c.name(0)))
		if err == nil && !warning.Match(log) {
			return fmt.Errorf("no line of the log matches %q", warning)
		}
		return err
	})
}

// TestStreamLimitRefusesWatchersOfJetcd uses jetcd, which opens one stream for each watcher. If watches
// could take all streams of a connection, gRPC would queue each further call of the client for ever.
func TestStreamLimitRefusesWatchersOfJetcd(t *testing.T) {
	command := javaCommand(t, "testdata/clients/Jetcd.java")
	run := func(t *testing.T, endpoints []string, wantOutcomes string) {
		ctx, cancel := context.WithTimeout(t.Context(), librariesTimeout)
		defer cancel()
		jetcd := startForeignClient(ctx, t, plainLogin(endpoints), command)
		outcomes := jetcd.call(fmt.Sprint("watch ", tooManyStreams))
		t.Logf("outcomes of the watchers: %s", outcomes)
		assert.Regexp(t, wantOutcomes, outcomes)
		jetcd.mustCall("put key")
		jetcd.mustCall("keep-alive")
	}
	t.Run(arakoon.name, func(t *testing.T) {
		c := startSmallNode(t)
		run(t, c.Endpoints(), `^\{RESOURCE_EXHAUSTED=\d+, created=\d{4}\}$`)
		c.requireRefusalInLog(t)
	})
	if !testing.Short() {
		t.Run(realEtcd.name, func(t *testing.T) {
			run(t, etcdcluster.Start(t, etcdcluster.Options{Members: 1}).Endpoints(), `^\{created=\d+\}$`)
		})
	}
}

// TestStreamLimitRefusesWaitersForALock lets one client hold a lock and wait for it in many calls. If those
// could take all streams of the connection, the client could never release the lock.
func TestStreamLimitRefusesWaitersForALock(t *testing.T) {
	const concurrentGrants = 100
	c := startSmallNode(t)
	q := newLockQueue(t, c.Endpoints()[0])
	leases := make([]clientv3.LeaseID, tooManyStreams)
	require.NoError(t, runAll(len(leases), concurrentGrants, func(i int) error {
		lease, err := q.client.Grant(t.Context(), lastingTTL)
		if err == nil {
			leases[i] = lease.ID
		}
		return err
	}))
	holder := q.grant()
	require.NoError(t, lockWithService(t.Context(), q.client, holder))

	var running sync.WaitGroup
	defer running.Wait()
	waiting, stopWaiting := context.WithCancel(t.Context())
	defer stopWaiting()
	var acquired, refused atomic.Int64
	for _, lease := range leases {
		running.Go(func() {
			err := lockWithService(waiting, q.client, lease)
			if err == nil {
				acquired.Add(1)
			} else if waiting.Err() == nil {
				assert.Equal(t, codes.ResourceExhausted, status.Code(err), err)
				refused.Add(1)
			}
		})
	}
	observer := dialEndpoint(t, c.Endpoints()[0])
	waitFor(t, func() error {
		keys, err := observer.Get(t.Context(), sharedLock+"/", clientv3.WithPrefix(), clientv3.WithCountOnly())
		if err != nil {
			return err
		}
		if queued := keys.Count - 1; queued+refused.Load() != tooManyStreams {
			return fmt.Errorf("of %d calls, %d wait for the lock and %d were refused", tooManyStreams, queued, refused.Load())
		}
		return nil
	})
	t.Logf("%d of %d calls were refused", refused.Load(), tooManyStreams)
	require.Positive(t, refused.Load(), "the calls did not reach the limit")
	require.Less(t, refused.Load(), int64(tooManyStreams-1000), "the node must admit more than 1,000 waiters")
	c.requireRefusalInLog(t)

	ctx, cancel := context.WithTimeout(t.Context(), harness.Timeout)
	defer cancel()
	_, err := q.client.Put(ctx, "key", "v")
	require.NoError(t, err)
	_, err = q.client.KeepAliveOnce(ctx, holder)
	require.NoError(t, err)
	_, err = q.client.Revoke(ctx, holder)
	require.NoError(t, err)
	waitFor(t, func() error {
		if n := acquired.Load(); n != 1 {
			return fmt.Errorf("%d waiters have acquired the lock after its release", n)
		}
		return nil
	})
}
