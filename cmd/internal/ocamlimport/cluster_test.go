package ocamlimport

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	old "github.com/openvstorage/arakoon-go/cmd/internal/ocaml/ocamltest"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

// oneNode is a single-node cluster that is not running.
func oneNode(t *testing.T) *Nodes {
	home := t.TempDir()
	// Every start takes up to an eighth of the lease period, which makes nettest.LeasePeriod too slow.
	const lease = 20 * time.Second
	return &Nodes{Timeout: nettest.Timeout, Configs: []server.Config{{
		ClusterID: "c", Name: "n",
		Nodes: peer.Nodes{{Name: "n", IPs: []string{"127.0.0.1"}, MessagingPort: nettest.ReservePort(t)}},
		Home:  home, TLogDir: home, TLXDir: home, StoreDir: home,
		Settings: config.Settings{LeasePeriod: lease, TLogMaxSize: 1 << 20, RetentionBytes: config.Off},
	}}}
}

// run starts the node, until stop is called.
func run(t *testing.T, n *Nodes) (c *Cluster, stop func()) {
	r := running{ports: map[string]*guard.ConnQueue{}}
	require.NoError(t, r.start(n.Configs))
	client, err := r.client("c", nettest.Timeout)
	require.NoError(t, err)
	return &Cluster{Client: client, Timeout: nettest.Timeout}, func() {
		require.NoError(t, client.Close())
		require.NoError(t, r.close())
	}
}

// manyKeys returns enough keys for two updates.
func manyKeys(t *testing.T, prefix string) *Content {
	var sets [][]byte
	for n := range progressEvery + 1 {
		sets = append(sets, old.Set(prefix+string(rune(n)), "v"))
	}
	c, _, err := replayed(t, Options{Dirs: logOf(t, 0, old.Value(sets...))})
	require.NoError(t, err)
	return c
}

// interrupted is a context that is cancelled once some of the keys are stored.
func interrupted(t *testing.T, progress *Progress) context.Context {
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	*progress = func(text string) {
		if strings.HasPrefix(text, "stored 1000 ") {
			cancel()
		}
	}
	return ctx
}

func TestNodes_DoNotStartOnAPartOfAnImport(t *testing.T) {
	t.Parallel()
	n := oneNode(t)
	home := n.Configs[0].Home
	require.ErrorIs(t, n.Import(interrupted(t, &n.Progress), manyKeys(t, "first")), context.Canceled)
	require.ErrorContains(t, CheckFinished(home), "run arakoon cluster import again")

	second := manyKeys(t, "second")
	require.NoError(t, n.Import(t.Context(), second))
	require.NoError(t, CheckFinished(home))
	require.ErrorContains(t, n.Import(t.Context(), second), "an import requires empty directories")
	c, stop := run(t, n)
	defer stop()
	require.ErrorContains(t, c.Import(t.Context(), second), "the cluster holds 1025 keys, but an import requires an empty cluster")
}

func TestCluster_ShowsAnImportThatHasNotFinished(t *testing.T) {
	t.Parallel()
	c, stop := run(t, oneNode(t))
	defer stop()
	content := manyKeys(t, "")
	require.ErrorContains(t, c.Import(interrupted(t, &c.Progress), content), "after storing 1000 of 1025 keys")
	require.ErrorContains(t, c.Import(t.Context(), content), "from an import that has not finished")

	_, err := c.Client.DeletePrefix(t.Context(), "")
	require.NoError(t, err)
	c.Progress = func(string) { require.NoError(t, c.Client.Set(t.Context(), "of another client", nil)) }
	require.ErrorContains(t, c.Import(t.Context(), content), "another client wrote to the cluster")
}
