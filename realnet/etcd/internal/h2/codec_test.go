package h2

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/binary"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/etcdlimits"
)

func TestEncode_ALargeResponseRefersToItsValues(t *testing.T) {
	require.Equal(t, 6, (&mvccpb.KeyValue{}).ProtoReflect().Descriptor().Fields().Len(), "encoder.keyValue must write every field")
	var kvs []*mvccpb.KeyValue
	for size := range 600 {
		kvs = append(kvs, &mvccpb.KeyValue{Key: make([]byte, 600-size), Value: slices.Repeat([]byte{byte(size)}, size),
			CreateRevision: int64(size), ModRevision: 2, Version: 3, Lease: int64(-size)})
	}
	last := kvs[len(kvs)-1]
	var events []*mvccpb.Event
	for _, kv := range kvs {
		events = append(events, &mvccpb.Event{Type: mvccpb.Event_DELETE, Kv: kv, PrevKv: last})
	}
	list := &pb.RangeResponse{Header: &pb.ResponseHeader{Revision: 7}, Kvs: kvs, More: true, Count: 9}
	for _, m := range []proto.Message{
		list,
		&pb.TxnResponse{Succeeded: true, Responses: []*pb.ResponseOp{{}, {Response: &pb.ResponseOp_ResponseRange{ResponseRange: list}}}},
		&pb.WatchResponse{WatchId: 4, Events: events},
		&pb.SnapshotResponse{RemainingBytes: 5, Blob: last.Value, Version: strings.Repeat("3", chunkBytes)},
	} {
		e, err := encode(m, proto.Size(m))
		require.NoError(t, err)
		body := slices.Concat(e.parts...)[messagePrefixBytes:]
		require.Len(t, body, e.length)
		decoded := m.ProtoReflect().New().Interface()
		require.NoError(t, proto.Unmarshal(body, decoded))
		require.True(t, proto.Equal(m, decoded), "%T", m)
		require.True(t, slices.ContainsFunc(e.parts, func(b []byte) bool { return &b[0] == &last.Value[0] }), "%T", m)
	}
}

const maxSteps = 1024

func TestDecode_ClaimsTheMemoryForATransactionsStepsFirst(t *testing.T) {
	gate := guard.NewGate(admission.Limits{Memory: admission.MinMemory}, slog.New(slog.DiscardHandler))
	account := gate.Open("alice", &net.TCPAddr{}, func() bool { return true })
	decodeSteps := func(steps int) (*pb.TxnRequest, *guard.Claim, error) {
		nested := &pb.TxnRequest{Failure: slices.Repeat([]*pb.RequestOp{{}}, steps-2)}
		body, err := proto.Marshal(&pb.TxnRequest{Compare: []*pb.Compare{{}}, Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestTxn{RequestTxn: nested}}}})
		require.NoError(t, err)
		txn := &pb.TxnRequest{}
		claim, err := decode(context.Background(), account, body, txn, nil, maxSteps)
		return txn, claim, err
	}
	_, claim, err := decodeSteps(maxSteps)
	require.NoError(t, err)
	require.Greater(t, claim.Size(), int64(maxSteps*transport.StepBytes))

	txn, _, err := decodeSteps(maxSteps + 1)
	require.ErrorIs(t, err, mvcc.ErrTooManyOperations)
	require.Empty(t, txn.Success)
}

func TestDecode_RejectsGroupsButNotValuesThatLookLikeThem(t *testing.T) {
	const unknownField = 15
	group := protowire.AppendTag(protowire.AppendTag(nil, unknownField, protowire.StartGroupType), unknownField, protowire.EndGroupType)
	put := &pb.PutRequest{Key: group, Value: group}
	decodePut := func() error {
		body, err := proto.Marshal(&pb.TxnRequest{Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{RequestPut: put}}, {}}})
		require.NoError(t, err)
		_, err = decode(context.Background(), nil, body, &pb.TxnRequest{}, nil, maxSteps)
		return err
	}
	require.NoError(t, decodePut())
	put.ProtoReflect().SetUnknown(group)
	require.ErrorIs(t, decodePut(), errGroup)
	_, err := decode(context.Background(), nil, group, &pb.AuthenticateRequest{}, nil, maxSteps)
	require.ErrorIs(t, err, errGroup)
}

func TestDecode_ALargeRequestNeverWaitsWhileItHoldsMemory(t *testing.T) {
	key := make([]byte, admission.MediumBytes)
	create := &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: key}}
	for _, m := range []proto.Message{&pb.TxnRequest{Compare: []*pb.Compare{{Key: key}}}, &pb.WatchRequest{RequestUnion: create}} {
		gate := guard.NewGate(admission.Limits{Memory: admission.MinMemory}, slog.New(slog.DiscardHandler))
		account := gate.Open("alice", &net.TCPAddr{}, func() bool { return true })
		body, err := proto.Marshal(m)
		require.NoError(t, err)
		claim := account.NewClaim(admission.Requests)
		require.True(t, claim.Resize(firstClaimBytes(m, len(body), false, etcdlimits.Options{})))
		require.True(t, account.NewClaim(admission.Requests).Resize(gate.MaxClaim(admission.Requests)-claim.Size()))
		ctx, cancel := context.WithCancel(t.Context())
		cancel() // any wait fails
		_, err = decode(ctx, account, body, m, claim, maxSteps)
		require.NoError(t, err, "%T", m)
	}
}

func TestCountSteps_LimitsTheDepth(t *testing.T) {
	txn := &pb.TxnRequest{}
	for depth := range mvcc.MaxDepth + 2 {
		body, err := proto.Marshal(txn)
		require.NoError(t, err)
		require.Equal(t, depth > mvcc.MaxDepth, countSteps(body, maxSteps, 0) > maxSteps)
		txn = &pb.TxnRequest{Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestTxn{RequestTxn: txn}}}}
	}
}

func TestInflate_StopsAtTheLengthThatItHasClaimed(t *testing.T) {
	gate := guard.NewGate(admission.Limits{Memory: admission.MinMemory}, slog.New(slog.DiscardHandler))
	try := func(length int, stated uint32, hasRole bool) error {
		var body bytes.Buffer
		w := gzip.NewWriter(&body)
		_, _ = w.Write(make([]byte, length))
		require.NoError(t, w.Close())
		binary.LittleEndian.PutUint32(body.Bytes()[body.Len()-4:], stated)
		account := gate.Open("alice", &net.TCPAddr{}, func() bool { return hasRole })
		content, claim, err := new(Server).inflate(t.Context(), account, body.Bytes(), &pb.PutRequest{}, nil)
		defer claim.Release()
		if err == nil {
			require.Len(t, content, length)
			require.EqualValues(t, length, claim.Size())
		}
		return err
	}
	require.NoError(t, try(0, 0, false))
	require.NoError(t, try(1000, 1000, false))
	require.NoError(t, try(1<<20, 1<<20, true))
	require.ErrorContains(t, try(1<<20, 1<<20, false), "permission denied")
	require.ErrorContains(t, try(3<<20, 3<<20, true), transport.MessageTooLargePrefix)
	require.ErrorIs(t, try(3<<20, 10, true), errBadGzip)
	require.ErrorIs(t, try(10, 1000, true), errBadGzip)
}
