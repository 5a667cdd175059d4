package server

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/peer"
)

func TestDiskTimeoutHasADefaultAndIsAtLeastTheLeasePeriod(t *testing.T) {
	for _, row := range []struct{ lease, configured, want time.Duration }{
		{core.FastLease, 0, 6 * time.Second},
		{core.FastLease, 2 * time.Second, 2 * time.Second},
		{0, 0, 10 * time.Second},
		{0, 2 * time.Second, 10 * time.Second},
		{0, time.Minute, time.Minute},
	} {
		c := Config{ClusterID: "c", Name: "a", Home: "home", Nodes: peer.Nodes{{Name: "a", IPs: []string{"127.0.0.1"}}},
			Settings: config.Settings{LeasePeriod: row.lease, DiskTimeout: row.configured}}
		require.NoError(t, c.Prepare())
		require.Equal(t, row.want, c.coreConfig(1).DiskTimeout, "%+v", row)
	}
}
