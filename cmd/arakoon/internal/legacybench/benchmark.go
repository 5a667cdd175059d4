// Package legacybench is Arakoon's --benchmark: clients that write and read keys, one request after the
// other, in the phases that scripts name. Scripts use it as a load; package load measures.
package legacybench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// Options are those of the command line; a zero field means Arakoon's default.
type Options struct {
	Keys       int    // per client
	KeyBytes   int    // raised to 12
	ValueBytes int    // raised to 10
	Batch      int    // keys per sequence, multi-get and range
	Clients    int    // at the same time
	Scenario   string // names of phases, between commas or blanks
}

const (
	maxClients = 1000
	// requestTimeout is how long Arakoon's clients retry.
	requestTimeout = time.Minute
)

// phase is one kind of request. send is about the keys from first up to, not including, end.
type phase struct {
	name    string
	batched bool
	send    func(w *worker, ctx context.Context, first, end int) error
}

var phases = []phase{
	{"master", false, (*worker).whoMaster}, {"set", false, (*worker).set}, {"set_tx", true, (*worker).setAll},
	{"get", false, (*worker).get}, {"multi_get", true, (*worker).getAll},
	{"range", true, (*worker).listKeys}, {"range_entries", true, (*worker).listEntries},
}

// Run lists the phases on out and runs them. Client number n appends its times to the file cn in the
// working directory.
func Run(ctx context.Context, c *client.Client, o Options, out io.Writer) error {
	scenario, err := o.complete()
	if err != nil {
		return err
	}
	for _, p := range scenario {
		fmt.Fprintln(out, p.name)
	}
	all, ctx := errgroup.WithContext(ctx)
	value := []byte(strings.Repeat("x", o.ValueBytes))
	for n := range o.Clients {
		all.Go(func() error { return (&worker{Options: o, c: c, number: n, value: value}).run(ctx, scenario) })
	}
	return all.Wait()
}

// complete fills in the defaults, and returns the phases to run.
func (o *Options) complete() (scenario []phase, err error) {
	o.Keys, o.Batch, o.Clients = cmp.Or(o.Keys, 1_000_000), cmp.Or(o.Batch, 100), cmp.Or(o.Clients, 1)
	o.KeyBytes = max(o.KeyBytes, 12)
	o.ValueBytes = max(o.ValueBytes, 10)
	if min(o.Keys, o.Batch, o.Clients) < 0 || o.Clients > maxClients || o.Batch > command.MaxSteps || max(o.KeyBytes, o.ValueBytes) >= command.MaxValueBytes {
		return nil, fmt.Errorf("no number may be negative; there are at most %d clients and %d keys in a sequence, and sizes are below %d",
			maxClients, command.MaxSteps, command.MaxValueBytes)
	}
	if o.Scenario == "" {
		scenario = phases
	}
	for name := range strings.FieldsSeq(strings.ReplaceAll(o.Scenario, ",", " ")) {
		k := slices.IndexFunc(phases, func(p phase) bool { return p.name == name })
		if k < 0 {
			return nil, fmt.Errorf("no phase is called %q: arakoon -help lists them", name)
		}
		scenario = append(scenario, phases[k])
	}
	if slices.ContainsFunc(scenario, func(p phase) bool { return p.batched }) && o.Batch*(o.KeyBytes+o.ValueBytes) > command.MaxUpdateBytes {
		return nil, fmt.Errorf("a request has at most %d bytes: lower -tx_size", command.MaxUpdateBytes)
	}
	return scenario, nil
}

// worker is one client.
type worker struct {
	Options
	c      *client.Client
	number int // from 0
	value  []byte
}

func (w *worker) run(ctx context.Context, scenario []phase) (err error) {
	f, err := os.OpenFile(fmt.Sprintf("c%d", w.number+1), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	for _, p := range scenario {
		began := time.Now()
		if err := w.runPhase(ctx, p); err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
		took := time.Since(began).Seconds()
		if _, err := fmt.Fprintf(f, "%s: %d in %f s, %f /s\n", p.name, w.Keys, took, float64(w.Keys)/took); err != nil {
			return err
		}
	}
	return nil
}

func (w *worker) runPhase(ctx context.Context, p phase) (err error) {
	step := 1
	if p.batched {
		step = w.Batch
	}
	for first := 0; first < w.Keys && err == nil; first += step {
		limited, cancel := context.WithTimeout(ctx, requestTimeout)
		err = p.send(w, limited, first, min(first+step, w.Keys))
		cancel()
		if errors.Is(err, client.ErrOutcomeUnknown) { // the master has changed; the same value may be set twice
			first, err = first-step, ctx.Err()
		}
	}
	return err
}

func (w *worker) key(k int) string { return fmt.Sprintf("%03d%0*d", w.number, w.KeyBytes-3, k) }

func (w *worker) whoMaster(ctx context.Context, _, _ int) error {
	_, err := w.c.WhoMaster(ctx)
	return err
}

func (w *worker) set(ctx context.Context, k, _ int) error { return w.c.Set(ctx, w.key(k), w.value) }

func (w *worker) setAll(ctx context.Context, first, end int) error {
	s := client.NewSequence()
	for k := first; k < end; k++ {
		s.Set(w.key(k), w.value)
	}
	return w.c.Apply(ctx, s)
}

func (w *worker) get(ctx context.Context, k, _ int) error {
	_, err := w.c.Get(ctx, w.key(k))
	return err
}

func (w *worker) getAll(ctx context.Context, first, end int) error {
	var keys []string
	for k := first; k < end; k++ {
		keys = append(keys, w.key(k))
	}
	_, err := w.c.MultiGet(ctx, keys)
	return err
}

func (w *worker) listKeys(ctx context.Context, first, end int) error {
	_, err := w.c.Range(ctx, client.Including(w.key(first)), client.Excluding(w.key(end)), int32(w.Batch))
	return err
}

func (w *worker) listEntries(ctx context.Context, first, end int) error {
	_, err := w.c.RangeEntries(ctx, client.Including(w.key(first)), client.Excluding(w.key(end)), int32(w.Batch))
	return err
}
