//go:build e2e

package security

import (
	"context"
	"errors"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// These limits apply to every attack. Sizes are in bytes and per node.
const (
	// maxGap is the longest time for which a well-behaved client may go unserved.
	maxGap = lease
	// maxMemory is the memory limit that nodes without users are given through GOMEMLIMIT.
	maxMemory = 720 << 20
	// maxDisk allows for log_retention, the store, and one copy of the store.
	maxDisk = 2 << 30
	// maxLog limits the size of a node's log output.
	maxLog = 64 << 10
	// maxStartup is the time from starting all nodes until one of them serves as master.
	maxStartup = 10 * time.Second
	// maxRecovery is the time from restarting all nodes until their contents have been verified.
	maxRecovery = 20 * time.Second
)

// The negative controls look for these violations.
var (
	errNoMaster           = errors.New("the cluster has no master")
	errMasterChanged      = errors.New("the master changed")
	errClientHarmed       = errors.New("a well-behaved client was harmed")
	errCostlyRuns         = errors.New("small updates waited behind many costly transactions")
	errFloodServed        = errors.New("a flood without credentials was not slowed down")
	errNodeExited         = errors.New("a node exited")
	errTooMuchMemory      = errors.New("too much memory")
	errLeaseStolen        = errors.New("a user used the lease of another")
	errLeaseLost          = errors.New("a well-behaved client lost its lease")
	errLogTooLarge        = errors.New("too much log output")
	errImpostorAccepted   = errors.New("a node accepted the impostor's hello")
	errImpostorGreeted    = errors.New("a node sent its hello to the impostor")
	errForgedValueApplied = errors.New("the nodes applied a value that no master proposed")
	errSecretLeaked       = errors.New("a secret leaked")
)

// runAttack runs an attack against a new cluster and applies all checks. It returns the cluster,
// which is still running, and the violations that were found. If the attack cannot be carried out,
// runAttack stops the test instead.
func runAttack(t *testing.T, at attack, opts localcluster.Options) (cluster *localcluster.Cluster, violations error) {
	opts.Etcd = at.etcd || at.users
	opts.TLS = opts.TLS || at.users
	opts.Settings = at.settings
	a := newAttacker(t, opts, at.users)
	a.linkDelay = at.linkDelay
	if at.defaultLeasePeriod {
		harness.SetLeasePeriod(t, a.cluster, 0)
	}
	duration := at.durationWith(opts.TLS)
	ctx, cancel := context.WithTimeout(t.Context(), duration+2*harness.Timeout)
	defer cancel()
	stopSampling := samplePeakUsage(ctx, a.cluster)
	defer stopSampling()

	if at.users {
		startWithUsers(ctx, a)
	}
	if at.setup == nil {
		at.setup = startNodes
	}
	at.setup(ctx, a)
	if !a.checkStartup(ctx, time.Now(), "before the attack") {
		return a.cluster, a.violations()
	}
	before := a.currentTerm(ctx)
	w := startWorkload(a)
	at.runFor(ctx, a, duration)
	w.stop()

	a.checkAvailability(w)
	if at.users {
		a.checkNoErrors(w)
		a.checkSameTerm(ctx, before)
	}
	a.checkNodes()
	a.checkRecovery(ctx, w)
	a.checkUsage(stopSampling())
	require.NotZero(t, a.hits.Load(), "the attack reached no node")
	return a.cluster, a.violations()
}

func (at attack) runFor(ctx context.Context, a *attacker, duration time.Duration) {
	period, cancelPeriod := context.WithTimeout(ctx, duration)
	defer cancelPeriod()
	if at.finite {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		at.run(ctx, a)
	} else {
		at.run(period, a)
	}
	// An attack that returns early may have left work or connections behind.
	<-period.Done()
}

// checkStartup reports whether a master serves within maxStartup after the given time.
func (a *attacker) checkStartup(ctx context.Context, started time.Time, when string) bool {
	ctx, cancel := context.WithDeadline(ctx, started.Add(maxStartup))
	defer cancel()
	_, err := a.cluster.WaitMaster(ctx)
	if err != nil {
		a.reportf("%w %s (the limit is %v): %w", errNoMaster, when, maxStartup, err)
	}
	return err == nil
}

func (a *attacker) checkAvailability(w *workload) {
	slowest := w.slowest()
	gap := slowest.longestGap.Round(time.Millisecond)
	a.t.Logf("%d updates acknowledged, longest gap %v", w.writes.Acks.Total(), gap)
	limit := maxGap
	if a.hasUsers {
		harness.LogAtMost(a.t, "longest pause, seen by "+slowest.name, gap, targetGap)
		limit = operationTimeout
	}
	if slowest.longestGap > limit {
		a.reportf("%w: %s was not served for %v (the limit is %v); last error: %v", errClientHarmed, slowest.name, gap, limit, slowest.lastErr)
	}
	if len(w.wrongReads) > 0 {
		a.reportf("%d reads missed an acknowledged update, for example: %s", len(w.wrongReads), w.wrongReads[0])
	}
}

func (a *attacker) checkNodes() {
	for name, err := range a.cluster.Ended() {
		a.reportf("%w: %w; see %s", errNodeExited, err, a.cluster.OutputPath(name))
	}
	for _, name := range a.cluster.Names() {
		info, err := os.Stat(a.cluster.LogPath(name))
		if err == nil && info.Size() > maxLog {
			a.reportf("%w: %s wrote %d KiB (the limit is %d KiB)", errLogTooLarge, name, info.Size()>>10, maxLog>>10)
		}
	}
}

// checkRecovery kills and restarts all nodes, and verifies their contents.
func (a *attacker) checkRecovery(ctx context.Context, w *workload) {
	a.killAll()
	started := time.Now()
	startNodes(ctx, a)
	ctx, cancel := context.WithTimeout(ctx, maxRecovery)
	defer cancel()
	if !a.checkStartup(ctx, started, "after restarting all nodes") {
		return
	}
	if _, err := a.cluster.WaitEqual(ctx); err != nil {
		a.reportf("after restarting all nodes: %w", err)
	}
	lost, err := w.lostWrites(ctx)
	if err != nil {
		a.reportf("reading the acknowledged updates failed: %w", err)
	}
	if len(lost) > 0 {
		a.reportf("%d acknowledged updates were lost, starting with %s", len(lost), lost[0].Key)
	}
}

// usage is the memory and disk space that a node uses, in bytes.
type usage struct{ memory, disk int64 }

func (a *attacker) checkUsage(peak usage) {
	a.t.Logf("peak usage of a node: %d MiB of memory, %d MiB of disk space", peak.memory>>20, peak.disk>>20)
	limit := int64(maxMemory)
	if a.hasUsers {
		limit = memoryLimit
	}
	if peak.memory > limit {
		a.reportf("%w: a node used %d MiB (the limit is %d MiB)", errTooMuchMemory, peak.memory>>20, limit>>20)
	}
	if peak.disk > maxDisk {
		a.reportf("a node used %d MiB of disk space (the limit is %d MiB)", peak.disk>>20, maxDisk>>20)
	}
}

// samplePeakUsage samples all nodes in the background. The returned function stops the sampling and
// returns the highest values. It may be called more than once.
func samplePeakUsage(ctx context.Context, cluster *localcluster.Cluster) (stop func() usage) {
	ctx, cancel := context.WithCancel(ctx)
	var peak usage
	var wg sync.WaitGroup
	wg.Go(func() {
		for harness.Sleep(ctx, 50*time.Millisecond) == nil {
			// The configuration is read once per sample, because some attacks remove a node from it.
			for _, node := range cluster.Config().Nodes {
				// Errors are expected, because nodes are killed and files are deleted.
				if _, memory, err := harness.Memory(cluster.PID(node.Name)); err == nil {
					peak.memory = max(peak.memory, memory)
				}
				if disk, err := harness.DiskUse(node.Home, "*"); err == nil {
					peak.disk = max(peak.disk, disk)
				}
			}
		}
	})
	return func() usage {
		cancel()
		wg.Wait()
		return peak
	}
}
