//go:build e2e

// Package kubernetes runs a real Kubernetes control plane on Arakoon's etcd port. The tests install
// the programs with micromamba, which must be on PATH.
//
// Read the helpers first: guide_test.go (runs the commands of docs/guides/kubernetes.md),
// controlplane_test.go (the processes), api_test.go (the client) and workload_test.go (the load and
// its checks). With -short, only the migration test builds etcd and its tools. With -current-apiserver, the
// tests run a newer API server than the other programs (apiserver_test.go).
//
// chart_test.go checks the rendered Helm chart. helm_test.go installs the chart under a real kubelet
// (kubelet_test.go), which needs root, mmdebstrap and cgroup v2.
package kubernetes

import (
	"path/filepath"
	"testing"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

const kubernetesVersion = "1.34.3"

func TestMain(m *testing.M) { harness.Main(m) }

// program returns the path of a program of Kubernetes.
func program(t testing.TB, name string) string {
	t.Helper()
	dir := harness.Conda(t,
		"kubernetes-server=="+kubernetesVersion,
		"kubernetes-client=="+kubernetesVersion,
		"kubernetes-node=="+kubernetesVersion)
	return filepath.Join(dir, name)
}
