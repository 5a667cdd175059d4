//go:build e2e

package kubernetes

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// kubeadmCertificates lets kubeadm create the etcd certificates of a control plane node. It keeps an
// existing CA in the directory pki.
func kubeadmCertificates(t *testing.T, pki, host string) {
	config := filepath.Join(t.TempDir(), "kubeadm.yaml")
	require.NoError(t, os.WriteFile(config, fmt.Appendf(nil, `apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {advertiseAddress: 192.0.2.1}
nodeRegistration: {name: %s, criSocket: "unix:///unused"}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: v%s
certificatesDir: %s
`, host, kubernetesVersion, pki), 0o644))
	for _, phase := range []string{"etcd-ca", "etcd-server", "etcd-peer", "etcd-healthcheck-client", "apiserver-etcd-client"} {
		_, err := harness.Output("", program(t, "kubeadm"), "init", "phase", "certs", phase, "--config", config)
		require.NoError(t, err)
	}
}

func TestCertificatesOfKubeadmWorkUnchanged(t *testing.T) {
	names := []string{"cp1.example.org", "cp2.example.org", "cp3.example.org"}
	c := harness.NewEtcdCluster(t, harness.EtcdOptions{Names: names, Plaintext: true})
	pki := func(host string, file ...string) string {
		return filepath.Join(c.Dir(), "pki", host, filepath.Join(file...))
	}
	kubeadmCertificates(t, pki(names[0]), names[0])
	for _, host := range names[1:] {
		require.NoError(t, os.MkdirAll(pki(host, "etcd"), 0o755))
		for _, file := range []string{"ca.crt", "ca.key"} {
			require.NoError(t, os.Link(pki(names[0], "etcd", file), pki(host, "etcd", file)))
		}
		kubeadmCertificates(t, pki(host), host)
	}
	keyPair := func(stem string) string { return fmt.Sprintf("tls_cert = %s.crt\ntls_key = %[1]s.key\n", stem) }
	caFile := pki(names[0], "etcd", "ca.crt")
	require.NoError(t, c.Edit(func(text string) string {
		// A node can use either of its two certificates.
		for i, kind := range []string{"server", "server", "peer"} {
			text = harness.EditSection(text, names[i], func(s string) string { return s + keyPair(pki(names[i], "etcd", kind)) })
		}
		return strings.Replace(text, "[global]\n", "[global]\ntls_service = true\ntls_service_validate_peer = true\ntls_ca_cert = "+caFile+"\n"+
			keyPair(pki(names[0], "etcd", "healthcheck-client")), 1)
	}))
	c.MustRun("config", "check")
	c.StartNodes(names...)
	c.WaitHealthy()

	apiServer, err := tls.LoadX509KeyPair(pki(names[1], "apiserver-etcd-client.crt"), pki(names[1], "apiserver-etcd-client.key"))
	require.NoError(t, err)
	ca, err := os.ReadFile(caFile)
	require.NoError(t, err)
	roots := x509.NewCertPool()
	require.True(t, roots.AppendCertsFromPEM(ca))
	put := func(node string) error {
		conn, err := grpc.NewClient(c.EtcdAddress(node), grpc.WithNoProxy(),
			grpc.WithTransportCredentials(credentials.NewTLS(&tls.Config{RootCAs: roots, Certificates: []tls.Certificate{apiServer}})))
		require.NoError(t, err)
		defer conn.Close()
		_, err = pb.NewKVClient(conn).Put(t.Context(), &pb.PutRequest{Key: []byte("/registry/a")})
		return err
	}
	for _, node := range names {
		require.NoError(t, put(node), node)
	}

	c.MustRun("user", "add", "kube-etcd-healthcheck-client")
	require.ErrorIs(t, put(names[0]), rpctypes.ErrGRPCPermissionDenied)
	c.MustRun("user", "add", "kube-apiserver-etcd-client")
	c.MustRun("role", "grant", "kube-apiserver-etcd-client", "admin", "")
	require.NoError(t, put(names[0]))
	c.MustRun("tls", "issue", "alice")

	// On real machines, every node has the same path for its own certificate.
	shared := filepath.Join(c.Dir(), "shared.ini")
	text, err := os.ReadFile(c.ConfigPath())
	require.NoError(t, err)
	other := harness.EditSection(string(text), names[1], func(s string) string {
		return strings.NewReplacer(pki(names[1]), pki(names[0]), "127.0.0.1", "127.0.0.2").Replace(s)
	})
	require.NoError(t, os.WriteFile(shared, []byte(other), 0o644))
	c.MustRun("config", "check", shared)
	require.Contains(t, c.MustFail("config", "check", shared, "--node", names[1]), "issued to")
}
