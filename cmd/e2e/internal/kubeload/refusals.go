package kubeload

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/rawload"
)

// isRefusal reports whether a node has refused a request as not executed. The code Unavailable does not
// prove that, because gRPC also returns it when a connection breaks.
func isRefusal(err error) bool {
	return errors.Is(err, rpctypes.ErrGRPCRequestTooManyRequests) || errors.Is(err, rpctypes.ErrGRPCNoLeader) ||
		status.Code(err) == codes.Unavailable && strings.HasPrefix(status.Convert(err).Message(), "arakoon: ")
}

// RepeatingRefused returns connections that repeat a transaction or a compaction at the next node if it
// was refused as not executed. They count these refusals, and return all other errors.
func (c Conns) RepeatingRefused(refusals *atomic.Int64) (repeating Conns) {
	for i, kv := range c {
		repeating = append(repeating, repeater{KVClient: kv, conns: c, first: i, refusals: refusals})
	}
	return repeating
}

type repeater struct {
	pb.KVClient
	conns    Conns
	first    int // the index of the connection that each request tries first
	refusals *atomic.Int64
}

// Txn implements pb.KVClient.
func (r repeater) Txn(ctx context.Context, in *pb.TxnRequest, opts ...grpc.CallOption) (*pb.TxnResponse, error) {
	return repeat(ctx, r, func(kv pb.KVClient) (*pb.TxnResponse, error) { return kv.Txn(ctx, in, opts...) })
}

// Compact implements pb.KVClient.
func (r repeater) Compact(ctx context.Context, in *pb.CompactionRequest, opts ...grpc.CallOption) (*pb.CompactionResponse, error) {
	return repeat(ctx, r, func(kv pb.KVClient) (*pb.CompactionResponse, error) { return kv.Compact(ctx, in, opts...) })
}

func repeat[R any](ctx context.Context, r repeater, send func(pb.KVClient) (R, error)) (R, error) {
	for i := r.first; ; i++ {
		response, err := send(r.conns.of(i))
		if !isRefusal(err) || rawload.Wait(ctx, retryPause, nil) != nil {
			return response, err
		}
		r.refusals.Add(1)
	}
}
