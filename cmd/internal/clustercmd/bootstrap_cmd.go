package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/adminclient"
	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/realnet/bucket"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

func bootstrapCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use:   "bootstrap",
		Short: "Create a new, empty cluster on running nodes",
		Long: `Let the nodes bootstrap a new, empty cluster, and wait until it has a master. Nodes with
explicit_bootstrap need this command unless they were installed with "arakoon install
--new-cluster". All voters must be running, and none of them may have data.

Run this command only for a cluster that has never run. If the nodes have lost their
data, use "arakoon restore" instead. The command refuses if it finds an archive in the
configured backup_destination.`,
		Example: `  arakoon cluster bootstrap
  kubectl -n arakoon exec arakoon-0 -- arakoon cluster bootstrap --timeout 5m`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return connect.WithClient(cmd.Context(), a, func(ctx context.Context, c *client.Client, cfg *config.Config) error {
				return bootstrap(ctx, a, c, cfg, func() error { return nil })
			})
		},
	}
}

var (
	errBootstrapped = errors.New("the cluster has already been bootstrapped")
	errBackedUp     = errors.New("this cluster may have run before")
)

// bootstrap creates a cluster on empty nodes. It calls confirm after all checks, and changes nothing if
// confirm returns an error.
func bootstrap(ctx context.Context, a *term.App, c *client.Client, cfg *config.Config, confirm func() error) error {
	if cfg.File == "" || connect.ConfigPath(a) == "" {
		return remedy.Wrap(term.UsageErrorf("cluster bootstrap must know all voters"), advice.Option(
			"pass the nodes' configuration file with --config",
			"members with --initial-cluster-state new need no command, because they bootstrap once all of them run"))
	}
	// The nodes' configuration file specifies which of them are learners.
	nodes, _, err := connect.LoadNodes(a, connect.ConfigPath(a))
	if err != nil {
		return err
	}
	var voters []*config.Node
	for i := range nodes.Nodes {
		if n := &nodes.Nodes[i]; n.Voter() {
			voters = append(voters, n)
		}
	}
	// Check all voters first, so that no node keeps a permission for a bootstrap that cannot happen.
	for _, n := range voters {
		if err := awaitEmptyNode(ctx, cfg, n); err != nil {
			return fmt.Errorf("no cluster was created: %w", err)
		}
	}
	if err := CheckNeverBackedUp(ctx, a, nodes); err != nil {
		return err
	}
	if err := confirm(); err != nil {
		return fmt.Errorf("the cluster was not bootstrapped: %w", err)
	}
	for _, n := range voters {
		_, err := adminclient.Request(ctx, cfg, http.MethodPost, n, "/bootstrap")
		// A node refuses if the bootstrap has reached it first, which happens if it had a marker.
		if refused, ok := errors.AsType[*adminclient.StatusError](err); err != nil && (!ok || refused.Status != http.StatusConflict) {
			return fmt.Errorf("the cluster was not bootstrapped: %w", err)
		}
	}
	master, err := c.Admin().WhoMaster(ctx)
	if err != nil {
		return fmt.Errorf("the nodes may now bootstrap the cluster, but have no master yet: %w", err)
	}
	if a.IsJSON() {
		return a.PrintJSON(term.Object{"ok": true, "master": master})
	}
	_, err = fmt.Fprintf(a.Stdout, "bootstrapped cluster %s, whose master is %s\n", cfg.ClusterID, master)
	return err
}

// archiveLookupTimeout limits how long CheckNeverBackedUp waits for the backup destination.
const archiveLookupTimeout = 5 * time.Second

// CheckNeverBackedUp returns an error if the backup destination of cfg holds an archive, which shows that
// the cluster is not new. A destination that this machine cannot read is no evidence either way, and
// causes a warning.
func CheckNeverBackedUp(ctx context.Context, a *term.App, cfg *config.Config) error {
	if cfg.BackupDestination == "" {
		return nil
	}
	limited, cancel := context.WithTimeout(ctx, archiveLookupTimeout)
	defer cancel()
	marker, err := term.CallUntilDone(limited, func() (*archive.Marker, error) {
		b, err := bucket.Open(cfg.BackupDestination)
		if err != nil {
			return nil, err
		}
		defer b.Close()
		return archive.ReadMarker(b)
	})
	switch {
	case marker != nil:
		return fmt.Errorf("%s holds backups of cluster %s, so %w. "+
			"Next: if the other nodes have their data, start this node without a new cluster, and it joins them. "+
			"If all nodes have lost their data, run arakoon restore. "+
			"To start with an empty cluster, configure an empty backup_destination",
			cfg.BackupDestination, marker.ClusterID, errBackedUp)
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, context.DeadlineExceeded):
		err = fmt.Errorf("no response within %v", archiveLookupTimeout)
	}
	if !errors.Is(err, archive.ErrNotFound) {
		fmt.Fprintf(a.Stderr, "warning: could not check whether %s holds backups of an earlier cluster: %v\n",
			cfg.BackupDestination, err)
	}
	return nil
}

// awaitEmptyNode waits until n responds, and returns an error if it has data of a cluster.
func awaitEmptyNode(ctx context.Context, cfg *config.Config, n *config.Node) error {
	var last error
	for {
		page, err := adminclient.Status(ctx, cfg, n, true)
		switch {
		case err == nil && page.Cluster == (core.Incarnation{}).String() && page.Applied == 0:
			return nil
		case err == nil:
			return fmt.Errorf("%w: %s has its data. Next: arakoon status", errBootstrapped, n.Name)
		case errors.Is(err, client.ErrDenied), errors.Is(err, adminclient.ErrLoopbackOnly):
			return err
		case last == nil || ctx.Err() == nil:
			last = err
		}
		select {
		case <-ctx.Done():
			return term.ExitErrorf(term.ExitUnavailable,
				"%s does not respond: %v. Next: start all voters, and repeat this command", n.Name, last)
		case <-time.After(bootstrapPoll):
		}
	}
}

// bootstrapPoll is the pause between attempts to reach a node that is still starting.
const bootstrapPoll = 200 * time.Millisecond
