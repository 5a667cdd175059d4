package simnet

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// slowWires returns ordered links on which largeForward takes a second, and largeAccept half as
// long.
func slowWires(queue int) *wires {
	return newWires(choice.Schedule(nil), func(o *config.Options) {
		o.Bandwidth = 10_000
		o.Queue = queue
		o.FIFO = true
	})
}

var (
	largeAccept  = &core.Accept{Values: []core.Value{make(core.Value, 5_000)}}
	largeForward = &core.Forward{Updates: [][]byte{make([]byte, 10_000)}}
)

func TestMessagesOvertakeOnlyLanesOfLowerPriority(t *testing.T) {
	w := slowWires(50_000)
	for _, msg := range []core.Message{largeForward, &core.Forward{}, largeAccept, &core.Heartbeat{}, &core.Renew{}} {
		w.sendMessage(msg)
	}
	w.until(int64(20 * time.Millisecond))
	require.Equal(t, []core.MessageKind{core.KindRenew}, w.kinds)
	w.until(int64(1100 * time.Millisecond))
	require.Equal(t, []core.MessageKind{core.KindRenew, core.KindAccept, core.KindHeartbeat, core.KindForward, core.KindForward}, w.kinds)

	w.sendMessage(&core.Forward{})
	w.until(int64(1500 * time.Millisecond))
	require.Len(t, w.kinds, 5, "the two large messages still use their share of the bandwidth")
	w.until(int64(1700 * time.Millisecond))
	require.Len(t, w.kinds, 6)
}

func TestEachLaneHasItsOwnQueue(t *testing.T) {
	w := slowWires(1_000)
	for _, msg := range []core.Message{largeAccept, &core.Heartbeat{}, &core.Renew{}, largeForward, &core.Forward{}} {
		w.sendMessage(msg)
	}
	w.until(int64(3 * time.Second))
	require.Equal(t, []core.MessageKind{core.KindRenew, core.KindAccept, core.KindForward}, w.kinds)
	require.EqualValues(t, 2, w.counts[config.FaultQueue])
}
