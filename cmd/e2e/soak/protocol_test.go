//go:build e2e && linux

package soak

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/consistency"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// connection is a client of one key space that the caller must close.
type connection interface {
	consistency.Store
	DeletePrefix(ctx context.Context, prefix string) (int, error)
	Close() error
}

// endpoints holds the addresses of the current members, and the credentials of the workload.
type endpoints struct {
	native client.Config
	// etcd lists the addresses of the etcd ports, in the order of native.Nodes.
	etcd []string
	// dialer has the certificate of workloadUser, and adminDialer that of the admin.
	dialer, adminDialer certs.Dialer
}

// asAdmin returns a copy of e whose etcd clients are the admin.
func (e *endpoints) asAdmin() *endpoints {
	admin := *e
	admin.dialer = e.adminDialer
	return &admin
}

// dialNative returns a client that finds the master by itself.
func (e *endpoints) dialNative(int) (connection, error) {
	c, err := client.New(e.native)
	return consistency.Native{Client: c}, err
}

// dialGRPC returns a client of node number n, modulo the number of nodes.
func (e *endpoints) dialGRPC(n int) (connection, error) {
	n %= len(e.etcd)
	conn, err := harness.DialEtcdAddress(e.dialer, e.native.Nodes[n].Name, e.etcd[n])
	if err != nil {
		return nil, err
	}
	watch := func(ctx context.Context, request *pb.WatchRequest) (receiver, error) {
		stream, err := pb.NewWatchClient(conn).Watch(ctx)
		if err != nil {
			return nil, err
		}
		return stream.Recv, stream.Send(request)
	}
	return &etcdStore{kv: pb.NewKVClient(conn), watch: watch, Closer: conn}, nil
}

// dialJSON is like dialGRPC, but uses the JSON gateway.
func (e *endpoints) dialJSON(n int) (connection, error) {
	n %= len(e.etcd)
	dial := func(ctx context.Context, _, address string) (net.Conn, error) {
		return e.dialer.Dial(ctx, e.native.Nodes[n].Name, address)
	}
	g := &gateway{url: "https://" + e.etcd[n], transport: &http.Transport{DialTLSContext: dial}}
	return &etcdStore{kv: pb.NewKVClient(g), watch: g.watch, Closer: g}, nil
}

// receiver returns the next response of a watch.
type receiver func() (*pb.WatchResponse, error)

// etcdStore expresses the operations of a consistency.Store as requests to the etcd key space.
type etcdStore struct {
	kv pb.KVClient
	// watch starts a watch, which lasts until ctx ends.
	watch func(ctx context.Context, request *pb.WatchRequest) (receiver, error)
	io.Closer
}

func notFound(message string) error {
	return &client.Error{Err: client.ErrNotFound, Code: command.CodeNotFound, Message: message}
}

func rangeOp(key string) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: []byte(key)}}}
}

func putOp(key string, value []byte) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte(key), Value: value}}}
}

func compareVersionToZero(key string, result pb.Compare_CompareResult) *pb.Compare {
	return &pb.Compare{Key: []byte(key), Target: pb.Compare_VERSION, Result: result, TargetUnion: &pb.Compare_Version{}}
}

func valueOf(response *pb.RangeResponse) command.Option {
	if len(response.GetKvs()) == 0 {
		return command.None
	}
	return command.Some(response.Kvs[0].Value)
}

// prefixEnd returns the end of the range of all keys with a prefix that ends in a slash.
func prefixEnd(prefix string) []byte {
	end := []byte(prefix)
	end[len(end)-1]++
	return end
}

func (s *etcdStore) Get(ctx context.Context, key string, _ ...client.ReadOption) ([]byte, error) {
	response, err := s.kv.Range(ctx, &pb.RangeRequest{Key: []byte(key)})
	if err == nil && len(response.Kvs) == 0 {
		return nil, notFound(command.NotFoundText)
	}
	return valueOf(response).Bytes, err
}

func (s *etcdStore) MultiGetOption(ctx context.Context, keys []string, _ ...client.ReadOption) ([]command.Option, error) {
	var txn pb.TxnRequest
	for _, key := range keys {
		txn.Success = append(txn.Success, rangeOp(key))
	}
	response, err := s.kv.Txn(ctx, &txn)
	var values []command.Option
	for _, r := range response.GetResponses() {
		values = append(values, valueOf(r.GetResponseRange()))
	}
	return values, err
}

func (s *etcdStore) Set(ctx context.Context, key string, value []byte) error {
	_, err := s.kv.Put(ctx, &pb.PutRequest{Key: []byte(key), Value: value})
	return err
}

func (s *etcdStore) Delete(ctx context.Context, key string) error {
	response, err := s.kv.DeleteRange(ctx, &pb.DeleteRangeRequest{Key: []byte(key)})
	if err == nil && response.Deleted == 0 {
		return notFound(key)
	}
	return err
}

func (s *etcdStore) DeletePrefix(ctx context.Context, prefix string) (int, error) {
	response, err := s.kv.DeleteRange(ctx, &pb.DeleteRangeRequest{Key: []byte(prefix), RangeEnd: prefixEnd(prefix)})
	return int(response.GetDeleted()), err
}

// TestAndSet cannot delete a key, which the workload does not need.
func (s *etcdStore) TestAndSet(ctx context.Context, key string, expected, wanted command.Option) (command.Option, error) {
	test := compareVersionToZero(key, pb.Compare_EQUAL)
	if expected.Some {
		test = &pb.Compare{Key: []byte(key), Target: pb.Compare_VALUE, TargetUnion: &pb.Compare_Value{Value: expected.Bytes}}
	}
	response, err := s.kv.Txn(ctx, &pb.TxnRequest{
		Compare: []*pb.Compare{test},
		Success: []*pb.RequestOp{rangeOp(key), putOp(key, wanted.Bytes)},
		Failure: []*pb.RequestOp{rangeOp(key)},
	})
	if err != nil {
		return command.None, err
	}
	return valueOf(response.Responses[0].GetResponseRange()), nil
}

func (s *etcdStore) SetBoth(ctx context.Context, first, second command.Set) error {
	response, err := s.kv.Txn(ctx, &pb.TxnRequest{
		Compare: []*pb.Compare{compareVersionToZero(first.Key, pb.Compare_GREATER)},
		Success: []*pb.RequestOp{putOp(first.Key, first.Value), putOp(second.Key, second.Value)},
	})
	if err == nil && !response.Succeeded {
		return &client.Error{Err: client.ErrAssertionFailed, Code: command.CodeAssertionFailed, Message: first.Key}
	}
	return err
}

// gateway sends the unary calls of a generated gRPC client to the JSON gateway of one node.
type gateway struct {
	url       string
	transport *http.Transport
}

var gatewayPaths = map[string]string{
	pb.KV_Range_FullMethodName:       "/v3/kv/range",
	pb.KV_Put_FullMethodName:         "/v3/kv/put",
	pb.KV_DeleteRange_FullMethodName: "/v3/kv/deleterange",
	pb.KV_Txn_FullMethodName:         "/v3/kv/txn",
}

func (g *gateway) Invoke(ctx context.Context, method string, request, response any, _ ...grpc.CallOption) error {
	body, err := g.post(ctx, gatewayPaths[method], request.(proto.Message))
	if err != nil {
		return err
	}
	defer body.Close()
	text, err := io.ReadAll(body)
	if err != nil {
		return err
	}
	return protojson.Unmarshal(text, response.(proto.Message))
}

func (g *gateway) NewStream(context.Context, *grpc.StreamDesc, string, ...grpc.CallOption) (grpc.ClientStream, error) {
	return nil, errors.ErrUnsupported
}

func (g *gateway) Close() error {
	g.transport.CloseIdleConnections()
	return nil
}

func (g *gateway) post(ctx context.Context, path string, message proto.Message) (io.ReadCloser, error) {
	text, err := protojson.Marshal(message)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, g.url+path, bytes.NewReader(text))
	if err != nil {
		return nil, err
	}
	response, err := g.transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		defer response.Body.Close()
		reason, _ := io.ReadAll(response.Body) // The status is the error.
		return nil, fmt.Errorf("POST %s: %s: %s", path, response.Status, reason)
	}
	return response.Body, nil
}

func (g *gateway) watch(ctx context.Context, request *pb.WatchRequest) (receiver, error) {
	body, err := g.post(ctx, "/v3/watch", request)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = body.Close() })
	lines := json.NewDecoder(body)
	return func() (*pb.WatchResponse, error) {
		var line struct{ Result, Error json.RawMessage }
		if err := lines.Decode(&line); err != nil {
			return nil, err
		}
		if line.Result == nil {
			return nil, fmt.Errorf("the watch failed: %s", line.Error)
		}
		var response pb.WatchResponse
		return &response, protojson.Unmarshal(line.Result, &response)
	}, nil
}
