package monitoring

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
)

// run is one call of the verb.
type run struct {
	harness.Lab
	files   shipped
	trials  []*trial
	targets map[string]*target
	server  *prometheus
}

// Run is the verb.
func Run(ctx context.Context, args []string) (err error) {
	r := run{targets: map[string]*target{}}
	f := flag.NewFlagSet("alerts", flag.ContinueOnError)
	r.Flags(f)
	only := f.String("only", "", "provoke one `rule`; \"none\": only the healthy clusters and the dashboard")
	deploy := f.String("deploy", "docs/deploy", "`folder` of alerts.yml, prometheus.yml and dashboard.json")
	if err := harness.Parse(f, args); err != nil {
		return err
	}
	if r.files, err = readShipped(*deploy); err != nil {
		return err
	}
	if err := errors.Join(r.files.compare(provocations), r.choose(*only), requirements()); err != nil {
		return err
	}
	// After an interrupt, too, disks must be thawed and unmounted before the folder goes.
	return r.Run(context.WithoutCancel(ctx), func() error { return r.all(ctx) })
}

func (r *run) choose(only string) error {
	for _, p := range provocations {
		if only == "" || only == p.rule {
			r.trials = append(r.trials, &trial{provocation: p})
		}
	}
	if len(r.trials) == 0 && only != "none" {
		return fmt.Errorf("there is no rule %q among %v: %w", only, r.files.ruleNames(), harness.ErrUsage)
	}
	return nil
}

func requirements() error {
	for _, tool := range []string{"prometheus", "promtool", "mkfs.ext4", "fsfreeze", "fallocate", "prlimit"} {
		if _, err := exec.LookPath(tool); err != nil {
			return fmt.Errorf("%s is not on PATH; on Debian: apt-get install prometheus e2fsprogs util-linux", tool)
		}
	}
	if os.Geteuid() != 0 {
		return errors.New("it mounts and freezes a file system, which needs root")
	}
	return nil
}

func (r *run) all(ctx context.Context) (err error) {
	began := time.Now()
	defer func() { err = errors.Join(err, r.close()) }()
	if err := r.start(ctx); err != nil {
		return err
	}
	fmt.Println("the shipped rules, with shorter durations:", r.files.shortenings())
	var wg sync.WaitGroup
	for _, t := range r.targets { // any order
		wg.Go(func() { r.provoke(ctx, t) })
	}
	rolled := r.rollingRestart(ctx)
	if wg.Wait(); ctx.Err() != nil {
		return ctx.Err()
	}
	red, failures := report(r.trials)
	figures, quiet := r.checkHealthy(ctx)
	fmt.Printf("alerts rules=%d provoked=%d red=%d %s seconds=%.0f\n", len(r.files.ruleNames()), len(r.trials)-red, red, figures, time.Since(began).Seconds())
	if err := errors.Join(rolled, quiet); err != nil {
		failures = errors.Join(failures, fmt.Errorf("%w\n%s", err, again("none")))
	}
	return failures
}

// start starts the clusters that the trials need, and then Prometheus.
func (r *run) start(ctx context.Context) (err error) {
	names := []string{healthyCluster, idleCluster}
	for _, t := range r.trials {
		names = append(names, t.cluster)
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if r.targets[name], err = openTarget(&r.Lab, name); err != nil {
			delete(r.targets, name)
			return err
		}
		if err := r.targets[name].start(ctx); err != nil {
			return fmt.Errorf("cluster %s: %w", name, err)
		}
	}
	r.server, err = startPrometheus(ctx, r.Dir, r.files.configFor(r.targets), shorten(r.files.rules))
	return err
}

func (r *run) close() (err error) {
	if r.server != nil {
		r.server.stop()
	}
	for _, t := range r.targets { // any order
		err = errors.Join(err, t.close())
	}
	return err
}

// provoke runs the trials of one cluster, one after the other.
func (r *run) provoke(ctx context.Context, on *target) {
	for _, t := range r.trials {
		if t.cluster == on.name {
			t.err = t.play(ctx, on, r.server)
		}
	}
}

func again(rule string) string { return fmt.Sprintf("again: make alerts ALERTS=\"--only %s\"", rule) }
