package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/adminclient"
	"github.com/openvstorage/arakoon-go/cmd/internal/configfile"
	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/remote"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// NodeCommand returns the command "arakoon node".
func NodeCommand(a *term.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "node COMMAND",
		Short: "Inspect and maintain nodes",
		Long:  "Inspect and maintain individual nodes. To see their state, use \"arakoon status NODE\".",
		Example: `  arakoon node can-stop arakoon_1
  arakoon node collapse arakoon_1 --leave 2`,
	}
	c.AddCommand(nodeStatusCommand(a), nodeHealthCommand(a), nodeCanStopCommand(a),
		nodeCollapseCommand(a), nodeAcknowledgeCommand(a), nodeServeAloneCommand(a))
	return c
}

// withNode calls f with a connection to the client port of the named node. --timeout applies only
// to establishing the connection, because maintenance operations can take arbitrarily long.
func withNode(ctx context.Context, a *term.App, name string, f func(r *remote.Conn) error) error {
	cfg, n, err := connect.LookupNode(ctx, a, name)
	if err != nil {
		return err
	}
	r, err := remote.DialAvailable(ctx, cfg, n, a.Flags.Timeout)
	if err != nil {
		return err
	}
	defer r.Close()
	return f(r)
}

func nodeHealthCommand(a *term.App) *cobra.Command {
	var checks readiness
	c := &cobra.Command{
		Use:    "health NODE",
		Short:  `Replaced by "arakoon status NODE"`,
		Hidden: true,
		Args:   cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg, n, err := connect.LookupNode(cmd.Context(), a, args[0])
			if err != nil {
				return err
			}
			report, err := checks.request(cmd.Context(), a, cfg, n)
			if a.IsJSON() && report != "" {
				return cmp.Or(a.PrintJSON(term.Object{"ready": err == nil, "report": report}), err)
			}
			_, printErr := fmt.Fprint(a.Stdout, report)
			return cmp.Or(printErr, err)
		},
	}
	checks.addFlags(c)
	return c
}

func nodeCanStopCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use:   "can-stop [NODE]",
		Short: "Check whether a node can be stopped safely",
		Long: `Check whether NODE can be stopped now without making the cluster unavailable. The
default is the node on this machine. The check passes if the fault tolerance that
"arakoon status" reports covers NODE. In addition, all other voters must be voting,
have caught up, and not be repairing a file.

If the node cannot be stopped safely, the command keeps checking until --timeout
expires, and then exits with status 1. Without that flag, it waits only 3 s for a voter
that does not respond. It takes no lock, so check and stop only one node at a time.`,
		Example: `  arakoon node can-stop && systemctl restart arakoon
  arakoon node can-stop arakoon_1 --timeout 5m`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return connect.WithMembers(cmd.Context(), a, args, func(ctx context.Context, c *client.Client, cfg *config.Config) error {
				name, err := namedOrOwnNode(cfg, args)
				if err != nil {
					return err
				}
				if err := waitCanStop(ctx, c, cfg, name, cmd.Flags().Changed("timeout")); err != nil {
					return fmt.Errorf("%s cannot be stopped safely: %w", name, err)
				}
				return a.PrintOutcome(nil)
			})
		},
	}
}

// namedOrOwnNode returns the node named in args, or, if args is empty, the node that "arakoon
// server" would run on this machine.
func namedOrOwnNode(cfg *config.Config, args []string) (string, error) {
	if len(args) > 0 {
		_, err := connect.SelectNodes(cfg, args)
		return args[0], err
	}
	n, err := configfile.LocalNode(cfg)
	if err != nil {
		return "", term.UsageErrorf("cannot determine this machine's node: specify one of %v", cfg.Names())
	}
	return n.Name, nil
}

func nodeAcknowledgeCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use:   "acknowledge NODE",
		Short: "Clear the incidents that a node reports",
		Long: `Confirm that you have reviewed the incidents of NODE, such as the possible loss of
acknowledged writes. A node reports an incident in "arakoon status", on the status
page and in its metrics until this command clears it, even across restarts.

The command changes no data and does not remove the files that the node has set
aside. It uses the node's admin port, and requires the admin role.`,
		Example:     "  arakoon node acknowledge arakoon_2",
		Args:        cobra.ExactArgs(1),
		Annotations: map[string]string{term.ForOutage: ""},
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg, n, err := connect.LookupNode(cmd.Context(), a, args[0])
			if err != nil {
				return err
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), a.Flags.Timeout)
			defer cancel()
			_, err = adminclient.Request(ctx, cfg, http.MethodPost, n, "/acknowledge")
			return a.PrintOutcome(err)
		},
	}
}

func nodeServeAloneCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use:   "serve-alone NODE",
		Short: "Let a recovered or restored node serve without the other voters",
		Long: `After a recovery, a restore or a conversion from etcd, NODE serves no client until a
majority of the voters has joined it and copied the data. This command ends that wait,
and returns once NODE serves. "arakoon status" names the node that waits. The other
voters can still join later.

Use it only if the machines of the other voters are gone or will stay off. If they
run with their old data, or with another recovery or restore, two clusters may accept
updates. Until they have a copy, one failed disk can lose acknowledged updates. The
command is refused while NODE reaches such a voter.

The command also lets a node that lists only itself start or keep a new cluster,
although another cluster calls it as a member.

The command uses the node's admin port, and requires the admin role. If NODE has no
admin port, stop it and run "arakoon cluster recover NODE --alone --yes" instead.`,
		Example:     "  arakoon node serve-alone arakoon_0",
		Args:        cobra.ExactArgs(1),
		Annotations: map[string]string{term.ForOutage: ""},
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg, n, err := connect.LookupNode(cmd.Context(), a, args[0])
			if err != nil {
				return err
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), a.Flags.Timeout)
			defer cancel()
			return a.PrintOutcome(serveAlone(ctx, cfg, n))
		},
	}
}

// serveAlone ends the wait of n for the other voters, and returns once n serves.
func serveAlone(ctx context.Context, cfg *config.Config, n *config.Node) error {
	// A node that another cluster keeps from bootstrapping has no membership that would list its ports, so
	// --endpoints provides only its client port. With etcd's flags, that port also serves admin requests.
	if cfg.File == "" && n.MessagingPort == 0 {
		n.AdminPort = n.ClientPort
		n.EtcdPort = n.ClientPort
	}
	_, err := adminclient.Request(ctx, cfg, http.MethodPost, n, "/serve-alone")
	if refused, ok := errors.AsType[*adminclient.StatusError](err); ok && refused.Status == http.StatusConflict {
		return fmt.Errorf("%w. Next: run arakoon status, which names the master or the node that waits", err)
	} else if err != nil {
		return err
	}
	for {
		if page, err := adminclient.Status(ctx, cfg, n, true); err == nil && page.Serving {
			return nil
		}
		select {
		case <-ctx.Done():
			return term.ExitErrorf(term.ExitUnavailable,
				"%s no longer waits for the other voters, but does not serve yet. Next: arakoon status", n.Name)
		case <-time.After(bootstrapPoll):
		}
	}
}

func nodeCollapseCommand(a *term.App) *cobra.Command {
	var leave int32
	var checkpointOnly bool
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
				return term.UsageErrorf("--leave %d: must be at least 1, because the active log file cannot be removed",
					leave)
			}
			return withNode(cmd.Context(), a, args[0], func(r *remote.Conn) error {
				if checkpointOnly {
					return a.PrintOutcome(r.Do(cmd.Context(), wire.OpFlushStore, wire.AppendCommand(nil, wire.OpFlushStore)))
				}
				return a.PrintOutcome(r.Collapse(cmd.Context(), leave, a.CountProgress("step")))
			})
		},
	}
	c.Flags().Int32Var(&leave, "leave", 1, "number of log files to keep")
	c.Flags().BoolVar(&checkpointOnly, "checkpoint-only", false, "only write the checkpoint, which shortens a restart")
	c.MarkFlagsMutuallyExclusive("leave", "checkpoint-only")
	return c
}
