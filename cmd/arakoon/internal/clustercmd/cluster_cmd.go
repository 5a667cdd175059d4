package clustercmd

import (
	"cmp"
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
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/members"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/term"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/admin"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// WhoMasterCommand returns the command "arakoon who-master".
func WhoMasterCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use:   "who-master",
		Short: "Print the name of the master",
		Long: `Print the name of the master (the leader). If there is no master, wait up to
--timeout for an election to finish, and then exit with status 5.`,
		Example: `  arakoon who-master
  arakoon who-master --timeout 1s || echo "no master"`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return connect.WithClient(cmd.Context(), a, func(ctx context.Context, c *client.Client, _ *config.Config) error {
				name, err := c.Admin().WhoMaster(ctx)
				if err != nil {
					return err
				}
				if a.IsJSON() {
					return a.PrintJSON(term.Object{"master": name})
				}
				_, err = fmt.Fprintln(a.Stdout, name)
				return err
			})
		},
	}
}

// DropMasterCommand returns the command "arakoon drop-master".
func DropMasterCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use:   "drop-master [NODE]",
		Short: "Transfer leadership to another node",
		Long: `Make the master transfer leadership to another up-to-date node. Updates in flight
complete first, and the cluster is unavailable for only a few milliseconds. If no
node takes over in time, the master steps down anyway and does not campaign for two
lease periods. The time limit is a quarter of disk_timeout or half a lease period,
whichever is longer.

If NODE is given, the request goes to that node and has no effect unless it is the
master. The command returns when the next master is serving, or one disk_timeout
after the old master stepped down.`,
		Example: `  arakoon drop-master
  arakoon drop-master arakoon_0`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return dropMaster(cmd.Context(), a, args) },
	}
}

// PingCommand returns the command "arakoon ping".
func PingCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use:   "ping [NODE...]",
		Short: "Check that nodes respond and measure their latency",
		Long: `Ping the named nodes, or all nodes, and print each node's response time and version.
Exit with status 5 if any node does not respond.`,
		Example: `  arakoon ping
  arakoon ping arakoon_1 --timeout 1s`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return connect.WithMembers(cmd.Context(), a, args, func(ctx context.Context, c *client.Client, cfg *config.Config) error {
				if len(args) == 0 {
					args = cfg.Names()
				}
				return printPings(a, args, pingAll(ctx, c, args))
			})
		},
	}
}

// pingResult is the result of pinging one node.
type pingResult struct {
	version string
	took    time.Duration
	err     error
}

func pingAll(ctx context.Context, c *client.Client, nodes []string) []pingResult {
	ctx, cancel := context.WithTimeout(ctx, connect.PingTimeout)
	defer cancel()
	pongs := make([]pingResult, len(nodes))
	var wg sync.WaitGroup
	for i, name := range nodes {
		wg.Go(func() {
			start := time.Now()
			version, err := c.Admin().Ping(ctx, name)
			pongs[i] = pingResult{version, time.Since(start), err}
		})
	}
	wg.Wait()
	return pongs
}

func printPings(a *term.App, nodes []string, pongs []pingResult) error {
	var failed error
	var list []term.Object
	t := a.NewTable("NODE", "TOOK", "VERSION")
	for i, p := range pongs {
		if errors.Is(p.err, client.ErrUnknownNode) {
			return term.UsageErrorf("no node %s in the configuration", nodes[i])
		}
		o := term.Object{"node": nodes[i], "ok": p.err == nil}
		if p.err != nil {
			failed = errors.Join(failed, p.err)
			o["error"] = term.ErrorText(p.err)
		} else {
			o["took_seconds"] = p.took.Seconds()
			o["version"] = p.version
			t.Row(nodes[i], p.took.Round(time.Microsecond).String(), p.version)
		}
		list = append(list, o)
	}
	return errors.Join(a.EndList(t, "nodes", list), failed)
}

// StatusCommand returns the command "arakoon status".
func StatusCommand(a *term.App) *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Show the status of every node",
		Long: `Show the role, master, log progress and content digest of every cluster member. The
command queries each node's admin port. If that port is not reachable, it uses the
client port, which provides less detail. A warning is printed if the configuration
file differs from the actual membership.

The DIGEST column is a checksum of a node's data, and AT is the instance (log index)
at which it was computed. Nodes with the same AT must have the same DIGEST. The
digest is omitted above 100,000 keys or 64 MiB, because computing it would be slow.
The lines after the table show the restorable time range and the last verification of
continuous backup, when the certificates expire, who can access the cluster, and the
lease period. Exit with status 5 if no master is serving.`,
		Example: `  arakoon status
  arakoon status --output json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return connect.WithSurvey(cmd.Context(), a, nil,
				func(ctx context.Context, c *client.Client, cfg *config.Config, s *members.Survey) error {
					nodes, err := connect.SelectNodes(cfg, nil)
					if err != nil {
						return err
					}
					return printStatus(a, nodeStatuses(ctx, c, cfg, nodes, false), s)
				})
		},
	}
}

// nodeStatus is the status reported by one node, or the error from querying it.
type nodeStatus struct {
	page admin.StatusPage
	// fromAdminPort is true if the status page was fetched from the admin port. Otherwise the
	// status came from the client port, which provides only the fields Name, Role, Master, Serving
	// and Applied.
	fromAdminPort bool
	err           error
}

// nodeStatuses queries the status of all given nodes concurrently. If brief is set, the results
// contain no digests.
func nodeStatuses(ctx context.Context, c *client.Client, cfg *config.Config, nodes []*config.Node, brief bool) []nodeStatus {
	ctx, cancel := context.WithTimeout(ctx, connect.PingTimeout)
	defer cancel()
	all := make([]nodeStatus, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		wg.Go(func() {
			all[i] = adminPortStatus(ctx, cfg, n, brief)
			if errors.Is(all[i].err, adminclient.ErrLoopbackOnly) || errors.Is(all[i].err, adminclient.ErrNoAdminPort) {
				all[i] = clientPortStatus(ctx, c, n.Name)
			}
			all[i].page.Name = n.Name
		})
	}
	wg.Wait()
	return all
}

// adminPortStatus fetches the status of n from its admin port. It requests the brief status first,
// so that a node that is too slow to compute its digest is still reported as up.
func adminPortStatus(ctx context.Context, cfg *config.Config, n *config.Node, brief bool) nodeStatus {
	page, err := adminclient.Status(ctx, cfg, n, true)
	if err != nil || brief {
		return nodeStatus{page, err == nil, err}
	}
	if page, err := adminclient.Status(ctx, cfg, n, false); err == nil {
		return nodeStatus{page, true, nil}
	}
	return nodeStatus{page, true, nil}
}

// roleOf maps the state names in a CURRENT_STATE response, which the Arakoon protocol defines, to
// role names.
var roleOf = map[string]string{
	"Stable_master": core.RoleMaster.String(), "Master_consensus": core.RoleMaster.String(),
	"Wait_for_promises": core.RoleCandidate.String(), "Slave_steady_state": core.RoleFollower.String(),
	"Slave_discovered_other_master": core.RoleFollower.String(),
}

// clientPortStatus fetches the part of a node's status that is available on the client port.
func clientPortStatus(ctx context.Context, c *client.Client, name string) nodeStatus {
	var s nodeStatus
	role, err := c.Admin().CurrentState(ctx, name)
	if err != nil {
		s.err = err
		return s
	}
	s.page.Role = roleOf[role]
	master, err := c.Admin().AskMaster(ctx, name)
	s.page.Master = master
	s.page.Serving = master == name
	s.err = err
	if at, err := c.GetTxID(ctx, name); err == nil {
		s.page.Applied = uint64(at)
	}
	return s
}

func printStatus(a *term.App, all []nodeStatus, survey *members.Survey) error {
	err := error(term.Silent(fmt.Errorf("no node is serving as master: %w", client.ErrNoMaster)))
	if !slices.ContainsFunc(all, func(s nodeStatus) bool { return term.ExitCode(s.err) != term.ExitDenied }) {
		// Every node denied access, so report that error instead of claiming that there is no
		// master.
		err = term.Silent(all[0].err)
	}
	var list []term.Object
	t := a.NewTable("NODE", "ROLE", "MASTER", "COMMIT", "APPLIED", "AT", "KEYS", "DIGEST", "VERSION", "NOTE")
	for i := range all {
		s := &all[i]
		p := s.page
		if p.Serving {
			err = nil
		}
		if s.err != nil {
			list = append(list, term.Object{"name": p.Name, "error": term.ErrorText(s.err)})
			t.Row(p.Name, "-", "-", "-", "-", "-", "-", "-", "-", term.ErrorText(s.err))
			continue
		}
		if !s.fromAdminPort {
			s.setHealth(survey.Health(p.Name))
			s.page.Witness = survey.IsWitness(p.Name)
		}
		list = append(list, statusObject(s))
		t.Row(statusCells(s)...)
	}
	if err == nil {
		err = checkOneCluster(all)
	}
	if a.IsJSON() {
		return errors.Join(a.PrintJSONList("nodes", list), err)
	}
	settings := slices.Concat(securityLines(survey.Protections()), leasePeriodLines(survey.LeasePeriods()),
		readRuleLines(all), ancestryLines(all), statusPageLines(all))
	return errors.Join(t.End(), printSettings(a, incidentLines(all)), printSettings(a, loadLines(all)),
		printSettings(a, backupLines(all)), printSettings(a, settings), printIncarnation(a, all), err)
}

// statusPageLines mentions "arakoon ui" if that command can reach a node from this machine.
func statusPageLines(all []nodeStatus) []string {
	if !slices.ContainsFunc(all, func(s nodeStatus) bool { return s.fromAdminPort }) {
		return nil
	}
	return []string{"status page: run arakoon ui"}
}

// readRuleLines describes how the master makes reads linearizable. It returns no lines if the master's admin
// port has not responded.
func readRuleLines(all []nodeStatus) []string {
	k := slices.IndexFunc(all, func(s nodeStatus) bool { return s.fromAdminPort && s.page.Serving })
	switch {
	case k < 0:
		return nil
	case all[k].page.ConfirmsReads:
		return append([]string{"reads: confirmed by a quorum"}, leaseReaderLines(all)...)
	default:
		return []string{"reads: under the master's lease (lease_reads is set, or the upgrade from 0.2.0 is incomplete)"}
	}
}

// leaseReaderLines names the nodes whose election would switch the cluster to lease reads.
func leaseReaderLines(all []nodeStatus) []string {
	var names []string
	for _, s := range all {
		if s.fromAdminPort && s.page.Voter && !s.page.Witness && !s.page.ConfirmsReads {
			names = append(names, s.page.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("as master, %s would serve reads without a quorum. Next: unless an upgrade is in "+
		"progress, give lease_reads the same value on all nodes, and restart those that you change",
		strings.Join(names, ", "))}
}

// leasePeriodLines describes the lease periods of the nodes, given their names grouped by period. It
// returns no lines if no node has reported a period.
func leasePeriodLines(nodes map[time.Duration][]string) []string {
	periods := slices.Sorted(maps.Keys(nodes))
	if len(periods) == 0 {
		return nil
	}
	if len(nodes) == 1 {
		return []string{fmt.Sprintf("lease period: %v", periods[0])}
	}
	var groups []string
	for _, period := range periods {
		groups = append(groups, fmt.Sprintf("%v on %s", period, strings.Join(nodes[period], ", ")))
	}
	return []string{"lease period: " + strings.Join(groups, "; ") + " (the master's period applies)"}
}

// printSettings prints the lines that follow the status table. In plain output it writes to standard
// error, so that standard output contains only the rows.
func printSettings(a *term.App, lines []string) error {
	w := a.Stdout
	if a.Flags.Output != term.OutputTable {
		w = a.Stderr
	}
	if len(lines) == 0 {
		return nil
	}
	_, err := fmt.Fprintf(w, "\n%s\n", strings.Join(lines, "\n"))
	return err
}

// nodesByCluster groups the node names by cluster incarnation. The second result contains the nodes
// whose cluster is known to have been replaced by a recovered one, and the first all others.
func nodesByCluster(all []nodeStatus) (current, former map[string][]string) {
	current = map[string][]string{}
	former = map[string][]string{}
	for _, s := range all {
		p := &s.page
		replaces := func(o nodeStatus) bool {
			return slices.Contains(o.page.Ancestors, p.Cluster) || o.page.Fenced && o.page.Cluster == p.Cluster
		}
		switch {
		case !s.fromAdminPort || p.Cluster == "" || p.Cluster == (core.Incarnation{}).String():
		case slices.ContainsFunc(all, replaces):
			former[p.Cluster] = append(former[p.Cluster], p.Name)
		default:
			current[p.Cluster] = append(current[p.Cluster], p.Name)
		}
	}
	return current, former
}

// checkOneCluster returns an error if the nodes that may accept updates belong to more than one
// cluster.
func checkOneCluster(all []nodeStatus) error {
	current, former := nodesByCluster(all)
	if len(current) > 1 {
		return errors.New("the nodes belong to different clusters, and each may hold data that the other lacks: decide which cluster to keep, stop the nodes of the other, " +
			"move their directories to a safe place, and restart them with empty directories and the current configuration file")
	}
	for _, s := range all {
		if p := &s.page; former[p.Cluster] != nil && p.Serving {
			return fmt.Errorf("%s still serves as master of %s, which was replaced by a recovered cluster that lacks the updates it accepts: "+
				"stop the nodes of %[2]s and keep their files, or let them reach the messaging port of a recovered node", p.Name, p.Cluster)
		}
	}
	return nil
}

// ancestryLines describes the recoveries that the nodes have reported, and the nodes that still
// belong to a replaced cluster.
func ancestryLines(all []nodeStatus) (lines []string) {
	_, former := nodesByCluster(all)
	for _, s := range all {
		switch p := &s.page; {
		case former[p.Cluster] != nil && p.Fenced:
			lines = append(lines, fmt.Sprintf("%s belongs to the former cluster %s and is fenced", p.Name, p.Cluster))
		case former[p.Cluster] != nil:
			lines = append(lines, fmt.Sprintf("%s belongs to the former cluster %s and is not fenced yet", p.Name, p.Cluster))
		case len(p.Ancestors) > 0:
			lines = append(lines, fmt.Sprintf("cluster %s was recovered from %s", p.Cluster, strings.Join(p.Ancestors, ", ")))
		}
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}

// printIncarnation prints the cluster incarnation as a line for the configuration file. If the
// nodes report different incarnations, it lists the nodes of each.
func printIncarnation(a *term.App, all []nodeStatus) error {
	nodes, _ := nodesByCluster(all)
	format := "\ncluster_incarnation = %s\n"
	if len(nodes) > 1 {
		format = "\nnot one cluster: cluster_incarnation %s has only %s\n"
	}
	for _, incarnation := range slices.Sorted(maps.Keys(nodes)) {
		args := []any{incarnation, strings.Join(nodes[incarnation], ", ")}
		if _, err := fmt.Fprintf(a.Stdout, format, args[:min(len(nodes), 2)]...); err != nil {
			return err
		}
	}
	return nil
}

func statusObject(s *nodeStatus) term.Object {
	p := &s.page
	if s.fromAdminPort {
		return term.Object{"name": p.Name, "status": p}
	}
	o := term.Object{"name": p.Name, "role": p.Role, "master": p.Master, "serving": p.Serving, "applied": p.Applied}
	if len(p.Incidents) > 0 {
		o["incidents"] = p.Incidents
	}
	if p.Backup != nil {
		o["backup"] = p.Backup
	}
	if len(p.Loads) > 0 {
		o["loads"] = p.Loads
	}
	return o
}

func statusCells(s *nodeStatus) []string {
	p := &s.page
	master := cmp.Or(p.Master, "-")
	if !s.fromAdminPort {
		return []string{p.Name, p.Role, master, "-", strconv.FormatUint(p.Applied, 10), "-", "-", "-", "-", notes(p)}
	}
	at, keys := "-", "-"
	if p.Chain != "" { // empty if the node omitted its digest
		at = strconv.FormatUint(p.Instance, 10)
		keys = strconv.FormatUint(p.KeyCount, 10)
	}
	return []string{p.Name, p.Role, master, strconv.FormatUint(p.Commit, 10), strconv.FormatUint(p.Applied, 10),
		at, keys, term.ShortDigest(p.ContentDigest), versions(p), notes(p)}
}

// versions formats the VERSION column: the cluster's protocol version as seen by the node, followed
// by the highest version that the node supports if the two differ.
func versions(p *admin.StatusPage) string {
	if p.MaxVersion == p.Version {
		return strconv.Itoa(int(p.Version))
	}
	return fmt.Sprintf("%d (supports %d)", p.Version, p.MaxVersion)
}
