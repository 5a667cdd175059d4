package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

func noMaster(c *Cluster) []Finding {
	if c.master() != nil {
		return nil
	}
	voting := len(c.names(c.votes))
	m := c.membership()
	f := Finding{Severity: Critical, What: "There is no master, though a majority votes",
		Next: fmt.Sprintf("wait %s for the election; then look at the messaging ports, and at the nodes' logs", Duration(2*c.LeasePeriod))}
	switch {
	case m.Voters == 0:
		f.What = "There is no master: the cluster has not been founded, or this node has not heard of it"
		f.Next = "start all nodes of the file"
	case voting < m.Needed:
		f.What, f.Next = fmt.Sprintf("There is no master: %d of %d voters can vote, and a majority is %d", voting, m.Voters, m.Needed), c.wayToMajority()
	}
	return []Finding{f}
}

// wayToMajority says how a cluster with too few votes gets enough.
func (c *Cluster) wayToMajority() string {
	missing := c.names(func(r *Report) bool { return r.Voter && !c.votes(r) && (!r.lacksVote() || r.Health().Damaged) })
	if len(c.names(c.votes))+len(missing) < c.membership().Needed {
		return `look for the disks that voted last (is one not mounted?); else see "Loss of a majority" in docs/operations/recovery.md`
	}
	return "bring back " + list(missing) + choose(missing, ", with its own disk", ", each with its own disk")
}

func awaitedDatacentres(c *Cluster) (all []Finding) {
	for _, name := range c.masterHealth().Awaited {
		all = append(all, Finding{Severity: Critical, What: "Updates wait for datacentre " + name,
			Next: "bring a voter of it back, or arakoon cluster locality waive " + name})
	}
	return all
}

func waivedDatacentres(c *Cluster) (all []Finding) {
	for _, name := range c.masterHealth().Waived {
		all = append(all, Finding{Severity: Notice, What: "Datacentre " + name + " is waived: updates are acknowledged without it",
			Next: "when it has caught up, arakoon cluster locality restore " + name})
	}
	return all
}

// masterHealth returns what the master says of itself, or else the local node, or else the zero value.
func (c *Cluster) masterHealth() *client.Health {
	return cmp.Or(c.membership().Health, c.Local.Health, &client.Health{})
}

func changeOfMembers(c *Cluster) []Finding {
	m := c.membership()
	if !m.Changing {
		return nil
	}
	f := Finding{Severity: Notice, Next: "wait, and touch no other node; arakoon member ls says what it waits for"}
	var changes []string
	for _, member := range m.Members {
		if member.Joining {
			changes = append(changes, member.Name+" joins")
			f.Nodes = append(f.Nodes, member.Name)
		} else if member.Leaving {
			changes = append(changes, member.Name+" leaves")
			f.Nodes = append(f.Nodes, member.Name)
		}
	}
	f.What = strings.TrimSuffix("A change of members is under way: "+list(changes), ": ")
	return []Finding{f}
}

func mixedVersions(c *Cluster) []Finding {
	var builds []string
	for _, r := range c.Nodes {
		if r.Answer != nil && !slices.Contains(builds, buildOf(&r)) {
			builds = append(builds, buildOf(&r))
		}
	}
	if len(builds) < 2 {
		return nil
	}
	for i, build := range builds {
		builds[i] = build + " on " + list(c.names(func(r *Report) bool { return r.Answer != nil && buildOf(r) == build }))
	}
	return []Finding{{Severity: Notice, What: "The nodes run different versions: " + strings.Join(builds, "; "),
		Next: "finish the upgrade, one node at a time"}}
}

func buildOf(r *Report) string {
	if h := r.Health(); h != nil {
		return h.Build
	}
	return "an older one"
}
