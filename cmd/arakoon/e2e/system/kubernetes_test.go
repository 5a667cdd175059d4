//go:build e2e && linux

package system

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/core"
)

// Three pods start before their names resolve. Then the master's machine fails, and its pod
// returns with a new address. The other two pods are restarted in turn, each with an address that
// another pod had before.
func TestKubernetesPodsSurviveRescheduling(t *testing.T) {
	k := newKubernetes(t)
	k.startPods()
	k.bootstrap()
	k.underLoad(3*core.DefaultLease, func() {
		order := k.masterFirst(k.statefulSet.Metadata.Name + "-")
		k.replace(k.pods[order[0]], (*pod).crash, hostAddress(20))
		k.replace(k.pods[order[1]], (*pod).terminate, hostAddress(10+order[0]))
		k.replace(k.pods[order[2]], (*pod).terminate, hostAddress(10+order[1]))
		k.waitForSuccess("arakoon set rolled yes")
	})
}

// kubernetes simulates a Kubernetes cluster that runs the manifests, with one process per pod.
type kubernetes struct {
	*network
	objects     map[string]*object
	statefulSet *object
	spec        podSpec
	pods        []*pod
}

func newKubernetes(t *testing.T) *kubernetes {
	const resolvOptions = "search default.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n"
	harness.RequireTools(t, "unshare", "chroot", "hostname")
	k := &kubernetes{network: newNetwork(t, resolvOptions), objects: readManifests(t)}
	k.statefulSet = k.object("StatefulSet/arakoon")
	k.spec = k.statefulSet.Spec.Template.Spec

	// A pod becomes ready only when it has peers, so it must start and resolve before it is ready.
	service := k.object("Service/" + k.statefulSet.Spec.ServiceName).Spec
	require.Equal(t, "None", service.ClusterIP, "clusterIP")
	require.True(t, service.PublishNotReady, "publishNotReadyAddresses")
	require.Equal(t, "Parallel", k.statefulSet.Spec.Management, "podManagementPolicy")

	k.runInstallGuide()
	for i := range k.statefulSet.Spec.Replicas {
		k.pods = append(k.pods, k.newPod(i))
	}
	return k
}

func (k *kubernetes) object(name string) *object {
	require.Contains(k.t, k.objects, name, "the manifests lack an object")
	return k.objects[name]
}

// fakeKubectl is a shell function that implements
// "kubectl -n NAMESPACE create secret generic NAME --from-file=FILE..." by copying the files to
// secrets/NAME. It ignores other commands.
const fakeKubectl = `kubectl() { [ "$3" != create ] || { name=$6; shift 6; install -D -t secrets/$name "${@#--from-file=}"; }; }`

func (k *kubernetes) installGuide() string {
	_, section, _ := strings.Cut(readDoc(k.t, "getting-started/cluster.md"), "\n### Run on Kubernetes\n")
	section, _, _ = strings.Cut(section, "\n#")
	return section
}

// runInstallGuide runs the commands of "Run on Kubernetes" in docs/getting-started/cluster.md.
func (k *kubernetes) runInstallGuide() {
	commands := submatches(`(?m)^ *\$ (.*)$`, k.installGuide())
	require.NotEmpty(k.t, commands, "docs/getting-started/cluster.md has no commands for Kubernetes")
	writeFile(k.t, filepath.Join(k.dir, filepath.Base(manifestsFile)), readDoc(k.t, manifestsFile))
	k.mustRun("%s\n%s", fakeKubectl, strings.Join(commands, "\n"))
}

// startPods starts all pods, and checks that they are live but not ready until their names resolve.
func (k *kubernetes) startPods() {
	for i, p := range k.pods {
		p.start(hostAddress(10 + i))
	}
	time.Sleep(2 * time.Second) // Let the nodes run into failed lookups.
	for _, p := range k.pods {
		require.NoError(k.t, p.check(p.Liveness), "%s would be restarted because it has no peers", p.name)
		require.Error(k.t, p.check(p.Readiness), "%s is ready although it has no peers", p.name)
	}
	for _, p := range k.pods {
		p.publish()
	}
}

// bootstrap checks that the pods form no cluster by themselves. It then runs the guide's commands that
// execute in a pod, the first of which creates the cluster.
func (k *kubernetes) bootstrap() {
	k.waitForSuccess("test $(arakoon status | grep -c -e ' blank ' -e '^Next: .*arakoon cluster bootstrap') = %d", len(k.pods)+1)
	time.Sleep(2 * time.Second) // Let the nodes find each other.
	for _, p := range k.pods {
		require.Error(k.t, p.check(p.Readiness), "%s is ready although the cluster was not bootstrapped", p.name)
	}
	commands := submatches(`(?m)^ *\$ kubectl -n arakoon exec arakoon-0 -- arakoon (.*)$`, k.installGuide())
	require.NotEmpty(k.t, commands)
	for _, args := range commands {
		_, err := combinedOutput(k.pods[0].arakoon(args))
		require.NoError(k.t, err)
	}
	for _, p := range k.pods {
		p.waitFor(p.Readiness)
	}
}

// replace stops a pod, waits until the cluster serves without it, and starts it with a new address.
// It returns when all pods are live and ready.
func (k *kubernetes) replace(p *pod, stop func(*pod), address string) {
	stop(p)
	k.waitForSuccess("arakoon set without %s", p.name)
	p.start(address)
	time.Sleep(2 * time.Second) // The name keeps its old address for a while, as in a DNS cache.
	p.publish()
	for _, p := range k.pods {
		require.NoError(k.t, p.check(p.Liveness), "liveness probe of %s", p.name)
		p.waitFor(p.Readiness)
	}
}
