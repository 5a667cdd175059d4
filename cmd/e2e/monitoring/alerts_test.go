//go:build e2e && linux

package monitoring

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// TestAlertRules checks that each rule is inactive at first, fires when its fault is injected, and
// resolves after the repair. One Prometheus scrapes all clusters over TLS, and faults in different
// clusters overlap. Meanwhile an idle node, and a loaded cluster during a rolling restart, must
// raise no alert. Finally each query of the dashboard must return data.
func TestAlertRules(t *testing.T) {
	harness.RequireRoot(t, "mount and freeze a file system")
	harness.RequireTools(t, "prometheus", "promtool", "mkfs.ext4", "fsfreeze", "fallocate")
	// An interrupt must run the cleanups, or it could leave a frozen file system behind.
	ctx, stop := signal.NotifyContext(t.Context(), os.Interrupt)
	t.Cleanup(stop)

	healthy := startTarget(ctx, t, healthyCluster)
	targets := []*target{healthy, startTarget(ctx, t, idleCluster)}
	for _, name := range []string{votesCluster, adminCluster, diskCluster, filesCluster, clientsCluster, backupCluster} {
		targets = append(targets, startTarget(ctx, t, name))
	}
	prom := startPrometheus(ctx, t, prometheusConfig(t, targets), shortenDurations(readDeployFile(t, "alerts.yml")))

	// These subtests mostly wait. They do not use t.Parallel, which would limit them to one per CPU.
	var wg sync.WaitGroup
	for _, c := range targets {
		wg.Go(func() {
			for _, f := range faults {
				if f.cluster == c.name {
					t.Run(f.rule+"/"+f.name, func(t *testing.T) { testFault(t, prom, c, f) })
				}
			}
		})
	}
	restartErr := rollingRestart(healthy)
	wg.Wait()

	t.Run("no false alerts", func(t *testing.T) {
		require.NoError(t, restartErr, "rolling restart")
		fired, err := prom.query(ctx, fmt.Sprintf(`count_over_time(ALERTS{alertstate="firing",cluster=~"%s|%s"}[1h])`, healthyCluster, idleCluster))
		require.NoError(t, err)
		require.Empty(t, fired, "alerts fired without a fault")
	})

	variables := strings.NewReplacer("$cluster", healthyCluster, "$__rate_interval", "10s")
	for _, q := range dashboardQueries(t) {
		t.Run("dashboard/"+q.panel, func(t *testing.T) {
			samples, err := prom.query(ctx, variables.Replace(q.expr))
			require.NoError(t, err, q.expr)
			hasData := slices.ContainsFunc(samples, func(s sample) bool { return s.Value[1] != "NaN" })
			require.True(t, hasData, "no data for %s", q.expr)
		})
	}
}

func testFault(t *testing.T, prom *prometheus, c *target, f fault) {
	inactive := func() error { return prom.checkInactive(c.ctx, f.rule, c.name) }
	require.NoError(t, c.poll(c.settle), "waiting for a healthy cluster")
	require.NoError(t, c.poll(inactive), "before the fault")

	// Cleanups run in reverse order, so this one follows the repairs that inject registers.
	var firedAt time.Time
	t.Cleanup(func() {
		if !t.Failed() {
			require.NoError(t, c.poll(inactive), "after the repair")
			t.Logf("resolved after %v", time.Since(firedAt).Round(100*time.Millisecond))
		}
	})

	start := time.Now()
	f.inject(t, c)
	var fired alert
	require.NoError(t, c.poll(func() (err error) {
		fired, err = prom.findFiring(c.ctx, f.rule, c.name)
		return err
	}))
	firedAt = time.Now()
	t.Logf("fired after %v: %s: %s", firedAt.Sub(start).Round(100*time.Millisecond), fired.Labels.Severity, fired.Annotations.Summary)
}

// checkInactive returns an error if a rule is pending or firing for a cluster.
func (p *prometheus) checkInactive(ctx context.Context, rule, cluster string) error {
	active, err := p.alerts(ctx, rule, cluster)
	if len(active) > 0 {
		return fmt.Errorf("the alert is %s: %s", active[0].State, active[0].Annotations.Summary)
	}
	return err
}

// findFiring returns a firing alert whose summary names the cluster. If the alert is about a node,
// the summary must also name the victim.
func (p *prometheus) findFiring(ctx context.Context, rule, cluster string) (alert, error) {
	active, err := p.alerts(ctx, rule, cluster)
	if err != nil {
		return alert{}, err
	}
	for _, a := range active {
		namesCluster := strings.Contains(a.Annotations.Summary, cluster)
		namesNode := a.Labels.Node == "" || strings.Contains(a.Annotations.Summary, victim)
		if a.State == "firing" && namesCluster && namesNode {
			return a, nil
		}
	}
	return alert{}, fmt.Errorf("%s is not firing for %s of %s; active alerts: %v", rule, victim, cluster, active)
}

// rollingRestart restarts one node after the other, as docs/operations/maintenance.md describes. It then waits
// long enough for any pending alert to fire.
func rollingRestart(c *target) error {
	const operatorDelay = 3 * time.Second
	for _, name := range c.Names() {
		if err := harness.Sleep(c.ctx, operatorDelay); err != nil {
			return err
		}
		if err := errors.Join(c.Stop(name), c.Start(name)); err != nil {
			return err
		}
		if err := c.poll(func() error { return harness.Ready(c.ctx, c.Cluster, name) }); err != nil {
			return fmt.Errorf("%s did not become ready: %w", name, err)
		}
	}
	return harness.Sleep(c.ctx, maxFor+2*time.Second)
}
