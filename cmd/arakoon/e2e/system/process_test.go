package system

import (
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
)

// Limit: limits of a node's process
//
// A shell or a unit of systemd allows the process little. It doesn't start, for it would end
// later, with all the others that have the same limits.
func TestProcessThatMayDoLittle(t *testing.T) {
	p := prepare(t, 1)
	for limit, said := range map[string]string{
		"-n 200": "256 open files", "-f 4000000": "files of any size", "-v 3000000": "4 GiB of address space",
	} {
		out, code := p.finish(exec.Command("sh", "-c", "ulimit "+limit+"; exec "+binary+" server --config "+p.ConfigPath()+" --node "+p.Names()[0]))
		require.NotZero(t, code, "ulimit %s", limit)
		require.Contains(t, out, "the limits of this process are too low: allow it "+said)
	}
}
