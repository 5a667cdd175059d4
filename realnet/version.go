package realnet

import (
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/handshake"
)

// clusterVersion is the version that the cluster speaks, as far as this node knows. A peer
// that speaks only lower ones couldn't read what is in the log, so it gets no connection.
type clusterVersion struct {
	p atomic.Pointer[core.NewerError] // nil: the first
}

// raise takes in what the cluster speaks, and since which instance.
func (c *clusterVersion) raise(version byte, since core.Instance) {
	if now := c.p.Load(); version > 1 && (now == nil || now.Cluster < version) {
		c.p.Store(&core.NewerError{Cluster: version, Since: since})
	}
}

// oldest is the lowest version that a peer must speak.
func (c *clusterVersion) oldest() byte {
	if now := c.p.Load(); now != nil {
		return max(now.Cluster, core.OldestVersion)
	}
	return core.OldestVersion
}

// allows says why a connection of a version is of no more use; nil if it is.
func (c *clusterVersion) allows(version byte) error {
	now := c.p.Load()
	if now == nil || version >= now.Cluster {
		return nil
	}
	return &core.NewerError{Cluster: now.Cluster, Since: now.Since, Speaks: version}
}

// agree returns the version of a connection, or why there can't be one.
func (c *clusterVersion) agree(h handshake.Hello) (version byte, reason string) {
	if err := c.allows(h.Newest); err != nil {
		return 0, outdated + err.Error()
	}
	if version = handshake.Agree(h, c.oldest()); version == 0 {
		return 0, fmt.Sprintf("this node speaks versions %d to %d, the other %d to %d: replace builds one version at a time",
			c.oldest(), core.Version, h.Oldest, h.Newest)
	}
	return version, ""
}

// outdated is how a refusal begins that tells a peer to use a newer build.
const outdated = "too old: "

// refused notes what a refusal says of this build.
func (p *peer) refused(reason string) {
	if why, ok := strings.CutPrefix(reason, outdated); ok {
		p.outdated.Store(&why)
	} else {
		p.outdated.Store(nil)
	}
}
