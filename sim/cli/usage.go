package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
)

// Exit codes beside 0 and 1.
const (
	exitUsage         = 2
	exitSafety        = 10
	exitLiveness      = 11
	exitDeterminism   = 12
	exitCoverage      = 13
	exitCodeUnwrapped = 1
)

// exitError ends the command with a code; what there is to say was said.
type exitError int

func (e exitError) Error() string { return fmt.Sprintf("exit %d", int(e)) }

var errUsage = errors.New("usage")

func usagef(format string, args ...any) error {
	return fmt.Errorf("%w: %s", errUsage, fmt.Sprintf(format, args...))
}

// planted returns the planted bugs that are switched on.
func injectedBugs(cmd *cobra.Command) string {
	names, _ := cmd.Flags().GetString("plant")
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
