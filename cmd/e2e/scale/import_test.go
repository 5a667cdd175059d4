//go:build e2e

package scale

import (
	"bufio"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/adminclient"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/cmd/internal/ocaml/ocamltest"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// The test gives the same keys to new clusters, once as a dump for "arakoon load" and twice as a
// log of the OCaml Arakoon for "arakoon cluster import".
func TestImportOfLargeLogMatchesLoad(t *testing.T) {
	entries := harness.Size(1_000_000, 20_000)
	requireSpaceFor(t, 2*entries) // Two clusters exist at the same time.
	oldLog := writeOCamlLog(t, entries)

	reference := newCluster(t, localcluster.Options{})
	startNodes(t, reference)
	runMeasured(t, "load", writeDump(t, entries), "--config", reference.ConfigPath())
	want := contentDigest(t, reference)
	stopNodes(t, reference)

	t.Run("check only", func(t *testing.T) {
		runMeasured(t, "import", oldLog)
	})
	t.Run("into running cluster", func(t *testing.T) {
		c := newCluster(t, localcluster.Options{})
		startNodes(t, c)
		runMeasured(t, "import", oldLog, "--into", c.ConfigPath())
		require.Equal(t, want, contentDigest(t, c))
	})
	t.Run("into stopped cluster", func(t *testing.T) {
		c := newCluster(t, localcluster.Options{})
		runMeasured(t, "import", oldLog, "--into", c.ConfigPath())
		require.Equal(t, want, contentDigest(t, c))
	})
}

func importedEntry(n int) (key, value string) {
	return fmt.Sprintf("key/%012d", n), fmt.Sprintf("%0*d", valueBytes, n)
}

// writeOCamlLog writes a log that sets each key once, in random order, and returns its directory.
// All files but the last are compressed, as they are by default on an OCaml node.
func writeOCamlLog(t *testing.T, entries int) string {
	t.Helper()
	const blockBytes = 2 << 20
	entriesPerFile := harness.Size(50_000, 5000)
	order := rand.New(rand.NewPCG(harness.Seed(t), 0)).Perm(entries)
	dir := harness.Dir(t)
	instance := 0
	for chunk := range slices.Chunk(order, entriesPerFile) {
		number := instance / entriesPerFile
		var encoded [][]byte
		for _, n := range chunk {
			update := ocamltest.Set(importedEntry(n))
			encoded = append(encoded, ocamltest.Entry(int64(instance), ocamltest.Value(update)))
			instance++
		}
		name := fmt.Sprintf("%03d.tlx", number)
		if instance == entries {
			name = fmt.Sprintf("%03d.tlog", number)
		}
		entriesPerBlock := 1 + blockBytes/len(encoded[0])
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), ocamltest.File(name, entriesPerBlock, encoded...), 0o644))
	}
	return dir
}

// writeDump writes the same keys as writeOCamlLog in the format of "arakoon load", and returns the
// path of the file.
func writeDump(t *testing.T, entries int) string {
	t.Helper()
	f, err := os.Create(filepath.Join(harness.Dir(t), "dump.tsv"))
	require.NoError(t, err)
	w := bufio.NewWriter(f)
	for n := range entries {
		key, value := importedEntry(n)
		fmt.Fprintf(w, "%q\t%q\n", key, value)
	}
	require.NoError(t, w.Flush())
	require.NoError(t, f.Close())
	return f.Name()
}

// runMeasured runs the arakoon command, and logs its duration and peak memory.
func runMeasured(t *testing.T, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), harness.Binary(t), args...)
	// On Linux, a child inherits the peak memory of its parent, so that peak is reset first.
	debug.FreeOSMemory()
	_ = os.WriteFile("/proc/self/clear_refs", []byte("5"), 0)
	start := time.Now()
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%v: %s", cmd, out)
	peakKiB := cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss
	t.Logf("arakoon %s took %s and %d MiB of memory", args[0], harness.Format(time.Since(start)), peakKiB>>10)
}

// contentDigest starts the nodes if necessary, and returns the digest of the master's store. It
// requests the digest explicitly, because the status page of a large store omits it by default.
func contentDigest(t *testing.T, c *localcluster.Cluster) string {
	t.Helper()
	master := c.Config().Node(startNodes(t, c))
	body, err := adminclient.Request(t.Context(), c.Config(), http.MethodGet, master, "/statusz?content")
	require.NoError(t, err)
	var page admin.StatusPage
	require.NoError(t, json.Unmarshal(body, &page))
	require.NotEmpty(t, page.ContentDigest)
	return page.ContentDigest
}
