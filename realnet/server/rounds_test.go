package server

import (
	"bytes"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// confirmationCounter is an Observer that counts the reads that wait for the confirmation of a quorum.
type confirmationCounter struct{ atomic.Int64 }

func (*confirmationCounter) Applied(core.Instance, core.Value) {}
func (*confirmationCounter) Sent(string, core.Message)         {}
func (*confirmationCounter) Received(string, core.Message)     {}

func (c *confirmationCounter) Traced(e core.Event) {
	if e.Action == core.ActAwaitIndex {
		c.Add(1)
	}
}

func TestReads_ThatArriveTogetherShareOneConfirmation(t *testing.T) {
	t.Parallel()
	var confirmations confirmationCounter
	tr := newTrio(t, 3, func(_ int, c *Config) { c.Environment.Observer = &confirmations })
	p := nettest.Connect(t, tr.servers[tr.master()].ClientAddrs()[0])
	value := strings.Repeat("v", 20_000) // each response needs a write of its own
	p.Send(nettest.Set("k", value))
	require.Nil(t, p.Receive(wire.OpSet).Err)
	for _, reads := range []int{1, 20, 1} {
		before := confirmations.Load()
		p.Send(bytes.Repeat(nettest.Get("k"), reads))
		for range reads {
			require.Equal(t, value, string(p.Receive(wire.OpGet).Bytes))
		}
		require.EqualValues(t, 1, confirmations.Load()-before, "%d reads", reads)
	}
}
