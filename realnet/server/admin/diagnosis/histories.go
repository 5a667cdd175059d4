package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

// A history is a group of stopped nodes whose logs do not conflict. The longest log comes first.
type history []*Report

func branchOf(r *Report) core.Branch { return core.DecodeBranch(r.Health().History.Branch) }

// conflicting reports whether the logs of two stopped nodes are known to differ. The nodes themselves can find
// conflicts that their reports do not show.
func conflicting(a, b *Report) bool {
	_, conflict := branchOf(a).Conflict(branchOf(b))
	return conflict || a.Response.Cluster != b.Response.Cluster ||
		slices.Contains(a.Health().Conflicts, b.Name) || slices.Contains(b.Health().Conflicts, a.Name)
}

// histories groups the nodes that a conflict has stopped. A log that is a prefix of several histories is listed
// with the longest of them.
func (c *Cluster) histories() (all []history) {
	var stopped []*Report
	conflict := slices.ContainsFunc(c.Nodes, func(r Report) bool { return r.Health().StoppedByConflict() })
	for i := range c.Nodes {
		// A node that has stopped while it ran release 0.3.0 has not recorded the reason.
		if r := &c.Nodes[i]; conflict && r.Health() != nil && r.Health().History != nil && r.Response.ReplacedBy == "" {
			stopped = append(stopped, r)
		}
	}
	slices.SortStableFunc(stopped, func(a, b *Report) int {
		return cmp.Compare(branchOf(b).Commit, branchOf(a).Commit)
	})
	for _, r := range stopped {
		k := slices.IndexFunc(all, func(h history) bool {
			return !slices.ContainsFunc(h, func(other *Report) bool { return conflicting(r, other) })
		})
		if k < 0 {
			all = append(all, history{r})
		} else {
			all[k] = append(all[k], r)
		}
	}
	return all
}

func (h history) names() (names []string) {
	for _, r := range h {
		names = append(names, r.Name)
	}
	slices.Sort(names)
	return names
}

// String describes the nodes and the end of the history.
func (h history) String() string {
	text := fmt.Sprintf("The history of %s ends at instance %d", list(h.names()), branchOf(h[0]).Commit)
	if at := h[0].Health().History.UpdatedAt; !at.IsZero() {
		text += ", and its last update was at " + at.UTC().Format(time.RFC3339)
	}
	return text
}

// keep returns the step that continues the cluster from h. A witness cannot be the survivor, and the command
// explains what to do if h has no other node.
func (h history) keep() string {
	survivor := h[max(0, slices.IndexFunc(h, func(r *Report) bool { return !r.Witness }))].Name
	return fmt.Sprintf("to keep this history, stop %s and run on its machine: arakoon cluster recover %[1]s --yes",
		survivor)
}

// conflicts reports the nodes that have stopped because two histories exist. If another node serves or has been
// recovered, the choice has been made, and the stopped nodes only have to join it.
func conflicts(c *Cluster) (all []Finding) {
	histories := c.histories()
	chosen := c.names(func(r *Report) bool {
		return r == c.master() || r.Response != nil && (r.Response.Serving || r.Health().JoinsNeeded > 0)
	})
	if len(histories) > 0 && len(chosen) == 0 {
		all = append(all, Finding{Severity: Critical,
			Summary: "The nodes have stopped, because they have committed conflicting histories. " +
				"Either disks were rolled back to older copies, or the cluster was recovered twice",
			Next: "keep all files, start every member so that all histories are listed below, and choose one. " +
				"The updates that only another history holds are then lost. After a rollback, only the nodes that " +
				"were not rolled back hold the updates that were acknowledged before it, although their history " +
				"may be older or shorter"})
	}
	for _, h := range histories {
		f := Finding{Critical, h.String(), h.keep(), h.names()}
		if len(chosen) > 0 {
			f.Summary += ". A conflict has stopped it, and the cluster of " + chosen[0] + " may lack its updates"
			f.Next = emptyAdvice(f.Nodes)
		}
		all = append(all, f)
	}
	return all
}

func emptyAdvice(names []string) string {
	return fmt.Sprintf("stop %s, move %s directories to a safe place, and start %s with empty ones",
		list(names), pluralize(names, "its", "their"), pluralize(names, "it", "them"))
}

// waitingSurvivor returns the report of the node that waits for the voters of the local node's cluster, or nil.
// The nodes that have already joined that cluster do not know of the wait.
func (c *Cluster) waitingSurvivor() *clusterinfo.Membership {
	for _, r := range c.Nodes {
		if c.belongs(&r) && r.Health().JoinsNeeded > 0 {
			return r.Response
		}
	}
	return nil
}

// awaitedVoters reports a recovered or restored cluster that waits for a majority of its voters.
func awaitedVoters(c *Cluster) []Finding {
	survivor := c.waitingSurvivor()
	if survivor == nil {
		return nil
	}
	awaited := survivor.Health.AwaitedVoters
	next := "start " + list(awaited) + " with empty directories"
	occupied := c.names(func(r *Report) bool {
		m := r.Response
		return slices.Contains(awaited, r.Name) && m != nil && m.Cluster != "" && m.Cluster != survivor.Cluster
	})
	if len(occupied) > 0 {
		next = fmt.Sprintf("%s %s other data. To keep the data of %s instead, %s",
			list(occupied), pluralize(occupied, "holds", "hold"), survivor.Source, emptyAdvice(occupied))
	}
	summary := fmt.Sprintf("There is no master: %s was recovered or restored, and waits until it has been joined "+
		"by %d of the voters %s", survivor.Source, survivor.Health.JoinsNeeded, list(awaited))
	return []Finding{{Critical, summary, next + ". " + advice.ServeAlone(survivor.Source), awaited}}
}
