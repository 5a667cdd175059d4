package clustercmd

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// PingCommand returns the hidden command "arakoon ping".
func PingCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use:    "ping [NODE...]",
		Short:  `Replaced by "arakoon status NODE"`,
		Hidden: true,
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
