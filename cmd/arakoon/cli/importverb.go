package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/adminclient"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/nodelog"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/ocaml"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/ocamlimport"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

func (a *app) importVerb() *cobra.Command {
	var options ocamlimport.Options
	var into string
	c := &cobra.Command{
		Use:   "import [--store FILE] DIR... [--into NEW.ini]",
		Short: "take over the data in the files of an OCaml Arakoon",
		Long: `Rebuild what a stopped node of the OCaml Arakoon held, and store it in a new cluster.
The DIRs have that node's log files (.tlog, .tlx, .tlf, .tlc), which are replayed by
the OCaml Arakoon's own rules, every checksum verified. A log that was collapsed needs
--store: head.db, NODE.db, a backup, or what the old binary prints for --dump-store
FILE -dump-values. Without --into the files are only checked, and the digests printed.

The cluster of --into must be empty, and gets nothing unless all input is sound. If its
nodes run, on whichever machines, the keys are sent to them: keep other clients away
until the end. If none runs and all belong on this machine, their directories are
filled, and you start them afterwards.

Damage ends it with exit code 9, file and offset, and the --until that saves what is
before. The work needs room for twice the data in $TMPDIR.`,
		Example: `  arakoon import /old/arakoon_0
  arakoon import --store /old/head/head.db /old/tlx /old/tlog --into new.ini`,
		RunE: func(cmd *cobra.Command, dirs []string) error {
			switch {
			case len(dirs) == 0 && options.Store == "":
				return &usageError{"which files? Give the directories with the old node's log"}
			case options.First < 0 || options.First > options.Last || options.First > 0 && options.Store != "":
				return &usageError{"--from and --until want instances, the first not above the second, and --from goes without --store"}
			}
			options.Dirs, options.Input, options.Functions, options.Progress = dirs, a.input(), a.functions, a.everyFewSeconds()
			return a.runImport(cmd.Context(), options, into)
		},
	}
	c.Flags().StringVar(&options.Store, "store", "", "the store or dump that the log continues; - is a dump on standard input")
	c.Flags().StringVar(&into, "into", "", "the INI file of the new cluster")
	c.Flags().Int64Var(&options.First, "from", 0, "begin at this instance without keys, in place of --store")
	c.Flags().Int64Var(&options.Last, "until", ocaml.End, "the last instance to replay, if not the last of the log")
	c.Flags().Lookup("until").DefValue = "0" // which isn't printed
	return c
}

// everyFewSeconds prints progress, also into a file.
func (a *app) everyFewSeconds() ocamlimport.Progress {
	last := time.Now()
	return func(text string) {
		if time.Since(last) >= 2*time.Second {
			last = time.Now()
			fmt.Fprintln(a.stderr, text)
		}
	}
}

// importTarget is an ocamlimport.Cluster or ocamlimport.Nodes.
type importTarget interface {
	CheckEmpty(context.Context) error
	Import(context.Context, *ocamlimport.Content) error
}

func (a *app) runImport(ctx context.Context, options ocamlimport.Options, into string) error {
	if into == "" {
		return a.importInto(ctx, options, nil, nil)
	}
	cfg, _, err := config.LoadClient(into)
	if err != nil {
		return err
	}
	if !isStoppedHere(cfg) {
		if err := overrideTLS(cfg, a.flags.tls); err != nil {
			return err
		}
		return a.connected(cfg, func(c *client.Client, cfg *config.Config) error {
			return a.importInto(ctx, options, cfg, &ocamlimport.Cluster{Client: c, Timeout: a.flags.timeout, Progress: options.Progress})
		})
	}
	nodes := &ocamlimport.Nodes{Timeout: a.flags.timeout, Progress: options.Progress}
	if err := a.addVoters(nodes, into); err != nil {
		return err
	}
	return a.importInto(ctx, options, cfg, nodes)
}

// isStoppedHere reports whether all voters belong on this machine, and none listens.
func isStoppedHere(cfg *config.Config) bool {
	for i := range cfg.Nodes {
		n := &cfg.Nodes[i]
		if n.Voter() && !adminclient.IsHere(n) {
			return false
		}
		if c, err := net.DialTimeout("tcp", net.JoinHostPort(n.IPs[0], strconv.Itoa(n.ClientPort)), time.Second); err == nil {
			_ = c.Close() // nothing was sent
			return false
		}
	}
	return true
}

// addVoters configures the voters of a file as a server would.
func (a *app) addVoters(nodes *ocamlimport.Nodes, file string) error {
	cfg, _, err := config.Load(file)
	if err != nil {
		return err
	}
	if cfg.ClusterIncarnation != "" {
		return fmt.Errorf("%s has a cluster_incarnation, so its nodes found no new cluster: remove that line, or start the cluster that it names", file)
	}
	for i := range cfg.Nodes {
		n := &cfg.Nodes[i]
		if !n.Voter() {
			continue
		}
		c, err := serverConfig(cfg, n, &nodeOptions{}, &nodelog.Log{})
		if err := errors.Join(err, cfg.CheckCertificate(n), checkDirs(n)); err != nil {
			return err
		}
		if warning := rootWarning(n); warning != "" {
			a.advise([]string{warning})
		}
		c.Functions = a.functions
		nodes.Configs = append(nodes.Configs, c)
	}
	return nil
}

// importInto looks at the target first, since the replay may take hours. Without a target, cfg is nil too.
func (a *app) importInto(ctx context.Context, options ocamlimport.Options, cfg *config.Config, target importTarget) error {
	if target != nil {
		if err := target.CheckEmpty(ctx); err != nil {
			return fmt.Errorf("--into %s: %w", cfg.File, err)
		}
	}
	content, err := ocamlimport.Replay(ctx, options)
	if errors.As(err, new(*ocaml.Damage)) {
		err = fmt.Errorf("%w: %w", errIntegrity, err)
	}
	if err != nil {
		return fmt.Errorf("nothing is imported: %w", err)
	}
	defer content.Close()
	warnings := content.Warnings()
	if id := content.Store.ClusterID; cfg != nil && id != "" && id != cfg.ClusterID {
		warnings = append(warnings, fmt.Sprintf("the store is of cluster %s, and %s of cluster %s", id, cfg.File, cfg.ClusterID))
	}
	a.advise(warnings)
	if target == nil {
		return a.printImport(content, warnings, "")
	}
	if err := target.Import(ctx, content); err != nil {
		return fmt.Errorf("--into %s: %w", cfg.File, err)
	}
	return a.printImport(content, warnings, cfg.ClusterID)
}

// printImport prints counts and digests. cluster is "" if the files were only checked.
func (a *app) printImport(c *ocamlimport.Content, warnings []string, cluster string) error {
	if a.isJSON() {
		return a.json(object{"imported": cluster != "", "store_keys": c.StoreKeys, "log_files": c.Log.Files, "log_entries": c.Log.Entries,
			"first_instance": c.Store.Next, "last_instance": c.Log.Last, "updates": c.Updates, "failed_updates": c.Failed,
			"keys": c.Keys, "bytes": c.Bytes, "content_digest": c.Digest.String(), "sha256": c.SHA256, "warnings": orEmpty(warnings)})
	}
	outcome := "checked, not imported"
	if cluster != "" {
		outcome = "imported into " + cluster
	}
	_, err := fmt.Fprintf(a.stdout, "store: %d keys before instance %d\nlog: %d entries in %d files; %d updates, of which %d failed then too\n"+
		"sha256 of all keys and values: %s\n%s: %d keys (%s) through instance %d, content digest %v\n",
		c.StoreKeys, c.Store.Next, c.Log.Entries, c.Log.Files, c.Updates, c.Failed, c.SHA256, outcome, c.Keys, size(c.Bytes), c.Log.Last, c.Digest)
	return err
}
