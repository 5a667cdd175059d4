package client_test

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// guideImports lists the packages that a code block in the guide may use without importing them.
var guideImports = []string{
	"context", "errors", "fmt", "strconv", "testing", "time",
	"github.com/openvstorage/arakoon-go/realnet/client",
	"github.com/openvstorage/arakoon-go/sim/simtest",
}

// TestGuideExamplesCompileAndPass builds the Go blocks of docs/guides/go-client.md as one package,
// and runs the tests among them. The short form only compiles the package, because linking it takes
// several times as long.
func TestGuideExamplesCompileAndPass(t *testing.T) {
	page, err := os.ReadFile("../../docs/guides/go-client.md")
	require.NoError(t, err)
	blocks := regexp.MustCompile("(?ms)^```go\n(.*?)^```$").FindAllStringSubmatch(string(page), -1)
	require.Len(t, blocks, strings.Count(string(page), "```go"), "every Go block must start at the left margin")

	dir := t.TempDir()
	args := []string{"test", "-v"}
	want := "--- PASS: TestIncrement"
	if testing.Short() {
		// To report the export file of a package, go list compiles it. It neither links nor runs vet.
		args = []string{"list", "-test", "-export", "-f", "{{if .Export}}compiled {{.ImportPath}}{{end}}"}
		want = "compiled command-line-arguments [command-line-arguments.test]"
	}
	for i, block := range blocks {
		file := filepath.Join(dir, fmt.Sprintf("block%d_test.go", i+1))
		require.NoError(t, os.WriteFile(file, []byte(completeFile(block[1])), 0o644))
		args = append(args, file)
	}

	out, err := exec.Command("go", args...).CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), want)
}

// completeFile adds a package clause and the required imports to code, unless it is already a
// complete file.
func completeFile(code string) string {
	if strings.HasPrefix(code, "package ") {
		return code
	}
	var file strings.Builder
	file.WriteString("package main\n")
	for _, importPath := range guideImports {
		if regexp.MustCompile(`\b` + path.Base(importPath) + `\.[A-Z]`).MatchString(code) {
			fmt.Fprintf(&file, "import %q\n", importPath)
		}
	}
	return file.String() + code
}
