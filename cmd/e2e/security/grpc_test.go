//go:build e2e

package security

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"net"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/mem"
)

// This file has a client for the etcd port, and the parts of protobuf, gRPC and HTTP/2 (RFC 9113)
// that attacks need to do what that client cannot.

const (
	methodPut   = "/etcdserverpb.KV/Put"
	methodRange = "/etcdserverpb.KV/Range"
	methodTxn   = "/etcdserverpb.KV/Txn"
	methodWatch = "/etcdserverpb.Watch/Watch"
)

// Frame types, flags and error codes of HTTP/2.
const (
	dataFrame     = 0
	headersFrame  = 1
	resetFrame    = 3
	settingsFrame = 4

	endOfStream  = 1
	endOfHeaders = 4

	cancelCode = 8
)

// field encodes a length-delimited protobuf field.
func field(number byte, content []byte) []byte {
	return append(binary.AppendUvarint([]byte{number<<3 | 2}, uint64(len(content))), content...)
}

// message encodes the fields as a gRPC message.
func message(fields ...[]byte) []byte {
	body := slices.Concat(fields...)
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(body))), body...)
}

func appendFrame(b []byte, kind, flags byte, stream int, payload []byte) []byte {
	b = binary.BigEndian.AppendUint32(b, uint32(len(payload))<<8|uint32(kind))
	b = append(b, flags)
	b = binary.BigEndian.AppendUint32(b, uint32(stream))
	return append(b, payload...)
}

// openCalls returns the bytes of a connection that starts a number of calls with the same data. If
// finish is not nil, it appends further frames to each call.
func openCalls(calls int, method string, data []byte, finish func(b []byte, stream int) []byte) []byte {
	fields := [][2]string{{":method", "POST"}, {":path", method}, {"content-type", "application/grpc"}}
	return openRequests(calls, fields, data, finish)
}

// openRequests is like openCalls for any kind of request.
func openRequests(calls int, fields [][2]string, data []byte, finish func(b []byte, stream int) []byte) []byte {
	var headers []byte
	for _, h := range append([][2]string{{":scheme", "http"}, {":authority", "a"}}, fields...) {
		// This is a literal header field without indexing (RFC 7541, section 6.2.2).
		headers = fmt.Appendf(headers, "\x00%c%s%c%s", len(h[0]), h[0], len(h[1]), h[1])
	}
	b := appendFrame([]byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), settingsFrame, 0, 0, nil)
	for stream := 1; stream < 2*calls; stream += 2 {
		b = appendFrame(b, headersFrame, endOfHeaders, stream, headers)
		for chunk := range slices.Chunk(data, 16<<10) {
			b = appendFrame(b, dataFrame, 0, stream, chunk)
		}
		if finish != nil {
			b = finish(b, stream)
		}
	}
	return b
}

func endCall(b []byte, stream int) []byte {
	return appendFrame(b, dataFrame, endOfStream, stream, nil)
}

func resetCall(b []byte, stream int) []byte {
	return appendFrame(b, resetFrame, 0, stream, []byte{0, 0, 0, cancelCode})
}

func (a *attacker) etcdAddress(node string) string {
	return fmt.Sprint("127.0.0.1:", a.cluster.Config().Node(node).EtcdPort)
}

// etcdClient is a gRPC client that follows the rules of HTTP/2.
type etcdClient struct {
	*grpc.ClientConn
	pb.KVClient
	pb.LeaseClient
	pb.WatchClient
}

// newEtcdClient returns a client with its own connection, which is closed when ctx ends.
func (a *attacker) newEtcdClient(ctx context.Context, node string, opts ...grpc.DialOption) etcdClient {
	defaults := []grpc.DialOption{
		// If the cluster uses TLS, dial adds it without the knowledge of gRPC.
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(_ context.Context, address string) (net.Conn, error) { return a.dial(ctx, address) }),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: retryPause, Multiplier: 1, MaxDelay: retryPause},
			MinConnectTimeout: operationTimeout,
		}),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32)),
		grpc.WithIdleTimeout(0),
	}
	conn, err := grpc.NewClient("passthrough:///"+a.etcdAddress(node), append(defaults, opts...)...)
	if err != nil {
		panic(err) // Only invalid options cause an error, because NewClient does not connect.
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	return etcdClient{conn, pb.NewKVClient(conn), pb.NewLeaseClient(conn), pb.NewWatchClient(conn)}
}

// call sends a request that is already encoded, and discards the response. This takes little of
// the CPU time that the test shares with the nodes.
func (c etcdClient) call(ctx context.Context, method string, request []byte) error {
	return c.Invoke(ctx, method, request, nil, grpc.ForceCodecV2(rawCodec{}), grpc.WaitForReady(true))
}

type rawCodec struct{}

func (rawCodec) Name() string { return "proto" }
func (rawCodec) Marshal(v any) (mem.BufferSlice, error) {
	return mem.BufferSlice{mem.SliceBuffer(v.([]byte))}, nil
}
func (rawCodec) Unmarshal(mem.BufferSlice, any) error { return nil }

// rangeOf returns a request for all keys with a prefix. The last byte of prefix must not be 0xff.
func rangeOf(prefix string) *pb.RangeRequest {
	end := []byte(prefix)
	end[len(end)-1]++
	return &pb.RangeRequest{Key: []byte(prefix), RangeEnd: end}
}

func rangeOp(r *pb.RangeRequest) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: r}}
}

func putOp(r *pb.PutRequest) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: r}}
}

func deleteOp(r *pb.DeleteRangeRequest) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: r}}
}

// createWatchers requests n watchers on a new stream, and waits until the node has created or
// refused them all. The stream lasts until ctx ends.
func (c etcdClient) createWatchers(ctx context.Context, request *pb.WatchCreateRequest, n int) {
	stream, err := c.Watch(ctx)
	if err != nil {
		return
	}
	concurrently(
		func() {
			for range n {
				if stream.Send(createWatcher(request)) != nil {
					return
				}
			}
		},
		func() {
			for range n {
				if _, err := stream.Recv(); err != nil {
					return
				}
			}
		})
}

// startWatch opens a stream with one watcher, and waits until the watcher has been created. The
// stream lasts until ctx ends.
func (c etcdClient) startWatch(ctx context.Context, request *pb.WatchCreateRequest) (pb.Watch_WatchClient, error) {
	stream, err := c.Watch(ctx)
	if err != nil {
		return nil, err
	}
	// If Send fails, Recv returns the reason.
	_ = stream.Send(createWatcher(request))
	return stream, receiveEvents(stream)
}

func createWatcher(request *pb.WatchCreateRequest) *pb.WatchRequest {
	return &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: request}}
}

// receiveEvents waits for the next response, and returns an error if the watcher has ended.
func receiveEvents(stream pb.Watch_WatchClient) error {
	response, err := stream.Recv()
	if err == nil && response.Canceled {
		return fmt.Errorf("the watcher was cancelled: %s", response.CancelReason)
	}
	return err
}

// watch returns a function that waits for the next response of a watch on key. The watch lasts
// until ctx ends, and is restarted after a failure.
func (c etcdClient) watch(ctx context.Context, key []byte) func(context.Context) error {
	var stream pb.Watch_WatchClient
	return func(context.Context) (err error) {
		if stream == nil {
			stream, err = c.startWatch(ctx, &pb.WatchCreateRequest{Key: key})
		} else {
			err = receiveEvents(stream)
		}
		if err != nil {
			stream = nil
		}
		return err
	}
}

// renewOnce is like renew, on a stream of its own.
func (c etcdClient) renewOnce(ctx context.Context, lease int64) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := c.LeaseKeepAlive(ctx)
	if err != nil {
		return err
	}
	return renew(stream, lease)
}

// renew sends one keep-alive, and returns an error unless the lease is still alive.
func renew(stream pb.Lease_LeaseKeepAliveClient, lease int64) error {
	// If Send fails, Recv returns the reason.
	_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: lease})
	response, err := stream.Recv()
	if err == nil && response.TTL <= 0 {
		return fmt.Errorf("lease %x has expired", lease)
	}
	return err
}
