package scale

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
)

// trial is one subcommand.
type trial struct {
	name  string
	short string
	// prepare declares the trial's own flags and returns what runs it.
	prepare func(f *flag.FlagSet) func(ctx context.Context, b *bench) error
}

var trials = []trial{
	{"bigstore", "ten million keys: load, restart, memory, checkpoints, ranges, throughput", bigstore},
	{"catchup", "a node that was away catches up by log and by snapshot, under load", catchup},
	{"empty", "a node that has lost its disk catches up with two million keys", empty},
	{"handover", "the gap between two writes when mastership moves", handover},
	{"steady", "minutes at full load with checkpoints, rolls, compression and collapse", steady},
	{"sites", "a datacentre is lost; the other one proves what was acknowledged", sites},
	{"import", "a million entries of the OCaml Arakoon's log are imported, beside a load of the same keys", importLog},
}

// Run is the verb: it runs one trial.
func Run(ctx context.Context, args []string) error { return run(ctx, args, os.Stdout, os.Stderr) }

func run(ctx context.Context, args []string, out, progress io.Writer) error {
	if len(args) > 0 && args[0] == bboltArg {
		return serveBBolt(args[1:])
	}
	for _, t := range trials {
		if len(args) > 0 && t.name == args[0] {
			return t.run(ctx, args[1:], out, progress)
		}
	}
	fmt.Fprintln(progress, "usage: arakoon-lab trial NAME [flags]; each has --help")
	for _, t := range trials {
		fmt.Fprintf(progress, "  %-10s %s\n", t.name, t.short)
	}
	return fmt.Errorf("which trial? %w", harness.ErrUsage)
}

func (t *trial) run(ctx context.Context, args []string, out, progress io.Writer) (err error) {
	b := bench{figures: figures{trial: t.name, w: out}, progress: progress, start: time.Now()}
	f := flag.NewFlagSet(t.name, flag.ContinueOnError)
	f.SetOutput(progress)
	b.Flags(f)
	f.Uint64Var(&b.seed, "seed", 1, "of what is random here; the processes' timing is not")
	do := t.prepare(f)
	if err := harness.Parse(f, args); err != nil {
		return err
	}
	if err := b.Run(ctx, func() error { return do(ctx, &b) }); err != nil {
		return err
	}
	b.last(b.more + fmt.Sprintf("seconds=%.0f", time.Since(b.start).Seconds()))
	return nil
}
