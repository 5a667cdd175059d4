//go:build e2e

package kubernetes

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

func TestEnvtestStoresAnObjectWithOnlyTheBinaryExchanged(t *testing.T) {
	module := harness.FromRoot(t, "cmd/e2e/kubernetes/testdata/envtest")
	envtest := harness.Build(t, harness.Program{Dir: module, Package: "."})
	t.Setenv("TEST_ASSET_ETCD", harness.NamedEtcd(t, harness.Binary(t)))
	t.Setenv("TEST_ASSET_KUBE_APISERVER", apiServerProgram(t))
	out, err := harness.Output("", envtest)
	require.NoError(t, err)
	require.Equal(t, "stored Active", out)
}

type probe struct {
	Get struct{ Host, Path string } `yaml:"httpGet"`
}

// etcdContainer is the container in kubeadm's manifest for etcd.
type etcdContainer struct {
	Command   []string
	Startup   probe `yaml:"startupProbe"`
	Liveness  probe `yaml:"livenessProbe"`
	Readiness probe `yaml:"readinessProbe"`
}

func TestKubeadmsStaticPodServesAnAPIServer(t *testing.T) {
	kubeadm := program(t, "kubeadm") // needs the network
	binary, inside := harness.Isolate(t)
	if !inside {
		return
	}
	g := &guide{t: t, dir: harness.Dir(t), timeout: timeout}
	require.NoError(t, os.Mkdir(g.path("bin"), 0o755))
	g.provide("kubeadm", kubeadm)
	g.provide("arakoon", binary)
	settings := "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n" +
		fmt.Sprintf("etcd: {local: {dataDir: %s}}", g.path("data")) +
		fmt.Sprintf(kubeadmSettings, kubernetesVersion, g.dir, advertisedAddress(0))
	require.NoError(t, os.WriteFile(g.path("kubeadm.yaml"), []byte(settings), 0o644))
	g.shell(`ip address add ` + advertisedAddress(0) + ` dev lo
		kubeadm init phase certs all --config kubeadm.yaml
		kubeadm init phase etcd local --config kubeadm.yaml --dry-run`)
	var pod struct {
		Spec struct{ Containers []etcdContainer }
	}
	require.NoError(t, yaml.Unmarshal([]byte(g.shell("cat etcd.yaml")), &pod))
	container := pod.Spec.Containers[0]
	t.Log(container.Command)
	start := func() *harness.Process {
		cmd := exec.Command(harness.NamedEtcd(t, binary), container.Command[1:]...)
		process := harness.StartProcess(t, cmd, g.path("etcd.log"))
		for _, p := range []probe{container.Startup, container.Liveness, container.Readiness} {
			metrics := api{url: "http://" + p.Get.Host + ":2381", client: http.DefaultClient}
			require.NoError(t, process.Poll(t.Context(), timeout, func() error {
				return metrics.call(t.Context(), http.MethodGet, p.Get.Path, "", nil)
			}))
		}
		return process
	}

	store := start()
	c := startControlPlane(t, g, 1)
	namespace := c.createNamespace("stored")
	c.requireNoStoreErrors()
	store.Kill()
	c.waitFor(start(), "the object to be readable again", func(ctx context.Context) error {
		_, err := c.servers[0].get(ctx, namespace)
		return err
	})
	require.Contains(t, g.shell(`arakoon list --etcd --endpoints https://127.0.0.1:2379 \
		--tls-ca-cert pki/etcd/ca.crt --tls-cert pki/etcd/healthcheck-client.crt /registry/namespaces/`), "stored")
}
