package members

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// checkNewcomer rejects a node that could never become a voter, before the request is written to
// the log. It waits up to half of MasterTimeout for a response, because a node that has just
// started must create its files first.
func (c *Changer) checkNewcomer(ctx context.Context, n *config.Node) error {
	for end := time.Now().Add(c.MasterTimeout / 2); ; {
		a := queryNode(ctx, c.File, n)
		if a.err == nil || time.Now().After(end) || pause(ctx) != nil {
			return checkJoinable(a, c.last)
		}
		c.Progress(n.Name + ": no response yet from " + addressText(n))
	}
}

// checkJoinable returns an error if the node's response shows that it cannot join the cluster that
// ms describes.
func checkJoinable(a response, ms *clusterinfo.Membership) error {
	cluster := ms.Cluster
	n := a.node
	m := a.membership
	switch {
	case a.err != nil:
		return fmt.Errorf("%s does not respond at %s (%s). Next: on the new node's machine, run arakoon install %[1]s.bundle --start. "+
			"Without a bundle, set cluster_incarnation = %[4]s in the configuration file and run: arakoon server --node %[1]s", n.Name, addressText(n), a.err.Error(), cluster)
	case m.Cluster == "" && m.File.Cluster == "" && m.File.ExplicitBootstrap:
	case m.Cluster == "" && m.File.Cluster == "":
		return fmt.Errorf("node %s has no cluster_incarnation and could bootstrap a second cluster. Next: set cluster_incarnation = %s in its [global] section, "+
			"and start it again", n.Name, cluster)
	case m.Cluster != cluster && (m.Cluster != "" || !ms.Matches(m.File.Cluster)):
		return fmt.Errorf("%s belongs to another cluster, %s. Next: stop it, move the contents of its directories to a safe place (they may be the only copy of that cluster's data), "+
			"set cluster_incarnation = %s in its configuration file, and start it again", n.Name, cmp.Or(m.Cluster, m.File.Cluster), cluster)
	}
	return cmp.Or(checkSameSection(n, &m.File), checkKnowsVoter(n, m, ms))
}

// checkKnowsVoter returns an error if a node could never come into contact with the cluster. A node calls only
// the nodes that its log or its configuration file lists as voters, and refuses callers that it does not know.
// The master calls a node that is to become a voter, but never one that is to remain a learner.
func checkKnowsVoter(n *config.Node, node, cluster *clusterinfo.Membership) error {
	connects := func(m clusterinfo.Member) bool {
		logged := node.Find(m.Name)
		nodeCalls := slices.Contains(node.File.Voters, m.Name) || logged != nil && logged.Voter
		masterCalls := n.Voter() && m.Voter && logged != nil
		return m.Name != n.Name && (nodeCalls || masterCalls)
	}
	if node.File.Voters == nil || slices.ContainsFunc(cluster.Members, connects) {
		return nil
	}
	return fmt.Errorf("%s knows none of the current voters, so it could not catch up. Next: install its current "+
		"bundle or configuration file, and restart it", n.Name)
}

// checkSameSection returns an error if the node is running with options that differ from those in
// the membership request. For example, recording a witness as a full voter could leave its
// datacentre without any copy of the data.
func checkSameSection(n *config.Node, own *clusterinfo.NodeFile) error {
	for _, o := range []struct {
		key         string
		here, there any
	}{{"datacentre", n.Datacentre, own.Datacentre}, {"witness", n.Witness, own.Witness}, {"messaging_port", n.MessagingPort, own.MessagingPort}} {
		if o.here != o.there {
			return fmt.Errorf("%s runs with %s = %#v, but this configuration file specifies %#v. Next: use --config to pass the file that the node runs with", n.Name, o.key, o.there, o.here)
		}
	}
	return nil
}
