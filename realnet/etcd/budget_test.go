package etcd

import (
	"context"
	"crypto/tls"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

const (
	preface       = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
	headersFrame  = 1
	settingsFrame = 4
	endOfHeaders  = 4
)

func frame(kind, flags, stream byte, payload string) string {
	return string([]byte{byte(len(payload) >> 16), byte(len(payload) >> 8), byte(len(payload)), kind, flags, 0, 0, 0, stream}) + payload
}

func TestDataCounter_CountsMessagesHoweverTheBytesAreCut(t *testing.T) {
	all := []byte(preface + frame(settingsFrame, 0, 0, "") + frame(dataFrame, 0, 1, "12345") + frame(headersFrame, 0, 1, "abc") +
		frame(dataFrame, 0, 1, "") + frame(dataFrame, 0, 1, strings.Repeat("\x00", 300)))
	for size := 1; size <= len(all); size++ {
		d, data := dataCounter{skip: prefaceBytes}, 0
		for piece := range slices.Chunk(all, size) {
			data += d.count(piece)
		}
		require.Equal(t, 305, data, "in pieces of %d bytes", size)
	}
}

// shrink lets a budget have so many bytes, by counting the rest as used.
func shrink(b *budget, bytes int64) (unused func() bool) {
	rest := b.capacity - bytes
	b.used.Add(rest)
	return func() bool { return b.used.Load() == rest }
}

// Limit: Memory for etcd requests
// Limit: Memory for etcd responses
func TestBudget_AConnectionThatHoldsMemoryMakesWay(t *testing.T) {
	c := newCluster(t, 1, guard.Limits{})
	honest, large := c.dial(0, "root"), strings.Repeat("v", 400<<10)
	noRequests, noResponses := shrink(c.ports[0].requests, 512<<10), shrink(c.ports[0].responses, 512<<10)
	c.put(honest, "k", large)

	unfinished := c.sendRaw("/etcdserverpb.KV/Put", "\x00\x00\x10\x00\x00"+large[:200<<10])
	_, _ = io.Copy(io.Discard, unfinished) // until it is closed
	c.put(honest, "k", large)

	slowConsumer := c.sendRaw("/etcdserverpb.KV/Range", "\x00\x00\x00\x00\x03\x0a\x01k") // it never opens its window
	var closed atomic.Bool
	go func() { _, _ = io.Copy(io.Discard, slowConsumer); closed.Store(true) }()
	nettest.Eventually(t, "it makes way for another's response", func() bool {
		_, err := pb.NewKVClient(honest).Range(c.ctx, &pb.RangeRequest{Key: []byte("k")})
		return err == nil && closed.Load()
	})
	nettest.Eventually(t, "all memory is given back", func() bool { return noRequests() && noResponses() })
}

// sendRaw begins four calls with the same bytes on a connection of its own. A short request is ended.
func (c *cluster) sendRaw(method, request string) *tls.Conn {
	conn, err := tls.Dial("tcp", c.address(0), c.tlsOf("root"))
	require.NoError(c.t, err)
	stop := context.AfterFunc(c.ctx, func() { c.t.Error("the node has kept the connection"); _ = conn.Close() })
	c.t.Cleanup(func() { stop(); _ = conn.Close() })
	headers, out := "", preface+frame(settingsFrame, 0, 0, "")
	for _, h := range [][2]string{{":method", "POST"}, {":scheme", "https"}, {":path", method}, {":authority", "n0"}, {"content-type", "application/grpc"}} {
		headers += "\x00" + string(byte(len(h[0]))) + h[0] + string(byte(len(h[1]))) + h[1] // literal, by RFC 7541
	}
	for stream := byte(1); stream < 8; stream += 2 {
		out += frame(headersFrame, endOfHeaders, stream, headers)
		for piece := range slices.Chunk([]byte(request), 16<<10) {
			out += frame(dataFrame, 0, stream, string(piece))
		}
		if len(request) < allowanceBytes {
			out += frame(dataFrame, 1, stream, "")
		}
	}
	_, _ = io.WriteString(conn, out) // the node may close it before the end
	return conn
}

// Limit: Concurrent etcd calls
// Limit: etcd watchers
func TestLimits_OneClientCannotTakeAllCallsOrWatchers(t *testing.T) {
	c := newCluster(t, 1, guard.Limits{Watchers: 2})
	greedy, other, key := c.dial(0, "root"), c.dial(0, "root"), &pb.WatchCreateRequest{Key: []byte("k")}
	first := c.watch(greedy)
	for range 2 * weightPerCall {
		require.False(t, first.create(key).Canceled)
	}
	require.Equal(t, reasonTooMany, first.create(key).CancelReason)
	for range allowanceCalls - 1 {
		c.watch(greedy).create(key)
	}
	_, err := c.watch(greedy).Recv()
	require.ErrorIs(t, err, rpctypes.ErrGRPCRequestTooManyRequests)
	require.False(t, c.watch(other).create(key).Canceled)
	c.put(other, "k", "v")
}
