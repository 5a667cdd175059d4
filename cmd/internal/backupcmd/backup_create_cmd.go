package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/remote"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

func backupCreateCommand(a *term.App) *cobra.Command {
	var d Download
	var node string
	c := &cobra.Command{
		Use:   "create [FILE]",
		Short: "Take a full backup",
		Long: `Write a compressed backup of the whole cluster to FILE: both key spaces, leases,
users, roles and enabled features. The command requires the admin role on all keys.
The backup is not encrypted, and only its owner can read the file.

The backup contains every write that was acknowledged before the command started.
The command prefers a follower that has caught up, and tries the other nodes if that
one fails. If no node can confirm within --timeout that it has every acknowledged
write, the command exits with status 5. With --allow-stale, it then uses the node
with the most recent state and marks the backup as possibly stale.

The backup is checked while it is written, and an existing file is replaced only once
the backup is complete. --force is needed to replace a file that is not a backup, a
backup of another cluster, or a more recent backup. FILE may also be a pipe, a
device, or - for standard output.

Without FILE, the master writes a full backup to the configured backup_destination,
and the command waits until that backup has been verified. That request is sent to the
master's admin port.`,
		Example: `  arakoon backup create /backup/ricky.backup
  arakoon backup create - | ssh vault 'cat > ricky.backup'
  arakoon backup create`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case len(args) == 0 && (node != "" || d.AllowStale || d.Force || d.StoreFile):
				return term.UsageErrorf("--store-file, --node, --allow-stale and --force require FILE, " +
					"because only the master writes to the backup_destination")
			case len(args) == 0:
				return backUpToDestination(cmd.Context(), a)
			case args[0] == "" || strings.Contains(args[0], "://"):
				return term.UsageErrorf("FILE must be a path or -; to write to the configured backup_destination, omit it")
			case args[0] == "-" && term.IsTerminal(a.Stdout):
				return term.UsageErrorf("a backup is binary data: redirect standard output, or specify a file")
			}
			return backUpToFile(cmd.Context(), a, &d, node, args[0])
		},
	}
	c.Flags().StringVar(&node, "node", "", "use only this node")
	c.Flags().BoolVar(&d.StoreFile, "store-file", false,
		"write a store file without users and roles, which requires only the read role")
	d.addFlags(c)
	return c
}

func (d *Download) addFlags(c *cobra.Command) {
	c.Flags().BoolVar(&d.AllowStale, "allow-stale", false,
		"accept a backup that may lack acknowledged writes if no other can be taken")
	c.Flags().BoolVar(&d.Force, "force", false, "replace FILE whatever it contains")
}

// backUpToFile writes a backup from the named node, or from the most suitable node if node is empty.
func backUpToFile(ctx context.Context, a *term.App, d *Download, node, path string) (err error) {
	d.Timeout = a.Flags.Timeout
	if node == "" {
		err = chooseBackupNodes(ctx, a, d)
	} else {
		d.Nodes = make([]*config.Node, 1)
		d.Cfg, d.Nodes[0], err = connect.LookupNode(ctx, a, node)
	}
	if err != nil {
		return err
	}
	saved, err := DownloadBackup(ctx, a, d, path)
	if err != nil {
		return err
	}
	return printSavedBackup(a, saved, path)
}

func chooseBackupNodes(ctx context.Context, a *term.App, d *Download) error {
	file, survey, err := connect.Survey(ctx, a)
	if err != nil {
		return err
	}
	// Without a membership, each configured node is tried and reports its own problem.
	d.Cluster = file.ClusterIncarnation
	best, err := survey.Best()
	if err == nil {
		d.Cluster = best.Cluster
	} else if !errors.Is(err, client.ErrUnavailable) {
		return err
	}
	d.Cfg = survey.Config()
	d.Nodes = rankForBackup(d.Cfg.Nodes, best, survey.Health)
	if len(d.Nodes) == 0 {
		return errors.New("the configuration lists only witnesses, which cannot be backed up. Next: add a node with data to it")
	}
	return nil
}

// rankForBackup returns the nodes that have data, most suitable first. m and the results of health
// may be nil. A follower is preferred, because a backup takes processor time from the master's clients.
func rankForBackup(all []config.Node, m *clusterinfo.Membership, health func(node string) *clusterinfo.Health) []*config.Node {
	var nodes []*config.Node
	for k := range all {
		n := &all[k]
		if m != nil && m.Find(n.Name) != nil && m.Find(n.Name).Witness || n.Witness {
			continue
		}
		nodes = append(nodes, n)
	}
	slices.SortStableFunc(nodes, func(x, y *config.Node) int {
		first := health(x.Name)
		second := health(y.Name)
		if order := cmp.Compare(backupRank(first), backupRank(second)); order != 0 || first == nil {
			return order
		}
		return cmp.Compare(second.Applied, first.Applied)
	})
	return nodes
}

// backupRank returns 0 for the most suitable nodes and higher numbers for the others.
func backupRank(h *clusterinfo.Health) int {
	switch {
	case h == nil:
		return 4
	case h.Behind || h.Damaged || h.Diverged || h.LostFile || h.DiskLow || h.Hanging != "":
		return 3
	case h.Role == core.RoleFollower.String():
		return 0
	case h.Role == core.RoleMaster.String():
		return 1
	default:
		return 2
	}
}

// NodeBackupCommand returns the hidden command "backup" of "arakoon node".
func NodeBackupCommand(a *term.App) *cobra.Command {
	d := Download{BackupCall: remote.BackupCall{StoreFile: true}}
	c := &cobra.Command{
		Use:    "backup NODE FILE",
		Short:  `Former spelling of "arakoon backup create --store-file --node NODE FILE"`,
		Hidden: true,
		Args:   cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if args[0] == "" {
				return term.UsageErrorf("NODE is empty: pass the name of a node")
			}
			return backUpToFile(cmd.Context(), a, &d, args[0], args[1])
		},
	}
	d.addFlags(c)
	return c
}
