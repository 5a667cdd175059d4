package server

import (
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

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
		d = ExamineDataDir(c.Home)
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

// ExamineDataDir returns the facts about the directory "member" in dir, which are the fields EtcdData and InMember.
func ExamineDataDir(dir string) startup.Directory {
	d := startup.Directory{Path: dir}
	database := filepath.Join(dir, recovery.EtcdDatabase)
	hasPlaceholder := isPlaceholder(database)
	etcdLogs, _ := fs.Glob(os.DirFS(dir), recovery.EtcdLogDir+"/*.wal") // the pattern is valid
	if _, err := os.Lstat(database); err == nil && !hasPlaceholder || len(etcdLogs) > 0 {
		d.EtcdData = filepath.Join(dir, recovery.EtcdDir)
	}
	entries, _ := os.ReadDir(filepath.Join(dir, recovery.EtcdDir)) // opening the node's files reports the error
	d.InMember = hasPlaceholder || slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		return tlog.HoldsState(e.Name()) || strings.HasSuffix(e.Name(), ".db")
	})
	return d
}

func isPlaceholder(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	header, _ := io.ReadAll(io.LimitReader(f, int64(len(recovery.PlaceholderHeader)))) // a short header differs
	return string(header) == recovery.PlaceholderHeader
}

// RefuseEtcdDir returns an error if dir cannot be the home of a node, because its directory "member" holds the data
// of etcd or of a node with etcd's flags.
func RefuseEtcdDir(dir string) error {
	_, err := startup.Decide(startup.Config{}, ExamineDataDir(dir), nil)
	return err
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
