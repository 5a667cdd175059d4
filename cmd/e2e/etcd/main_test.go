//go:build e2e

// Package etcd tests Arakoon's implementation of the etcd API with the test suites of Kubernetes
// and etcd, with etcd's robustness checker, with etcdctl, and with etcd's client library. Without
// -short, the checker and etcdctl also run against the real etcd for comparison. Further tests measure
// what clients see during failovers, upgrades, overload and slow syncs, and run Patroni and client
// libraries in other languages.
//
// The package is a module of its own, so that etcd and Kubernetes do not become dependencies of
// Arakoon. The tests need bash, and a module proxy on their first run. etcd's suites need root,
// the tests with slow disks need root and strace, and those that install programs need Python, Java,
// Maven, npm and apt-get. See README.md.
package etcd

import (
	"testing"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
