package clustercmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/adminclient"
	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/members"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

type topOptions struct {
	clients, sizes bool // the parts to show
	prefix         string
	limit          uint16
}

// TopCommand returns the command "arakoon top".
func TopCommand(a *term.App) *cobra.Command {
	var o topOptions
	c := &cobra.Command{
		Use:   "top [clients|prefixes] [PREFIX]",
		Short: "Show the busiest clients and the largest prefixes",
		Long: `Show which clients cause the load of the cluster, and which prefixes fill the store.

A client is a user at an address. Its rates cover the last 15 to 30 seconds on all nodes,
including closed connections. LOAD is an estimate, in percent of one processor. TYPICAL
REQUEST is an example of the requests that cause most of that load. This list needs the
right to read all keys, and the admin port of every node. If a node is missing, the
command shows the rest and fails.

The sizes of prefixes count keys and current values, without history. One node reads all
keys with PREFIX, which takes about a second for two million keys. The sizes are
estimates, because updates continue meanwhile. They need the right to read PREFIX.`,
		Example: `  arakoon top
  arakoon top clients --limit 30
  arakoon top prefixes /registry/`,
		Args: cobra.MaximumNArgs(2),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			o.clients = len(args) == 0 || len(args) == 1 && args[0] == "clients"
			o.sizes = len(args) == 0 || args[0] == "prefixes"
			if !o.clients && !o.sizes || o.limit == 0 {
				return term.UsageErrorf("usage: arakoon top [clients | prefixes [PREFIX]] [--limit N], where N is at least 1")
			}
			if len(args) == 2 {
				if o.prefix, err = a.DecodeKey(args[1]); err != nil {
					return err
				}
			}
			return top(cmd.Context(), a, o)
		},
	}
	c.Flags().Uint16Var(&o.limit, "limit", admin.TopClients, "number of clients to show")
	return c
}

// top prints whatever the nodes report, and then returns an error if anything is missing.
func top(ctx context.Context, a *term.App, o topOptions) error {
	_, survey, err := connect.Survey(ctx, a)
	if err != nil {
		return err
	}
	if _, err := survey.Best(); err != nil {
		return err
	}
	result := term.Object{}
	var failures []error
	if o.clients {
		failures = showClients(ctx, a, survey.Config(), int(o.limit), result)
	}
	if o.sizes {
		failures = append(failures, showPrefixes(ctx, a, survey, o.prefix, result)...)
	}
	if a.IsJSON() {
		result["complete"] = errors.Join(failures...) == nil
		failures = append(failures, a.PrintJSON(result))
	}
	return errors.Join(failures...)
}

// showClients prints the table of the busiest clients, and adds them to the JSON result.
func showClients(ctx context.Context, a *term.App, cfg *config.Config, limit int, result term.Object) []error {
	ctx, cancel := context.WithTimeout(ctx, min(a.Flags.Timeout, uiNodeTimeout))
	defer cancel()
	clients, failures := admin.BusiestClients(len(cfg.Nodes), func(i int) ([]byte, error) {
		return adminclient.Request(ctx, cfg, http.MethodGet, &cfg.Nodes[i], "/clients")
	})
	for i, err := range failures {
		failures[i] = fmt.Errorf("clients are missing from the list: %w", err)
	}
	clients = clients[:min(len(clients), limit)]
	result["clients"] = append([]guard.ClientLoad{}, clients...)
	t := a.NewTable("USER", "ADDRESS", "LOAD", "REQUESTS/S", "IN/S", "OUT/S", "IDLE", "TYPICAL REQUEST")
	for _, c := range clients {
		t.Row(c.User, c.Address, fmt.Sprintf("%.1f%%", 100*c.Load), fmt.Sprintf("%.1f", c.Requests),
			term.FormatSize(int64(c.Received)), term.FormatSize(int64(c.Sent)), fmt.Sprintf("%.0f s", c.Idle),
			strings.TrimSpace(c.Operation+" "+c.Keys))
	}
	return append(failures, t.End())
}

// showPrefixes is like showClients for the largest prefixes of both key spaces.
func showPrefixes(ctx context.Context, a *term.App, survey *members.Survey, prefix string, result term.Object) (failures []error) {
	ctx, cancel := context.WithTimeout(ctx, a.Flags.Timeout)
	defer cancel()
	if len(result) > 0 && !a.IsJSON() {
		fmt.Fprintln(a.Stdout)
	}
	t := a.NewTable("KEY SPACE", "PREFIX", "SHARE", "SIZE (ESTIMATE)", "KEYS")
	objects := []term.Object{}
	for _, space := range []string{"native", "etcd"} {
		tally, err := measure(ctx, survey, "/sizes?"+url.Values{"space": {space}, "prefix": {prefix}}.Encode())
		if err != nil {
			failures = append(failures, fmt.Errorf("cannot measure the %s keys: %w", space, err))
			continue
		}
		for _, p := range tally.Rows() {
			t.Row(space, a.Show(p.Prefix), fmt.Sprint(tally.Percent(p), "%"), term.FormatSize(p.Bytes), fmt.Sprint(p.Keys))
			o := term.Object{"key_space": space, "estimated_bytes": p.Bytes, "keys": p.Keys}
			a.Put(o, "prefix", p.Prefix)
			objects = append(objects, o)
		}
	}
	result["prefixes"] = objects
	return append(failures, t.End())
}

// measure requests path from one node that is up to date. It tries the master last, so that the scan runs where it
// matters least.
func measure(ctx context.Context, survey *members.Survey, path string) (tally admin.Tally, err error) {
	cfg := survey.Config()
	err = errors.New("no node that serves keys is up to date. Next: arakoon status")
	for _, master := range []bool{false, true} {
		for _, n := range cfg.Nodes {
			h := survey.Health(n.Name)
			if h == nil || h.Behind || n.Witness || master != (h.Role == core.RoleMaster.String()) {
				continue
			}
			var body []byte
			body, err = adminclient.Request(ctx, cfg, http.MethodGet, &n, path)
			if err == nil {
				err = json.Unmarshal(body, &tally)
				return tally, err
			}
		}
	}
	if ctx.Err() != nil {
		err = errors.New("the scan did not end in time. Next: raise --timeout, or name a prefix")
	}
	return tally, err
}
