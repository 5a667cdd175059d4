package transfercmd

import (
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// Limit: Line length for `arakoon load`
func TestLoad_DoesNotBufferAnEndlessLine(t *testing.T) {
	t.Parallel()
	a := &term.App{Stdout: io.Discard, Stderr: io.Discard,
		Flags: term.Flags{Cluster: "c", Endpoints: []string{"n0=127.0.0.1:1"}, Timeout: nettest.Timeout}}
	endless := io.MultiReader(strings.NewReader("a\t1\n"), forever('x'))
	err := Load(t.Context(), a, streamInput(a, "f", endless), LoadFlags{})
	require.ErrorContains(t, err, "f:2: the line exceeds the maximum length of 64.0 MiB; nothing was stored")
}

// forever is an endless text of one letter.
type forever byte

func (f forever) Read(p []byte) (int, error) {
	for i := range p {
		p[i] = byte(f)
	}
	return len(p), nil
}

func TestLoad_NeedsSpaceForTheLogAndTheStore(t *testing.T) {
	require.NoError(t, checkLoadFits("n", &clusterinfo.Health{DiskFree: 200}, 100))
	require.NoError(t, checkLoadFits("n", &clusterinfo.Health{}, 100), "the free space is unknown")
	require.Equal(t, term.ExitLimit, term.ExitCode(checkLoadFits("n", &clusterinfo.Health{DiskFree: 199}, 100)))
	require.Equal(t, term.ExitLimit, term.ExitCode(checkLoadFits("n", &clusterinfo.Health{DiskFree: 200, DiskLow: true}, 1)))
}
