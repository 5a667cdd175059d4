package datacmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/load"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// BenchCommand returns the command "arakoon cluster bench".
func BenchCommand(a *term.App) *cobra.Command {
	var p load.Plan
	c := &cobra.Command{
		Use:   "bench [LOAD...]",
		Short: "Measure the throughput and latency of the cluster",
		Long: `Run each LOAD against the cluster in turn, as fast as the cluster responds. This
slows down other clients. The default is updates followed by reads.

  updates     set one key
  reads       get one key from the master
  mixed       nine reads for every update
  sequences   set --batch keys in one sequence
  ranges      get --batch consecutive keys

The benchmark creates its keys under --prefix plus a random name, touches no other
keys, and deletes its keys when it finishes. The user needs read and write access to
that prefix. Every value read is verified, and a wrong or stale value results in
exit code 9. Ctrl-C stops the benchmark early and prints the results so far.

Latencies are in milliseconds. STALL is the longest interval without any response.
UNKNOWN counts updates whose outcome is unknown, for example after a change of
master.`,
		Example: `  arakoon cluster bench
  arakoon cluster bench mixed --clients 256 --duration 1m
  arakoon cluster bench sequences ranges --clients 16 --prefix app/bench/ -o json`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				p.Kinds = []load.Kind{load.Updates, load.Reads}
			}
			for _, kind := range args {
				p.Kinds = append(p.Kinds, load.Kind(kind))
			}
			return bench(cmd.Context(), a, &p)
		},
	}
	f := c.Flags()
	f.IntVar(&p.Clients, "clients", 64, "number of concurrent clients, each with one request in flight")
	f.BoolVar(&p.Separate, "separate", false, "give each client its own connection")
	f.DurationVar(&p.Duration, "duration", 10*time.Second, "duration of each load")
	f.IntVar(&p.Keys, "keys", 10_000, "number of keys to create")
	f.IntVar(&p.ValueBytes, "value-bytes", 100, "size of each value in bytes")
	f.IntVar(&p.Batch, "batch", 100, "number of keys per sequence or range query")
	f.StringVar(&p.Prefix, "prefix", "", "prefix of the benchmark's keys (default "+benchPrefix+")")
	return c
}

const benchPrefix = "arakoon-bench/"

// bench runs the benchmark. It deletes its keys before printing the results, because writing to a
// closed pipe would kill the process.
func bench(ctx context.Context, a *term.App, p *load.Plan) error {
	prefix, err := a.DecodeKey(p.Prefix)
	if err != nil {
		return err
	}
	p.Prefix = cmp.Or(prefix, benchPrefix)
	p.Timeout = a.Flags.Timeout
	p.Progress = func(line string) { progressInPlace(a, line) }
	if err := p.Check(); err != nil {
		return term.UsageErrorf("%v", err)
	}
	cfg, err := connect.ClientConfig(a)
	if err != nil {
		return err
	}
	results, leftover, err := p.Execute(ctx, func() (*client.Client, error) { return connect.NewClient(a, cfg) })
	progressInPlace(a, "")
	if leftover != "" {
		a.PrintWarnings([]string{"benchmark keys may remain; remove them with: arakoon delete --prefix " +
			a.Show([]byte(leftover))})
	}
	if errors.Is(err, load.ErrWrong) {
		err = fmt.Errorf("%w: %w. Next: if no other client wrote to the benchmark keys, "+
			"run arakoon status to compare the nodes' digests", term.ErrIntegrity, err)
	}
	if len(results) == 0 {
		return err
	}
	return cmp.Or(err, printBench(a, p, results))
}

// progressInPlace overwrites the current line of standard error if that is a terminal.
func progressInPlace(a *term.App, line string) {
	if term.IsTerminal(a.Stderr) {
		fmt.Fprintf(a.Stderr, "\r%-60s\r", line)
	}
}

func printBench(a *term.App, p *load.Plan, results []load.Result) error {
	t := a.NewTable("LOAD", "CLIENTS", "RESPONSES", "PER SECOND", "P50 MS", "P90 MS", "P99 MS", "P99.9 MS", "MAX MS",
		"STALL MS", "UNKNOWN")
	var list []term.Object
	for _, r := range results {
		o := term.Object{"load": r.Kind, "clients": p.Clients, "seconds": r.Took.Seconds(), "answers": r.Acked,
			"per_second": r.Rate(), "unknown": r.Failed, "histogram": r.Histogram()}
		cells := []string{string(r.Kind), fmt.Sprint(p.Clients), fmt.Sprint(r.Acked), fmt.Sprintf("%.0f", r.Rate())}
		times := []time.Duration{r.At(50), r.At(90), r.At(99), r.At(99.9), r.Max(), r.Stall}
		for i, name := range []string{"p50_us", "p90_us", "p99_us", "p999_us", "max_us", "stall_us"} {
			o[name] = times[i].Microseconds()
			cells = append(cells, fmt.Sprintf("%.2f", times[i].Seconds()*1000))
		}
		list = append(list, o)
		t.Row(append(cells, fmt.Sprint(r.Failed))...)
	}
	err := a.EndList(t, "loads", list)
	for i := 0; i < len(results) && err == nil && a.Flags.Output == term.OutputTable; i++ {
		_, err = fmt.Fprintf(a.Stdout, "\n%s\n%s", results[i].Kind, results[i].Bars())
	}
	return err
}
