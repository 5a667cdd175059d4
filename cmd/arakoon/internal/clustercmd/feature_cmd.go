package clustercmd

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/term"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// FeatureCommand returns the command "arakoon feature".
func FeatureCommand(a *term.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "feature COMMAND",
		Short: "List and enable optional features",
		Long: `List and enable optional features. A disabled feature has no overhead.

  revisions   the etcd key space, a second key space with revisions and leases`,
		Example: "  arakoon feature ls\n  arakoon feature enable revisions",
	}
	c.AddCommand(&cobra.Command{
		Use:   "enable NAME",
		Short: "Enable a feature permanently",
		Long: `Enable a feature for the whole cluster. The user needs the admin role on all keys.
This cannot be undone.`,
		Example: "  arakoon feature enable revisions",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return connect.WithClient(cmd.Context(), a, func(ctx context.Context, c *client.Client, _ *config.Config) error {
				return a.PrintOutcome(c.Admin().EnableFeature(ctx, args[0]))
			})
		},
	}, &cobra.Command{
		Use:     "ls",
		Short:   "List features and whether they are enabled",
		Long:    "List the optional features and whether each is enabled.",
		Example: "  arakoon feature ls\n  arakoon feature ls -o json",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return connect.WithClient(cmd.Context(), a, func(ctx context.Context, c *client.Client, _ *config.Config) error {
				return listFeatures(ctx, a, c)
			})
		},
	})
	return c
}

func listFeatures(ctx context.Context, a *term.App, c *client.Client) error {
	enabled, err := c.Admin().Features(ctx)
	if err != nil {
		return err
	}
	var list []term.Object
	t := a.NewTable("FEATURE", "ENABLED")
	for _, name := range slices.Compact(slices.Sorted(slices.Values(append(command.Features(), enabled...)))) {
		on := slices.Contains(enabled, name)
		list = append(list, term.Object{"name": name, "enabled": on})
		t.Row(name, term.YesNo(on))
	}
	return a.EndList(t, "features", list)
}
