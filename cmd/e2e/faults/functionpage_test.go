//go:build e2e

package faults

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// functionsPage is the tutorial on user functions, relative to the root of the repository.
const functionsPage = "docs/guides/user-functions.md"

// codeBlock matches a fenced block of Go or shell code. A Go block names its file in its first
// line. The groups are that file name, which is empty for shell code, and the code.
var codeBlock = regexp.MustCompile("(?s)```(?:go\n// shop/(\\S+)|sh)\n(.*?)```")

// followFunctionsPage writes the tutorial's files into a module outside the repository and runs its
// shell commands, which build the binary "arakoon" there. It returns the module's directory.
func followFunctionsPage(t *testing.T) string {
	t.Helper()
	harness.RequireTools(t, "sh")
	page, err := os.ReadFile(filepath.Join(harness.Root(t), functionsPage))
	require.NoError(t, err)
	dir := harness.Dir(t)
	// The tutorial expects a clone of the repository beside the module.
	require.NoError(t, os.Symlink(harness.Root(t), filepath.Join(dir, "arakoon-go")))

	module := filepath.Join(dir, "shop")
	var script strings.Builder
	for _, block := range codeBlock.FindAllStringSubmatch(string(page), -1) {
		file, code := block[1], block[2]
		if file == "" {
			script.WriteString(code)
			continue
		}
		writeFile(t, filepath.Join(module, file), code)
	}
	out, err := harness.Output(module, "sh", "-ec", script.String())
	require.NoError(t, err)
	require.Regexp(t, `\n  transfer$`, out, "arakoon version should list the user functions")
	return module
}

// buildWithoutTransfer removes the function "transfer" from the tutorial's server and builds it.
func buildWithoutTransfer(t *testing.T, module string) string {
	t.Helper()
	const registration = "\t\tbank.Transfer,\n"
	path := filepath.Join(module, "main.go")
	source := readFile(t, path)
	require.Contains(t, source, registration, "the main function in %s has changed", functionsPage)
	writeFile(t, path, strings.Replace(source, registration, "", 1))
	defer writeFile(t, path, source)
	return harness.Build(t, harness.Program{Dir: module, Package: "."})
}
