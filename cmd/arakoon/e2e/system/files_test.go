package system

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Somebody clears the directory of a node that runs. It goes on with files that nobody else
// can open, and says so while the data can still be saved.
func TestFilesRemovedFromUnderANode(t *testing.T) {
	p := begin(t, 1)
	name := p.Names()[0]
	files, err := filepath.Glob(filepath.Join(p.Config().Node(name).Home, "*"))
	require.NoError(t, err)
	for _, file := range files {
		require.NoError(t, os.Remove(file))
	}
	p.eventually(10*time.Second, "the node isn't well", func() string {
		out, code := p.run("node", "health", name)
		if code != 0 && strings.Contains(out, "was removed") {
			return ""
		}
		return out
	})
	require.Contains(t, p.ok("status"), "save the data")
	require.Contains(t, p.ok("range", "--limit", "0", "-o", "plain"), "1 entries")
}
