package peer

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/peer/internal/route"
)

func TestDialer_OnlyAnUnreachablePeerIsDialledOncePerHeartbeat(t *testing.T) {
	e := oneEndpoint(t)
	_, unreachable := e.Peer("n1").dial(fmt.Sprint("127.0.0.1:", nettest.ReservePort(t)))
	_, refused := e.Peer("n1").dial(e.listeners[0].Addr().String())
	require.ErrorContains(t, refused, refusedText)

	fast := &Config{LeasePeriod: core.FastLease}
	require.Equal(t, core.FastLease/5, fast.backOffCap(route.File, unreachable))
	require.Equal(t, reconnectCap, fast.backOffCap(route.File, refused))
	require.Equal(t, reconnectCap, fast.backOffCap(route.Claimed, unreachable))
	require.Equal(t, reconnectCap, (&Config{LeasePeriod: core.DefaultLease}).backOffCap(route.File, unreachable))
}
