//go:build e2e

// Package watch tests watches of the native protocol on clusters of real processes.
//
// The tests in faults_test.go check that watchers receive every change once, in order and in time,
// while masters are killed and a follower is partitioned. The changes of each writer form a known,
// numbered sequence (writer_test.go), so a watcher can check them without relying on any node
// (watcher_test.go). The nodes run cmd/e2e/internal/watchnode.
//
// The test in cost_test.go logs the cost of 10,000 idle watchers and of a slow consumer.
//
// The suite needs Linux, and a hard limit of more than 11,000 open files.
package watch

import (
	"testing"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
