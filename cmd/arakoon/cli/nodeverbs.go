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

// nodeVerb is the parent of what concerns one node.
func (a *app) nodeVerb() *cobra.Command {
	c := &cobra.Command{
		Use:   "node VERB",
		Short: "look at nodes and after their files",
		Long:  "Look at nodes and after their files, while they run.",
		Example: `  arakoon node status
  arakoon node collapse arakoon_1 --leave 2`,
	}
	c.AddCommand(a.nodeStatusVerb(), a.nodeHealthVerb(), a.nodeSpareVerb(), a.nodeCheckpointVerb(), a.nodeCollapseVerb(), a.nodeBackupVerb())
	return c
}

// oneNode finds a node by its name.
func (a *app) oneNode(ctx context.Context, name string) (*config.Config, *config.Node, error) {
	cfg, err := a.memberConfig(ctx, name)
	if err != nil {
		return nil, nil, err
	}
	n := cfg.Node(name)
	if n == nil {
		return nil, nil, &usageError{fmt.Sprintf("no node %s in the configuration, which has %v", name, cfg.Names())}
	}
	return cfg, n, nil
}

// withNode runs f with a connection to a node's client port. The time-out is for the node
// to say that it is there; the work that is asked for takes as long as it takes.
func (a *app) withNode(ctx context.Context, name string, f func(r *remote) error) error {
	cfg, n, err := a.oneNode(ctx, name)
	if err != nil {
		return err
	}
	r, err := dialRemote(ctx, cfg, n, a.flags.timeout)
	if exitCode(err) == exitDenied {
		return err
	}
	if err != nil {
		return fmt.Errorf("%w: %w", client.ErrUnavailable, err)
	}
	defer r.close()
	return f(r)
}

func (a *app) nodeHealthVerb() *cobra.Command {
	var level string
	var exclude []string
	c := &cobra.Command{
		Use:   "health NODE",
		Short: "ask a node whether it is ready to serve",
		Long: `Ask a node whether it is ready to serve, as /readyz of its admin port tells, and
print its checks. A node that isn't ready, or isn't there, ends with exit code 5.`,
		Example: `  arakoon node health arakoon_0
  arakoon node health arakoon_0 --level local
  arakoon node health arakoon_0 --exclude lag`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg, n, err := a.oneNode(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), a.flags.timeout)
			defer cancel()
			q := url.Values{"verbose": {""}, "exclude": exclude}
			if level != "" {
				q.Set("level", level)
			}
			return a.printHealth(adminclient.Ask(ctx, cfg, http.MethodGet, n, "/readyz?"+q.Encode()))
		},
	}
	c.Flags().StringVar(&level, "level", "", "local: can it answer from its own state?")
	c.Flags().StringSliceVar(&exclude, "exclude", nil, "leave these checks out")
	return c
}

// printHealth prints what /readyz said.
func (a *app) printHealth(body []byte, err error) error {
	var refused *adminclient.Refusal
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

func (a *app) nodeSpareVerb() *cobra.Command {
	return &cobra.Command{
		Use:   "spare [NODE]",
		Short: "ask whether the cluster can do without a node now",
		Long: `Ask whether the cluster can do without a node now; without NODE, the one of this machine.
It can if all other voters vote and have caught up, and if a quorum and a node that may
become master remain. That is waited for until --timeout; else the exit code is 1.
Nothing is reserved: ask for one node at a time.`,
		Example: `  arakoon node spare && systemctl restart arakoon
  arakoon node spare arakoon_1 --timeout 5m`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.withMembers(cmd.Context(), args, func(ctx context.Context, c *client.Client, cfg *config.Config) error {
				name, err := namedOrOwnNode(cfg, args)
				if err != nil {
					return err
				}
				if err := members.Spare(ctx, c, name, cfg.Master); err != nil {
					return fmt.Errorf("the cluster can't spare %s: %w", name, err)
				}
				return a.printOutcome(nil)
			})
		},
	}
}

// namedOrOwnNode is the node of the arguments, or else the one that "arakoon server" would run here.
func namedOrOwnNode(cfg *config.Config, args []string) (string, error) {
	if len(args) > 0 {
		_, err := chosenNodes(cfg, args)
		return args[0], err
	}
	n, err := configfile.OwnNode(cfg)
	if err != nil {
		return "", &usageError{fmt.Sprintf("which node is this machine's? Name one of %v", cfg.Names())}
	}
	return n.Name, nil
}

func (a *app) nodeCheckpointVerb() *cobra.Command {
	return &cobra.Command{
		Use:   "checkpoint NODE",
		Short: "write what a node has applied to the pages of its store",
		Long: `Write what a node has applied to the pages of its store now, and wait until that is
durable. Nodes do it by themselves; after it a restart has nothing to replay.`,
		Example: "  arakoon node checkpoint arakoon_0",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.withNode(cmd.Context(), args[0], func(r *remote) error {
				return a.printOutcome(r.do(cmd.Context(), wire.OpFlushStore, wire.AppendCommand(nil, wire.OpFlushStore)))
			})
		},
	}
}

func (a *app) nodeCollapseVerb() *cobra.Command {
	var leave int32
	c := &cobra.Command{
		Use:   "collapse NODE",
		Short: "remove the log files that a node no longer needs",
		Long: `Write what a node has applied to its store, then remove all but --leave files of its
log, whatever its retention says; files that it still needs stay. Nodes remove files
by themselves; this verb is for a disk that must have room now. A node that is away
meanwhile catches up by a snapshot instead of the log. Where the disk has room to
spare, a copy of the store is left as head.db; only a witness needs that file.`,
		Example: "  arakoon node collapse arakoon_0 --leave 1",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if leave < 1 {
				return &usageError{fmt.Sprintf("--leave %d: at least the file that is written stays", leave)}
			}
			return a.withNode(cmd.Context(), args[0], func(r *remote) error {
				return a.printOutcome(r.collapse(cmd.Context(), leave, a.progress("step", 1)))
			})
		},
	}
	c.Flags().Int32Var(&leave, "leave", 1, "how many log files stay")
	return c
}

func (a *app) nodeBackupVerb() *cobra.Command {
	return &cobra.Command{
		Use:   "backup NODE FILE",
		Short: "save a copy of a node's store",
		Long: `Save a copy of all that a node has applied in a file, compact and complete. The node
works on, also if it is the master; only witnesses have nothing to copy. The file is a
store, which arakoon store check reads; arakoon load puts its entries into a cluster.

A file that is there already is replaced when the copy is whole. FILE may be a pipe or a
device, and - is standard output.`,
		Example: `  arakoon node backup arakoon_1 /backup/ricky.db
  arakoon store check /backup/ricky.db
  arakoon node backup arakoon_1 - | gzip > ricky.db.gz
  arakoon load --config new.ini /backup/ricky.db`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			tell := a.progress("MiB", 1<<20)
			return a.withNode(cmd.Context(), args[0], func(r *remote) error {
				return a.printOutcome(a.backup(cmd.Context(), r, args[1], true, func(done, total int64) { tell(int(done), int(total)) }))
			})
		},
	}
}

// backup saves a node's backup in the target that path names.
func (a *app) backup(ctx context.Context, r *remote, path string, anyMaster bool, progress func(done, total int64)) error {
	to, err := a.openTarget(ctx, path)
	if err != nil {
		return err
	}
	return to.finish(r.backup(ctx, to, anyMaster, progress))
}

// progress tells how far something is, on a terminal only: done and total are
// divided by unit.
func (a *app) progress(what string, unit int) func(done, total int) {
	if !isTerminal(a.stderr) {
		return func(int, int) {}
	}
	return func(done, total int) {
		end := ""
		if done >= total {
			end = "\n"
		}
		fmt.Fprintf(a.stderr, "\r%s %d of %d%s", what, done/unit, total/unit, end)
	}
}
