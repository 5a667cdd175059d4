//go:build e2e

package faults

import (
	"fmt"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/adminclient"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
)

const (
	// plaintextWarning is part of the output of "arakoon status" while a port is used without TLS.
	plaintextWarning = "receiving plaintext connections"
	// tlsRequired is part of the reason that the client port and the messaging port send when they
	// reject a plaintext connection.
	tlsRequired = "speaks TLS"
	// tlsMismatch is part of the error that our clients return for a plaintext request to a TLS port.
	tlsMismatch = "the remote side uses TLS"
)

// TestClusterMigratesToTLSWithoutDowntime enables TLS with two rolling restarts. No operation may be
// refused, and only the node that is being restarted may leave an outcome unknown.
func TestClusterMigratesToTLSWithoutDowntime(t *testing.T) {
	s := startPlaintextScenario(t)
	plaintextConfig := s.cluster.Config()

	s.round(t, "tls init", func() { s.initTLS(t) })
	for _, name := range s.cluster.Names() {
		s.round(t, "restart "+name+" with optional TLS", func() { s.restart(t, name) })
	}
	s.round(t, "switch the clients to TLS", func() { s.switchClientsToTLS(t) })
	s.makeTLSMandatory(t)
	for _, name := range s.cluster.Names() {
		s.round(t, "restart "+name+" with mandatory TLS", func() { s.restart(t, name) })
	}
	s.finish(t)
	require.NoError(t, s.load.checkAvailable())

	for _, name := range s.cluster.Names() {
		node := plaintextConfig.Node(name)
		require.ErrorContains(t, s.probe(t, certs.Dialer{}, name), tlsRequired, "client port of %s", name)
		_, err := adminclient.Status(waitContext(t), plaintextConfig, node, true)
		require.ErrorContains(t, err, tlsMismatch, "admin port of %s", name)
		require.Contains(t, s.plaintextPeerRejection(t, node), tlsRequired, "messaging port of %s", name)
	}
}

// TestControlMigrationWithoutOptionalTLSRejectsClients omits the phase in which the nodes accept
// both plaintext and TLS.
func TestControlMigrationWithoutOptionalTLSRejectsClients(t *testing.T) {
	parallelIfShort(t)
	s := startPlaintextScenario(t)
	s.initTLS(t)
	s.makeTLSMandatory(t)
	waitAck(t, s.load.Acks.Next())
	require.NoError(t, s.load.checkAvailable(), "no node has been restarted yet")

	// The first restarted node cannot reach its plaintext peers and does not become healthy, so a
	// pause replaces the wait for health.
	for _, name := range s.cluster.Names() {
		s.load.stoppedNodes.Store(name, true)
		require.NoError(t, s.cluster.Stop(name))
		require.NoError(t, s.cluster.Start(name))
		time.Sleep(leasePeriod)
	}
	s.load.stop()
	require.ErrorContains(t, s.load.checkAvailable(), tlsMismatch)
}

func startPlaintextScenario(t *testing.T) *scenario {
	t.Helper()
	s := startScenario(t, localcluster.Options{})
	s.startLoad(t, workloadOptions{config: s.cluster.ClientConfig(), clients: 16, reconnecting: 4, timeout: longTimeout})
	return s
}

// initTLS creates the certificates and adds them to the configuration file, with tls_optional set.
func (s *scenario) initTLS(t *testing.T) {
	s.command(t, "tls", "init")
	require.NoError(t, s.cluster.Reload())
}

// makeTLSMandatory removes tls_optional from the configuration file.
func (s *scenario) makeTLSMandatory(t *testing.T) {
	err := s.cluster.Edit(func(text string) string { return strings.Replace(text, "tls_optional = true\n", "", 1) })
	require.NoError(t, err)
}

// switchClientsToTLS restarts the clients with TLS. "arakoon status" must warn about plaintext
// connections before the switch, and stop doing so after it.
func (s *scenario) switchClientsToTLS(t *testing.T) {
	// The warning may make the command exit with a status other than 0.
	out, err := s.tryCommand(t, "status")
	require.Contains(t, string(out), plaintextWarning, "error of the command: %v", err)

	cfg := s.cluster.ClientConfig()
	cfg.TLSOptional = false
	s.load.stop()
	require.NoError(t, s.client.Close())
	s.connect(t, cfg)
	s.load.config = cfg
	s.load.start(t)

	s.waitFor(t, "the plaintext warning to disappear", func() error {
		time.Sleep(500 * time.Millisecond) // Each attempt starts a process.
		out, err := s.tryCommand(t, "status")
		if strings.Contains(string(out), plaintextWarning) {
			return fmt.Errorf("arakoon status still warns:\n%s", out)
		}
		return err
	})
}

// plaintextPeerRejection connects to the messaging port of a node in plaintext, posing as one of its
// peers. It requires the node to reject the connection, and returns the node's reason.
func (s *scenario) plaintextPeerRejection(t *testing.T, node *config.Node) string {
	t.Helper()
	conn, err := net.DialTimeout("tcp", net.JoinHostPort(node.IPs[0], strconv.Itoa(node.MessagingPort)), longTimeout)
	require.NoError(t, err)
	defer func() { _ = conn.Close() }()
	require.NoError(t, conn.SetDeadline(time.Now().Add(longTimeout)))
	_, err = conn.Write(handshake.AppendHello(nil, handshake.Hello{
		Oldest:  core.Version,
		Newest:  core.Version,
		Cluster: s.cluster.Config().ClusterID,
		From:    s.namesExcept(node.Name)[0],
		To:      node.Name,
	}))
	require.NoError(t, err)
	response, _, err := handshake.Read(conn)
	require.NoError(t, err)
	version, reason, err := handshake.DecodeWelcome(response)
	require.NoError(t, err)
	require.Zero(t, version, "%s accepted a plaintext peer", node.Name)
	return reason
}
