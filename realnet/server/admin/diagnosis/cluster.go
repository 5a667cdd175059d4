// Package diagnosis analyzes the health reports of a cluster's nodes. It lists the cluster's
// problems by severity, each with a next step for the operator, and describes the impact of one
// more failure. Both results are pure functions of the reports. The status page and the command
// "arakoon status" both show its [Verdict]. This package is not a supported API.
//
// # Reading order
//
//	cluster.go    the reports, and facts derived from them
//	verdict.go    the overall result
//	findings.go   the Finding type, and the list of checks in priority order
//	master.go     cluster-wide checks: master, datacentres, membership and versions
//	histories.go  conflicting histories, and a new cluster that waits for its voters
//	stores.go     stores that differ although no majority confirms one of them
//	nodes.go      per-node checks
//	backup.go     checks and description of continuous backup
//	outage.go     whether the cluster works without certain voters
//	impact.go     the impact of one more failure, and of stopping a node
//	format.go     formatting of lists, durations and sizes
package diagnosis

import (
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

// Cluster holds the reports that the local node has collected about all nodes.
type Cluster struct {
	Local       *clusterinfo.Membership // the local node's own view of the membership
	Nodes       []Report                // one report for each member and for the local node
	LeasePeriod time.Duration           // the local node's lease period
	outside     bool                    // the reports were collected by a caller that is not a node
}

// FromOutside returns the cluster as seen by a caller that is not a node. The best-informed node that
// responded takes the place of the local node, and provides Member and Connected of the reports.
func FromOutside(reports []Report) *Cluster {
	c := &Cluster{Nodes: reports, Local: &clusterinfo.Membership{Health: &clusterinfo.Health{}}, outside: true}
	for _, r := range reports {
		if r.Response != nil && (c.silent() || betterInformed(r.Response, c.Local)) {
			c.Local = r.Response
			c.LeasePeriod = r.leasePeriod()
		}
	}
	for i := range reports {
		if m := c.Local.Find(reports[i].Name); m != nil {
			reports[i].Member = *m
			reports[i].Connected = m.Votes
		}
	}
	return c
}

// betterInformed prefers a recovered cluster to its ancestors, unless a conflict has stopped it. It then prefers
// the master, a node that can vote, and the node that has applied more.
func betterInformed(a, b *clusterinfo.Membership) bool {
	votes := core.VoteCounts.String()
	generation := func(m *clusterinfo.Membership) int {
		if m.Health.StoppedByConflict() {
			return 0
		}
		return len(m.Ancestors)
	}
	switch {
	case generation(a) != generation(b):
		return generation(a) > generation(b)
	case a.Serving != b.Serving:
		return a.Serving
	case (a.Health.Vote == votes) != (b.Health.Vote == votes):
		return a.Health.Vote == votes
	}
	return a.Health.Applied > b.Health.Applied
}

// silent reports whether no node has responded to a caller outside the cluster.
func (c *Cluster) silent() bool { return c.Local.Source == "" }

// belongs reports whether a node has responded as part of the local node's cluster, or of any cluster
// while the local node has none.
func (c *Cluster) belongs(r *Report) bool {
	return r.Response != nil && (r.Response.Cluster == c.Local.Cluster || c.Local.Cluster == "")
}

// A Report holds the information collected about one node.
type Report struct {
	clusterinfo.Member                         // the member as known to the local node
	Response           *clusterinfo.Membership // nil if the node did not respond, and otherwise includes its Health
	Failure            string                  // reason why the node did not respond
	Err                error                   // cause of Failure, if there is an error for it
	Connected          bool                    // whether the local node has a peer connection to the node
	// Disconnected is the time since the peer connection was lost. It is 0 if the node is connected
	// or has never been connected.
	Disconnected time.Duration
}

// Health returns the health that the node reported, or nil if the node did not respond.
func (r Report) Health() *clusterinfo.Health {
	if r.Response == nil {
		return nil
	}
	return r.Response.Health
}

// leasePeriod returns the lease period that the node reported, or 0 if it did not respond.
func (r *Report) leasePeriod() time.Duration {
	if h := r.Health(); h != nil {
		return time.Duration(h.LeasePeriodMS) * time.Millisecond
	}
	return 0
}

// leasePeriods returns the distinct lease periods of the local node and of the nodes that reported
// one, in ascending order.
func (c *Cluster) leasePeriods() []time.Duration {
	periods := []time.Duration{c.LeasePeriod}
	for i := range c.Nodes {
		if period := c.Nodes[i].leasePeriod(); period != 0 {
			periods = append(periods, period)
		}
	}
	slices.Sort(periods)
	return slices.Compact(periods)
}

// filter returns the reports that satisfy the predicate.
func (c *Cluster) filter(holds func(r *Report) bool) (all []*Report) {
	for i := range c.Nodes {
		if holds(&c.Nodes[i]) {
			all = append(all, &c.Nodes[i])
		}
	}
	return all
}

// names returns the names of the nodes that satisfy the predicate.
func (c *Cluster) names(holds func(r *Report) bool) (names []string) {
	for _, r := range c.filter(holds) {
		names = append(names, r.Name)
	}
	return names
}

// master returns the report of the node that is serving as master, or nil if there is none. A
// master whose client port did not respond still counts, provided that the local node regards it as
// the master and has a peer connection to it.
func (c *Cluster) master() *Report {
	i := slices.IndexFunc(c.Nodes, func(r Report) bool { return c.belongs(&r) && r.Response.Serving })
	if i < 0 {
		i = slices.IndexFunc(c.Nodes, func(r Report) bool { return r.Name == c.Local.Master && r.Response == nil && r.Connected })
	}
	if i < 0 {
		return nil
	}
	return &c.Nodes[i]
}

// membership returns the master's view of the membership, falling back to the local node's view.
func (c *Cluster) membership() *clusterinfo.Membership {
	if m := c.master(); m != nil && m.Response != nil {
		return m.Response
	}
	return c.Local
}

// Votes reports whether a node is known to count towards a majority at the moment.
func (c *Cluster) Votes(r *Report) bool {
	m := c.membership().Find(r.Name)
	return m != nil && m.Votes && c.ableToVote(r)
}

// ableToVote reports whether a node is a working voter according to its own response, whichever nodes can reach it.
func (c *Cluster) ableToVote(r *Report) bool {
	h := r.Health()
	return r.Voter && c.belongs(r) && r.connects(r) && !h.VoteLost && !h.Diverged && h.Hanging == ""
}

// Lag returns the number of instances by which a node that has responded is behind. A node without a master
// does not learn of new instances, so the lag that it reports is replaced by the distance to the master.
func (c *Cluster) Lag(r *Report) uint64 {
	h := r.Health()
	if master := c.master(); master != nil && r.Response.Master == "" && c.belongs(r) {
		return max(h.Applied+h.Lag, c.masterHealth().Applied) - h.Applied
	}
	return h.Lag
}

// lacksVote reports whether the node is a voter that reported that it currently cannot vote.
func (r *Report) lacksVote() bool {
	return r.Voter && r.Health() != nil && r.Health().VoteLost
}
