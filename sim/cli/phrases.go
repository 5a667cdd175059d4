package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/sim/internal/replay"
	"github.com/openvstorage/arakoon-go/sim/internal/steps"
)

func phrasesCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "phrases",
		Short: "List the sentences that a schedule file can contain",
		Args:  cobra.NoArgs,
		Run: func(cmd *cobra.Command, _ []string) {
			fmt.Fprintf(cmd.OutOrStdout(), "Steps (see docs/reference/scenarios.md):\n%s\n\nMESSAGE is one of:\n",
				strings.Join(steps.Templates(), "\n"))
			for names := range slices.Chunk(steps.Messages(), 6) {
				fmt.Fprintln(cmd.OutOrStdout(), strings.Join(names, " "))
			}
			fmt.Fprintln(cmd.OutOrStdout(), "\nDecisions:")
			fmt.Fprintf(cmd.OutOrStdout(), "%s\n\n%s\n", strings.Join(replay.Phrases(), "\n"), replay.Placeholders)
		},
	}
}
