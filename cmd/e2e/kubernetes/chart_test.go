//go:build e2e

package kubernetes

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

const chartPath = "docs/deploy/chart"

func helmProgram(t *testing.T) string {
	return filepath.Join(harness.Conda(t, "kubernetes-helm==4.2.0"), "helm")
}

// helmOffline runs a command of Helm that needs no cluster. The chart is its last argument.
func helmOffline(t *testing.T, args ...string) (string, error) {
	return harness.Output(harness.Root(t), helmProgram(t), append(args, "--set=image=arakoon:test", chartPath)...)
}

type manifest struct {
	Kind     string
	Metadata struct {
		Name        string
		Annotations map[string]string
	}
	Data map[string]string
	Spec struct{ Template any }
}

// render returns the objects of "helm template" by kind.
func render(t *testing.T, args ...string) map[string][]manifest {
	out, err := helmOffline(t, append([]string{"template"}, args...)...)
	require.NoError(t, err)
	objects := map[string][]manifest{}
	for text := range strings.SplitSeq(out, "\n---\n") {
		var m manifest
		require.NoError(t, yaml.Unmarshal([]byte(text), &m))
		require.Regexp(t, `^[a-z][a-z0-9-]{0,62}$`, m.Metadata.Name)
		objects[m.Kind] = append(objects[m.Kind], m)
	}
	return objects
}

func TestChartPassesLint(t *testing.T) {
	for _, values := range []string{
		"replicas=1",
		"backup.s3=s3://a/b,backup.credentialsSecret=a,backup.caConfigMap=b,backup.restore=true",
	} {
		out, err := helmOffline(t, "lint", "--strict", "--set", values)
		require.NoError(t, err, out)
	}
}

func TestChartRefusesUnsafeValues(t *testing.T) {
	for flag, reason := range map[string]string{
		"--set=replicas=0":                                     "replicas",
		"--set=replicas=9":                                     "replicas",
		"--set=replicaCount=5":                                 "replicaCount",
		"--set-string=options.explicit_bootstrap=false":        "the chart controls",
		"--set=options.history_age=1h\n[global]":               "history_age",
		"--set=backup.claim=a,backup.s3=s3://b":                "only one",
		"--set=options.disk_timeout=5µs":                       "disk_timeout",
		"--set=backup.s3=s3://backups/é":                       "s3",
		"--set-string=options.tls_admin_validate_peer=true":    "the chart controls",
		"--set-string=options.tls_service_validate_peer=false": "the chart controls",
		"--set=backup.restore=true":                            "needs backup.claim",
	} {
		_, err := helmOffline(t, "template", flag)
		require.ErrorContains(t, err, reason, flag)
	}
}

func TestChartBootstrapsOnlyOnInstallAndWithoutHook(t *testing.T) {
	hooks := func(args ...string) map[string]string {
		byJob := map[string]string{}
		for _, job := range render(t, args...)["Job"] {
			byJob[strings.Split(job.Metadata.Name, "-")[1]] = job.Metadata.Annotations["helm.sh/hook"]
		}
		return byJob
	}
	const before = "pre-upgrade,pre-rollback"
	require.Equal(t, map[string]string{"shrink": before, "members": "", "certificates": "", "bootstrap": ""}, hooks("arakoon"))
	require.Equal(t, map[string]string{"shrink": before, "members": ""}, hooks("arakoon", "--is-upgrade"))
	require.Equal(t, map[string]string{"check": before + ",pre-install", "restore": ""},
		hooks("arakoon", "--set=backup.claim=a,backup.restore=true"))
}

func TestChartRestartsPodsForOptionsButNotForScaling(t *testing.T) {
	pod := func(args ...string) any { return render(t, args...)["StatefulSet"][0].Spec.Template }
	original := pod()
	require.Equal(t, original, pod("--set=replicas=5"))
	require.NotEqual(t, original, pod("--set=options.history_age=2h"))
}

func TestChartPassesThePodSettingsToEveryPod(t *testing.T) {
	out, err := helmOffline(t, "template", "--set=priorityClassName=high,serviceAccountName=own,podAnnotations.a/b=c",
		"--set=podSecurityContext.runAsUser=null,podSecurityContext.runAsGroup=null,podSecurityContext.fsGroup=null",
		"--set=securityContext.readOnlyRootFilesystem=false")
	require.NoError(t, err)
	pods := strings.Count(out, "enableServiceLinks")
	require.Equal(t, 5, pods)
	for _, text := range []string{`priorityClassName: "high"`, `"a/b":`, `"runAsNonRoot":true`,
		`"readOnlyRootFilesystem":false`} {
		require.Equal(t, pods, strings.Count(out, text), text)
	}
	require.Equal(t, pods-2, strings.Count(out, `serviceAccountName: "own"`))
	require.NotContains(t, out, "65532")
}

func TestChartFitsLongestNamesIntoMembership(t *testing.T) {
	// Helm allows 53 characters. The chart keeps a name of up to 24, which therefore gives the longest addresses.
	longest := "arakoon" + strings.Repeat("x", 46)
	for _, release := range []string{longest, longest[:30], longest[:24], "1.a"} {
		objects := render(t, release, "--namespace", strings.Repeat("n", 63), "--set=replicas=7,backup.s3=s3://backups/a")
		path := filepath.Join(t.TempDir(), "arakoon.ini")
		require.NoError(t, os.WriteFile(path, []byte(objects["ConfigMap"][0].Data["arakoon.ini"]), 0o600))
		cfg, warnings, err := config.Load(path)
		require.NoError(t, err)
		require.Empty(t, warnings)
		require.True(t, cfg.ExplicitBootstrap)
		require.Len(t, cfg.Nodes, 7)

		// A membership remembers up to eight disks and eight removed names.
		m := core.Membership{Retired: make([]core.Incarnation, 16), Joining: cfg.Nodes[0].Name}
		for _, n := range cfg.Nodes {
			require.LessOrEqual(t, len(n.Address().String()), core.MaxAddressBytes)
			m.Voters = append(m.Voters, core.Member{Name: n.Name, Address: n.Address().String()})
		}
		require.LessOrEqual(t, len(core.MembersValue(0, m)), core.MaxRequestedBytes, "adding a node to %s", release)
		m.Change = core.Change{Removed: m.Joining, Added: m.Voters[0]}
		require.LessOrEqual(t, len(core.MembersValue(0, m)), core.MaxMembershipBytes, "replacing a disk of %s", release)
	}
}
