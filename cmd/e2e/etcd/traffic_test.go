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

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

const (
	// These rates limit the requests per second. The lower one is that of etcd's medium profile. It is the
	// default because the search for a linearization takes much longer after pauses than after kills.
	killTrafficRate    = 400
	defaultTrafficRate = 200
	// trafficFaultPause is the time for which the traffic runs undisturbed before each fault.
	trafficFaultPause = 2 * time.Second
	// minTrafficFaults lets each fault run in both of its variants, which alternate.
	minTrafficFaults = 2
)

type trafficKind struct {
	name    string
	traffic traffic.Traffic
}

var trafficKinds = []trafficKind{
	{"put-delete-lease", traffic.EtcdPutDeleteLease},
	{"put", traffic.EtcdPut},
	{"kubernetes", traffic.Kubernetes},
	{"delete", traffic.EtcdDelete},
	{"create-delete", traffic.KubernetesCreateDelete},
}

// lostDiskTraffic restarts the compaction loop of etcd's generator, which panics if a member's status has a revision
// below the last compaction. A status is local, and a node that has lost its disk starts empty.
type lostDiskTraffic struct{ traffic.Traffic }

func (l lostDiskTraffic) RunCompactLoop(ctx context.Context, c *client.RecordingClient, p traffic.RunCompactLoopParam) {
	defer func() {
		if reason := recover(); reason == "invalid argument to Int63n" {
			l.RunCompactLoop(ctx, c, p)
		} else if reason != nil {
			panic(reason)
		}
	}()
	l.Traffic.RunCompactLoop(ctx, c, p)
}

// TestRobustnessTrafficSatisfiesEtcdModel runs the traffic of etcd's robustness tests under each of
// trafficFaults. It then uses etcd's model to check linearizability, the guarantees of watches, and
// reads at old revisions. With -short, each fault runs with only one kind of traffic.
func TestRobustnessTrafficSatisfiesEtcdModel(t *testing.T) {
	for i, fault := range trafficFaults {
		kinds := harness.Size(trafficKinds, []trafficKind{trafficKinds[i%len(trafficKinds)]})
		for _, kind := range kinds {
			if fault.name == "lost-disk" {
				kind.traffic = lostDiskTraffic{kind.traffic}
			}
			t.Run("arakoon/"+fault.name+"/"+kind.name, func(t *testing.T) {
				require.NoError(t, fault.newRun(t, kind.traffic).check(t))
			})
		}
	}
	if testing.Short() {
		return
	}
	for _, kind := range trafficKinds {
		t.Run("etcd/kill/"+kind.name, func(t *testing.T) {
			c := realEtcd.start(t)
			rng := rand.New(rand.NewPCG(harness.Seed(t), 0))
			kill := func(int) { restartMember(t, c, rng.IntN(clusterSize)) }
			run := trafficRun{kind: kind.traffic, cluster: c, rate: killTrafficRate, inject: kill}
			if err := run.check(t); err != nil {
				t.Logf("etcd, which runs only for comparison, failed the check: %v", err)
			}
		})
	}
}

// TestControlRobustnessCheckDetectsStaleLeaseReads shows that the traffic and the checker notice the
// stale reads of a master that relies on its lease after its clock has stopped.
func TestControlRobustnessCheckDetectsStaleLeaseReads(t *testing.T) {
	fault := stoppedClockFault
	fault.settings = []localcluster.Setting{{Key: "lease_reads", Value: "true"}}
	err := fault.newRun(t, traffic.Kubernetes).check(t)
	require.ErrorIs(t, err, errNotLinearizable)
	require.ErrorContains(t, err, "illegal", "a timeout of the search does not show a violation")
}

// trafficRun is one run of robustness traffic on an empty cluster.
type trafficRun struct {
	kind    traffic.Traffic
	cluster cluster
	rate    int // requests per second, at most
	// inject injects one fault and repairs it. Its argument is the number of earlier calls.
	inject func(round int)
	faults int
}

// check returns an error if the traffic cannot run or its history violates etcd's model. It must be
// called from the goroutine of the test.
func (r *trafficRun) check(t *testing.T) error {
	reports, err := r.record(t.Context())
	if err != nil {
		return err
	}
	requests := traffic.CalculateStats(reports, 0, time.Hour)
	watches := traffic.CalculateWatchStats(reports, 0, time.Hour)
	t.Logf("%d successful and %d failed requests, %d events, %d progress notifications, %d faults",
		requests.Successes, requests.Failures, watches.Events, watches.ProgressNotifies, r.faults)
	err = checkHistory(reports, validate.Config{ExpectRevisionUnique: r.kind.ExpectUniqueRevision()})
	if err != nil {
		saveHistory(t, reports)
	}
	return err
}

// saveHistory writes the histories to a directory that is kept if the test fails. report.LoadClientReports
// reads them back.
func saveHistory(t *testing.T, reports []report.ClientReport) {
	saved, err := report.NewTestReport(zap.NewNop(), harness.Dir(t), nil, nil)
	require.NoError(t, err)
	saved.SetClientReports(reports)
	require.NoError(t, saved.SaveEtcdData())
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
	var watching errgroup.Group
	watching.Go(func() error {
		return client.CollectClusterWatchEvents(ctx, client.CollectClusterWatchEventsParam{
			Lg:              zap.NewNop(),
			Endpoints:       endpoints,
			MaxRevisionChan: finalRevision,
			ClientSet:       watchers,
		})
	})
	// After a failure, this ends the watches at once, because an empty store has revision 1.
	defer func() { finalRevision <- 1 }()
	if err := r.generate(ctx, clients); err != nil {
		return nil, err
	}
	if err := writeFinalRevision(ctx, endpoints, clients); err != nil {
		return nil, err
	}
	finalRevision <- report.OperationsMaxRevision(clients.Reports())
	if err := watching.Wait(); err != nil {
		return nil, err
	}
	return slices.Concat(clients.Reports(), watchers.Reports()), nil
}

// generate runs key-value, watch and compaction traffic while it injects faults.
func (r *trafficRun) generate(ctx context.Context, clients *client.ClientSet) error {
	var running sync.WaitGroup
	defer running.Wait()
	finish := make(chan struct{})
	defer close(finish)

	endpoints := r.cluster.Endpoints()
	limiter := rate.NewLimiter(rate.Limit(r.rate), r.rate)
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
	length := harness.Duration(15*time.Second, 5*time.Second)
	for start := time.Now(); r.faults < minTrafficFaults || time.Since(start) < length; r.faults++ {
		time.Sleep(trafficFaultPause)
		r.inject(r.faults)
	}
	// The history must also cover the members after their last recovery.
	time.Sleep(trafficFaultPause / 2)
	return nil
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
