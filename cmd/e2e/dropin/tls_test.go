//go:build e2e

package dropin

import (
	"crypto/tls"
	"errors"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
)

const bothUsages = "serverAuth,clientAuth"

// certificate is like harness.Certificate, for the loopback address.
func certificate(t *testing.T, ca, name, usages string) string {
	return harness.Certificate(t, ca, name, usages, "IP:127.0.0.1")
}

func (m *member) setCertificate(prefix, stem string) {
	m.set(prefix+"CERT_FILE="+stem+".crt", prefix+"KEY_FILE="+stem+".key")
}

func TestTLSForClientsOnlyWorksWithASharedServerCertificate(t *testing.T) {
	ca := certificate(t, "", "ca", "")
	shared := certificate(t, ca, "etcd-server", "serverAuth")
	all := newMembers(t, 3, "https", "http")
	for _, m := range all {
		m.setCertificate("", shared)
	}
	start(all...)
	all[0].etcdctl("put", "key", "value", "--cacert", ca+".crt")
	require.Contains(t, all[0].arakoon("status", "--tls-ca-cert", ca+".crt"), "peers use plaintext")
	otherHost := strings.Replace(all[0].clients, "127.0.0.1", "localhost", 1)
	_, err := harness.Output("", harness.Binary(t), "list", "--tls-ca-cert", ca+".crt", "--endpoints", otherHost)
	require.ErrorContains(t, err, "none of the hosts")
	t.Setenv("ARAKOON_TLS_CA_CERT", ca+".crt")
	all[0].moveMaster("m1")
}

func TestStatusNeedsOnlyOneEndpointIfEachHostHasItsOwnCertificate(t *testing.T) {
	ca := certificate(t, "", "ca", "")
	all := newMembers(t, 2, "https", "http")
	all[0].clients = strings.Replace(all[0].clients, "127.0.0.1", "localhost", 1)
	all[0].set("ADVERTISE_CLIENT_URLS=" + all[0].clients)
	all[0].setCertificate("", harness.Certificate(t, ca, "first", "serverAuth", "DNS:localhost"))
	all[1].setCertificate("", certificate(t, ca, "second", "serverAuth"))
	for _, m := range all {
		m.launch()
	}
	all[0].waitOutput("The cluster is healthy", "status", "--tls-ca-cert", ca+".crt")
}

func TestTLSForPeersOnlyWorks(t *testing.T) {
	ca := certificate(t, "", "ca", "")
	all := newMembers(t, 2, "http", "https")
	for _, m := range all {
		m.setCertificate("PEER_", certificate(t, ca, m.name, bothUsages))
		m.set("PEER_TRUSTED_CA_FILE=" + ca + ".crt")
	}
	start(all...)
	all[0].etcdctl("put", "key", "value")
	all[0].moveMaster("m1")
}

func TestSeparateCertificatesKeepClientsAndNodesApart(t *testing.T) {
	ca := certificate(t, "", "ca", "")
	all := newMembers(t, 3, "https", "https")
	for _, m := range all {
		m.setCertificate("", certificate(t, ca, "etcd-server", "serverAuth"))
		m.setCertificate("PEER_", certificate(t, ca, m.name, bothUsages))
		m.set("TRUSTED_CA_FILE="+ca+".crt", "PEER_TRUSTED_CA_FILE="+ca+".crt", "PEER_CERT_ALLOWED_CN=m0,m1,m2")
	}
	m := all[0]
	start(all...)
	alice := certificate(t, ca, "alice", bothUsages)
	credentials := []string{"--cacert", ca + ".crt", "--cert", alice + ".crt", "--key", alice + ".key"}
	m.etcdctl(append(credentials, "put", "key", "value")...)
	for _, url := range []string{m.clients, m.metricsURL} {
		require.Equal(t, "200", httpStatus(append(credentials, url+"/health")...))
		require.Empty(t, httpStatus("--cacert", ca+".crt", url+"/health"), "a CA makes certificates mandatory")
	}
	t.Setenv("ARAKOON_TLS_CA_CERT", ca+".crt")
	t.Setenv("ARAKOON_TLS_CERT", alice+".crt")
	m.arakoon("user", "add", "alice")
	m.moveMaster("m2")

	for _, from := range []string{"alice", "m1"} {
		require.False(t, m.acceptsHello(alice, from))
	}
}

func clientConfig(t *testing.T, stem string) *tls.Config {
	pair, err := tls.LoadX509KeyPair(stem+".crt", stem+".key")
	require.NoError(t, err)
	return &tls.Config{InsecureSkipVerify: true,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }}
}

// acceptsHello reports whether the member accepts the certificate of a caller that claims to be the named peer.
func (m *member) acceptsHello(stem, from string) bool {
	conn, err := tls.Dial("tcp", strings.TrimPrefix(m.peers, "https://"), clientConfig(m.t, stem))
	require.NoError(m.t, err) // in TLS 1.3, the server verifies the certificate later
	defer conn.Close()
	hello := handshake.Hello{Oldest: core.OldestVersion, Newest: core.Version, Cluster: "token", From: from, To: m.name}
	_, _ = conn.Write(handshake.AppendHello(nil, hello)) // if this fails, so does the read
	welcome, _, err := handshake.Read(conn)
	return err == nil && !strings.Contains(string(welcome), "the certificate is not that of the node")
}

// servesVersion is like acceptsHello for etcd.
func (m *member) servesVersion(stem string) bool {
	client := http.Client{Transport: &http.Transport{TLSClientConfig: clientConfig(m.t, stem), DisableKeepAlives: true}}
	response, err := client.Get(m.peers + "/version")
	return err == nil && response.Body.Close() == nil
}

func TestPeersAreAcceptedAsByEtcd(t *testing.T) {
	ca := certificate(t, "", "ca", "")
	callers := map[string]string{
		"own address":      certificate(t, ca, "peer", bothUsages),
		"another name":     certificate(t, ca, "other", "clientAuth"),
		"another address":  harness.Certificate(t, ca, "peer", bothUsages, "IP:192.0.2.1"),
		"no address":       harness.Certificate(t, ca, "peer", bothUsages, ""),
		"host name":        harness.Certificate(t, ca, "peer", bothUsages, "IP:192.0.2.1,DNS:localhost"),
		"wildcard":         harness.Certificate(t, ca, "peer", bothUsages, "DNS:*.invalid"),
		"only for servers": certificate(t, ca, "peer", "serverAuth"),
		"another CA":       certificate(t, certificate(t, "", "ca", ""), "peer", bothUsages),
	}
	own := harness.Certificate(t, ca, "peer", bothUsages, "IP:127.0.0.1,DNS:localhost")
	for _, variable := range []string{"PEER_CLIENT_CERT_AUTH=true", "PEER_SKIP_CLIENT_SAN_VERIFICATION=true",
		"PEER_CERT_ALLOWED_CN=peer", "PEER_CERT_ALLOWED_HOSTNAME=localhost"} {
		ours := newMembers(t, 1, "http", "https")[0]
		theirs := newMembers(t, 1, "http", "https")[0]
		theirs.binary = etcdcluster.Binary(t)
		for _, m := range []*member{ours, theirs} {
			m.setCertificate("PEER_", own)
			m.set("PEER_TRUSTED_CA_FILE="+ca+".crt", variable)
			start(m)
		}
		require.True(t, theirs.servesVersion(own))
		for name, stem := range callers {
			assert.Equal(t, theirs.servesVersion(stem), ours.acceptsHello(stem, "m1"), "%s: %s", variable, name)
		}
		ours.process.Kill()
		theirs.process.Kill()
	}
}

// This is the layout of k3s and RKE2, with a certificate for each direction in addition.
func TestPeersMayShareCertificatesOfTheirOwnCA(t *testing.T) {
	clientCA := certificate(t, "", "clients", "")
	peerCA := certificate(t, "", "peers", "")
	caller := certificate(t, peerCA, "etcd-peer", "clientAuth")
	all := newMembers(t, 3, "https", "https")
	for _, m := range all {
		m.setCertificate("", certificate(t, clientCA, "etcd-server", "serverAuth"))
		m.setCertificate("CLIENT_", certificate(t, clientCA, "etcd-client", "clientAuth"))
		m.setCertificate("PEER_", certificate(t, peerCA, "etcd-peer", "serverAuth"))
		m.setCertificate("PEER_CLIENT_", caller)
		m.set("TRUSTED_CA_FILE="+clientCA+".crt", "PEER_TRUSTED_CA_FILE="+peerCA+".crt")
	}
	m := all[0]
	elsewhere := *all[2]
	elsewhere.setCertificate("PEER_", harness.Certificate(t, peerCA, "etcd-peer", "serverAuth", "IP:192.0.2.1"))
	elsewhere.launch()
	m.launch()
	require.NoError(t, m.process.Poll(t.Context(), timeout, func() error {
		if log := m.log(); !strings.Contains(log, "not valid for its address") {
			return errors.New(log)
		}
		return nil
	}))
	elsewhere.process.Kill()
	start(all[1:]...)
	m.waitReady()

	named := certificate(t, clientCA, "m1", bothUsages)
	require.False(t, m.acceptsHello(named, "m1"))
	require.Empty(t, httpStatus("--cacert", clientCA+".crt", "--cert", caller+".crt", "--key", caller+".key", m.clients+"/health"))

	// A node's certificate could not add the first user. This certificate does not identify a node, because the CA of
	// clients has issued it.
	t.Setenv("ARAKOON_TLS_CA_CERT", clientCA+".crt")
	t.Setenv("ARAKOON_TLS_CERT", named+".crt")
	m.arakoon("user", "add", "m1")
	m.etcdctl("--cacert", clientCA+".crt", "--cert", named+".crt", "--key", named+".key", "alarm", "list")

	// A user with the name of the peers' certificate can be removed.
	m.arakoon("user", "add", "etcd-peer")
	m.arakoon("user", "remove", "etcd-peer")
	m.moveMaster("m2")
	require.Contains(t, m.arakoon("status"), "healthy")
	require.NotContains(t, all[1].log(), "will refuse this node's certificate")
	require.NotContains(t, all[1].log(), "wrong key usage")
}

func TestSelfSignedCertificatesEncryptAndAreKept(t *testing.T) {
	all := newMembers(t, 3, "https", "https")
	for _, m := range all {
		m.set("AUTO_TLS=true", "PEER_AUTO_TLS=true")
	}
	start(all...)
	m := all[0]
	own := filepath.Join(harness.Dir(t), "cert.pem")
	_, err := harness.Output("", "cp", filepath.Join(m.dir, "fixtures/client/cert.pem"), own)
	require.NoError(t, err)
	m.process.Kill()
	start(m)
	m.etcdctl("put", "key", "value", "--cacert", own)
	require.Contains(t, m.log(), "peers are not authenticated")
	require.NotContains(t, m.log(), "ignored a client certificate")
}

func TestOnlyTheMetricsMayUseTLS(t *testing.T) {
	ca := certificate(t, "", "ca", "")
	own := certificate(t, ca, "etcd", bothUsages)
	m := newMembers(t, 1, "http", "http")[0]
	url := strings.Replace(m.metricsURL, "http", "https", 1)
	m.setCertificate("", own)
	m.set("LISTEN_METRICS_URLS="+url, "TRUSTED_CA_FILE="+ca+".crt")
	start(m)
	m.etcdctl("put", "key", "value")
	m.arakoon("status")
	require.Empty(t, httpStatus("--cacert", ca+".crt", url+"/metrics"))
	require.Equal(t, "200", httpStatus("--cacert", ca+".crt", "--cert", own+".crt", "--key", own+".key", url+"/metrics"))
}

func TestEachClientURLHasItsOwnScheme(t *testing.T) {
	ca := certificate(t, "", "ca", "")
	own := certificate(t, ca, "etcd", bothUsages)
	credentials := []string{"--cacert", ca + ".crt", "--cert", own + ".crt", "--key", own + ".key"}
	for _, binary := range []string{etcdcluster.Binary(t), harness.NamedEtcd(t, harness.Binary(t))} {
		m := newMembers(t, 1, "https", "http")[0]
		m.binary = binary
		plain := *newMembers(t, 1, "http", "http")[0]
		socket := member{t: t, clients: "unix://" + filepath.Join(t.TempDir(), "s")}
		m.setCertificate("", own)
		m.set("TRUSTED_CA_FILE="+ca+".crt", "LISTEN_METRICS_URLS="+plain.metricsURL,
			"LISTEN_CLIENT_URLS="+strings.Join([]string{plain.clients, m.clients, socket.clients}, ","))
		for range 2 { // the second process finds the socket of the first
			start(m)
			m.etcdctl(append(credentials, "put", "key", "value")...)
			require.Empty(t, httpStatus("--cacert", ca+".crt", m.clients+"/health"))
			require.Equal(t, "key\nvalue", plain.etcdctl("get", "key"))
			require.Equal(t, "key\nvalue", socket.etcdctl("get", "key"))
			for _, url := range []string{plain.clients, plain.metricsURL} {
				for _, path := range []string{"/health", "/metrics", "/readyz"} {
					require.Equal(t, "200", httpStatus(url+path), "%s %s", binary, url+path)
				}
			}
			m.process.Kill()
		}
	}
}
