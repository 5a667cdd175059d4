//go:build e2e

package etcd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

const (
	distantRoundTrip = 300 * time.Millisecond
	distantCallers   = 40
	distantPrefix    = "put/"
	// stopLimit is how long a stopping node waits for its clients at most.
	stopLimit = 5 * time.Second
	// stopLeaseTTL leaves time for the restart of a node, and for the client's pause before it reconnects.
	stopLeaseTTL = 20 * time.Second
)

// stopCase describes a graceful stop of the member on which a client has its streams.
type stopCase struct {
	name    string
	members int
	role    memberRole
	// allEndpoints gives the client the endpoints of all members. Otherwise it has to wait for a restart.
	allEndpoints bool
	// short selects the case for runs with -short.
	short bool
}

// TestGracefulStopLeavesNoOutcomeUnknown stops a node while the puts of a distant client are on their way
// to it. Without -short, it also measures etcd.
func TestGracefulStopLeavesNoOutcomeUnknown(t *testing.T) {
	for _, s := range []stopCase{
		{name: "single node", members: 1, role: atMaster, short: true},
		{name: "master as only endpoint", members: clusterSize, role: atMaster},
		{name: "follower as only endpoint", members: clusterSize, role: atFollower},
		{name: "master", members: clusterSize, role: atMaster, allEndpoints: true, short: true},
		{name: "follower", members: clusterSize, role: atFollower, allEndpoints: true, short: true},
	} {
		if testing.Short() && !s.short {
			continue
		}
		t.Run(arakoon.name+"/"+s.name, func(t *testing.T) {
			require.NoError(t, s.run(t, startArakoon(t, localcluster.Options{Nodes: s.members})))
		})
		if testing.Short() {
			continue
		}
		t.Run(realEtcd.name+"/"+s.name, func(t *testing.T) {
			if err := s.run(t, etcdCluster{etcdcluster.Start(t, etcdcluster.Options{Members: s.members})}); err != nil {
				t.Logf("etcd, which runs only for comparison, failed: %v", err)
			}
		})
	}
}

func (s stopCase) run(t *testing.T, c cluster) error {
	ctx, cancel := context.WithTimeout(t.Context(), 2*harness.Timeout)
	defer cancel()
	relay := harness.Delay(t, distantRoundTrip/2)
	var relays []string
	for _, endpoint := range c.Endpoints() {
		relays = append(relays, relay(endpoint))
	}
	l := plainLogin(relays)
	member := s.role.in(t, c)
	client := l.only(member).dial(t)
	watch := client.Watch(ctx, distantPrefix, clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	require.True(t, (<-watch).Created)
	renewals, err := putWithLease(ctx, client, "leased", stopLeaseTTL)
	require.NoError(t, err)
	require.NotNil(t, <-renewals)
	if s.allEndpoints {
		client.SetEndpoints(l.urls...) // the open streams stay on their member
	}

	puts := startDistantPuts(ctx, client)
	defer puts.finish()
	puts.waitProgress(t)
	start := time.Now()
	require.NoError(t, c.Stop(member))
	took := time.Since(start)
	if !s.allEndpoints {
		require.NoError(t, c.Start(ctx, member))
	}
	puts.waitProgress(t)
	puts.finish()
	t.Logf("the stop took %s; %d puts succeeded and %d failed", harness.Format(took), len(puts.acked), len(puts.failed))

	var stopErr error
	if took >= stopLimit {
		stopErr = fmt.Errorf("the stop took %v, but must not reach its limit of %v", took, stopLimit)
	}
	stored, err := client.Get(ctx, distantPrefix, clientv3.WithPrefix(), clientv3.WithKeysOnly(),
		clientv3.WithSort(clientv3.SortByModRevision, clientv3.SortAscend))
	require.NoError(t, err)
	var executed []string
	for _, kv := range stored.Kvs {
		require.EqualValues(t, 1, kv.Version, "the number of times that the put of %s was executed", kv.Key)
		executed = append(executed, string(kv.Key))
	}
	require.Subset(t, executed, puts.acked)
	return errors.Join(stopErr, s.checkFailures(puts.failed, executed), checkEvents(watch, executed), awaitRenewal(renewals))
}

// checkFailures allows failed puts only if the client has no other endpoint, and only if the node has
// refused them. After an error of the connection, a client cannot know whether its put was executed.
func (s stopCase) checkFailures(failed map[string]error, executed []string) error {
	counts := map[string]int{}
	for key, err := range failed {
		switch {
		case slices.Contains(executed, key):
			counts["were executed, but failed with "+err.Error()]++
		case s.allEndpoints || !isRefusal(err):
			counts["were not executed, and failed with "+err.Error()]++
		}
	}
	var errs []error
	for _, outcome := range slices.Sorted(maps.Keys(counts)) {
		errs = append(errs, fmt.Errorf("%d puts %s", counts[outcome], outcome))
	}
	return errors.Join(errs...)
}

// isRefusal reports whether err is a response with which a node states that it has not executed a call.
func isRefusal(err error) bool {
	return errors.Is(err, rpctypes.ErrNoLeader) ||
		status.Code(err) == codes.Unavailable && strings.HasPrefix(status.Convert(err).Message(), "arakoon: ")
}

// checkEvents returns an error unless a watch receives one event for each of the keys, in their order.
func checkEvents(watch clientv3.WatchChan, keys []string) error {
	var received []string
	for len(received) < len(keys) {
		response, open := <-watch
		if !open || response.Err() != nil {
			return errors.Join(fmt.Errorf("the watch ended after %d of %d events", len(received), len(keys)), response.Err())
		}
		for _, event := range response.Events {
			received = append(received, string(event.Kv.Key))
		}
	}
	if !slices.Equal(received, keys) {
		return fmt.Errorf("the watch received the keys %v instead of %v", received, keys)
	}
	return nil
}

// awaitRenewal waits for a renewal that the client has not received yet.
func awaitRenewal(renewals <-chan *clientv3.LeaseKeepAliveResponse) error {
	for len(renewals) > 0 {
		<-renewals
	}
	if <-renewals == nil {
		return errors.New("the client has given up its lease")
	}
	return nil
}

// distantPuts is a set of callers that share a client. Each put has a key of its own.
type distantPuts struct {
	running sync.WaitGroup
	stop    context.CancelFunc

	mu     sync.Mutex
	acked  []string
	failed map[string]error
}

func startDistantPuts(ctx context.Context, client *clientv3.Client) *distantPuts {
	putting, stop := context.WithCancel(ctx)
	p := &distantPuts{stop: stop, failed: map[string]error{}}
	for caller := range distantCallers {
		p.running.Go(func() {
			// The callers start one after the other, so that puts are at every point of the round trip.
			time.Sleep(distantRoundTrip * time.Duration(caller) / distantCallers)
			for i := 0; putting.Err() == nil; i++ {
				key := fmt.Sprint(distantPrefix, caller, "/", i)
				_, err := client.Put(ctx, key, "v")
				p.record(key, err)
			}
		})
	}
	return p
}

func (p *distantPuts) record(key string, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err != nil {
		p.failed[key] = err
		return
	}
	p.acked = append(p.acked, key)
}

func (p *distantPuts) successes() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.acked)
}

// waitProgress waits until the callers have made three further puts each, on average.
func (p *distantPuts) waitProgress(t *testing.T) {
	t.Helper()
	target := p.successes() + 3*distantCallers
	waitFor(t, func() error {
		if p.successes() < target {
			return errors.New("the puts make no progress")
		}
		return nil
	})
}

// finish waits for the puts in flight. Afterwards, acked and failed may be read without the lock.
func (p *distantPuts) finish() {
	p.stop()
	p.running.Wait()
}
