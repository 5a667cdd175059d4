//go:build builds

package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim"
)

// This nightly test checks determinism across builds. A seed must give the same run in this
// process, with the race detector, and with 32-bit ints. Each process has its own map order, so the
// test also detects a map iteration that affects a run.
func TestSameRunInEveryBuild(t *testing.T) {
	builds := map[string][]string{"race": {"CGO_ENABLED=1", "GOFLAGS=-race"}}
	if runtime.GOARCH == "amd64" {
		builds["386"] = []string{"CGO_ENABLED=0", "GOARCH=386"}
	}
	for name, env := range builds {
		binary := filepath.Join(t.TempDir(), "arakoon-sim")
		build := exec.Command("go", "build", "-o", binary, "../../cmd/arakoon-sim")
		build.Env = append(os.Environ(), env...)
		out, err := build.CombinedOutput()
		require.NoError(t, err, "%s", out)
		for seed := uint64(1); seed <= 8; seed++ {
			out, err := exec.Command(binary, "run", "--seed", fmt.Sprint(seed), "--output", "json").Output()
			require.NoError(t, err)
			var o outcome
			require.NoError(t, json.Unmarshal(out, &o))
			here := sim.Run(seed)
			require.Equal(t, fmt.Sprintf("%016x", here.Hash), o.Hash, "seed %d, build %s", seed, name)
			require.Equal(t, here.Stats, o.Stats, "seed %d, build %s", seed, name)
		}
	}
}
