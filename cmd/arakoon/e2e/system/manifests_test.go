//go:build e2e && linux

package system

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
)

// manifestsFile is relative to the docs directory.
const manifestsFile = "deploy/kubernetes.yaml"

func TestKubernetesManifestsMatchSchema(t *testing.T) {
	binDir := harness.Pip(t, "kubernetes-validate==1.37.0")
	path := filepath.Join(harness.Root(t), "docs", manifestsFile)
	out, err := combinedOutput(exec.Command(filepath.Join(binDir, "kubernetes-validate"), "--strict", path))
	require.NoError(t, err)
	// The validator only warns about a kind that its schema lacks, so count the objects that passed.
	kinds := submatches(`(?m)^kind:(.*)`, readFile(t, path))
	require.NotEmpty(t, kinds)
	require.Len(t, submatches(`(?m)^INFO(.*) passed `, out), len(kinds), out)
}

// object holds the fields of any kind of Kubernetes object that the simulated cluster uses.
type object struct {
	Kind     string
	Metadata struct{ Name, Namespace string }
	Data     map[string]string
	Spec     struct {
		ClusterIP       string `yaml:"clusterIP"`
		PublishNotReady bool   `yaml:"publishNotReadyAddresses"`
		ServiceName     string `yaml:"serviceName"`
		Management      string `yaml:"podManagementPolicy"`
		Replicas        int
		Template        struct{ Spec podSpec }
	}
}

type podSpec struct {
	GraceSeconds int `yaml:"terminationGracePeriodSeconds"`
	Security     struct {
		User    int `yaml:"runAsUser"`
		Group   int `yaml:"runAsGroup"`
		FSGroup int `yaml:"fsGroup"`
	} `yaml:"securityContext"`
	Containers []container
	Volumes    []volume
}

type container struct {
	Args  []string
	Env   []struct{ Name, Value string }
	Ports []struct {
		Name   string
		Number int `yaml:"containerPort"`
	}
	Mounts []struct {
		Name string
		Path string `yaml:"mountPath"`
	} `yaml:"volumeMounts"`
	Startup   probe `yaml:"startupProbe"`
	Liveness  probe `yaml:"livenessProbe"`
	Readiness probe `yaml:"readinessProbe"`
}

type probe struct {
	Get            struct{ Scheme, Port, Path string } `yaml:"httpGet"`
	TimeoutSeconds int                                 `yaml:"timeoutSeconds"`
}

type volume struct {
	Name      string
	ConfigMap struct{ Name string } `yaml:"configMap"`
	Secret    struct {
		Name string      `yaml:"secretName"`
		Mode os.FileMode `yaml:"defaultMode"`
	}
}

// readManifests returns the objects of the manifests, keyed by "KIND/NAME".
func readManifests(t *testing.T) map[string]*object {
	objects := map[string]*object{}
	decoder := yaml.NewDecoder(strings.NewReader(readDoc(t, manifestsFile)))
	for {
		o := &object{}
		err := decoder.Decode(o)
		if errors.Is(err, io.EOF) {
			return objects
		}
		require.NoError(t, err, manifestsFile)
		objects[o.Kind+"/"+o.Metadata.Name] = o
	}
}
