package cli

import (
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWatch_TheProgramAndTheCommandOfItsPage(t *testing.T) {
	t.Parallel()
	m := newMachines(t)
	m.boot(fileOf("", 0), 0)
	m.writeConfig(fileOf("", 0), 1, 2)

	page, err := os.ReadFile("../../../docs/guides/watch.md")
	require.NoError(t, err)
	_, program, _ := strings.Cut(string(page), "```go\n")
	program, _, _ = strings.Cut(program, "```")
	commands := transcript(t, "Watch from the command line")
	if testing.Short() {
		// Building the program is expensive, so only its syntax is checked, and m11 does not run it.
		_, err := parser.ParseFile(token.NewFileSet(), "follow.go", program, 0)
		require.NoError(t, err)
		commands = slices.DeleteFunc(commands, func(c transcriptCommand) bool { return c.machine == "m11" })
	} else {
		source := filepath.Join(m.dir, "follow.go")
		require.NoError(t, os.WriteFile(source, []byte(m.here.Replace(program)), 0o644))
		out, err := exec.Command("go", "build", "-o", filepath.Join(m.dir, "m11", "follow"), source).CombinedOutput()
		require.NoError(t, err, "%s", out)
	}

	m.ok("m10", "touch ../m11/seen ../m12/seen")
	m.replayCommands(commands)
}
