package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/adminclient"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/configfile"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/members"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

func (a *app) nodeCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "node COMMAND",
		Short: "Inspect and maintain nodes",
		Long:  "Inspect and maintain running nodes.",
		Example: `  arakoon node status
  arakoon node collapse arakoon_1 --leave 2`,
	}
	c.AddCommand(a.nodeStatusCommand(), a.nodeHealthCommand(), a.nodeSpareCommand(), a.nodeCheckpointCommand(), a.nodeCollapseCommand(), a.nodeBackupCommand(),
		a.nodeAcknowledgeCommand())
	return c
}

// lookupNode returns the cluster's current configuration and the named node in it.
func (a *app) lookupNode(ctx context.Context, name string) (*config.Config, *config.Node, error) {
	cfg, err := a.memberConfig(ctx, name)
	if err != nil {
		return nil, nil, err
	}
	_, err = selectNodes(cfg, []string{name})
	return cfg, cfg.Node(name), err
}

// withNode calls f with a connection to the client port of the named node. --timeout applies only
// to establishing the connection, because maintenance operations can take arbitrarily long.
func (a *app) withNode(ctx context.Context, name string, f func(r *remote) error) error {
	cfg, n, err := a.lookupNode(ctx, name)
	if err != nil {
		return err
	}
	r, err := dialAvailable(ctx, cfg, n, a.flags.timeout)
	if err != nil {
		return err
	}
	defer r.close()
	return f(r)
}

func (a *app) nodeHealthCommand() *cobra.Command {
	var level string
	var exclude []string
	c := &cobra.Command{
		Use:   "health NODE",
		Short: "Check whether a node is ready to serve",
		Long: `Query the /readyz endpoint of a node's admin port and print the result of each
check. Exit with status 5 if the node is not ready or not reachable.`,
		Example: `  arakoon node health arakoon_0
  arakoon node health arakoon_0 --level local
  arakoon node health arakoon_0 --exclude lag`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg, n, err := a.lookupNode(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), a.flags.timeout)
			defer cancel()
			q := url.Values{"verbose": {""}, "exclude": exclude}
			if level != "" {
				q.Set("level", level)
			}
			return a.printHealth(adminclient.Request(ctx, cfg, http.MethodGet, n, "/readyz?"+q.Encode()))
		},
	}
	c.Flags().StringVar(&level, "level", "", "set to local to check only that the node can serve reads from its own state")
	c.Flags().StringSliceVar(&exclude, "exclude", nil, "checks to skip")
	return c
}

// printHealth prints the response of the /readyz endpoint, and returns an error if the node is not
// ready.
func (a *app) printHealth(body []byte, err error) error {
	var refused *adminclient.StatusError
	if errors.As(err, &refused) && refused.Status != http.StatusServiceUnavailable {
		return &usageError{refused.Text}
	}
	if err != nil && refused == nil {
		return err
	}
	ready := err == nil
	if a.isJSON() {
		err = a.json(object{"ready": ready, "report": string(body)})
	} else {
		_, err = a.stdout.Write(body)
	}
	if err == nil && !ready {
		err = &silentError{fmt.Errorf("not ready: %w", client.ErrUnavailable)}
	}
	return err
}

func (a *app) nodeSpareCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "spare [NODE]",
		Short: "Check whether a node can be stopped safely",
		Long: `Check whether NODE can be stopped now without making the cluster unavailable. The
default is the node on this machine. The check passes if all other voters are voting,
have caught up, and are not repairing a file. They must also form a quorum without NODE,
and one of them must be eligible to be master.

If the node cannot be stopped safely, the command keeps checking until --timeout
expires, and then exits with status 1. It takes no lock, so check and stop only one
node at a time.`,
		Example: `  arakoon node spare && systemctl restart arakoon
  arakoon node spare arakoon_1 --timeout 5m`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.withMembers(cmd.Context(), args, func(ctx context.Context, c *client.Client, cfg *config.Config) error {
				name, err := namedOrOwnNode(cfg, args)
				if err != nil {
					return err
				}
				if err := members.WaitSafeToStop(ctx, c, name, cfg.Master); err != nil {
					return fmt.Errorf("%s cannot be stopped safely: %w", name, err)
				}
				return a.printOutcome(nil)
			})
		},
	}
}

// namedOrOwnNode returns the node named in args, or, if args is empty, the node that "arakoon
// server" would run on this machine.
func namedOrOwnNode(cfg *config.Config, args []string) (string, error) {
	if len(args) > 0 {
		_, err := selectNodes(cfg, args)
		return args[0], err
	}
	n, err := configfile.LocalNode(cfg)
	if err != nil {
		return "", &usageError{fmt.Sprintf("cannot determine this machine's node: specify one of %v", cfg.Names())}
	}
	return n.Name, nil
}

func (a *app) nodeAcknowledgeCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "acknowledge NODE",
		Short: "Clear the incidents that a node reports",
		Long: `Confirm that you have reviewed the incidents of NODE, such as the possible loss of
acknowledged writes. A node reports an incident in "arakoon status", on the status
page and in its metrics until this command clears it, even across restarts.

The command changes no data and does not remove the files that the node has set
aside. It uses the node's admin port, and requires the admin role.`,
		Example: "  arakoon node acknowledge arakoon_2",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg, n, err := a.lookupNode(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), a.flags.timeout)
			defer cancel()
			_, err = adminclient.Request(ctx, cfg, http.MethodPost, n, "/acknowledge")
			return a.printOutcome(err)
		},
	}
}

func (a *app) nodeCheckpointCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "checkpoint NODE",
		Short: "Write a checkpoint of a node's store",
		Long: `Write all applied updates to the node's store file and wait until they are durable.
Nodes also write checkpoints automatically. A node that restarts directly after a
checkpoint has no log entries to replay.`,
		Example: "  arakoon node checkpoint arakoon_0",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.withNode(cmd.Context(), args[0], func(r *remote) error {
				return a.printOutcome(r.do(cmd.Context(), wire.OpFlushStore, wire.AppendCommand(nil, wire.OpFlushStore)))
			})
		},
	}
}

func (a *app) nodeCollapseCommand() *cobra.Command {
	var leave int32
	c := &cobra.Command{
		Use:   "collapse NODE",
		Short: "Remove log files that a node no longer needs",
		Long: `Compact a node's log. The node writes a checkpoint and then removes its old log
files, regardless of its retention settings. --leave sets the number of files to
keep. Files that the node still needs are never removed.

Nodes remove old log files automatically, so use this command only to free disk
space immediately. A peer that needs the removed entries catches up from a snapshot
instead. If there is enough free space, the node also writes a copy of its store to
head.db. Only a witness (a voter that serves no data) depends on that file.`,
		Example: "  arakoon node collapse arakoon_0 --leave 1",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if leave < 1 {
				return &usageError{fmt.Sprintf("--leave %d: must be at least 1, because the active log file cannot be removed", leave)}
			}
			return a.withNode(cmd.Context(), args[0], func(r *remote) error {
				return a.printOutcome(r.collapse(cmd.Context(), leave, a.progress("step")))
			})
		},
	}
	c.Flags().Int32Var(&leave, "leave", 1, "number of log files to keep")
	return c
}

func (a *app) nodeBackupCommand() *cobra.Command {
	d := backupDownload{backupCall: backupCall{storeFile: true}}
	c := &cobra.Command{
		Use:   "backup NODE FILE",
		Short: "Back up a node's store",
		Long: `Write a complete, compacted copy of a node's store to FILE, and print its instance
and its number of keys. The node keeps serving during the backup. Any node except a
witness can be backed up, including the master. The backup is a store file without
users and roles. To include them, use "arakoon backup create" instead.

The backup contains every write that was acknowledged before the command started. If
the node cannot confirm that within --timeout, the command exits with status 5. With
--allow-stale, it prints a warning instead and copies the node's state as it is.

An existing file is replaced only once the backup is complete. --force is needed to
replace a backup of another cluster or a more recent backup. FILE may also be a pipe,
a device, or - for standard output.`,
		Example: `  arakoon node backup arakoon_1 /backup/ricky.db
  arakoon backup verify /backup/ricky.db
  arakoon node backup arakoon_1 - | gzip > ricky.db.gz`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if args[0] == "" {
				return &usageError{"NODE is empty: pass the name of a node"}
			}
			return a.backUpToFile(cmd.Context(), &d, args[0], args[1])
		},
	}
	d.addFlags(c)
	return c
}
