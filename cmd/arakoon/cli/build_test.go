package cli

import (
	"bytes"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestImportersDoNotCompileTheBTrees inspects the object files of the server, which the build of this test has
// already produced. Package kvstore/internal/sorted explains how a B-tree gets into other packages.
func TestImportersDoNotCompileTheBTrees(t *testing.T) {
	const library = "github.com/tidwall/btree"
	const format = `{{if and .Module .Module.Main}}{{.ImportPath}}|{{.Export}}|{{.Imports}}{{end}}`
	list, err := exec.CommandContext(t.Context(), "go", "list", "-export", "-deps", "-f", format, ".").Output()
	require.NoError(t, err)

	var owners, others []string
	for line := range strings.Lines(string(list)) {
		columns := strings.Split(line, "|")
		name, objectFile, imports := columns[0], columns[1], columns[2]
		object, err := os.ReadFile(objectFile)
		require.NoError(t, err)
		switch {
		case !bytes.Contains(object, []byte(library+".(*")): // the prefix of the symbols of its methods
		case strings.Contains(imports, library):
			owners = append(owners, name)
		default:
			others = append(others, name)
		}
	}
	require.NotEmpty(t, owners, "the test no longer recognizes the code of a B-tree in an object file")
	require.Empty(t, others, "these packages compile a B-tree that they do not import. "+
		"Next: find the field or method that exposes it, and use an interface of package sorted")
}
