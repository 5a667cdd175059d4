package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/sim/internal/replay"
)

func phrasesCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "phrases",
		Short: "List the sentences that a schedule file can contain",
		Args:  cobra.NoArgs,
		Run: func(cmd *cobra.Command, _ []string) {
			fmt.Fprintf(cmd.OutOrStdout(), "%s\n\n%s\n", strings.Join(replay.Phrases(), "\n"), replay.Placeholders)
		},
	}
}
