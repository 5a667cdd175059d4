package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/remedy"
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

// fence returns the description of a fenced node's log, or the zero value for any other node.
func (r *Report) fence() clusterinfo.History {
	if h := r.Health(); h != nil && h.History != nil {
		return *h.History
	}
	return clusterinfo.History{}
}

// histories groups the fenced nodes that satisfy the predicate. A log that is a prefix of several histories is listed
// with the longest of them.
func (c *Cluster) histories(holds func(r *Report) bool) (all []history) {
	stopped := c.filter(holds)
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

// keep returns the next step for an operator who wants to continue the cluster from history h. A witness
// cannot be the survivor. If h has only witnesses, the suggested command explains what to do.
func (h history) keep() remedy.Step {
	survivor := h[max(0, slices.IndexFunc(h, func(r *Report) bool { return !r.Witness }))].Name
	return remedy.Do("to keep this history, stop all nodes, and run on the machine of %s: %s",
		survivor, advice.Recover(survivor, "--yes"))
}

// conflicts reports the nodes that have stopped because two histories exist. If another node serves or has been
// recovered, the choice has been made, and the stopped nodes only have to join it.
func conflicts(c *Cluster) (all []finding) {
	histories := c.histories(func(r *Report) bool { return r.fence().Conflict && !r.fence().Yielded })
	chosen := c.names(func(r *Report) bool {
		return r == c.master() || r.Response != nil && (r.Response.Serving || len(r.Health().AwaitedVoters) > 0)
	})
	if len(histories) > 0 && len(chosen) == 0 {
		all = append(all, finding{Severity: Critical,
			Summary: "The nodes have stopped, because they have committed conflicting histories. " +
				"Either disks were rolled back to older copies, or the cluster was recovered twice",
			Next: remedy.Do("keep all files, start every member so that all histories are listed below, and choose one. " +
				"The updates that only another history holds are then lost. After a rollback, only the nodes that " +
				"were not rolled back hold the updates that were acknowledged before it, although their history " +
				"may be older or shorter")})
	}
	for _, h := range histories {
		f := finding{Critical, h.String(), h.keep(), h.names()}
		if len(chosen) > 0 {
			f.Summary += ". A conflict has stopped it, and the cluster of " + chosen[0] + " may lack its updates"
			f.Next = emptyAdvice(f.Nodes)
		}
		all = append(all, f)
	}
	return all
}

// yieldedHistories reports the nodes that have stopped so that another history can continue. They may be a majority,
// in which case emptying them would not restore the service.
func yieldedHistories(c *Cluster) (all []finding) {
	continuing := c.names(func(r *Report) bool { return r.Response != nil && !r.Response.Fenced && r.Health().Applied > 0 })
	for _, h := range c.histories(func(r *Report) bool { return r.fence().Yielded }) {
		var next remedy.Step
		switch {
		case c.master() != nil:
			next = remedy.Do("%s. %s", emptyAdvice(h.names()), advice.StopFirst)
		case len(continuing) > 0:
			next = remedy.Do("first give the other history a master, with %s on one of its nodes if it has "+
				"lost its majority. Then %s", advice.Recover(), emptyAdvice(h.names()))
		default: // these nodes may have the only copies that are left
			next = remedy.Do("keep these files, and start a node that has the other history, because no running one does. "+
				"Only if all of its disks are lost: %s", h.keep())
		}
		summary := h.String() + ". It has yielded to another history, because it has acknowledged no update since the two parted"
		if len(h[0].Response.Ancestors) > 0 {
			summary += ". Its recovery may have kept earlier updates that the other history lacks"
		}
		all = append(all, finding{Warning, summary, next, h.names()})
	}
	return all
}

func emptyAdvice(names []string) remedy.Step {
	return remedy.Do("stop %s, move %s directories to a safe place, and start %s with empty ones",
		list(names), pluralize(names, "its", "their"), pluralize(names, "it", "them"))
}

// waitingSurvivor returns the report of the node that waits for the voters of the local node's cluster, or nil.
// The nodes that have already joined that cluster do not know of the wait.
func (c *Cluster) waitingSurvivor() *clusterinfo.Membership {
	for _, r := range c.Nodes {
		if c.belongs(&r) && len(r.Health().AwaitedVoters) > 0 {
			return r.Response
		}
	}
	return nil
}

// awaitedVoters reports a converted, recovered or restored cluster that waits for its voters. That cluster has
// acknowledged no update, so an old cluster that serves or holds more is the first choice.
func awaitedVoters(c *Cluster) []finding {
	survivor := c.waitingSurvivor()
	if survivor == nil {
		return nil
	}
	f := finding{Severity: Critical, Summary: c.describeWait(survivor), Nodes: survivor.Health.AwaitedVoters}
	isFormer := func(r *Report) bool {
		return r.Response != nil && slices.Contains(survivor.Ancestors, r.Response.Cluster)
	}
	serving := c.names(func(r *Report) bool { return isFormer(r) && r.Response.Serving })
	ahead := c.histories(func(r *Report) bool { return isFormer(r) && r.fence().Ahead })
	switch {
	case len(serving) > 0:
		f.Summary += ". The former cluster still serves, with the master " + serving[0]
		f.Next = remedy.Do("to keep all acknowledged updates, %s. %s", emptyAdvice(c.names(c.belongs)), advice.StopFirst)
	case len(ahead) > 0:
		f.Summary += fmt.Sprintf(". It holds the data through instance %d, and lacks updates of the former cluster. %v",
			survivor.Health.Applied, ahead[0])
		f.Next = remedy.Do("stop %s and keep its files. Then, %s. That keeps all that both histories hold. The following steps give up the "+
			"updates that %s lacks: %s", list(c.names(c.belongs)), ahead[0].keep(), survivor.Source, c.joinAdvice(survivor))
	default:
		f.Next = c.joinAdvice(survivor)
	}
	return []finding{f}
}

// describeWait states what the survivor waits for, and how far the copies of the awaited voters have come.
func (c *Cluster) describeWait(survivor *clusterinfo.Membership) string {
	h := survivor.Health
	if !h.Forming {
		return fmt.Sprintf("There is no master: %s was recovered or restored, and waits until it has been joined "+
			"by %d of the voters %s", survivor.Source, h.JoinsNeeded, list(h.AwaitedVoters))
	}
	var copies []string
	for _, r := range c.filter(func(r *Report) bool { return slices.Contains(h.AwaitedVoters, r.Name) }) {
		copies = append(copies, r.Name+" "+c.copyProgress(r))
	}
	if h.JoinsNeeded == 0 {
		return "It was created from existing data, which a majority has. It serves no client while a further copy advances: " + list(copies)
	}
	return fmt.Sprintf("It was created from existing data, and serves no client until enough voters have a copy. "+
		"%s needs %d more, and also waits for every copy that advances: %s", survivor.Source, h.JoinsNeeded, list(copies))
}

func (c *Cluster) copyProgress(r *Report) string {
	switch {
	case !c.belongs(r):
		return "is absent"
	case r.Health().NoCopy:
		return fmt.Sprintf("has copied %d%%", r.Health().CopiedPercent)
	default:
		return "has a copy that is being verified"
	}
}

// joinAdvice returns the steps that let the survivor serve.
func (c *Cluster) joinAdvice(survivor *clusterinfo.Membership) remedy.Step {
	if survivor.Health.Forming && survivor.Health.JoinsNeeded == 0 {
		return advice.ServeWithMajority(survivor.Source)
	}
	absent := c.names(func(r *Report) bool { return slices.Contains(survivor.Health.AwaitedVoters, r.Name) && !c.belongs(r) })
	occupied := c.names(func(r *Report) bool {
		return slices.Contains(absent, r.Name) && r.Response != nil && r.Response.Cluster != ""
	})
	next := remedy.Do("start %s with %s", list(absent), advice.Option(
		"empty directories, or with the files of an interrupted copy",
		"unchanged directories after a conversion or an interrupted copy, and otherwise with empty ones"))
	if len(survivor.Ancestors) > 0 && !survivor.Health.Forming {
		next = remedy.Do("%s. If they have their old files and can reach %s, start them with those first, "+
			"because they may hold more updates", next, survivor.Source)
	} else {
		next = remedy.Do("%s. If they already serve without %s, as after going back to etcd, leave them "+
			"unchanged and stop %[2]s for good", next, survivor.Source)
	}
	if len(occupied) > 0 {
		next = remedy.Do("%s %s other data. To keep the data of %s instead, %s",
			list(occupied), pluralize(occupied, "holds", "hold"), survivor.Source, emptyAdvice(occupied))
	} else if len(absent) == 0 {
		next = remedy.Do("wait. If a copy does not advance, read the log of its node")
	}
	return remedy.Do("%s. %s", next, advice.ServeAlone(survivor.Source))
}
