//go:build e2e

// Package backup tests continuous backup to a directory and to an S3 server. The tests of S3 install
// SeaweedFS with micromamba, which must be on PATH.
//
// Read the helpers first: cluster_test.go (nodes and commands) and workload_test.go (the writer whose
// record defines the expected state at every point).
package backup

import (
	"testing"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
