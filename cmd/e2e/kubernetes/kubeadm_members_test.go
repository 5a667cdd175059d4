//go:build e2e

package kubernetes

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// A machine is a control plane node without a kubelet. The test starts kubeadm's static pods in its place.
type machine struct {
	t    *testing.T
	host harness.Host
	name string
	root string // kubeadm's root directory
	// programs maps the commands of the manifests to their paths.
	programs map[string]string
	etcd     *harness.Process
}

// With the variable etcdcluster.ControlEnv, the test runs the real etcd.
func TestKubeadmGrowsAClusterToThreeMembersAndRemovesOne(t *testing.T) {
	programs := map[string]string{}
	for _, name := range []string{"kubeadm", "kubectl", "kube-apiserver"} {
		programs[name] = program(t, name) // needs the network
	}
	var inside bool
	if programs["etcd"], programs["etcdctl"], inside = etcdcluster.UnderTest(t); !inside {
		return
	}
	dir := harness.Dir(t)
	var all []*machine
	for i, host := range harness.NewHosts(t, 3, "") {
		name := fmt.Sprint("cp", i+1)
		all = append(all, &machine{t: t, host: host, name: name, root: filepath.Join(dir, name), programs: programs})
	}
	first := all[0]
	first.initialize()
	for _, m := range all[1:] {
		m.join(first)
	}
	require.Equal(t, []string{"cp1", "cp2", "cp3"}, first.voters(all))

	// The API server uses only the first member, which now needs the third.
	leaving := all[1]
	leaving.register()
	out := leaving.kubeadm("reset phase remove-etcd-member")
	require.NotContains(t, out, "Failed to remove", "kubeadm only warns about this")
	require.Equal(t, []string{"cp1", "cp3"}, first.voters(all))
	leaving.etcd.Kill()
	first.kubectl("create namespace stored")
	require.Contains(t, all[2].etcdctl("get --prefix --keys-only /registry/namespaces/"), "stored")
}

const machineSettings = `apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: v{version}
controlPlaneEndpoint: 192.0.2.1:6443
encryptionAlgorithm: ECDSA-P256
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {advertiseAddress: {ip}}
nodeRegistration: {name: {name}, criSocket: "unix:///none.sock"}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: JoinConfiguration
controlPlane: {localAPIEndpoint: {advertiseAddress: {ip}}}
discovery: {file: {kubeConfigPath: /etc/kubernetes/admin.conf}}
nodeRegistration: {name: {name}, criSocket: "unix:///none.sock"}
`

func (m *machine) path(name string) string { return filepath.Join(m.root, "etc/kubernetes", name) }

func (m *machine) configure() {
	require.NoError(m.t, os.MkdirAll(m.path("pki/etcd"), 0o755))
	settings := strings.NewReplacer("{version}", kubernetesVersion, "{ip}", m.host.IP, "{name}", m.name)
	file := filepath.Join(m.root, "kubeadm.yaml")
	require.NoError(m.t, os.WriteFile(file, []byte(settings.Replace(machineSettings)), 0o644))
}

func (m *machine) run(program, line string) (string, error) {
	return m.host.Run(m.root, m.programs[program], strings.Fields(line)...)
}

// eventually repeats a command until it succeeds, and returns its output.
func (m *machine) eventually(program, line string) (out string) {
	m.t.Helper()
	require.NoError(m.t, harness.Poll(m.t.Context(), timeout, func() (err error) {
		out, err = m.run(program, line)
		return err
	}))
	return out
}

func (m *machine) kubeadm(line string) string {
	m.t.Helper()
	out, err := m.run("kubeadm", line+" --v=2 --rootfs "+m.root)
	require.NoError(m.t, err)
	return out
}

func (m *machine) kubectl(line string) string {
	m.t.Helper()
	return m.eventually("kubectl", line+" --cache-dir cache --kubeconfig "+m.path("admin.conf"))
}

func (m *machine) etcdctl(line string) string {
	m.t.Helper()
	return m.eventually("etcdctl", fmt.Sprintf("%s --endpoints https://127.0.0.1:2379 --cacert %s/ca.crt "+
		"--cert %[2]s/healthcheck-client.crt --key %[2]s/healthcheck-client.key", line, m.path("pki/etcd")))
}

// voters returns the names of the members, all of which must be started voters.
func (m *machine) voters(all []*machine) (names []string) {
	list := m.etcdctl("member list")
	for _, other := range all {
		if regexp.MustCompile(", started, " + other.name + ", .*, false").MatchString(list) {
			names = append(names, other.name)
		}
	}
	require.Len(m.t, names, strings.Count(list, "\n"), list)
	return names
}

// staticPod is the part of a manifest that the test uses.
type staticPod struct {
	Metadata struct{ Annotations map[string]string }
	Spec     struct{ Containers []struct{ Command []string } }
}

// startPod waits for a manifest, and runs its command.
func (m *machine) startPod(name string) (*harness.Process, staticPod) {
	m.t.Helper()
	var pod staticPod
	require.NoError(m.t, harness.Poll(m.t.Context(), timeout, func() error {
		manifest, err := os.ReadFile(m.path("manifests/" + name + ".yaml"))
		if err != nil || !strings.Contains(string(manifest), "status:") { // the last field
			return fmt.Errorf("the manifest is incomplete: %w", err)
		}
		text := regexp.MustCompile(`=/(etc|var)/`).ReplaceAllString(string(manifest), "="+m.root+"/$1/")
		return yaml.Unmarshal([]byte(text), &pod)
	}))
	cmd := m.host.Command(m.root, m.programs[name], pod.Spec.Containers[0].Command[1:]...)
	return harness.StartProcess(m.t, cmd, filepath.Join(m.root, name+".log")), pod
}

// publishPod creates the mirror pod in which kubeadm looks up the address of a component.
func (m *machine) publishPod(component string, pod staticPod) {
	line := fmt.Sprintf("run %s-%s -n kube-system --image none --labels component=%[1]s,tier=control-plane",
		component, m.name)
	line += fmt.Sprintf(` --overrides {"spec":{"nodeName":%q}}`, m.name)
	for key, value := range pod.Metadata.Annotations {
		line += " --annotations " + key + "=" + value
	}
	m.kubectl(line)
}

func (m *machine) initialize() {
	m.configure()
	for _, phase := range []string{"certs all", "kubeconfig all", "etcd local", "control-plane apiserver"} {
		m.kubeadm("init phase " + phase + " --config /kubeadm.yaml")
	}
	var pod staticPod
	m.etcd, pod = m.startPod("etcd")
	m.startPod("kube-apiserver")
	m.eventually("kubectl", "get --raw /readyz --kubeconfig "+m.path("super-admin.conf"))
	m.kubeadm("init phase upload-config all --config /kubeadm.yaml")
	m.kubeadm("init phase bootstrap-token --config /kubeadm.yaml")
	m.kubectl("create serviceaccount default -n kube-system") // there is no controller manager
	m.publishPod("etcd", pod)
}

func (m *machine) join(first *machine) {
	m.configure()
	shared := "admin.conf pki/ca.* pki/sa.* pki/front-proxy-ca.* pki/etcd/ca.*"
	_, err := harness.Output(first.path(""), "sh", "-c", "cp --parents "+shared+" "+m.path(""))
	require.NoError(m.t, err)
	m.kubeadm("join phase control-plane-prepare certs --config /kubeadm.yaml")

	// This phase adds a learner, writes the manifest, waits for the member, and promotes it.
	line := "join phase etcd-join --config /kubeadm.yaml --v=2 --rootfs " + m.root
	log := filepath.Join(m.root, "join.log")
	join := harness.StartProcess(m.t, m.host.Command(m.root, m.programs["kubeadm"], strings.Fields(line)...), log)
	var pod staticPod
	m.etcd, pod = m.startPod("etcd")
	<-join.Exited()
	require.ErrorContains(m.t, join.Running(), "exit status 0")
	m.publishPod("etcd", pod)
}

// register creates the files and objects from which "kubeadm reset" learns the name and address of the machine.
func (m *machine) register() {
	m.kubeadm("init phase kubeconfig kubelet --config /kubeadm.yaml")
	m.kubeadm("init phase kubelet-start --config /kubeadm.yaml")
	node := fmt.Appendf(nil, `{"apiVersion": "v1", "kind": "Node", "metadata": {"name": %q}}`, m.name)
	require.NoError(m.t, os.WriteFile(filepath.Join(m.root, "node.json"), node, 0o644))
	m.kubectl("create -f node.json")
	var pod staticPod
	pod.Metadata.Annotations = map[string]string{
		"kubeadm.kubernetes.io/kube-apiserver.advertise-address.endpoint": m.host.IP + ":6443",
	}
	m.publishPod("kube-apiserver", pod)
}
