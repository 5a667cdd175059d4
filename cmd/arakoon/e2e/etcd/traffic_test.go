//go:build e2e

package etcd

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/tests/v3/robustness/client"
	"go.etcd.io/etcd/tests/v3/robustness/identity"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"
	"go.etcd.io/etcd/tests/v3/robustness/validate"
	"go.uber.org/zap"
	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
)

const (
	trafficRate      = 400 // requests per second, at most
	trafficKillPause = 2 * time.Second
)

// TestRobustnessTrafficSatisfiesEtcdModel runs the traffic of etcd's robustness tests while members
// are killed. It then uses etcd's model to check linearizability, the guarantees of watches, and
// reads at old revisions.
func TestRobustnessTrafficSatisfiesEtcdModel(t *testing.T) {
	kinds := []struct {
		name    string
		traffic traffic.Traffic
	}{
		{"put-delete-lease", traffic.EtcdPutDeleteLease},
		{"put", traffic.EtcdPut},
		{"delete", traffic.EtcdDelete},
		{"kubernetes", traffic.Kubernetes},
		{"create-delete", traffic.KubernetesCreateDelete},
	}
	for _, st := range comparedStores() {
		for _, kind := range kinds {
			t.Run(st.name+"/"+kind.name, func(t *testing.T) {
				run := trafficRun{
					kind:    kind.traffic,
					cluster: st.start(t),
					length:  harness.Duration(15*time.Second, 5*time.Second),
					rng:     rand.New(rand.NewPCG(harness.Seed(t), 0)),
				}
				err := run.check(t)
				if err != nil && st.name == realEtcd.name {
					t.Logf("etcd, which runs only for comparison, failed the check: %v", err)
					return
				}
				require.NoError(t, err)
			})
		}
	}
}

// trafficRun is one run of robustness traffic on an empty cluster.
type trafficRun struct {
	kind    traffic.Traffic
	cluster cluster
	length  time.Duration
	rng     *rand.Rand
	kills   int
}

func (r *trafficRun) check(t *testing.T) error {
	reports, err := r.record(t.Context())
	if err != nil {
		return err
	}
	requests := traffic.CalculateStats(reports, 0, time.Hour)
	watches := traffic.CalculateWatchStats(reports, 0, time.Hour)
	t.Logf("%d successful and %d failed requests, %d events, %d progress notifications, %d kills",
		requests.Successes, requests.Failures, watches.Events, watches.ProgressNotifies, r.kills)
	return checkHistory(reports, validate.Config{ExpectRevisionUnique: r.kind.ExpectUniqueRevision()})
}

// record runs the traffic, together with a watch of all keys on each member, and returns the
// histories of all clients.
func (r *trafficRun) record(ctx context.Context) ([]report.ClientReport, error) {
	endpoints := r.cluster.Endpoints()
	ids := identity.NewIDProvider()
	start := time.Now()
	clients := client.NewSet(ids, start)
	defer clients.Close()
	watchers := client.NewSet(ids, start)
	defer watchers.Close()
	if err := traffic.CheckEmptyDatabaseAtStart(ctx, zap.NewNop(), endpoints, clients); err != nil {
		return nil, err
	}

	// The watches end when they have reached the revision that is sent on this channel.
	finalRevision := make(chan int64, 1)
	var group errgroup.Group
	group.Go(func() error {
		defer close(finalRevision)
		if err := r.generate(ctx, clients); err != nil {
			return err
		}
		if err := writeFinalRevision(ctx, endpoints, clients); err != nil {
			return err
		}
		finalRevision <- report.OperationsMaxRevision(clients.Reports())
		return nil
	})
	group.Go(func() error {
		return client.CollectClusterWatchEvents(ctx, client.CollectClusterWatchEventsParam{
			Lg:              zap.NewNop(),
			Endpoints:       endpoints,
			MaxRevisionChan: finalRevision,
			ClientSet:       watchers,
		})
	})
	if err := group.Wait(); err != nil {
		return nil, err
	}
	return slices.Concat(clients.Reports(), watchers.Reports()), nil
}

// generate runs key-value, watch and compaction traffic while it kills random members.
func (r *trafficRun) generate(ctx context.Context, clients *client.ClientSet) error {
	var running sync.WaitGroup
	defer running.Wait()
	finish := make(chan struct{})
	defer close(finish)

	endpoints := r.cluster.Endpoints()
	limiter := rate.NewLimiter(trafficRate, trafficRate)
	keys := traffic.NewKeyStore(10, "key")
	objects := traffic.NewKubernetesStorage()
	profile := &traffic.KeyValue{MemberClientCount: 6, ClusterClientCount: 2}
	keyValue := traffic.RunTrafficLoopParam{
		QPSLimiter:                         limiter,
		IDs:                                clients.IdentityProvider(),
		LeaseIDStorage:                     identity.NewLeaseIDStorage(),
		NonUniqueRequestConcurrencyLimiter: traffic.NewConcurrencyLimiter(3),
		KeyStore:                           keys,
		Storage:                            objects,
		Finish:                             finish,
	}
	watch := traffic.RunWatchLoopParam{
		Config:     traffic.WatchDefault,
		QPSLimiter: limiter,
		KeyStore:   keys,
		Storage:    objects,
		Finish:     finish,
		Logger:     zap.NewNop(),
	}
	compact := traffic.RunCompactLoopParam{Period: traffic.CompactionDefault.Period, Finish: finish}
	err := errors.Join(
		traffic.SimulateKeyValueTraffic(ctx, &running, profile, endpoints, clients, r.kind, keyValue),
		traffic.SimulateWatchTraffic(ctx, &running, &traffic.WatchDefault, endpoints, clients, r.kind, watch),
		traffic.SimulateCompactionTraffic(ctx, &running, &traffic.CompactionDefault, endpoints, clients, r.kind, compact),
	)
	if err != nil {
		return err
	}
	randomMember := func(int) int { return r.rng.IntN(clusterSize) }
	r.kills, err = crashMembers(ctx, r.cluster, r.length, trafficKillPause, randomMember)
	return err
}

// writeFinalRevision ends the history with a successful write, as etcd's checker requires.
func writeFinalRevision(ctx context.Context, endpoints []string, clients *client.ClientSet) error {
	const attempts = 6
	c, err := clients.NewClient(endpoints)
	if err != nil {
		return err
	}
	defer c.Close()
	for attempt := range attempts {
		putCtx, cancel := context.WithTimeout(ctx, 5*time.Second)
		_, err = c.Put(putCtx, "tombstone", strconv.Itoa(attempt))
		cancel()
		if err == nil {
			return nil
		}
	}
	return fmt.Errorf("the final write failed %d times: %w", attempts, err)
}
