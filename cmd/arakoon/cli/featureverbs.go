package cli

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// featureVerb is the parent of what concerns features.
func (a *app) featureVerb() *cobra.Command {
	c := &cobra.Command{
		Use:   "feature VERB",
		Short: "what a cluster does only once it is turned on",
		Long: `List and enable features. One that is off costs nothing.

  revisions   a second key space with revisions and leases, for etcd's clients`,
		Example: "  arakoon feature ls\n  arakoon feature enable revisions",
	}
	c.AddCommand(&cobra.Command{
		Use:   "enable NAME",
		Short: "turn a feature on, for good",
		Long: `Turn a feature on for the whole cluster. It is refused until all nodes run a build that has
it, and needs the role admin on all keys. There is no way back: older builds can't read the
nodes' files and backups from then on.`,
		Example: "  arakoon feature enable revisions",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.withClient(cmd.Context(), func(ctx context.Context, c *client.Client, _ *config.Config) error {
				return a.printOutcome(c.EnableFeature(ctx, args[0]))
			})
		},
	}, &cobra.Command{
		Use:     "ls",
		Short:   "list the features, and which are on",
		Long:    "List the features, and which are on.",
		Example: "  arakoon feature ls\n  arakoon feature ls -o json",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return a.withClient(cmd.Context(), a.listFeatures) },
	})
	return c
}

func (a *app) listFeatures(ctx context.Context, c *client.Client, _ *config.Config) error {
	enabled, err := c.Features(ctx)
	if err != nil {
		return err
	}
	var list []object
	t := a.table("FEATURE", "ENABLED")
	for _, name := range slices.Compact(slices.Sorted(slices.Values(append(command.Features(), enabled...)))) {
		on := slices.Contains(enabled, name)
		list = append(list, object{"name": name, "enabled": on})
		if err := t.row(name, yesNo(on)); err != nil {
			return err
		}
	}
	return a.endList(t, "features", list)
}
