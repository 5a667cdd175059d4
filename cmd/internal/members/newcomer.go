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
	return cmp.Or(checkSameSection(n, &m.File), checkKnowsVoter(m, ms))
}

// checkKnowsVoter returns an error if neither the log nor the configuration file of a node names a current
// voter. Such a node would never catch up, because it calls no voter, and refuses callers that it does not know.
func checkKnowsVoter(node, cluster *clusterinfo.Membership) error {
	known := func(m clusterinfo.Member) bool {
		return m.Voter && (node.Find(m.Name) != nil || slices.Contains(node.File.Nodes, m.Name))
	}
	if node.File.Nodes == nil || slices.ContainsFunc(cluster.Members, known) {
		return nil
	}
	return fmt.Errorf("%s knows none of the current voters, so it could not catch up. Next: install its current "+
		"bundle or configuration file, and restart it", node.Source)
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
