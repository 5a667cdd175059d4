package peer

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
)

// greeted sends a hello and returns the response.
func greeted(t *testing.T, e *endpoint, h handshake.Hello) (version byte, reason string, read func([]byte) (int, error), write func([]byte) (int, error)) {
	t.Helper()
	conn := dialRaw(t, e)
	_, err := conn.Write(handshake.AppendHello(nil, h))
	require.NoError(t, err)
	msg, _, err := handshake.Read(conn)
	require.NoError(t, err)
	version, reason, err = handshake.DecodeWelcome(msg)
	require.NoError(t, err)
	return version, reason, conn.Read, conn.Write
}

// A peer of an older version is accepted until the cluster version rises. It then receives an error
// with the next step, even if it was already connected.
func TestTransport_AnOldVersionIsAcceptedUntilTheClusterUpgrades(t *testing.T) {
	es := endpoints(t, 1, func(_ int, c *Config) {
		c.Nodes = append(c.Nodes, Node{Name: "n1", IPs: []string{"127.0.0.1"}, MessagingPort: 1})
	})
	old := hello(core.OldestVersion, core.OldestPeerVersion, "ricky", "n1", "n0")
	version, _, read, write := greeted(t, es[0], old)
	require.Equal(t, core.OldestPeerVersion, version)

	es[0].version.advance(core.Version+1, 17)
	e := core.Envelope{From: 1, To: 0, Msg: &core.Chosen{Commit: 1}}
	_, err := write(frameOf(core.OldestPeerVersion, core.AppendEnvelope(nil, &e)))
	require.NoError(t, err)
	_, err = read(make([]byte, 1))
	require.Error(t, err, "the connection of the old version stays open")
	require.Empty(t, es[0].received())

	version, reason, _, _ := greeted(t, es[0], old)
	require.Zero(t, version)
	newer := &core.NewerError{Cluster: core.Version + 1, Since: 17, MaxVersion: core.OldestPeerVersion}
	require.Equal(t, outdatedPrefix+newer.Error(), reason)
	_, reason, _, _ = greeted(t, es[0], hello(core.Version+2, core.Version+3, "ricky", "n1", "n0"))
	require.Contains(t, reason, "upgrade one version at a time")
}

// The cluster version does not matter, because this binary cannot decode the messages of that release.
func TestTransport_ACallerOfRelease030IsToldToUpgrade(t *testing.T) {
	es := endpoints(t, 1, func(_ int, c *Config) {
		c.Nodes = append(c.Nodes, Node{Name: "n1", IPs: []string{"127.0.0.1"}, MessagingPort: 1})
	})
	for clusterVersion := core.OldestVersion; clusterVersion <= core.Version; clusterVersion++ {
		es[0].SetVersion(clusterVersion, 17)
		version, reason, _, _ := greeted(t, es[0], hello(core.OldestVersion, core.OldestPeerVersion-1, "ricky", "n1", "n0"))
		require.Zero(t, version)
		require.Contains(t, reason, "upgrade that node to release 0.4.0 first")
	}
}

// A hello announces the cluster version as its lowest version, so a listener of release 0.3.0 may accept it.
func TestPeer_RefusesAListenerOfRelease030(t *testing.T) {
	dialler, listener := net.Pipe()
	defer dialler.Close()
	go func() {
		defer listener.Close()
		_, _, _ = handshake.Read(listener)
		_, _ = listener.Write(handshake.AppendWelcome(nil, core.OldestPeerVersion-1, ""))
	}()
	_, err := new(Peer).sendHello(dialler, hello(core.OldestVersion, core.Version, "ricky", "n0", "n1"))
	require.ErrorContains(t, err, "upgrade that node to release 0.4.0 first")
}
