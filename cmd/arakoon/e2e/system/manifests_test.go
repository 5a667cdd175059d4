//go:build outside && names

package system

import (
	"errors"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
)

const manifestsFile = "../../../docs/deploy/kubernetes.yaml"

// object has the fields that are played, of all kinds in the manifests.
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

// readManifests returns the objects by "KIND/NAME".
func readManifests(t *testing.T) map[string]*object {
	all := map[string]*object{}
	for decoder := yaml.NewDecoder(strings.NewReader(read(manifestsFile))); ; {
		o := &object{}
		err := decoder.Decode(o)
		if errors.Is(err, io.EOF) {
			return all
		}
		require.NoError(t, err, manifestsFile)
		all[o.Kind+"/"+o.Metadata.Name] = o
	}
}
