//go:build e2e

package security

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// The locations at which the attacker records data.
const (
	atPorts               = "at the nodes' ports"
	atDeadNode            = "at a dead node's addresses"
	betweenNodes          = "between the nodes"
	betweenClientAndNodes = "between a client and the nodes"
)

const (
	secretKey   = "the-secret-key"
	secretValue = "the-secret-value"
)

// searchForLeaks has no valid certificate. It sends all kinds of requests to all ports, listens at
// the addresses of a dead node, and records the traffic of clients and nodes. None of the data may
// contain the cluster's ID or incarnation, a key or a value.
func searchForLeaks(ctx context.Context, a *attacker) {
	outsiders := a.outsiders(a.followers(ctx)[0])
	a.storeSecretThroughRelays(ctx)
	forEach(a.cluster.Names(), func(node string) {
		for _, o := range outsiders {
			o.queryAllPorts(ctx, node)
		}
	})
	// This step is not recorded. It only obtains the incarnation to search for.
	_, known := a.takeOverFollower(ctx)
	for _, o := range outsiders {
		o.recordCallersOf(ctx, known.self.Name)
	}

	secrets := []struct{ name, text string }{
		{"the cluster ID", a.clusterID},
		{"a key", secretKey},
		{"a value", secretValue},
		{"a key of the workload", workloadKey},
		{"the cluster incarnation", string(known.genesis.Cluster[:])},
		{"the cluster incarnation as text", known.genesis.Cluster.String()},
	}
	for _, location := range []string{atPorts, atDeadNode, betweenNodes, betweenClientAndNodes} {
		require.True(a.t, a.recorded.contains(location, ""), "nothing was recorded %s", location)
		for _, secret := range secrets {
			if a.recorded.contains(location, secret.text) {
				a.reportf("%w %s: %s", errSecretLeaked, location, secret.name)
			}
		}
	}
}

// storeSecretThroughRelays runs a well-behaved client whose connections are recorded.
func (a *attacker) storeSecretThroughRelays(ctx context.Context) {
	config := a.cluster.ClientConfig()
	for _, node := range config.Nodes {
		node.Addresses[0] = a.relay(ctx, betweenClientAndNodes, node.Addresses[0])
	}
	cl := a.newClient(ctx, config)
	require.NoError(a.t, cl.Set(ctx, secretKey, []byte(secretValue)))
	_, err := cl.Get(ctx, secretKey)
	require.NoError(a.t, err)
}

// queryAllPorts sends each port of a node all requests of its own protocol, and the first request
// of each other protocol. It does so with both supported versions of TLS.
func (a *attacker) queryAllPorts(ctx context.Context, node string) {
	requestsFor := map[string][][]byte{
		a.cluster.Address(node): a.clientRequests(),
		a.peerAddress(node):     a.peerRequests(node),
		a.adminAddress(node):    a.adminRequests(),
	}
	for address := range requestsFor {
		for intended, requests := range requestsFor {
			if intended != address {
				requests = requests[:1]
			}
			a.withMaxVersion(tls.VersionTLS12).recordResponses(ctx, address, requests)
			a.withMaxVersion(tls.VersionTLS13).recordResponses(ctx, address, requests)
		}
	}
}

// withMaxVersion returns an attacker that uses at most the given version of TLS. It records the
// certificates and CA names that it receives, even if the handshake fails.
func (a *attacker) withMaxVersion(version uint16) *attacker {
	if a.tls == nil {
		return a
	}
	received := a.recorded.newStream(atPorts)
	config := a.tls.Clone()
	config.MaxVersion = version
	config.VerifyConnection = func(state tls.ConnectionState) error {
		recordCertificates(received, state)
		return nil
	}
	config.GetClientCertificate = func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		_, _ = received.Write(slices.Concat(request.AcceptableCAs...))
		return a.tls.GetClientCertificate(request)
	}
	return &attacker{target: a.target, tls: config}
}

func recordCertificates(w io.Writer, state tls.ConnectionState) {
	for _, cert := range state.PeerCertificates {
		_, _ = w.Write(cert.Raw)
	}
}

// recordResponses sends each request on its own connection, and records the response.
func (a *attacker) recordResponses(ctx context.Context, address string, requests [][]byte) {
	// The timeout applies if the node keeps the connection open.
	const timeout = 300 * time.Millisecond
	for _, request := range requests {
		if conn, err := a.dial(ctx, address); err == nil {
			a.hits.Add(1)
			_ = conn.SetDeadline(time.Now().Add(timeout))
			_, _ = conn.Write(request)
			_, _ = io.Copy(a.recorded.newStream(atPorts), conn)
			_ = conn.Close()
		}
	}
}

// The requests for each port include a correct guess of the cluster ID, which no response may repeat.

func (a *attacker) clientRequests() [][]byte {
	everything := command.RangeEntries{First: command.Open(), Last: command.Open(), Max: -1}
	return [][]byte{
		wire.AppendCommand(wire.AppendPrologue(nil, "guess"), wire.OpStatistics),
		append(a.prologue(), encodeQuery(everything)...),
		wire.AppendIdentify(nil, ""),
		wire.AppendIdentify(nil, "guess"),
	}
}

func (a *attacker) peerRequests(to string) [][]byte {
	return [][]byte{hello("guess", "attacker", to), a.opening(a.peersOf(to)[0], to, forgedIdentity)}
}

func (a *attacker) adminRequests() [][]byte {
	endpoints := []string{
		"GET /statusz", "GET /", "GET /metrics", "GET /livez", "GET /readyz?verbose", "GET /none",
		"GET /debug/pprof/", "GET /debug/pprof/goroutine?debug=2", "GET /debug/pprof/profile?seconds=1",
		"POST /handover?to=none", "POST /locality", "POST /members", "POST /acknowledge", "POST /serve-alone",
		"POST /backup", "POST /backup/init",
	}
	headers := []string{
		"Accept: */*",
		admin.ClusterHeader + ": guess",
		admin.ClusterHeader + ": " + a.clusterID,
		admin.NodeHeader + ": guess",
		"Authorization: Bearer guess",
		"Authorization: Basic YWRtaW46Z3Vlc3M=",
	}
	var requests [][]byte
	for _, endpoint := range endpoints {
		for _, header := range headers {
			requests = append(requests, fmt.Appendf(nil, "%s HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n%s\r\n\r\n", endpoint, header))
		}
	}
	return requests
}

// recordCallersOf records the data that nodes, clients and operators send to a dead node.
func (a *attacker) recordCallersOf(ctx context.Context, dead string) {
	for _, address := range a.addressesOf(dead) {
		stop := a.listen(ctx, address, a.recordCaller)
		defer stop()
	}
	time.Sleep(redialInterval)
}

func (a *attacker) recordCaller(conn net.Conn) {
	received := a.recorded.newStream(atDeadNode)
	_, _ = conn.Write(welcome())
	_, _ = io.Copy(received, conn)
	if encrypted, ok := conn.(*tls.Conn); ok {
		recordCertificates(received, encrypted.ConnectionState())
	}
}
