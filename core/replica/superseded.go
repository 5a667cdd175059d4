package replica

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
)

// checkSuperseded sets the files aside once the Node has proof that the cluster has abandoned its
// branch. The node then rejoins empty.
func (r *Replica) checkSuperseded(now core.Time) {
	c := r.node.Superseded()
	if c == nil {
		return
	}
	text := fmt.Sprintf("acknowledged writes may have been lost: this node's log differed from that of master %s at instance %d and ended at instance %d. "+
		"This happens if a majority of the disks is restored from older copies. The cluster continues with the master's history, and this node rejoins empty",
		c.Master, c.From, c.Through)
	r.reopen(now, Reopen{Reason: "its history conflicts with that of master " + c.Master, SetAside: true, Label: "superseded",
		Incident: &Incident{Kind: IncidentWritesLost, Text: text}})
}
