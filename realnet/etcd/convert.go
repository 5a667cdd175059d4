package etcd

import (
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// The conversion functions in this file do not validate their input. A malformed message is
// converted to a malformed request, which mvcc.Check then rejects.

// noField and noRelation represent enum values that etcd's API does not define.
const (
	noField    = mvcc.Field(255)
	noRelation = mvcc.Relation(255)
)

func spanOf(key, end []byte) mvcc.Span { return mvcc.Span{Key: string(key), End: string(end)} }

func rangeOf(r *pb.RangeRequest) mvcc.Range {
	q := mvcc.Range{Span: spanOf(r.Key, r.RangeEnd), Revision: r.Revision, Limit: r.Limit, SortBy: mvcc.Field(r.SortTarget),
		Descending: r.SortOrder == pb.RangeRequest_DESCEND, KeysOnly: r.KeysOnly, CountOnly: r.CountOnly,
		MinModRevision: r.MinModRevision, MaxModRevision: r.MaxModRevision, MinCreateRevision: r.MinCreateRevision, MaxCreateRevision: r.MaxCreateRevision}
	if pb.RangeRequest_SortOrder_name[int32(r.SortOrder)] == "" || pb.RangeRequest_SortTarget_name[int32(r.SortTarget)] == "" {
		q.SortBy = noField
	}
	return q
}

func putOf(r *pb.PutRequest) mvcc.Put {
	return mvcc.Put{Key: string(r.Key), Value: r.Value, Lease: r.Lease, Previous: r.PrevKv, IgnoreValue: r.IgnoreValue, IgnoreLease: r.IgnoreLease}
}

func deleteOf(r *pb.DeleteRangeRequest) mvcc.DeleteRange {
	return mvcc.DeleteRange{Span: spanOf(r.Key, r.RangeEnd), Previous: r.PrevKv}
}

func txnOf(r *pb.TxnRequest) mvcc.Txn {
	return mvcc.Txn{If: each(r.Compare, compareOf), Then: each(r.Success, operationOf), Else: each(r.Failure, operationOf)}
}

func operationOf(op *pb.RequestOp) mvcc.Request {
	switch r := op.Request.(type) {
	case *pb.RequestOp_RequestRange:
		return rangeOf(r.RequestRange)
	case *pb.RequestOp_RequestPut:
		return putOf(r.RequestPut)
	case *pb.RequestOp_RequestDeleteRange:
		return deleteOf(r.RequestDeleteRange)
	case *pb.RequestOp_RequestTxn:
		return txnOf(r.RequestTxn)
	default:
		return nil
	}
}

func compareOf(c *pb.Compare) mvcc.Compare {
	own := mvcc.Compare{Span: spanOf(c.Key, c.RangeEnd), Field: noField, Relation: noRelation}
	if pb.Compare_CompareResult_name[int32(c.Result)] != "" {
		own.Relation = mvcc.Relation(c.Result)
	}
	switch c.Target {
	case pb.Compare_VERSION:
		own.Field = mvcc.FieldVersion
		own.Number = c.GetVersion()
	case pb.Compare_CREATE:
		own.Field = mvcc.FieldCreateRevision
		own.Number = c.GetCreateRevision()
	case pb.Compare_MOD:
		own.Field = mvcc.FieldModRevision
		own.Number = c.GetModRevision()
	case pb.Compare_LEASE:
		own.Field = mvcc.FieldLease
		own.Number = c.GetLease()
	case pb.Compare_VALUE:
		own.Field = mvcc.FieldValue
		own.Value = c.GetValue()
	}
	return own
}

func each[From, To any](list []From, convert func(From) To) []To {
	if len(list) == 0 {
		return nil
	}
	converted := make([]To, len(list))
	for i, item := range list {
		converted[i] = convert(item)
	}
	return converted
}

func keyValueOf(e mvcc.Entry) *mvccpb.KeyValue {
	return &mvccpb.KeyValue{Key: []byte(e.Key), Value: e.Value, CreateRevision: e.CreateRevision, ModRevision: e.ModRevision, Version: e.Version, Lease: e.Lease}
}

func eventOf(e mvcc.Event) *mvccpb.Event {
	event := &mvccpb.Event{Kv: keyValueOf(e.Entry)}
	if e.Deleted {
		event.Type = mvccpb.Event_DELETE
	}
	if e.Previous.Version != 0 {
		event.PrevKv = keyValueOf(e.Previous)
	}
	return event
}

func rangeResponse(header *pb.ResponseHeader, r mvcc.Result) *pb.RangeResponse {
	return &pb.RangeResponse{Header: header, Kvs: each(r.Entries, keyValueOf), Count: r.Count, More: r.More}
}

func putResponse(header *pb.ResponseHeader, r mvcc.Result) *pb.PutResponse {
	response := &pb.PutResponse{Header: header}
	if len(r.Entries) > 0 {
		response.PrevKv = keyValueOf(r.Entries[0])
	}
	return response
}

func deleteResponse(header *pb.ResponseHeader, r mvcc.Result) *pb.DeleteRangeResponse {
	return &pb.DeleteRangeResponse{Header: header, Deleted: r.Count, PrevKvs: each(r.Entries, keyValueOf)}
}

func txnResponse(header *pb.ResponseHeader, t mvcc.Txn, r mvcc.Result) *pb.TxnResponse {
	response := &pb.TxnResponse{Header: header, Succeeded: r.Succeeded}
	operations := t.Else
	if r.Succeeded {
		operations = t.Then
	}
	for i, result := range r.Results {
		response.Responses = append(response.Responses, operationResponse(operations[i], result))
	}
	return response
}

func operationResponse(operation mvcc.Request, r mvcc.Result) *pb.ResponseOp {
	header := &pb.ResponseHeader{Revision: r.Revision}
	switch o := operation.(type) {
	case mvcc.Put:
		return &pb.ResponseOp{Response: &pb.ResponseOp_ResponsePut{ResponsePut: putResponse(header, r)}}
	case mvcc.DeleteRange:
		return &pb.ResponseOp{Response: &pb.ResponseOp_ResponseDeleteRange{ResponseDeleteRange: deleteResponse(header, r)}}
	case mvcc.Txn:
		return &pb.ResponseOp{Response: &pb.ResponseOp_ResponseTxn{ResponseTxn: txnResponse(header, o, r)}}
	default:
		return &pb.ResponseOp{Response: &pb.ResponseOp_ResponseRange{ResponseRange: rangeResponse(header, r)}}
	}
}
