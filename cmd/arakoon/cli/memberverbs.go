package cli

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

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/members"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// memberVerb is the parent of what shows and changes the members.
func (a *app) memberVerb() *cobra.Command {
	c := &cobra.Command{
		Use:   "member VERB",
		Short: "list, add, remove and replace the nodes of the cluster",
		Long: `List, add, remove and replace the nodes of the cluster, one at a time and while it serves.
A new disk or another address needs none of this.`,
		Example: `  arakoon member ls
  arakoon member add arakoon_3 arakoon_4
  arakoon member replace arakoon_2 arakoon_5`,
	}
	c.AddCommand(a.memberLsVerb(), a.memberAddVerb(), a.memberRemoveVerb(), a.memberReplaceVerb(), a.memberPromoteVerb())
	return c
}

func (a *app) memberLsVerb() *cobra.Command {
	return &cobra.Command{
		Use:   "ls",
		Short: "print the members, or a configuration file that has them",
		Long: `Print the members as the master knows them, or else the node that knows most. One running
node of the configuration is enough. With --output ini it prints a file for nodes and clients:
the members, their addresses and cluster_incarnation from the cluster, all else but comments
from --config, also its learners that are no members.`,
		Example: `  arakoon member ls
  arakoon member ls -o json
  arakoon member ls -o ini > new.ini`,
		Args:        cobra.NoArgs,
		Annotations: map[string]string{"output": outputINI},
		RunE: func(cmd *cobra.Command, _ []string) error {
			file, s, err := a.survey(cmd.Context())
			if err != nil {
				return err
			}
			ms, err := s.Best()
			if err != nil {
				return err
			}
			if a.flags.output == outputINI {
				text, err := members.File(file, ms)
				_, werr := fmt.Fprint(a.stdout, text)
				return errors.Join(err, werr)
			}
			defer a.advise(s.Warnings())
			return a.printMembers(ms)
		},
	}
}

func (a *app) printMembers(ms *client.Membership) error {
	if a.isJSON() {
		return a.json(object{"source": ms.Source, "master": ms.Master, "cluster_incarnation": ms.Cluster, "at": ms.Instance, "epoch": ms.Epoch,
			"voters": ms.Voters, "needed": ms.Needed, "changing": ms.Changing, "members": ms.Members})
	}
	t := a.table("NODE", "VOTES", "MEMBER", "DISK", "ADDRESS", "DATACENTRE", "NOTE")
	for i := range ms.Members {
		if err := t.row(memberCells(&ms.Members[i])...); err != nil {
			return err
		}
	}
	if err := t.end(); err != nil || a.flags.output != outputTable {
		return err
	}
	count := members.Count(ms)
	if ms.Master != ms.Source {
		count += ", as far as " + ms.Source + " knows, which is not the master"
	}
	_, err := fmt.Fprintln(a.stdout, count)
	return err
}

func memberCells(m *client.Member) []string {
	id := "-"
	if m.Voter {
		id = strconv.FormatUint(m.ID, 10)
	}
	return []string{m.Name, yesNo(m.Votes), id, cmp.Or(m.Disk, "-"), cmp.Or(strings.Join(m.Addresses(), ","), "-"), cmp.Or(m.Datacentre, "-"), m.Note}
}

// howOrdersEnd is the same for all changes of members.
const howOrdersEnd = `

The order goes to the admin port of the master. The command waits until it is done, however
long that takes unless --timeout is given. If it ends before, with exit code 6, the cluster
goes on by itself. A refusal ends with 1, no master with 5.`

func (a *app) memberAddVerb() *cobra.Command {
	var learner bool
	c := &cobra.Command{
		Use:   "add NODE...",
		Short: "add nodes: each votes as soon as it has the data",
		Long: `Add nodes, one after the other. Each is described by its section in --config, and runs
already, from a file with cluster_incarnation. It is a learner until it has the data and its
digest agrees; then it votes. Clients other than the Go client need the new file first.` + howOrdersEnd,
		Example: `  arakoon member add arakoon_3 arakoon_4
  arakoon member add --learner arakoon_5`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if learner {
				return a.changeMembers(cmd, core.MemberRequest{Op: core.MemberOpAddLearner}, args)
			}
			return a.changeMembers(cmd, core.MemberRequest{Op: core.MemberOpAdd}, args)
		},
	}
	c.Flags().BoolVar(&learner, "learner", false, "they stay learners until they are promoted")
	return c
}

func (a *app) memberRemoveVerb() *cobra.Command {
	return &cobra.Command{
		Use:   "remove NODE",
		Short: "remove a voter or a learner",
		Long: `Remove a voter or a learner, running or not; for a node that is still joining, that takes
the add or replace back. When the command has ended well, the machine may be switched off.` + howOrdersEnd,
		Example: "  arakoon member remove arakoon_4",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.changeMembers(cmd, core.MemberRequest{Op: core.MemberOpRemove}, args)
		},
	}
}

func (a *app) memberReplaceVerb() *cobra.Command {
	return &cobra.Command{
		Use:   "replace OLD NEW",
		Short: "let a new node take the place of a voter",
		Long: `Add NEW as member add does, and remove OLD at the instance from which NEW votes: three
voters stay three. When the command has ended well, the machine of OLD may be switched off.` + howOrdersEnd,
		Example: "  arakoon member replace arakoon_2 arakoon_5",
		Args:    cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if args[0] == args[1] {
				return &usageError{"a new machine under the old name needs no command: stop the old one, and start the new one with empty directories"}
			}
			return a.changeMembers(cmd, core.MemberRequest{Op: core.MemberOpReplace, Old: args[0]}, args[1:])
		},
	}
}

func (a *app) memberPromoteVerb() *cobra.Command {
	return &cobra.Command{
		Use:   "promote NODE",
		Short: "give a learner a vote",
		Long: `Give a learner a vote, as soon as it has the data; or a voter that runs on a disk which was
replaced earlier, and so doesn't get its vote back by itself.` + howOrdersEnd,
		Example: "  arakoon member promote arakoon_5",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.changeMembers(cmd, core.MemberRequest{Op: core.MemberOpPromote}, args)
		},
	}
}

// changeMembers gives an order for each of the named nodes in turn.
func (a *app) changeMembers(cmd *cobra.Command, o core.MemberRequest, names []string) error {
	file, newcomers, err := a.orderConfig(o.Op, names)
	if err != nil {
		return err
	}
	ctx := cmd.Context()
	if cmd.Flags().Changed("timeout") {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, a.flags.timeout)
		defer cancel()
	}
	c := &members.Changer{File: file, MasterTimeout: a.flags.timeout, Progress: a.progressLines()}
	if err := c.Prepare(ctx, newcomers); err != nil {
		return err
	}
	for i, name := range names {
		o.Node = (core.Member{Name: name})
		if newcomers != nil {
			n := newcomers[i]
			o.Node.Datacentre, o.Node.Witness, o.Node.Address = n.Datacentre, n.Witness, n.Address().String()
		}
		if err := a.changeMember(ctx, c, o); err != nil {
			return withOtherOrders(err, names[:i], names[i+1:])
		}
	}
	a.advise(c.Warnings(cmd.Context()))
	if a.isJSON() {
		return a.printMembers(c.Members())
	}
	return nil
}

func (a *app) changeMember(ctx context.Context, c *members.Changer, o core.MemberRequest) error {
	was := c.Members()
	if err := c.Do(ctx, o); err != nil || a.isJSON() {
		return err
	}
	_, err := fmt.Fprintln(a.stdout, strings.Join(members.Outcome(&o, was, c.Members()), "\n"))
	return err
}

// withOtherOrders adds to the error of one of several orders what became of the others.
func withOtherOrders(err error, done, untouched []string) error {
	if len(done) > 0 {
		err = fmt.Errorf("%w\n  done, and to be left out next time: %s", err, strings.Join(done, " "))
	}
	if len(untouched) > 0 {
		err = fmt.Errorf("%w\n  not begun: %s", err, strings.Join(untouched, " "))
	}
	return err
}

// orderConfig returns the configuration, and the sections of the nodes that an order brings in.
func (a *app) orderConfig(verb core.MemberOp, names []string) (file *config.Config, newcomers []*config.Node, err error) {
	if file, err = a.clientConfig(); err != nil || verb == core.MemberOpRemove || verb == core.MemberOpPromote {
		return file, nil, err
	}
	if file.File == "" {
		return nil, nil, &usageError{"a new node is described by its section: give --config FILE instead of --endpoints"}
	}
	if file, _, err = config.Load(file.File); err != nil {
		return nil, nil, err
	}
	for _, name := range names {
		n := file.Node(name)
		if n == nil {
			return nil, nil, &usageError{fmt.Sprintf("%s has no node %s: write its section, and add its name to cluster in [global]", file.File, name)}
		}
		if slices.Contains(newcomers, n) {
			return nil, nil, &usageError{name + " is named twice: leave one out"}
		}
		newcomers = append(newcomers, n)
	}
	return file, newcomers, nil
}

// progressLines returns a function that prints what has changed, at most a line a second.
func (a *app) progressLines() func(string) {
	said := ""
	at := time.Now()
	return func(line string) {
		if line != said && time.Since(at) >= time.Second {
			said = line
			at = time.Now()
			fmt.Fprintln(a.stderr, "waiting: "+line)
		}
	}
}
