package offlinecmd

import (
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/etcdflags"
	"github.com/openvstorage/arakoon-go/cmd/internal/offline"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
)

// inspectOptions holds the flags of "arakoon node inspect".
type inspectOptions struct {
	node   string
	verify bool
	dump   bool
	values bool
}

// InspectCommand returns the command "arakoon node inspect".
func InspectCommand(a *term.App) *cobra.Command {
	var o inspectOptions
	c := &cobra.Command{
		Use:   "inspect log|store [PATH]",
		Short: "Summarize, verify or print a node's files",
		Long: `Read a transaction log or a store file on this machine, without modifying the files.
PATH is the node's data directory, the log's directory or the store file. With --node,
the paths come from the configuration file, which is necessary for a log with a separate
tlx_dir. Stop the node before you inspect its store.

By default, the command lists the log's files with their instance ranges, or shows the
store's keys, pages and checkpoints in numbers. --verify checks every checksum, and
also the continuity of the log or the structure of the store. A torn write at the end
of the log, as left by a power failure, is not corruption.`,
		Example: `  arakoon node inspect log /var/lib/arakoon
  arakoon node inspect store --verify --node arakoon_0`,
		Args: cobra.RangeArgs(1, 2),
		RunE: func(_ *cobra.Command, args []string) error {
			if len(args) == 2 {
				args[1] = pathIn(args[1], args[0])
			}
			switch {
			case o.values && (!o.dump || args[0] != "store"):
				return term.UsageErrorf("--values applies only to a store with --dump")
			case args[0] == "log":
				return inspectLog(a, args[1:], o)
			case args[0] == "store":
				return inspectStore(a, args[1:], o)
			}
			return term.UsageErrorf("cannot inspect %s: the first argument must be log or store", args[0])
		},
	}
	c.Flags().StringVar(&o.node, "node", "", "name of the node in --config whose files to read")
	c.Flags().BoolVar(&o.verify, "verify", false, "read everything, and exit with status 9 if there is corruption")
	c.Flags().BoolVar(&o.dump, "dump", false, "print the log's records, or the store's pages and keys")
	c.Flags().BoolVar(&o.values, "values", false, "with --dump, also print the store's values")
	c.MarkFlagsMutuallyExclusive("verify", "dump")
	return c
}

// pathIn returns the path of the log or the store if path is a data directory that has it, and otherwise path itself.
func pathIn(path, kind string) string {
	switch cfg := etcdflags.ConfigIn(path); {
	case cfg != nil && kind == "log":
		return cfg.Nodes[0].TLogDir
	case cfg != nil && offline.HasStore(&cfg.Nodes[0]):
		return filepath.Join(cfg.Nodes[0].StoreDir(), cfg.Nodes[0].StoreFile())
	}
	return path
}
