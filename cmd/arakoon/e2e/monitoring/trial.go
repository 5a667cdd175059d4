package monitoring

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// trial is a provocation with its outcome.
type trial struct {
	provocation
	toFire, toSilence time.Duration // from the provocation, and from the repair
	err               error
}

func (t *trial) play(ctx context.Context, on *target, p *prometheus) error {
	if err := on.settle(ctx); err != nil {
		return fmt.Errorf("before it was provoked: %w", err)
	}
	if err := until(ctx, func() error { return t.silent(ctx, p) }); err != nil {
		return fmt.Errorf("before it was provoked: %w", err)
	}
	undo, err := t.fire(ctx, on, p)
	began := time.Now()
	if undo != nil {
		err = errors.Join(err, undo(ctx))
	}
	if err != nil {
		return err
	}
	if err := until(ctx, func() error { return t.silent(ctx, p) }); err != nil {
		return fmt.Errorf("after the repair: %w", err)
	}
	t.toSilence = time.Since(began)
	return nil
}

// fire provokes the fault, and waits for the alert.
func (t *trial) fire(ctx context.Context, on *target, p *prometheus) (repair, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*patience)
	defer cancel()
	began := time.Now()
	undo, err := t.provoke(ctx, on)
	if err != nil {
		return undo, fmt.Errorf("it could not be provoked: %w", err)
	}
	err = until(ctx, func() error { return t.firing(ctx, p) })
	t.toFire = time.Since(began)
	return undo, err
}

// alerts returns the pending and the firing alerts of this rule for this cluster.
func (t *trial) alerts(ctx context.Context, p *prometheus) ([]alert, error) {
	all, err := p.alerts(ctx)
	return slices.DeleteFunc(all, func(a alert) bool { return a.Labels.Alertname != t.rule || a.Labels.Cluster != t.cluster }), err
}

func (t *trial) silent(ctx context.Context, p *prometheus) error {
	active, err := t.alerts(ctx, p)
	if len(active) > 0 {
		return fmt.Errorf("it is %s: %s", active[0].State, active[0].Annotations.Summary)
	}
	return err
}

// firing wants an alert whose summary names the cluster, and the victim if the alert is about a node.
func (t *trial) firing(ctx context.Context, p *prometheus) error {
	active, err := t.alerts(ctx, p)
	for _, a := range active {
		summary := a.Annotations.Summary
		if a.State == "firing" && strings.Contains(summary, t.cluster) && (a.Labels.Node == "" || strings.Contains(summary, victim)) {
			fmt.Printf("%s: %s\n", a.Labels.Severity, summary)
			return nil
		}
	}
	return errors.Join(fmt.Errorf("it doesn't fire for %s of %s; its alerts: %v", victim, t.cluster, active), err)
}

// report prints the table.
func report(trials []*trial) (red int, failures error) {
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(w, "\nRULE\tPROVOKED BY\tFIRED AFTER\tSILENT AFTER")
	for _, t := range trials {
		outcome := fmt.Sprintf("%.1f s\t%.1f s", t.toFire.Seconds(), t.toSilence.Seconds())
		if t.err != nil {
			red, outcome = red+1, "red\t"
			failures = errors.Join(failures, fmt.Errorf("%s (%s): %w\n%s", t.rule, t.how, t.err, again(t.rule)))
		}
		_, _ = fmt.Fprintf(w, "%s\t%s\t%s\n", t.rule, t.how, outcome)
	}
	return red, errors.Join(failures, w.Flush())
}
