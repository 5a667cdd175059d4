//go:build e2e

package kubernetes

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// The control plane writes all the time, so the way back is the one with a snapshot.
func TestExchangeOfTheBinaryAndTheWayBackKeepObjects(t *testing.T) {
	// This cluster never starts. It only provides the ports and the certificates.
	unused := harness.NewEtcdCluster(t, harness.EtcdOptions{})
	g := openGuide(t, unused)
	g.provide("etcdctl", etcdcluster.Etcdctl(t))
	g.configureKubeadm()
	arakoon, etcdutl := harness.NamedEtcd(t, harness.Binary(t)), etcdcluster.Etcdutl(t)

	m := &migration{arakoon: unused}
	nodes := unused.Config().Nodes
	m.etcdOptions.TLS = &etcdcluster.TLS{
		CA: unused.Config().TLS.CA, Cert: nodes[0].TLSCert, Key: nodes[0].TLSKey, Peers: true,
	}
	for _, n := range nodes {
		m.etcdOptions.ClientPorts = append(m.etcdOptions.ClientPorts, n.EtcdPort)
	}
	m.etcd = etcdcluster.Start(t, m.etcdOptions)
	m.controlPlane = startControlPlane(t, g, harness.Size(2, 1))
	m.secrets = createSecrets(m.controlPlane, harness.Size(secretCount, 20))
	m.startControllers()
	m.deploy("on-etcd")
	m.createCustomResource()

	m.checkMove("to-arakoon", func() { m.etcd.Convert(t, arakoon) })
	m.checkMove("to-etcd", func() {
		// The first user enables access control, which ends the writes of the API servers.
		files, url := unused.Config().TLS, unused.EtcdURLs()[0]
		_, err := harness.Output("", harness.Binary(t), "user", "add", "admin", "--endpoints", url,
			"--tls-ca-cert", files.CA, "--tls-cert", files.Cert, "--tls-key", files.Key)
		require.NoError(t, err)
		m.addRoot(url)
		m.runEtcdctl(url, "snapshot save arakoon.db")
		m.etcd.Close()
		m.etcdOptions.Restore = []string{etcdutl, "snapshot", "restore", g.path("arakoon.db"),
			"--bump-revision=1000000", "--mark-compacted"}
		m.etcd = etcdcluster.Start(t, m.etcdOptions)
		m.runEtcdctl(url, "auth disable")
	})
}
