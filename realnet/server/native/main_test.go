package native_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/internal/servertest"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/realnet/server"
	"github.com/openvstorage/arakoon-go/realnet/server/native"
)

func TestMain(m *testing.M) {
	native.StartNode = startNode
	m.Run()
}

func startNode(t *testing.T) native.Backend {
	s, err := servertest.Start(server.Config{
		ClusterID: "ricky", Name: "n0",
		Nodes: peer.Nodes{{Name: "n0", IPs: []string{"127.0.0.1"}}},
		Home:  t.TempDir(),
		Settings: config.Settings{
			CheckpointPeriod: time.Hour, // some tests need a recent value to be still in memory
			RetentionBytes:   config.Off,
		},
		NodeSettings: config.NodeSettings{StoreCache: 8 << 20},
	})
	require.NoError(t, err)
	t.Cleanup(func() {
		require.NoError(t, s.Close())
		goleak.VerifyNone(t)
	})
	return s
}
