//go:build outside && names

package system

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

// kubernetes plays the manifests with processes.
type kubernetes struct {
	*network
	objects map[string]*object
	set     *object // the StatefulSet
	spec    podSpec
	pods    []*pod
}

// Three pods start before their names are known. Then the master's machine is lost and its pod comes back
// elsewhere; the other two are rolled, each to an address that another pod has had.
func TestNames_Kubernetes(t *testing.T) {
	k := newKubernetes(t)
	k.firstStart()
	k.underLoad("kubernetes", 3*core.DefaultLease, func() {
		order := k.masterFirst(k.set.Metadata.Name + "-")
		k.replace(k.pods[order[0]], (*pod).crash, addressOf(20))
		k.replace(k.pods[order[1]], (*pod).terminate, addressOf(10+order[0]))
		k.replace(k.pods[order[2]], (*pod).terminate, addressOf(10+order[1]))
		k.await("arakoon set rolled yes")
	})
}

func newKubernetes(t *testing.T) *kubernetes {
	k := &kubernetes{network: newNetwork(t, "search default.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n"), objects: readManifests(t)}
	k.set = k.object("StatefulSet/arakoon")
	k.spec = k.set.Spec.Template.Spec
	service := k.object("Service/" + k.set.Spec.ServiceName).Spec
	require.True(t, service.ClusterIP == "None" && service.PublishNotReady, "pods that aren't ready have no names, so none gets ready")
	require.Equal(t, "Parallel", k.set.Spec.Management, "the second pod waits for the first, which isn't ready alone")
	k.followDocument()
	for i := range k.set.Spec.Replicas {
		k.pods = append(k.pods, k.newPod(i))
	}
	return k
}

func (k *kubernetes) object(name string) *object {
	require.Contains(k, k.objects, name, "the manifests lack an object")
	return k.objects[name]
}

// kubectl knows only "-n NAMESPACE create secret generic NAME --from-file=FILE...", and copies the files.
const kubectl = `kubectl() { [ "$3" != create ] || { name=$6; shift 6; install -D -t secrets/$name "${@#--from-file=}"; }; }`

// followDocument runs the commands of the section "Kubernetes" in docs/install.md.
func (k *kubernetes) followDocument() {
	_, section, _ := strings.Cut(read("../../../docs/install.md"), "\n## Kubernetes\n")
	section, _, _ = strings.Cut(section, "\n## ")
	script := kubectl
	for _, line := range regexp.MustCompile(`(?m)^    \$ (.*)$`).FindAllStringSubmatch(section, -1) {
		script += "\n" + line[1]
	}
	k.write(filepath.Join(k.dir, filepath.Base(manifestsFile)), read(manifestsFile), 0o644)
	k.do("%s", script)
}

// firstStart starts all pods. They live, and aren't ready, until their names are known.
func (k *kubernetes) firstStart() {
	for i, p := range k.pods {
		p.start(addressOf(10 + i))
	}
	time.Sleep(2 * time.Second)
	for _, p := range k.pods {
		require.Empty(k, p.ask(p.Liveness), "%s would be restarted for lack of peers", p.name)
		require.NotEmpty(k, p.ask(p.Readiness), "%s is ready without peers", p.name)
	}
	for _, p := range k.pods {
		p.publish()
	}
	for _, p := range k.pods {
		p.awaitReady()
	}
	k.noteIncarnation()
}

// noteIncarnation puts the last line of a pod's "arakoon status" into the ConfigMap.
func (k *kubernetes) noteIncarnation() {
	out, err := k.pods[0].command("status").CombinedOutput()
	require.NoError(k, err, "arakoon status in a pod: %s", out)
	line := regexp.MustCompile(`(?m)^cluster_incarnation = \w+\n\z`).Find(out)
	require.NotEmpty(k, line, "arakoon status in a pod doesn't end with cluster_incarnation: %s", out)
	files := k.object("ConfigMap/arakoon").Data
	files["arakoon.ini"] = strings.Replace(files["arakoon.ini"], "[global]\n", "[global]\n"+string(line), 1)
	for _, p := range k.pods {
		p.mountVolumes()
	}
}

// replace ends a pod, and starts it at another address once the others serve without it. For two seconds
// more its name means the old one, as from a cache. In the end all pods live and are ready.
func (k *kubernetes) replace(p *pod, end func(*pod), address string) {
	end(p)
	k.await("arakoon set without %s", p.name)
	p.start(address)
	time.Sleep(2 * time.Second)
	p.publish()
	for _, p := range k.pods {
		require.Empty(k, p.ask(p.Liveness), "%s fails its liveness probe", p.name)
		p.awaitReady()
	}
}
