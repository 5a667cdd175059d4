package cli

import (
	"context"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
)

func TestServer_EndsOnASignalThatCameBeforeItsStart(t *testing.T) {
	c, err := localcluster.Open(localcluster.Options{Dir: t.TempDir(), Nodes: 1, Tiny: true})
	require.NoError(t, err)
	require.NoError(t, c.Close())
	ctx, signalled := context.WithCancel(t.Context())
	signalled()
	a := &app{stdout: io.Discard, stderr: io.Discard, ctx: ctx}
	require.NoError(t, a.runNode(&nodeOptions{config: c.ConfigPath(), name: c.Names()[0]}))
	a.flush()
}
