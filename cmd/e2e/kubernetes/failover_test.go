//go:build e2e

package kubernetes

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// followGuide starts Arakoon, and prepares it and kubeadm as the guide describes.
func followGuide(t *testing.T) *guide {
	t.Helper()
	g := openGuide(t, harness.InitEtcdCluster(t, harness.EtcdOptions{}))
	g.configureKubeadm()
	g.follow("Grant the API server its role")
	return g
}

// TestKubernetesSurvivesMasterKills follows the guide, and then kills the master under load. The
// short form has one API server and one kill, and leaves out the Secrets and the snapshot.
func TestKubernetesSurvivesMasterKills(t *testing.T) {
	harness.RequireTools(t, "curl")
	g := followGuide(t)
	require.Empty(t, g.preflight())
	c := startControlPlane(t, g, harness.Size(2, 1))
	if !testing.Short() {
		restartWithSecrets(c)
	}
	c.startControllers()
	c.deploy("before")
	leaders := c.leaders()
	requireListMethod(t, g.store)

	w := startWorkload(c, "load")
	for range harness.Size(5, 1) {
		master := g.store.Master()
		t.Logf("killing the master %s", master)
		g.store.KillNodes(master)
		w.waitProgress()
		require.Equal(t, leaders, c.leaders())
		g.store.StartNodes(master)
		g.store.WaitHealthy()
		w.waitProgress()
	}
	w.finish(false)
	c.deploy("after")
	require.Equal(t, leaders, c.leaders())
	c.requireNoStoreErrors()

	require.Regexp(t, `^ok\{"health":"true".*\}\s*etcd_server_has_leader(\{.*\})? 1\n$`, g.follow("Monitoring"))
	if !testing.Short() {
		g.provide("etcdctl", etcdcluster.Etcdctl(t))
		g.provide("etcdutl", etcdcluster.Etcdutl(t))
		g.follow("Snapshots")
		require.Greater(t, len(c.readFile(g.path("kubernetes.db"))), secretCount*secretSize)
	}
}

// restartWithSecrets checks that an API server can read 200 MB of Secrets into its cache.
func restartWithSecrets(c *controlPlane) {
	s := createSecrets(c, secretCount)
	c.requireNoStoreErrors()
	start := time.Now()
	c.servers[0].process.Kill()
	c.startServer(0)
	s.requireWatch(c.servers[0])
	c.t.Logf("an API server restarted and delivered %d MB of Secrets in %s", len(s.digests)*secretSize/1e6, harness.Format(time.Since(start)))
	c.requireNoStoreErrors()
}

func TestControlPreflightDetectsDeadNode(t *testing.T) {
	g := followGuide(t)
	dead := g.store.Names()[2]
	g.store.KillNodes(dead)
	findings := g.preflight()
	require.Len(t, findings, 1)
	require.Contains(t, findings[0], "ExternalEtcdVersion")
	require.Contains(t, findings[0], g.store.EtcdAddress(dead))
}

func TestControlLostLeadershipIsDetected(t *testing.T) {
	g := followGuide(t)
	c := startControlPlane(t, g, 1)
	c.startControllers()
	c.leaders()
	g.store.KillNodes(g.store.Names()[1:]...)
	for _, name := range controllerNames {
		_, err := c.waitRenewed(name)
		require.ErrorContains(t, err, name+" has exited")
	}
}

func TestControlMissingRoleIsDetected(t *testing.T) {
	g := followGuide(t)
	g.shell(`arakoon user role --revoke kube-apiserver admin ""; arakoon user role kube-apiserver write /registry/`)
	c := startControlPlane(t, g, 1)
	c.createNamespace("writable")
	require.Regexp(t, storeErrors, string(c.readFile(c.servers[0].process.LogPath)))
}
