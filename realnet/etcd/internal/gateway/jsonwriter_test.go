package gateway

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
)

func TestJSONEncoder_WritesWhatProtojsonWrites(t *testing.T) {
	long := []byte(strings.Repeat("\xff\x00v", jsonPieceBytes) + "x")
	header := &pb.ResponseHeader{ClusterId: 1 << 63, Revision: 7}
	entry := &mvccpb.KeyValue{Key: long, Value: long[1:], ModRevision: 3, Lease: -1}
	found := &pb.RangeResponse{Header: header, Kvs: []*mvccpb.KeyValue{entry, {}, {Key: []byte("k")}}, More: true, Count: 3}
	for _, m := range []proto.Message{
		&pb.TxnResponse{Succeeded: true, Responses: []*pb.ResponseOp{{Response: &pb.ResponseOp_ResponseRange{ResponseRange: found}}}},
		&pb.WatchResponse{Header: header, CancelReason: `"é`, Events: []*mvccpb.Event{{Type: mvccpb.DELETE, Kv: entry, PrevKv: entry}}},
		&pb.LeaseTimeToLiveResponse{ID: 1, GrantedTTL: 2, Keys: [][]byte{long, {}}},
		&pb.SnapshotResponse{RemainingBytes: 1, Blob: long},
		&pb.StatusResponse{Errors: []string{strings.Repeat("e", 2*jsonPieceBytes), ""}},
	} {
		var got strings.Builder
		new(jsonWriter).encode(&got, httpResponse{message: m}, "", "")
		want, err := jsonOutput.Marshal(m)
		require.NoError(t, err)
		require.JSONEq(t, string(want), got.String())
	}
}
