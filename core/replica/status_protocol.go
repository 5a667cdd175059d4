package replica

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
)

// ProtocolStatus is what the node knows of the cluster's rules and of the others'
// digests.
type ProtocolStatus struct {
	Rule        core.Rule
	Datacentres []string // of the voters
	Setting     core.Setting
	// Version is what the cluster speaks, Since the instance that brought it (0: it began
	// so), Speaks the newest that this node speaks.
	Version, Speaks byte
	Since           core.Instance
	Awaited         []string // of them, those without which nothing more is chosen, though a majority holds it
	// Differences are what the configuration file says otherwise than the cluster was
	// made, one sentence each.
	Differences []string
	// ChainsCompared and DigestsCompared count the marks of a peer that were held
	// against own ones; Divergence says what was found wrong.
	ChainsCompared, DigestsCompared uint64
	// TooFar says who last spoke in a ballot that can't be; "" if nobody did.
	TooFar     string
	Divergence string
}

func (r *Replica) protocolStatus() ProtocolStatus {
	n := r.node
	s := ProtocolStatus{Rule: n.Rule(), Setting: n.Setting(), Awaited: n.Awaited(), Differences: n.Differences(), Divergence: n.Divergence()}
	s.Speaks = n.Speaks()
	s.Version, s.Since = n.Version()
	s.Datacentres = n.Membership().Datacentres()
	s.ChainsCompared, s.DigestsCompared = n.Compared()
	if from, b := n.TooFar(); !b.IsZero() {
		s.TooFar = fmt.Sprintf("ballot %v, in which %s or somebody in its name spoke, is too far above this node's own: refused", b, r.node.NameOf(from))
	}
	return s
}
