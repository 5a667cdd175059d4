package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// ClusterCommand returns the command "arakoon cluster".
func ClusterCommand(a *term.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "cluster COMMAND",
		Short: "Move the master, recover a lost majority, and other rare tasks",
		Long:  "Perform the less common tasks that concern the whole cluster.",
		Example: `  arakoon cluster master --move arakoon_1
  arakoon cluster recover arakoon_0`,
	}
	c.AddCommand(masterCommand(a), bootstrapCommand(a), featuresCommand(a), localityCommand(a), chartJobCommand(a))
	return c
}

func localityCommand(a *term.App) *cobra.Command {
	var waive, restore, yes bool
	c := &cobra.Command{
		Use:   "locality [DATACENTRE]",
		Short: "Show the quorum rule, or continue without a failed datacentre",
		Long: `Show the quorum rule, the datacentres and their waivers. With quorum_rule = locality,
an update is committed only when a majority of the voters has stored it, including
at least one voter in every datacentre. The loss of a datacentre therefore blocks
all updates until an operator waives it.

A waiver needs a majority of the voters, and is stored in the replicated log. A waived
datacentre may miss acknowledged updates, so its disks alone are no longer enough to
recover all data. After --restore, updates wait until that datacentre has caught up.`,
		Example: `  arakoon cluster locality --waive west
  arakoon cluster locality --restore west --yes`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case (waive || restore) != (len(args) == 1):
				return term.UsageErrorf("pass --waive DATACENTRE, --restore DATACENTRE, or no argument to show the rule")
			case len(args) == 1:
				return changeWaiver(cmd.Context(), a, args[0], waive, yes)
			}
			return showLocality(cmd.Context(), a)
		},
	}
	c.Flags().BoolVar(&waive, "waive", false, "commit updates without DATACENTRE")
	c.Flags().BoolVar(&restore, "restore", false, "require DATACENTRE in quorums again")
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	c.MarkFlagsMutuallyExclusive("waive", "restore")
	return c
}

func showLocality(ctx context.Context, a *term.App) error {
	return connect.WithMembers(ctx, a, nil, func(ctx context.Context, c *client.Client, cfg *config.Config) error {
		return printLocality(a, nodeStatuses(ctx, c, cfg, true))
	})
}

// printLocality prints the cluster's quorum rule and datacentres. It uses the master's status if
// available, and otherwise the status of the node with the highest commit index.
func printLocality(a *term.App, answers []nodeStatus) error {
	var best *admin.StatusPage
	var errs []error
	for i := range answers {
		p := &answers[i].page
		if err := answers[i].err; err != nil {
			errs = append(errs, fmt.Errorf("node %s: %w", p.Name, err))
			continue
		}
		if !answers[i].fromAdminPort {
			errs = append(errs, fmt.Errorf("node %s: the admin port is not reachable from this machine", p.Name))
			continue
		}
		if best == nil || p.Serving || !best.Serving && p.Commit > best.Commit {
			best = p
		}
	}
	if best == nil {
		return errors.Join(append(errs, client.ErrUnavailable)...)
	}
	if a.IsJSON() {
		return a.PrintJSON(term.Object{"quorum_rule": best.QuorumRule, "datacentres": best.Datacentres,
			"waived": best.Waived, "source": best.Name})
	}
	list := func(names []string) string { return cmp.Or(strings.Join(names, " "), "-") }
	t := a.NewTable("RULE", "DATACENTRES", "WAIVED", "SOURCE")
	t.Row(best.QuorumRule, list(best.Datacentres), list(best.Waived), best.Name)
	return t.End()
}

// changeWaiver lets updates commit without the datacentre dc if waive is set, and otherwise requires dc again.
func changeWaiver(ctx context.Context, a *term.App, dc string, waive, yes bool) error {
	cfg, err := connect.MemberConfig(ctx, a)
	if err != nil {
		return err
	}
	warning := fmt.Sprintf("Updates of cluster %s will wait for datacentre %s again.", cfg.ClusterID, dc)
	if waive {
		warning = fmt.Sprintf("Updates of cluster %s will be acknowledged without being stored in datacentre %s.", cfg.ClusterID, dc)
	}
	if err := a.Confirm(yes, dc, warning); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, a.Flags.Timeout)
	defer cancel()
	q := url.Values{"datacentre": {dc}, "waived": {strconv.FormatBool(waive)}}
	_, err = connect.SendAdminRequest(ctx, cfg, "/locality?"+q.Encode())
	return a.PrintOutcome(err)
}
