package harness

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// isolatedEnv is set in a test process that has a network namespace of its own. Its value is the
// path of the arakoon binary.
const isolatedEnv = "ARAKOON_E2E_ISOLATED"

// Isolate runs the top-level test t again, in a child process with its own network namespace. In that
// process, Isolate returns the path of the arakoon binary and true. Otherwise the test must return.
func Isolate(t *testing.T) (binary string, inside bool) {
	if binary := os.Getenv(isolatedEnv); binary != "" {
		_, err := Output("", "ip", "link", "set", "lo", "up")
		require.NoError(t, err)
		return binary, true
	}
	RequireRoot(t, "create network namespaces")
	RequireTools(t, "ip", "sh")
	cmd := IsolatedTest(t.Context(), t.Name(), Binary(t))
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		Skip(t, "this test needs network namespaces: %v", err)
	}
	t.Logf("%s", out)
	require.NoError(t, err)
	require.Contains(t, string(out), "--- PASS: "+t.Name())
	return "", false
}

// IsolatedTest returns a command that runs the named top-level test in a new network namespace, which needs root.
// That test must call [Isolate], which returns the given binary.
func IsolatedTest(ctx context.Context, name, binary string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, os.Args[0], "-test.v", "-test.run=^"+name+"$", fmt.Sprint("-test.short=", testing.Short()))
	cmd.Env = append(os.Environ(), isolatedEnv+"="+binary)
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	return cmd
}
