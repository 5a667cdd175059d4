//go:build e2e

package faults

import (
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/consistency"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

func TestClusterStaysConsistentThroughCrashes(t *testing.T) {
	parallelIfShort(t)
	variants := []struct {
		name    string
		cluster localcluster.Options
	}{
		{"plaintext", localcluster.Options{}},
		{"tiny", localcluster.Options{Tiny: true}},
		{"tls", localcluster.Options{TLS: true}},
		{"lease-reads", localcluster.Options{Settings: leaseReads}},
	}
	faults := []struct {
		name   string
		rounds int
		// inject returns the time from the fault to the next acknowledged update.
		inject func(*scenario, *testing.T) time.Duration
	}{
		{"kill-master", harness.Size(20, 1), (*scenario).killMaster},
		{"kill-all", harness.Size(10, 1), (*scenario).killAll},
		{"pause-master", harness.Size(20, 1), (*scenario).pauseMaster},
	}
	for _, variant := range variants {
		t.Run(variant.name, func(t *testing.T) {
			parallelIfShort(t)
			s := startCrashScenario(t, variant.cluster)
			for _, fault := range faults {
				subtestOrStop(t, fault.name, func(t *testing.T) {
					var outages []time.Duration
					for range fault.rounds {
						s.round(t, fault.name, func() { outages = append(outages, fault.inject(s, t)) })
						require.NoError(t, s.load.Counters.Check())
					}
					logTimes(t, "time until the next acknowledged update", outages)
				})
			}
			s.finish(t)
		})
	}
}

// leaseReads makes the master rely on its lease for reads. By default, a quorum confirms them, so that a
// master that ignores the expiry of its lease still serves no stale read.
var leaseReads = []localcluster.Setting{{Key: "lease_reads", Value: "true"}}

func TestControlReadsWithoutLeaseAreStale(t *testing.T) {
	binary, env := harness.Mutant(t, harness.Program{}, "read-without-lease")
	s := startCrashScenario(t, localcluster.Options{Binary: binary, Env: env, Settings: leaseReads})
	// The bug shows only if the resumed master serves a read before it notices its successor.
	// That is a race, so it may take several rounds.
	for range 20 {
		s.round(t, "pause-master", func() { s.pauseMaster(t) })
		if s.load.Counters.Check() != nil {
			break
		}
	}
	err := s.load.Counters.Check()
	require.ErrorIs(t, err, consistency.ErrStaleRead)
	t.Log(err)
}

func startCrashScenario(t *testing.T, opts localcluster.Options) *scenario {
	t.Helper()
	s := startScenario(t, opts)
	s.startLoad(t, workloadOptions{config: s.failoverConfig(), clients: 32, timeout: shortTimeout})
	return s
}

// killMaster kills the master, and restarts it once a new master has acknowledged an update.
func (s *scenario) killMaster(t *testing.T) time.Duration {
	master := s.master(t)
	killed := time.Now()
	require.NoError(t, s.cluster.Kill(master))
	outage := waitAck(t, s.load.Acks.Next()).Sub(killed)
	require.NoError(t, s.cluster.Start(master))
	return outage
}

// killAll kills and restarts all nodes.
func (s *scenario) killAll(t *testing.T) time.Duration {
	for _, name := range s.cluster.Names() {
		require.NoError(t, s.cluster.Kill(name))
	}
	ack := s.load.Acks.Next()
	killed := time.Now()
	require.NoError(t, harness.StartAll(s.cluster))
	return waitAck(t, ack).Sub(killed)
}

// pauseMaster suspends the master for one and a half lease periods, while pinned readers continue
// to send it reads.
func (s *scenario) pauseMaster(t *testing.T) time.Duration {
	master := s.master(t)
	readers := s.startPinnedReaders(t.Context(), master)
	defer readers.stop()
	time.Sleep(10 * pinnedInterval)

	// The workload is idle while the master is suspended. The pinned reads are then the first
	// events that the master handles when it resumes, before it notices that time has passed.
	s.load.paused.Store(true)
	time.Sleep(3 * pinnedInterval)
	suspended := time.Now()
	require.NoError(t, s.cluster.Signal(master, syscall.SIGSTOP))
	time.Sleep(3 * pinnedInterval)
	s.load.paused.Store(false)

	ack := s.load.Acks.Next()
	time.Sleep(time.Until(suspended.Add(leasePeriod * 3 / 2)))
	require.NoError(t, s.cluster.Signal(master, syscall.SIGCONT))
	outage := waitAck(t, ack).Sub(suspended)

	// Give the resumed node time to respond to the queued reads.
	time.Sleep(500 * time.Millisecond)
	t.Logf("%s executed %d pinned reads", master, readers.executed.Load())
	return outage
}
