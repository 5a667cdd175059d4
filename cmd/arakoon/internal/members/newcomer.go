package members

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// checkNewcomer refuses a node that would never get its vote, before the order is in the log. It
// waits half of MasterTimeout for an answer: a node that was just started creates its files first.
func (c *Changer) checkNewcomer(ctx context.Context, n *config.Node) error {
	for end := time.Now().Add(c.MasterTimeout / 2); ; {
		a := ask(ctx, c.File, n)
		if a.err == nil || errors.Is(a.err, ErrOldBuild) || time.Now().After(end) || pause(ctx) != nil {
			return checkJoinable(a, c.last.Cluster)
		}
		c.Progress(n.Name + ": no answer yet at " + addressText(n))
	}
}

// checkJoinable says why a node can't join a cluster, if it can't.
func checkJoinable(a answer, cluster string) error {
	n := a.node
	m := a.membership
	switch {
	case errors.Is(a.err, ErrOldBuild):
		return fmt.Errorf("%s: %w", n.Name, a.err)
	case a.err != nil:
		return fmt.Errorf("%s doesn't answer at %s (%s). Next: on its machine, with cluster_incarnation = %s in the file: arakoon server --node %[1]s",
			n.Name, addressText(n), a.err.Error(), cluster)
	case m.Cluster == "" && m.File.Cluster == "":
		return fmt.Errorf("%s has found no cluster, and its file lets it found a second one. Next: put cluster_incarnation = %s into [global] there, "+
			"and start it again", n.Name, cluster)
	case cmp.Or(m.Cluster, m.File.Cluster) != cluster:
		return fmt.Errorf("%s is of another cluster, %s. Next: stop it, move the contents of its directories aside, "+
			"put cluster_incarnation = %s into its file, and start it again", n.Name, cmp.Or(m.Cluster, m.File.Cluster), cluster)
	}
	return checkSameSection(n, &m.File)
}

// checkSameSection refuses a node that runs with other options than the order would record. A
// witness recorded as a full voter could leave its datacentre without any copy of the data.
func checkSameSection(n *config.Node, own *client.NodeFile) error {
	for _, o := range []struct {
		key         string
		here, there any
	}{{"datacentre", n.Datacentre, own.Datacentre}, {"witness", n.Witness, own.Witness}, {"messaging_port", n.MessagingPort, own.MessagingPort}} {
		if o.here != o.there {
			return fmt.Errorf("%s runs with %s = %#v, and this file says %#v. Next: give the command the file with which it runs (--config)", n.Name, o.key, o.there, o.here)
		}
	}
	return nil
}
