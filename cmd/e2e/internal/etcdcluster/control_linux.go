package etcdcluster

import (
	"os"
	"testing"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// ControlEnv makes the tests that use [UnderTest] run the real etcd instead of Arakoon, as a control.
const ControlEnv = "ARAKOON_E2E_CONTROL"

// UnderTest is like [harness.Isolate], but returns a program that is named etcd, and the path of etcdctl.
func UnderTest(t *testing.T) (server, etcdctl string, inside bool) {
	// The isolated process cannot download modules, so it inherits the paths.
	etcdctl = FromEnv(t, "TEST_ETCDCTL", Etcdctl)
	if os.Getenv(ControlEnv) != "" {
		server = FromEnv(t, "TEST_ETCD", Binary)
	}
	arakoon, inside := harness.Isolate(t)
	if inside && server == "" {
		server = harness.NamedEtcd(t, arakoon)
	}
	return server, etcdctl, inside
}

// FromEnv returns the path in an environment variable. If the variable is empty, FromEnv first sets it to the
// result of build.
func FromEnv(t *testing.T, name string, build func(testing.TB) string) string {
	if os.Getenv(name) == "" {
		t.Setenv(name, build(t))
	}
	return os.Getenv(name)
}
