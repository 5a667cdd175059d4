package peer

import (
	"fmt"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// BenchmarkTransport sends one Accept at a time over loopback and waits for its delivery.
func BenchmarkTransport(b *testing.B) {
	for _, size := range []int{100, 16 << 10, 1 << 20, 16 << 20} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			delivered := make(chan struct{}, 1)
			sender := connectedPair(b, func(_ string, envs []core.Envelope, _ int) bool {
				if envs[len(envs)-1].Msg.Kind() == core.KindAccept {
					delivered <- struct{}{}
				}
				return true
			})
			envs := []core.Envelope{{To: 1, ToInc: ownIncarnation, Msg: &core.Accept{Values: []core.Value{make(core.Value, size)}}}}
			b.SetBytes(int64(size))
			b.ReportAllocs()
			for b.Loop() {
				sender.Send(envs)
				<-delivered
			}
		})
	}
}

// connectedPair starts two transports and returns the first, once it is connected to the second.
func connectedPair(b *testing.B, deliver func(string, []core.Envelope, int) bool) *Transport {
	var listeners []net.Listener
	var nodes Nodes
	var directory Directory
	for _, name := range []string{"n0", "n1"} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(b, err)
		listeners = append(listeners, l)
		nodes = append(nodes, Node{Name: name, IPs: []string{"127.0.0.1"}, MessagingPort: nettest.PortOf(l)})
		directory.Seats = append(directory.Seats, core.Peer{Name: name})
	}
	var transports []*Transport
	for i, node := range nodes {
		cfg := &Config{ClusterID: "ricky", Name: node.Name, Nodes: nodes, LeasePeriod: core.DefaultLease, Log: slog.New(slog.DiscardHandler)}
		cfg.Limits.SetDefaults()
		t := NewTransport(cfg, ownIncarnation, listeners[i:i+1], deliver, nil)
		t.SetDirectory(directory)
		t.Start()
		b.Cleanup(t.Close)
		transports = append(transports, t)
	}
	require.Eventually(b, func() bool { return transports[0].Connected("n1") }, nettest.Timeout, time.Millisecond)
	return transports[0]
}
