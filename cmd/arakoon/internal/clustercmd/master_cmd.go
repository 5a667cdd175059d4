package clustercmd

import (
	"context"
	"fmt"
	"net/url"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// MasterCommand returns the command "arakoon master".
func MasterCommand(a *term.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "master COMMAND",
		Short: "Show or transfer leadership",
		Long:  "Show the current master (the leader), or transfer leadership to another node.",
		Example: `  arakoon master show
  arakoon master release
  arakoon master move arakoon_1`,
	}
	show := WhoMasterCommand(a)
	show.Use = "show"
	show.Example = "  arakoon master show"
	release := DropMasterCommand(a)
	release.Use = "release [NODE]"
	release.Example = "  arakoon master release\n  arakoon master release arakoon_0"
	release.Long += "\n\nThis command is the same as drop-master."
	c.AddCommand(show, release, masterMoveCommand(a))
	return c
}

func dropMaster(ctx context.Context, a *term.App, args []string) error {
	return connect.WithMembers(ctx, a, args, func(ctx context.Context, c *client.Client, _ *config.Config) error {
		return a.PrintOutcome(c.Admin().DropMaster(ctx, term.OptionalArgument(args)))
	})
}

func masterMoveCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use:   "move NODE",
		Short: "Transfer leadership to a specific node",
		Long: `Transfer leadership to NODE, which must be up to date and eligible to be master.
Otherwise nothing changes and the reason is printed. The request is sent to the
master's admin port.`,
		Example: "  arakoon master move arakoon_1",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg, n, err := connect.LookupNode(cmd.Context(), a, args[0])
			if err != nil {
				return err
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), a.Flags.Timeout)
			defer cancel()
			from, err := connect.SendAdminRequest(ctx, cfg, "/handover?"+url.Values{"to": {n.Name}}.Encode())
			if err != nil || a.IsJSON() {
				return a.PrintOutcome(err)
			}
			_, err = fmt.Fprintf(a.Stdout, "%s transferred leadership to %s\n", from, n.Name)
			return err
		},
	}
}
