package transfercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/adminclient"
	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/datafile"
	"github.com/openvstorage/arakoon-go/cmd/internal/nodelog"
	"github.com/openvstorage/arakoon-go/cmd/internal/ocaml"
	"github.com/openvstorage/arakoon-go/cmd/internal/ocamlimport"
	"github.com/openvstorage/arakoon-go/cmd/internal/serve"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// ImportCommand returns the command "arakoon cluster import".
func ImportCommand(a *term.App) *cobra.Command {
	var options ocamlimport.Options
	var into string
	c := &cobra.Command{
		Use:   "import [--store FILE] DIR... [--into NEW.ini]",
		Short: "Import data from the files of an OCaml Arakoon node",
		Long: `Reconstruct the data of a stopped OCaml Arakoon node and store it in a new cluster.
The DIRs contain the node's log files (.tlog, .tlx, .tlf, .tlc). They are replayed
with the semantics of the OCaml Arakoon, and every checksum is verified. If the log
has been collapsed (compacted), also pass the earlier state with --store. This can
be head.db, NODE.db, a backup, or the output of the old binary's --dump-store FILE
-dump-values. Without --into, the command only checks the files and prints the
digests.

The cluster given by --into must be empty. Nothing is written unless all input is
valid. If the cluster is running, the keys are sent over the network, and no other
client may use the cluster until the import finishes. If all new nodes are stopped
and configured to run on this machine, the data is written directly to their
directories. Start the nodes after the import.

If the input is corrupt, the command exits with status 9 and prints the file, the
offset, and the --until value that imports everything before the corruption. The
import needs free space in $TMPDIR for twice the size of the data.`,
		Example: `  arakoon cluster import /old/arakoon_0
  arakoon cluster import --store /old/head/head.db /old/tlx /old/tlog --into new.ini`,
		RunE: func(cmd *cobra.Command, dirs []string) error {
			switch {
			case len(dirs) == 0 && options.Store == "":
				return term.UsageErrorf("no input specified: pass the directories that contain the old node's log")
			case options.First < 0 || options.First > options.Last || options.First > 0 && options.Store != "":
				return term.UsageErrorf("--from and --until must be instance numbers, --from must not exceed --until, " +
					"and --from cannot be combined with --store")
			}
			for _, path := range append([]string{options.Store}, dirs...) {
				if err := datafile.RefuseWrongKind(path, "data of the OCaml Arakoon"); err != nil {
					return err
				}
			}
			options.Dirs = dirs
			options.Input = a.Input()
			options.Functions = a.Functions
			options.Progress = periodicProgress(a)
			return runImport(cmd.Context(), a, options, into)
		},
	}
	c.Flags().StringVar(&options.Store, "store", "", "store or dump with the state before the log begins; - reads a dump from standard input")
	c.Flags().StringVar(&into, "into", "", "configuration file of the new cluster")
	c.Flags().Int64Var(&options.First, "from", 0, "start at this instance with an empty store, instead of using --store")
	c.Flags().Int64Var(&options.Last, "until", ocaml.End, "last instance to replay (default: the end of the log)")
	c.Flags().Lookup("until").DefValue = "0" // hides the default in the help text
	return c
}

// periodicProgress returns a function that prints a progress line to standard error at most every
// two seconds, even if that is not a terminal.
func periodicProgress(a *term.App) ocamlimport.Progress {
	last := time.Now()
	return func(text string) {
		if time.Since(last) >= 2*time.Second {
			last = time.Now()
			fmt.Fprintln(a.Stderr, text)
		}
	}
}

// importTarget is the destination of an import: a running cluster (ocamlimport.Cluster) or the
// directories of stopped nodes (ocamlimport.Nodes).
type importTarget interface {
	CheckEmpty(context.Context) error
	Import(context.Context, *ocamlimport.Content) error
}

func runImport(ctx context.Context, a *term.App, options ocamlimport.Options, into string) error {
	if into == "" {
		return importInto(ctx, a, options, nil, nil)
	}
	cfg, err := connect.LoadClient(a, into)
	if err != nil {
		return err
	}
	if !isLocalAndStopped(cfg) {
		return connect.WithClientFor(a, cfg, func(c *client.Client, cfg *config.Config) error {
			return importInto(ctx, a, options, cfg,
				&ocamlimport.Cluster{Client: c, Timeout: a.Flags.Timeout, Progress: options.Progress})
		})
	}
	nodes := &ocamlimport.Nodes{Timeout: a.Flags.Timeout, Progress: options.Progress}
	if err := addVoters(a, nodes, into); err != nil {
		return err
	}
	return importInto(ctx, a, options, cfg, nodes)
}

// isLocalAndStopped reports whether all voters in cfg are configured on this machine and no node is
// listening on its client port.
func isLocalAndStopped(cfg *config.Config) bool {
	for i := range cfg.Nodes {
		n := &cfg.Nodes[i]
		if n.Voter() && !adminclient.IsLocal(n) {
			return false
		}
		if c, err := net.DialTimeout("tcp", net.JoinHostPort(n.IPs[0], strconv.Itoa(n.ClientPort)), time.Second); err == nil {
			_ = c.Close() // nothing was written
			return false
		}
	}
	return true
}

// addVoters appends to nodes the server configuration of each voter in the configuration file.
func addVoters(a *term.App, nodes *ocamlimport.Nodes, file string) error {
	cfg, _, err := connect.LoadNodes(a, file)
	if err != nil {
		return err
	}
	if cfg.ClusterIncarnation != "" {
		return fmt.Errorf("cannot bootstrap a new cluster because %s sets cluster_incarnation. Next: remove that option, or start the existing cluster", file)
	}
	for i := range cfg.Nodes {
		n := &cfg.Nodes[i]
		if !n.Voter() {
			continue
		}
		c, err := serve.ServerConfig(cfg, n, &serve.NodeOptions{}, &nodelog.Log{})
		if err := errors.Join(err, cfg.CheckCertificate(n), cmp.Or(serve.CheckDirs(n), serve.CheckRoot(n))); err != nil {
			return err
		}
		c.Functions = a.Functions
		// The import is itself the request for a new cluster. The initial admin is added at the first
		// regular start, after the data.
		c.ExplicitBootstrap = false
		c.InitialAdmin = ""
		nodes.Configs = append(nodes.Configs, c)
	}
	return nil
}

// importInto replays the old node's files and imports the result into target. It first checks that
// target is empty, because the replay may take hours. If target and cfg are nil, the files are only
// checked.
func importInto(
	ctx context.Context, a *term.App, options ocamlimport.Options, cfg *config.Config, target importTarget,
) error {
	if target != nil {
		if err := target.CheckEmpty(ctx); err != nil {
			return fmt.Errorf("--into %s: %w", cfg.File, err)
		}
	}
	content, err := ocamlimport.Replay(ctx, options)
	if errors.As(err, new(*ocaml.CorruptionError)) {
		err = fmt.Errorf("%w: %w", term.ErrIntegrity, err)
	}
	if err != nil {
		return fmt.Errorf("nothing was imported: %w", err)
	}
	defer content.Close()
	warnings := content.Warnings()
	if id := content.Store.ClusterID; cfg != nil && id != "" && id != cfg.ClusterID {
		warnings = append(warnings, fmt.Sprintf("the store belongs to cluster %s, but %s configures cluster %s", id, cfg.File, cfg.ClusterID))
	}
	a.PrintWarnings(warnings)
	if target == nil {
		return printImport(a, content, warnings, "")
	}
	if err := target.Import(ctx, content); err != nil {
		return fmt.Errorf("--into %s: %w", cfg.File, err)
	}
	return printImport(a, content, warnings, cfg.ClusterID)
}

// printImport prints the counts and digests of an import. cluster is the ID of the destination
// cluster, or "" if the files were only checked.
func printImport(a *term.App, c *ocamlimport.Content, warnings []string, cluster string) error {
	if a.IsJSON() {
		return a.PrintJSON(term.Object{"imported": cluster != "", "store_keys": c.StoreKeys, "log_files": c.Log.Files,
			"log_entries":    c.Log.Entries,
			"first_instance": c.Store.Next, "last_instance": c.Log.Last, "updates": c.Updates, "failed_updates": c.Failed,
			"keys": c.Keys, "bytes": c.Bytes, "content_digest": c.Digest.String(), "sha256": c.SHA256,
			"warnings": term.OrEmpty(warnings)})
	}
	outcome := "checked, not imported"
	if cluster != "" {
		outcome = "imported into " + cluster
	}
	_, err := fmt.Fprintf(a.Stdout,
		"store: %d keys before instance %d\nlog: %d entries in %d files; %d updates, of which %d had failed originally\n"+
			"sha256 of all keys and values: %s\n%s: %d keys (%s) through instance %d, content digest %v\n",
		c.StoreKeys, c.Store.Next, c.Log.Entries, c.Log.Files, c.Updates, c.Failed, c.SHA256, outcome, c.Keys,
		term.FormatSize(c.Bytes), c.Log.Last, c.Digest)
	return err
}
