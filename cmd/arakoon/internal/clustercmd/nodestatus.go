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
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/connect"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/term"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/admin"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// watchInterval is the refresh interval of "node status --watch".
const watchInterval = 2 * time.Second

func nodeStatusCommand(a *term.App) *cobra.Command {
	var watch bool
	c := &cobra.Command{
		Use:   "status [NODE...]",
		Short: "Show log positions, lag and background jobs of nodes",
		Long: `Show the role, log positions, lag and background jobs of the named nodes, or of all
nodes. Each job is listed with its progress, rate and estimated remaining time. Less
information is available for a node whose admin port is not reachable from this
machine. Exit with status 5 if a node does not respond.

With --watch, refresh the output until Ctrl-C.`,
		Example: `  arakoon node status
  arakoon node status arakoon_1 --watch
  arakoon node status -o json`,
		RunE: func(cmd *cobra.Command, args []string) error {
			return connect.WithMembers(cmd.Context(), a, args, func(_ context.Context, c *client.Client, cfg *config.Config) error {
				nodes, err := connect.SelectNodes(cfg, args)
				if err != nil {
					return err
				}
				ask := func() []nodeStatus {
					ctx, cancel := context.WithTimeout(cmd.Context(), a.Flags.Timeout)
					defer cancel()
					return nodeStatuses(ctx, c, cfg, nodes, true)
				}
				if watch {
					return watchNodes(cmd.Context(), a, ask)
				}
				return printNodes(a, ask())
			})
		},
	}
	c.Flags().BoolVar(&watch, "watch", false, "refresh every two seconds")
	return c
}

func watchNodes(ctx context.Context, a *term.App, ask func() []nodeStatus) error {
	tick := time.NewTicker(watchInterval)
	defer tick.Stop()
	for {
		answers := ask()
		if ctx.Err() != nil {
			return nil // Ctrl-C is the normal way to stop watching
		}
		if term.IsTerminal(a.Stdout) && !a.IsJSON() {
			fmt.Fprint(a.Stdout, "\x1b[H\x1b[2J")
		}
		var quiet *term.SilentError
		if err := printNodes(a, answers); err != nil && !errors.As(err, &quiet) {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

func printNodes(a *term.App, answers []nodeStatus) error {
	var failed error
	var list []term.Object
	t := a.NewTable("NODE", "ROLE", "MASTER", "ACCEPTED", "COMMIT", "APPLIED", "LAG", "NOTE")
	for i := range answers {
		n := &answers[i]
		if n.err != nil {
			failed = term.Silent(fmt.Errorf("a node did not respond: %w", client.ErrUnavailable))
			list = append(list, term.Object{"name": n.page.Name, "error": term.ErrorText(n.err)})
			t.Row(n.page.Name, "-", "-", "-", "-", "-", "-", term.ErrorText(n.err))
			continue
		}
		list = append(list, statusObject(n))
		t.Row(nodeCells(n)...)
	}
	if a.IsJSON() {
		return errors.Join(a.PrintJSONList("nodes", list), failed)
	}
	return errors.Join(t.End(), printJobs(a, answers), printSettings(a, incidentLines(answers)), failed)
}

func nodeCells(s *nodeStatus) []string {
	p := &s.page
	role := p.Role
	if p.Serving {
		role += ", serving"
	}
	master := cmp.Or(p.Master, "-")
	number := func(n uint64) string { return strconv.FormatUint(n, 10) }
	if !s.fromAdminPort {
		return []string{p.Name, role, master, "-", "-", number(p.Applied), "-", ""}
	}
	return []string{p.Name, role, master, number(p.Last), number(p.Commit), number(p.Applied), number(p.Lag), notes(p)}
}

// notes returns the NOTE column for a node: the conditions that an operator should be aware of,
// most urgent first.
func notes(p *admin.StatusPage) string {
	var list []string
	add := func(on bool, text string) {
		if on {
			list = append(list, text)
		}
	}
	for _, incident := range p.Incidents {
		note := "INCIDENT: " + replica.IncidentKind(incident.Kind).Summary()
		add(!slices.Contains(list, note), note)
	}
	add(p.LagMS >= 1000, fmt.Sprintf("%.1f s behind", float64(p.LagMS)/1000))
	add(p.Waiting != "", p.Waiting)
	add(p.Votes != "" && (p.Serving || p.Master == "" && p.Vote == core.VoteCounts.String()), p.Votes)
	add(p.Repair != "" && p.Repair != p.Waiting, p.Repair)
	add(p.Disk.LostFile != "" && p.Repair == "", p.Disk.LostFile)
	add(p.Backup != nil && p.Backup.WrongMarker, "backup marker missing or different")
	add(p.Backup != nil && !p.Backup.WrongMarker && p.Backup.Problem != "", "backup problem")
	add(p.Snapshots.Problem != "", p.Snapshots.Problem)
	add(p.Disk.Full, "disk full")
	add(p.Disk.Low && !p.Disk.Full, "disk nearly full: only deletes are accepted while this node is master")
	for _, h := range p.Hanging {
		add(true, h.String())
	}
	add(len(p.Log.Damage) > 0, "the log is corrupt")
	if h := p.Membership.Health; h != nil {
		add(h.TooLarge != "", h.TooLarge)
		add(h.Clock != "", h.Clock)
		add(len(h.Conflicts) > 0 && p.Waiting == "", "history conflicts with that of "+strings.Join(h.Conflicts, ", "))
	}
	for _, port := range slices.Sorted(maps.Keys(p.Connections)) {
		c := p.Connections[port]
		add(c.Open >= c.Slots, fmt.Sprintf("all %d connection slots of the %s port are in use, %d by %s", c.Slots, port, c.TopOriginOpen, c.TopOrigin))
	}
	for _, dc := range p.Waived {
		add(true, dc+" is waived")
	}
	add(p.Watch.Watchers > 0, fmt.Sprintf("watchers: %d, the slowest %d instances and %.1f s behind", p.Watch.Watchers, p.Watch.BehindInstances, p.Watch.BehindSeconds))
	if p.Etcd != nil && !p.Witness && p.Applied > 0 {
		add(true, p.Etcd.String())
	}
	add(p.ReadOnly, "read-only")
	add(p.Witness, "witness")
	return strings.Join(slices.Concat(list, p.PeerTrouble, p.Differences), "; ")
}

// incidentLines describes the incidents of the nodes, and how to clear them.
func incidentLines(all []nodeStatus) (lines []string) {
	for i := range all {
		p := &all[i].page
		for _, incident := range p.Incidents {
			lines = append(lines, fmt.Sprintf("incident on %s: %s", p.Name, incident.Text))
		}
		if len(p.Incidents) > 0 {
			lines = append(lines, "Next: review this, and then run arakoon node acknowledge "+p.Name)
		}
	}
	return lines
}

// loadLines describes the unfinished loads according to the node that has applied the most.
func loadLines(all []nodeStatus) (lines []string) {
	var newest admin.StatusPage
	for i := range all {
		if p := &all[i].page; p.Serving || !newest.Serving && p.Applied > newest.Applied {
			newest = *p
		}
	}
	for _, l := range newest.Loads {
		lines = append(lines, l.String(), "Next: "+l.Advice())
	}
	return lines
}

// setHealth fills in the parts of a status from the client port that the node's health report
// provides. That report names only the kinds of the node's incidents. h may be nil.
func (s *nodeStatus) setHealth(h *clusterinfo.Health) {
	s.page.Membership.Health = h
	if h == nil {
		return
	}
	s.page.Loads = h.Loads
	s.page.Backup = h.Backup
	for _, kind := range h.Incidents {
		text := replica.IncidentKind(kind).Summary() + " (see the node's log, or run this command on its machine)"
		s.page.Incidents = append(s.page.Incidents, admin.IncidentPage{Kind: kind, Text: text})
	}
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
