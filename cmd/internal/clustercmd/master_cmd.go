package clustercmd

import (
	"context"
	"fmt"
	"net/url"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

func masterCommand(a *term.App) *cobra.Command {
	var release, move bool
	c := &cobra.Command{
		Use:   "master [NODE]",
		Short: "Print the name of the master, or transfer leadership",
		Long: `Print the name of the master (the leader). If there is no master, wait up to
--timeout for an election to finish, and then exit with status 5.

--move transfers leadership to NODE, which must be up to date and eligible. Otherwise
nothing changes. The request is sent to the master's admin port. Updates in flight
complete first, and the cluster is unavailable for only a few milliseconds.

--release lets any up-to-date node take over. If none does so within a quarter of
disk_timeout or half a lease period, whichever is longer, the master steps down anyway
and does not campaign for two lease periods. The command returns when the next master is
serving, or one disk_timeout after the old master stepped down.`,
		Example: `  arakoon cluster master --move arakoon_1
  arakoon cluster master --release`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case release:
				return dropMaster(cmd.Context(), a, args)
			case move != (len(args) == 1):
				return term.UsageErrorf("pass --move NODE to transfer leadership, or no argument to print the master")
			case move:
				return moveMaster(cmd.Context(), a, args[0])
			}
			return printMaster(cmd.Context(), a)
		},
	}
	c.Flags().BoolVar(&move, "move", false, "transfer leadership to NODE")
	c.Flags().BoolVar(&release, "release", false, "make the master give up leadership; with NODE, only if that is the master")
	c.MarkFlagsMutuallyExclusive("move", "release")
	return c
}

func printMaster(ctx context.Context, a *term.App) error {
	return connect.WithClient(ctx, a, func(ctx context.Context, c *client.Client, _ *config.Config) error {
		name, err := c.Admin().WhoMaster(ctx)
		if err != nil {
			return err
		}
		if a.IsJSON() {
			return a.PrintJSON(term.Object{"master": name})
		}
		_, err = fmt.Fprintln(a.Stdout, name)
		return err
	})
}

func dropMaster(ctx context.Context, a *term.App, args []string) error {
	return connect.WithMembers(ctx, a, args, func(ctx context.Context, c *client.Client, _ *config.Config) error {
		return a.PrintOutcome(c.Admin().DropMaster(ctx, term.OptionalArgument(args)))
	})
}

func moveMaster(ctx context.Context, a *term.App, to string) error {
	cfg, n, err := connect.LookupNode(ctx, a, to)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, a.Flags.Timeout)
	defer cancel()
	from, err := connect.SendAdminRequest(ctx, cfg, "/handover?"+url.Values{"to": {n.Name}}.Encode())
	if err != nil || a.IsJSON() {
		return a.PrintOutcome(err)
	}
	_, err = fmt.Fprintf(a.Stdout, "%s transferred leadership to %s\n", from, n.Name)
	return err
}
