package etcdsim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/history"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/host"
)

// This file converts etcd's messages for package history. It shares no code with the etcd port, so that
// the linearizability check also verifies the conversions there.

// recorder returns an interceptor that records the calls of a client. It runs inside the client's own
// interceptor, so each retry is a separate call.
func recorder(machine *host.Client) grpc.UnaryClientInterceptor {
	return func(ctx context.Context, method string, request, response any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		call := &history.Call{Etcd: requestOf(request), Local: isSerializable(request)}
		if call.Etcd == nil {
			return invoke(ctx, method, request, response, cc, opts...)
		}
		end := machine.Begin(call)
		err := invoke(ctx, method, request, response, cc, opts...)
		end(func() { complete(call, response, err) })
		return err
	}
}

func complete(call *history.Call, response any, err error) {
	call.Err = err
	call.Outcome = outcomeOf(err)
	if err == nil {
		call.EtcdResult = resultOf(response)
	}
}

// streamRecorder is like recorder for watches, keep-alives and RangeStream, which it records as one Range.
func streamRecorder(machine *host.Client, sources *watchSources) grpc.StreamClientInterceptor {
	return func(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer,
		opts ...grpc.CallOption) (grpc.ClientStream, error) {
		picked := new(pickedAddress)
		stream, err := open(context.WithValue(ctx, pickedAddressKey{}, picked), desc, cc, method, opts...)
		if err != nil {
			return nil, err
		}
		switch method {
		case pb.KV_RangeStream_FullMethodName:
			return &rangeStream{ClientStream: stream, machine: machine}, nil
		case pb.Watch_Watch_FullMethodName:
			return &watchStream{ClientStream: stream, machine: machine, sources: sources, created: map[int64]*history.Call{}}, nil
		case pb.Lease_LeaseKeepAlive_FullMethodName:
			return &keepAliveStream{ClientStream: stream, machine: machine, picked: picked}, nil
		default:
			return stream, nil
		}
	}
}

// rangeStream merges the responses of a RangeStream call.
type rangeStream struct {
	grpc.ClientStream
	machine *host.Client
	call    *history.Call
	end     func(complete func())
	merged  pb.RangeResponse
}

// SendMsg implements grpc.ClientStream.
func (s *rangeStream) SendMsg(request any) error {
	s.call = &history.Call{Etcd: requestOf(request), Local: isSerializable(request)}
	s.end = s.machine.Begin(s.call)
	return s.ClientStream.SendMsg(request)
}

// RecvMsg implements grpc.ClientStream.
func (s *rangeStream) RecvMsg(response any) error {
	err := s.ClientStream.RecvMsg(response)
	switch {
	case err == nil:
		proto.Merge(&s.merged, response.(*pb.RangeStreamResponse).RangeResponse)
	case errors.Is(err, io.EOF):
		s.end(func() { complete(s.call, &s.merged, nil) })
	case len(s.merged.Kvs) > 0:
		// The error concerns the revision of the first page, which the request need not name.
		s.end(func() { complete(s.call, nil, fmt.Errorf("after %d keys: %s", len(s.merged.Kvs), err.Error())) })
	default:
		s.end(func() { complete(s.call, nil, err) })
	}
	return err
}

// outcomeOf classifies the error of a call. The server uses the code Unknown if an update may have been
// executed. All of its other errors promise that the request had no effect. An error from gRPC itself
// promises nothing.
func outcomeOf(err error) history.Outcome {
	st := status.Convert(err)
	fromServer := strings.HasPrefix(st.Message(), "etcdserver: ") || strings.HasPrefix(st.Message(), "arakoon: ")
	switch {
	case err == nil:
		return history.Answered
	case fromServer && st.Code() != codes.Unknown:
		return history.Refused
	default:
		return history.Unknown
	}
}

func isSerializable(request any) bool {
	switch r := request.(type) {
	case *pb.RangeRequest:
		return r.GetSerializable()
	case *pb.TxnRequest:
		operations := slices.Concat(r.Success, r.Failure)
		return len(operations) > 0 && !slices.ContainsFunc(operations, func(op *pb.RequestOp) bool { return !isSerializable(op.GetRequestRange()) })
	default:
		return false
	}
}

// requestOf returns nil for a request that is not recorded.
func requestOf(request any) mvcc.Request {
	switch r := request.(type) {
	case *pb.RangeRequest:
		return mvcc.Range{Span: spanOf(r.Key, r.RangeEnd), Revision: r.Revision, Limit: r.Limit, KeysOnly: r.KeysOnly, CountOnly: r.CountOnly,
			SortBy: sortFields[r.SortTarget], Descending: r.SortOrder == pb.RangeRequest_DESCEND,
			MinModRevision: r.MinModRevision, MaxModRevision: r.MaxModRevision, MinCreateRevision: r.MinCreateRevision, MaxCreateRevision: r.MaxCreateRevision}
	case *pb.PutRequest:
		return mvcc.Put{Key: string(r.Key), Value: bytes.Clone(r.Value), Lease: r.Lease, Previous: r.PrevKv, IgnoreValue: r.IgnoreValue, IgnoreLease: r.IgnoreLease}
	case *pb.DeleteRangeRequest:
		return mvcc.DeleteRange{Span: spanOf(r.Key, r.RangeEnd), Previous: r.PrevKv}
	case *pb.TxnRequest:
		return mvcc.Txn{If: convertAll(r.Compare, compareOf), Then: convertAll(r.Success, operationOf), Else: convertAll(r.Failure, operationOf)}
	case *pb.CompactionRequest:
		return mvcc.Compact{Revision: r.Revision}
	case *pb.LeaseGrantRequest:
		return mvcc.Grant{ID: r.ID, TTL: r.TTL}
	case *pb.LeaseRevokeRequest:
		return mvcc.Revoke{ID: r.ID}
	default:
		return nil
	}
}

var (
	sortFields = map[pb.RangeRequest_SortTarget]mvcc.Field{pb.RangeRequest_KEY: mvcc.FieldKey, pb.RangeRequest_VERSION: mvcc.FieldVersion,
		pb.RangeRequest_CREATE: mvcc.FieldCreateRevision, pb.RangeRequest_MOD: mvcc.FieldModRevision, pb.RangeRequest_VALUE: mvcc.FieldValue}
	compareFields = map[pb.Compare_CompareTarget]mvcc.Field{pb.Compare_VERSION: mvcc.FieldVersion, pb.Compare_CREATE: mvcc.FieldCreateRevision,
		pb.Compare_MOD: mvcc.FieldModRevision, pb.Compare_VALUE: mvcc.FieldValue, pb.Compare_LEASE: mvcc.FieldLease}
	relations = map[pb.Compare_CompareResult]mvcc.Relation{pb.Compare_EQUAL: mvcc.Equal, pb.Compare_GREATER: mvcc.Greater,
		pb.Compare_LESS: mvcc.Less, pb.Compare_NOT_EQUAL: mvcc.NotEqual}
)

func spanOf(key, end []byte) mvcc.Span { return mvcc.Span{Key: string(key), End: string(end)} }

func compareOf(c *pb.Compare) mvcc.Compare {
	// At most one of the operands is set.
	number := c.GetVersion() | c.GetCreateRevision() | c.GetModRevision() | c.GetLease()
	return mvcc.Compare{Span: spanOf(c.Key, c.RangeEnd), Field: compareFields[c.Target], Relation: relations[c.Result], Number: number, Value: bytes.Clone(c.GetValue())}
}

func operationOf(op *pb.RequestOp) mvcc.Request {
	switch r := op.Request.(type) {
	case *pb.RequestOp_RequestRange:
		return requestOf(r.RequestRange)
	case *pb.RequestOp_RequestPut:
		return requestOf(r.RequestPut)
	case *pb.RequestOp_RequestDeleteRange:
		return requestOf(r.RequestDeleteRange)
	case *pb.RequestOp_RequestTxn:
		return requestOf(r.RequestTxn)
	default:
		return mvcc.Txn{} // the server refuses an empty operation
	}
}

func resultOf(response any) mvcc.Result {
	var result mvcc.Result
	switch r := response.(type) {
	case *pb.RangeResponse:
		result = mvcc.Result{Entries: convertAll(r.Kvs, entryOf), Count: r.Count, More: r.More}
	case *pb.PutResponse:
		if r.PrevKv != nil {
			result.Entries = []mvcc.Entry{entryOf(r.PrevKv)}
		}
	case *pb.DeleteRangeResponse:
		result = mvcc.Result{Entries: convertAll(r.PrevKvs, entryOf), Count: r.Deleted}
	case *pb.TxnResponse:
		result = mvcc.Result{Succeeded: r.Succeeded, Results: convertAll(r.Responses, operationResultOf)}
	case *pb.LeaseGrantResponse:
		result.Leases = []mvcc.Lease{{ID: r.ID, TTL: r.TTL}}
	}
	result.Revision = response.(interface{ GetHeader() *pb.ResponseHeader }).GetHeader().GetRevision()
	return result
}

func operationResultOf(op *pb.ResponseOp) mvcc.Result {
	switch r := op.Response.(type) {
	case *pb.ResponseOp_ResponseRange:
		return resultOf(r.ResponseRange)
	case *pb.ResponseOp_ResponsePut:
		return resultOf(r.ResponsePut)
	case *pb.ResponseOp_ResponseDeleteRange:
		return resultOf(r.ResponseDeleteRange)
	case *pb.ResponseOp_ResponseTxn:
		return resultOf(r.ResponseTxn)
	default:
		return mvcc.Result{}
	}
}

func entryOf(kv *mvccpb.KeyValue) mvcc.Entry {
	return mvcc.Entry{Key: string(kv.Key), Value: bytes.Clone(kv.Value), CreateRevision: kv.CreateRevision, ModRevision: kv.ModRevision, Version: kv.Version, Lease: kv.Lease}
}

func convertAll[From, To any](all []From, convert func(From) To) (converted []To) {
	for _, v := range all {
		converted = append(converted, convert(v))
	}
	return converted
}
