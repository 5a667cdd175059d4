// Package legacybench implements the --benchmark option of the OCaml Arakoon. Each client runs a
// list of named phases, and writes or reads keys one request at a time. Existing scripts use it to
// generate load. For measurements, use package load.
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
	"github.com/openvstorage/arakoon-go/realnet/safepath"
)

// Options holds the command-line options of the benchmark. A zero field selects the default of the
// OCaml Arakoon.
type Options struct {
	Keys       int    // number of keys per client
	KeyBytes   int    // key size in bytes (minimum 12)
	ValueBytes int    // value size in bytes (minimum 10)
	Batch      int    // keys per sequence, multi-get or range request
	Clients    int    // number of concurrent clients
	Scenario   string // phase names, separated by commas or spaces
}

const (
	maxClients = 1000
	// requestTimeout matches the time for which clients of the OCaml Arakoon retry a request.
	requestTimeout = time.Minute
)

// phase is a benchmark stage that sends one kind of request. Its send function sends a single
// request for the keys in the range [first, end).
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

// Run prints the names of the selected phases to out and then runs the phases. Each client appends
// its timings to a file in the working directory, named c1, c2 and so on.
func Run(ctx context.Context, c *client.Client, o Options, out io.Writer) error {
	scenario, err := o.applyDefaults()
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

// applyDefaults fills in the defaults, validates the options, and returns the phases to run.
func (o *Options) applyDefaults() (scenario []phase, err error) {
	o.Keys = cmp.Or(o.Keys, 1_000_000)
	o.Batch = cmp.Or(o.Batch, 100)
	o.Clients = cmp.Or(o.Clients, 1)
	o.KeyBytes = max(o.KeyBytes, 12)
	o.ValueBytes = max(o.ValueBytes, 10)
	if min(o.Keys, o.Batch, o.Clients) < 0 || o.Clients > maxClients || o.Batch > command.MaxSteps || max(o.KeyBytes, o.ValueBytes) >= command.MaxValueBytes {
		return nil, fmt.Errorf("invalid options: a value is negative or too large (at most %d clients and %d keys per sequence, key and value sizes below %d bytes)",
			maxClients, command.MaxSteps, command.MaxValueBytes)
	}
	if o.Scenario == "" {
		scenario = phases
	}
	for name := range strings.FieldsSeq(strings.ReplaceAll(o.Scenario, ",", " ")) {
		k := slices.IndexFunc(phases, func(p phase) bool { return p.name == name })
		if k < 0 {
			return nil, fmt.Errorf("unknown phase %q: run 'arakoon -help' for a list of phases", name)
		}
		scenario = append(scenario, phases[k])
	}
	if slices.ContainsFunc(scenario, func(p phase) bool { return p.batched }) && o.Batch*(o.KeyBytes+o.ValueBytes) > command.MaxUpdateBytes {
		return nil, fmt.Errorf("a request would exceed the limit of %d bytes: lower -tx_size", command.MaxUpdateBytes)
	}
	return scenario, nil
}

// worker is one benchmark client.
type worker struct {
	Options
	c      *client.Client
	number int // zero-based client index
	value  []byte
}

func (w *worker) run(ctx context.Context, scenario []phase) (err error) {
	f, err := safepath.OpenFile(fmt.Sprintf("c%d", w.number+1), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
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
		// The master has changed. Retry the request, which is safe because it writes the same
		// values.
		if errors.Is(err, client.ErrOutcomeUnknown) {
			first -= step
			err = ctx.Err()
		}
	}
	return err
}

func (w *worker) key(k int) string { return fmt.Sprintf("%03d%0*d", w.number, w.KeyBytes-3, k) }

func (w *worker) whoMaster(ctx context.Context, _, _ int) error {
	_, err := w.c.Admin().WhoMaster(ctx)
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
