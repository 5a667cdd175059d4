package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
	"github.com/openvstorage/arakoon-go/realnet/server/admin/diagnosis"
)

// watchInterval is the refresh interval of --watch.
const watchInterval = 2 * time.Second

// StatusCommand returns the command "arakoon status".
func StatusCommand(a *term.App) *cobra.Command {
	var watch, web bool
	var page uiOptions
	var checks readiness
	c := &cobra.Command{
		Use:   "status [NODE...]",
		Short: "Show whether the cluster is healthy, and what to do if it is not",
		Long: `Show the most urgent problem, the next step, and the failures that the cluster still
tolerates. A table of the nodes, further problems, and the state of backups and security
follow. Exit with status 0 if the cluster is healthy, 10 if it is degraded, 5 if it is
unavailable or unreachable, and 1 if the nodes are split between two clusters.

KEYS, SIZE and DIGEST cover both key spaces, and need the node's admin port. Nodes that
have APPLIED the same instance (log index) must have the same DIGEST, which is omitted
above 100,000 keys or 64 MiB. SIZE is an estimate that includes history.

With NODE, show the log positions, background jobs, address, version, response time and
readiness checks of the named nodes. Exit with status 5 unless all of them are ready.

--output json lists each problem under "findings", with its next step as text in "next"
and with the commands of that step in "commands". A word in capitals stands for a value
that you must supply. Read the text first, because the commands may be alternatives.

--output ini prints a configuration file. The members, their addresses and
cluster_incarnation come from the cluster, and all other settings from --config.

--web opens the status page and the key browser of NODE, or of the master. The command
runs a read-only proxy on 127.0.0.1, which uses your credentials and survives the failure
of a node. Each link that the command prints works only once. Keep it secret.`,
		Example: `  arakoon status
  arakoon status arakoon_1 --watch
  ssh -t -L 8400:127.0.0.1:8400 m10 arakoon status --web --port 8400`,
		Annotations: map[string]string{"output": term.OutputINI, term.ForOutage: ""},
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case a.Flags.Output == term.OutputINI:
				return listMembers(cmd.Context(), a)
			case web && len(args) <= 1 && !watch && checks.complete():
				return ui(cmd.Context(), a, args, page)
			case web || page != uiOptions{}:
				return term.UsageErrorf("usage: arakoon status --web [--port PORT] [--no-browser] [NODE]")
			case len(args) == 0 && !checks.complete():
				return term.UsageErrorf("--level and --exclude select the readiness checks of a node: specify NODE")
			}
			return showStatus(cmd.Context(), a, args, watch, len(args) > 0, func(cfg *config.Config, all []nodeStatus) error {
				if len(args) > 0 {
					return printNodes(cmd.Context(), a, cfg, all, args, &checks)
				}
				return printStatus(a, cfg, all)
			})
		},
	}
	c.Flags().BoolVar(&watch, "watch", false, "refresh every two seconds")
	c.Flags().BoolVar(&web, "web", false, "open the status page in a browser")
	c.Flags().Uint16Var(&page.port, "port", 0, "with --web, the local port of the proxy (default: any free port)")
	c.Flags().BoolVar(&page.noBrowser, "no-browser", false, "with --web, only print the link")
	checks.addFlags(c)
	return c
}

// showStatus queries the members and the named nodes, and passes the results to show. If watch is set, it
// repeats both steps until ctx is done. If brief is set, the results contain no digests.
func showStatus(
	ctx context.Context, a *term.App, named []string, watch, brief bool, show func(*config.Config, []nodeStatus) error,
) error {
	for {
		err := connect.WithMembers(ctx, a, named, func(limited context.Context, c *client.Client, cfg *config.Config) error {
			all := nodeStatuses(limited, c, cfg, brief)
			if ctx.Err() != nil {
				return term.Silent(ctx.Err()) // the nodes would be reported as down
			}
			if watch && term.IsTerminal(a.Stdout) && !a.IsJSON() {
				fmt.Fprint(a.Stdout, "\x1b[H\x1b[2J")
			}
			return show(cfg, all)
		})
		if !watch || err != nil && !errors.As(err, new(*term.SilentError)) && !client.Retryable(err) {
			return err
		}
		a.PrintError(err, term.ExitCode(err))
		select {
		case <-ctx.Done():
			return nil // Ctrl-C is the normal way to stop watching
		case <-time.After(watchInterval):
		}
	}
}

// printStatus prints the status of the cluster, and returns an error unless the cluster is healthy.
func printStatus(a *term.App, cfg *config.Config, all []nodeStatus) error {
	cluster := diagnose(all)
	verdict := cluster.Verdict()
	details := nodeLines(cluster, all)
	notes := clusterLines(cluster, cfg, all)
	if a.IsJSON() {
		return cmp.Or(printStatusJSON(a, cluster, all, verdict, slices.Concat(details, notes)), verdictError(verdict, all))
	}
	headErr := printLines(a, "%s\n\n", verdictLines(verdict))
	t := a.NewTable("NODE", "ROLE", "VOTE", "APPLIED", "LAG", "KEYS", "SIZE", "DIGEST")
	for i := range all {
		t.Row(statusCells(cluster, &cluster.Nodes[i], &all[i].page)...)
	}
	err := cmp.Or(headErr, t.End(), printLines(a, paragraph, findingLines(verdict.Findings[1:])),
		printLines(a, paragraph, details), printLines(a, paragraph, notes))
	if incarnation := cluster.Incarnation(); incarnation != "" && err == nil {
		_, err = fmt.Fprintf(a.Stdout, paragraph, "cluster_incarnation = "+incarnation)
	}
	return cmp.Or(err, verdictError(verdict, all))
}

// printStatusJSON prints one object. With --output jsonl, it prints one for each node, with the verdict.
func printStatusJSON(a *term.App, c *diagnosis.Cluster, all []nodeStatus, v diagnosis.Verdict, notes []string) error {
	var nodes []term.Object
	for i := range all {
		nodes = append(nodes, all[i].object(&c.Nodes[i]))
		if a.IsJSONL() {
			nodes[i]["verdict"] = v
		}
	}
	if a.IsJSONL() {
		return a.PrintJSONList("nodes", nodes)
	}
	return a.PrintJSON(term.Object{"verdict": v, "nodes": nodes, "notes": notes, "cluster_incarnation": c.Incarnation()})
}

// exitCodes holds the exit status for each state other than healthy.
var exitCodes = map[diagnosis.State]int{
	diagnosis.StateDegraded:    term.ExitDegraded,
	diagnosis.StateSplit:       term.ExitFailure,
	diagnosis.StateUnavailable: term.ExitUnavailable,
	diagnosis.StateUnreachable: term.ExitUnavailable,
}

// verdictError returns the error that determines the exit status.
func verdictError(v diagnosis.Verdict, all []nodeStatus) error {
	denied := slices.IndexFunc(all, func(s nodeStatus) bool { return term.ExitCode(s.err) == term.ExitDenied })
	switch {
	case v.State == diagnosis.StateHealthy:
		return nil
	case v.State == diagnosis.StateUnreachable && denied >= 0:
		return term.Silent(all[denied].err)
	}
	return term.Silent(term.ExitErrorf(exitCodes[v.State], "the cluster is %s", v.State))
}

func statusCells(c *diagnosis.Cluster, r *diagnosis.Report, p *admin.StatusPage) []string {
	h := r.Health()
	if h == nil {
		return []string{r.Name, "-", "-", "-", "-", "-", "-", "-"}
	}
	role := h.Role
	if r.Response.Fenced {
		role = "fenced"
	} else if r.Witness {
		role = "witness"
	}
	cells := []string{r.Name, role, term.YesNo(c.Votes(r)), fmt.Sprint(cmp.Or(p.Instance, h.Applied)),
		fmt.Sprint(c.Lag(r))}
	if p.Data == nil {
		return append(cells, "-", "-", "-")
	}
	return append(cells, fmt.Sprint(p.Data.Keys), diagnosis.Bytes(p.Data.Bytes), term.ShortDigest(p.Data.Digest))
}
