package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
)

// These are the non-zero exit codes of arakoon-sim.
const (
	exitUsage         = 2
	exitSafety        = 10
	exitLiveness      = 11
	exitDeterminism   = 12
	exitCoverage      = 13
	exitPerformance   = 14
	exitCodeUnwrapped = 1
)

// exitError makes the command exit with the given status without printing a message. The caller
// must already have reported the problem.
type exitError int

func (e exitError) Error() string { return fmt.Sprintf("exit %d", int(e)) }

var errUsage = errors.New("usage")

func usagef(format string, args ...any) error {
	return fmt.Errorf("%w: %s", errUsage, fmt.Sprintf(format, args...))
}

// injectedBugs returns the comma-separated names of the bugs that are injected.
func injectedBugs(cmd *cobra.Command) string {
	names, _ := cmd.Flags().GetString("inject")
	return names
}

func verbose(cmd *cobra.Command) bool {
	v, _ := cmd.Flags().GetBool("verbose")
	return v
}

func asJSON(cmd *cobra.Command) bool {
	f, _ := cmd.Flags().GetString("output")
	return f == "json"
}
