package native_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/openvstorage/arakoon-go/realnet"
	"github.com/openvstorage/arakoon-go/realnet/native"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/peer"
)

func TestMain(m *testing.M) {
	native.StartNode = startNode
	m.Run()
}

func startNode(t *testing.T) native.Backend {
	s, err := realnet.Start(realnet.Config{ClusterID: "ricky", Name: "n0", Home: t.TempDir(), LeasePeriod: 3 * time.Second,
		StoreCache: 8 << 20, Nodes: peer.Nodes{{Name: "n0", IPs: []string{"127.0.0.1"}}}})
	require.NoError(t, err)
	t.Cleanup(func() {
		require.NoError(t, s.Close())
		goleak.VerifyNone(t)
	})
	nettest.Eventually(t, "a master", func() bool { return s.Status().Serving })
	return s
}
