package etcd

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/etcdlimits"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

func manyPuts(n, valueBytes int) *pb.TxnRequest {
	txn := &pb.TxnRequest{}
	for i := range n {
		put := &pb.PutRequest{Key: fmt.Append(nil, "k", i), Value: make([]byte, valueBytes)}
		txn.Success = append(txn.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: put}})
	}
	return txn
}

// Limit: Operations in an etcd transaction
func TestLimits_OnlyTheReceivingPortChecksItsOptions(t *testing.T) {
	t.Parallel()
	const operations, bytes = mvcc.MaxOperations, 3 << 20
	const standard, raised = 0, 1
	c := newCluster(t, 2, guard.Limits{ClientMemory: 1 << 30}, func(cfg *server.Config) {
		if cfg.Name == "n1" {
			cfg.EtcdLimits = etcdlimits.Options{MaxTxnOps: operations, MaxRequestBytes: bytes}
		}
	})
	largest := manyPuts(operations, 280)
	require.Equal(t, "200", c.dialWeb(raised, "root").post("/v3/kv/txn", protojson.Format(largest))[:3])
	written, err := pb.NewKVClient(c.dial(raised, "root")).Txn(c.ctx, largest)
	require.NoError(t, err)
	count := &pb.RangeRequest{Key: []byte("k"), RangeEnd: []byte("l"), CountOnly: true}
	read, err := pb.NewKVClient(c.dial(standard, "root")).Range(c.ctx, count)
	require.NoError(t, err)
	require.Equal(t, []int64{operations, written.Header.Revision}, []int64{read.Count, read.Header.Revision})

	for _, r := range []struct {
		node int
		txn  *pb.TxnRequest
		want error
		hint string
	}{
		{standard, manyPuts(129, 0), rpctypes.ErrGRPCTooManyOps, "128 operations.*etcd_max_txn_ops"},
		{standard, manyPuts(3000, 0), rpctypes.ErrGRPCTooManyOps, "1024 in total"},
		{standard, manyPuts(1, 2<<20), transport.MessageTooLarge(2<<20+19, 2<<20), "1572864 bytes"},
		{raised, manyPuts(operations+1, 0), rpctypes.ErrGRPCTooManyOps, "10240 operations"},
		{raised, manyPuts(1, bytes), rpctypes.ErrGRPCRequestTooLarge, "3145728 bytes.*etcd_max_request_bytes"},
	} {
		var trailer metadata.MD
		_, err := pb.NewKVClient(c.dial(r.node, "root")).Txn(c.ctx, r.txn, grpc.Trailer(&trailer))
		require.ErrorIs(t, err, r.want)
		require.Regexp(t, r.hint, trailer.Get(transport.HintKey))

		w := c.dialWeb(r.node, "root")
		body := protojson.Format(r.txn)
		w.send(postHeader("/v3/kv/txn", len(body)) + body)
		require.Regexp(t, r.hint, w.header().Header.Get(transport.HintKey))
	}
}

// etcd's Go client raises gRPC's limit on the size of a message, but the clients for other languages do not.
func TestStreams_FitTheDefaultMessageLimitOfGRPC(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{})
	conn := c.dial(0, "root")
	kv := pb.NewKVClient(conn)
	for _, key := range []string{"a", "b", "c", "d"} {
		c.put(conn, key, strings.Repeat("v", 1000<<10))
	}
	c.put(conn, "e", strings.Repeat("v", 200<<10))

	for _, order := range []pb.RangeRequest_SortOrder{pb.RangeRequest_ASCEND, pb.RangeRequest_DESCEND} {
		stream, err := kv.RangeStream(c.ctx, &pb.RangeRequest{Key: []byte("a"), RangeEnd: []byte("z"), SortOrder: order})
		require.NoError(t, err)
		var keys string
		var last *pb.RangeResponse
		for m, err := stream.Recv(); err != io.EOF; m, err = stream.Recv() {
			require.NoError(t, err)
			require.Nil(t, last.GetHeader(), "only the last message has a header")
			last = m.RangeResponse
			for _, entry := range last.Kvs {
				keys += string(entry.Key)
			}
		}
		require.Equal(t, map[bool]string{true: "abcde", false: "edcba"}[order == pb.RangeRequest_ASCEND], keys)
		require.EqualValues(t, 5, last.Count)
	}

	// Each of these two revisions fits in a message, but not both together.
	revision := c.put(conn, "e", strings.Repeat("w", 200<<10))
	_, err := kv.DeleteRange(c.ctx, &pb.DeleteRangeRequest{Key: []byte("a"), RangeEnd: []byte("e")})
	require.NoError(t, err)
	w := c.watch(conn)
	w.create(&pb.WatchCreateRequest{Key: []byte("a"), RangeEnd: []byte("z"), StartRevision: revision, PrevKv: true})
	require.Len(t, w.next().Events, 1)
	require.Len(t, w.next().Events, 4)
}
