package cli

import (
	"bufio"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/spectrace"
)

func traceCommand() *cobra.Command {
	var seed uint64
	var options, file string
	cmd := &cobra.Command{
		Use:   "trace --seed N",
		Short: "Write a run as steps of the TLA+ spec",
		Long: `Runs a seed with options that keep the run short, and writes the spec actions that the
nodes took in execution order, one JSON object per line. tla/DESIGN.md describes the
fields, and tla/TLogCoreTrace.tla validates the trace.`,
		Example: `  arakoon-sim trace --seed 42 --out run.ndjson`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			run, err := specRun(seed, options)
			if err != nil {
				return err
			}
			out := cmd.OutOrStdout()
			if file != "" {
				f, err := os.Create(file)
				if err != nil {
					return err
				}
				defer f.Close()
				out = f
			}
			return writeLines(out, run.Lines)
		},
	}
	cmd.Flags().Uint64Var(&seed, "seed", 1, "seed to run")
	cmd.Flags().StringVar(&options, "options", "", "override the seed's options: name=value,…")
	cmd.Flags().StringVar(&file, "out", "", "write to this file instead of standard output")
	return cmd
}

// specRun runs a seed and returns its spec actions. It returns an error if a check fails, because
// such a run is incorrect even if the spec would accept it.
func specRun(seed uint64, options string) (spectrace.Run, error) {
	opts, err := config.ParseOptions(config.SpecOptions(seed), options)
	if err != nil {
		return spectrace.Run{}, usagef("%v", err)
	}
	return spectrace.RunWithOptions(seed, opts)
}

func writeLines(out io.Writer, lines []spectrace.Line) error {
	b := bufio.NewWriter(out)
	for i := range lines {
		fmt.Fprintln(b, lines[i].String())
	}
	return b.Flush()
}
