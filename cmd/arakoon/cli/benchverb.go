package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/load"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

func (a *app) benchVerb() *cobra.Command {
	var p load.Plan
	c := &cobra.Command{
		Use:   "bench [LOAD...]",
		Short: "measure the cluster: requests per second, and how long they take",
		Long: `Put each LOAD on the cluster in turn, as fast as it answers; other clients will feel
that. Without any: updates, then reads.

  updates     set one key
  reads       get one key, at the master
  mixed       nine reads to one update
  sequences   set --batch keys in one sequence
  ranges      get --batch keys that follow each other

It makes its own keys, below --prefix and a random name, touches no others, and removes
them in the end. The user must be allowed to read and write there. Every value that is
read is verified: a wrong or stale one ends it with exit code 9. Ctrl-C ends it early,
with what it has measured. Times are in milliseconds. STALL is the longest time without
any answer; UNKNOWN counts updates that lost their answer, as when the master changes.`,
		Example: `  arakoon bench
  arakoon bench mixed --clients 256 --duration 1m
  arakoon bench sequences ranges --clients 16 --prefix app/bench/ -o json`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				p.Kinds = []load.Kind{load.Updates, load.Reads}
			}
			for _, kind := range args {
				p.Kinds = append(p.Kinds, load.Kind(kind))
			}
			return a.bench(cmd.Context(), &p)
		},
	}
	f := c.Flags()
	f.IntVar(&p.Clients, "clients", 64, "requests under way: each client waits for its answer")
	f.BoolVar(&p.Separate, "separate", false, "each client has its own connection, as separate programs have")
	f.DurationVar(&p.Duration, "duration", 10*time.Second, "of each load")
	f.IntVar(&p.Keys, "keys", 10_000, "how many keys it makes")
	f.IntVar(&p.ValueBytes, "value-bytes", 100, "length of a value")
	f.IntVar(&p.Batch, "batch", 100, "keys of a sequence or a range")
	f.StringVar(&p.Prefix, "prefix", "", "of its keys; without one: "+benchPrefix)
	return c
}

const benchPrefix = "arakoon-bench/"

// bench prints when the keys are gone, since a closed pipe ends the process.
func (a *app) bench(ctx context.Context, p *load.Plan) error {
	prefix, err := a.key(p.Prefix)
	if err != nil {
		return err
	}
	p.Prefix = cmp.Or(prefix, benchPrefix)
	p.Timeout = a.flags.timeout
	p.Progress = a.progressInPlace
	if err := p.Check(); err != nil {
		return &usageError{err.Error()}
	}
	cfg, err := a.clientConfig()
	if err != nil {
		return err
	}
	results, leftover, err := p.Execute(ctx, func() (*client.Client, error) { return a.newClient(cfg) })
	a.progressInPlace("")
	if leftover != "" {
		a.advise([]string{"its keys may still be there; remove them with: arakoon delete-prefix " + a.show([]byte(leftover))})
	}
	if errors.Is(err, load.ErrWrong) {
		err = fmt.Errorf("%w: %w; unless another client has changed that key, compare the nodes with arakoon status", errIntegrity, err)
	}
	if len(results) == 0 {
		return err
	}
	return cmp.Or(err, a.printBench(p, results))
}

// progressInPlace replaces a terminal's last line.
func (a *app) progressInPlace(line string) {
	if isTerminal(a.stderr) {
		fmt.Fprintf(a.stderr, "\r%-60s\r", line)
	}
}

func (a *app) printBench(p *load.Plan, results []load.Result) error {
	t := a.table("LOAD", "CLIENTS", "ANSWERS", "PER SECOND", "P50 MS", "P90 MS", "P99 MS", "P99.9 MS", "MAX MS", "STALL MS", "UNKNOWN")
	var list []object
	for _, r := range results {
		o := object{"load": r.Kind, "clients": p.Clients, "seconds": r.Took.Seconds(), "answers": r.Acked,
			"per_second": r.Rate(), "unknown": r.Failed, "histogram": r.Histogram()}
		cells := []string{string(r.Kind), fmt.Sprint(p.Clients), fmt.Sprint(r.Acked), fmt.Sprintf("%.0f", r.Rate())}
		times := []time.Duration{r.At(50), r.At(90), r.At(99), r.At(99.9), r.Max(), r.Stall}
		for i, name := range []string{"p50_us", "p90_us", "p99_us", "p999_us", "max_us", "stall_us"} {
			o[name], cells = times[i].Microseconds(), append(cells, fmt.Sprintf("%.2f", times[i].Seconds()*1000))
		}
		list = append(list, o)
		if err := t.row(append(cells, fmt.Sprint(r.Failed))...); err != nil {
			return err
		}
	}
	err := a.endList(t, "loads", list)
	for i := 0; i < len(results) && err == nil && a.flags.output == outputTable; i++ {
		_, err = fmt.Fprintf(a.stdout, "\n%s\n%s", results[i].Kind, results[i].Bars())
	}
	return err
}
