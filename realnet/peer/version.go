package peer

import (
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
)

// clusterVersion is the version that the cluster speaks, as far as this node knows. A peer
// that speaks only lower ones couldn't read what is in the log, so it gets no connection.
type clusterVersion struct {
	current atomic.Pointer[core.NewerError] // nil: the first
}

// advance records the cluster's version, which never decreases.
func (c *clusterVersion) advance(version byte, since core.Instance) {
	if now := c.current.Load(); version > 1 && (now == nil || now.Cluster < version) {
		c.current.Store(&core.NewerError{Cluster: version, Since: since})
	}
}

// oldest is the lowest version that a peer must speak.
func (c *clusterVersion) oldest() byte {
	if now := c.current.Load(); now != nil {
		return max(now.Cluster, core.OldestVersion)
	}
	return core.OldestVersion
}

// allows says why a connection of a version is of no more use; nil if it is.
func (c *clusterVersion) allows(version byte) error {
	now := c.current.Load()
	if now == nil || version >= now.Cluster {
		return nil
	}
	return &core.NewerError{Cluster: now.Cluster, Since: now.Since, Speaks: version}
}

// agree returns the version of a connection, or why there can't be one.
func (c *clusterVersion) agree(h handshake.Hello) (version byte, reason string) {
	if err := c.allows(h.Newest); err != nil {
		return 0, outdatedPrefix + err.Error()
	}
	version = handshake.Agree(h, c.oldest())
	if version == 0 {
		return 0, fmt.Sprintf("this node speaks versions %d to %d, the other %d to %d: replace builds one version at a time",
			c.oldest(), core.Version, h.Oldest, h.Newest)
	}
	return version, ""
}

// SetVersion records the protocol version that the cluster speaks, and since which instance.
func (t *Transport) SetVersion(version byte, since core.Instance) { t.version.advance(version, since) }

// outdatedPrefix is how a refusal begins that tells a peer to use a newer build.
const outdatedPrefix = "too old: "

// recordOutdated records whether a refusal says that this build is too old.
func (p *Peer) recordOutdated(reason string) {
	if why, ok := strings.CutPrefix(reason, outdatedPrefix); ok {
		p.outdated.Store(&why)
	} else {
		p.outdated.Store(nil)
	}
}
