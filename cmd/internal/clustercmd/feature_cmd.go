package clustercmd

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

func featuresCommand(a *term.App) *cobra.Command {
	var enable bool
	c := &cobra.Command{
		Use:   "features [FEATURE]",
		Short: "List or enable optional features",
		Long: `List the optional features and whether each is enabled, or enable one for the whole
cluster. Enabling requires the admin role on all keys, and cannot be undone. The only
feature is "revisions", the etcd key space.`,
		Example: "  arakoon cluster features --enable revisions",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if enable != (len(args) == 1) {
				return term.UsageErrorf("pass --enable FEATURE to enable a feature, or no argument to list them")
			}
			return connect.WithClient(cmd.Context(), a, func(ctx context.Context, c *client.Client, _ *config.Config) error {
				if enable {
					return a.PrintOutcome(c.Admin().EnableFeature(ctx, args[0]))
				}
				return listFeatures(ctx, a, c)
			})
		},
	}
	c.Flags().BoolVar(&enable, "enable", false, "enable FEATURE permanently")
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
