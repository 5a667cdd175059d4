package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/adminclient"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/members"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/admin"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// clusterVerbs look at a cluster and act on it.
func (a *app) clusterVerbs() []*cobra.Command {
	return []*cobra.Command{a.whoMasterVerb(), a.statusVerb(), a.dropMasterVerb(), a.pingVerb()}
}

func (a *app) whoMasterVerb() *cobra.Command {
	return &cobra.Command{
		Use:   "who-master",
		Short: "print the name of the master",
		Long: `Print the name of the master. While there is none it waits, at most --timeout; then
the exit code is 5.`,
		Example: `  arakoon who-master
  arakoon who-master --timeout 1s || echo "no master"`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.withClient(cmd.Context(), func(ctx context.Context, c *client.Client, _ *config.Config) error {
				name, err := c.WhoMaster(ctx)
				if err != nil {
					return err
				}
				if a.isJSON() {
					return a.json(object{"master": name})
				}
				_, err = fmt.Fprintln(a.stdout, name)
				return err
			})
		},
	}
}

func (a *app) dropMasterVerb() *cobra.Command {
	return &cobra.Command{
		Use:   "drop-master [NODE]",
		Short: "let another node become master, without a pause",
		Long: `Let the master hand over to another node that is up to date: updates under way are
finished, and the gap is some milliseconds. If nobody takes over within half a lease
period, it steps down all the same and stays away for two. NODE names the node that is
meant to be master; one that isn't does nothing. It ends when the next master serves, or
a lease period after this one left.`,
		Example: `  arakoon drop-master
  arakoon drop-master arakoon_0`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return a.dropMaster(cmd.Context(), args) },
	}
}

func (a *app) pingVerb() *cobra.Command {
	return &cobra.Command{
		Use:   "ping [NODE...]",
		Short: "ask nodes whether they are there, and how long it takes",
		Long:  "Ask the named nodes, or all, whether they are there. If any isn't the exit code is 5.",
		Example: `  arakoon ping
  arakoon ping arakoon_1 --timeout 1s`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.withMembers(cmd.Context(), args, func(ctx context.Context, c *client.Client, cfg *config.Config) error {
				if len(args) == 0 {
					args = cfg.Names()
				}
				return a.printPings(args, pingAll(ctx, c, args))
			})
		},
	}
}

// pong is what became of a ping.
type pong struct {
	version string
	took    time.Duration
	err     error
}

// pingTimeout bounds the question to one node, so that a node that is down
// doesn't hide the others.
const pingTimeout = 3 * time.Second

func pingAll(ctx context.Context, c *client.Client, nodes []string) []pong {
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	pongs := make([]pong, len(nodes))
	var wg sync.WaitGroup
	for i, name := range nodes {
		wg.Go(func() {
			start := time.Now()
			version, err := c.Ping(ctx, name)
			pongs[i] = pong{version, time.Since(start), err}
		})
	}
	wg.Wait()
	return pongs
}

func (a *app) printPings(nodes []string, pongs []pong) error {
	var failed error
	var list []object
	t := a.table("NODE", "TOOK", "VERSION")
	for i, p := range pongs {
		if errors.Is(p.err, client.ErrUnknownNode) {
			return &usageError{fmt.Sprintf("no node %s in the configuration", nodes[i])}
		}
		o := object{"node": nodes[i], "ok": p.err == nil}
		if p.err != nil {
			failed = errors.Join(failed, p.err)
			o["error"] = errorText(p.err)
		} else {
			o["took_seconds"], o["version"] = p.took.Seconds(), p.version
			if err := t.row(nodes[i], p.took.Round(time.Microsecond).String(), p.version); err != nil {
				return err
			}
		}
		list = append(list, o)
	}
	if a.isJSON() {
		return errors.Join(a.jsonList("nodes", list), failed)
	}
	return errors.Join(t.end(), failed)
}

func (a *app) statusVerb() *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "print what every node says about itself",
		Long: `Print role, master, progress and content digest of every node: from its admin
listener if that can be reached, else what the client port tells. The nodes are the
cluster's members; a warning says where the configuration differs.
Two nodes with the same AT must show the same DIGEST; it is left out where it would take
long: more than 100,000 keys, or 64 MiB. Below the table it says how many days the
certificates have left, and to whom the cluster is open. Without a serving master the
exit code is 5.`,
		Example: `  arakoon status
  arakoon status --output json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.withSurvey(cmd.Context(), nil, func(ctx context.Context, c *client.Client, cfg *config.Config, s *members.Survey) error {
				nodes, err := chosenNodes(cfg, nil)
				if err != nil {
					return err
				}
				return a.printStatus(nodeStatuses(ctx, c, cfg, nodes, false), s.Protections())
			})
		},
	}
}

// nodeStatus is what one node says.
type nodeStatus struct {
	page admin.StatusPage
	// fromAdminPort: the page came from the admin listener; else only Name, Role, Master
	// and Applied are known.
	fromAdminPort bool
	err           error
}

// nodeStatuses asks nodes, all at once. Brief answers have no digests.
func nodeStatuses(ctx context.Context, c *client.Client, cfg *config.Config, nodes []*config.Node, brief bool) []nodeStatus {
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	all := make([]nodeStatus, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		wg.Go(func() {
			all[i] = statusOf(ctx, cfg, n, brief)
			if errors.Is(all[i].err, adminclient.ErrOwnMachine) || errors.Is(all[i].err, adminclient.ErrNone) {
				all[i] = askStatus(ctx, c, n.Name)
			}
			all[i].page.Name = n.Name
		})
	}
	wg.Wait()
	return all
}

// statusOf asks the admin port. A node that needs too long to read its state for the
// digest is there all the same.
func statusOf(ctx context.Context, cfg *config.Config, n *config.Node, brief bool) nodeStatus {
	page, err := adminclient.Status(ctx, cfg, n, true)
	if err != nil || brief {
		return nodeStatus{page, err == nil, err}
	}
	if page, err := adminclient.Status(ctx, cfg, n, false); err == nil {
		return nodeStatus{page, true, nil}
	}
	return nodeStatus{page, true, nil}
}

// roleOf maps the state names of Arakoon's CURRENT_STATE, which the protocol fixes, to roles.
var roleOf = map[string]string{
	"Stable_master": core.RoleMaster.String(), "Master_consensus": core.RoleMaster.String(),
	"Wait_for_promises": core.RoleCandidate.String(), "Slave_steady_state": core.RoleFollower.String(),
	"Slave_discovered_other_master": core.RoleFollower.String(),
}

// askStatus asks the client port.
func askStatus(ctx context.Context, c *client.Client, name string) nodeStatus {
	var s nodeStatus
	role, err := c.CurrentState(ctx, name)
	if err != nil {
		s.err = err
		return s
	}
	s.page.Role = roleOf[role]
	master, err := c.AskMaster(ctx, name)
	s.page.Master = master
	s.page.Serving = master == name
	s.err = err
	if at, err := c.GetTxID(ctx, name); err == nil {
		s.page.Applied = uint64(at)
	}
	return s
}

func (a *app) printStatus(all []nodeStatus, protections []members.Protection) error {
	err := error(&silentError{fmt.Errorf("no node serves as master: %w", client.ErrNoMaster)})
	if !slices.ContainsFunc(all, func(s nodeStatus) bool { return exitCode(s.err) != exitDenied }) {
		err = &silentError{all[0].err} // nothing is known of a master
	}
	var list []object
	t := a.table("NODE", "ROLE", "MASTER", "COMMIT", "APPLIED", "AT", "KEYS", "DIGEST", "VERSION", "NOTE")
	for _, s := range all {
		p := s.page
		if p.Serving {
			err = nil
		}
		if s.err != nil {
			list = append(list, object{"name": p.Name, "error": errorText(s.err)})
			if err := t.row(p.Name, "-", "-", "-", "-", "-", "-", "-", "-", errorText(s.err)); err != nil {
				return err
			}
			continue
		}
		list = append(list, statusObject(&s))
		if err := t.row(statusCells(&s)...); err != nil {
			return err
		}
	}
	if len(nodesByCluster(all)) > 1 && err == nil {
		err = errors.New("these nodes are of several clusters: stop the one that has founded its own, and start it with empty directories and the present file")
	}
	if a.isJSON() {
		return errors.Join(a.jsonList("nodes", list), err)
	}
	return errors.Join(t.end(), a.printProtection(protections), a.printIncarnation(all), err)
}

// printProtection prints how the nodes are protected; in plain output to standard error, past the rows.
func (a *app) printProtection(all []members.Protection) error {
	w, lines := a.stdout, protectionLines(all)
	if a.flags.output != outputTable {
		w = a.stderr
	}
	if len(lines) == 0 {
		return nil
	}
	_, err := fmt.Fprintf(w, "\n%s\n", strings.Join(lines, "\n"))
	return err
}

// nodesByCluster names the nodes of each cluster incarnation.
func nodesByCluster(all []nodeStatus) map[string][]string {
	nodes := map[string][]string{}
	for _, s := range all {
		if p := &s.page; s.fromAdminPort && p.Cluster != "" && p.Cluster != (core.Incarnation{}).String() {
			nodes[p.Cluster] = append(nodes[p.Cluster], p.Name)
		}
	}
	return nodes
}

// printIncarnation prints which cluster it is, as the line for its configuration; or that
// the nodes are of several.
func (a *app) printIncarnation(all []nodeStatus) error {
	nodes := nodesByCluster(all)
	format := "\ncluster_incarnation = %s\n"
	if len(nodes) > 1 {
		format = "\nnot one cluster: cluster_incarnation %s has only %s\n"
	}
	for _, incarnation := range slices.Sorted(maps.Keys(nodes)) {
		args := []any{incarnation, strings.Join(nodes[incarnation], ", ")}
		if _, err := fmt.Fprintf(a.stdout, format, args[:min(len(nodes), 2)]...); err != nil {
			return err
		}
	}
	return nil
}

func statusObject(s *nodeStatus) object {
	p := &s.page
	if s.fromAdminPort {
		return object{"name": p.Name, "status": p}
	}
	return object{"name": p.Name, "role": p.Role, "master": p.Master, "serving": p.Serving, "applied": p.Applied}
}

func statusCells(s *nodeStatus) []string {
	p := &s.page
	master := p.Master
	if master == "" {
		master = "-"
	}
	if !s.fromAdminPort {
		return []string{p.Name, p.Role, master, "-", strconv.FormatUint(p.Applied, 10), "-", "-", "-", "-", ""}
	}
	at, keys := "-", "-"
	if p.Chain != "" { // else it did not show its state
		at, keys = strconv.FormatUint(p.Instance, 10), strconv.FormatUint(p.KeyCount, 10)
	}
	return []string{p.Name, p.Role, master, strconv.FormatUint(p.Commit, 10), strconv.FormatUint(p.Applied, 10),
		at, keys, shortDigest(p.ContentDigest), versions(p), notes(p)}
}

// versions tells what the cluster speaks, as a node knows it, and what the node could.
func versions(p *admin.StatusPage) string {
	switch p.Speaks {
	case 0: // a build that doesn't say
		return "-"
	case p.Version:
		return strconv.Itoa(int(p.Version))
	default:
		return fmt.Sprintf("%d (speaks %d)", p.Version, p.Speaks)
	}
}

// shortDigest is enough of a digest to compare by eye.
func shortDigest(d string) string {
	if d == "" {
		return "-"
	}
	if len(d) > 16 {
		return d[:16]
	}
	return d
}
