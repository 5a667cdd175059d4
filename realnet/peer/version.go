package peer

import (
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
)

// clusterVersion tracks the cluster's protocol version as known to this node. Peers that support
// only older versions are refused, because they could not decode the log.
type clusterVersion struct {
	// current holds the cluster's protocol version and the instance at which it took effect. It is
	// nil until the first call of advance.
	current atomic.Pointer[core.NewerError]
}

// advance records the cluster's protocol version. The recorded version never decreases.
func (c *clusterVersion) advance(version byte, since core.Instance) {
	if now := c.current.Load(); now == nil || now.Cluster < version {
		c.current.Store(&core.NewerError{Cluster: version, Since: since})
	}
}

// oldest returns the cluster's protocol version, below which no connection is possible. A hello announces
// it even if it is below core.OldestPeerVersion, because hasCluster depends on that.
func (c *clusterVersion) oldest() byte {
	if now := c.current.Load(); now != nil {
		return max(now.Cluster, core.OldestVersion)
	}
	return core.OldestVersion
}

// allows returns an error if version is older than the cluster's protocol version.
func (c *clusterVersion) allows(version byte) error {
	now := c.current.Load()
	if now == nil || version >= now.Cluster {
		return nil
	}
	return &core.NewerError{Cluster: now.Cluster, Since: now.Since, MaxVersion: version}
}

// agree negotiates the protocol version of a connection. If there is no acceptable version, it
// returns 0 and the reason.
func (c *clusterVersion) agree(h handshake.Hello) (version byte, reason string) {
	if h.Newest < core.OldestPeerVersion {
		return 0, outdatedPrefix + unsupportedRelease(h.Newest)
	}
	if err := c.allows(h.Newest); err != nil {
		return 0, outdatedPrefix + err.Error()
	}
	version = handshake.Agree(h, c.oldest(), core.Version)
	if version == 0 {
		return 0, fmt.Sprintf("this node supports protocol versions %d to %d, but the other node supports %d to %d: upgrade one version at a time",
			max(c.oldest(), core.OldestPeerVersion), core.Version, h.Oldest, h.Newest)
	}
	return version, ""
}

// unsupportedRelease explains why there can be no connection with a node whose newest protocol version is below
// core.OldestPeerVersion. The text can appear in the logs of both nodes.
func unsupportedRelease(newest byte) string {
	return fmt.Sprintf("a node that supports at most protocol version %d cannot run beside a release after 0.4.0: "+
		"upgrade that node to release 0.4.0 first", newest)
}

// SetVersion records the cluster's protocol version and the instance at which it took effect.
func (t *Transport) SetVersion(version byte, since core.Instance) { t.version.advance(version, since) }

// outdatedPrefix starts a refusal reason which indicates that the dialling node must be upgraded.
// It is part of the wire format.
const outdatedPrefix = "too old: "

// recordOutdated records whether the peer refused this node because its protocol version is too
// old.
func (p *Peer) recordOutdated(reason string) {
	if why, ok := strings.CutPrefix(reason, outdatedPrefix); ok {
		p.outdated.Store(&why)
	} else {
		p.outdated.Store(nil)
	}
}
