//go:build e2e

package kubernetes

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// migration moves a control plane between etcd and Arakoon, which use the same ports and
// certificates. It follows the steps in docs/guides/migrating-from-etcd.md.
type migration struct {
	*controlPlane
	arakoon     *harness.Operator
	etcd        *etcdcluster.Cluster
	etcdOptions etcdcluster.Options
	secrets     *secrets
}

func TestMigrationFromEtcdAndBackKeepsObjects(t *testing.T) {
	arakoon := harness.NewEtcdCluster(t, harness.EtcdOptions{})
	g := openGuide(t, arakoon)
	g.provide("etcdctl", etcdcluster.Etcdctl(t))
	g.provide("etcdutl", etcdcluster.Etcdutl(t))
	g.configureKubeadm()

	m := &migration{arakoon: arakoon}
	nodes := arakoon.Config().Nodes
	m.etcdOptions.TLS = &etcdcluster.TLS{CA: arakoon.Config().TLS.CA, Cert: nodes[0].TLSCert, Key: nodes[0].TLSKey}
	for _, n := range nodes {
		m.etcdOptions.ClientPorts = append(m.etcdOptions.ClientPorts, n.EtcdPort)
	}
	m.etcd = etcdcluster.Start(t, m.etcdOptions)
	m.controlPlane = startControlPlane(t, g, 2)
	m.secrets = createSecrets(m.controlPlane, harness.Size(secretCount, 20))
	m.startControllers()
	m.deploy("on-etcd")
	m.createCustomResource()

	m.checkMove("to-arakoon", m.moveToArakoon)
	m.checkMove("to-etcd", m.moveToEtcd)
}

const customResourceDefinition = `{"metadata": {"name": "things.example.org"}, "spec": {
	"group": "example.org", "scope": "Cluster", "names": {"plural": "things", "kind": "Thing"},
	"versions": [{"name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": {"type": "object"}}}]}}`

func (m *migration) createCustomResource() {
	m.create("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", customResourceDefinition)
	m.waitFor(m.servers[0].process, "the custom resource", func(ctx context.Context) error {
		return m.servers[0].create(ctx, "/apis/example.org/v1/things", `{"apiVersion": "example.org/v1", "kind": "Thing", "metadata": {"name": "thing"}}`)
	})
}

// runEtcdctl runs a command with the certificate of the user admin.
func (m *migration) runEtcdctl(url, command string) {
	files := m.arakoon.Config().TLS
	m.guide.shell(fmt.Sprintf("etcdctl --endpoints %s --cacert %s --cert %s --key %s %s",
		url, files.CA, files.Cert, files.Key, command))
}

func (m *migration) moveToArakoon() {
	leader, err := m.etcd.Leader(m.t.Context())
	require.NoError(m.t, err)
	// The leader has every acknowledged write, and accepts no more once it is alone.
	for i := range m.etcd.Endpoints() {
		if i != leader {
			require.NoError(m.t, m.etcd.Kill(i))
		}
	}
	m.runEtcdctl(m.arakoon.EtcdURLs()[leader], "snapshot save etcd.db")
	m.etcd.Close()
	m.guide.shell("arakoon restore etcd.db --node arakoon_0")
	m.arakoon.StartNodes(m.arakoon.Names()...)
	m.arakoon.WaitHealthy()
	m.guide.shell("arakoon user add kube-apiserver --role admin")
}

// addRoot adds the user without which an etcd that requires authentication is not healthy.
func (m *migration) addRoot(url string) {
	m.runEtcdctl(url, "user add root:secret")
	m.runEtcdctl(url, "user grant-role root root")
}

func (m *migration) moveToEtcd() {
	m.addRoot(m.arakoon.EtcdURLs()[0])
	m.guide.shell(`arakoon user role --revoke kube-apiserver admin ""`)
	m.runEtcdctl(m.arakoon.EtcdURLs()[0], "snapshot save arakoon.db")
	m.arakoon.StopNodes(m.arakoon.Names()...)
	options := m.etcdOptions
	options.Restore = []string{m.guide.path("bin", "etcdutl"), "snapshot", "restore", m.guide.path("arakoon.db"), "--bump-revision=1000000", "--mark-compacted"}
	m.etcd = etcdcluster.Start(m.t, options)
	m.runEtcdctl(m.arakoon.EtcdURLs()[0], "user grant-role kube-apiserver root")
}

// checkMove runs move under load, and checks the objects and the control plane afterwards.
func (m *migration) checkMove(name string, move func()) {
	t := m.t
	before := m.settledInventory()
	during := startWorkload(m.controlPlane, "during-move-"+name)
	start := time.Now()
	move()
	moved := time.Since(start)
	during.waitProgress()
	m.waitCaches("caches-" + name)
	cached := time.Since(start)
	for _, s := range m.servers {
		m.waitReady(s)
	}
	// The history is not moved, so a watch may expire. It must not skip events silently.
	during.finish(true)
	t.Logf("%s: the steps took %s, writes were down for %s, and the caches were current after %s",
		name, harness.Format(moved), harness.Format(during.longestPause), harness.Format(cached))

	stored := map[string]string{}
	for path := range before {
		found, err := m.servers[0].getMetadata(t.Context(), path)
		require.NoError(t, err)
		stored[path] = identity(path, found)
	}
	require.Empty(t, harness.Differences(before, stored), "in the store")
	for i, s := range m.servers {
		listed := m.inventory(s)
		maps.DeleteFunc(listed, func(path, _ string) bool { return before[path] == "" })
		require.Empty(t, harness.Differences(before, listed), "in the lists of API server %d", i)
		m.secrets.requireWatch(s)
	}
	t.Logf("%s: %d objects kept their UID and resourceVersion", name, len(before))

	m.restartExitedControllers()
	m.deploy("moved-" + name)
	startWorkload(m.controlPlane, "after-move-"+name).finish(false)
	// Nothing in this test starts an API server again, so these are the original processes.
	for _, s := range m.servers {
		require.NoError(t, s.process.Running())
	}
}

// restartExitedControllers does the work of a kubelet. A controller exits if the downtime exceeds
// the 10 s in which it must renew its Lease.
func (m *migration) restartExitedControllers() {
	for _, name := range controllerNames {
		if _, err := m.waitRenewed(name); err != nil {
			require.Contains(m.t, strings.ToLower(string(m.readFile(m.controllers[name].LogPath))), "leaderelection lost", "%v", err)
			m.t.Logf("%s lost its leadership during the downtime, and is started again", name)
			m.startController(name)
		}
	}
	m.leaders()
}

// waitCaches waits until the API servers' caches of ConfigMaps and Secrets follow the new store.
func (m *migration) waitCaches(namespace string) {
	path := m.createNamespace(namespace)
	for _, resource := range []string{"/configmaps", "/secrets"} {
		m.create(path+resource, named("new"))
		for _, s := range m.servers {
			m.waitFor(s.process, "the cache of "+resource, func(ctx context.Context) error {
				_, err := s.get(ctx, path+resource+"/new?resourceVersion=0")
				return err
			})
		}
	}
}

// rewritten matches the objects that Kubernetes itself writes periodically or after a downtime.
var rewritten = regexp.MustCompile(`/namespaces/kube-system/leases/|/namespaces/default/(endpoints|endpointslices)/kubernetes$`)

// identity returns the properties of an object that a move must preserve.
func identity(path string, m metadata) string {
	if rewritten.MatchString(path) {
		return m.UID
	}
	return fmt.Sprint(m.ResourceVersion, " ", m.UID)
}

// inventory returns the identity of every object of every kind, by path.
func (m *migration) inventory(s *apiServer) map[string]string {
	ctx := m.t.Context()
	var discovery struct {
		Groups []struct{ PreferredVersion struct{ GroupVersion string } }
	}
	require.NoError(m.t, s.call(ctx, http.MethodGet, "/apis", "", &discovery))
	prefixes := []string{"/api/v1"}
	for _, group := range discovery.Groups {
		prefixes = append(prefixes, "/apis/"+group.PreferredVersion.GroupVersion)
	}
	objects := map[string]string{}
	for _, prefix := range prefixes {
		var group struct {
			Resources []struct {
				Name  string
				Verbs []string
			}
		}
		require.NoError(m.t, s.call(ctx, http.MethodGet, prefix, "", &group))
		for _, resource := range group.Resources {
			// Resources that cannot be watched are computed, not stored.
			if !slices.Contains(resource.Verbs, "watch") {
				continue
			}
			var items []object
			// An API server rejects lists while it fills the cache of a resource again.
			m.waitFor(s.process, "a list of "+resource.Name, func(ctx context.Context) (err error) {
				items, err = s.listMetadata(ctx, prefix+"/"+resource.Name)
				return err
			})
			for _, item := range items {
				path := prefix
				if item.Metadata.Namespace != "" {
					path += "/namespaces/" + item.Metadata.Namespace
				}
				path += "/" + resource.Name + "/" + item.Metadata.Name
				objects[path] = identity(path, item.Metadata)
			}
		}
	}
	return objects
}

// settledInventory returns the inventory once the controllers have stopped changing objects.
func (m *migration) settledInventory() map[string]string {
	var objects map[string]string
	m.waitFor(m.servers[0].process, "the controllers to finish their work", func(context.Context) error {
		previous := objects
		time.Sleep(2 * time.Second)
		objects = m.inventory(m.servers[0])
		if differences := harness.Differences(previous, objects); differences != "" {
			return fmt.Errorf("objects are changing: %s", differences)
		}
		return nil
	})
	require.Contains(m.t, objects, "/apis/example.org/v1/things/thing")
	require.Greater(m.t, len(objects), len(m.secrets.digests))
	return objects
}
