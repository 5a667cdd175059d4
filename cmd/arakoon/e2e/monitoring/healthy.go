package monitoring

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// The clusters in which nothing is provoked.
const (
	healthyCluster = "healthy" // two full nodes and a witness, under load
	idleCluster    = "idle"    // one node, without clients
)

// rollingRestart restarts the healthy cluster as docs/operations.md says. The pauses stand for
// the operator, and the last one lets every rule reach the end of its duration.
func (r *run) rollingRestart(ctx context.Context) error {
	t := r.targets[healthyCluster]
	for _, name := range t.Names() {
		if err := errors.Join(sleep(ctx, 3*time.Second), t.restart(name), t.ready(ctx, name)); err != nil {
			return fmt.Errorf("rolling restart, at %s: %w", name, err)
		}
	}
	return sleep(ctx, longestFor+2*time.Second)
}

// checkHealthy returns its figures for the last line.
func (r *run) checkHealthy(ctx context.Context) (figures string, err error) {
	fired, err := r.server.query(ctx, fmt.Sprintf(`count_over_time(ALERTS{alertstate="firing",cluster=~"%s|%s"}[1h])`, healthyCluster, idleCluster))
	for _, s := range fired {
		err = errors.Join(err, fmt.Errorf("%s has fired without a fault, for %v s: cluster %s %s", s.Metric.Alertname, s.Value[1], s.Metric.Cluster, s.Metric.Node))
	}
	queries, unreadable := r.files.queries()
	empty := 0
	for _, q := range queries {
		if why := r.hasData(ctx, q); why != nil {
			empty, err = empty+1, errors.Join(err, why)
		}
	}
	return fmt.Sprintf("false_alerts=%d queries=%d empty=%d", len(fired), len(queries), empty), errors.Join(err, unreadable)
}

// hasData runs a query of the dashboard, with its variables filled in as Grafana would.
func (r *run) hasData(ctx context.Context, query string) error {
	all, err := r.server.query(ctx, strings.NewReplacer("$cluster", healthyCluster, "$__rate_interval", "10s").Replace(query))
	for _, s := range all {
		if s.Value[1] != "NaN" {
			return nil
		}
	}
	return errors.Join(fmt.Errorf("no data for this query of the dashboard: %s", query), err)
}
