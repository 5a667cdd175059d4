//go:build e2e

package security

import (
	"bytes"
	"compress/gzip"
	"context"
	"slices"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
)

// allKeys encodes the fields key and range_end that select all keys, in a read or a watch.
var allKeys = slices.Concat(field(1, []byte{0}), field(2, []byte{0}))

// withEtcdKeys starts the nodes, and stores 4 MiB in the etcd key space.
func withEtcdKeys(ctx context.Context, a *attacker) {
	if a.usesTLS {
		ca, err := a.cluster.Authority()
		require.NoError(a.t, err)
		require.NoError(a.t, ca.Issue(authority.Subject{Name: otherUser}))
	}
	startNodes(ctx, a)
	require.NoError(a.t, harness.EnableEtcd(ctx, a.cluster))
	cl := a.newEtcdClient(ctx, a.cluster.Names()[0])
	for _, key := range []string{"0", "1", "2", "3"} {
		_, err := cl.Put(ctx, &pb.PutRequest{Key: []byte(key), Value: make([]byte, 1<<20)})
		require.NoError(a.t, err)
	}
}

// otherUser has a certificate after withEtcdKeys, and is not the user of the workload.
const otherUser = "mallory"

func (a *attacker) holdEtcdPorts(ctx context.Context, pools ...pool) {
	forEach(a.cluster.Names(), func(name string) { a.hold(ctx, a.etcdAddress(name), pools...) })
}

// slowEtcdConsumers watches and reads all keys on many streams, and never extends the flow-control
// window. The pending responses must not keep other clients from getting theirs.
func slowEtcdConsumers(ctx context.Context, a *attacker) {
	fromRevision1 := []byte{3 << 3, 1}
	watch := message(field(1, slices.Concat(fromRevision1, allKeys)))
	a.holdEtcdPorts(ctx,
		pool{size: 50, payload: openCalls(20, methodWatch, watch, nil)},
		pool{size: 50, payload: openCalls(20, methodRange, message(allKeys), endCall)})
}

// idleEtcdStreams watches a key that never changes, and starts calls without sending a request. Such
// connections are not idle, but must make way for clients at other addresses.
func idleEtcdStreams(ctx context.Context, a *attacker) {
	const perSecond = 250
	watch := message(field(1, field(1, []byte("quiet"))))
	a.holdEtcdPorts(ctx,
		pool{size: 750, sources: 1, perSecond: perSecond, payload: openCalls(4, methodWatch, watch, nil)},
		pool{size: 750, sources: 1, perSecond: perSecond, payload: openCalls(4, methodPut, nil, nil)})
}

// manyEtcdStreams opens thousands of streams per connection. Each announces a large message, or
// reads all keys and is reset at once. The streams must not each cost memory or CPU time. The
// announced messages use up the attacker's share of the memory, so it is a client of its own.
func manyEtcdStreams(ctx context.Context, a *attacker) {
	truncated := message(make([]byte, 2<<20))[:64]
	a.withKeyOf(otherUser).holdEtcdPorts(ctx,
		pool{size: 3, sources: 1, payload: openCalls(8000, methodPut, truncated, nil)},
		pool{size: 3, sources: 1, payload: openCalls(8000, methodRange, message(allKeys), resetCall)})
}

// manyHTTP2Requests is like manyEtcdStreams for JSON and the other pages. The requests are never finished, are
// reset at once, or have responses that are never read.
func manyHTTP2Requests(ctx context.Context, a *attacker) {
	many := func(method, path, body string, finish func([]byte, int) []byte) pool {
		fields := [][2]string{{":method", method}, {":path", path}}
		return pool{size: 1, sources: 1, payload: openRequests(8000, fields, []byte(body), finish)}
	}
	a.withKeyOf(otherUser).holdEtcdPorts(ctx,
		many("POST", "/v3/watch", "{", nil),
		many("POST", "/v3/kv/range", `{"key":"AA==","range_end":"AA=="}`, endCall),
		many("GET", "/metrics", "", endCall),
		many("GET", "/health", "", resetCall))
}

// gzipBombs sends requests that expand a thousandfold, to just below the limit and to far above it.
func gzipBombs(ctx context.Context, a *attacker) {
	bombs := func(size int) pool {
		var compressed bytes.Buffer
		w := gzip.NewWriter(&compressed)
		_, _ = w.Write(field(15, make([]byte, size))) // A buffer cannot fail.
		_ = w.Close()
		request := message(compressed.Bytes())
		request[0] = 1
		fields := [][2]string{{":method", "POST"}, {":path", methodRange}, {"content-type", "application/grpc"}, {"grpc-encoding", "gzip"}}
		return pool{size: 3, sources: 1, payload: openRequests(2000, fields, request, endCall)}
	}
	a.withKeyOf(otherUser).holdEtcdPorts(ctx, bombs(1_900_000), bombs(7<<20))
}

// hugeEtcdMessages sends messages of 8 MiB, and transactions with a million empty operations.
// Decoding them would take all CPUs, and fifty times their size in memory.
func hugeEtcdMessages(ctx context.Context, a *attacker) {
	requests := [][]byte{bytes.Repeat(field(2, nil), 1<<20), make([]byte, 8<<20)}
	forEach(a.cluster.Names(), func(name string) {
		times(40, func(i int) {
			cl := a.newEtcdClient(ctx, name)
			for ctx.Err() == nil {
				// The node is expected to refuse the request.
				_ = cl.call(ctx, methodTxn, requests[i%len(requests)])
				a.hits.Add(1)
			}
		})
	})
}
