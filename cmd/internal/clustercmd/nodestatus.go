package clustercmd

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/server/admin/diagnosis"
)

func nodeStatusCommand(a *term.App) *cobra.Command {
	var watch bool
	c := &cobra.Command{
		Use:         "status [NODE...]",
		Short:       `Replaced by "arakoon status NODE"`,
		Hidden:      true,
		Annotations: map[string]string{term.ForOutage: ""},
		RunE: func(cmd *cobra.Command, args []string) error {
			return showStatus(cmd.Context(), a, args, watch, true, func(cfg *config.Config, all []nodeStatus) error {
				return printNodes(cmd.Context(), a, cfg, all, args, nil)
			})
		},
	}
	c.Flags().BoolVar(&watch, "watch", false, "refresh every two seconds")
	return c
}

// printNodes prints the details of the named nodes, or of all nodes. It returns an error if one of them
// did not respond, or fails the given checks, which may be nil.
func printNodes(
	ctx context.Context, a *term.App, cfg *config.Config, all []nodeStatus, names []string, checks *readiness,
) error {
	nodes, err := connect.SelectNodes(cfg, names)
	if err != nil {
		return err
	}
	cluster := diagnose(all)
	var failed error
	var list []term.Object
	var shown []nodeStatus
	var lines []string
	t := a.NewTable("NODE", "ROLE", "MASTER", "ACCEPTED", "COMMIT", "APPLIED", "LAG", "NOTE")
	for _, n := range nodes {
		i := slices.Index(cfg.Names(), n.Name)
		s, r := &all[i], &cluster.Nodes[i]
		findings := slices.DeleteFunc(cluster.Findings(), func(f diagnosis.Finding) bool {
			return !slices.Contains(f.Nodes, n.Name) && (len(f.Nodes) > 0 || f.Severity == diagnosis.Healthy)
		})
		o := s.object(r)
		o["findings"] = findings
		lines = slices.Concat(lines, []string{"", n.Name + ":"}, findingLines(findings), detailLines(s, r))
		err := s.err
		if checks != nil {
			var report string
			report, err = checks.evaluate(ctx, a, cfg, n, s)
			o["ready"] = err == nil
			o["report"] = report
			lines = append(lines, strings.TrimSpace(report))
		}
		failed = cmp.Or(failed, err)
		list = append(list, o)
		shown = append(shown, *s)
		t.Row(nodeCells(cluster, s, r)...)
	}
	if code := term.ExitCode(failed); failed != nil && (checks == nil || code != term.ExitUsage && code != term.ExitDenied) {
		failed = errNotReady
	}
	if a.IsJSON() {
		return cmp.Or(a.PrintJSONList("nodes", list), failed)
	}
	return cmp.Or(t.End(), printJobs(a, shown), printLines(a, "%s\n", lines), failed)
}

func nodeCells(c *diagnosis.Cluster, s *nodeStatus, r *diagnosis.Report) []string {
	h := r.Health()
	if h == nil {
		return []string{r.Name, "-", "-", "-", "-", "-", "-", r.Failure}
	}
	role := h.Role
	if s.report.Serving {
		role += ", serving"
	}
	accepted, commit := "-", "-"
	if s.fromAdminPort {
		accepted = fmt.Sprint(s.page.Last)
		commit = fmt.Sprint(s.page.Commit)
	}
	master := cmp.Or(s.report.Master, "-")
	return []string{r.Name, role, master, accepted, commit, fmt.Sprint(h.Applied), fmt.Sprint(c.Lag(r)), r.Note}
}

// detailLines returns the facts about a node that neither the table nor the findings contain.
func detailLines(s *nodeStatus, r *diagnosis.Report) []string {
	p := &s.page
	lines := incidentLines(p)
	add := func(on bool, format string, args ...any) {
		if on {
			lines = append(lines, fmt.Sprintf(format, args...))
		}
	}
	add(len(r.Addresses()) > 0, "address: %s", strings.Join(r.Addresses(), ", "))
	add(r.Datacentre != "", "datacentre: %s", r.Datacentre)
	add(r.Voter, "voter: member %d with disk %s", r.ID, r.Disk)
	if h := r.Health(); h != nil {
		lines = append(lines, versionLine(h), fmt.Sprint("response time: ", s.took.Round(time.Microsecond)))
	}
	add(p.LagMS > 0, "lag: %.1f s behind", float64(p.LagMS)/1000)
	add(p.Snapshots.Problem != "", "snapshots: %s", p.Snapshots.Problem)
	for _, port := range slices.Sorted(maps.Keys(p.Connections)) {
		c := p.Connections[port]
		add(c.Open >= c.Slots, "all %d connection slots of the %s port are in use, %d by %s",
			c.Slots, port, c.TopOriginOpen, c.TopOrigin)
	}
	add(p.Watch.Watchers > 0, "watchers: %d, the slowest %d instances and %.1f s behind",
		p.Watch.Watchers, p.Watch.BehindInstances, p.Watch.BehindSeconds)
	add(p.Etcd != nil && !p.Witness && p.Applied > 0, "%v", p.Etcd)
	add(p.ReadOnly, "read-only")
	return lines
}

// printJobs prints a table of the nodes' background jobs, if there are any.
func printJobs(a *term.App, answers []nodeStatus) error {
	jobs := 0
	for i := range answers {
		jobs += len(answers[i].page.Jobs)
	}
	if jobs == 0 {
		return nil
	}
	if a.Flags.Output == term.OutputTable {
		fmt.Fprintln(a.Stdout)
	}
	t := a.NewTable("NODE", "JOB", "DONE", "OF", "PERCENT", "PER SECOND", "LEFT")
	for i := range answers {
		for _, j := range answers[i].page.Jobs {
			left := "-"
			if j.ETA > 0 {
				left = time.Duration(j.ETA * float64(time.Second)).Round(time.Second).String()
			}
			t.Row(answers[i].page.Name, j.Job, strconv.FormatUint(j.Done, 10), strconv.FormatUint(j.Total, 10),
				fmt.Sprintf("%.0f", j.Percent), fmt.Sprintf("%.0f", j.Rate), left)
		}
	}
	return t.End()
}
