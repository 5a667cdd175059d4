//go:build e2e

package kubernetes

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

const guidePath = "docs/guides/kubernetes.md"

// guide runs the commands of the guide, with the addresses and directories of a test.
type guide struct {
	t     *testing.T
	store *harness.Operator
	// dir is the working directory of the commands, and stands in for /etc/kubernetes.
	dir  string
	text string
	// timeout limits each script.
	timeout time.Duration
}

func openGuide(t *testing.T, store *harness.Operator) *guide {
	t.Helper()
	harness.RequireTools(t, "bash")
	page, err := os.ReadFile(filepath.Join(harness.Root(t), guidePath))
	require.NoError(t, err)
	g := &guide{t: t, store: store, dir: harness.Dir(t), timeout: timeout}
	pairs := []string{"/etc/kubernetes", g.dir, "/etc/arakoon-tls", filepath.Dir(store.Config().TLS.CA)}
	for i, url := range store.EtcdURLs() {
		pairs = append(pairs, fmt.Sprintf("https://192.168.1.1%d:2379", i), url)
	}
	g.text = strings.NewReplacer(pairs...).Replace(string(page))

	require.NoError(t, os.Mkdir(g.path("bin"), 0o755))
	g.provide("arakoon", store.Binary)
	g.provide("kubeadm", program(t, "kubeadm"))
	g.provide("kubectl", program(t, "kubectl"))
	return g
}

func (g *guide) path(names ...string) string { return filepath.Join(g.dir, filepath.Join(names...)) }

// provide makes a program available to the commands.
func (g *guide) provide(name, binary string) {
	g.t.Helper()
	require.NoError(g.t, os.Symlink(binary, g.path("bin", name)))
}

// block returns the only code block of a language under a heading.
func (g *guide) block(heading, language string) string {
	g.t.Helper()
	_, section, _ := strings.Cut(g.text, "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	blocks := regexp.MustCompile("(?s)```"+language+"\n(.*?)\n```").FindAllStringSubmatch(section, -1)
	require.Len(g.t, blocks, 1, "%s blocks under %q", language, heading)
	return blocks[0][1]
}

// follow runs the commands under a heading, and returns their output.
func (g *guide) follow(heading string) string {
	g.t.Helper()
	return g.shell(g.block(heading, "sh"))
}

// shell runs a script that must succeed, and returns its combined output.
func (g *guide) shell(script string) string {
	g.t.Helper()
	ctx, cancel := context.WithTimeout(g.t.Context(), g.timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", script)
	cmd.Dir = g.dir
	cmd.WaitDelay = harness.RequestTimeout
	cmd.Env = append(os.Environ(),
		"PATH="+g.path("bin")+string(os.PathListSeparator)+os.Getenv("PATH"),
		"KUBECONFIG="+g.path("super-admin.conf"),
		"KUBECACHEDIR="+g.path("cache"),
		"KUBEADM_INIT_DRYRUN_DIR="+g.dir)
	if g.store != nil {
		cmd.Env = append(cmd.Env, "ARAKOON_CONFIG="+g.store.ConfigPath())
	}
	out, err := cmd.CombinedOutput()
	require.NoError(g.t, err, "%s\n%s", script, out)
	return string(out)
}

// kubeadmSettings extends the guide's configuration, so that kubeadm needs neither the network
// nor /etc. Its arguments are the version, the directory and the advertised address.
const kubeadmSettings = `
kubernetesVersion: v%s
certificatesDir: %[2]s/pki
encryptionAlgorithm: ECDSA-P256
apiServer: {certSANs: [127.0.0.1]}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {advertiseAddress: %[3]s}
nodeRegistration: {name: localhost, criSocket: "unix://%[2]s/none.sock"}
`

// configureKubeadm issues the API server's certificate and writes kubeadm.yaml. The store need not
// be running.
func (g *guide) configureKubeadm() {
	g.t.Helper()
	g.follow("Issue a certificate for the API server")
	config := g.block("Configure kubeadm", "yaml") + fmt.Sprintf(kubeadmSettings, kubernetesVersion, g.dir, advertisedAddress(0))
	require.NoError(g.t, os.WriteFile(g.path("kubeadm.yaml"), []byte(config), 0o644))
}

// preflight runs kubeadm's preflight checks, and returns the findings about the external etcd.
//
// The checks of the machine, such as that for a container runtime, fail where tests run. All errors
// are therefore turned into warnings, and the result is taken from the output.
func (g *guide) preflight() (findings []string) {
	g.t.Helper()
	out := g.shell(g.block("Configure kubeadm", "sh") + " --dry-run --ignore-preflight-errors=all -v=1")
	require.Contains(g.t, out, "validating the external etcd version")
	return regexp.MustCompile(`\[\w+ ExternalEtcd.*`).FindAllString(out, -1)
}
