//go:build e2e && !linux

package monitoring

import (
	"testing"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

func TestSuiteNeedsLinux(t *testing.T) {
	harness.Skip(t, "this suite needs Linux for loop devices and mount namespaces")
}
