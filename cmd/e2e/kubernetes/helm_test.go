//go:build e2e && linux

package kubernetes

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

const (
	// testValues fits the chart onto one small machine.
	testValues  = " --set topologyKey=,resources.requests.cpu=10m,resources.requests.memory=64Mi,backup.claim=backups"
	helmInstall = "helm install arakoon " + chartPath + testValues + " --set image=arakoon:next "
	helmUpgrade = "helm upgrade arakoon " + chartPath + " --reuse-values "
	// helmUninstall also waits for the pods, which Helm does not own.
	helmUninstall = "helm uninstall arakoon --cascade foreground --wait\n"
)

func TestHelmReleaseKeepsWritesAndCreatesOneCluster(t *testing.T) {
	c := startKubernetes(t)
	if c == nil {
		return
	}
	r := newRelease(c)
	r.run(helmInstall + "--set storage.className=missing\n" +
		"kubectl wait --for=create --timeout=2m secret/arakoon-tls\n" + helmUninstall + deleteVolumes)
	r.run(r.block("Install", "sh") + testValues)
	r.run(r.block("Add a user", "sh"))
	r.incarnation = r.membership().Cluster
	r.startWriter()
	r.requireVoters(3)

	for _, step := range []struct {
		script string
		voters int
	}{
		{r.block("Scale and upgrade", "sh"), 5},
		{helmUpgrade + "--set replicas=3 --wait", 3},
		{helmUpgrade + "--set replicas=5 --wait", 5},
		{"kubectl delete pvc/data-arakoon-0 pod/arakoon-0", 5},
		{"if " + helmUpgrade + "--set backup.restore=true; then false; fi\n" +
			"kubectl logs job/arakoon-check-empty | grep 'has its data'", 5},
		{r.block("Renew the certificates", "sh"), 5},
		{helmUpgrade + "--set image=arakoon:next --wait", 5},
		{helmUninstall + helmInstall + "--set replicas=3 --wait --wait-for-jobs", 3},
		// The remaining node would have no majority if the other pods stopped before their removal.
		{helmUpgrade + "--set replicas=1 --wait", 1},
		{"helm rollback arakoon 1 --wait", 3},
	} {
		r.run(step.script)
		r.requireVoters(step.voters)
	}
	r.stopWriter()
	r.run("kubectl exec arakoon-0 -- arakoon backup create --timeout 2m")

	// An archive also prevents a bootstrap. Without the backups, only the marker does.
	r.run(helmUninstall + deleteVolumes + helmInstall + "--set backup.claim=")
	r.requireNoCluster()
	r.run(helmUpgrade)
	r.requireNoCluster()
	r.run("helm rollback arakoon 1")
	r.requireNoCluster()

	// In a new namespace, only the archive shows that the cluster is not new.
	r.run(helmUninstall + "kubectl delete configmap arakoon-bootstrapped\n" + helmInstall + "\n" +
		"kubectl wait --for=create --timeout=2m configmap/arakoon-bootstrapped")
	r.requireNoCluster()
	r.run(r.block("Restore a release", "sh"))
	r.incarnation = r.membership().Cluster
	r.startWriter()
	r.requireVoters(3)
}

const deleteVolumes = "kubectl delete pvc -l app.kubernetes.io/name=arakoon\n"

// release operates the Helm release "arakoon" in the default namespace.
type release struct {
	guide
	incarnation string
	// client trusts only the CA of the first installation.
	client *http.Client
	// service is the address of the etcd Service, which changes with every installation.
	service atomic.Value
	// acknowledged counts the writer's keys. Each key is written until it is acknowledged, and never again.
	acknowledged atomic.Int64
	stopWriter   func()
}

const localVolume = `{"metadata": {"name": "%s"}, "spec": {
	"capacity": {"storage": "10Gi"}, "accessModes": ["ReadWriteOnce"], "local": {"path": "/srv/%[1]s"},
	"nodeAffinity": {"required": {"nodeSelectorTerms": [
		{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}]}}}}`

const backupClaim = `{"metadata": {"name": "backups"},
	"spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}`

// newRelease prepares the namespace and its volumes. The volume of a deleted claim is never used again.
func newRelease(c *controlPlane) *release {
	r := &release{guide: *c.guide}
	r.text = string(c.readFile(harness.FromRoot(c.t, "docs/getting-started/helm.md")))
	r.timeout = 10 * time.Minute
	c.t.Setenv("IMAGE", "arakoon:test")
	c.t.Setenv("PASSWORD", "a password for the test")
	require.NoError(c.t, os.Symlink(harness.FromRoot(c.t, "docs"), r.path("docs")))
	for i := range 12 {
		name := fmt.Sprint("volume-", i)
		require.NoError(c.t, os.Mkdir(r.path("root", "srv", name), 0o755))
		c.create("/api/v1/persistentvolumes", fmt.Sprintf(localVolume, name))
	}
	c.create("/api/v1/namespaces/default/persistentvolumeclaims", backupClaim)
	r.shell("kubectl label namespace default pod-security.kubernetes.io/enforce=restricted")
	return r
}

// run is like shell, but also reports the state of the pods if the script fails.
func (r *release) run(script string) {
	r.t.Helper()
	r.t.Log(time.Now().Format(time.TimeOnly), script)
	r.shell("trap 'kubectl get pods; kubectl logs --prefix -l app.kubernetes.io/instance=arakoon' ERR\n" + script)
}

func (r *release) membership() (m clusterinfo.Membership) {
	out := r.shell("kubectl exec arakoon-0 -- arakoon member list -o json 2>/dev/null")
	require.NoError(r.t, json.Unmarshal([]byte(out), &m), out)
	return m
}

// requireVoters checks that the original cluster is healthy with n voters, accepts writes, and has lost none.
func (r *release) requireVoters(n int) {
	r.t.Helper()
	r.shell("for i in {1..60}; do kubectl exec arakoon-0 -- arakoon status >status 2>&1 && exit; sleep 2; done; cat status; false")
	m := r.membership() // fails if the nodes belong to different clusters
	require.Equal(r.t, r.incarnation, m.Cluster)
	require.Equal(r.t, n, m.Voters)
	require.Len(r.t, m.Members, n)

	r.findService()
	want := r.acknowledged.Load() + 10
	var stored struct {
		Count int64 `json:",string"`
	}
	require.NoError(r.t, harness.Poll(r.t.Context(), timeout, func() error {
		if got := r.acknowledged.Load(); got < want {
			return fmt.Errorf("%d of %d writes are acknowledged", got, want)
		}
		return r.call("range", map[string]any{"key": writtenKey(0), "range_end": writtenKey(want), "count_only": true}, &stored)
	}))
	require.Equal(r.t, want, stored.Count, "acknowledged writes")
	r.t.Logf("%d voters have all %d acknowledged writes", n, want)
}

// requireNoCluster waits until any bootstrap job has finished and all nodes respond, and checks that they are empty.
func (r *release) requireNoCluster() {
	r.t.Helper()
	r.shell(`for job in $(kubectl get jobs -o name | grep bootstrap); do
			kubectl wait --for=condition=Complete --timeout=3m $job
		done
		for i in {1..60}; do
			kubectl exec arakoon-0 -- arakoon status >status 2>&1 || [ $(grep -c '^arakoon-.* blank ' status) != 3 ] || exit 0
			sleep 2
		done
		cat status; false`)
}

func (r *release) findService() {
	r.service.Store(r.shell("kubectl get service arakoon-etcd -o jsonpath={.spec.clusterIP}"))
}

func writtenKey(i int64) []byte { return fmt.Appendf(nil, "app/%09d", i) }

// call sends a request through the etcd Service.
func (r *release) call(method string, request, response any) error {
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	url := fmt.Sprintf("https://%s:2379/v3/kv/%s", r.service.Load(), method)
	resp, err := r.client.Post(url, "application/json", strings.NewReader(string(body)))
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", url, resp.Status)
	}
	return json.NewDecoder(resp.Body).Decode(response)
}

// startWriter writes new keys. Each request has its own connection, so that all ready nodes get some.
func (r *release) startWriter() {
	pem := []byte(r.shell(`kubectl get secret arakoon-tls -o go-template='{{index .data "admin.crt" | base64decode}}
{{index .data "admin.key" | base64decode}}'`))
	admin, err := tls.X509KeyPair(pem, pem)
	require.NoError(r.t, err)
	config := &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{admin}, ServerName: "arakoon-etcd.default.svc"}
	config.RootCAs.AppendCertsFromPEM([]byte(r.shell("cat ca.crt")))
	r.client = &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}
	r.findService()

	ctx, cancel := context.WithCancel(r.t.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		for harness.Sleep(ctx, 100*time.Millisecond) == nil {
			if r.call("put", map[string]any{"key": writtenKey(r.acknowledged.Load())}, new(any)) == nil {
				r.acknowledged.Add(1)
			}
		}
	})
	r.stopWriter = func() {
		cancel()
		writer.Wait()
	}
}
