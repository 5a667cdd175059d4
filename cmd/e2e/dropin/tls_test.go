//go:build e2e

package dropin

import (
	"crypto/tls"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
)

const bothUsages = "serverAuth,clientAuth"

// certificate creates NAME.crt and NAME.key with openssl, and returns their path without the extension. If ca is
// empty, the certificate is that of a new CA.
func certificate(t *testing.T, ca, name, usages string) string {
	harness.RequireTools(t, "openssl")
	stem := filepath.Join(t.TempDir(), name)
	args := []string{"req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "100",
		"-subj", "/CN=" + name, "-keyout", stem + ".key", "-out", stem + ".crt"}
	if ca != "" {
		args = append(args, "-CA", ca+".crt", "-CAkey", ca+".key", "-addext", "extendedKeyUsage="+usages,
			"-addext", "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=CA:FALSE")
	}
	_, err := harness.Output("", "openssl", args...)
	require.NoError(t, err)
	return stem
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
		m.set("TRUSTED_CA_FILE="+ca+".crt", "PEER_TRUSTED_CA_FILE="+ca+".crt")
	}
	m := all[0]
	wrong := *m
	wrong.set("TRUSTED_CA_FILE=" + certificate(t, "", "ca", "") + ".crt")
	wrong.requireRefusal("different CAs")
	wrong = *m
	wrong.setCertificate("PEER_", certificate(t, ca, "etcd-peer", bothUsages))
	wrong.requireRefusal("cannot share a certificate name")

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

	pair, err := tls.LoadX509KeyPair(alice+".crt", alice+".key")
	require.NoError(t, err)
	for _, from := range []string{"alice", "m1"} {
		conn, err := tls.Dial("tcp", strings.TrimPrefix(m.peers, "https://"),
			&tls.Config{Certificates: []tls.Certificate{pair}, InsecureSkipVerify: true})
		require.NoError(t, err)
		hello := handshake.Hello{Oldest: core.OldestVersion, Newest: core.Version, Cluster: "token", From: from, To: m.name}
		_, err = conn.Write(handshake.AppendHello(nil, hello))
		require.NoError(t, err)
		welcome, _, err := handshake.Read(conn)
		require.NoError(t, err)
		require.Contains(t, string(welcome), "the certificate is not that of the node")
		_ = conn.Close()
	}
}
