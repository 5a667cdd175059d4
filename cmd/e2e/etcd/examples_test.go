//go:build e2e

package etcd

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/version"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// guideExample describes how to run one code block of the guide with the client examples.
type guideExample struct {
	language string
	file     string
	// mentions is the library and its version, which the guide must name.
	mentions string
	// command installs the library and returns the command line that runs the source file.
	command func(t *testing.T, source string) []string
}

var pythonExample = guideExample{"python", "example.py", etcd3gwPackage, func(t *testing.T, source string) []string {
	return []string{etcd3gwPython(t), source}
}}

var guideExamples = []guideExample{
	{"go", "example.go", "client/v3@v" + version.Version, func(t *testing.T, source string) []string {
		return []string{harness.Build(t, harness.Program{Dir: etcdcluster.ModuleDir(t), Package: source})}
	}},
	pythonExample,
	{"java", "Example.java", jetcdArtifact, javaCommand},
	{"bash", "example.sh", "jq", func(t *testing.T, source string) []string {
		harness.RequireTools(t, "bash", "curl", "jq")
		return []string{"bash", source}
	}},
}

// TestGuideClientExamplesRun runs the programs of the guide, in which it changes only the addresses.
func TestGuideClientExamplesRun(t *testing.T) {
	page := readPage(t, "guides/etcd-clients.md")
	security{tls: true, user: "app", prefix: "app/"}.onBothStores(t, func(t *testing.T, l login) {
		for _, example := range guideExamples {
			t.Run(example.language, func(t *testing.T) {
				require.Contains(t, page, example.mentions)
				example.run(t, codeBlock(t, page, example.language), l)
			})
		}
	})
}

// TestGuideLockExampleRuns runs the Python lock of the etcd guide, which continues the client example.
func TestGuideLockExampleRuns(t *testing.T) {
	code := codeBlock(t, readPage(t, "guides/etcd-clients.md"), pythonExample.language)
	code += codeBlock(t, readPage(t, "guides/etcd.md"), pythonExample.language)
	security{tls: true, user: "app", prefix: "app/"}.onBothStores(t, func(t *testing.T, l login) {
		pythonExample.run(t, code, l)
	})
}

func (e guideExample) run(t *testing.T, code string, l login) {
	for i, address := range l.addresses() {
		host, port, _ := strings.Cut(address, ":")
		code = strings.ReplaceAll(code, fmt.Sprintf("192.168.1.1%d:2379", i), address)
		code = strings.ReplaceAll(code, fmt.Sprintf(`"192.168.1.1%d", port=2379`, i), fmt.Sprintf("%q, port=%s", host, port))
	}
	require.NotContains(t, code, "192.168.", "an address of the example was not replaced")
	dir := t.TempDir()
	source := filepath.Join(dir, e.file)
	require.NoError(t, os.WriteFile(source, []byte(code), 0o644))
	require.NoError(t, os.Symlink(l.ca, filepath.Join(dir, "ca.crt")))
	args := e.command(t, source)

	ctx, cancel := context.WithTimeout(t.Context(), 2*harness.Timeout)
	defer cancel()
	// The key is deleted, so that an example cannot read the value of the previous one.
	_, err := l.dial(t).Delete(ctx, "app/colour")
	require.NoError(t, err)
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir = dir
	cmd.Env = l.environment()
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	require.NoError(t, err, "%s%s", out, &stderr)
	require.Equal(t, "green\n", string(out), "%s", &stderr)
}
