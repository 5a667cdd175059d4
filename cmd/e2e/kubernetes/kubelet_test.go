//go:build e2e && linux

package kubernetes

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// imagesEnv passes the directory of the container images to the isolated process, which cannot download modules.
const imagesEnv = "ARAKOON_E2E_IMAGES"

// debianRoot returns a Debian system with a container runtime, from this machine's package sources.
func debianRoot(t *testing.T) string {
	packages := []string{"containerd", "runc", "containernetworking-plugins", "iptables", "busybox-static", "mount"}
	const script = `sources=/etc/apt/sources.list.d/debian.sources
		[ -f $sources ] || sources=/etc/apt/sources.list
		. /etc/os-release
		mmdebstrap --quiet --variant=essential --include="$0" "$VERSION_CODENAME" "$1" $sources`
	return harness.Install(t, harness.Installation{Installer: "mmdebstrap", Packages: packages, Run: func(dir string) error {
		_, err := harness.Output("", "sh", "-c", script, strings.Join(packages, ","), dir)
		return err
	}})
}

// nodeNetwork creates the bridge of the pods. Its address is the one that the API server advertises.
const nodeNetwork = `ip link add pods address 02:00:00:00:00:01 type bridge
	ip address add 192.0.2.1/24 dev pods
	ip link set pods up
	ip route add default dev pods`

// startKubernetes starts a cluster of one machine, with containerd, a kubelet, kube-proxy, CoreDNS and the
// images arakoon:test, arakoon:next and arakoon-etcd:test. It runs the test again in a network namespace (see
// [harness.Isolate]), and returns nil in the outer process.
func startKubernetes(t *testing.T) *controlPlane {
	harness.RequireRoot(t, "run a kubelet")
	harness.RequireTools(t, "findmnt", "unshare", "pivot_root")
	debian := debianRoot(t)
	helm := helmProgram(t)
	coredns := filepath.Join(harness.Conda(t, "coredns==1.8.4"), "coredns")
	programs := strings.Join([]string{coredns, program(t, "kubelet"), program(t, "kube-proxy")}, " ")
	if os.Getenv(imagesEnv) == "" {
		t.Setenv(imagesEnv, t.TempDir())
		static := harness.Build(t, harness.Program{Static: true})
		_, err := harness.Output("", harness.FromRoot(t, ".ci/images"), static, runtime.GOARCH, "test", os.Getenv(imagesEnv))
		require.NoError(t, err)
	}
	binary, inside := harness.Isolate(t)
	if !inside {
		return nil
	}

	g := openGuide(t, harness.InitEtcdCluster(t, harness.EtcdOptions{Binary: binary, Names: []string{"store"}}))
	g.provide("helm", helm)
	g.shell(nodeNetwork)
	g.configureKubeadm()
	g.follow("Grant the API server its role")
	c := startControlPlane(t, g, 1, "--bind-address=0.0.0.0")
	for _, name := range controllerNames {
		c.start(name, "--secure-port=0", "--leader-elect=false")
	}
	g.shell(fmt.Sprintf("cp -a %s root; cp %s $%s/*.tar super-admin.conf root/srv", debian, programs, imagesEnv))
	cmd := exec.Command("unshare", "--mount", "--uts", "--ipc", "--cgroup", "testdata/node.sh", g.path("root"))
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWPID, Pdeathsig: syscall.SIGKILL, UseCgroupFD: true, CgroupFD: newCgroup(t),
	}
	c.waitFor(harness.StartProcess(t, cmd, g.path("node.log")), "the node to register", func(ctx context.Context) error {
		_, err := c.servers[0].get(ctx, "/api/v1/nodes/node")
		return err
	})
	g.shell("kubectl wait --for=condition=Ready --timeout=2m node/node")
	return c
}

// newCgroup returns the descriptor of a new cgroup, which is removed with its descendants when the test ends.
func newCgroup(t *testing.T) int {
	mount, err := harness.Output("", "findmnt", "--noheadings", "--first-only", "--types", "cgroup2", "--output", "TARGET")
	require.NoError(t, err, "cgroup v2 must be mounted")
	path, err := os.MkdirTemp(mount, "arakoon-kubelet-")
	require.NoError(t, err)
	dir, err := os.Open(path)
	require.NoError(t, err)
	t.Cleanup(func() {
		require.NoError(t, dir.Close())
		_, err := harness.Output("", "find", path, "-depth", "-type", "d", "-delete")
		require.NoError(t, err)
	})
	return int(dir.Fd())
}

// composePod has the command, variables and health check that Compose files commonly give etcd. Its args
// replace the image's command, as "command" does in such a file.
const composePod = `{"metadata": {"name": "etcd"}, "spec": {
	"volumes": [{"name": "data", "hostPath": {"path": "/srv/etcd", "type": "DirectoryOrCreate"}}],
	"containers": [{"name": "etcd", "image": "arakoon-etcd:test",
		"args": ["etcd", "-advertise-client-urls=http://127.0.0.1:2379", "-listen-client-urls", "http://0.0.0.0:2379",
			"--data-dir", "/etcd"],
		"env": [
			{"name": "ETCD_AUTO_COMPACTION_MODE", "value": "revision"},
			{"name": "ETCD_AUTO_COMPACTION_RETENTION", "value": "1000"},
			{"name": "ETCD_QUOTA_BACKEND_BYTES", "value": "4294967296"},
			{"name": "ETCD_SNAPSHOT_COUNT", "value": "50000"},
			{"name": "ETCD_ENABLE_V2", "value": "true"}],
		"volumeMounts": [{"name": "data", "mountPath": "/etcd"}],
		"readinessProbe": {"exec": {"command": ["etcdctl", "endpoint", "health"]}, "timeoutSeconds": 20}}]}}`

func TestEtcdImageRunsComposeCommand(t *testing.T) {
	c := startKubernetes(t)
	if c == nil {
		return
	}
	c.guide.shell("kubectl wait --for=create --timeout=2m serviceaccount/default")
	inNewContainer := func(args string) string {
		c.create("/api/v1/namespaces/default/pods", composePod)
		return c.guide.shell(`kubectl wait --for=condition=Ready --timeout=2m pod/etcd || kubectl logs etcd
			kubectl exec etcd -- etcdctl --endpoints "$(kubectl get pod etcd -o jsonpath={.status.podIP}):2379" ` + args + `
			kubectl delete pod etcd`)
	}
	inNewContainer("put colour green")
	require.Contains(t, inNewContainer("get colour"), "colour\ngreen\n")
}
