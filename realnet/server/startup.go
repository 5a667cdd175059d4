package server

import (
	"os"
	"path/filepath"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/kvstore/recovery"
	"github.com/openvstorage/arakoon-go/kvstore/startup"
	"github.com/openvstorage/arakoon-go/realnet/address"
)

// decideStart gathers the facts for startup.Decide, and applies its decision to c. A node with etcd's flags has
// already converted its directory or probed its peers, and now starts like any other.
func (c *Config) decideStart() error {
	d := startup.Directory{Path: c.Home}
	if c.Disk == nil {
		d.EtcdData = FindEtcdData(c.Home)
	}
	if log, err := c.logDisk(); err == nil { // opening the log reports the error
		d.ClusterID, d.Name = tlog.Owner(log, ".")
	}
	self := &c.Nodes[c.self()]
	decision, err := startup.Decide(startup.Config{
		Name: c.Name, Address: self.LogAddress(), ClusterID: c.ClusterID, LeasePeriod: c.LeasePeriod,
		Existing: c.ExplicitBootstrap, Alone: len(c.Nodes) == 1,
		Private: self.LogAddress() == "" || address.OnlyLoopback(self.IPs) && !c.NamesPeerURL,
	}, d, nil)
	c.listenFirst = decision.ListenFirst
	return err
}

// FindEtcdData returns the path of etcd's log or database in the data directory dir, or "" if there is neither.
func FindEtcdData(dir string) string {
	for _, name := range []string{"wal", "snap"} {
		path := filepath.Join(dir, recovery.EtcdDir, name)
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}
	return ""
}

// RefuseEtcdDir returns an error if dir is a data directory of etcd (see startup.EtcdDataError).
func RefuseEtcdDir(dir string) error {
	if path := FindEtcdData(dir); path != "" {
		return startup.EtcdDataError(dir, path)
	}
	return nil
}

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
