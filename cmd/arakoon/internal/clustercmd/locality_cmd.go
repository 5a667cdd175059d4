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

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/admin"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// ClusterCommand returns the command "arakoon cluster".
func ClusterCommand(a *term.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "cluster COMMAND",
		Short: "Inspect or recover the cluster, and manage its datacentres",
		Long:  "Inspect or recover the cluster, and manage its datacentres.",
		Example: `  arakoon cluster locality show
  arakoon cluster recover arakoon_0`,
	}
	locality := &cobra.Command{
		Use:   "locality COMMAND",
		Short: "Show the quorum rule, and waive or restore datacentres",
		Long: `Show the quorum rule, and waive or restore datacentres. With quorum_rule = locality,
an update is committed only when a majority of the voters has stored it, including
at least one voter in every datacentre. The loss of a datacentre therefore blocks
all updates until an operator waives it.`,
		Example: `  arakoon cluster locality show
  arakoon cluster locality waive west
  arakoon cluster locality restore west`,
	}
	locality.AddCommand(localityShowCommand(a), localityCommand(a, true), localityCommand(a, false))
	c.AddCommand(StatusCommand(a), locality, bootstrapCommand(a))
	return c
}

func localityShowCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use:   "show",
		Short: "Show the quorum rule, the datacentres and their waivers",
		Long: `Show the quorum rule and the datacentres, including any datacentre that has been
exempted from the quorum with "arakoon cluster locality waive".`,
		Example: `  arakoon cluster locality show
  arakoon cluster locality show -o json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return connect.WithMembers(cmd.Context(), a, nil, func(ctx context.Context, c *client.Client, cfg *config.Config) error {
				return printLocality(a, nodeStatuses(ctx, c, cfg, true))
			})
		},
	}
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

// localityCommand returns the "waive" command if waive is set, and the "restore" command otherwise.
// The first lets updates commit without a given datacentre, and the second requires that datacentre
// again.
func localityCommand(a *term.App, waive bool) *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use:   "restore DATACENTRE",
		Short: "Require a waived datacentre in quorums again",
		Long: `Require a datacentre in the quorum again after "arakoon cluster locality waive" has
exempted it. From then on, an update is committed only when a voter in that
datacentre has stored it and all earlier updates. The change is recorded in the
replicated log.`,
		Example: "  arakoon cluster locality restore west --yes",
		Args:    cobra.ExactArgs(1),
	}
	if waive {
		c.Use = "waive DATACENTRE"
		c.Short = "Continue without a failed datacentre"
		c.Long = `Exempt a failed datacentre from the quorum, so that updates are committed without it
until you run "arakoon cluster locality restore". A majority of the voters must be
reachable. The exempted datacentre may miss acknowledged updates, so its disks alone
are no longer enough to recover all data. The exemption, called a waiver, is stored
in the replicated log, and the nodes report it in their log output and status.`
		c.Example = "  arakoon cluster locality waive west"
	}
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		cfg, err := connect.MemberConfig(cmd.Context(), a)
		if err != nil {
			return err
		}
		dc := args[0]
		warning := fmt.Sprintf("Updates of cluster %s will wait for datacentre %s again.", cfg.ClusterID, dc)
		if waive {
			warning = fmt.Sprintf("Updates of cluster %s will be acknowledged without being stored in datacentre %s.", cfg.ClusterID, dc)
		}
		if err := a.Confirm(yes, dc, warning); err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), a.Flags.Timeout)
		defer cancel()
		q := url.Values{"datacentre": {dc}, "waived": {strconv.FormatBool(waive)}}
		_, err = connect.SendAdminRequest(ctx, cfg, "/locality?"+q.Encode())
		return a.PrintOutcome(err)
	}
	return c
}
