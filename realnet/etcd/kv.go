package etcd

import (
	"context"
	"errors"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/h2"
)

// Range returns the keys in a range.
func (s *Server) Range(ctx context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	result, err := s.query(ctx, rangeOf(r), r.Serializable)
	return rangeResponse(s.header(result.Revision), result), err
}

// Put sets the value of a key.
func (s *Server) Put(ctx context.Context, r *pb.PutRequest) (*pb.PutResponse, error) {
	if proto.Size(r) > s.cfg.EtcdLimits.UpdateBytes() {
		return nil, rpctypes.ErrGRPCRequestTooLarge
	}
	result, err := s.update(ctx, putOf(r))
	return putResponse(s.header(result.Revision), result), err
}

// DeleteRange deletes the keys in a range.
func (s *Server) DeleteRange(ctx context.Context, r *pb.DeleteRangeRequest) (*pb.DeleteRangeResponse, error) {
	if proto.Size(r) > s.cfg.EtcdLimits.UpdateBytes() {
		return nil, rpctypes.ErrGRPCRequestTooLarge
	}
	result, err := s.update(ctx, deleteOf(r))
	return deleteResponse(s.header(result.Revision), result), err
}

// Compact discards the history before a revision.
func (s *Server) Compact(ctx context.Context, r *pb.CompactionRequest) (*pb.CompactionResponse, error) {
	result, err := s.update(ctx, mvcc.Compact{Revision: r.Revision})
	return &pb.CompactionResponse{Header: s.header(result.Revision)}, err
}

// Txn executes a transaction. A read-only transaction is served like a Range and is not written to
// the log.
func (s *Server) Txn(ctx context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	txn := txnOf(r)
	if err := mvcc.CheckWithin(txn, s.cfg.EtcdLimits.Operations()); err != nil {
		return nil, err
	}
	if mvcc.ReadOnly(txn) {
		result, err := s.query(ctx, txn, isSerializable(r))
		return txnResponse(s.header(result.Revision), txn, result), err
	}
	if proto.Size(r) > s.cfg.EtcdLimits.UpdateBytes() {
		return nil, rpctypes.ErrGRPCRequestTooLarge
	}
	result, err := s.update(ctx, txn)
	return txnResponse(s.header(result.Revision), txn, result), err
}

// isSerializable reports whether a transaction has at least one operation and consists only of
// serializable range reads, which may return stale data.
func isSerializable(r *pb.TxnRequest) bool {
	operations := slices.Concat(r.Success, r.Failure)
	return len(operations) > 0 && !slices.ContainsFunc(operations, func(op *pb.RequestOp) bool { return !op.GetRequestRange().GetSerializable() })
}

// RangeStream is like Range, but streams the result in several messages. Only the last message sets
// Header, Count and More. A page is split further, because many clients keep gRPC's limit of 4 MiB per message.
func (s *Server) RangeStream(r *pb.RangeRequest, stream grpc.ServerStreamingServer[pb.RangeStreamResponse]) error {
	ctx := stream.Context()
	c := callerOf(ctx)
	q := rangeOf(r)
	send := func(page mvcc.Result, last bool) error {
		parts := splitBySize(each(page.Entries, keyValueOf), s.limit(rare.FragmentBytes, fragmentBytes))
		for _, part := range parts[:len(parts)-1] {
			m := &pb.RangeStreamResponse{RangeResponse: &pb.RangeResponse{Kvs: part}}
			if err := c.send(ctx, m, c.response.Split(int64(proto.Size(m)+h2.QueuedBytes))); err != nil {
				return err
			}
		}
		response := &pb.RangeResponse{Kvs: parts[len(parts)-1]}
		if last {
			response.Header = s.header(page.Revision)
			response.Count = page.Count
			response.More = page.More
		}
		return c.respond(ctx, &pb.RangeStreamResponse{RangeResponse: response})
	}
	if q.SortBy == mvcc.FieldKey && !q.Descending {
		return s.eachPage(ctx, q, r.Serializable, send)
	}
	whole, err := s.query(ctx, q, r.Serializable) // pagination requires ascending key order
	if err != nil {
		return err
	}
	return send(whole, true)
}

// fragmentBytes is the size at which a response is split for RangeStream, and for a watcher that accepts fragments.
// It is etcd's default limit on the size of a message.
const fragmentBytes = 3 << 19

// pageKeys is the number of keys that a paginated read takes from one view.
const pageKeys = 1 << 14

// pageBytes limits one page of a paginated range read. It is enough for an entry of the maximum size.
const pageBytes = 2 * mvcc.MaxValueBytes

// eachPage reads a range in key order and calls visit for each page. All pages are read at the same
// revision and report the Revision and Count of the first page. No view of the state machine is
// retained between pages.
func (s *Server) eachPage(ctx context.Context, q mvcc.Range, serializable bool, visit func(page mvcc.Result, last bool) error) error {
	var revision, count int64
	for left, keys := q.Limit, int64(s.limit(rare.PageKeys, pageKeys)); ; serializable = true {
		q.Limit = keys
		if left > 0 {
			q.Limit = min(keys, left)
		}
		page, err := s.queryUpTo(ctx, q, serializable, pageBytes)
		if errors.Is(err, mvcc.ErrResultTooLarge) && keys > 1 {
			keys = max(keys/4, 1)
			continue
		} else if err != nil {
			return err
		}
		if revision == 0 {
			revision = page.Revision
			count = page.Count
			if q.Revision <= 0 {
				q.Revision = revision
			}
		}
		page.Revision = revision
		page.Count = count
		left -= int64(len(page.Entries))
		last := !page.More || left == 0
		if !last {
			q.Span.Key = page.Entries[len(page.Entries)-1].Key + "\x00"
		}
		if err := visit(page, last); err != nil || last {
			return err
		}
	}
}
