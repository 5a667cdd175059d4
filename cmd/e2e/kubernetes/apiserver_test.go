//go:build e2e

package kubernetes

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// currentVersion is the release of the API server that -current-apiserver selects. Unlike kubernetesVersion, it lists
// through RangeStream. It is not packaged, so the tests build it.
const currentVersion = "1.37.3"

var currentAPIServer = flag.Bool("current-apiserver", false,
	"run the API server of Kubernetes "+currentVersion+", whose first build takes several minutes")

// apiServerProgram returns the path of the API server that the flags select.
func apiServerProgram(t testing.TB) string {
	t.Helper()
	if !*currentAPIServer {
		return program(t, "kube-apiserver")
	}
	packages := []string{"k8s.io/kubernetes/cmd/kube-apiserver@v" + currentVersion}
	return filepath.Join(harness.Install(t, harness.Installation{Installer: "go", Packages: packages, Run: buildAPIServer}), "kube-apiserver")
}

// buildAPIServer builds the current API server in a new module in dir.
func buildAPIServer(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	staged, err := stagedModules(dir)
	if err != nil {
		return err
	}
	release := strings.Split(currentVersion, ".")
	module := fmt.Sprintf("module apiserver\n\ngo 1.27.0\n\nrequire k8s.io/kubernetes v%s\n\n", currentVersion)
	for _, path := range staged {
		module += fmt.Sprintf("replace %s => %[1]s v0.%s.%s\n", path, release[1], release[2])
	}
	if err := os.WriteFile(filepath.Join(dir, "go.mod"), []byte(module), 0o644); err != nil {
		return err
	}
	// The server derives its default feature gates from the version that the linker sets.
	version := fmt.Sprintf("-w -X %[1]s.gitVersion=v%s -X %[1]s.gitMajor=%[3]s -X %[1]s.gitMinor=%[4]s",
		"k8s.io/component-base/version", currentVersion, release[0], release[1])
	_, err = harness.Output(dir, "go", "build", "-mod=mod", "-buildvcs=false", "-gcflags=all=-dwarf=false", "-ldflags", version,
		"k8s.io/kubernetes/cmd/kube-apiserver")
	return err
}

// stagedModules returns the modules that k8s.io/kubernetes replaces with its own subdirectories. Those replacements do
// not apply to another module, which must use the published versions instead.
func stagedModules(dir string) (paths []string, err error) {
	var info struct{ GoMod string }
	if err := goJSON(dir, &info, "mod", "download", "-json", "k8s.io/kubernetes@v"+currentVersion); err != nil {
		return nil, err
	}
	var file struct {
		Replace []struct{ Old struct{ Path string } }
	}
	if err := goJSON(dir, &file, "mod", "edit", "-json", info.GoMod); err != nil {
		return nil, err
	}
	for _, replaced := range file.Replace {
		paths = append(paths, replaced.Old.Path)
	}
	return paths, nil
}

func goJSON(dir string, result any, args ...string) error {
	out, err := harness.Output(dir, "go", args...)
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(out), result)
}

// requireListMethod checks that the API servers have used RangeStream exactly if they are current ones.
func requireListMethod(t *testing.T, store *harness.Operator) {
	t.Helper()
	const calls = `grpc_server_started_total\{[^}]*grpc_method="RangeStream`
	streams := 0.0
	for _, node := range store.Names() {
		// A node exports the series only after the first call.
		if regexp.MustCompile(calls).Match(store.AdminPage(node, "/metrics")) {
			streams += store.Metric(node, calls)
		}
	}
	t.Logf("the API servers have called RangeStream %.0f times", streams)
	require.Equal(t, *currentAPIServer, streams > 0)
}
