package cli

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/etcd"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/node"
)

// The test follows "Run in production" in docs/guides/embedding.md.
func TestEmbedding_EveryProgramCanWriteButNoNodeCertificate(t *testing.T) {
	t.Parallel()
	m := newMachines(t)
	arakoon := func(args ...string) (string, int) {
		var out nettest.LogBuffer
		code := run(nil, withLongTimeout(args), strings.NewReader(""), &out, &out)
		return out.String(), code
	}
	host := fmt.Sprintf("127.%d.%d.1", 1+rand.IntN(250), rand.IntN(250))
	m.ok("m9", fmt.Sprintf("arakoon init --home %s/data %s:14000 %[2]s:14001 %[2]s:14002", m.dir, host))
	var nodes []*node.Node
	for i := range 3 {
		name := fmt.Sprint("arakoon_", i)
		m.ok(machineOf(i), "arakoon install ../m9/arakoon-bundles/"+name+".bundle --new-cluster")
		n, err := node.Open(t.Context(), node.Config{File: m.configPath(machineOf(i)), Name: name, Etcd: etcd.Start})
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, n.Close()) })
		nodes = append(nodes, n)
	}
	ctx, cancel := context.WithTimeout(t.Context(), nettest.Timeout)
	defer cancel()
	for _, n := range nodes { // without WaitReady, which the guide's program does not call either
		key := n.Member().Name
		err := client.ErrOutcomeUnknown
		for errors.Is(err, client.ErrOutcomeUnknown) { // a busy machine may change the master
			err = n.Client().Set(ctx, key, []byte("value"))
		}
		require.NoError(t, err)
		_, err = n.Client().Get(ctx, key)
		require.NoError(t, err)
	}
	m.awaitOutput("m9", "arakoon user list", "admin")
	require.NoError(t, nodes[0].Client().Set(ctx, "k", nil))
	require.ErrorIs(t, nodes[0].Client().Admin().AddUser(ctx, "mallory"), client.ErrDenied)

	// On a node's machine, the command presents the certificate of that node.
	out, code := arakoon("get", "k", "--config", filepath.Join(m.dir, "m10", "arakoon.ini"))
	require.Equal(t, term.ExitDenied, code, out)
	require.Contains(t, out, "arakoon_0 is not a known user")
	m.awaitOutput("m10", "arakoon status", "^The cluster is healthy")
}
