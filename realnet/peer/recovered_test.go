package peer

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
)

// untimedConn is a connection that ignores SetDeadline.
type untimedConn struct{ net.Conn }

func (untimedConn) SetDeadline(time.Time) error { return nil }

// dialWithoutTimeouts disables dialTimeout and handshakeTimeout, for a test whose first dial must succeed.
func dialWithoutTimeouts(_ context.Context, network, address string) (net.Conn, error) {
	conn, err := net.Dial(network, address)
	if err != nil {
		return nil, err
	}
	return untimedConn{conn}, nil
}

// No node sends a message, so everything that is delivered comes from a handshake. n1 belongs to an
// ancestor of the cluster of n0, and n2 to an unrelated cluster.
func TestHandshake_RevealsARecoveryOnlyToOldMembers(t *testing.T) {
	es := endpoints(t, 3, func(_ int, c *Config) { c.Dialer.Connect = dialWithoutTimeouts })
	old := core.Incarnation{1}
	g := &core.Genesis{ClusterID: "ricky", Cluster: core.Incarnation{2}, Alpha: 16, Version: core.Version, Start: 5,
		Voters: []core.Voter{{Name: "n0", Member: 4, Incarnation: ownIncarnation}}, Ancestors: []core.Ancestor{{Cluster: old, Through: 5}}}
	for k, d := range []Directory{{Cluster: g.Cluster, Genesis: g},
		{Cluster: old, Notice: core.Obsolete{Successor: g.Cluster, HasExtraUpdates: true}}, {Cluster: core.Incarnation{3}}} {
		d.Seats = es[k].table.Load().Seats
		es[k].SetDirectory(d)
	}
	for _, e := range es[1:] {
		l, err := e.Peer("n0").dial(es[0].listeners[0].Addr().String())
		require.NoError(t, err)
		require.Equal(t, handshake.FingerprintOf(ownIncarnation), l.Disk)
		require.NoError(t, l.conn.Close())
	}
	require.Equal(t, &core.Identity{Genesis: g}, es[1].received()[0].Msg)
	require.Greater(t, es[1].received()[0].QuietFrom, g.Start+1, "the successor may have updates")
	require.Empty(t, es[2].received())
	nettest.Eventually(t, "the notice", func() bool { return len(es[0].received()) > 0 })
	for _, env := range es[0].received() {
		require.Equal(t, old, env.Cluster)
		require.Equal(t, &core.Obsolete{Successor: g.Cluster, HasExtraUpdates: true}, env.Msg)
	}
}
