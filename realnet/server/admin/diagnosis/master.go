package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

func noMaster(c *Cluster) []Finding {
	if c.master() != nil || c.Local.Fenced || c.waitingSurvivor() != nil {
		return nil
	}
	m := c.membership()
	election := (2 * slices.Max(c.leasePeriods())).Round(time.Second)
	f := Finding{Severity: Critical, Summary: "There is no master, although a majority can vote",
		Next: fmt.Sprintf("wait %s for an election, then check the messaging ports and the nodes' logs", Duration(election))}
	switch undecided, outage := c.undecided(), c.outage(c.linked); {
	case c.silent():
		f.Summary = "No node has reported its state"
		f.Next = "check that the nodes are running, and that the addresses, cluster_id and TLS settings are correct"
	case undecided != nil:
		f.Summary, f.Next = splitNext("There is no master: " + undecided.Waiting)
	case m.Voters == 0:
		f.Summary = "There is no master: the cluster has not been bootstrapped, or this node has not joined it yet"
		_, next := splitNext(c.Local.Health.Waiting)
		f.Next = cmp.Or(next, "start all nodes of the cluster")
	case outage == noMajority:
		f.Summary = fmt.Sprintf("There is no master: %d of %d voters can vote, and a majority is %d",
			len(c.names(c.ableToVote)), m.Voters, m.Needed)
		f.Next = c.majorityAdvice()
	case outage == noLinks:
		f.Summary = "There is no master: enough voters are running, but they cannot reach each other"
		f.Next = "repair the connections between their messaging ports. The cluster needs no recovery"
	case outage == onlyForced, outage == onlyWitnesses:
		f.Summary = "There is no master: only " + listOr(c.names(c.mayLead)) + " may become master"
		f.Next = "follow the advice about " + list(c.names(c.mayLead))
	case c.Local.Health.StoppedByCall:
		f.Summary, f.Next = splitNext("There is no master: " + c.Local.Health.Waiting)
	}
	return []Finding{f}
}

// otherClusters reports the nodes that may accept updates for a second cluster.
func otherClusters(c *Cluster) (all []Finding) {
	for _, r := range c.Nodes {
		switch m := r.Response; {
		case m == nil || m.Cluster == "" || m.Fenced:
		case c.replaced(m.Cluster):
			all = append(all, Finding{Critical,
				fmt.Sprintf("%s belongs to the former cluster %s and is not fenced yet", r.Name, m.Cluster),
				"let it reach the messaging port of a recovered node, so that one of the two clusters stops. To give up " +
					"the updates that only the former cluster has, stop the nodes of " + m.Cluster + " and keep their files",
				[]string{r.Name}})
		case !c.belongs(&r) && !c.replaced(c.Local.Cluster):
			all = append(all, Finding{Critical,
				fmt.Sprintf("%s (%s) and %s (%s) belong to different clusters, and each may hold data that the other lacks",
					r.Name, m.Cluster, c.Local.Source, c.Local.Cluster),
				"decide which cluster to keep, stop the nodes of the other, move their directories to a safe place, " +
					"and restart them with empty directories and the current configuration file", []string{r.Name}})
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
func (c *Cluster) majorityAdvice() string {
	repairing := c.names(func(r *Report) bool { return r.lacksVote() && r.Health().Vote == core.VoteDamaged.String() })
	available := len(c.names(c.ableToVote)) + len(repairing)
	if available >= c.membership().Needed {
		return "wait while the damaged logs are repaired. If an entry cannot be recovered, this command will name its instance"
	}
	absent := func(r *Report) bool { return r.Voter && !c.ableToVote(r) && !r.lacksVote() }
	running := c.names(func(r *Report) bool {
		return absent(r) && (r.Response == nil && r.Connected || c.belongs(r) && r.Response.Cluster != "")
	})
	if available+len(running) >= c.membership().Needed {
		return "follow the advice about " + list(running) + pluralize(running, ", which is", ", which are") + " still running"
	}
	missing := c.names(func(r *Report) bool { return absent(r) && !slices.Contains(running, r.Name) })
	yielded := c.names(func(r *Report) bool { return r.Voter && r.fence().Yielded })
	if len(yielded) >= c.membership().Needed {
		return "a majority has yielded to this history, so " + c.recoveryAdvice()
	}
	if available+len(running)+len(missing) < c.membership().Needed {
		return "find the disks that last voted (one may not be mounted). If they are lost, " + c.recoveryAdvice()
	}
	return "bring back " + list(missing) + pluralize(missing, ", with its own disk", ", each with its own disk") +
		". If that is impossible, " + c.recoveryAdvice()
}

// recoveryAdvice returns the step that continues the cluster without a majority. It names the running node that holds
// the most, because the others may have no data at all.
func (c *Cluster) recoveryAdvice() string {
	holders := c.filter(func(r *Report) bool { return c.belongs(r) && !r.Response.Fenced && !r.Health().NoCopy })
	if len(holders) == 0 {
		return "start any other member that may have a copy, because no running node has the data. If there is none, " +
			advice.StartOver
	}
	best := slices.MaxFunc(holders, func(a, b *Report) int { return cmp.Compare(a.Health().Applied, b.Health().Applied) })
	return fmt.Sprintf(`stop %s and run arakoon cluster recover on it, which shows what may be lost: see "Loss of a `+
		`majority" in docs/operations/recovery.md`, best.Name)
}

// idleStandby reports a recovered cluster with fewer than three voters whose former voters are down while
// other learners are running. The master promotes only former voters, so a standby site needs an operator.
func idleStandby(c *Cluster) []Finding {
	m := c.membership()
	running := c.names(func(r *Report) bool {
		return m.Find(r.Name) != nil && !r.Voter && !r.Joining && !r.Returning && c.belongs(r)
	})
	down := c.names(func(r *Report) bool { return r.Returning && r.Response == nil })
	if c.master() == nil || m.Voters >= 3 || len(running) == 0 || len(down) == 0 {
		return nil
	}
	return []Finding{{Warning,
		fmt.Sprintf("The recovered cluster has fewer than three voters, and %s %s running without a vote",
			list(running), pluralize(running, "is", "are")),
		fmt.Sprintf("if %s will not return, run arakoon member promote NODE for %s, and arakoon member remove NODE "+
			"for %[1]s", list(down), list(running)), running}}
}

func awaitedDatacentres(c *Cluster) (all []Finding) {
	for _, name := range c.masterHealth().Awaited {
		next := "bring back a voter in that datacentre"
		if running := c.names(func(r *Report) bool { return r.Voter && r.Datacentre == name && r.Response != nil }); running != nil {
			next = "check the disk of " + list(running) + " and the connections to and from the master"
		}
		all = append(all, Finding{Severity: Critical, Summary: "Updates are waiting for datacentre " + name,
			Next: next + ", or run arakoon cluster locality --waive " + name})
	}
	return all
}

func waivedDatacentres(c *Cluster) (all []Finding) {
	for _, name := range c.masterHealth().Waived {
		all = append(all, Finding{Severity: Notice, Summary: "Datacentre " + name + " is waived: updates are acknowledged without it",
			Next: "once it has caught up, run arakoon cluster locality --restore " + name})
	}
	return all
}

// masterHealth returns the health reported by the master, falling back to that of the local node.
func (c *Cluster) masterHealth() *clusterinfo.Health { return c.membership().Health }

func membershipChange(c *Cluster) []Finding {
	m := c.membership()
	if !m.Changing {
		return nil
	}
	f := Finding{Severity: Notice, Next: "wait, and do not restart other nodes. Run arakoon status NODE to see its progress"}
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
	return []Finding{f}
}

func mixedVersions(c *Cluster) []Finding {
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
	return []Finding{{Severity: Notice, Summary: "The nodes run different versions: " + strings.Join(builds, "; "),
		Next: "finish the upgrade, one node at a time"}}
}

// mixedLeasePeriods reports a change of the lease period that has not reached all nodes. The cluster
// works in the meantime, with the period of whichever node is master.
func mixedLeasePeriods(c *Cluster) []Finding {
	var groups []string
	for _, period := range c.leasePeriods() {
		if names := c.names(func(r *Report) bool { return r.leasePeriod() == period }); len(names) > 0 {
			groups = append(groups, fmt.Sprintf("%v on %s", period, list(names)))
		}
	}
	if len(groups) < 2 {
		return nil
	}
	return []Finding{{Severity: Notice, Summary: "The nodes use different lease periods: " + strings.Join(groups, "; "),
		Next: "finish the change, by restarting one node at a time with the same configuration file"}}
}
