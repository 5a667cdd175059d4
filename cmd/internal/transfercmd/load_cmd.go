package transfercmd

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// LoadFlags holds the flags of the load command.
type LoadFlags struct {
	yes, prune bool
	dismiss    string
}

// LoadCommand returns the command "arakoon load".
func LoadCommand(a *term.App) *cobra.Command {
	var f LoadFlags
	c := &cobra.Command{
		Use:   "load [FILE]",
		Short: "Write the keys of a dump or a backup to a running cluster",
		Long: `Write the keys from FILE or standard input to the cluster, and print their number.
The cluster stays available to all clients. The input is a dump or a backup file.
Only keys and values are copied: to get back users, leases and revisions as well,
use "arakoon restore".

A dump is a text file with one entry per line: key, tab, value. Keys and values in
double quotes may contain escape sequences. The commands "range" and "prefix" write
a dump when given --limit 0 --output plain. So do "backup export" and "--dump-store
FILE -dump-values", which the OCaml Arakoon also supports. The last line of a dump
gives the number of entries, so a truncated dump is rejected.

Before the first write, the command reads the whole input and checks the size
limits, your roles and the free disk space. It asks for confirmation if it would
overwrite or delete keys, or enable the revisions feature. Without a terminal, it
then refuses unless --yes is given. Input from a pipe, and the contents of a
compressed backup, are kept in TMPDIR meanwhile.

Keys of the etcd key space are written as ordinary puts and get new revisions. Keys
that were attached to a lease are skipped and counted, because they would never
expire. For a dump from "backup export", --prune also deletes the keys under the
exported prefix that the dump lacks, except for keys that are attached to a lease.

A load is not atomic. It sends batches of up to one megabyte, and --timeout applies
to each batch. "arakoon status" shows an interrupted load until the same input is
loaded again, or until the load is dismissed.`,
		Example: `  arakoon list --range --config old.ini --limit 0 --output plain > all.tsv
  arakoon load --config new.ini all.tsv
  arakoon load --prune exported.tsv
  arakoon load --dismiss 5c1f0e2a9b7d3c44`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return runLoad(cmd.Context(), a, args, f) },
	}
	c.Flags().BoolVar(&f.yes, "yes", false, "do not ask for confirmation")
	c.Flags().BoolVar(&f.prune, "prune", false, "delete the keys under the dump's prefix that the dump lacks")
	c.Flags().StringVar(&f.dismiss, "dismiss", "", "load nothing, and remove the interrupted load with this `ID` from the status")
	c.MarkFlagsMutuallyExclusive("prune", "dismiss")
	return c
}

func runLoad(ctx context.Context, a *term.App, args []string, f LoadFlags) error {
	switch {
	case len(args) > 0 && f.dismiss != "":
		return term.UsageErrorf("--dismiss loads nothing: omit the file")
	case f.dismiss != "":
		return dismissLoad(ctx, a, f.dismiss)
	}
	path := "-"
	if len(args) > 0 {
		path = args[0]
	}
	in, err := openLoadInput(ctx, a, path)
	if err != nil {
		return err
	}
	defer in.close()
	return Load(ctx, a, in, f)
}

// Load plans the load, asks for confirmation, and then writes.
func Load(ctx context.Context, a *term.App, in *LoadInput, f LoadFlags) error {
	return connect.WithKnownCluster(a, func(c *client.Client, cfg *config.Config) error {
		l := &loader{app: a, client: c, input: in, prune: f.prune, progress: a.NewProgress()}
		err := l.plan(ctx)
		l.progress.Clear()
		if err != nil {
			return fmt.Errorf("%w; nothing was stored", err)
		}
		a.PrintWarnings(l.warnings)
		if question := l.question(cfg.ClusterID); question != "" {
			if err := a.Confirm(f.yes, cfg.ClusterID, question); err != nil {
				return err
			}
		}
		err = l.write(ctx)
		l.progress.Clear()
		if err != nil {
			return err
		}
		return l.printResult()
	})
}

func (l *loader) printResult() (err error) {
	a := l.app
	stored := l.native.keys + l.etcd.keys
	overwritten := l.native.different + l.etcd.different
	if a.IsJSON() {
		err = a.PrintJSON(term.Object{"stored": stored, "etcd_keys": l.etcd.keys, "overwritten": overwritten,
			"deleted": l.surplus, "skipped_leased": l.leased, "kept_leased": l.surplusLeased})
	} else {
		if overwritten > 0 {
			fmt.Fprintf(a.Stderr, "overwrote %d keys that differed from the input\n", overwritten)
		}
		if l.prune {
			fmt.Fprintf(a.Stderr, "deleted %d keys that the dump lacks\n", l.surplus)
		}
		_, err = fmt.Fprintln(a.Stdout, stored)
	}
	if err == nil && l.dump.Damaged {
		return term.Silent(term.ErrIntegrity)
	}
	return err
}

func dismissLoad(ctx context.Context, a *term.App, text string) error {
	id, err := strconv.ParseUint(text, 16, 64)
	if err != nil {
		return term.UsageErrorf("--dismiss %s: expected the ID of a load, as shown by arakoon status", text)
	}
	return connect.WithClient(ctx, a, func(ctx context.Context, c *client.Client, _ *config.Config) error {
		m, err := connect.MasterMembership(ctx, c)
		if err != nil {
			return err
		}
		if !isUnfinished(m.Health, id) {
			return fmt.Errorf("unfinished load %s: %w (arakoon status lists the unfinished loads)", text, client.ErrNotFound)
		}
		return a.PrintOutcome(c.Admin().RecordLoad(ctx, command.RecordLoad{ID: id, Finished: true}))
	})
}

func isUnfinished(h *clusterinfo.Health, id uint64) bool {
	return slices.ContainsFunc(h.Loads, func(l clusterinfo.Load) bool { return l.ID == fmt.Sprintf("%016x", id) })
}
