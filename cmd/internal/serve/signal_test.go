package serve

import (
	"context"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
)

func TestServer_EndsOnASignalThatCameBeforeItsStart(t *testing.T) {
	c, err := localcluster.Open(localcluster.Options{Dir: t.TempDir(), Nodes: 1, Tiny: true})
	require.NoError(t, err)
	require.NoError(t, c.Close())
	ctx, signalled := context.WithCancel(t.Context())
	signalled()
	a := &term.App{Stdout: io.Discard, Stderr: io.Discard, Ctx: ctx}
	require.NoError(t, RunNode(a, &NodeOptions{Config: c.ConfigPath(), Name: c.Names()[0]}))
	a.Flush()
}
