package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

func noMaster(c *Cluster) []finding {
	if c.master() != nil || c.Local.Fenced || c.waitingSurvivor() != nil {
		return nil
	}
	m := c.membership()
	election := (2 * slices.Max(c.leasePeriods())).Round(time.Second)
	f := finding{Severity: Critical, Summary: "There is no master, although a majority can vote",
		Next: remedy.Do("wait %s for an election, then check the messaging ports and the nodes' logs", Duration(election))}
	switch undecided, outage := c.undecided(), c.outage(c.linked); {
	case c.silent():
		f.Summary = "No node has reported its state"
		f.Next = remedy.Do("check that the nodes are running, and that the addresses, cluster_id and TLS settings are correct")
	case undecided != nil:
		f.describe(whyWaiting(undecided).After("There is no master: "))
	case m.Voters == 0:
		f.Summary = "There is no master: the cluster has not been bootstrapped, or this node has not joined it yet"
		f.Next = whyWaiting(c.Local.Health).Next
		if f.Next.IsZero() {
			f.Next = remedy.Do("start all nodes of the cluster. %s", advice.BesideConversion)
		}
	case outage == noMajority:
		f.Summary = fmt.Sprintf("There is no master: %d of %d voters can vote, and a majority is %d",
			len(c.names(c.ableToVote)), m.Voters, m.Needed)
		f.Next = c.majorityAdvice()
	case outage == noLinks:
		f.Summary = "There is no master: enough voters are running, but they cannot reach each other"
		f.Next = remedy.Do("repair the connections between their messaging ports. The cluster needs no recovery")
	case outage == onlyForced, outage == onlyWitnesses:
		f.Summary = "There is no master: only " + listOr(c.names(c.mayLead)) + " may become master"
		f.Next = remedy.Do("follow the advice about %s", list(c.names(c.mayLead)))
	case c.Local.Health.StoppedByCall:
		f.describe(whyWaiting(c.Local.Health).After("There is no master: "))
	}
	return []finding{f}
}

// otherClusters reports the nodes that may accept updates for a second cluster.
func otherClusters(c *Cluster) (all []finding) {
	for _, r := range c.Nodes {
		switch m := r.Response; {
		case m == nil || m.Cluster == "" || m.Fenced:
		case c.replaced(m.Cluster):
			all = append(all, finding{Critical,
				fmt.Sprintf("%s belongs to the former cluster %s and is not fenced yet", r.Name, m.Cluster),
				remedy.Do("let it reach the messaging port of a recovered node, so that one of the two clusters stops. To give up "+
					"the updates that only the former cluster has, stop the nodes of %s and keep their files", m.Cluster),
				[]string{r.Name}})
		case !c.belongs(&r) && !c.replaced(c.Local.Cluster):
			all = append(all, finding{Critical,
				fmt.Sprintf("%s (%s) and %s (%s) belong to different clusters, and each may hold data that the other lacks",
					r.Name, m.Cluster, c.Local.Source, c.Local.Cluster),
				remedy.Do("decide which cluster to keep, stop the nodes of the other, move their directories to a safe place, "+
					"and restart them with empty directories and %s",
					advice.Option("the current configuration file", "--initial-cluster-state existing")),
				[]string{r.Name}})
		}
	}
	return all
}

// replaced reports whether any node knows that a recovered cluster has replaced the given one. A recovered cluster
// that has yielded replaces nothing, although it may have fenced some nodes provisionally.
func (c *Cluster) replaced(incarnation string) bool {
	return slices.ContainsFunc(c.Nodes, func(r Report) bool {
		m := r.Response
		return m != nil && (slices.Contains(m.Ancestors, incarnation) && !r.fence().Yielded ||
			m.Fenced && !r.fence().Conflict && !r.fence().Provisional && m.Cluster == incarnation)
	})
}

// Incarnation returns the value for the option cluster_incarnation, or "" if there is no single valid one.
func (c *Cluster) Incarnation() string {
	if c.Local.Fenced || len(otherClusters(c)) > 0 {
		return ""
	}
	return c.Local.Cluster
}

// undecided returns the health of the node that reports the latest instance which log damage keeps
// the cluster from deciding, or nil if no node reports one.
func (c *Cluster) undecided() (found *clusterinfo.Health) {
	for _, r := range c.Nodes {
		if h := r.Health(); h != nil && h.Undecided != 0 && (found == nil || h.Undecided > found.Undecided) {
			found = h
		}
	}
	return found
}

// majorityAdvice returns the next step for an operator when too few voters are available to form a
// majority.
func (c *Cluster) majorityAdvice() remedy.Step {
	repairing := c.names(func(r *Report) bool { return r.lacksVote() && r.Health().Vote == core.VoteDamaged.String() })
	available := len(c.names(c.ableToVote)) + len(repairing)
	if available >= c.membership().Needed {
		return remedy.Do("wait while the damaged logs are repaired. If an entry cannot be recovered, this command will name its instance")
	}
	absent := func(r *Report) bool { return r.Voter && !c.ableToVote(r) && !r.lacksVote() }
	running := c.names(func(r *Report) bool {
		return absent(r) && (r.Response == nil && r.Connected || c.belongs(r) && r.Response.Cluster != "")
	})
	if available+len(running) >= c.membership().Needed {
		return remedy.Do("follow the advice about %s, which %s still running", list(running), pluralize(running, "is", "are"))
	}
	missing := c.names(func(r *Report) bool { return absent(r) && !slices.Contains(running, r.Name) })
	yielded := c.names(func(r *Report) bool { return r.Voter && r.fence().Yielded })
	if len(yielded) >= c.membership().Needed {
		return remedy.Do("a majority has yielded to this history, so %s", c.recoveryAdvice())
	}
	if available+len(running)+len(missing) < c.membership().Needed {
		return remedy.Do("find the disks that last voted (one may not be mounted). If they are lost, %s", c.recoveryAdvice())
	}
	// A node that refuses to start may hold more than any running one, for example a restored snapshot. Only its own
	// error knows that, and a recovery from a running node would give those updates up.
	return remedy.Do("bring back %s, %s its own disk. If a node refuses to start, follow the step in its log first, "+
		"because it may have the newest data. If neither is possible, %s",
		list(missing), pluralize(missing, "with", "each with"), c.recoveryAdvice())
}

// recoveryAdvice returns the step that continues the cluster without a majority. It names the running node that holds
// the most, because the others may have no data at all.
func (c *Cluster) recoveryAdvice() remedy.Step {
	holders := c.filter(func(r *Report) bool { return c.belongs(r) && !r.Response.Fenced && !r.Health().NoCopy })
	if len(holders) == 0 {
		return remedy.Do("start any other member that may have a copy, because no running node has the data. If there is none, %s",
			advice.StartOver)
	}
	// A node with a vote may have accepted further updates, which a node that has merely copied its data lacks. Such
	// nodes come first, because MaxFunc returns the first of several equal ones.
	holders = slices.Concat(slices.DeleteFunc(slices.Clone(holders), func(r *Report) bool { return !c.ableToVote(r) }), holders)
	best := slices.MaxFunc(holders, func(a, b *Report) int { return cmp.Compare(a.Health().Applied, b.Health().Applied) })
	return remedy.Do(`stop %s and run %s on its machine, which shows what may be lost: see "Loss of a `+
		`majority" in docs/operations/recovery.md`, best.Name, advice.Recover(best.Name))
}

// idleStandby reports a recovered cluster with fewer than three voters whose former voters are down while
// other learners are running. The master promotes only former voters, so a standby site needs an operator.
func idleStandby(c *Cluster) []finding {
	m := c.membership()
	running := c.names(func(r *Report) bool {
		return m.Find(r.Name) != nil && !r.Voter && !r.Joining && !r.Returning && c.belongs(r)
	})
	down := c.names(func(r *Report) bool { return r.Returning && r.Response == nil })
	if c.master() == nil || m.Voters >= 3 || len(running) == 0 || len(down) == 0 {
		return nil
	}
	return []finding{{Warning,
		fmt.Sprintf("The recovered cluster has fewer than three voters, and %s %s running without a vote",
			list(running), pluralize(running, "is", "are")),
		remedy.Do("if %s will not return, run %s for %s, and %s for %[1]s",
			list(down), remedy.Command("arakoon member promote NODE"), list(running), removeMember("NODE")), running}}
}

func awaitedDatacentres(c *Cluster) (all []finding) {
	for _, name := range c.masterHealth().Awaited {
		next := "bring back a voter in that datacentre"
		if running := c.names(func(r *Report) bool { return r.Voter && r.Datacentre == name && r.Response != nil }); running != nil {
			next = "check the disk of " + list(running) + " and the connections to and from the master"
		}
		all = append(all, finding{Severity: Critical, Summary: "Updates are waiting for datacentre " + name,
			Next: remedy.Do("%s, or run %s", next, remedy.Command("arakoon cluster locality --waive %s", name))})
	}
	return all
}

func waivedDatacentres(c *Cluster) (all []finding) {
	for _, name := range c.masterHealth().Waived {
		all = append(all, finding{Severity: Notice, Summary: "Datacentre " + name + " is waived: updates are acknowledged without it",
			Next: remedy.Do("once it has caught up, run %s", remedy.Command("arakoon cluster locality --restore %s", name))})
	}
	return all
}

// masterHealth returns the health reported by the master, falling back to that of the local node.
func (c *Cluster) masterHealth() *clusterinfo.Health { return c.membership().Health }

func membershipChange(c *Cluster) []finding {
	m := c.membership()
	if !m.Changing {
		return nil
	}
	f := finding{Severity: Notice, Next: remedy.Do("wait, and do not restart other nodes. Run %s to see its progress", nodeStatus("NODE"))}
	var changes []string
	for _, member := range m.Members {
		if member.Joining {
			changes = append(changes, member.Name+" is joining")
			f.Nodes = append(f.Nodes, member.Name)
		} else if member.Leaving {
			changes = append(changes, member.Name+" is leaving")
			f.Nodes = append(f.Nodes, member.Name)
		}
	}
	f.Summary = strings.TrimSuffix("A membership change is in progress: "+list(changes), ": ")
	return []finding{f}
}

func mixedVersions(c *Cluster) []finding {
	var builds []string
	for _, r := range c.Nodes {
		if h := r.Health(); h != nil && !slices.Contains(builds, h.Build) {
			builds = append(builds, h.Build)
		}
	}
	if len(builds) < 2 {
		return nil
	}
	for i, build := range builds {
		names := c.names(func(r *Report) bool { return r.Health() != nil && r.Health().Build == build })
		builds[i] = build + " on " + list(names)
	}
	return []finding{{Severity: Notice, Summary: "The nodes run different versions: " + strings.Join(builds, "; "),
		Next: remedy.Do("finish the upgrade, one node at a time")}}
}

// mixedLeasePeriods reports a change of the lease period that has not reached all nodes. The cluster
// works in the meantime, with the period of whichever node is master.
func mixedLeasePeriods(c *Cluster) []finding {
	var groups []string
	for _, period := range c.leasePeriods() {
		if names := c.names(func(r *Report) bool { return r.leasePeriod() == period }); len(names) > 0 {
			groups = append(groups, fmt.Sprintf("%v on %s", period, list(names)))
		}
	}
	if len(groups) < 2 {
		return nil
	}
	return []finding{{Severity: Notice, Summary: "The nodes use different lease periods: " + strings.Join(groups, "; "),
		Next: remedy.Do("finish the change, by restarting one node at a time with the same %s",
			advice.Option("configuration file", "--election-timeout"))}}
}
