package cli

import (
	"context"
	"fmt"
	"net/url"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

func (a *app) masterCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "master COMMAND",
		Short: "Show or transfer leadership",
		Long:  "Show the current master (the leader), or transfer leadership to another node.",
		Example: `  arakoon master show
  arakoon master release
  arakoon master move arakoon_1`,
	}
	show := a.whoMasterCommand()
	show.Use = "show"
	show.Example = "  arakoon master show"
	release := a.dropMasterCommand()
	release.Use = "release [NODE]"
	release.Example = "  arakoon master release\n  arakoon master release arakoon_0"
	release.Long += "\n\nThis command is the same as drop-master."
	c.AddCommand(show, release, a.masterMoveCommand())
	return c
}

func (a *app) dropMaster(ctx context.Context, args []string) error {
	return a.withMembers(ctx, args, func(ctx context.Context, c *client.Client, _ *config.Config) error {
		return a.printOutcome(c.DropMaster(ctx, optionalArgument(args)))
	})
}

func (a *app) masterMoveCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "move NODE",
		Short: "Transfer leadership to a specific node",
		Long: `Transfer leadership to NODE, which must be up to date and eligible to be master.
Otherwise nothing changes and the reason is printed. The request is sent to the
master's admin port.`,
		Example: "  arakoon master move arakoon_1",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg, n, err := a.lookupNode(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), a.flags.timeout)
			defer cancel()
			from, err := sendAdminRequest(ctx, cfg, "/handover?"+url.Values{"to": {n.Name}}.Encode())
			if err != nil || a.isJSON() {
				return a.printOutcome(err)
			}
			_, err = fmt.Fprintf(a.stdout, "%s transferred leadership to %s\n", from, n.Name)
			return err
		},
	}
}
