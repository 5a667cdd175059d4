package clustercmd

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/connect"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

func TestCanStop_WaitsForAFrozenNodeNoLongerThanStatus(t *testing.T) {
	defer func(d time.Duration) { connect.PingTimeout = d }(connect.PingTimeout)
	connect.PingTimeout = time.Millisecond
	frozen := nettest.Listen(t, "127.0.0.1:0") // the kernel accepts connections, but nobody responds
	cfg := &config.Config{ClusterID: "ricky",
		Nodes: []config.Node{{Name: "a", IPs: []string{"127.0.0.1"}, ClientPort: nettest.PortOf(frozen)}}}
	ctx, cancel := context.WithTimeout(t.Context(), nettest.Timeout)
	defer cancel()
	require.ErrorContains(t, waitCanStop(ctx, nil, cfg, "b", false), "a does not respond")
	require.NoError(t, ctx.Err())
}
