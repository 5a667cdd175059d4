//go:build e2e

package security

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// This file has the loads that need more memory than a node's budget. Clients that make progress
// must all be served, and clients that do not must be kept from exhausting the node's memory.

const (
	megabyte = 1_000_000
	// listKeys is the number of values of a megabyte in a large list.
	listKeys = 40
	// listRate is the speed of a slow link, in bytes per second.
	listRate = 10 * megabyte
	// transferTimeout limits a load whose requests must all succeed.
	transferTimeout = 20 * time.Second
)

func incompressible(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.Read(b) // It never fails.
	return b
}

// mustAllSucceed makes n concurrent calls, and reports a violation if any of them fails.
func (a *attacker) mustAllSucceed(what string, n int, call func(i int) error) {
	var mu sync.Mutex
	var failed int
	var first error
	times(n, func(i int) {
		a.hits.Add(1)
		if err := call(i); err != nil {
			mu.Lock()
			defer mu.Unlock()
			failed++
			first = cmp.Or(first, err)
		}
	})
	if failed > 0 {
		a.reportf("%w: %d of %d %s failed, starting with: %w", errClientHarmed, failed, n, what, first)
	}
}

// newSlowEtcdClient is like newEtcdClient, with a link of listRate.
func (a *attacker) newSlowEtcdClient(ctx context.Context, node string) etcdClient {
	return a.newEtcdClient(ctx, node, grpc.WithContextDialer(func(_ context.Context, address string) (net.Conn, error) {
		conn, err := a.dial(ctx, address)
		if err != nil {
			return nil, err
		}
		return harness.Throttle(conn, listRate), nil
	}))
}

// concurrentPuts sends many large puts at once on one connection, so that they arrive interleaved.
// A node that let them fill its budget could complete none of them.
func concurrentPuts(n, valueBytes int) step {
	return func(ctx context.Context, a *attacker) {
		ctx, cancel := context.WithTimeout(ctx, transferTimeout)
		defer cancel()
		value := incompressible(valueBytes)
		for _, node := range a.masterAndFollower(ctx) {
			cl := a.withKeyOf(writerUser).newEtcdClient(ctx, node)
			a.mustAllSucceed("puts at "+node, n, func(i int) error {
				_, err := cl.Put(ctx, &pb.PutRequest{Key: []byte(numberedKey(dataPrefix, i)), Value: value})
				return err
			})
		}
	}
}

// slowLists reads large lists over slow links. A reader must wait for its turn instead of being
// disconnected.
func slowLists(ctx context.Context, a *attacker) {
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	master := a.master(ctx)
	reader := a.withKeyOf(readerUser)
	a.mustAllSucceed("lists", 8, func(int) error {
		list, err := reader.newSlowEtcdClient(ctx, master).Range(ctx, rangeOf(dataPrefix))
		if err == nil && len(list.Kvs) != listKeys {
			return fmt.Errorf("the list has %d of %d keys", len(list.Kvs), listKeys)
		}
		return err
	})
}

// slowLargeEvents is like slowLists, but the values arrive as the events of one range deletion.
func slowLargeEvents(ctx context.Context, a *attacker) {
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	master := a.master(ctx)
	reader := a.withKeyOf(readerUser)
	span := rangeOf(dataPrefix)
	var streams []pb.Watch_WatchClient
	for range 8 {
		stream, err := reader.newSlowEtcdClient(ctx, master).startWatch(ctx, &pb.WatchCreateRequest{Key: span.Key, RangeEnd: span.RangeEnd, PrevKv: true})
		require.NoError(a.t, err)
		streams = append(streams, stream)
	}
	_, err := a.newEtcdClient(ctx, master).DeleteRange(ctx, &pb.DeleteRangeRequest{Key: span.Key, RangeEnd: span.RangeEnd})
	require.NoError(a.t, err)
	a.mustAllSucceed("watchers", len(streams), func(i int) error {
		response, err := streams[i].Recv()
		if err == nil && len(response.Events) != listKeys {
			return fmt.Errorf("the response has %d of %d events (%s)", len(response.Events), listKeys, response.CancelReason)
		}
		return err
	})
}

// slowCall is like call, over a link of the given speed.
func (a *attacker) slowCall(ctx context.Context, node string, bytesPerSecond int, op wire.Op, request []byte) error {
	c, err := a.dialClient(ctx, node)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	c.Conn = harness.Throttle(c.Conn, bytesPerSecond)
	c.reader = bufio.NewReader(c.Conn)
	return c.mustServe(op, request)
}

// slowNativeTransfers uploads large values and reads large lists on the client port at the same
// time. Each transfer takes seconds, and each direction needs more memory than its budget.
func slowNativeTransfers(ctx context.Context, a *attacker) {
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	master := a.master(ctx)
	locker, reader := a.withKeyOf(lockUser), a.withKeyOf(readerUser)
	set := wire.AppendUpdate(nil, command.Set{Key: lockPrefix + bigKey, Value: incompressible(7 * megabyte)})
	list := encodeQuery(nativeRangeOf(dataPrefix))
	concurrently(
		func() {
			a.mustAllSucceed("uploads", 24, func(int) error { return locker.slowCall(ctx, master, 4*megabyte, wire.OpSet, set) })
		},
		func() {
			a.mustAllSucceed("lists", 6, func(int) error { return reader.slowCall(ctx, master, 2*listRate, wire.OpRangeEntries, list) })
		})
}

func nativeRangeOf(prefix string) command.RangeEntries {
	return command.RangeEntries{First: command.Including(prefix), Last: command.Excluding(string(rangeOf(prefix).RangeEnd)), Max: -1}
}

// sendUnread sends a transaction n times on one connection, with a pause after each. It never
// extends the flow-control windows of the responses.
func (a *attacker) sendUnread(ctx context.Context, node string, txn *pb.TxnRequest, n int, pause time.Duration) {
	cl := a.newEtcdClient(ctx, node, grpc.WithStaticStreamWindowSize(64<<10))
	for range n {
		stream, err := cl.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, methodTxn)
		if err == nil && stream.SendMsg(txn) == nil {
			a.hits.Add(1)
		}
		if harness.Sleep(ctx, pause) != nil {
			return
		}
	}
}

// unreadUpdateResponses sends small updates that each return 15 MB, and reads no response.
func unreadUpdateResponses(ctx context.Context, a *attacker) {
	txn := &pb.TxnRequest{Success: []*pb.RequestOp{rangeOp(rangeOf(dataPrefix)), deleteNothing}}
	writer := a.withKeyOf(writerUser)
	forEach(a.masterAndFollower(ctx), func(node string) { writer.sendUnread(ctx, node, txn, 150, 100*time.Millisecond) })
}

// unreadSingleKeyResponses is like unreadUpdateResponses, but each update reads only one key, so
// that it looks cheap. The updates are spread over many connections.
func unreadSingleKeyResponses(ctx context.Context, a *attacker) {
	get := rangeOp(&pb.RangeRequest{Key: []byte(numberedKey(dataPrefix, 0))})
	txn := &pb.TxnRequest{Success: []*pb.RequestOp{get, deleteNothing}}
	writer := a.withKeyOf(writerUser)
	forEach(a.masterAndFollower(ctx), func(node string) {
		times(30, func(int) { writer.sendUnread(ctx, node, txn, 50, retryPause) })
	})
}

// trickledNativeResponses sends test-and-sets that each return a large value, and reads just fast
// enough not to count as stalled. The node can therefore only protect itself by making them wait.
func trickledNativeResponses(ctx context.Context, a *attacker) {
	const bytesPerSecond = 80 << 10
	requests := bytes.Repeat(wire.AppendUpdate(nil, command.TestAndSet{Key: numberedKey(dataPrefix, 0)}), 20)
	master := a.master(ctx)
	writer := a.withKeyOf(writerUser)
	times(200, func(int) {
		c, err := writer.dialClient(ctx, master)
		if err != nil {
			return
		}
		if _, err := c.Write(requests); err == nil {
			a.hits.Add(1)
			_, _ = io.Copy(io.Discard, harness.Throttle(c.Conn, bytesPerSecond))
		}
	})
}
