package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// WhoMasterCommand returns the command "arakoon who-master".
func WhoMasterCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use:   "who-master",
		Short: "Print the name of the master",
		Long: `Print the name of the master (the leader). If there is no master, wait up to
--timeout for an election to finish, and then exit with status 5.`,
		Example: `  arakoon who-master
  arakoon who-master --timeout 1s || echo "no master"`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return connect.WithClient(cmd.Context(), a, func(ctx context.Context, c *client.Client, _ *config.Config) error {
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
		},
	}
}

// DropMasterCommand returns the command "arakoon drop-master".
func DropMasterCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use:   "drop-master [NODE]",
		Short: "Transfer leadership to another node",
		Long: `Make the master transfer leadership to another up-to-date node. Updates in flight
complete first, and the cluster is unavailable for only a few milliseconds. If no
node takes over in time, the master steps down anyway and does not campaign for two
lease periods. The time limit is a quarter of disk_timeout or half a lease period,
whichever is longer.

If NODE is given, the request goes to that node and has no effect unless it is the
master. The command returns when the next master is serving, or one disk_timeout
after the old master stepped down.`,
		Example: `  arakoon drop-master
  arakoon drop-master arakoon_0`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return dropMaster(cmd.Context(), a, args) },
	}
}

// PingCommand returns the command "arakoon ping".
func PingCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use:   "ping [NODE...]",
		Short: "Check that nodes respond and measure their latency",
		Long: `Ping the named nodes, or all nodes, and print each node's response time and version.
Exit with status 5 if any node does not respond.`,
		Example: `  arakoon ping
  arakoon ping arakoon_1 --timeout 1s`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return connect.WithMembers(cmd.Context(), a, args, func(ctx context.Context, c *client.Client, cfg *config.Config) error {
				if len(args) == 0 {
					args = cfg.Names()
				}
				return printPings(a, args, pingAll(ctx, c, args))
			})
		},
	}
}

// pingResult is the result of pinging one node.
type pingResult struct {
	version string
	took    time.Duration
	err     error
}

func pingAll(ctx context.Context, c *client.Client, nodes []string) []pingResult {
	ctx, cancel := context.WithTimeout(ctx, connect.PingTimeout)
	defer cancel()
	pongs := make([]pingResult, len(nodes))
	var wg sync.WaitGroup
	for i, name := range nodes {
		wg.Go(func() {
			start := time.Now()
			version, err := c.Admin().Ping(ctx, name)
			pongs[i] = pingResult{version, time.Since(start), err}
		})
	}
	wg.Wait()
	return pongs
}

func printPings(a *term.App, nodes []string, pongs []pingResult) error {
	var failed error
	var list []term.Object
	t := a.NewTable("NODE", "TOOK", "VERSION")
	for i, p := range pongs {
		if errors.Is(p.err, client.ErrUnknownNode) {
			return term.UsageErrorf("no node %s in the configuration", nodes[i])
		}
		o := term.Object{"node": nodes[i], "ok": p.err == nil}
		if p.err != nil {
			failed = errors.Join(failed, p.err)
			o["error"] = term.ErrorText(p.err)
		} else {
			o["took_seconds"] = p.took.Seconds()
			o["version"] = p.version
			t.Row(nodes[i], p.took.Round(time.Microsecond).String(), p.version)
		}
		list = append(list, o)
	}
	return errors.Join(a.EndList(t, "nodes", list), failed)
}
