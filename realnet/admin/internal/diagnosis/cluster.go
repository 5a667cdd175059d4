// Package diagnosis says what is wrong with a cluster, the worst first and each with the next step, and
// what the next failure would cost. Both are pure functions of what the nodes have reported.
//
// # Reading order
//
//	cluster      the reports, and what follows from them directly
//	findings     what a finding is; the checks in the order of their weight
//	master       checks of the whole cluster: master, datacentres, members, versions
//	nodes        checks of each node
//	cost         what the next failure would cost
//	words        lists, durations and sizes as people write them
package diagnosis

import (
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

// Cluster is what one node has found out about all.
type Cluster struct {
	Local       *client.Membership // the answer of the node that asks
	Nodes       []Report           // of each member, and of the node that asks
	LeasePeriod time.Duration
}

// Report is what is known of one node.
type Report struct {
	client.Member                    // as the node that asks knows it
	Answer        *client.Membership // nil: it gave none
	Failure       string             // why it gave none
	Connected     bool               // the node that asks can send it messages
	Disconnected  time.Duration      // for how long it could not; 0: it can, or never could
}

// Health returns what the node says of itself; nil if it hasn't answered, or its build doesn't tell.
func (r Report) Health() *client.Health {
	if r.Answer == nil {
		return nil
	}
	return r.Answer.Health
}

// names returns the nodes for which a condition holds.
func (c *Cluster) names(holds func(r *Report) bool) (names []string) {
	for i := range c.Nodes {
		if holds(&c.Nodes[i]) {
			names = append(names, c.Nodes[i].Name)
		}
	}
	return names
}

// master returns the node that serves, or else the one that the local node follows if only its client
// port is silent; nil if there is neither.
func (c *Cluster) master() *Report {
	i := slices.IndexFunc(c.Nodes, func(r Report) bool { return r.Answer != nil && r.Answer.Serving })
	if i < 0 {
		i = slices.IndexFunc(c.Nodes, func(r Report) bool { return r.Name == c.Local.Master && r.Answer == nil && r.Connected })
	}
	if i < 0 {
		return nil
	}
	return &c.Nodes[i]
}

// membership returns the members as the master knows them, or else as the local node does.
func (c *Cluster) membership() *client.Membership {
	if m := c.master(); m != nil && m.Answer != nil {
		return m.Answer
	}
	return c.Local
}

// votes reports whether a node is known to add to a majority now.
func (c *Cluster) votes(r *Report) bool {
	m := c.membership().Find(r.Name)
	h := r.Health()
	return m != nil && m.Votes && r.Answer != nil && r.Answer.Cluster != "" && (h == nil || !h.VoteLost && !h.Diverged && h.Hanging == "")
}

// lacksVote reports whether a voter runs, and says that it has no vote.
func (r *Report) lacksVote() bool {
	return r.Voter && r.Health() != nil && r.Health().VoteLost
}
