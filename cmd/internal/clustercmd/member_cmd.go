package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/configfile"
	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/members"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// MemberCommand returns the command "arakoon member".
func MemberCommand(a *term.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "member COMMAND",
		Short: "Add, remove and replace cluster members",
		Long: `Add, remove and replace cluster members. Changes are made one at a time while
the cluster keeps serving. "arakoon status" lists the members.

` + sameNameAdvice("NODE"),
		Example: `  arakoon member add arakoon_3 arakoon_4
  arakoon member replace arakoon_2 arakoon_5`,
	}
	c.AddCommand(memberListCommand(a), memberAddCommand(a), memberRemoveCommand(a), memberReplaceCommand(a),
		memberPromoteCommand(a))
	return c
}

// sameNameAdvice returns the procedures that give a node a new disk or machine.
func sameNameAdvice(node string) string {
	return fmt.Sprintf(`A node that keeps its name needs no membership change.
  After a lost disk, run on its machine: arakoon install %s.bundle --update --start
  To replace its machine, begin with: arakoon config node %[1]s=HOST`, node)
}

func memberListCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use:         "list",
		Short:       `Replaced by "arakoon status"`,
		Hidden:      true,
		Args:        cobra.NoArgs,
		Annotations: map[string]string{"output": term.OutputINI},
		RunE:        func(cmd *cobra.Command, _ []string) error { return listMembers(cmd.Context(), a) },
	}
}

// listMembers prints the members according to the master, or else to the most up-to-date node.
func listMembers(ctx context.Context, a *term.App) error {
	file, s, err := connect.Survey(ctx, a)
	if err != nil {
		return err
	}
	ms, err := s.Best()
	if err != nil {
		return err
	}
	if a.Flags.Output == term.OutputINI {
		text, err := members.File(file, ms)
		_, werr := fmt.Fprint(a.Stdout, text)
		return errors.Join(err, werr)
	}
	defer a.PrintWarnings(s.Warnings())
	return printMembers(a, ms)
}

func printMembers(a *term.App, ms *clusterinfo.Membership) error {
	if a.IsJSON() {
		return a.PrintJSON(term.Object{"source": ms.Source, "master": ms.Master, "cluster_incarnation": ms.Cluster,
			"at": ms.Instance, "epoch": ms.Epoch,
			"voters": ms.Voters, "needed": ms.Needed, "changing": ms.Changing,
			"members": slices.Concat(ms.Members, ms.Reservations)})
	}
	t := a.NewTable("NODE", "VOTES", "MEMBER", "DISK", "ADDRESS", "DATACENTRE", "NOTE")
	for _, m := range slices.Concat(ms.Members, ms.Reservations) {
		t.Row(memberCells(&m)...)
	}
	if err := t.End(); err != nil || a.Flags.Output != term.OutputTable {
		return err
	}
	count := members.Count(ms)
	if ms.Master != ms.Source {
		count += ", according to " + ms.Source + ", which is not the master"
	}
	_, err := fmt.Fprintln(a.Stdout, count)
	return err
}

func memberCells(m *clusterinfo.Member) []string {
	id := "-"
	if m.Voter {
		id = strconv.FormatUint(m.ID, 10)
	}
	return []string{m.Name, term.YesNo(m.Votes), id, cmp.Or(m.Disk, "-"), cmp.Or(strings.Join(m.Addresses(), ","), "-"),
		cmp.Or(m.Datacentre, "-"), m.Note}
}

// membershipChangeHelp is appended to the help text of every command that changes the membership.
const membershipChangeHelp = `

The request is sent to the master's admin port. The command waits until the change
is complete, without a time limit unless --timeout is given. If the command stops
waiting earlier, it exits with status 6 and the cluster continues the change. Exit
code 1 means that the request was rejected, and 5 that there is no master.`

func memberAddCommand(a *term.App) *cobra.Command {
	var learner bool
	c := &cobra.Command{
		Use:   "add NODE...",
		Short: "Add nodes to the cluster",
		Long: `Add nodes one at a time. Each node must have a section in --config, and must already
be running, from a bundle or with cluster_incarnation in its file. A node joins as
a learner, and becomes a voter once it has caught up and its digest matches. The Go
client discovers new nodes automatically. Give OCaml Arakoon clients the new
configuration file before you add a node.` + membershipChangeHelp,
		Example: `  arakoon member add arakoon_3 arakoon_4
  arakoon member add --learner arakoon_5`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if learner {
				return changeMembers(a, cmd, core.MemberRequest{Op: core.MemberOpAddLearner}, args)
			}
			return changeMembers(a, cmd, core.MemberRequest{Op: core.MemberOpAdd}, args)
		},
	}
	c.Flags().BoolVar(&learner, "learner", false, "keep the nodes as learners until they are promoted")
	return c
}

func memberRemoveCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use:   "remove NODE",
		Short: "Remove a voter or a learner",
		Long: `Remove a voter or a learner, whether or not it is running. Removing a node that is
still joining cancels the add or replace. After the command succeeds, the machine
can be shut down. For a node that "etcdctl member add" has added and that has not
started, NODE is the ID that "arakoon status" shows.` + membershipChangeHelp,
		Example: "  arakoon member remove arakoon_4",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return changeMembers(a, cmd, core.MemberRequest{Op: core.MemberOpRemove}, args)
		},
	}
}

func memberReplaceCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use:   "replace OLD NEW",
		Short: "Replace a voter with a new node",
		Long: `Replace the voter OLD with the node NEW, which joins as with "arakoon member add".
OLD stops voting at the same log index at which NEW starts, so the number of voters
does not change. After the command succeeds, the machine of OLD can be shut down.

` + sameNameAdvice("OLD") + membershipChangeHelp,
		Example: "  arakoon member replace arakoon_2 arakoon_5",
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if args[0] == args[1] {
				return term.UsageErrorf("OLD and NEW are the same node. %s", sameNameAdvice(args[0]))
			}
			return changeMembers(a, cmd, core.MemberRequest{Op: core.MemberOpReplace, Old: args[0]}, args[1:])
		},
	}
}

func memberPromoteCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use:   "promote NODE",
		Short: "Promote a learner to a voter",
		Long: `Promote a learner to a voter as soon as it has caught up. Also use this command if a
voter's disk was replaced and the node has since been started on its old disk again.
Such a node does not regain its vote automatically.` + membershipChangeHelp,
		Example: "  arakoon member promote arakoon_5",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return changeMembers(a, cmd, core.MemberRequest{Op: core.MemberOpPromote}, args)
		},
	}
}

// changeMembers submits the membership request o for each named node in turn, waiting for each
// change to complete.
func changeMembers(a *term.App, cmd *cobra.Command, o core.MemberRequest, names []string) error {
	file, newcomers, err := membershipConfig(a, o.Op, names, cmd.Flags().Changed("config"))
	if err != nil {
		return err
	}
	ctx := cmd.Context()
	if cmd.Flags().Changed("timeout") {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, a.Flags.Timeout)
		defer cancel()
	}
	c := &members.Changer{File: file, MasterTimeout: a.Flags.Timeout, Progress: progressLines(a)}
	if err := c.Prepare(ctx, newcomers); err != nil {
		return err
	}
	for i, name := range names {
		o.Node = core.Member{Name: name}
		if newcomers != nil {
			o.Node = memberOf(newcomers[i])
		}
		if err := changeMember(ctx, a, c, o); err != nil {
			return withBatchProgress(err, names[:i], names[i+1:])
		}
	}
	a.PrintWarnings(c.Warnings(cmd.Context()))
	if a.IsJSON() {
		return printMembers(a, c.Members())
	}
	return nil
}

func memberOf(n *config.Node) core.Member {
	return core.Member{Name: n.Name, Datacentre: n.Datacentre, Witness: n.Witness, Address: n.Address().String()}
}

func changeMember(ctx context.Context, a *term.App, c *members.Changer, o core.MemberRequest) error {
	was := c.Members()
	if err := c.Do(ctx, o); err != nil || a.IsJSON() {
		return err
	}
	_, err := fmt.Fprintln(a.Stdout, strings.Join(members.Outcome(&o, was, c.Members()), "\n"))
	return err
}

// withBatchProgress annotates the error of a command that changes several members. It lists the
// nodes that were already changed and the nodes that were not yet attempted.
func withBatchProgress(err error, done, untouched []string) error {
	if len(done) > 0 {
		err = fmt.Errorf("%w\n  nodes already changed (omit them when retrying): %s", err, strings.Join(done, " "))
	}
	if len(untouched) > 0 {
		err = fmt.Errorf("%w\n  nodes not yet changed: %s", err, strings.Join(untouched, " "))
	}
	return err
}

// membershipConfig returns the configuration for a membership change. If op adds nodes, it also
// returns their sections of the configuration file.
//
// If configGiven is true, --config may accompany --endpoints. The certificates of members with etcd's flags need
// both, because they are valid for the hosts of the endpoints and not for the names in the file.
func membershipConfig(
	a *term.App, op core.MemberOp, names []string, configGiven bool,
) (file *config.Config, newcomers []*config.Node, err error) {
	if file, err = connect.ClientConfig(a); err != nil || op == core.MemberOpRemove || op == core.MemberOpPromote {
		return file, nil, err
	}
	given := *file
	if configGiven {
		given.File = a.Flags.Config
	}
	if given.File == "" {
		return nil, nil, remedy.Wrap(term.UsageErrorf("a new node must have a section in the configuration file"),
			remedy.Either(remedy.Do("pass --config FILE instead of --endpoints"), remedy.Do("run %s", advice.AddMember("NAME"))))
	}
	if file, err = connect.WithNodeOptions(&given); err != nil {
		return nil, nil, err
	}
	if file.ClusterID != given.ClusterID || !configfile.ShareNode(file, &given) {
		return nil, nil, term.UsageErrorf("%s has no node of --endpoints: pass the file of that cluster", file.File)
	}
	for _, name := range names {
		n := file.Node(name)
		if n == nil {
			return nil, nil, term.UsageErrorf("%s has no node named %s. Next: run arakoon config node NAME=HOST, and "+
				"follow its steps. A new NAME adds a node, and an existing NAME replaces that node's machine", file.File, name)
		}
		if slices.Contains(newcomers, n) {
			return nil, nil, term.UsageErrorf("%s is listed twice: remove the duplicate", name)
		}
		newcomers = append(newcomers, n)
	}
	return file, newcomers, nil
}

// progressLines returns a function that prints a progress line if it differs from the previous
// line, at most once per second.
func progressLines(a *term.App) func(string) {
	last := ""
	at := time.Now()
	return func(line string) {
		if line != last && time.Since(at) >= time.Second {
			last = line
			at = time.Now()
			fmt.Fprintln(a.Stderr, "waiting: "+line)
		}
	}
}
