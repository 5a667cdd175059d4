package diagnosis

import (
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
)

// This file holds the only computation of which voters may fail. The verdict, the status page, the metrics for alerts
// and "arakoon node can-stop" all use it.

// NoteUnreachable begins the note of a voter to which the reporting node has no connection.
const NoteUnreachable = "unreachable"

// A link is a function that reports whether node a could collect the vote of node b. If both are the same node, it
// reports whether that node votes.
type link func(a, b *Report) bool

// linked implements the type link for the current state of the cluster. Each direction has its own connection,
// and a firewall can block only one of them. A vote needs a request and a response, so both nodes must report
// their connection.
func (c *Cluster) linked(a, b *Report) bool {
	return c.ableToVote(a) && c.ableToVote(b) && a.connects(b) && b.connects(a)
}

// intact implements the type link for a cluster without any fault.
func intact(a, b *Report) bool { return a.Voter && b.Voter }

// connects reports whether the node, which must have responded, can send messages to another voter. If the node is
// the master, it must also be counting that voter's vote. This is not required of a follower, which learns only
// late that another follower has regained its vote.
func (r *Report) connects(other *Report) bool {
	m := r.Response.Find(other.Name)
	return m != nil && (m.Votes || m.Voter && !r.Response.Serving && !strings.HasPrefix(m.Note, NoteUnreachable))
}

// These are the results of the function outage, apart from those that name a datacentre.
const (
	noMajority    = "updates and consistent reads stop"
	onlyForced    = noMajority + ": the option master allows no other master"
	onlyWitnesses = noMajority + ": the other voters are witnesses"
	noLinks       = noMajority + ": the other voters cannot reach each other"
)

// outage describes what happens if the named voters fail. It returns "" if the cluster then still commits updates.
func (c *Cluster) outage(linked link, failed ...string) string {
	m := c.membership()
	survives := func(r *Report) bool { return linked(r, r) && !slices.Contains(failed, r.Name) }
	votersOf := func(master *Report) []*Report {
		return c.filter(func(r *Report) bool { return survives(r) && linked(master, r) })
	}
	eligible := c.filter(func(r *Report) bool { return survives(r) && c.mayLead(r) })
	switch {
	case len(c.filter(survives)) < m.Needed:
		return noMajority
	case len(eligible) == 0 && m.File.Master != "":
		return onlyForced
	case len(eligible) == 0:
		return onlyWitnesses
	}
	masters := slices.DeleteFunc(eligible, func(r *Report) bool { return len(votersOf(r)) < m.Needed })
	if len(masters) == 0 {
		return noLinks
	}
	// A master that still reaches a majority keeps its role, at least for a disk timeout. Otherwise any
	// candidate may win, because elections ignore datacentres.
	if slices.Contains(masters, c.master()) {
		masters = []*Report{c.master()}
	}
	for _, master := range masters {
		for _, r := range c.filter(c.inRequiredDatacentre) {
			if !slices.ContainsFunc(votersOf(master), func(o *Report) bool { return o.Datacentre == r.Datacentre }) {
				return "updates wait until datacentre " + r.Datacentre + " is reachable or waived"
			}
		}
	}
	return ""
}

// mayLead reports whether the configuration allows a node to become master.
func (c *Cluster) mayLead(r *Report) bool {
	forced := c.membership().File.Master
	return r.Voter && !r.Witness && (forced == "" || forced == r.Name)
}

// inRequiredDatacentre reports whether the node is a voter in a datacentre that must acknowledge every update.
func (c *Cluster) inRequiredDatacentre(r *Report) bool {
	return r.Voter && c.membership().Rule == core.RuleLocality.String() &&
		!slices.Contains(c.masterHealth().Waived, r.Datacentre)
}

// maxTolerated limits the combinations that the function tolerated examines. It is the number of failures
// that a cluster of core.MaxVoters voters can tolerate.
const maxTolerated = core.MaxVoters / 2

// tolerated returns how many arbitrary voters among the named ones can fail without an outage, in addition to the
// voters in the argument failed. It returns at most limit, and -1 if there is an outage already.
func (c *Cluster) tolerated(voters, failed []string, limit int) int {
	if c.outage(c.linked, failed...) != "" {
		return -1
	}
	for i := 0; i < len(voters) && limit > 0; i++ {
		limit = 1 + c.tolerated(voters[i+1:], append(slices.Clip(failed), voters[i]), limit-1)
	}
	return limit
}
