//go:build e2e && linux

package monitoring

import (
	"net"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// clientsMemory is the memory limit of the nodes of clientsCluster. It admits responses of 40 MiB.
const clientsMemory = "GOMEMLIMIT=256MiB"

// largeKey is the key of a value of largeValueBytes.
const (
	largeKey        = "large"
	largeValueBytes = 7 << 20
)

func storeLargeValue(t *testing.T, c *target) {
	require.NoError(t, newClient(t, c.ClientConfig()).Set(c.ctx, largeKey, make([]byte, largeValueBytes)))
}

func approachSizeLimit(t *testing.T, c *target) {
	storeLargeValue(t, c)
	t.Cleanup(func() { assert.NoError(t, c.arakoon("delete", largeKey)) })
}

// sendRepeatedly sends a request on a new connection after every pause, and never reads a response.
// The connections are closed when the test ends.
func sendRepeatedly(t *testing.T, c *target, node string, pause time.Duration, request []byte) {
	var open []net.Conn
	t.Cleanup(func() {
		for _, conn := range open {
			_ = conn.Close()
		}
	})
	payload := append(wire.AppendPrologue(nil, c.Config().ClusterID), request...)
	repeat(t, pause, func() {
		conn, err := c.Dialer().Dial(c.ctx, node, c.Address(node))
		if assert.NoError(t, err) {
			open = append(open, conn)
			_, _ = conn.Write(payload) // If it fails, the next connection repeats the request.
		}
	})
}

// readCopies requests responses with n copies of the large value from the victim, and reads none.
func readCopies(n int) func(*testing.T, *target) {
	return func(t *testing.T, c *target) {
		storeLargeValue(t, c)
		query := command.MultiGet{Keys: slices.Repeat([]string{largeKey}, n)}
		sendRepeatedly(t, c, victim, time.Second, wire.AppendQuery(nil, wire.Consistency{Strictness: wire.NoGuarantees}, query))
	}
}

// ignoreUpdateResponses sends updates that return the large value, and reads no response. Each
// update replaces the value, because a value that is already in the store file is loaded on demand.
func ignoreUpdateResponses(t *testing.T, c *target) {
	storeLargeValue(t, c)
	master, err := harness.WaitMaster(c.ctx, c.Cluster)
	require.NoError(t, err)
	replace := command.Replace{Key: largeKey, Wanted: command.Some(make([]byte, largeValueBytes))}
	sendRepeatedly(t, c, master, 500*time.Millisecond, wire.AppendUpdate(nil, replace))
}
