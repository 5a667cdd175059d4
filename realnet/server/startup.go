package server

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
)

// startupTarget is the log position that a node must reach after startup before its state is
// reasonably recent. Until then the state may be arbitrarily old, for example because a node with
// an empty disk replays the entire log. The position is fixed when the node first learns of a
// master. It covers all instances that were then known to be chosen or had to be replayed.
type startupTarget struct {
	fixed    bool
	instance core.Instance
}

// reached reports whether the node has applied the target instance. Until a master is known, it
// first updates the target from st. An empty node needs a master, because it cannot know whether the cluster
// has users.
func (g *startupTarget) reached(st *replica.Status) bool {
	if !g.fixed {
		g.fixed = st.Master != ""
		g.instance = max(st.HighestKnownCommit, st.ReplayThrough)
	}
	return st.Applied >= g.instance && (g.fixed || st.Applied > 0)
}
